//! Window functions: their values, where they are allowed, and when they are computed.

use super::{Bench, check, fails};

/// Two partitions; the second and the third row of the first one are peers by `n`.
const SALES: &str = "CREATE TABLE s(id int PRIMARY KEY, shop varchar(5), n int);
    INSERT s VALUES(1,'a',10),(2,'a',20),(3,'a',20),(4,'a',40),(5,'b',5),(6,'b',NULL);";

fn of_sales(cases: &[(&str, &str)]) {
    for (text, expected) in cases {
        let mut bench = Bench::new();
        bench.run(SALES).unwrap();
        assert_eq!(bench.run(text).unwrap_or_else(|error| error.to_string()), *expected, "{text}");
    }
}

fn refused(cases: &[(&str, i32)]) {
    for (text, number) in cases {
        assert_eq!(fails(&format!("{SALES} {text}")), *number, "{text}");
    }
}

#[test]
fn rankings_start_again_in_each_partition() {
    of_sales(&[
        (
            "SELECT id, ROW_NUMBER() OVER (PARTITION BY shop ORDER BY n, id) FROM s ORDER BY id",
            "1|1\n2|2\n3|3\n4|4\n5|2\n6|1",
        ),
        (
            "SELECT id, RANK() OVER (PARTITION BY shop ORDER BY n), DENSE_RANK() OVER (PARTITION BY shop ORDER BY n)
             FROM s WHERE shop = 'A' ORDER BY id",
            "1|1|1\n2|2|2\n3|2|2\n4|4|3",
        ),
        ("SELECT id, ROW_NUMBER() OVER (ORDER BY id DESC) FROM s WHERE id < 3 ORDER BY id", "1|2\n2|1"),
        ("SELECT ROW_NUMBER() OVER (ORDER BY (SELECT NULL)) AS r FROM s WHERE id < 3 ORDER BY r", "1\n2"),
    ]);
}

#[test]
fn tiles_differ_by_one_row_the_larger_ones_first() {
    of_sales(&[
        ("SELECT NTILE(4) OVER (ORDER BY id) FROM s ORDER BY id", "1\n1\n2\n2\n3\n4"),
        ("DECLARE @n int = 9; SELECT NTILE(@n) OVER (ORDER BY id) FROM s ORDER BY id", "1\n2\n3\n4\n5\n6"),
        ("SELECT NTILE(2) OVER (PARTITION BY shop ORDER BY id) FROM s ORDER BY id", "1\n1\n2\n2\n1\n2"),
    ]);
    refused(&[
        ("SELECT NTILE(0) OVER (ORDER BY id) FROM s", 4116),
        ("SELECT NTILE(NULL) OVER (ORDER BY id) FROM s", 4116),
        ("SELECT NTILE('x') OVER (ORDER BY id) FROM s", 4116),
    ]);
}

#[test]
fn aggregates_count_the_partition_or_what_leads_up_to_the_row() {
    of_sales(&[
        (
            "SELECT id, SUM(n) OVER (PARTITION BY shop), COUNT(*) OVER (), MAX(n) OVER (PARTITION BY shop) FROM s ORDER BY id",
            "1|90|6|40\n2|90|6|40\n3|90|6|40\n4|90|6|40\n5|5|6|5\n6|5|6|5",
        ),
        (
            "SELECT id, SUM(n) OVER (ORDER BY n), COUNT(n) OVER (ORDER BY n) FROM s WHERE shop = 'a' ORDER BY id",
            "1|10|1\n2|50|3\n3|50|3\n4|90|4",
        ),
        (
            "SELECT id, SUM(n) OVER (ORDER BY n, id ROWS UNBOUNDED PRECEDING), AVG(n) OVER (ORDER BY n RANGE BETWEEN \
             UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING) FROM s WHERE shop = 'a' ORDER BY id",
            "1|10|22\n2|30|22\n3|50|22\n4|90|22",
        ),
        (
            "SELECT id, MIN(n) OVER (ORDER BY id DESC) FROM s WHERE shop = 'a' ORDER BY id",
            "1|10\n2|20\n3|20\n4|40",
        ),
    ]);
}

#[test]
fn values_come_from_other_rows_of_the_partition() {
    of_sales(&[
        (
            "SELECT id, LAG(id) OVER (PARTITION BY shop ORDER BY id), LEAD(n, 2, -1) OVER (PARTITION BY shop ORDER BY id)
             FROM s ORDER BY id",
            "1|NULL|20\n2|1|40\n3|2|-1\n4|3|-1\n5|NULL|-1\n6|5|-1",
        ),
        (
            "SELECT id, FIRST_VALUE(id) OVER (ORDER BY id), LAST_VALUE(id) OVER (ORDER BY n), LAST_VALUE(id) OVER (ORDER BY \
             id ROWS BETWEEN UNBOUNDED PRECEDING AND UNBOUNDED FOLLOWING) FROM s WHERE shop = 'a' ORDER BY id",
            "1|1|1|4\n2|1|3|4\n3|1|3|4\n4|1|4|4",
        ),
        ("SELECT LAG(id, id - 1) OVER (ORDER BY id) FROM s WHERE id < 4 ORDER BY id", "1\n1\n1"),
    ]);
    refused(&[
        ("SELECT LAG(id, -1) OVER (ORDER BY id) FROM s", 8730),
        ("SELECT LAG() OVER (ORDER BY id) FROM s", 10755),
    ]);
}

