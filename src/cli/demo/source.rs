//! What the demo sends: the files of a tree, or synthetic messages.
//!
//! A tree may be anything: a folder for temporary files where others write and delete, or one that tools have
//! filled. So the demo takes no more of it than it can send in good time, says what it leaves out, and waits
//! for nothing that is no file.

use std::ffi::OsStr;
use std::fs;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::activator::platform;
use crate::cli::exit::CliError;
use crate::cli::terminal;

/// Folders that hold what tools made.
const LEFT_OUT: [&str; 2] = ["target", ".git"];
/// The most unreadable entries that are named.
const MOST_NAMED: u64 = 10;
/// How often the search for files reports its progress.
const PACE: Duration = Duration::from_secs(5);

/// How much of a tree is sent.
#[derive(Clone, Copy, Debug)]
struct Limits {
    /// Files at most.
    files: usize,
    /// Bytes of all of them.
    bytes: u64,
    /// Bytes of one.
    file: u64,
    /// Entries looked at to find them.
    entries: u64,
}

const LIMITS: Limits = Limits { files: 10_000, bytes: 128 << 20, file: 20 << 20, entries: 500_000 };

/// One thing to send.
#[derive(Debug, Clone)]
pub(super) struct Item {
    /// Its identifier, counted from 0.
    pub(super) id: u64,
    /// Its name, for people.
    pub(super) name: String,
    /// Its size when it was found.
    pub(super) size: u64,
    content: Content,
}

#[derive(Debug, Clone)]
enum Content {
    File(PathBuf),
    Synthetic,
}

impl Item {
    /// Its bytes. Reads the file; call it where blocking is allowed.
    pub(super) fn read(&self) -> io::Result<Vec<u8>> {
        match &self.content {
            Content::File(path) => read_file(path, LIMITS.file),
            Content::Synthetic => Ok(synthetic_bytes(self.id, self.size)),
        }
    }
}

