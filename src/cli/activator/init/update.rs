//! `init --update-runtime`, and the warning that a user's copy of `ssbroker_runtime` needs it.

use std::cmp::Ordering;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use super::runtime::{NODE, PYTHON, Runtime, compare_version};
use super::{Access, cannot_write, write};
use crate::activator::text::file;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::{input, terminal};
use crate::printable::shell_word;

pub(super) fn run(dir: &Path, is_forced: bool) -> Result<ExitStatus, CliError> {
    let modules = modules_in(dir);
    if modules.is_empty() {
        return Err(CliError::usage(format!(
            "there is no {} or {} in {}; name its folder with --dir",
            PYTHON.file,
            NODE.file,
            dir.display()
        )));
    }
    for path in modules.iter().map(|module| dir.join(module.file)) {
        if version_of(&path)?.is_gt() && !is_forced {
            return Err(CliError::usage(format!(
                "{} is newer than this program; replace it anyway with --force",
                path.display()
            )));
        }
    }

    for (name, text) in modules.iter().flat_map(Runtime::files) {
        let path = dir.join(name);
        if !path.exists() {
            write(&path, text.as_bytes(), Access::Umask)?;
        } else if input::read_bytes(&path, input::TEXT_LIMIT)? == text.as_bytes() {
            terminal::say(format_args!("{} is up to date", path.display()));
        } else {
            replace(&path, &text).map_err(cannot_write(&path))?;
            terminal::say(format_args!(
                "replaced {0}, and kept the old one as {0}.bak; restart the programs that import it",
                path.display()
            ));
        }
    }
    Ok(ExitStatus::Done)
}

pub(in crate::cli::activator) fn warn_of_old_modules(dir: &Path) {
    for path in modules_in(dir).iter().map(|module| dir.join(module.file)) {
        match version_of(&path) {
            Ok(Ordering::Less) => terminal::remark(format_args!(
                "warning: {} is older than this program; replace it with `ssbroker init --update-runtime --dir {}`",
                path.display(),
                shell_word(dir.display())
            )),
            Ok(_) => {}
            Err(error) => terminal::remark(format_args!("warning: {}", terminal::chain(&error))),
        }
    }
}

fn modules_in(dir: &Path) -> Vec<Runtime> {
    [PYTHON, NODE].into_iter().filter(|module| dir.join(module.file).is_file()).collect()
}

/// A file that is not text counts as old, so that it can be replaced.
fn version_of(path: &Path) -> Result<Ordering, CliError> {
    let bytes = input::read_bytes(path, input::TEXT_LIMIT)?;
    Ok(file::decode(&bytes, None).map_or(Ordering::Less, |module| compare_version(&module.text)))
}

/// A handler can start at any moment, so the new file appears at once. A symbolic link stays one.
fn replace(path: &Path, text: &str) -> io::Result<()> {
    fs::copy(path, with_suffix(path, ".bak"))?;
    let target = fs::canonicalize(path)?;
    let draft = with_suffix(&target, ".new");
    fs::write(&draft, text)?;
    fs::rename(draft, target)
}

fn with_suffix(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.as_os_str().to_owned();
    name.push(suffix);
    name.into()
}
