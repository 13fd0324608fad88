//! `init --update-runtime`, and the warning that a user's copy of `ssbroker_runtime` needs it.

use std::cmp::Ordering;
use std::path::Path;

use super::files::{Access, cannot_write, replace_at_once, write};
use super::runtime::{NODE, PYTHON, Runtime, compare_version};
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
        } else if input::read_within_fixed_limit(&path, input::TEXT_LIMIT)? == text.as_bytes() {
            terminal::say(format_args!("{} is up to date", path.display()));
        } else {
            replace_at_once(&path, text.as_bytes()).map_err(cannot_write(&path))?;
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
    let bytes = input::read_within_fixed_limit(path, input::TEXT_LIMIT)?;
    Ok(file::decode(&bytes, None).map_or(Ordering::Less, |module| compare_version(&module.text)))
}
