//! Tests of expressions on small documents: their results, and the static errors raised before any document is read.
//!
//! Measured by others on SQL Server 2025 (the public project RyanLamansky/sql-server-simulator); the wording
//! is ours.

use std::sync::Arc;

use super::{Atomic, Edit, Item, ItemType, Method, Namespaces, NodeRef, Query, Shape};
use crate::xml::{NodeId, Whitespace, parse};

const DOCUMENT: &str = "<r a=\"1\" b=\"2\"><x>1</x><x>2</x><y>abc</y><z>1234567</z></r>";

fn node(text: &str) -> NodeRef {
    NodeRef { document: Arc::new(parse(text, Whitespace::Drop).unwrap()), id: NodeId::ROOT }
}

fn run(document: &str, method: Method, text: &str) -> Result<String, i32> {
    let query = Query::parse(text, method, &Namespaces::default()).map_err(|error| error.number)?;
    query.check(method, &[]).map_err(|error| error.number)?;
    let items = query.run(&node(document), &[]).map_err(|error| error.number)?;
    query.written(&items).map_err(|error| error.number)
}

fn query(text: &str) -> Result<String, i32> {
    run(DOCUMENT, Method::Query, text)
}

fn edited(document: &str, text: &str) -> Result<String, i32> {
    let edit = Edit::parse(text, &Namespaces::default()).map_err(|error| error.number)?;
    edit.check(&[]).map_err(|error| error.number)?;
    edit.apply(&node(document), &[]).map_err(|error| error.number)
}

#[test]
fn paths_go_along_the_axes_there_are() {
    for (text, expected) in [
        ("/child::r/child::x", "<x>1</x><x>2</x>"),
        ("data(/r/attribute::*)", "1 2"),
        ("/descendant::x", "<x>1</x><x>2</x>"),
        ("/r/x/self::x[2]", ""),
        ("(/r/x)[last()]", "<x>2</x>"),
        ("/r/x[position() = 2]", "<x>2</x>"),
        ("(//x/..)[1]/@b = 2", "true"),
        ("/r/x[. = 2]/text()", "2"),
        ("/r/x[not(. = 2)]", "<x>1</x>"),
        ("/r/*[2]", "<x>2</x>"),
        ("//x[1]", "<x>1</x>"),
        ("/r/x[<a/>]", "<x>1</x><x>2</x>"),
        ("x", ""),
        ("(: a comment (: in one :) :) /r/y", "<y>abc</y>"),
    ] {
        assert_eq!(query(text).as_deref(), Ok(expected), "{text}");
    }
    let nested = "<r><a><b>1</b><c><b>2</b></c></a><b>3</b></r>";
    assert_eq!(run(nested, Method::Query, "//b").unwrap(), "<b>1</b><b>2</b><b>3</b>");
}

#[test]
fn values_are_computed_and_written_in_their_types() {
    for (text, expected) in [
        ("data((/r/z)[1]) + 1", "1.234568E6"),
        ("sum(/r/z) * 10", "1.234567E7"),
        ("1234567 + 1", "1234568"),
        ("0.1 + 0.2", "0.3"),
        ("1 div 3", "0.333333"),
        ("2 div 3", "0.666666"),
        ("1.23456789 * 1.1", "1.358025"),
        ("(/r/x)[1] div 3", "0.333333333333333"),
        ("1 div 0", ""),
        ("round(-2.5)", "-2"),
        ("round(2.5)", "3"),
        ("xs:integer(1.7)", "1"),
        ("xs:string(1.50)", "1.5"),
        ("(/r/@a)[1] cast as xs:integer? + 1", "2"),
        ("xs:integer((/r/y)[1])", ""),
        ("count(/r/x) , sum(/r/x), min(/r/x), max(/r/x), avg(/r/x)", "2 3 1 2 1.5"),
        (
            "concat('a', 'b', string((/r/y)[1])), contains('abc', 'b'), substring('abcd', 2, 2)",
            "ababc true bc",
        ),
        ("string-length('abc'), upper-case('a'), lower-case('B'), empty(/r/q)", "3 A b true"),
        ("local-name((/r/x)[1]), distinct-values((1, 1, 2))", "x 1 2"),
        ("/r/@a != 1 or /r/@a = 1 and true()", "true"),
        ("170141183460469231731687303715884105727 + 1", ""),
        ("-(-170141183460469231731687303715884105727 - 1) > 0", "true"),
        ("17014118346046923173168730371.0 * 1.0", ""),
        ("5 - 2 - 1, -(1), 7 mod 4, 2 + 3 * 2", "2 -1 3 8"),
    ] {
        assert_eq!(query(text).as_deref(), Ok(expected), "{text}");
    }
}

