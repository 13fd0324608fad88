//! The login with this process's own account, which is the client's only platform-specific part.

use tiberius::AuthMethod;

/// Whether the operating system performs this login itself. Elsewhere a Kerberos ticket is needed.
pub(crate) const LOGS_IN_BY_ITSELF: bool = cfg!(windows);

/// The driver's authentication method for this login, or `None` if it has none on this platform.
#[cfg(windows)]
pub(super) fn method() -> Option<AuthMethod> {
    Some(AuthMethod::Integrated)
}

/// The driver's authentication method for this login, or `None` if it has none on this platform.
#[cfg(not(windows))]
pub(super) fn method() -> Option<AuthMethod> {
    None
}
