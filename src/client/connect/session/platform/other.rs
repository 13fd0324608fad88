//! The systems without named pipes and SSPI.

use std::io;

use ssbroker_kerberos::{Failure, Initiator, ServiceName};

use crate::client::connect::options::Login;
use crate::client::connect::transport::Socket;

pub(super) fn computer_names() -> Vec<String> {
    Vec::new()
}

pub(in super::super) async fn open_pipe(_path: &str) -> io::Result<Socket> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Begins a login with the Kerberos ticket of this process.
pub(in super::super) fn begin_login(
    service: &ServiceName,
    _login: &Login,
) -> Result<(Initiator, Vec<u8>), Failure> {
    Initiator::begin(service)
}

/// The driver logs in with the password of a Windows account, by NTLM.
#[cfg(feature = "ntlm")]
pub(in super::super) fn driver_login(user: &str, password: &str) -> Option<tiberius::AuthMethod> {
    Some(tiberius::AuthMethod::windows(user, password))
}

/// Starts a process so that [`kill_tree`] can find its descendants.
#[cfg(feature = "entra")]
pub(crate) fn spawn_tree(command: &mut tokio::process::Command) -> io::Result<tokio::process::Child> {
    command.process_group(0).spawn()
}

/// Kills a process and its descendants, unless they have ended already.
#[cfg(feature = "entra")]
pub(crate) fn kill_tree(id: u32) {
    use rustix::process::{Pid, Signal, kill_process_group};

    if let Some(group) = id.try_into().ok().and_then(Pid::from_raw) {
        let _ = kill_process_group(group, Signal::KILL);
    }
}
