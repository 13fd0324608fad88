//! Every handler runs as the account of the activator, as the handlers of the old service did.

use std::io;

/// Windows has no numeric user ids, and [`accounts`] rejects any other account.
pub(crate) fn own_account() -> (u32, u32) {
    (0, 0)
}

/// Always fails: an application that names a user or a group cannot be started.
pub(crate) fn accounts() -> io::Result<(String, String)> {
    let reason = "on Windows a handler runs as the activator's account: omit 'user' and 'group', or install a \
         separate service for that account";
    Err(io::Error::new(io::ErrorKind::Unsupported, reason))
}
