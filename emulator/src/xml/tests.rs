//! Tests of decoding, error positions, and round trips of stored text.

use super::encoding::{characters, characters_of_code_page, check_unicode};
use super::{Document, Fragment, NodeId, Whitespace, parse, written};

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

fn round(text: &str) -> String {
    written(&parse(text, Whitespace::Drop).unwrap())
}

fn number(text: &str) -> i32 {
    parse(text, Whitespace::Drop).unwrap_err().number
}

#[test]
fn bytes_are_read_by_mark_then_by_looks_then_by_declaration() {
    let read = |bytes: &[u8]| characters(bytes).unwrap();
    assert_eq!(read(&utf16("\u{FEFF}<a>ä</a>")), "<a>ä</a>");
    assert_eq!(read(&utf16("<a>ä</a>")), "<a>ä</a>");
    assert_eq!(read(b"\0<\0a\0/\0>"), "<a/>");
    assert_eq!(read("<a>ä</a>".as_bytes()), "<a>ä</a>");
    assert_eq!(read(b"\xEF\xBB\xBF<a/>"), "<a/>");
    assert!(read(b"<?xml version='1.0' encoding='iso-8859-1'?><a>\xE4</a>").ends_with("<a>ä</a>"));
    assert_eq!(characters(b"<a>\xE4</a>").unwrap_err().number, 9420);
}

#[test]
fn a_declaration_that_contradicts_the_bytes_is_9402() {
    const UTF8: &str = "<?xml version=\"1.0\" encoding=\"utf-8\"?><a/>";
    const UTF16: &str = "<?xml version=\"1.0\" encoding=\"utf-16\"?><a/>";
    assert_eq!(characters(&utf16(UTF8)).unwrap_err().number, 9402);
    assert_eq!(characters(&utf16(&format!("\u{FEFF}{UTF8}"))).unwrap_err().number, 9402);
    assert_eq!(check_unicode(UTF8).unwrap_err().number, 9402);
    assert_eq!(characters(UTF16.as_bytes()).unwrap_err().number, 9402);
    let in_code_page = characters_of_code_page(UTF16.to_owned(), UTF16.as_bytes()).unwrap_err();
    assert!(in_code_page.message.contains("line 1, character 39"), "{}", in_code_page.message);
    assert_eq!(check_unicode(UTF16), Ok(()));
    assert_eq!(characters(&utf16(UTF16)).unwrap(), UTF16);
    assert_eq!(characters(UTF8.as_bytes()).unwrap(), UTF8);
    assert_eq!(check_unicode("<?xml version='1.0' encoding='nosuch'?>").unwrap_err().number, 9401);
}

#[test]
fn stored_text_is_canonical() {
    for (text, stored) in [
        ("<a b='x'></a>", "<a b=\"x\"/>"),
        ("<?xml version=\"1.0\"?> <r>  <a>1</a>   <b   c = \"2\"  />  </r>", "<r><a>1</a><b c=\"2\"/></r>"),
        ("<a><![CDATA[x<y]]></a>", "<a>x&lt;y</a>"),
        ("<a/> x <b/>", "<a/> x <b/>"),
        ("<a>&#x20;</a><b xml:space='preserve'> </b>", "<a> </a><b xml:space=\"preserve\"> </b>"),
        (
            "<p:a xmlns:p='u' p:k='1'><b xmlns='d'/></p:a>",
            "<p:a xmlns:p=\"u\" p:k=\"1\"><b xmlns=\"d\"/></p:a>",
        ),
        ("<a xmlns='d'><b xmlns=''/></a>", "<a xmlns=\"d\"><b xmlns=\"\"/></a>"),
        ("<!--c--><?p d?>", "<!--c--><?p d?>"),
        ("", ""),
    ] {
        assert_eq!(round(text), stored, "{text}");
        assert_eq!(round(stored), stored.replace("<a> </a>", "<a/>"), "{stored}");
    }
    assert_eq!(written(&parse("<a> </a>", Whitespace::Keep).unwrap()), "<a> </a>");
}

#[test]
fn faults_have_the_servers_numbers_and_places() {
    for (text, expected) in [
        ("<a>", 9400),
        ("<a><b></a>", 9436),
        ("<a b='1' b='2'/>", 9437),
        ("<p:a/>", 9459),
        ("<a>&x;</a>", 9448),
        ("<a b/>", 9414),
        ("<a b=1/>", 9413),
        ("<!DOCTYPE a><a/>", 6359),
    ] {
        assert_eq!(number(text), expected, "{text}");
    }
    assert!(parse("</_><_>", Whitespace::Drop).is_err());
    let place = |text: &str| parse(text, Whitespace::Drop).unwrap_err().message;
    assert!(place("<?xml version=\"1.0\"?>\n<a>\n</b>").contains("line 3"), "{}", place("<a>\n</b>"));
    assert!(place("<a>").contains("line 1, character 4"), "{}", place("<a>"));
}

#[test]
fn deep_values_are_refused_by_number() {
    let nested = |levels: usize| format!("{}{}", "<a>".repeat(levels), "</a>".repeat(levels));
    assert!(parse(&nested(128), Whitespace::Drop).is_ok());
    assert_eq!(number(&nested(129)), 6335);
    assert_eq!(number(&nested(200_000)), 6335);
}

#[test]
fn a_node_out_of_its_document_declares_what_it_uses() {
    let text = "<r xmlns:p='urn:p' xmlns='urn:d'><a xmlns=''><p:b p:k='1'><p:c/></p:b></a></r>";
    let document = parse(text, Whitespace::Drop).unwrap();
    let inner = |document: &Document, offered: &[(String, String)]| {
        let a = document.children(document.children(NodeId::ROOT)[0])[0];
        let mut fragment = Fragment::new(offered);
        fragment.push(document, document.children(a)[0]);
        fragment.text
    };
    assert_eq!(inner(&document, &[]), "<p1:b xmlns:p1=\"urn:p\" p1:k=\"1\"><p1:c/></p1:b>");
    let offered = [("q".to_owned(), "urn:p".to_owned())];
    assert_eq!(inner(&document, &offered), "<q:b xmlns:q=\"urn:p\" q:k=\"1\"><q:c/></q:b>");
}
