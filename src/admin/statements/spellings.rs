//! The ways in which JSON libraries write a text. Pure.

use std::fmt::Write;

/// What one library escapes, beyond what JSON requires.
struct Encoder {
    /// Whether it writes a character as `\uXXXX`.
    escapes: fn(char) -> bool,
    has_upper_case: bool,
    escapes_slash: bool,
}

const MINIMAL: Encoder = Encoder { escapes: |_| false, has_upper_case: false, escapes_slash: false };
const ASCII: Encoder = Encoder { escapes: |it| it > '~', ..MINIMAL };

const ENCODERS: [Encoder; 9] = [
    // JavaScript and serde_json
    MINIMAL,
    // FOR JSON
    Encoder { escapes_slash: true, ..MINIMAL },
    // Python
    ASCII,
    // PHP
    Encoder { escapes_slash: true, ..ASCII },
    // Jackson with ESCAPE_NON_ASCII
    Encoder { has_upper_case: true, ..ASCII },
    // System.Text.Json, by default and with relaxed escaping
    Encoder { escapes: |it| it > '~' || "\"&'+<>`".contains(it), has_upper_case: true, ..MINIMAL },
    Encoder { escapes: |it| it > '\u{ffff}' || it == '\u{a0}', has_upper_case: true, ..MINIMAL },
    // Go
    Encoder { escapes: |it| "&<>".contains(it), ..MINIMAL },
    // Gson
    Encoder { escapes: |it| "&'<=>".contains(it), ..MINIMAL },
];

impl Encoder {
    fn encode(&self, text: &str) -> String {
        let mut encoded = String::new();
        for character in text.chars() {
            match character {
                '\n' => encoded.push_str("\\n"),
                '\r' => encoded.push_str("\\r"),
                '\t' => encoded.push_str("\\t"),
                '\u{8}' => encoded.push_str("\\b"),
                '\u{c}' => encoded.push_str("\\f"),
                _ if character < ' ' || (self.escapes)(character) => {
                    for unit in character.encode_utf16(&mut [0; 2]) {
                        // Writing to a string cannot fail.
                        let _ = if self.has_upper_case {
                            write!(encoded, "\\u{unit:04X}")
                        } else {
                            write!(encoded, "\\u{unit:04x}")
                        };
                    }
                }
                '"' | '\\' => encoded.extend(['\\', character]),
                '/' if self.escapes_slash => encoded.push_str("\\/"),
                _ => encoded.push(character),
            }
        }
        encoded
    }
}

/// The text itself, and then each different way in which it can appear in JSON.
pub(super) fn spellings(text: &str) -> Vec<String> {
    let mut all = vec![text.to_owned()];
    for encoder in &ENCODERS {
        // A quote can belong to the JSON, as in `"city":"Zürich"`, or to a string in it.
        let parts: Vec<String> = text.split('"').map(|part| encoder.encode(part)).collect();
        // Quotes at both ends ask for a whole string, and not for a quotation inside another one.
        let in_string = match text.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
            Some(inner) => format!("\"{}\"", encoder.encode(inner)),
            None => encoder.encode(text),
        };
        for spelling in [parts.join("\""), in_string] {
            if !all.contains(&spelling) {
                all.push(spelling);
            }
        }
    }
    all
}
