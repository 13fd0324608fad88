//! Checks whether the program of an application can be started, by inspecting its file.
//!
//! It starts nothing, so a program that passes may still fail. A missing program may exist by the next launch.

use crate::activator::config::{Application, MacroValues};
use crate::activator::platform;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

/// How much of a program is read to find its `#!` line, in bytes.
const LONGEST_FIRST_LINE: u64 = 256;
/// Interpreters, without their version, and the extensions of their scripts.
const SCRIPTS: [(&str, &[&str]); 7] = [
    ("bash", &["sh"]),
    ("node", &["js", "mjs", "cjs"]),
    ("perl", &["pl"]),
    ("php", &["php"]),
    ("python", &["py"]),
    ("ruby", &["rb"]),
    ("sh", &["sh"]),
];
/// The interpreters that take a carriage return as part of a command.
const SHELLS: [&str; 6] = ["ash", "bash", "dash", "ksh", "sh", "zsh"];
/// Options after which the next argument is still the script, whatever the interpreter.
const HARMLESS_OPTIONS: [&str; 3] = ["-u", "-B", "-O"];
/// Shows which arguments contain a macro, whose value is known only at the launch.
const MACRO_MARK: &str = "\0";
const MARKED_VALUES: MacroValues<'static> =
    MacroValues { server: MACRO_MARK, database: MACRO_MARK, schema: MACRO_MARK, queue: MACRO_MARK };

/// Returns the reason why an application's handlers cannot start, if one is found.
///
/// Paths with backslashes are skipped here. A Windows path is reported when the configuration is read.
pub(crate) fn obstacle(app: &Application) -> Option<String> {
    if app.kind.http().is_some() {
        return None;
    }
    let is_here = |path: &Path| !path.to_string_lossy().contains('\\');
    let program = Some(app).filter(|app| is_here(&app.command)).and_then(program);
    let line_end = || fatal_line_end(app);
    program
        .or_else(line_end)
        .or_else(|| app.work_dir.as_deref().filter(|path| is_here(path)).and_then(folder))
}

/// Returns an error message if Windows line ends keep the handler's script from running.
pub(crate) fn fatal_line_end(app: &Application) -> Option<String> {
    find_line_end(app).filter(|it| it.stops_script).map(|it| it.text)
}

/// Returns a warning if the handler's script has Windows line ends with which it may still run, as with
/// `#!/usr/bin/perl -w`.
#[cfg(all(feature = "cli", feature = "emulator"))]
pub(crate) fn windows_line_end(app: &Application) -> Option<String> {
    find_line_end(app).filter(|it| !it.stops_script).map(|it| it.text)
}

/// A handler's script whose first line ends with CRLF.
struct WindowsLineEnd {
    stops_script: bool,
    text: String,
}

fn find_line_end(app: &Application) -> Option<WindowsLineEnd> {
    if platform::HAS_DRIVES || app.kind.http().is_some() {
        return None;
    }

    let program = if is_path(&app.command) { app.command.clone() } else { on_path(app, &app.command)? };
    let is_executed = first_line(&program)?.starts_with(b"#!");
    // Of the interpreters that get their script as an argument, only the shells keep the carriage return.
    let script = if is_executed {
        program
    } else {
        script_argument(app).filter(|script| script.extension().is_some_and(|kind| kind == "sh"))?
    };

    let line = first_line(&script)?;
    let line = String::from_utf8_lossy(line.strip_suffix(b"\r")?);
    let stops_script = !is_executed || fails_with_carriage_return(line.trim_start_matches("#!"));
    let text = format!(
        "the first line of script {} has a Windows line end (CRLF), so it {}; save it with Unix line ends (LF)",
        script.display(),
        if stops_script { "cannot run" } else { "may not start" }
    );
    Some(WindowsLineEnd { stops_script, text })
}

/// Whether the command of a `#!` line certainly fails if a carriage return follows it. The system takes that character
/// as part of the last word.
fn fails_with_carriage_return(command: &str) -> bool {
    let name = |word: &str| word.rsplit('/').next().unwrap_or(word).to_owned();
    let words: Vec<&str> = command.split_whitespace().collect();
    if words.iter().any(|word| SHELLS.contains(&name(word).as_str())) {
        return true;
    }

    match words[..] {
        [] | [_] => true,
        // With `-S`, `env` splits the line itself, and drops the character.
        [first, second, ..] if name(first) == "env" => !second.starts_with('-'),
        // Python takes the character for an unknown option, unless it ends the value of `-W` or `-X`.
        [first, options, ..] => name(first).starts_with("python") && !options.contains(['W', 'X']),
    }
}

/// The error text for a program that has no path and is not found.
pub(crate) fn not_on_path(app: &Application) -> String {
    format!("there is no program {} on PATH", app.command.display())
}

