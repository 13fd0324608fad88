//! Sends signals to the processes of a soak test.

use std::error::Error;

#[derive(Clone, Copy, Debug)]
pub(super) enum Signal {
    Terminate,
    Kill,
    Stop,
}

impl Signal {
    #[cfg(unix)]
    pub(super) fn send(self, pid: u32) -> Result<(), Box<dyn Error>> {
        use rustix::process::{self, Pid};

        let signal = match self {
            Self::Terminate => process::Signal::TERM,
            Self::Kill => process::Signal::KILL,
            Self::Stop => process::Signal::STOP,
        };
        let pid = Pid::from_raw(pid.cast_signed()).ok_or("the process id is 0")?;
        Ok(process::kill_process(pid, signal)?)
    }

    #[cfg(not(unix))]
    pub(super) fn send(self, pid: u32) -> Result<(), Box<dyn Error>> {
        Err(format!("cannot send {self:?} to process {pid}, because this system has no signals").into())
    }
}