#[test]
fn clauses_and_constructors_make_sequences_and_nodes() {
    for (text, expected) in [
        ("for $i in /r/x return $i", "<x>1</x><x>2</x>"),
        ("for $i in /r/x, $j in /r/x return concat($i, $j)", "11 12 21 22"),
        ("for $i in /r/x let $j := concat($i, \"y\") where $i > 1 return $j", "2y"),
        (
            "for $i in /r/x order by $i descending return <v n=\"{$i}\">{string($i)}</v>",
            "<v n=\"2\">2</v><v n=\"1\">1</v>",
        ),
        ("some $i in /r/x satisfies $i = 2, every $i in /r/x satisfies $i > 1", "true false"),
        ("if (/r/q) then 'y' else 'n'", "n"),
        ("<o>{{a}} {/r/x} </o>", "<o>{a} <x>1</x><x>2</x></o>"),
        ("<e>{/r/@a}{attribute c {1, 2}}t</e>", "<e a=\"1\" c=\"1 2\">t</e>"),
        ("element n {text {/r/x}}", "<n>1 2</n>"),
        ("declare default element namespace \"urn:d\"; <b/>", "<b xmlns=\"urn:d\"/>"),
        ("declare namespace p=\"urn:x\"; <p:b/>", "<p:b xmlns:p=\"urn:x\"/>"),
        ("<!-- c -->, <?p d?>", "<!-- c --><?p d?>"),
    ] {
        assert_eq!(query(text).as_deref(), Ok(expected), "{text}");
    }
}

#[test]
fn shapes_are_refused_before_a_document_is_looked_at() {
    for (text, number) in [
        ("", 6306),
        ("/r[", 2209),
        ("(/r/i[)[1]", 2209),
        ("/r/x[., .]", 9303),
        ("5 idiv 2", 9335),
        ("/m union /n", 9335),
        ("ancestor::m", 9335),
        ("/k:m", 2229),
        ("starts-with(., 're')", 2395),
        ("name((/r/i)[1])", 2395),
        ("$nope", 2227),
        ("string(/r/x)", 2389),
        ("/r/x + 1", 2389),
        ("/r/@a", 2396),
        ("(\"s\", /r/x)", 2210),
        ("\"a\" = 1", 2234),
        ("\"a\" + 1", 9308),
        ("/r/x[\"a\"]", 2203),
        ("if (1) then 2 else 3", 2204),
        ("position()", 2371),
        ("count(<a/>)", 2373),
        ("number(\"12\")", 2374),
        ("if (1=1) then 2", 9303),
        ("for $i at $p in /r/x return $i", 9335),
        ("for $i in /r/x $i", 9332),
        ("contains(/r/y)", 2236),
        ("count(1, 2)", 2238),
        ("xs:integer(\"abc\")", 9319),
        ("<e a=\"9\">{/r/@a}</e>", 6308),
        ("<e>{/r/x}{/r/@a}</e>", 6307),
        ("(/r)[1] instance of element()", 40510),
    ] {
        assert_eq!(query(text), Err(number), "{text}");
    }
    let value = |text| run(DOCUMENT, Method::Value, text);
    for text in ["/r/x", "/r/x[1]", "/r/x/@n", "//x", "for $i in /r/x return \"a\""] {
        assert_eq!(value(text), Err(2389), "{text}");
    }
    for text in ["(/r/x)[1]", "/r[1]/x[1]/@n", ".", "let $i := /r/x return \"a\""] {
        assert!(value(text).is_ok(), "{text}");
    }
}

#[test]
fn deep_and_long_expressions_are_refused_by_number() {
    assert_eq!(query(&format!("{}1{}", "(".repeat(5000), ")".repeat(5000))), Err(40510));
    assert_eq!(query(&format!("1{}", " + 1".repeat(3000))).as_deref(), Ok("3001"));
    assert_eq!(query(&format!("for $a in 1{} return 1", ", $a in 1".repeat(1000))), Err(40510));
    let nested = format!("{}1{}", "if (1=1) then (".repeat(19), ") else 2".repeat(19));
    assert_eq!(query(&nested).as_deref(), Ok("1"));
    assert_eq!(query(&format!("{}{}", "<a>".repeat(2000), "</a>".repeat(2000))), Err(40510));
    assert_eq!(query(&"/a".repeat(20_000)), Err(9502));
    assert_eq!(query(&"/a".repeat(7_000)).as_deref(), Ok(""));
}

