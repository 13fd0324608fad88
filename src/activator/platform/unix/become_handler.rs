//! The Unix part of the trampoline: sets up the process and executes the handler's program.
//!
//! User and groups are set with system calls that affect one thread. They affect the whole process only because it has
//! no other thread, which is true of this subcommand and has to stay so.

use super::file_limit::set_soft_limit;
use super::image::foreign;
use super::system;
use crate::activator::platform::trampoline::{
    BEFORE_EXEC, FAILED, HandoverError, SOFT_FILE_LIMIT, SUBCOMMAND, Surroundings,
};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use std::ffi::{OsStr, OsString};
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;

/// Seconds of processor time between the signal that warns a process about its limit (SIGXCPU) and the kill.
const CPU_GRACE: u64 = 5;

/// Replaces this process with the handler. Returns only on failure, after reporting it to the daemon.
pub(crate) fn exec_handler(surroundings: &Surroundings, command: &[OsString]) -> HandoverError {
    let mut status = match take_status() {
        Ok(status) => status,
        Err(source) => {
            return failed(format!("run {SUBCOMMAND}, which only the activator calls"))(source);
        }
    };
    let error = become_handler(surroundings, command, &mut status);
    let reason = format!("{FAILED}{error}: {}", error.source);
    // If the daemon is gone, the next one finds the intent in the journal without a process.
    let _ = status.write_all(reason.as_bytes());
    error
}

/// Duplicates the status channel from stderr. The copy is close-on-exec, so it closes when the handler's program
/// starts.
fn take_status() -> io::Result<UnixStream> {
    let status = UnixStream::from(io::stderr().as_fd().try_clone_to_owned()?);
    // Fails for anything that is not a socket, such as a terminal.
    status.local_addr()?;
    Ok(status)
}

fn become_handler(
    surroundings: &Surroundings,
    command: &[OsString],
    status: &mut UnixStream,
) -> HandoverError {
    let Some((program, arguments)) = command.split_first() else {
        return failed("start a handler".to_owned())(io::Error::other("no program is named"));
    };
    let errors = match settle(surroundings) {
        Ok(errors) => errors,
        Err(error) => return error,
    };
    // Reject a Windows program here. Otherwise exec would fall back to running it as a shell script.
    if let Some(reason) = foreign(Path::new(program)) {
        let doing = format!("start {}", Path::new(program).display());
        return failed(doing)(io::Error::other(reason));
    }
    // Continue even if the daemon is gone: the intent is journalled, and a successor adopts the handler.
    let _ = status.write_all(BEFORE_EXEC.as_bytes());
    let source = Command::new(program).args(arguments).env_remove(SOFT_FILE_LIMIT).stderr(errors).exec();
    failed(format!("start {}{}", Path::new(program).display(), hint(program, &source)))(source)
}

/// Sets up everything except the program itself. Returns the file for its standard error.
///
/// Privileged steps come before the change of user. The working directory comes after it, because the handler must be
/// able to enter it with its own permissions.
fn settle(surroundings: &Surroundings) -> Result<File, HandoverError> {
    let file = &surroundings.standard_error;
    // It may be a named pipe. Holding that open for reading too keeps SIGPIPE away when the activator is gone.
    let errors = OpenOptions::new().read(true).append(true).open(file);
    let errors = errors.map_err(failed(format!("write standard error to {}", file.display())))?;
    rustix::process::setsid().map_err(refused("make a process group"))?;
    set_limits(surroundings)?;
    if let Some(mask) = surroundings.umask {
        system::set_mask(mask);
    }
    switch_user(surroundings)?;
    if let Some(folder) = &surroundings.work_dir {
        let entered = std::env::set_current_dir(folder);
        entered.map_err(failed(format!("change to the working directory {}", folder.display())))?;
    }
    Ok(errors)
}

fn set_limits(surroundings: &Surroundings) -> Result<(), HandoverError> {
    if let Some(memory) = surroundings.memory {
        // macOS rejects every limit below the size of the whole address space, with only "Invalid argument".
        if cfg!(target_os = "macos") {
            let reason = "macOS has no limit for the memory of a process; remove 'limits.memory'";
            let source = io::Error::new(io::ErrorKind::Unsupported, reason);
            return Err(HandoverError { doing: "limit the memory".to_owned(), source });
        }
        set_limit(Resource::Data, memory, memory).map_err(refused("limit the memory"))?;
    }
    if let Some(cpu) = surroundings.cpu {
        set_limit(Resource::Cpu, cpu, cpu + CPU_GRACE).map_err(refused("limit the processor time"))?;
    }
    if let Some(files) = surroundings.files {
        set_limit(Resource::Nofile, files, files).map_err(refused("limit the number of open files"))?;
    } else if let Some(files) = std::env::var(SOFT_FILE_LIMIT).ok().and_then(|text| text.parse().ok()) {
        set_soft_limit(files).map_err(refused("restore the limit on open files"))?;
    }
    Ok(())
}

/// Sets a resource limit. An existing lower hard limit is kept, as long as it is not below `soft`.
fn set_limit(resource: Resource, soft: u64, hard: u64) -> rustix::io::Result<()> {
    let present = getrlimit(resource).maximum.filter(|present| (soft..hard).contains(present));
    let maximum = Some(present.unwrap_or(hard));
    setrlimit(resource, Rlimit { current: Some(soft), maximum })
}

fn switch_user(surroundings: &Surroundings) -> Result<(), HandoverError> {
    let (Some(uid), Some(gid)) = (surroundings.uid, surroundings.gid) else { return Ok(()) };
    system::become_user(uid, gid, &surroundings.groups)
        .map_err(|(doing, source)| HandoverError { doing: doing.to_owned(), source })
}

/// If exec reports "No such file" for a file that exists, the missing file is probably its interpreter.
fn hint(program: &OsStr, error: &io::Error) -> &'static str {
    let is_there = Path::new(program).is_absolute() && Path::new(program).exists();
    match error.kind() {
        io::ErrorKind::NotFound if is_there => {
            " (it exists; the interpreter named in it may not, or it has Windows line ends)"
        }
        _ => "",
    }
}

fn failed(doing: String) -> impl FnOnce(io::Error) -> HandoverError {
    move |source| HandoverError { doing, source }
}

fn refused(doing: &str) -> impl FnOnce(rustix::io::Errno) -> HandoverError {
    move |errno| HandoverError { doing: doing.to_owned(), source: errno.into() }
}
