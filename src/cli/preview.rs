//! A message body on one line, for lists. Pure.

use std::fmt::Write;

use crate::client::{Body, detect};
use crate::printable;

const BYTES_PER_LINE: usize = 16;
const PREVIEW_CHARACTERS: usize = 100;

/// The start of a body on one line. `start` may end in the middle of a character.
pub(super) fn preview(start: &Body) -> String {
    let whole = readable_start(start);
    let text = detect::read(whole.as_bytes())
        .map_or_else(|| hex_lines(whole.as_bytes()), |text| text.text.into_owned());
    let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(PREVIEW_CHARACTERS) {
        Some((end, _)) => format!("{}…", printable::line(&line[..end])),
        None => printable::line(&line).to_string(),
    }
}

/// The start of a body without the headers of its envelope, and without a character that was cut in two.
pub(super) fn readable_start(start: &Body) -> Body {
    let bytes = start.after_headers();
    Body::bytes(match (str::from_utf8(bytes), bytes) {
        _ if bytes.len() <= PREVIEW_CHARACTERS => bytes,
        (Err(error), _) if error.error_len().is_none() && !bytes.contains(&0) => {
            &bytes[..error.valid_up_to()]
        }
        // The first half of a surrogate pair in UTF-16.
        (Err(_), [whole @ .., _, 0xD8..=0xDB]) if whole.len().is_multiple_of(2) => whole,
        _ => bytes,
    })
}

pub(super) fn hex_lines(bytes: &[u8]) -> String {
    let mut text = String::new();
    for (index, byte) in bytes.iter().enumerate() {
        if index > 0 {
            text.push(if index % BYTES_PER_LINE == 0 { '\n' } else { ' ' });
        }
        write!(text, "{byte:02x}").expect("writing to a string does not fail");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::client::Envelope;

    #[test]
    fn a_preview_is_one_line_of_a_body_that_was_cut_anywhere() {
        let whole: Body = Envelope::new(Body::utf8("größe\n".repeat(100))).header("key", "7").unwrap().into();
        for end in 400..410 {
            let shown = preview(&Body::bytes(&whole.as_bytes()[..end]));
            assert!(shown.starts_with("größe größe") && shown.ends_with('…'), "{end}: {shown}");
        }
    }
}
