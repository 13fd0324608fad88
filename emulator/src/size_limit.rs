//! The limit on the size of one request and one value, which keeps a client from exhausting the memory.

use crate::error::SqlError;
use crate::value::Value;

/// The hint at the end of every error about this limit.
pub(crate) const HOW_TO_RAISE: &str =
    "Raise the limit with `ssbroker emulator --max-size` or EmulatorBuilder::max_size.";

/// A parsed token takes far more memory than its text, so a batch may have one token for this many bytes of
/// the limit.
const BYTES_PER_TOKEN: usize = 64;
/// The number of tokens that a batch may have however low the limit is.
const TOKENS_AT_LEAST: usize = 65_536;

/// The largest request, and the largest value that T-SQL may compute, in bytes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SizeLimit(pub(crate) usize);

impl SizeLimit {
    /// 256 MiB.
    pub(crate) const DEFAULT: SizeLimit = SizeLimit(256 << 20);

    /// The most tokens in one batch.
    pub(crate) fn tokens(self) -> usize {
        (self.0 / BYTES_PER_TOKEN).max(TOKENS_AT_LEAST)
    }

    /// The error for a batch with more than [`tokens`](Self::tokens) tokens.
    pub(crate) fn too_many_tokens(self) -> SqlError {
        let most = self.tokens();
        let text = format!("The batch has more than {most} tokens. Split it into several. {HOW_TO_RAISE}");
        SqlError::new(8623, text)
    }

    /// Returns error 7119 if a value of this many bytes is too large.
    pub(crate) fn check(self, bytes: usize) -> Result<(), SqlError> {
        if bytes <= self.0 {
            return Ok(());
        }
        let text = format!("A value would grow beyond the maximum size of {} bytes. {HOW_TO_RAISE}", self.0);
        Err(SqlError::new(7119, text))
    }

    /// The same for a text of this many UTF-16 code units.
    pub(crate) fn check_text(self, units: usize) -> Result<(), SqlError> {
        self.check(units.saturating_mul(2))
    }

    /// The same for a value that is built from all these values.
    pub(crate) fn check_sum<'v>(self, values: impl IntoIterator<Item = &'v Value>) -> Result<(), SqlError> {
        self.check(values.into_iter().map(stored_size).fold(0, usize::saturating_add))
    }

    /// Returns the value unless it is too large.
    pub(crate) fn checked(self, value: Value) -> Result<Value, SqlError> {
        self.check(stored_size(&value)).map(|()| value)
    }
}

/// The bytes of a value of variable length. All text is stored as UTF-16, `varchar` too.
fn stored_size(value: &Value) -> usize {
    match value {
        Value::Text(text) | Value::Xml(text) => text.units().len() * 2,
        Value::Binary(bytes) => bytes.len(),
        _ => 0,
    }
}
