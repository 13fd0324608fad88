//! Records the T-SQL that the emulator runs, so that the project's gate can give it to Microsoft's parser.
//!
//! It records only if `SSBROKER_TEST_RECORDING` names a folder. Each process appends to a file `PROGRAM.PID` there. A
//! record is a line with the length of a text in bytes, and then that text.

use std::collections::HashSet;
use std::fs::File;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::path::PathBuf;
use std::sync::{LazyLock, Mutex, PoisonError};

/// Longer texts are test data.
const MAX_BYTES: usize = 256 * 1024;

struct Recording {
    file: PathBuf,
    /// The hashes of the texts in the file.
    known: HashSet<u64>,
}

static RECORDING: LazyLock<Option<Mutex<Recording>>> = LazyLock::new(|| {
    let folder = PathBuf::from(std::env::var_os("SSBROKER_TEST_RECORDING")?);
    let program = std::env::current_exe().ok()?;
    let file = folder.join(format!("{}.{}", program.file_stem()?.to_string_lossy(), std::process::id()));
    Some(Mutex::new(Recording { file, known: HashSet::new() }))
});

/// Records a batch, or the text of an EXEC, unless this process has recorded it before.
pub(crate) fn record(text: &str) {
    let Some(recording) = RECORDING.as_ref().filter(|_| text.len() <= MAX_BYTES) else { return };
    let mut hasher = DefaultHasher::new();
    text.hash(&mut hasher);
    let mut recording = recording.lock().unwrap_or_else(PoisonError::into_inner);
    if !recording.known.insert(hasher.finish()) {
        return;
    }
    let file = File::options().create(true).append(true).open(&recording.file);
    if let Err(error) = file.and_then(|mut file| file.write_all(format!("{}\n{text}", text.len()).as_bytes()))
    {
        tracing::debug!(%error, "a statement was not recorded");
    }
}

/// Records that a procedure or trigger runs, as a comment, which a parser accepts.
pub(crate) fn record_call(name: &str) {
    if RECORDING.is_some() {
        record(&format!("-- runs {name:?}"));
    }
}
