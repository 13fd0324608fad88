//! Logins, users, roles, permissions, master keys and certificates: their statements, and how permissions are
//! evaluated.
//!
//! Each operation checks its own permission before it acts.

mod certificate_errors;
pub(super) mod certificates;
mod contained_users;
mod external_logins;
pub(super) mod grants;
pub(super) mod logins;
mod master_key_errors;
pub(super) mod master_keys;
pub(super) mod permission_rule;
pub(super) mod principals;
pub(super) mod symmetric_keys;
pub(super) mod users;
mod windows_logins;
