//! Starting a program by posix_spawn, whose cost does not grow with the memory of the daemon.
//!
//! The new process shares that memory until its program runs, and the calling thread waits until then. So a program
//! on an unresponsive drive blocks the caller.

use super::system::SPAWN_SETSID;
use crate::activator::platform::{Environment, Program, Streams};
use nix::spawn::{PosixSpawnAttr, PosixSpawnFileActions, PosixSpawnFlags, posix_spawn};
use nix::sys::signal::{SigSet, Signal};
use std::ffi::{CStr, CString, OsStr, OsString};
use std::fs::File;
use std::io;
use std::os::fd::{AsFd, AsRawFd, OwnedFd};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;

/// The environment of this process, for its children to inherit.
pub(crate) fn own_environment() -> impl Iterator<Item = (OsString, OsString)> {
    std::env::vars_os()
}

/// Starts `program` and returns its process id. It is a child of this process, to be waited for with
/// [`reap`](super::reap).
///
/// # Errors
/// The operating system's error, also if the program itself cannot be executed. No process exists in that case.
pub(crate) fn spawn(program: &Program, streams: &Streams) -> io::Result<u32> {
    let path = c_string(program.path.as_os_str())?;
    let arguments = program.arguments.iter().map(|one| c_string(one)).collect::<io::Result<Vec<_>>>()?;
    let mut block = Vec::new();
    let environment = variables(&program.environment, &mut block)?;
    let mut actions = PosixSpawnFileActions::init()?;
    for (stream, number) in [(&streams.input, 0), (&streams.output, 1), (&streams.errors, 2)] {
        actions.add_dup2(stream.as_raw_fd(), number)?;
    }
    let attributes = attributes(program.leads_session)?;
    let pid = posix_spawn(path.as_c_str(), &actions, &attributes, &arguments, &environment)?;
    Ok(pid.as_raw().unsigned_abs())
}

/// Starts the guard process in a new session, so that signals to this process's group do not reach it. Returns its
/// process id and the pipe to its stdin. When that pipe closes, the guard assumes that this process has ended.
pub(crate) fn spawn_guard(program: &Path, arguments: &[OsString]) -> io::Result<(u32, File)> {
    let name = [program.as_os_str().to_owned()];
    let guard = Program {
        path: program.to_owned(),
        arguments: name.iter().chain(arguments).cloned().collect(),
        environment: Environment::default(),
        leads_session: true,
        legacy_line: None,
    };
    let (input, pipe) = io::pipe()?;
    // A guard that stops reading must not block the activator.
    rustix::fs::fcntl_setfl(&pipe, rustix::fs::OFlags::NONBLOCK)?;
    let output = File::options().write(true).open("/dev/null")?.into();
    let errors = io::stderr().as_fd().try_clone_to_owned()?;
    let pid = spawn(&guard, &Streams { input: input.into(), output, errors })?;
    Ok((pid, OwnedFd::from(pipe).into()))
}

/// Unblocks all signals, and resets SIGPIPE to its default. Rust programs ignore SIGPIPE, which a handler does not
/// expect.
fn attributes(leads_session: bool) -> io::Result<PosixSpawnAttr> {
    let mut attributes = PosixSpawnAttr::init()?;
    let mut flags = PosixSpawnFlags::POSIX_SPAWN_SETSIGDEF | PosixSpawnFlags::POSIX_SPAWN_SETSIGMASK;
    flags.set(PosixSpawnFlags::from_bits_retain(SPAWN_SETSID), leads_session);
    attributes.set_flags(flags)?;
    attributes.set_sigmask(&SigSet::empty())?;
    attributes.set_sigdefault(&SigSet::from_iter([Signal::SIGPIPE]))?;
    Ok(attributes)
}

