//! Copies what a handler writes into a named pipe to its output file, and keeps that file within its limit.

use super::LARGEST;
use crate::activator::platform;
use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// How many bytes at the end of a full file are kept when it is shortened.
const KEPT: u64 = 256 * 1024;
/// The most bytes that one read takes from the pipe.
const CHUNK: usize = 32 * 1024;
/// This many reads empty the largest pipe that a handler can ask for (1 MiB).
const READS_TO_EMPTY: usize = 32;

/// The reading end of one pipe, and the file that it is copied to.
#[derive(Debug)]
pub(super) struct Drain {
    pipe: File,
    /// `None` if the file is gone. The pipe is still read, so that the handler never blocks.
    file: Mutex<Option<File>>,
    /// Bytes that were removed from the start of the file since the last [`Drain::flush`].
    removed: AtomicU64,
    /// Whether output could not be stored since the last [`Drain::take_dropped`].
    has_dropped: AtomicBool,
}

/// The file does not change until this is dropped.
pub(super) struct Flushed<'a> {
    /// Bytes that were removed from the start of the file since the previous flush.
    pub(super) removed: u64,
    _file: MutexGuard<'a, Option<File>>,
}

/// The result of one read from the pipe.
#[derive(Debug, PartialEq, Eq)]
enum Copied {
    Some,
    Nothing,
    /// No process can write to the pipe any more.
    End,
}

impl Drain {
    pub(super) fn open(pipe: &Path, file: &Path) -> io::Result<Self> {
        Ok(Self {
            pipe: platform::open_without_waiting(pipe)?,
            file: Mutex::new(OpenOptions::new().read(true).append(true).open(file).ok()),
            removed: AtomicU64::new(0),
            has_dropped: AtomicBool::new(false),
        })
    }

    /// Copies until every writer has closed the pipe. It first waits until no other process drains the pipe.
    pub(super) fn run(&self) -> io::Result<()> {
        platform::wait_for_lock(&self.pipe)?;
        let copied = self.copy_to_end();
        copied.and(platform::unlock(&self.pipe))
    }

    fn copy_to_end(&self) -> io::Result<()> {
        loop {
            let copied = self.copy(&mut self.lock())?;
            if copied == Copied::End {
                return Ok(());
            }
            platform::wait_until_readable(&self.pipe)?;
        }
    }

    /// Copies what is in the pipe now.
    pub(super) fn flush(&self) -> io::Result<Flushed<'_>> {
        let mut file = self.lock();
        for _ in 0..READS_TO_EMPTY {
            if self.copy(&mut file)? != Copied::Some {
                break;
            }
        }
        Ok(Flushed { removed: self.removed.swap(0, Ordering::Relaxed), _file: file })
    }

    /// Whether the file was shortened since the last flush.
    pub(super) fn was_shortened(&self) -> bool {
        self.removed.load(Ordering::Relaxed) > 0
    }

    /// Whether the handler has written output since the last call that is missing from its file.
    pub(super) fn take_dropped(&self) -> bool {
        self.has_dropped.swap(false, Ordering::Relaxed)
    }

    fn copy(&self, file: &mut Option<File>) -> io::Result<Copied> {
        // On the stack, this memory would stay in use for each waiting thread.
        let mut chunk = vec![0; CHUNK];
        let length = match (&self.pipe).read(&mut chunk) {
            Ok(0) => return Ok(Copied::End),
            Ok(length) => length,
            Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::Interrupted) => {
                return Ok(Copied::Nothing);
            }
            Err(error) => return Err(error),
        };

        // If the disk is full, drop the output, because the handler must not block on it.
        if file.as_mut().is_none_or(|file| self.append(file, &chunk[..length]).is_err()) {
            self.has_dropped.store(true, Ordering::Relaxed);
        }
        Ok(Copied::Some)
    }

    fn append(&self, file: &mut File, bytes: &[u8]) -> io::Result<()> {
        let length = file.metadata()?.len();
        if length + bytes.len() as u64 > LARGEST {
            let start = file.seek(SeekFrom::Start(length.saturating_sub(KEPT)))?;
            let mut end = Vec::new();
            file.read_to_end(&mut end)?;
            file.set_len(0)?;
            self.removed.fetch_add(start, Ordering::Relaxed);
            file.write_all(&end)?;
        }
        file.write_all(bytes)
    }

    fn lock(&self) -> MutexGuard<'_, Option<File>> {
        self.file.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