#[test]
fn changes_do_what_they_say_and_nothing_where_nothing_is_found() {
    for (document, text, expected) in [
        ("<r><a>1</a></r>", "replace value of (/r/a/text())[1] with \"2\"", "<r><a>2</a></r>"),
        ("<r><a>1</a></r>", "replace value of (/r/a/text())[1] with ()", "<r><a/></r>"),
        ("<r><a>1</a></r>", "insert <b>2</b> as first into (/r)[1]", "<r><b>2</b><a>1</a></r>"),
        ("<r><a>1</a></r>", "insert (<b/>, <c/>) into (/r)[1]", "<r><a>1</a><b/><c/></r>"),
        ("<r><a>1</a></r>", "insert <b/> before (/r/a)[1]", "<r><b/><a>1</a></r>"),
        ("<r><a>1</a></r>", "insert <b/> into (/zzz)[1]", "<r><a>1</a></r>"),
        ("<r/>", "insert <b/> after (/r)[1]", "<r/><b/>"),
        ("<r><b>7</b></r>", "insert /r/b into (/r)[1]", "<r><b>7</b><b>7</b></r>"),
        ("<a b=\"1\" d=\"2\"/>", "insert attribute z {9} into (/a)[1]", "<a b=\"1\" z=\"9\" d=\"2\"/>"),
        ("<r><a n=\"1\">t</a></r>", "delete /r/a/@n", "<r><a>t</a></r>"),
        ("<r><a/></r>", "delete /r", ""),
        (
            "<r xmlns=\"urn:d\"><a/></r>",
            "declare namespace d=\"urn:d\"; insert <b/> into (/d:r)[1]",
            "<r xmlns=\"urn:d\"><a/><b xmlns=\"\"/></r>",
        ),
    ] {
        assert_eq!(edited(document, text).as_deref(), Ok(expected), "{text}");
    }
    for (text, number) in [
        ("/r", 6305),
        ("delete", 2209),
        ("delete .", 2264),
        ("replace value of /r/a/text() with \"9\"", 2337),
        ("replace value of (/r/a)[1] with \"9\"", 2356),
        ("replace value of (/r/a/text())[1] with <b/>", 9310),
        ("replace value of (/r/a/text())[1] with (/r/b)[1]", 6325),
        ("replace value of (/r/a/@n)[1] with ()", 6320),
        ("insert <b/> into (/r/a)", 2226),
        ("insert \"abc\" into (/r)[1]", 2207),
        ("insert attribute n {\"2\"} before (/r/a)[1]", 2258),
        ("insert attribute n {\"2\"} into (/r/a/text())[1]", 2240),
        ("insert attribute n {\"2\"} into (/r/a)[1]", 6308),
    ] {
        assert_eq!(edited("<r><a n=\"1\">1</a></r>", text), Err(number), "{text}");
    }
}

#[test]
fn a_change_that_nests_too_deep_is_refused() {
    let deep = format!("{}{}", "<a>".repeat(128), "</a>".repeat(128));
    assert_eq!(edited(&deep, "insert /a into (/a)[1]"), Err(6335));
    assert!(edited(&deep, "insert <b/> into (/a)[1]").is_ok());
}

#[test]
fn externals_have_the_types_of_their_sql_values() {
    let text = "/r/a[. = sql:variable(\"@v\")]";
    let query = Query::parse(text, Method::Exist, &Namespaces::default()).unwrap();
    let found = |value: Atomic| {
        let items = query.run(&node("<r><a>05</a></r>"), &[vec![Item::Atomic(value)]]).unwrap();
        items.len()
    };
    assert_eq!((found(Atomic::integer(5)), found(Atomic::String("5".to_owned()))), (1, 0));
    let compared =
        Query::parse("sql:variable(\"@v\") = \"5\"", Method::Query, &Namespaces::default()).unwrap();
    assert_eq!(compared.check(Method::Query, &[Shape::one(ItemType::Integer)]).unwrap_err().number, 2234);
    assert_eq!(compared.check(Method::Query, &[Shape::one(ItemType::Xml)]).unwrap_err().number, 9342);
}