/// Writes each variable into `block` as `NAME=value`, and returns the C strings.
fn variables<'b>(environment: &Environment, block: &'b mut Vec<u8>) -> io::Result<Vec<&'b CStr>> {
    let variables = environment.variables();
    block.reserve(variables.iter().map(|(name, value)| name.len() + value.len() + 2).sum());
    let write = |(name, value): (&OsString, &OsString)| {
        let start = block.len();
        for part in [name.as_bytes(), b"=", value.as_bytes(), b"\0"] {
            block.extend_from_slice(part);
        }
        start..block.len()
    };
    let places: Vec<_> = variables.into_iter().map(write).collect();
    let texts = places.into_iter().map(|place| CStr::from_bytes_with_nul(&block[place]));
    texts.collect::<Result<_, _>>().map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))
}

fn c_string(text: &OsStr) -> io::Result<CString> {
    Ok(CString::new(text.as_bytes())?)
}

#[cfg(test)]
mod tests {
    use super::spawn;
    use crate::activator::launch::Outcome;
    use crate::activator::platform::{self, Environment, Program, Streams};
    use std::ffi::OsString;
    use std::fs::File;
    use std::io::{Read, Seek};
    use std::path::Path;

    async fn run(script: &str, leads_session: bool) -> (Outcome, String) {
        let program = Program {
            path: "/bin/sh".into(),
            arguments: ["sh", "-c", script, "name", "an argument"].map(OsString::from).to_vec(),
            environment: Environment::from_iter([("PATH", "/usr/bin:/bin"), ("A", "b=c")]),
            leads_session,
            legacy_line: None,
        };
        let mut output = tempfile::tempfile().unwrap();
        let null = || File::options().read(true).write(true).open("/dev/null").unwrap().into();
        let streams = Streams { input: null(), output: output.try_clone().unwrap().into(), errors: null() };
        let process = platform::identify(spawn(&program, &streams).unwrap()).unwrap();
        platform::ended(&process).await;
        let outcome = platform::reap(&process).unwrap();
        assert_eq!(platform::reap(&process), None);
        let mut text = String::new();
        output.rewind().unwrap();
        output.read_to_string(&mut text).unwrap();
        (outcome, text)
    }

    #[tokio::test]
    async fn a_program_gets_its_arguments_its_environment_and_its_streams_and_its_end_is_told() {
        let (outcome, text) = run("echo \"$1|$A|${HOME-none}|$(cat | wc -c)\"; exit 3", false).await;
        assert_eq!((outcome, text.as_str()), (Outcome::Code(3), "an argument|b=c|none|0\n"));
        assert_eq!(run("kill -9 $$", false).await.0, Outcome::Signal(9));
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn it_leads_a_session_if_asked_to_and_does_not_ignore_sigpipe_as_rust_programs_do() {
        let script = "cut -d' ' -f6 /proc/$$/stat | grep -qx $$ && echo leads; kill -PIPE $$; echo ignored";
        assert_eq!(run(script, true).await, (Outcome::Signal(13), "leads\n".to_owned()));
        assert_eq!(run(script, false).await, (Outcome::Signal(13), String::new()));
    }

    #[test]
    fn a_program_that_cannot_be_run_is_no_process() {
        let null = || File::options().read(true).write(true).open("/dev/null").unwrap().into();
        let streams = Streams { input: null(), output: null(), errors: null() };
        let program = |path: &Path, argument: &str| Program {
            path: path.to_owned(),
            arguments: vec!["name".into(), argument.into()],
            environment: Environment::default(),
            leads_session: true,
            legacy_line: None,
        };
        let error = spawn(&program(Path::new("/nowhere/at-all"), ""), &streams).unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::NotFound);
        let error = spawn(&program(Path::new("/etc/passwd"), ""), &streams).unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::PermissionDenied);
        let error = spawn(&program(Path::new("/bin/true"), "a\0b"), &streams).unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::InvalidInput);
        let environment = Environment::from_iter([("A", "a\0B=b")]);
        let error =
            spawn(&Program { environment, ..program(Path::new("/bin/true"), "") }, &streams).unwrap_err();
        assert_eq!(error.kind(), std::io::ErrorKind::InvalidInput);
    }
}
