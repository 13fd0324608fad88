//! The cost of ASCII characters in prose, in markup and in generated identifiers. Pure.

use super::Bits;

/// The kind of a character, as far as it matters for the next one.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Before the first character.
    Start,
    Lower,
    Upper,
    Digit,
    /// White space and control characters.
    Space,
    Sign,
    /// A letter of a script other than Latin.
    Foreign,
}

impl Kind {
    pub(super) fn of(byte: u8) -> Self {
        match byte {
            b'a'..=b'z' => Self::Lower,
            b'A'..=b'Z' => Self::Upper,
            b'0'..=b'9' => Self::Digit,
            0x21..=0x7e => Self::Sign,
            _ => Self::Space,
        }
    }

    /// The cost of a character of the kind `next` directly after one of this kind.
    pub(super) fn followed_by(self, next: Self) -> Bits {
        let [lower, upper, digit, space, sign] = match self {
            Self::Start => [1.5, 2.0, 2.5, 7.0, 3.0],
            Self::Lower => [0.4, 5.5, 5.5, 3.0, 3.5],
            Self::Upper => [1.2, 1.5, 4.0, 4.0, 3.5],
            Self::Digit => [5.0, 5.0, 0.7, 3.0, 2.5],
            Self::Space => [1.0, 2.5, 3.0, 3.0, 3.0],
            Self::Sign => [2.0, 3.0, 2.5, 2.0, 2.0],
            Self::Foreign => [8.0, 7.0, 6.0, 2.5, 3.5],
        };
        match next {
            Self::Lower => lower,
            Self::Upper => upper,
            Self::Digit => digit,
            Self::Space => space,
            Self::Sign => sign,
            Self::Start | Self::Foreign => 0.0,
        }
    }
}

/// The costs of `a` to `z` among the letters of European languages.
const LETTERS: [Bits; 26] = [
    3.5, 5.8, 5.0, 4.7, 3.1, 6.0, 5.5, 5.2, 3.7, 7.2, 5.8, 4.4, 5.1, 3.8, 3.9, 5.4, 8.5, 3.9, 4.0, 3.9, 4.9,
    6.2, 6.7, 7.7, 6.3, 7.2,
];

/// The cost of a character among those of its kind.
pub(super) fn cost(byte: u8, before: Kind) -> Bits {
    let out_of_place = |is_out_of_place| if is_out_of_place { 5.0 } else { 0.0 };
    match byte {
        b'a'..=b'z' => LETTERS[usize::from(byte - b'a')],
        // Initials and abbreviations use rare letters more often than words do.
        b'A'..=b'Z' => LETTERS[usize::from(byte - b'A')].clamp(4.0, 6.5),
        b'0'..=b'9' => 3.3,
        b' ' => 0.3,
        b'\n' => 2.5,
        b'\r' => 4.5,
        b'\t' => 6.0,
        b'"' | b'/' => 3.2,
        b'.' | b',' | b':' | b'-' | b'_' => 3.0 + out_of_place(before == Kind::Start),
        b'{' | b'[' | b'<' => 3.0 + out_of_place(matches!(before, Kind::Lower | Kind::Upper)) / 2.0,
        b'}' | b']' | b'>' | b')' | b';' => 4.5 + out_of_place(before == Kind::Start),
        b'\'' | b'(' | b'=' | b'!' | b'?' => 5.0,
        b'#' | b'$' | b'%' | b'&' | b'*' | b'+' | b'@' | b'\\' | b'|' => 6.5,
        b'^' | b'`' | b'~' => 9.0,
        // Terminal colours and the separators of FIX, HL7 and similar formats.
        0x01..=0x03 | 0x07 | 0x0b | 0x0c | 0x1b..=0x1f => 12.0,
        _ => 16.0,
    }
}

/// Whether printable bytes of even length are treated as UTF-8 without rating them.
pub(super) fn is_never_utf16(bytes: &[u8]) -> bool {
    let is_short_code = bytes.len() == 2 && bytes.iter().all(u8::is_ascii_alphanumeric);
    // One character on each line is also Gurmukhi in UTF-16, and tabs are Devanagari.
    let is_short_lines = || {
        matches!(bytes, [_, b'\n'])
            || bytes.iter().all(|byte| byte.is_ascii_digit() || *byte == b'\n')
            || (bytes.len() > 2 && bytes.iter().all(u8::is_ascii_whitespace))
    };
    // This shortcut covers most JSON and XML: a quarter of the characters would be symbols or rare ideographs.
    let is_rare = |unit: &&[u8]| matches!(unit[1], 0x21..=0x2f | 0x31..=0x4d);
    let has_many_rare =
        || bytes.len() >= 16 && bytes.chunks_exact(2).filter(is_rare).count() * 8 >= bytes.len();
    is_short_code || is_short_lines() || has_many_rare()
}

/// Whether these bytes are printable ASCII characters in UTF-16, which needs no rating.
pub(super) fn is_in_utf16(bytes: &[u8]) -> bool {
    bytes.chunks(2).all(|unit| matches!(unit, [b' '..=b'~' | b'\t' | b'\n' | b'\r', 0]))
}

/// The cost of this text as a random identifier, such as a hash, a key or a password.
pub(super) fn cost_as_identifier(text: &str) -> Bits {
    let all = |is_allowed: fn(&u8) -> bool| text.as_bytes().iter().all(is_allowed);
    let (rarity, each) = if all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f' | b'-'))
        || all(|byte| matches!(byte, b'0'..=b'9' | b'A'..=b'F' | b'-'))
    {
        (2.0, 4.1)
    } else if all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'z'))
        || all(|byte| matches!(byte, b'0'..=b'9' | b'A'..=b'Z'))
    {
        (2.0, 5.2)
    } else if all(u8::is_ascii_alphanumeric) {
        (2.0, 6.0)
    } else if all(|byte| byte.is_ascii_alphanumeric() || b"+/=-_".contains(byte)) {
        (6.0, 6.1)
    } else if all(|byte| matches!(byte, b' '..=b'~')) {
        (11.0, 6.6)
    } else {
        return Bits::INFINITY;
    };
    rarity + each * text.len() as Bits
}
