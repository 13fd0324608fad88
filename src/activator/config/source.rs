//! Reads the files of a configuration from disk, and rejects unsafe ones.
//!
//! A daemon that runs as root starts the programs in its configuration, so write access to that file amounts to root.
//! Such a file is rejected if another user owns or can write it or its folder. Independent of the file format.

use crate::activator::platform;
use crate::activator::text::file;
use std::fs::{File, Metadata};
use std::io;
use std::path::Path;

/// The size limit for a configuration. No real one comes close, but a device or a wrong file may be far larger.
pub(crate) const MAX_CONFIGURATION: u64 = 16 * 1024 * 1024;
/// The size limit for a secret file. No password comes close.
const MAX_SECRET: u64 = 64 * 1024;
/// Reads a configuration file. Also returns the reason if the file is unsafe to use.
pub(super) fn read(path: &Path) -> io::Result<(Vec<u8>, Option<String>)> {
    let (file, metadata) = open(path)?;
    let bytes = read_at_most(file, MAX_CONFIGURATION, "the file is larger than 16 MiB")?;
    Ok((bytes, platform::unsafe_reason(path, &metadata)?))
}

/// Reads a secret file for a [`Resolver`](super::Resolver): a regular file in UTF-8 or UTF-16.
///
/// # Errors
/// The I/O error. Also fails if this process is root and another user can write the file or its folder; the message
/// then includes the mode.
pub fn read_secret(path: &Path) -> io::Result<String> {
    read_trusted(path, MAX_SECRET, "the file is larger than 64 KiB")
}

/// Reads a certificate bundle of up to 16 MiB. Otherwise the rules of [`read_secret`] apply.
///
/// # Errors
/// As for [`read_secret`].
pub fn read_certificates(path: &Path) -> io::Result<String> {
    read_trusted(path, MAX_CONFIGURATION, "the file is larger than 16 MiB")
}

fn read_trusted(path: &Path, most: u64, too_large: &'static str) -> io::Result<String> {
    let (file, metadata) = open(path)?;
    if let Some(reason) = platform::unsafe_reason(path, &metadata)? {
        return Err(io::Error::new(io::ErrorKind::PermissionDenied, reason));
    }
    let bytes = read_at_most(file, most, too_large)?;
    file::decode(&bytes, None).map(|decoded| decoded.text).map_err(|error| {
        let reason = format!("line {} is not UTF-8 or UTF-16 text; save the file as UTF-8", error.line());
        io::Error::new(io::ErrorKind::InvalidData, reason)
    })
}

/// A warning about a secret file, if every user can read it.
#[must_use]
pub fn doubt_about_secret(path: &Path) -> Option<String> {
    let readers = platform::doubtful_readers(path)?;
    Some(format!("secret file '{}' can be read by {readers}", path.display()))
}

/// Opens a regular file. Rejects folders and special files; a pipe would block the reader indefinitely.
fn open(path: &Path) -> io::Result<(File, Metadata)> {
    let metadata = std::fs::metadata(path)?;
    if metadata.is_dir() {
        return Err(io::Error::from(io::ErrorKind::IsADirectory));
    }
    if !metadata.is_file() {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "it is not a regular file"));
    }
    let file = File::open(path)?;
    let metadata = file.metadata()?;
    Ok((file, metadata))
}

fn read_at_most(source: File, most: u64, too_large: &'static str) -> io::Result<Vec<u8>> {
    file::read_at_most(source, most)?.ok_or_else(|| io::Error::new(io::ErrorKind::FileTooLarge, too_large))
}

#[cfg(test)]
mod tests {
    use super::{doubt_about_secret, read, read_secret};
    use crate::activator::platform::HAS_DRIVES;
    use crate::activator::platform::testing::{give, is_root, set_mode};
    use std::path::Path;

    #[test]
    fn root_refuses_files_that_others_can_write_and_names_the_mode() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("secret");
        std::fs::write(&file, "pw\n").unwrap();
        set_mode(&file, 0o600);
        assert_eq!((read_secret(&file).unwrap().as_str(), read(&file).unwrap().1), ("pw\n", None));
        if !is_root() {
            std::io::Write::write_all(
                &mut std::io::stderr(),
                b"skipped: only root refuses files that others can write\n",
            )
            .unwrap();
            return;
        }
        set_mode(&file, 0o602);
        let refused = read_secret(&file).unwrap_err().to_string();
        assert!(refused.starts_with("the file can be written by everybody (mode 0602)"), "{refused}");
        assert_eq!(read(&file).unwrap().1, Some(refused));
        set_mode(&file, 0o600);
        set_mode(folder.path(), 0o777);
        let refused = read(&file).unwrap().1.unwrap();
        assert!(refused.starts_with("its folder can be written by everybody (mode 0777)"), "{refused}");
        set_mode(folder.path(), 0o755);
        give(&file, 65_534);
        let refused = read_secret(&file).unwrap_err().to_string();
        assert!(
            refused.starts_with("the file can be written by its owner, user 65534 (mode 0600)"),
            "{refused}"
        );
        assert!(refused.contains("run: chown root "), "{refused}");
        give(&file, 0);
        give(folder.path(), 65_534);
        let refused = read(&file).unwrap().1.unwrap();
        assert!(refused.starts_with("its folder can be written by its owner, user 65534"), "{refused}");
    }

    #[test]
    fn what_is_no_text_file_is_no_secret() {
        let folder = tempfile::tempdir().unwrap();
        assert!(read_secret(folder.path()).is_err());
        let endless = Path::new("/dev/zero");
        if !HAS_DRIVES {
            assert!(read_secret(endless).unwrap_err().to_string().contains("regular file"));
        }
        let file = folder.path().join("binary");
        std::fs::write(&file, b"s3cr\xe9t").unwrap();
        let error = read_secret(&file).unwrap_err().to_string();
        assert_eq!(error, "line 1 is not UTF-8 or UTF-16 text; save the file as UTF-8");
    }

    #[test]
    fn c065_a_secret_file_that_everybody_can_read_is_doubtful() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("secret");
        std::fs::write(&file, "pw").unwrap();
        if !set_mode(&file, 0o640) {
            return;
        }
        assert_eq!(doubt_about_secret(&file), None);
        set_mode(&file, 0o644);
        assert!(doubt_about_secret(&file).unwrap().contains("can be read by everybody (mode 0644)"));
    }
}
