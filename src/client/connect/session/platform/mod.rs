//! What the client does differently on Windows: named pipes, the names of this machine, Windows logins and process trees.

#[cfg(not(windows))]
mod other;
#[cfg(windows)]
mod windows;

#[cfg(not(windows))]
use other as system;
#[cfg(windows)]
use windows as system;

use std::net::IpAddr;

#[cfg(feature = "ntlm")]
pub(super) use system::driver_login;
pub(super) use system::{begin_login, open_pipe};
#[cfg(feature = "entra")]
pub(crate) use system::{kill_tree, spawn_tree};

/// Whether the system has named pipes and SSPI.
pub(crate) const IS_WINDOWS: bool = cfg!(windows);

/// Whether the system is macOS, which lacks the library of MIT Kerberos.
pub(super) const IS_MACOS: bool = cfg!(target_os = "macos");

/// Whether a host is `localhost`, a loopback address or, on Windows, a name of this computer. It does not ask DNS,
/// because the address of a listener or a cluster is local only until the next failover.
pub(crate) fn is_this_machine(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost")
        || host.parse().is_ok_and(|address: IpAddr| address.is_loopback())
        || system::computer_names().iter().any(|name| name.eq_ignore_ascii_case(host))
}