#[test]
fn they_are_computed_after_grouping_and_before_distinct_and_top() {
    of_sales(&[
        (
            "SELECT shop, SUM(SUM(n)) OVER (), RANK() OVER (ORDER BY SUM(n) DESC) FROM s GROUP BY shop ORDER BY shop",
            "a|95|1\nb|95|2",
        ),
        ("SELECT shop, COUNT(*) OVER () FROM s GROUP BY shop HAVING COUNT(*) > 2", "a|1"),
        ("SELECT RANK() OVER (ORDER BY COUNT(*)) FROM s", "1"),
        ("SELECT DISTINCT shop, COUNT(*) OVER (PARTITION BY shop) AS c FROM s ORDER BY shop", "a|4\nb|2"),
        ("SELECT TOP (1) COUNT(*) OVER () FROM s", "6"),
        (
            "SELECT id FROM s ORDER BY ROW_NUMBER() OVER (ORDER BY id DESC) OFFSET 1 ROWS FETCH NEXT 2 ROWS ONLY",
            "5\n4",
        ),
        ("SELECT TOP (2) id, 10 * ROW_NUMBER() OVER (ORDER BY id DESC) AS r FROM s ORDER BY r", "6|10\n5|20"),
        (
            "SELECT COUNT(*) FROM s WHERE EXISTS (SELECT ROW_NUMBER() OVER (ORDER BY x.id) FROM s x WHERE x.id > s.id)",
            "5",
        ),
    ]);
}

#[test]
fn a_query_around_sees_them_as_columns() {
    let numbered = "SELECT *, ROW_NUMBER() OVER (PARTITION BY shop ORDER BY id) AS r FROM s";
    of_sales(&[
        (&format!("SELECT id FROM ({numbered}) x WHERE r = 1 ORDER BY id"), "1\n5"),
        (&format!("WITH x AS ({numbered}) DELETE FROM x WHERE r > 1; SELECT id FROM s ORDER BY id"), "1\n5"),
        (
            &format!("WITH x AS ({numbered}) UPDATE x SET n = 0 WHERE r = 2; SELECT id FROM s WHERE n = 0"),
            "2\n6",
        ),
        (
            "SELECT a.id, (SELECT MAX(r) FROM (SELECT ROW_NUMBER() OVER (ORDER BY b.id) + a.id AS r FROM s b WHERE b.shop = \
             a.shop) y) FROM s a WHERE a.id IN (1, 5)",
            "1|5\n5|7",
        ),
    ]);
}

#[test]
fn elsewhere_they_are_refused() {
    refused(&[
        ("SELECT id FROM s WHERE ROW_NUMBER() OVER (ORDER BY id) = 1", 4108),
        ("SELECT shop FROM s GROUP BY shop HAVING COUNT(*) OVER () > 1", 4108),
        ("SELECT COUNT(*) FROM s GROUP BY RANK() OVER (ORDER BY id)", 4108),
        ("UPDATE s SET n = ROW_NUMBER() OVER (ORDER BY id)", 4108),
        ("SELECT SUM(COUNT(*) OVER ()) FROM s", 4109),
        ("SELECT SUM(RANK() OVER (ORDER BY id)) OVER () FROM s", 4109),
        ("SELECT RANK() OVER (ORDER BY COUNT(*) OVER ()) FROM s", 4109),
        ("SELECT n, COUNT(*) OVER (ORDER BY id) FROM s GROUP BY n", 8120),
    ]);
}

#[test]
fn clauses_that_do_not_fit_are_refused() {
    refused(&[
        ("SELECT ROW_NUMBER() FROM s", 10753),
        ("SELECT ROW_NUMBER() OVER (PARTITION BY shop) FROM s", 4112),
        ("SELECT RANK(1) OVER (ORDER BY id) FROM s", 174),
        ("SELECT RANK() OVER (ORDER BY id ROWS UNBOUNDED PRECEDING) FROM s", 10752),
        ("SELECT RANK() OVER (ORDER BY 1) FROM s", 5308),
        ("SELECT RANK() OVER (ORDER BY 'x') FROM s", 5309),
        ("SELECT COUNT(DISTINCT n) OVER () FROM s", 10759),
        ("SELECT LEN(shop) OVER () FROM s", 4113),
        ("SELECT STRING_AGG(shop, ',') OVER () FROM s", 4113),
        ("SELECT NOT_THERE(shop) OVER () FROM s", 195),
        ("SELECT COUNT(*) OVER (PARTITION BY shop ROWS UNBOUNDED PRECEDING) FROM s", 10756),
    ]);
}

#[test]
fn what_is_not_built_is_named() {
    let text = "DECLARE @n int; SELECT @n = COUNT(*) OVER () FROM s";
    let error = Bench::new().run(&format!("{SALES} {text}")).unwrap_err();
    assert_eq!((error.number, error.message.contains("assigns")), (40510, true), "{error}");
    check(&[("SELECT COUNT(*) ignore", "1")]);
}
