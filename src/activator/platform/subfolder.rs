//! Files in folders that an operator may delete while the activator runs, for example to free disk space.

use std::io;
use std::path::Path;

/// Creates a file in a subfolder of the state folder. If an operator has deleted that subfolder, `make_subfolder`
/// creates it again. An error names the file.
pub(crate) fn create_in_subfolder<T>(
    path: &Path,
    make_subfolder: fn(&Path) -> io::Result<()>,
    create: impl Fn() -> io::Result<T>,
) -> io::Result<T> {
    let created = match (create(), path.parent()) {
        (Err(error), Some(subfolder)) if error.kind() == io::ErrorKind::NotFound => {
            make_subfolder(subfolder).and_then(|()| create())
        }
        (created, _) => created,
    };
    created.map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
}