/// Reads a file that may have become anything since it was found: a pipe that nobody writes to, or one that
/// grows for ever.
fn read_file(path: &Path, most: u64) -> io::Result<Vec<u8>> {
    let file = platform::open_without_waiting(path)?;
    if !file.metadata()?.is_file() {
        return Err(io::Error::other("it is no longer a file"));
    }
    let mut bytes = Vec::new();
    file.take(most + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > most {
        return Err(io::Error::other("it has grown beyond what the demo sends"));
    }
    Ok(bytes)
}

/// Everything to send, and how much is not sent.
#[derive(Debug, Default)]
pub(super) struct Source {
    /// The items in order.
    pub(super) items: Vec<Item>,
    /// Folders and entries that could not be read, and files beyond the limits.
    pub(super) skipped: u64,
}

impl Source {
    /// This many messages of that size, each with different bytes.
    pub(super) fn synthetic(count: u64, size: u64) -> Self {
        let item = |id| Item { id, name: format!("message {id}"), size, content: Content::Synthetic };
        Self { items: (0..count).map(item).collect(), skipped: 0 }
    }

    /// The regular files below a folder, in order of their names; links are not followed. Or the one file of
    /// that path. Looks at the tree; call it where blocking is allowed.
    pub(super) fn files(root: &Path) -> Result<Self, CliError> {
        Self::files_within(root, LIMITS)
    }

    fn files_within(root: &Path, limits: Limits) -> Result<Self, CliError> {
        let kind = fs::metadata(root)
            .map_err(|error| CliError::usage(format!("cannot read {}", root.display())).because(error))?;
        let mut search = Search::new(limits);
        if kind.is_file() {
            search.find(root.to_owned(), kind.len());
        } else {
            search.walk(root);
        }
        Ok(search.finish())
    }
}

/// A walk through a tree, and what it has found.
struct Search {
    limits: Limits,
    source: Source,
    bytes: u64,
    entries: u64,
    /// Entries that could not be read.
    unreadable: u64,
    /// Files beyond the limits, and their bytes.
    beyond: (u64, u64),
    told: Instant,
}

impl Search {
    fn new(limits: Limits) -> Self {
        let (source, told) = (Source::default(), Instant::now());
        Self { limits, source, bytes: 0, entries: 0, unreadable: 0, beyond: (0, 0), told }
    }

    /// Depth first, in the order of names, until there is enough.
    fn walk(&mut self, root: &Path) {
        let mut ahead = vec![root.to_owned()];
        while let Some(path) = ahead.pop() {
            if self.entries >= self.limits.entries {
                terminal::remark(format_args!("scanned {} entries; the rest is left out", self.entries));
                return;
            }
            self.entries += 1;
            self.tell();
            match fs::symlink_metadata(&path) {
                Ok(kind) if kind.is_dir() || path == root => self.open(&path, &mut ahead),
                Ok(kind) if kind.is_file() => self.find(path, kind.len()),
                // Sockets, pipes, devices and links are no files.
                Ok(_) => {}
                Err(error) => self.skip(&path, &error),
            }
        }
    }

    /// Puts what is in a folder at the head of what is ahead.
    fn open(&mut self, folder: &Path, ahead: &mut Vec<PathBuf>) {
        let entries = match fs::read_dir(folder) {
            Ok(entries) => entries,
            Err(error) => return self.skip(folder, &error),
        };
        let most = usize::try_from(self.limits.entries).unwrap_or(usize::MAX);
        let mut inside = Vec::new();
        for entry in entries.take(most) {
            match entry {
                Ok(entry) if is_left_out(&entry.file_name()) && entry.path().is_dir() => {}
                Ok(entry) => inside.push(entry.path()),
                Err(error) => self.skip(folder, &error),
            }
        }
        inside.sort_unstable_by(|one, other| other.cmp(one));
        ahead.extend(inside);
    }

    fn find(&mut self, path: PathBuf, size: u64) {
        let limits = &self.limits;
        let fits = size <= limits.file && self.bytes.saturating_add(size) <= limits.bytes;
        if !fits || self.source.items.len() >= limits.files {
            self.beyond = (self.beyond.0 + 1, self.beyond.1.saturating_add(size));
            return;
        }
        self.bytes += size;
        let (id, name) = (self.source.items.len() as u64, path.display().to_string());
        self.source.items.push(Item { id, name, size, content: Content::File(path) });
    }

    fn skip(&mut self, path: &Path, error: &io::Error) {
        self.unreadable += 1;
        if self.unreadable <= MOST_NAMED {
            terminal::remark(format_args!("skipped {}: {error}", path.display()));
        }
    }

    fn tell(&mut self) {
        if self.told.elapsed() >= PACE {
            self.told = Instant::now();
            terminal::remark(format_args!("scanning for files: {} so far", self.source.items.len()));
        }
    }

    /// Says what is left out.
    fn finish(mut self) -> Source {
        if self.unreadable > MOST_NAMED {
            terminal::remark(format_args!(
                "skipped {} more that cannot be read",
                self.unreadable - MOST_NAMED
            ));
        }
        let ((files, bytes), limits) = (self.beyond, &self.limits);
        if files > 0 {
            let size = indicatif::HumanBytes;
            terminal::remark(format_args!(
                "left out {files} files ({}): the demo sends {} files at most, {} of one and {} of all",
                size(bytes),
                limits.files,
                size(limits.file),
                size(limits.bytes),
            ));
        }
        self.source.skipped = self.unreadable + files;
        self.source
    }
}

fn is_left_out(name: &OsStr) -> bool {
    LEFT_OUT.iter().any(|left_out| name == *left_out)
}

/// Bytes that differ from message to message and within each, without a source of randomness.
fn synthetic_bytes(id: u64, size: u64) -> Vec<u8> {
    let mut state = id.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let mut next = || {
        state ^= state << 13;
        state ^= state >> 7;
        state ^= state << 17;
        state.to_le_bytes()[3]
    };
    (0..size).map(|_| next()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::activator::platform::testing::{link, make_pipe, make_socket, name_of};

    fn write(root: &Path, name: &[u8], bytes: &[u8]) {
        let path = root.join(name_of(name));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, bytes).unwrap();
    }

    #[test]
    fn a_tree_is_walked_in_order_without_tools_folders_and_links() {
        let root = tempfile::tempdir().unwrap();
        write(root.path(), "b/größe 1.txt".as_bytes(), b"12345");
        write(root.path(), b"a.txt", b"");
        write(root.path(), b"target/x", b"no");
        write(root.path(), b"b/.git/x", b"no");
        link(root.path().join("a.txt"), &root.path().join("link"));
        let source = Source::files(root.path()).unwrap();
        let found: Vec<_> =
            source.items.iter().map(|item| (item.id, item.size, item.read().unwrap())).collect();
        assert_eq!(found, [(0, 0, vec![]), (1, 5, b"12345".to_vec())]);
        assert_eq!(source.skipped, 0);
    }

    #[test]
    fn what_is_no_file_is_passed_over_and_names_need_not_be_text() {
        let root = tempfile::tempdir().unwrap();
        write(root.path(), b"not \xff text/\xc3\x28", b"1");
        make_pipe(&root.path().join("pipe"));
        make_socket(&root.path().join("socket"));
        link("nowhere", &root.path().join("dangling"));
        link(".", &root.path().join("circle"));
        let source = Source::files(root.path()).unwrap();
        assert_eq!((source.items.len(), source.skipped), (1, 0));
        assert_eq!(source.items[0].read().unwrap(), b"1");
    }

    #[test]
    fn a_file_that_has_become_a_pipe_or_has_grown_is_refused_without_waiting() {
        let root = tempfile::tempdir().unwrap();
        let path = root.path().join("file");
        if make_pipe(&path) {
            assert!(read_file(&path, 3).unwrap_err().to_string().contains("no longer a file"));
            fs::remove_file(&path).unwrap();
        }
        fs::write(&path, b"123").unwrap();
        assert_eq!(read_file(&path, 3).unwrap(), b"123");
        fs::write(&path, b"1234").unwrap();
        assert!(read_file(&path, 3).unwrap_err().to_string().contains("grown"));
    }

    #[test]
    fn what_is_beyond_the_limits_is_left_out_and_counted() {
        let root = tempfile::tempdir().unwrap();
        for (name, size) in [("a", 4), ("b", 11), ("c", 4), ("d", 4), ("e", 1), ("f", 0)] {
            fs::write(root.path().join(name), vec![0; size]).unwrap();
        }
        let names = |limits| {
            let source = Source::files_within(root.path(), limits).unwrap();
            let name = |item: &Item| item.name.chars().last().unwrap();
            (source.items.iter().map(name).collect::<String>(), source.skipped)
        };
        let limits = Limits { files: 9, bytes: 10, file: 10, entries: 100 };
        assert_eq!(names(limits), ("acef".to_owned(), 2));
        assert_eq!(names(Limits { files: 2, ..limits }), ("ac".to_owned(), 4));
        // Which entries a folder gives first is the system's choice; the folder itself is one of the three.
        let (taken, skipped) = names(Limits { entries: 3, ..limits });
        assert_eq!(taken.len() + usize::try_from(skipped).unwrap(), 2);
    }

    #[test]
    fn a_missing_folder_is_an_error_of_usage() {
        let error = Source::files(Path::new("/no/such/folder")).unwrap_err();
        assert_eq!(error.status(), crate::cli::ExitStatus::Usage);
    }

    #[test]
    fn synthetic_messages_have_their_size_and_differ() {
        let source = Source::synthetic(2, 100);
        let bytes: Vec<_> = source.items.iter().map(|item| item.read().unwrap()).collect();
        assert_eq!(bytes[0].len(), 100);
        assert_ne!(bytes[0], bytes[1]);
    }
}
