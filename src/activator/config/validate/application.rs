//! The rules for one application: its queue, its program, its arguments and its numbers.

use super::super::argument::ArgumentTemplate;
use super::super::model::{Application, QueueAddress, Reenable};
use super::super::place;
use super::super::raw::{Located, RawApplication, RawReenable};
use super::super::secret::find_reference;
use super::Judge;
use crate::activator::platform::HAS_DRIVES;
use crate::activator::text::command_line::split_command_line;
use std::path::{Path, PathBuf};

/// The default for `min` and `max` in `activator.toml`.
const DEFAULT_CONCURRENCY: u32 = 1;
/// The program that runs .NET assemblies (`.dll`).
const DOTNET: &str = "dotnet";
/// Longest name SQL Server accepts (`sysname`), in UTF-16 units.
const MAX_NAME: usize = 128;

impl Judge<'_> {
    pub(super) fn application(&mut self, raw: RawApplication) -> Option<Application> {
        let is_http = raw.process.is_http();
        if is_http {
            self.fits_http(&raw);
        }
        self.line_fits_arguments(&raw);

        let process = self.process(raw.process, raw.min.as_ref());
        let (min, max) = self.concurrency(raw.min, raw.max);
        self.deciding_server(raw.strict_server.as_ref(), raw.server.as_ref());

        let name = self.filled("the application name", raw.name);
        let server = raw.server.and_then(|server| self.optional_name("the server name", server));
        let database = self.name("the database name", raw.database);
        let schema = self.name("the schema name", raw.schema);
        let queue = self.name("the queue name", raw.queue);

        let command = if is_http { Some(PathBuf::new()) } else { self.command(raw.command) };
        let mut arguments: Vec<_> =
            raw.arguments.iter().map(|written| self.argument(written, raw.legacy_line.is_some())).collect();
        let command = command.map(|command| match self.library(&command) {
            Some(library) => {
                arguments.insert(0, Some(ArgumentTemplate::text(library)));
                PathBuf::from(DOTNET)
            }
            None => command,
        });

        let work_dir = raw.work_dir.and_then(|dir| self.work_dir(&dir));
        let environment = self.environment(raw.environment, raw.pass_connection.as_ref());

        Some(Application {
            name: name?.value,
            enabled: raw.enabled.is_none_or(|enabled| enabled.value),
            on: QueueAddress { server, database: database?, schema: schema?, queue: queue? },
            strict_server: raw.strict_server.is_some_and(|strict| strict.value),
            command: command?,
            arguments: arguments.into_iter().collect::<Option<_>>()?,
            legacy_line: raw.legacy_line.map(|line| line.value),
            work_dir,
            kind: process.kind,
            min,
            max,
            scale: process.scale,
            user: process.user,
            group: process.group,
            umask: process.umask,
            timeout: process.timeout,
            stop_grace: process.stop_grace,
            hang: process.hang,
            backoff: process.backoff,
            rate: process.rate,
            limits: process.limits,
            environment,
            pass_connection: raw.pass_connection.is_some_and(|pass| pass.value),
            reenable: raw.reenable.map(|reenable| reenabling(&reenable.value)),
        })
    }

    fn concurrency(&mut self, min: Option<Located<u32>>, max: Option<Located<u32>>) -> (u32, u32) {
        if let Some(Located { value: 0, line }) = max {
            self.report.fault(
                line,
                "max = 0 would never launch a handler; to disable the application, set enabled to false",
            );
        }
        let line = min.as_ref().or(max.as_ref()).map_or(1, |limit| limit.line);
        let max_value = max.as_ref().map_or(DEFAULT_CONCURRENCY, |max| max.value);
        let min_value = min.map_or(DEFAULT_CONCURRENCY, |min| min.value);
        if max_value > 0 && min_value > max_value {
            let note = if max.is_some() { "" } else { ", its default" };
            self.report.fault(line, format!("min = {min_value} is above max = {max_value}{note}"));
        }
        (min_value, max_value)
    }

    fn deciding_server(&mut self, strict: Option<&Located<bool>>, server: Option<&Located<String>>) {
        let has_server = server.is_some_and(|server| !server.value.is_empty());
        if let Some(strict) = strict.filter(|strict| strict.value)
            && !has_server
        {
            self.report.fault(strict.line, "strict_server = true needs a server in 'on' to compare with");
        }
    }

    /// Validates the name of a server object. Names are written without quotes, and matched case-insensitively.
    fn name(&mut self, what: &str, written: Option<Located<String>>) -> Option<String> {
        let written = written?;
        if written.value.is_empty() {
            self.report.fault(
                written.line,
                format!("{what} is empty; there is no wildcard, each queue needs its own entry"),
            );
            return None;
        }
        self.optional_name(what, written)
    }

    fn optional_name(&mut self, what: &str, written: Located<String>) -> Option<String> {
        let Located { value, line } = written;
        if value.is_empty() {
            return None;
        }
        if value.encode_utf16().count() > MAX_NAME {
            self.report.fault(line, format!("{what} is longer than {MAX_NAME} characters"));
            return None;
        }
        if (value.starts_with('[') && value.ends_with(']'))
            || (value.starts_with('"') && value.ends_with('"'))
        {
            let message = format!(
                "{what} {value} includes quotes, which are part of the comparison; notifications give \
                     names without quotes"
            );
            self.report.warn(line, message);
        }
        Some(value)
    }

    fn command(&mut self, written: Option<Located<String>>) -> Option<PathBuf> {
        let written = self.filled("the program path", written)?;
        self.windows_path("the program", &written);
        self.place(place::program(&written.value, self.folder), written.line)
    }

    /// If `command` is a .NET assembly, returns its path for `dotnet` to run. Assemblies are not looked up on `PATH`.
    fn library(&self, command: &Path) -> Option<String> {
        let is_library = command.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("dll"));
        let path = self.folder.join(command);
        path.to_str().filter(|path| is_library && !place::is_windows_absolute(path)).map(str::to_owned)
    }

    /// A blank working directory means the daemon's own, as in Microsoft's External Activator.
    fn work_dir(&mut self, written: &Located<String>) -> Option<PathBuf> {
        if written.value.is_empty() {
            return None;
        }
        self.windows_path("the working directory", written);
        self.place(place::path(&written.value, self.folder), written.line)
    }

    fn windows_path(&mut self, what: &str, written: &Located<String>) {
        if !HAS_DRIVES && place::is_windows_absolute(&written.value) {
            let message =
                format!("{what} '{}' is a Windows path, which this system cannot use", written.value);
            self.report.warn(written.line, message);
        }
    }

    /// Windows uses `legacy.line`, and the log and other systems use `args`. A change to only one must not go unnoticed.
    fn line_fits_arguments(&mut self, raw: &RawApplication) {
        if let Some(Located { value, line }) = &raw.legacy_line
            && !split_command_line(value).iter().eq(raw.arguments.iter().map(|argument| &argument.value))
        {
            let text = "legacy.line and args have different arguments; change both, or write legacy = true to use only args";
            self.report.fault(*line, text);
        }
    }

    fn argument(&mut self, written: &Located<String>, is_legacy: bool) -> Option<ArgumentTemplate> {
        if written.value.contains('\0') {
            self.report.fault(written.line, "an argument cannot contain a NUL character");
            return None;
        }
        if find_reference(&written.value).is_some() {
            let text = "a ${env:..} or ${file:..} reference in args is passed on as it is written, because other accounts can \
                        read arguments; put it into env";
            self.report.warn(written.line, text);
        }
        if is_legacy {
            return Some(ArgumentTemplate::parse_legacy(&written.value));
        }
        let parsed = ArgumentTemplate::parse(&written.value);
        parsed.map_err(|error| self.report.fault(written.line, error.to_string())).ok()
    }
}

fn reenabling(raw: &RawReenable) -> Reenable {
    let default = Reenable::default();
    Reenable {
        after: raw.after.as_ref().map_or(default.after, |after| after.value),
        at_most: raw.at_most.as_ref().map_or(default.at_most, |times| times.value),
    }
}
