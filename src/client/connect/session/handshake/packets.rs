//! Messages and the packets they travel in (MS-TDS 2.2.3), as far as a login needs them.

use std::io;

use bytes::Bytes;
use tokio::io::{AsyncRead, AsyncReadExt};

/// The packet types that a login uses.
pub(in super::super) const LOGIN: u8 = 0x10;
pub(in super::super) const ACCESS_TOKEN: u8 = 0x08;
pub(in super::super) const TOKEN: u8 = 0x11;
pub(in super::super) const PRELOGIN: u8 = 0x12;
pub(in super::super) const ANSWER: u8 = 0x04;

/// Bytes before the content of a packet.
pub(in super::super) const HEADER: usize = 8;
/// The size of a packet until both sides have agreed on another.
const PACKET: usize = 4096;
/// The flag of the packet that ends its message.
pub(in super::super) const LAST: u8 = 1;
/// The maximum size of a message. No real login response comes near it.
pub(super) const LONGEST_MESSAGE: usize = 1 << 20;

/// The packets of a message, each with its header.
pub(in super::super) fn packets(kind: u8, message: &[u8]) -> Vec<Bytes> {
    let count = message.len().div_ceil(PACKET - HEADER).max(1);
    let packet = |number: usize| {
        let start = number * (PACKET - HEADER);
        let body = &message[start..message.len().min(start + PACKET - HEADER)];
        let length = ((HEADER + body.len()) as u16).to_be_bytes();
        let status = if number + 1 == count { LAST } else { 0 };
        let header = [kind, status, length[0], length[1], 0, 0, number as u8, 0];
        Bytes::from([&header, body].concat())
    };
    (0..count).map(packet).collect()
}

/// Reads a message to its end, and nothing beyond it.
pub(in super::super) async fn read_message(
    stream: &mut (impl AsyncRead + Unpin),
) -> io::Result<(u8, Vec<u8>)> {
    let mut message = Vec::new();
    loop {
        let mut header = [0; HEADER];
        stream.read_exact(&mut header).await?;
        let length = usize::from(u16::from_be_bytes([header[2], header[3]]));
        let end = message.len() + length.saturating_sub(HEADER);
        if length < HEADER || end > LONGEST_MESSAGE {
            return Err(io::Error::new(io::ErrorKind::InvalidData, "a packet has an invalid length"));
        }
        let start = message.len();
        message.resize(end, 0);
        stream.read_exact(&mut message[start..]).await?;
        if header[1] & LAST != 0 {
            return Ok((header[0], message));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_message_of_any_length_survives_its_packets() {
        for length in [0, 1, 4088, 4089, 20_000] {
            let message: Vec<u8> = (0..length).map(|at| at as u8).collect();
            let wire = packets(LOGIN, &message).concat();
            let mut reader = &wire[..];
            assert_eq!(read_message(&mut reader).await.unwrap(), (LOGIN, message));
            assert!(reader.is_empty());
        }
    }

    #[tokio::test]
    async fn a_length_that_cannot_be_is_refused() {
        assert!(read_message(&mut &[4u8, 1, 0, 7, 0, 0, 0, 0][..]).await.is_err());
        let endless = [&[4u8, 0, 0xff, 0xff, 0, 0, 0, 0][..], &[0; 0xffff - 8]].concat().repeat(20);
        assert!(read_message(&mut &endless[..]).await.is_err());
    }
}
