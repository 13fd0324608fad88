//! The log file. It is opened again after it was renamed or deleted, and a failure to write it raises a warning.

use std::fs::{self, File, Metadata};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use tracing_appender::rolling::{InitError, RollingFileAppender, Rotation};

use crate::activator::config::LogRotation;
use crate::activator::platform::{for_own_group, hide_from_others};
use crate::activator::set_log_failure;
use crate::activator::text::moments::rfc3339;

pub(super) struct LogFile {
    /// The configured path, without a date.
    base: PathBuf,
    rotation: LogRotation,
    keep: usize,
    /// The path for the current day or hour.
    path: PathBuf,
    file: Option<File>,
    is_failing: bool,
}

impl LogFile {
    pub(super) fn open(base: &Path, rotation: LogRotation, keep: usize) -> Result<Self, InitError> {
        let path = dated(base, rotation, SystemTime::now());
        let mut log = Self { base: base.to_owned(), rotation, keep, path, file: None, is_failing: false };
        // The reader of a named pipe would see its end if this were closed first.
        let _created = log.rotate()?;
        log.file = append_to(&log.path).ok();
        log.restrict_readers();
        Ok(log)
    }

    /// Creates the current file and deletes the oldest ones. The appender does not write the log, because it cannot
    /// open its file again without also deleting the copies that logrotate has made.
    fn rotate(&self) -> Result<RollingFileAppender, InitError> {
        let rotation = match self.rotation {
            LogRotation::Daily => Rotation::DAILY,
            LogRotation::Hourly => Rotation::HOURLY,
            LogRotation::Never => Rotation::NEVER,
        };
        RollingFileAppender::builder()
            .rotation(rotation)
            .max_log_files(self.keep)
            .filename_prefix(self.base.file_name().unwrap_or_default().to_string_lossy())
            .build(self.base.parent().unwrap_or(Path::new("/")))
    }

    /// Opens the file that has the log's name now, unless it is open. After an error the earlier file stays in use.
    fn follow_name(&mut self) -> io::Result<()> {
        let path = dated(&self.base, self.rotation, SystemTime::now());
        let is_new_period = path != self.path;
        if is_new_period {
            self.path = path;
            // Opening the file below reports the same error.
            drop(self.rotate());
        }

        if !self.file.as_ref().is_some_and(|file| is_named(file, &self.path)) {
            self.file = Some(append_to(&self.path)?);
        }
        if is_new_period {
            self.restrict_readers();
        }
        Ok(())
    }

    /// The log holds the output of handlers, but the appender creates its file for every account to read.
    fn restrict_readers(&self) {
        if let Some(file) = &self.file {
            // This fails if another user owns the file, and that user has chosen its permissions.
            let _ = hide_from_others(file);
        }
    }

    /// Reports a new failure where it can still be seen: in the status and on stderr.
    fn report(&mut self, error: Option<&io::Error>) {
        if std::mem::replace(&mut self.is_failing, error.is_some()) == error.is_some() {
            return;
        }

        let text = error.map(|error| format!("cannot write the log file {}: {error}", self.path.display()));
        set_log_failure(text.clone());
        if let Some(text) = text {
            // A service may have no stderr.
            let _ = writeln!(io::stderr(), "warning: {text}");
        }
    }
}

impl Write for LogFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let opened = self.follow_name();
        let written = self.file.as_mut().map_or(Ok(0), |file| file.write(bytes));
        self.report(opened.as_ref().err().or(written.as_ref().err()));
        written
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// The path that the appender gives the file at this time.
fn dated(base: &Path, rotation: LogRotation, now: SystemTime) -> PathBuf {
    let length = match rotation {
        LogRotation::Daily => "yyyy-mm-dd".len(),
        LogRotation::Hourly => "yyyy-mm-dd-hh".len(),
        LogRotation::Never => return base.to_owned(),
    };
    let mut path = base.as_os_str().to_owned();
    path.push(format!(".{:.length$}", rfc3339(now).replace('T', "-")));
    path.into()
}

fn append_to(path: &Path) -> io::Result<File> {
    if let Some(folder) = path.parent() {
        fs::create_dir_all(folder)?;
    }
    for_own_group(&mut File::options()).append(true).create(true).open(path)
}

/// Whether `path` still names this file. Size and times show that on every system, and a false alarm costs one open.
fn is_named(file: &File, path: &Path) -> bool {
    let stamp = |it: &Metadata| (it.len(), it.modified().ok(), it.created().ok());
    file.metadata().is_ok_and(|open| {
        !open.is_file() || fs::metadata(path).is_ok_and(|named| stamp(&named) == stamp(&open))
    })
}

#[cfg(test)]
mod tests {
    use super::{LogFile, LogRotation};
    use crate::activator::platform::testing::{has_mode, replaces_open_files, set_mode};
    use std::fs;
    use std::io::Write;

    #[test]
    fn a_renamed_or_deleted_file_is_opened_again_and_its_copies_stay() {
        if !replaces_open_files() {
            return;
        }
        let folder = tempfile::tempdir().unwrap();
        let (path, copy) = (folder.path().join("a.log"), folder.path().join("a.log.1"));
        let mut log = LogFile::open(&path, LogRotation::Never, 1).unwrap();
        log.write_all(b"one").unwrap();

        fs::rename(&path, &copy).unwrap();
        fs::write(&path, "").unwrap();
        log.write_all(b"two").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"two");

        fs::remove_file(&path).unwrap();
        log.write_all(b"three").unwrap();
        assert_eq!(fs::read(&path).unwrap(), b"three");
        assert_eq!(fs::read(&copy).unwrap(), b"one");
    }

    #[test]
    fn a_file_that_every_account_can_read_is_restricted_at_the_start_and_in_a_new_period() {
        let folder = tempfile::tempdir().unwrap();
        let open = || LogFile::open(&folder.path().join("a.log"), LogRotation::Daily, 7).unwrap();
        let mut log = open();
        let path = log.path.clone();

        set_mode(&path, 0o644);
        log.path = folder.path().join("a.log.2020-01-01");
        log.write_all(b"new period").unwrap();
        assert!(has_mode(&path, 0o640));

        set_mode(&path, 0o644);
        open();
        assert!(has_mode(&path, 0o640));
    }

    #[test]
    fn a_new_period_gets_its_own_file_and_deletes_the_oldest() {
        for rotation in [LogRotation::Daily, LogRotation::Hourly] {
            let folder = tempfile::tempdir().unwrap();
            let mut log = LogFile::open(&folder.path().join("a.log"), rotation, 1).unwrap();
            let earlier =
                format!("a.log.2020-01-01{}", if rotation == LogRotation::Hourly { "-00" } else { "" });
            (log.path, log.file) = (folder.path().join(earlier), None);
            fs::write(&log.path, "old").unwrap();

            log.write_all(b"new").unwrap();
            let files = folder
                .path()
                .read_dir()
                .unwrap()
                .map(|entry| fs::read_to_string(entry.unwrap().path()).unwrap());
            assert_eq!(files.collect::<Vec<_>>(), ["new"]);
        }
    }
}
