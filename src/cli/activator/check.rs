//! `activator check`: reports all errors of a configuration file, and with `--live` those of its servers.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use super::super::block_on_until_interrupted;
use super::super::environment::Environment;
use super::super::exit::{CliError, ExitStatus};
use super::super::terminal;
use super::configuration;
use super::init::update::warn_of_old_modules;
use crate::activator::config::{Config, Loaded, MacroValues, Reading};
use crate::activator::status::WarningId;
use crate::activator::{Severity, check_live, programs};
use crate::client::counted;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Arguments {
    #[command(flatten)]
    file: configuration::FileArgument,
    /// Warn about unknown settings and ignore them, instead of rejecting the file
    #[arg(long)]
    lenient: bool,
    /// Also connect to every notification service, and report each missing permission, missing object and
    /// mismatch with its fix; connect to every HTTP endpoint without sending a request
    #[arg(long)]
    live: bool,
    /// Print the findings of --live as one JSON list
    #[arg(long, requires = "live")]
    json: bool,
}

pub(super) fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let file = arguments.file.find()?;
    let Some(loaded) = configuration::load(file, Reading::default().lenient(arguments.lenient), environment)?
    else {
        return Ok(ExitStatus::NotWell);
    };
    let services = counted(loaded.config.notifications.len(), "notification service");
    let applications = counted(loaded.config.applications.len(), "application");
    let summary = format!("valid, {services}, {applications}");
    if !check_programs(&loaded.config) {
        return Ok(ExitStatus::NotWell);
    }
    for folder in source_folders(file, &loaded.config) {
        warn_of_old_modules(&folder);
    }
    if !arguments.json {
        terminal::say(format_args!("{}: {summary}", file.display()));
    }
    if arguments.live { live(&loaded, arguments.json) } else { Ok(ExitStatus::Done) }
}

/// Prints the problems of the applications' programs, and returns whether all of them pass.
///
/// A missing program is only a warning, because it may be installed before the first launch.
fn check_programs(config: &Config) -> bool {
    let mut have_passed = true;
    for app in config.applications.iter().filter(|app| app.enabled) {
        if let Some(problem) = programs::fatal_line_end(app) {
            terminal::remark(format_args!("error: application {}: {problem}", app.name));
            have_passed = false;
            continue;
        }

        for problem in programs::obstacle(app).into_iter().chain(programs::windows_line_end(app)) {
            terminal::remark(format_args!("warning: application {}: {problem}", app.name));
        }
    }
    have_passed
}

/// Where a runtime module can be: beside the configuration, in a working directory, or beside a handler's script.
fn source_folders(file: &Path, config: &Config) -> BTreeSet<PathBuf> {
    let mut paths = vec![file.to_owned()];
    for app in config.applications.iter().filter(|app| app.enabled) {
        let work_dir = app.work_dir.clone().unwrap_or_default();
        let arguments = app.arguments_for(MacroValues { server: "", database: "", schema: "", queue: "" });
        paths.extend(arguments.iter().map(|argument| work_dir.join(argument)));
        paths.extend([work_dir, app.command.clone()]);
    }
    let existing = paths.iter().filter_map(|path| path.canonicalize().ok());
    existing
        .filter_map(|path| if path.is_dir() { Some(path) } else { path.parent().map(Path::to_owned) })
        .collect()
}

fn live(loaded: &Loaded, json: bool) -> Result<ExitStatus, CliError> {
    let mut findings = block_on_until_interrupted(|| async { Ok(check_live(&loaded.config).await) })?;
    for finding in findings
        .iter_mut()
        .filter(|finding| loaded.is_xml && finding.id == WarningId::ReenableMissing.as_str())
    {
        finding.cure +=
            "; XML has no such setting, so first write an activator.toml with `ssbroker activator convert`";
    }

    if json {
        terminal::say(serde_json::to_string(&findings).expect("findings are plain data"));
    } else {
        findings.iter().for_each(terminal::say);
        if findings.is_empty() {
            terminal::say("no problems were found on the servers");
        }
    }
    Ok(match findings.iter().map(|finding| finding.severity).max() {
        Some(Severity::Unreachable) => ExitStatus::Unreachable,
        Some(Severity::Refused) => ExitStatus::Refused,
        Some(Severity::Fault) => ExitStatus::NotWell,
        _ => ExitStatus::Done,
    })
}
