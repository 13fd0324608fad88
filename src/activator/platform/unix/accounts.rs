//! Looks up the daemon's own account and other accounts.

use std::fs;
use std::io;

/// User and group of this process.
pub(crate) fn own_account() -> (u32, u32) {
    (rustix::process::geteuid().as_raw(), rustix::process::getegid().as_raw())
}

/// The contents of `/etc/passwd` and `/etc/group`.
pub(crate) fn accounts() -> io::Result<(String, String)> {
    Ok((fs::read_to_string("/etc/passwd")?, fs::read_to_string("/etc/group")?))
}
