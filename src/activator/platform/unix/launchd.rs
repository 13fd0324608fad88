//! The activator as a service of macOS: a property list for launchd, which loads it with the system.

use crate::activator::platform::property_list::{Daemon, property_list};
use crate::activator::platform::{Service, ServiceReport};
use std::fs;
use std::io;
use std::path::PathBuf;
use std::process::{Command, Output};

/// The folder for system-wide daemons, which only root may change.
const FOLDER: &str = "/Library/LaunchDaemons";
const LOGS: &str = "/Library/Logs";

/// Registers the activator to start at boot. Does not start it now.
pub(crate) fn install_service(service: &Service) -> io::Result<()> {
    let words =
        std::iter::once(service.program.as_os_str()).chain(service.arguments.iter().map(AsRef::as_ref));
    let words: Option<Vec<&str>> = words.map(|word| word.to_str()).collect();
    let daemon = Daemon {
        label: &service.name,
        command: &words
            .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "a path is not valid Unicode"))?,
        account: service.account.as_deref(),
        log: &format!("{LOGS}/{}.log", service.name),
    };
    let file = file(&service.name);
    if file.exists() {
        return Err(io::Error::new(
            io::ErrorKind::AlreadyExists,
            format!("{} already exists", file.display()),
        ));
    }
    fs::write(file, property_list(&daemon))
}

pub(crate) fn start_service(name: &str) -> io::Result<()> {
    let file = file(name);
    fs::metadata(&file)?;
    done(&launchctl(&["bootstrap", "system", &file.to_string_lossy()])?)
}

pub(crate) fn stop_service(name: &str) -> io::Result<()> {
    done(&launchctl(&["bootout", &target(name)])?)
}

/// Stops the service if it is running, and unregisters it.
pub(crate) fn remove_service(name: &str) -> io::Result<()> {
    let file = file(name);
    fs::metadata(&file)?;
    if service_report(name)?.is_running {
        stop_service(name)?;
    }
    fs::remove_file(file)
}

pub(crate) fn service_report(name: &str) -> io::Result<ServiceReport> {
    fs::metadata(file(name))?;
    let is_running = launchctl(&["print", &target(name)])?.status.success();
    let text = if is_running { "is loaded by launchd" } else { "is stopped" };
    Ok(ServiceReport { is_running, text: text.to_owned() })
}

/// Just calls `work`, because launchd starts the activator like any other program and stops it with SIGTERM.
pub(crate) fn run_service(_name: &str, work: impl FnOnce() -> u8 + Send + 'static) -> io::Result<()> {
    // The program reports its own outcome.
    let _ = work();
    Ok(())
}

fn file(name: &str) -> PathBuf {
    PathBuf::from(format!("{FOLDER}/{name}.plist"))
}

fn target(name: &str) -> String {
    format!("system/{name}")
}

fn launchctl(arguments: &[&str]) -> io::Result<Output> {
    Command::new("/bin/launchctl").args(arguments).output()
}

fn done(output: &Output) -> io::Result<()> {
    if output.status.success() {
        return Ok(());
    }
    Err(io::Error::other(format!("launchctl: {}", String::from_utf8_lossy(&output.stderr).trim())))
}
