//! `activator service`: the activator as a service, which starts with the system.
//!
//! The module `platform` registers and starts the service, because that differs between systems.

use super::super::environment::Environment;
use super::super::exit::{CliError, ExitStatus};
use super::super::{server, terminal};
use super::run as foreground;
use crate::activator::config;
use crate::activator::platform::{self, Service};
use std::ffi::OsString;
use std::path::Path;
use std::sync::mpsc;

/// Holds the password of the service's account.
const PASSWORD: &str = "SSBROKER_SERVICE_PASSWORD";

#[derive(Debug, clap::Subcommand)]
pub(in crate::cli) enum Command {
    /// Install the service, which starts with the system and restarts after a failure
    #[command(after_help = "Example:\n  ssbroker activator service install --config activator.toml")]
    Install(InstallArguments),
    /// Start the service and wait until it is running
    #[command(after_help = "Example:\n  ssbroker activator service start")]
    Start(Named),
    /// Stop the service gracefully and wait until it has exited
    #[command(after_help = "Example:\n  ssbroker activator service stop")]
    Stop(Named),
    /// Show whether the service is running; exit with 0 if it is, 1 if not
    #[command(after_help = "Example:\n  ssbroker activator service status")]
    Status(Named),
    /// Stop and uninstall the service; the configuration and state are kept
    #[command(after_help = "Example:\n  ssbroker activator service remove")]
    Remove(Named),
    /// What the service manager starts
    #[command(hide = true)]
    Run(RunArguments),
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Named {
    /// Name of the service
    #[arg(long, default_value = "ssbroker-activator", value_parser = name)]
    name: String,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct RunArguments {
    #[command(flatten)]
    service: Named,
    #[command(flatten)]
    run: foreground::Arguments,
}

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct InstallArguments {
    #[command(flatten)]
    begin: RunArguments,
    /// Account to run as. The password of a Windows account is read from SSBROKER_SERVICE_PASSWORD or prompted
    /// for [default: NT SERVICE\NAME on Windows, root on macOS]
    #[arg(long)]
    account: Option<String>,
}

pub(super) fn run(command: Command, environment: &Environment) -> Result<ExitStatus, CliError> {
    match command {
        Command::Install(arguments) => install(arguments, environment),
        Command::Start(service) => act("start", &service.name, platform::start_service),
        Command::Stop(service) => act("stop", &service.name, platform::stop_service),
        Command::Remove(service) => act("remove", &service.name, platform::remove_service),
        Command::Status(service) => status(&service.name),
        Command::Run(arguments) => serve(arguments, environment.clone()),
    }
}

fn install(arguments: InstallArguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let InstallArguments { begin: RunArguments { service: Named { name }, run }, account } = arguments;
    let file = super::configuration::find(run.config.as_deref())?;
    let absolute = std::path::absolute(file).and_then(|path| path.metadata().map(|_| path));
    let configuration = absolute
        .map_err(|error| CliError::usage(format!("cannot read {}", file.display())).because(error))?;
    let program = platform::own_program().map_err(|error| failed("install", &name, error))?;
    let password = match &account {
        Some(account) if has_password(account) => Some(password(account, environment)?),
        _ => None,
    };
    let arguments = command_line(&name, &configuration, run.lenient);
    let state_dir = config::state_dir(&configuration).ok();
    let wanted = Service { name, program, arguments, configuration, state_dir, account, password };
    act("install", &wanted.name, |_| platform::install_service(&wanted))
}

/// The arguments that the service manager starts the program with.
fn command_line(name: &str, configuration: &Path, lenient: bool) -> Vec<OsString> {
    let mut line: Vec<OsString> =
        ["activator", "service", "run", "--name", name, "--config"].map(Into::into).into();
    line.push(configuration.into());
    line.extend(lenient.then(|| "--lenient".into()));
    line
}

fn password(account: &str, environment: &Environment) -> Result<String, CliError> {
    match environment.get(PASSWORD) {
        Some(password) => Ok(password.to_owned()),
        None => server::ask_for_password(account, PASSWORD),
    }
}

/// Whether this is a Windows user account with a password. Built-in service accounts have none, and the domain manages
/// the password of a managed account (a name ending in `$`).
fn has_password(account: &str) -> bool {
    let of_system = |(domain, _): (&str, &str)| {
        domain.eq_ignore_ascii_case("NT SERVICE") || domain.eq_ignore_ascii_case("NT AUTHORITY")
    };
    account.contains(['\\', '@'])
        && !account.ends_with('$')
        && !account.split_once('\\').is_some_and(of_system)
}

fn act(
    verb: &str,
    name: &str,
    action: impl FnOnce(&str) -> std::io::Result<()>,
) -> Result<ExitStatus, CliError> {
    action(name).map_err(|error| failed(verb, name, error))?;
    Ok(ExitStatus::Done)
}

fn status(name: &str) -> Result<ExitStatus, CliError> {
    let report = platform::service_report(name).map_err(|error| failed("ask for", name, error))?;
    terminal::say(format_args!("the service {name} {}", report.text));
    Ok(if report.is_running { ExitStatus::Done } else { ExitStatus::NotWell })
}

fn failed(verb: &str, name: &str, error: std::io::Error) -> CliError {
    CliError::usage(format!("cannot {verb} the service {name}")).because(error).or_refused()
}

/// Runs as the service until it stops.
fn serve(arguments: RunArguments, environment: Environment) -> Result<ExitStatus, CliError> {
    let RunArguments { service: Named { name }, mut run } = arguments;
    run.is_service = true;
    let (tell, hear) = mpsc::channel();
    let work = move || {
        let status = foreground::run(&run, None, &environment).unwrap_or_else(|error| {
            terminal::complain(&error);
            error.status()
        });
        // Nothing can be done if the receiver is gone: the process is exiting.
        let _ = tell.send(status);
        status.number()
    };
    platform::run_service(&name, work).map_err(|error| failed("run", &name, error))?;
    Ok(hear.try_recv().unwrap_or(ExitStatus::NotWell))
}

/// Validates a service name, which becomes part of file paths, registry keys and an account name.
fn name(text: &str) -> Result<String, String> {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    if text.is_empty() || text.len() > 80 || !text.chars().all(is_plain) {
        return Err("use 1 to 80 letters, digits, '-', '_' and '.'".to_owned());
    }
    Ok(text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::{command_line, has_password, name};
    use std::path::Path;

    #[test]
    fn only_accounts_that_people_log_in_with_have_a_password_to_ask_for() {
        for account in [r"CORP\orders", r".\orders", "orders@corp.example"] {
            assert!(has_password(account), "{account}");
        }
        for account in
            [r"NT SERVICE\x", r"nt authority\LocalService", "LocalSystem", r"CORP\orders$", "orders"]
        {
            assert!(!has_password(account), "{account}");
        }
    }

    #[test]
    fn the_service_is_started_with_what_it_was_registered_with() {
        let line = command_line("orders", Path::new(r"C:\Program Files\a b\EAService.config"), true);
        let expected = [
            "activator",
            "service",
            "run",
            "--name",
            "orders",
            "--config",
            r"C:\Program Files\a b\EAService.config",
            "--lenient",
        ];
        assert_eq!(line, expected);
    }

    #[test]
    fn a_name_cannot_leave_its_folder() {
        assert_eq!(name("orders-2").as_deref(), Ok("orders-2"));
        for wrong in ["", "a/b", r"a\b", "a b", &"x".repeat(81)] {
            assert!(name(wrong).is_err(), "{wrong}");
        }
    }
}
