//! Writes and reads the two reasons of a failed HTTP request that the warnings tell apart. Pure.
//!
//! A reason is stored with its message, and comes back as text. So its start is a stored format.

const ANSWERED: &str = "the endpoint answered";
/// The part of an [`unreachable_endpoint`] that anybody may read.
pub(super) const CANNOT_CONNECT: &str = "cannot connect to the endpoint";

/// The reason for a request that found no endpoint.
pub(crate) fn unreachable_endpoint(cause: &str) -> String {
    format!("{CANNOT_CONNECT}: {cause}")
}

pub(super) fn is_unreachable(reason: &str) -> bool {
    reason.starts_with(CANNOT_CONNECT)
}

/// The start of the reason for a response with this status.
pub(crate) fn endpoint_answered(status: u16) -> String {
    format!("{ANSWERED} {status}")
}

/// Finds a phrase such as "the endpoint answered 404".
pub(super) fn status_of_response(reason: &str) -> Option<&str> {
    let start = reason.find(ANSWERED)?;
    let phrase = reason.get(start..start + ANSWERED.len() + " 404".len())?;
    let status = phrase.strip_prefix(ANSWERED)?.strip_prefix(' ')?;
    status.bytes().all(|digit| digit.is_ascii_digit()).then_some(phrase)
}
