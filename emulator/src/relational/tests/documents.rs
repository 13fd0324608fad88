//! XML and JSON in statements: methods, functions, OPENJSON, FOR XML, FOR JSON.
//!
//! Measured by others on SQL Server 2025 (the public projects bitsql and RyanLamansky/sql-server-simulator).

use super::{check, fails};

#[test]
fn methods_of_xml_values_find_what_their_expressions_say() {
    check(&[
        (
            "DECLARE @x xml = N'<r><i n=\"1\">a</i><i n=\"2\">b</i></r>', @v int = 2;
             SELECT @x.value('count(/r/i)', 'int'), @x.value('(/r/i[@n = sql:variable(\"@v\")])[1]', 'varchar(5)'),
                    @x.exist('/r/i[@n > 2]'), @x.query('/r/i[2]')",
            "2|b|0|<i n=\"2\">b</i>",
        ),
        (
            "DECLARE @x xml = N'<order id=\"5\"><l>a</l><l>b</l></order>';
             SELECT t.c.value('.', 'varchar(5)'), t.c.value('../@id', 'int'), t.c.value('count(../l)', 'int')
             FROM @x.nodes('/order/l') t(c) WHERE t.c IS NOT NULL",
            "a|5|2\nb|5|2",
        ),
        (
            "CREATE TABLE doc (id int, tag nvarchar(10), body xml);
             INSERT doc VALUES (1, N'one', '<r><a>x</a></r>'), (2, N'two', '<r><a>x</a></r>');
             UPDATE doc SET body.modify('replace value of (/r/a/text())[1] with sql:column(\"tag\")'), id = id * 10
             WHERE id = 2;
             SELECT id, body FROM doc ORDER BY id",
            "1|<r><a>x</a></r>\n20|<r><a>two</a></r>",
        ),
        (
            "WITH XMLNAMESPACES (DEFAULT 'urn:e') SELECT CAST('<E xmlns=\"urn:e\"><C>5</C></E>' AS xml).value('(/E/C)[1]', 'int')",
            "5",
        ),
        ("DECLARE @x xml = '<a>AQL/</a>'; SELECT @x.value('(/a)[1]', 'varbinary(5)'), @x.value('(/a)[1]', 'varchar')", "0x0102FF|A"),
    ]);
    let on_x = |rest: &str| fails(&format!("DECLARE @x xml = N'<r><i>a</i></r>'; SELECT {rest}"));
    for (rest, number) in [
        ("@x.value('/r/i', 'int')", 2389),
        ("@x.value('(/r/i)[1]', 'xml')", 9500),
        ("@x.value('(/r/i)[1]', 'nosuchtype')", 9500),
        ("@x.value('(/r/i)[1]', 'int')", 245),
        ("@x.value('(/r/i)[1]')", 174),
        ("@x.nosuch('x')", 227),
        ("@x.nodes('/r')", 227),
        ("@x.modify('delete /r')", 8137),
        ("@x.exist('sql:variable(\"@no\")')", 9501),
        ("* FROM @x.nodes('/r/i') t(c)", 493),
        ("1 FROM @x.nodes('/r/i') t", 318),
    ] {
        assert_eq!(on_x(rest), number, "{rest}");
    }
}

