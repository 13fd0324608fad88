//! Opens the files that commands read, applies `--max-input` and `--code-page`, and words the errors.
//!
//! `activator::text::file` decodes the text.

use std::fs::File;
use std::io;
use std::path::Path;

use super::exit::CliError;
use crate::activator::config::{parse_size, write_size};
use crate::activator::platform;
use crate::activator::text::file::{self, NotText};
use crate::client::Charset;

/// The default limit for scripts, snapshots and reports.
pub(super) const TEXT_LIMIT: u64 = 64 << 20;

/// Options of a command that reads a file.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(super) struct InputArguments {
    /// Read every file without a byte order mark in this encoding, such as 1252, cp932 or utf-16le. That includes
    /// files in UTF-8, and those that a script includes with :r [default: utf-8]
    #[arg(long, value_name = "NAME")]
    pub(super) code_page: Option<Charset>,
    #[command(flatten)]
    pub(super) limit: InputLimit,
}

/// The option that changes the size limit of a command's input.
#[derive(Clone, Copy, Debug, Default, clap::Args)]
pub(super) struct InputLimit {
    /// Largest input to read, such as 1GiB [default: 256MiB for a body, 128MiB for a line, 64MiB for a script,
    /// snapshot or report, 16MiB for a topology or configuration]
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    max_input: Option<u64>,
}

impl InputLimit {
    /// The limit in bytes.
    pub(super) fn or(self, default: u64) -> u64 {
        self.max_input.unwrap_or(default)
    }
}

impl InputArguments {
    /// The text of a file whose line ends do not matter. `-` is stdin.
    pub(super) fn read(&self, path: &Path, default_limit: u64) -> Result<String, CliError> {
        self.read_verbatim(path, default_limit).map(file::with_line_feeds)
    }

    /// The text of a file with its line ends unchanged. `-` is stdin.
    pub(super) fn read_verbatim(&self, path: &Path, default_limit: u64) -> Result<String, CliError> {
        self.decode(path, default_limit, suggest_code_page)
    }

    /// The text of a file that a script includes. Its error does not suggest `--code-page`, which would apply to the
    /// script's other files too.
    pub(super) fn read_included(&self, path: &Path) -> Result<String, CliError> {
        self.decode(path, TEXT_LIMIT, |error| error.suggesting("save it as UTF-8 with a byte order mark"))
    }

    fn decode(
        &self,
        path: &Path,
        default_limit: u64,
        suggest: fn(NotText) -> NotText,
    ) -> Result<String, CliError> {
        let bytes = read_bytes(path, self.limit.or(default_limit))?;
        let decoded = file::decode(&bytes, self.code_page);
        Ok(decoded.map_err(|error| cannot_read(path).because(suggest(error)))?.text)
    }
}

/// Opens a file, or stdin for `-`.
pub(super) fn open(path: &Path) -> Result<File, CliError> {
    let opened = if path == Path::new("-") { platform::standard_input() } else { File::open(path) };
    opened.map_err(|error| failed(path, error))
}

/// The content of a file, or of stdin for `-`.
pub(super) fn read_bytes(path: &Path, limit: u64) -> Result<Vec<u8>, CliError> {
    read_at_most(path, limit)?
        .ok_or_else(|| cannot_read(path).because(format!("it is {}", over_limit(limit))))
}

/// Like `read_bytes`, for a command without `--max-input`.
pub(super) fn read_within_fixed_limit(path: &Path, limit: u64) -> Result<Vec<u8>, CliError> {
    let too_large = || cannot_read(path).because(format!("it is larger than {}", write_size(limit)));
    read_at_most(path, limit)?.ok_or_else(too_large)
}

fn read_at_most(path: &Path, limit: u64) -> Result<Option<Vec<u8>>, CliError> {
    file::read_at_most(open(path)?, limit).map_err(|error| failed(path, error))
}

/// The error for a failed system call on the file.
pub(super) fn failed(path: &Path, error: io::Error) -> CliError {
    cannot_read(path).because(error).or_refused()
}

/// The error for a file that cannot be read, to which the caller adds the cause.
pub(super) fn cannot_read(path: &Path) -> CliError {
    let name = if path == Path::new("-") { "standard input".into() } else { path.to_string_lossy() };
    CliError::usage(format!("cannot read {name}"))
}

/// The last part of the error message for an input that is too large.
pub(super) fn over_limit(limit: u64) -> String {
    format!("larger than {}; raise the limit with --max-input", write_size(limit))
}

/// Adds a hint about `--code-page` to the error.
pub(super) fn suggest_code_page(error: NotText) -> NotText {
    error.suggesting("save it as UTF-8, or name its encoding with --code-page, such as --code-page 1252 or --code-page utf-16le")
}

/// The start of a user's text, short enough to quote.
pub(super) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(200) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
