//! The input of `send --lines`. A regular file is read twice, so that an invalid line sends nothing.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

use super::parse_line::LineFormat;
use crate::activator::text::file::{LineError, LineReader};
use crate::cli::exit::CliError;
use crate::cli::input::{self, InputArguments};
use crate::client::OutgoingMessage;

/// The default limit for one line.
const LINE_LIMIT: u64 = 128 << 20;

/// The lines to send and how to read them.
pub(super) struct Source {
    path: PathBuf,
    pub(super) file: File,
    /// How many bytes were validated. Lines that are appended to the file later are not sent.
    length: u64,
    input: InputArguments,
    format: LineFormat,
}

impl Source {
    /// Opens the file, or stdin for `-`, and validates every line if it is a regular file.
    pub(super) async fn open(
        path: &Path,
        input: InputArguments,
        format: LineFormat,
    ) -> Result<Self, CliError> {
        let source =
            Self { path: path.to_owned(), file: input::open(path)?, length: u64::MAX, input, format };
        let validated = tokio::task::spawn_blocking(|| source.validated()).await;
        validated.map_err(|error| input::cannot_read(path).because(error))?
    }

    /// Whether the lines stay available after they have been read, unlike those of a pipe.
    pub(super) fn is_regular_file(&self) -> bool {
        self.file.metadata().is_ok_and(|metadata| metadata.is_file())
    }

    fn validated(mut self) -> Result<Self, CliError> {
        let failed = |error: io::Error| input::failed(&self.path, error);
        let mut file = &self.file;
        if !self.is_regular_file() {
            return Ok(self);
        }
        let start = file.stream_position().map_err(failed)?;
        let mut reader = self.reader(file);
        while self.next(&mut reader).map_err(|error| error.after("nothing was sent"))?.is_some() {}
        self.length = file.stream_position().map_err(failed)?.saturating_sub(start);
        file.seek(SeekFrom::Start(start)).map_err(failed)?;
        Ok(self)
    }

    pub(super) fn reader<R: Read>(&self, file: R) -> LineReader<io::Take<R>> {
        LineReader::new(file.take(self.length), self.input.code_page, self.input.limit.or(LINE_LIMIT))
    }

    /// The message of the next line that is not blank.
    pub(super) fn next(
        &self,
        reader: &mut LineReader<impl Read>,
    ) -> Result<Option<OutgoingMessage>, CliError> {
        loop {
            let parsed = match reader.next_line() {
                Ok(Some(line)) => self.format.parse(line),
                Ok(None) => return Ok(None),
                Err(error) => return Err(self.unreadable(reader.line(), error)),
            };
            let invalid =
                |reason| CliError::usage(format!("line {} is not a valid message: {reason}", reader.line()));
            if let Some(message) = parsed.map_err(invalid)? {
                return Ok(Some(message));
            }
        }
    }

    fn unreadable(&self, line: u64, error: LineError) -> CliError {
        match error {
            LineError::Io(error) => input::failed(&self.path, error),
            LineError::NotText(error) => {
                input::cannot_read(&self.path).because(input::suggest_code_page(error))
            }
            LineError::TooLong => CliError::usage(format!(
                "line {line} is {}",
                input::over_limit(self.input.limit.or(LINE_LIMIT))
            )),
        }
    }
}