#[test]
fn json_functions_read_and_change_texts() {
    check(&[
        (
            "SELECT JSON_VALUE(N'{\"a\":1.50,\"o\":{\"x\":2}}', '$.a'), JSON_VALUE(N'{\"o\":{\"x\":2}}', '$.o'),
                    JSON_QUERY(N'{\"o\":{\"x\": 2}}', '$.o'), JSON_PATH_EXISTS('{\"a\":1}', '$.b')",
            "1.50|NULL|{\"x\": 2}|0",
        ),
        ("SELECT ISJSON('{}'), ISJSON('x'), ISJSON('1'), ISJSON('1', SCALAR), ISJSON(NULL)", "1|0|0|1|NULL"),
        (
            "SELECT JSON_MODIFY('{\"a\":1}', '$.a', 'x/y'), JSON_MODIFY('{}', '$.a', JSON_QUERY('[1]')),
                    JSON_MODIFY('{\"f\":0}', '$.f', CAST(1 AS bit))",
            "{\"a\":\"x\\/y\"}|{\"a\":[1]}|{\"f\":true}",
        ),
        (
            "SELECT JSON_OBJECT('a': 1, 'b': NULL), JSON_OBJECT('b': NULL, 'c': JSON_ARRAY(1, 'x', NULL) NULL ON NULL), JSON_ARRAY()",
            "{\"a\":1}|{\"b\":null,\"c\":[1,\"x\"]}|[]",
        ),
    ]);
    assert_eq!(fails("SELECT JSON_VALUE('bad', '$.x')"), 13609);
    assert_eq!(fails("SELECT JSON_VALUE('{\"a\":1}', 'strict $.b')"), 13608);
    assert_eq!(fails("SELECT JSON_VALUE('{\"a\":{}}', 'strict $.a')"), 13623);
    assert_eq!(fails("SELECT JSON_QUERY('{\"a\":1}', 'strict $.a')"), 13624);
    assert_eq!(fails("SELECT JSON_VALUE('{}', 'a')"), 13607);
    assert_eq!(fails("SELECT JSON_VALUE('{}', NULL)"), 8116);
}

#[test]
fn openjson_makes_rows_of_arrays_and_objects() {
    check(&[
        (
            "SELECT [key], value, type FROM OPENJSON(N'{\"s\":\"x\",\"n\":1.5,\"z\":null,\"a\":[1,2]}')",
            "s|x|1\nn|1.5|2\nz|NULL|0\na|[1,2]|4",
        ),
        (
            "SELECT * FROM OPENJSON(N'[{\"id\":1,\"p\":\"1.239\",\"o\":{\"k\":1}},{\"id\":\"2\"}]')
             WITH (id int, price decimal(5,2) '$.p', o nvarchar(max) AS JSON, x int '$.o.k')",
            "1|1.24|{\"k\":1}|1\n2|NULL|NULL|NULL",
        ),
        (
            "CREATE TABLE t (id int, j nvarchar(50)); INSERT t VALUES (1, '[5,6]'), (2, NULL);
             SELECT t.id, v.value FROM t CROSS APPLY OPENJSON(t.j) AS v",
            "1|5\n1|6",
        ),
    ]);
    check(&[("SELECT * FROM OPENJSON('{\"a\":1,\"b\":2}') WITH (x int '$.a', x int '$.b')", "1|2")]);
    assert_eq!(fails("SELECT * FROM OPENJSON('{\"b\":1}', 'strict $.a')"), 13608);
    assert_eq!(fails("SELECT * FROM OPENJSON('{\"a\":1}', 'strict $.a')"), 13611);
    assert_eq!(fails("SELECT a FROM OPENJSON('{\"a\":[1]}') WITH (a int 'strict $.a')"), 13624);
}

