//! The demo's messages. A request has an identifier and bytes. A reply has the identifier, the digest and the process
//! that computed it.

use aws_lc_rs::digest::{SHA256, digest};
use serde::{Deserialize, Serialize};

/// Type of a request, from initiator to target.
pub(super) const REQUEST: &str = "//ssbroker/digest/Request";
/// Type of a reply, from target to initiator.
pub(super) const REPLY: &str = "//ssbroker/digest/Reply";
/// Type of the message that asks the target to end the dialog.
pub(super) const END_OF_STREAM: &str = crate::client::END_OF_STREAM;

/// The id of the request that a handler answers with an Error message.
pub(super) const REQUEST_TO_REJECT: u64 = u64::MAX;

const ID_BYTES: usize = 8;

/// A reply, sent as JSON.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Reply {
    /// Which request it answers.
    pub(super) request: u64,
    /// SHA-256 of the request's bytes, in hexadecimal.
    pub(super) sha256: String,
    /// The process that computed it.
    pub(super) pid: u32,
}

/// A request's body: eight bytes of identifier, big-endian, then the bytes themselves.
pub(super) fn request_body(id: u64, bytes: &[u8]) -> Vec<u8> {
    let mut body = Vec::with_capacity(ID_BYTES + bytes.len());
    body.extend_from_slice(&id.to_be_bytes());
    body.extend_from_slice(bytes);
    body
}

/// Splits a request's body into its id and content. `None` if it is too short.
pub(super) fn read_request(body: &[u8]) -> Option<(u64, &[u8])> {
    let (id, bytes) = body.split_first_chunk::<ID_BYTES>()?;
    Some((u64::from_be_bytes(*id), bytes))
}

/// SHA-256 in hexadecimal.
pub(super) fn sha256(bytes: &[u8]) -> String {
    hex::encode(digest(&SHA256, bytes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_survives_the_way_and_a_short_body_is_none() {
        let body = request_body(7, b"abc");
        assert_eq!(read_request(&body), Some((7, b"abc".as_slice())));
        assert_eq!(read_request(&body[..7]), None);
    }

    #[test]
    fn sha256_is_written_in_lowercase_hexadecimal() {
        let empty = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";
        assert_eq!(sha256(b""), empty);
    }
}
