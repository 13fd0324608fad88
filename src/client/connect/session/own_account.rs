//! The login with this process's own account, which is the client's only platform-specific part.

use tiberius::AuthMethod;

/// Whether the system itself does it. Elsewhere a Kerberos ticket is needed.
#[cfg(feature = "cli")]
pub(crate) const LOGS_IN_BY_ITSELF: bool = cfg!(windows);

/// The driver's way; `None` where it has none.
#[cfg(windows)]
pub(super) fn method() -> Option<AuthMethod> {
    Some(AuthMethod::Integrated)
}

/// The driver's way; `None` where it has none.
#[cfg(not(windows))]
pub(super) fn method() -> Option<AuthMethod> {
    None
}
