//! Seeded words, sentences and documents in many scripts are read as the text that was sent, or not as text.

use encoding_rs::Encoding;

use super::super::{Charset, read};

const SEED: u64 = 26_001;
/// How many sentences and documents are made for each language.
const SENTENCES: usize = 60;

struct Language {
    code_page: Option<&'static Encoding>,
    words: Vec<&'static str>,
}

fn languages() -> Vec<Language> {
    let language = |line: &'static str| {
        let mut words = line.split(' ').skip(1);
        Language { code_page: Encoding::for_label(words.next().unwrap().as_bytes()), words: words.collect() }
    };
    include_str!("words.txt").lines().filter(|line| !line.starts_with('#')).map(language).collect()
}

/// SplitMix64.
struct Random(u64);

impl Random {
    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ self.0 >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ mixed >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ mixed >> 31
    }

    fn pick<'a, T>(&mut self, items: &'a [T]) -> &'a T {
        &items[self.next() as usize % items.len()]
    }
}

/// Every word of a language alone, and sentences and documents that are made of its words.
fn texts(language: &Language, all: &[Language], random: &mut Random) -> Vec<String> {
    let mut texts: Vec<String> = language.words.iter().map(|word| (*word).to_owned()).collect();
    for _ in 0..SENTENCES {
        let words: Vec<&str> = (0..1 + random.next() % 6).map(|_| *random.pick(&language.words)).collect();
        let has_spaces =
            !words[0].starts_with(|first| matches!(first, '\u{e00}'..='\u{e7f}' | '\u{3040}'..='\u{9fff}'));
        let sentence = words.join(if has_spaces { " " } else { "" });
        let (number, other) = (random.next() % 10_000, random.pick(all));
        texts.push(match random.next() % 8 {
            0 => format!("{{\"id\": {number}, \"text\": \"{sentence}\"}}"),
            1 => format!("<note id=\"{number}\">{sentence}</note>"),
            2 => format!("{sentence} {number}"),
            3 => format!("{sentence}.\r\n"),
            4 => format!("{sentence}, {}", random.pick(&other.words)),
            _ => sentence,
        });
    }
    texts
}

/// Whether the bytes are ambiguous although the text is not ASCII: they consist only of ASCII letters and digits, like
/// an identifier, or they are so few that they could be any `smallint`.
fn is_truly_ambiguous(text: &str, bytes: &[u8]) -> bool {
    !text.is_ascii() && (bytes.len() <= 2 || bytes.iter().all(u8::is_ascii_alphanumeric))
}

#[test]
fn text_in_any_script_comes_back_exactly_or_not_as_text() {
    let (languages, mut random) = (languages(), Random(SEED));
    let texts: Vec<String> = languages.iter().flat_map(|one| texts(one, &languages, &mut random)).collect();
    for charset in [Charset::Utf8, Charset::Utf16, Charset::Windows1252] {
        let (mut exact, mut ambiguous, mut in_doubt) = (0, 0, Vec::new());
        for text in &texts {
            let Ok(bytes) = charset.encode(text) else { continue };
            assert_eq!(charset.read(&bytes).unwrap().text, *text, "with the encoding named");
            match read(&bytes) {
                _ if is_truly_ambiguous(text, &bytes) => ambiguous += 1,
                Some(read) => {
                    assert_eq!(read.text, *text, "sent as {charset}");
                    exact += 1;
                }
                None => in_doubt.push(text),
            }
        }
        println!("{charset}: {exact} exact, {ambiguous} truly ambiguous, not as text: {in_doubt:?}");
        assert!(exact > 500 && in_doubt.len() * 99 <= exact, "{charset}: {in_doubt:?}");
    }
}

#[test]
fn text_in_the_code_page_of_another_script_is_never_read_as_other_text() {
    let (languages, mut random, mut checked) = (languages(), Random(SEED), 0);
    for language in &languages {
        let Some(code_page) = language.code_page.filter(|page| *page != encoding_rs::WINDOWS_1252) else {
            continue;
        };
        for text in texts(language, &languages, &mut random) {
            let (bytes, _, is_lossy) = code_page.encode(&text);
            // Two characters of a double-byte code page can be two common characters in UTF-16 as well.
            if !is_lossy && bytes.len() > 4 {
                assert_eq!(read(&bytes), None, "{text} in {}", code_page.name());
                checked += 1;
            }
        }
    }
    assert!(checked > 500, "{checked}");
}

#[test]
fn random_bytes_of_the_size_of_a_guid_or_more_are_not_text() {
    let mut random = Random(SEED);
    for round in 0..5_000 {
        let length = if round % 2 == 0 { 16 } else { 16 + random.next() % 200 };
        let bytes: Vec<u8> = (0..length).map(|_| random.next() as u8).collect();
        assert_eq!(read(&bytes), None, "{bytes:02x?}");
    }
}
