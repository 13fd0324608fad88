//! Reads the payload of a response in place, between its packet headers (MS-TDS 2.2.3).
//!
//! It does no I/O, and is independent of tokens.

use super::super::handshake::packets::{ANSWER, HEADER, LAST};

/// How much of a response has arrived.
pub(super) enum Progress {
    /// The response is complete, and no bytes follow its last packet.
    Ended,
    /// The response continues. This many bytes form complete packets.
    GoesOn { whole_packets: usize },
    /// The bytes are not the packets of a single response.
    Odd,
}

/// Inspects the headers of the packets that have arrived.
pub(super) fn progress(arrived: &[u8]) -> Progress {
    let mut rest = arrived;
    while let [kind, status, high, low, ..] = *rest {
        let length = usize::from(u16::from_be_bytes([high, low]));
        if kind != ANSWER || length < HEADER {
            return Progress::Odd;
        }
        let Some(after) = rest.get(length..) else { break };
        if status & LAST != 0 {
            return if after.is_empty() { Progress::Ended } else { Progress::Odd };
        }
        rest = after;
    }
    Progress::GoesOn { whole_packets: arrived.len() - rest.len() }
}

/// A cursor over complete packets. A read beyond their end returns `None`.
pub(super) struct Payload<'a> {
    /// What is left of the current packet.
    content: &'a [u8],
    packets: &'a [u8],
}

impl<'a> Payload<'a> {
    pub(super) fn new(packets: &'a [u8]) -> Self {
        Self { content: &[], packets }
    }

    pub(super) fn u8(&mut self) -> Option<u8> {
        self.array().map(u8::from_le_bytes)
    }

    pub(super) fn u16(&mut self) -> Option<u16> {
        self.array().map(u16::from_le_bytes)
    }

    pub(super) fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        if let Some((array, rest)) = self.content.split_first_chunk() {
            self.content = rest;
            return Some(*array);
        }
        let mut joined = Vec::new();
        self.append(N, &mut joined)?;
        joined.try_into().ok()
    }

    /// Adds the next bytes to `target`.
    pub(super) fn append(&mut self, mut count: usize, target: &mut Vec<u8>) -> Option<()> {
        while count > self.content.len() {
            target.extend_from_slice(self.content);
            count -= self.content.len();
            self.next_packet()?;
        }
        target.extend_from_slice(self.content.split_off(..count)?);
        Some(())
    }

    /// An upper bound on the number of payload bytes left.
    pub(super) fn most_left(&self) -> usize {
        self.content.len() + self.packets.len()
    }

    fn next_packet(&mut self) -> Option<()> {
        let [_, _, high, low, ..] = *self.packets else { return None };
        self.content =
            self.packets.split_off(..usize::from(u16::from_be_bytes([high, low])))?.get(HEADER..)?;
        Some(())
    }
}
