//! Lists of handles and messages as binary parameters, which a loop on the server reads.
//!
//! A statement that loops has one text, and so one plan, for any number of items. It also needs no parameter for
//! each item, of which a request can have only 2,100.

use super::{Argument, Statement};
use crate::client::values::{ConversationHandle, OutgoingMessage, SqlValue};

/// An assignment for SELECT that reads the handle at `@position`, counted from 0, into `@handle`.
pub(super) const READ_HANDLE: &str =
    "@handle = CAST(SUBSTRING(@handles, 16 * @position + 1, 16) AS uniqueidentifier)";

/// Declares what the statements below use. `@at` is the next byte of `@data`.
pub(super) const VARIABLES: &str = "DECLARE @position int = 0, @run_end int = 0, @at int = 1, @length int, @handle \
     uniqueidentifier, @type nvarchar(128), @body varbinary(max);";

/// Reads `@handle` and `@type` if the message at `@position` starts a run. The run ends before `@run_end`.
pub(super) const READ_RUN: &str = "IF @position = @run_end BEGIN SELECT @handle = CAST(SUBSTRING(@data, @at, 16) \
     AS uniqueidentifier), @run_end = CAST(SUBSTRING(@data, @at + 16, 4) AS int), @length = CAST(SUBSTRING(@data, \
     @at + 20, 4) AS int); IF @length > 0 SET @type = CAST(SUBSTRING(@data, @at + 24, @length) AS nvarchar(128)); \
     SET @at += 24 + @length; END;";

/// Advances `@position` and then sends the next body of the run. An empty body arrives as NULL (specification section
/// 1.2). The server runs this for every message, so it has as few statements as possible.
pub(super) const SEND_NEXT: &str = "SET @body = SUBSTRING(@data, @at + 4, CAST(SUBSTRING(@data, @at, 4) AS int)); \
     SELECT @at += 4 + DATALENGTH(@body), @position += 1; SEND ON CONVERSATION @handle MESSAGE TYPE @type (@body);";

impl Statement<'_> {
    /// Adds `@count`, the number of items.
    pub(super) fn bind_length(self, count: usize) -> Self {
        self.bind_int("@count", i32::try_from(count).unwrap_or(i32::MAX))
    }

    /// Adds `@handles`: 16 bytes for each, in the byte order of `uniqueidentifier`.
    pub(super) fn bind_handles(self, handles: impl Iterator<Item = ConversationHandle>) -> Self {
        self.bind_binary("@handles", handles.flat_map(|handle| handle.as_uuid().to_bytes_le()).collect())
    }

    /// Adds `@count` and `@data`, which has the messages in runs with the same handle and type. A run is its handle,
    /// the position after its last message, its type and its bodies. The type, in UTF-16, and each body follow their
    /// length. An empty type means the type of the previous run.
    pub(super) fn bind_sends(self, sends: &[(ConversationHandle, &OutgoingMessage)]) -> Self {
        let bodies: usize = sends.iter().map(|(_, message)| message.body.len() + 4).sum();
        let (mut data, mut run_end, mut last_type) = (Vec::with_capacity(bodies + 1_024), 0, None);
        for run in
            sends.chunk_by(|left, right| (left.0, &left.1.message_type) == (right.0, &right.1.message_type))
        {
            let (handle, message_type) = (run[0].0, run[0].1.message_type.as_str());
            let name = if last_type.replace(message_type) == Some(message_type) { "" } else { message_type };
            run_end += run.len();
            data.extend(handle.as_uuid().to_bytes_le());
            data.extend(int(run_end));
            append(&mut data, &name.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>());
            run.iter().for_each(|(_, message)| append(&mut data, message.body.as_bytes()));
        }
        self.bind_length(sends.len()).bind_binary("@data", data)
    }

    pub(super) fn bind_binary(self, name: &'static str, bytes: Vec<u8>) -> Self {
        self.bind(name, "varbinary(max)", Argument::Value(SqlValue::Bytes(bytes)))
    }
}

/// Appends bytes with a length prefix.
pub(super) fn append(data: &mut Vec<u8>, bytes: &[u8]) {
    data.extend(int(bytes.len()));
    data.extend_from_slice(bytes);
}

/// The bytes that CAST reads as this `int`. A body is smaller than 2 GiB.
fn int(number: usize) -> [u8; 4] {
    i32::try_from(number).unwrap_or(i32::MAX).to_be_bytes()
}