fn program(app: &Application) -> Option<String> {
    let command = &app.command;
    if is_path(command) {
        return file(command).or_else(|| interpreter(app, command)).or_else(|| script(app));
    }
    let Some(found) = on_path(app, command) else {
        return Some(not_on_path(app));
    };
    // A .NET assembly (`.dll`) is the first argument of the program that runs it.
    let first = app.arguments_for(MARKED_VALUES).into_iter().next();
    let first = first.filter(|first| !first.contains(MACRO_MARK)).map(PathBuf::from);
    let library =
        first.filter(|first| first.extension().is_some_and(|kind| kind.eq_ignore_ascii_case("dll")));
    let library = || missing(&in_work_dir(app, &library?));
    file(&found).or_else(library).or_else(|| interpreter(app, &found)).or_else(|| script(app))
}

/// Whether a command names a file, and is not looked up on `PATH`.
fn is_path(command: &Path) -> bool {
    command.components().count() > 1 || command.is_absolute()
}

/// The first line of a regular file, without its line feed.
fn first_line(path: &Path) -> Option<Vec<u8>> {
    // Opening a named pipe would block.
    if !path.is_file() {
        return None;
    }

    let mut start = Vec::new();
    File::open(path).ok()?.take(LONGEST_FIRST_LINE).read_to_end(&mut start).ok()?;
    start.split(|byte| *byte == b'\n').next().map(<[u8]>::to_vec)
}

/// Returns an error message if the interpreter in the program's `#!` line is missing.
fn interpreter(app: &Application, program: &Path) -> Option<String> {
    let line = first_line(program)?;
    let mut words = std::str::from_utf8(line.strip_prefix(b"#!")?).ok()?.split_whitespace();
    let first = Path::new(words.next()?);
    let is_name = |word: &&str| !word.starts_with('-') && !word.contains(['=', '/']);
    let (name, is_there) = match words.next().filter(is_name).map(Path::new) {
        Some(name) if first.ends_with("env") => (name, on_path(app, name).is_some()),
        _ => (first, !first.is_absolute() || first.exists()),
    };
    (!is_there)
        .then(|| format!("interpreter {} of program {} does not exist", name.display(), program.display()))
}

/// Returns an error message if the script passed to a well-known interpreter is missing, as in `python3 handler.py`.
fn script(app: &Application) -> Option<String> {
    missing(&script_argument(app)?)
}

/// The script that a well-known interpreter gets as its argument, if there is no doubt about its path.
fn script_argument(app: &Application) -> Option<PathBuf> {
    let name = app.command.file_stem()?.to_str()?.trim_end_matches(|c: char| c.is_ascii_digit());
    let (_, extensions) = SCRIPTS.iter().find(|(interpreter, _)| *interpreter == name)?;
    let arguments = app.arguments_for(MARKED_VALUES);
    let (options, rest) = arguments.split_at(arguments.iter().position(|one| !one.starts_with('-'))?);
    let script = Path::new(&rest[0]);
    let is_harmless = |one: &String| HARMLESS_OPTIONS.contains(&one.as_str());
    let is_script = script.extension().is_some_and(|found| extensions.iter().any(|one| found == *one));
    // A shell also looks for a bare name on PATH.
    let is_certain = options.iter().all(is_harmless)
        && !rest[0].contains(MACRO_MARK)
        && (!name.ends_with("sh") || script.components().count() > 1);
    (is_script && is_certain).then(|| in_work_dir(app, script))
}

fn in_work_dir(app: &Application, path: &Path) -> PathBuf {
    app.work_dir.as_ref().map_or_else(|| path.to_owned(), |folder| folder.join(path))
}

fn file(path: &Path) -> Option<String> {
    missing(path).or_else(|| platform::unfit_program(path))
}

fn missing(path: &Path) -> Option<String> {
    match fs::metadata(path) {
        Ok(file) if file.is_file() => None,
        Ok(_) => Some(format!("program {} is not a file", path.display())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            Some(format!("program {} does not exist", path.display()))
        }
        Err(error) => Some(format!("cannot access program {}: {error}", path.display())),
    }
}

fn folder(path: &Path) -> Option<String> {
    match fs::metadata(path) {
        Ok(folder) if folder.is_dir() => None,
        Ok(_) => Some(format!("working directory {} is not a directory; check `work_dir`", path.display())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            Some(format!("working directory {} does not exist; check `work_dir`", path.display()))
        }
        Err(error) => Some(format!("cannot access working directory {}: {error}", path.display())),
    }
}

/// Looks up a bare name on the `PATH` that the handler gets.
fn on_path(app: &Application, name: &Path) -> Option<PathBuf> {
    let of_app = app
        .environment
        .iter()
        .find(|(name, _)| platform::variable(name) == "PATH")
        .map(|(_, path)| OsString::from(path));
    let folders = of_app
        .or_else(|| platform::own_environment().find(|(name, _)| name == "PATH").map(|(_, folders)| folders));
    // Without the variable, the C library searches these folders.
    platform::program_files(&folders.unwrap_or_else(|| "/bin:/usr/bin".into()), name)
        .find(|path| path.is_file())
}