#[test]
fn for_xml_makes_elements_of_rows() {
    const TABLES: &str = "CREATE TABLE p (id int, nm varchar(9)); INSERT p VALUES (1, 'a&b'), (2, NULL);
                          CREATE TABLE c (pid int, x int); INSERT c VALUES (1, 7), (1, 8), (2, 9);";
    for (query, expected) in [
        (
            "SELECT id AS [@id], nm AS [n/m], 'z' AS [text()] FROM p FOR XML PATH('r')",
            "<r id=\"1\"><n><m>a&amp;b</m></n>z</r><r id=\"2\">z</r>",
        ),
        ("SELECT id, nm FROM p FOR XML RAW", "<row id=\"1\" nm=\"a&amp;b\"/><row id=\"2\"/>"),
        (
            "SELECT id, nm FROM p FOR XML RAW('e'), ELEMENTS, ROOT('all')",
            "<all><e><id>1</id><nm>a&amp;b</nm></e><e><id>2</id></e></all>",
        ),
        (
            "SELECT p.id, c.x FROM p JOIN c ON c.pid = p.id ORDER BY x FOR XML AUTO",
            "<p id=\"1\"><c x=\"7\"/><c x=\"8\"/></p><p id=\"2\"><c x=\"9\"/></p>",
        ),
        (
            "SELECT id, (SELECT x FROM c WHERE pid = p.id FOR XML PATH('c'), TYPE) AS k FROM p WHERE id = 2 FOR XML PATH('p')",
            "<p><id>2</id><k><c><x>9</x></c></k></p>",
        ),
        ("SELECT STUFF((SELECT ',' + CAST(x AS varchar(5)) FROM c FOR XML PATH('')), 1, 1, '')", "7,8,9"),
        (
            "SELECT nm FROM p WHERE id = 2 FOR XML PATH('r'), ELEMENTS XSINIL",
            "<r xmlns:xsi=\"http://www.w3.org/2001/XMLSchema-instance\"><nm xsi:nil=\"true\"/></r>",
        ),
        (
            "WITH XMLNAMESPACES ('urn:x' AS q) SELECT id AS [q:id] FROM p WHERE id = 1 FOR XML PATH('q:r')",
            "<q:r xmlns:q=\"urn:x\"><q:id>1</q:id></q:r>",
        ),
        ("SELECT id FROM p WHERE id = 9 FOR XML PATH", ""),
        ("SELECT id FROM p WHERE id = 9 FOR XML PATH, TYPE", "NULL"),
    ] {
        check(&[(&format!("{TABLES} {query}"), expected)]);
    }
    assert_eq!(fails("SELECT 1 AS a FOR XML AUTO"), 6800);
    assert_eq!(fails("SELECT 1 AS a, 1 + 1 FOR XML RAW"), 6809);
    assert_eq!(fails("CREATE TABLE t (a nvarchar(max)); INSERT t SELECT 1 AS a FOR XML PATH"), 6819);
}

#[test]
fn for_json_makes_objects_of_rows() {
    check(&[
        (
            "SELECT 1 AS [a.b], 'x/\"y' AS [a.c], NULL AS n, CAST(1 AS bit) AS f FOR JSON PATH",
            "[{\"a\":{\"b\":1,\"c\":\"x\\/\\\"y\"},\"f\":true}]",
        ),
        ("SELECT NULL AS n FOR JSON PATH, INCLUDE_NULL_VALUES, ROOT('r')", "{\"r\":[{\"n\":null}]}"),
        (
            "CREATE TABLE p (id int); INSERT p VALUES (1), (2); CREATE TABLE c (pid int, x int); INSERT c VALUES (1, 7), (1, 8), (2, 9);
             SELECT p.id, c.x FROM p JOIN c ON c.pid = p.id ORDER BY x FOR JSON AUTO",
            "[{\"id\":1,\"c\":[{\"x\":7},{\"x\":8}]},{\"id\":2,\"c\":[{\"x\":9}]}]",
        ),
        (
            "SELECT JSON_QUERY('[1]') AS a, (SELECT 2 AS b FOR JSON PATH) AS c FOR JSON PATH, WITHOUT_ARRAY_WRAPPER",
            "{\"a\":[1],\"c\":[{\"b\":2}]}",
        ),
    ]);
    assert_eq!(fails("SELECT 1 AS a FOR JSON AUTO"), 13600);
}

#[test]
fn long_texts_of_a_statement_come_in_the_rows_in_which_the_server_sends_them() {
    let rows = super::run(
        "SELECT REPLICATE(CAST('x' AS varchar(max)), 5000) AS a FOR JSON PATH, WITHOUT_ARRAY_WRAPPER",
    );
    assert_eq!(rows.lines().map(str::len).collect::<Vec<_>>(), [2033, 2033, 942]);
    check(&[(
        "SELECT LEN((SELECT REPLICATE(CAST('x' AS varchar(max)), 5000) AS a FOR JSON PATH, WITHOUT_ARRAY_WRAPPER))",
        "5008",
    )]);
}

/// Measured by others on SQL Server 2025 (the public project mirek/msduck).
#[test]
fn for_json_keeps_an_unpaired_surrogate() {
    check(&[(
        "SELECT CAST((SELECT NCHAR(55357) + N'/' + NCHAR(228) AS v FOR JSON PATH, WITHOUT_ARRAY_WRAPPER) AS varbinary(50))",
        "0x7B002200760022003A0022003DD85C002F00E40022007D00",
    )]);
}
