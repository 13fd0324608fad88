//! Finds and reads the file that `:r` names, also when the script was written on Windows.

use std::path::{Component, Path, PathBuf};

use crate::cli::input::{InputArguments, excerpt};
use crate::cli::terminal;

/// The path and the text of a file that the script `named_in` includes. The file is in the working directory,
/// where sqlcmd looks for it, or beside the script.
pub(in crate::cli) fn file_beside(
    name: &str,
    named_in: &str,
    input: &InputArguments,
) -> Result<(String, String), String> {
    let folders = [Path::new(""), Path::new(named_in).parent().unwrap_or(Path::new(""))];
    let exact = folders.iter().map(|folder| folder.join(name)).find(|path| path.exists());
    let path = exact.or_else(|| folders.iter().find_map(|folder| as_on_windows(folder, name)));
    let path = path.ok_or_else(|| format!("there is no file {}", excerpt(name)))?;
    let text = input.read_included(&path).map_err(|error| terminal::chain(&error))?;
    Ok((path.display().to_string(), text))
}

/// Resolves a path in which backslashes separate and case does not matter.
fn as_on_windows(folder: &Path, name: &str) -> Option<PathBuf> {
    let mut path = folder.to_owned();
    for part in Path::new(&name.replace('\\', "/")).components().filter(|part| *part != Component::CurDir) {
        let exact = path.join(part);
        path = if exact.exists() { exact } else { in_another_case(&path, part.as_os_str().to_str()?)? };
    }
    Some(path)
}

/// The only entry of `folder` whose name differs from `name` in case alone.
fn in_another_case(folder: &Path, name: &str) -> Option<PathBuf> {
    let wanted = name.to_lowercase();
    let names = Path::new(".").join(folder).read_dir().ok()?.flatten().map(|entry| entry.file_name());
    let mut matching = names.filter(|name| name.to_string_lossy().to_lowercase() == wanted);
    let found = matching.next()?;
    matching.next().is_none().then(|| folder.join(found))
}
