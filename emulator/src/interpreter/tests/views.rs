//! Views: reading and changing through them, their columns, who may read.

use super::support::{Client, Server};

async fn with(view: &str) -> Client {
    let mut client = Server::start().client();
    client
        .run("CREATE DATABASE d; USE d; CREATE TABLE job (id int, n int); INSERT job VALUES (1, 10), (2, 20)")
        .await;
    assert_eq!(client.run(view).await, [""; 0]);
    client
}

#[tokio::test]
async fn a_view_is_read_like_a_table() {
    let mut client = with("CREATE VIEW dbo.jobs (id, twice) AS SELECT id, n * 2 FROM job").await;
    let text = "SELECT j.id, jobs.twice FROM dbo.jobs JOIN job AS j ON j.id = jobs.id WHERE twice > 20";
    assert_eq!(client.run(text).await, ["2|40"]);
    assert_eq!(
        client.run("SELECT name FROM sys.views; DROP VIEW jobs; SELECT * FROM jobs").await,
        ["jobs", "ERR 208"]
    );
}

#[tokio::test]
async fn rows_are_changed_through_a_simple_view() {
    let mut client = with("CREATE VIEW big AS SELECT id, n FROM job WHERE n > 10").await;
    client.run("UPDATE big SET n = n + 1; DELETE big WHERE id = 1").await;
    assert_eq!(client.run("SELECT id, n FROM job ORDER BY id").await, ["1|10", "2|21"]);
    assert_eq!(client.run("INSERT big VALUES (3, 4); SELECT n FROM job WHERE id = 3").await, ["4"]);
    client.run("ALTER VIEW big AS SELECT COUNT(*) AS n FROM job").await;
    assert_eq!(client.run("DELETE big").await, ["ERR 40510"]);
}

#[tokio::test]
async fn a_star_stands_for_the_columns_there_were() {
    let mut client = with("CREATE VIEW jobs AS SELECT * FROM job").await;
    client.run("ALTER TABLE job ADD late int").await;
    assert_eq!(client.run("SELECT late FROM jobs").await, ["ERR 207"]);
    assert_eq!(client.run("SELECT * FROM jobs WHERE id = 1").await, ["1|10"]);
    client.run("EXEC sp_refreshview 'jobs'").await;
    assert_eq!(client.run("SELECT * FROM jobs WHERE id = 1").await, ["1|10|NULL"]);
}

#[tokio::test]
async fn a_view_over_a_dropped_table_tells_both() {
    let mut client = with("CREATE VIEW jobs AS SELECT id FROM job").await;
    client.run("DROP TABLE job").await;
    assert_eq!(client.run("SELECT * FROM jobs").await, ["ERR 208", "ERR 4413"]);
}

#[tokio::test]
async fn who_may_read_a_view_reads_its_owners_tables_through_it() {
    let mut client = with("CREATE VIEW jobs AS SELECT id FROM job").await;
    client
        .run("CREATE USER helper WITHOUT LOGIN; GRANT SELECT ON jobs TO helper; DENY SELECT ON job TO helper")
        .await;
    let text = "EXECUTE AS USER = 'helper'; SELECT MAX(id) FROM jobs; SELECT id FROM job";
    assert_eq!(client.run(text).await, ["2", "ERR 229"]);
}

#[tokio::test]
async fn wrong_views_are_refused() {
    let mut client = with("CREATE VIEW jobs AS SELECT id FROM job").await;
    for (text, number) in [
        ("CREATE VIEW v AS SELECT 1", 4511),
        ("CREATE VIEW v AS SELECT id, id FROM job", 4506),
        ("CREATE VIEW v (a) AS SELECT 1, 2", 8158),
        ("CREATE VIEW v AS SELECT a FROM nowhere", 208),
        ("CREATE VIEW v AS SELECT id FROM job ORDER BY id", 1033),
        ("CREATE VIEW v AS SELECT 1 AS a SELECT 2", 156),
        ("CREATE VIEW jobs AS SELECT 1 AS a", 2714),
        ("CREATE OR ALTER VIEW job AS SELECT 1 AS a", 2010),
        ("CREATE VIEW v AS SELECT id FROM job WITH CHECK OPTION", 40510),
        ("CREATE TRIGGER t ON jobs INSTEAD OF INSERT AS SELECT n FROM inserted", 207),
        ("CREATE TRIGGER t ON jobs AFTER INSERT AS RETURN", 8197),
    ] {
        assert_eq!(client.run(text).await, [format!("ERR {number}")], "{text}");
    }
    client.run("ALTER VIEW jobs AS SELECT id FROM jobs").await;
    assert_eq!(client.run("SELECT id FROM jobs").await, ["ERR 217"]);
}

#[tokio::test]
async fn a_change_through_two_views_reaches_the_column_that_is_meant() {
    let mut client = with("CREATE VIEW turned AS SELECT n AS a, id AS b, 0 AS c FROM job").await;
    client.run("CREATE VIEW v AS SELECT a, b FROM turned").await;
    let text = "UPDATE v SET a = 11 WHERE b = 1; INSERT v (b) VALUES (3); SELECT * FROM job ORDER BY id";
    assert_eq!(client.run(text).await, ["1|11", "2|20", "3|NULL"]);
    assert_eq!(client.run("INSERT turned (c) VALUES (1)").await, ["ERR 4406"]);
}

#[tokio::test]
async fn who_may_insert_into_a_view_may_do_just_that() {
    let mut client = with("CREATE VIEW jobs AS SELECT id FROM job").await;
    client.run("CREATE USER u WITHOUT LOGIN; GRANT INSERT ON jobs TO u; EXECUTE AS USER = 'u'").await;
    let text =
        "INSERT jobs VALUES (3); DELETE jobs; INSERT job VALUES (4, 4); REVERT; SELECT SUM(id) FROM job";
    assert_eq!(client.run(text).await, ["ERR 229", "ERR 229", "6"]);
}

#[tokio::test]
async fn a_trigger_runs_instead_of_each_change_of_a_view() {
    let mut client = with("CREATE VIEW sums (id, total) AS SELECT id, SUM(n) FROM job GROUP BY id").await;
    let trigger = "CREATE TRIGGER t ON sums INSTEAD OF INSERT, UPDATE, DELETE AS
        SELECT 'new', * FROM inserted WHERE UPDATE(total) UNION ALL SELECT 'old', * FROM deleted";
    assert_eq!(client.run(trigger).await, [""; 0]);
    assert_eq!(client.run("INSERT sums (total) VALUES (5)").await, ["new|NULL|5"]);
    assert_eq!(client.run("UPDATE sums SET total += 1 WHERE id = 2").await, ["new|2|21", "old|2|20"]);
    assert_eq!(client.run("DELETE sums FROM job WHERE job.n = 2 * total").await, ["old|1|10"]);
    assert_eq!(client.run("SELECT SUM(n) FROM job").await, ["30"]);
    assert_eq!(client.run("DISABLE TRIGGER t ON sums; DELETE sums").await, ["ERR 40510"]);
    assert_eq!(client.run("DROP VIEW sums; SELECT COUNT(*) FROM sys.triggers").await, ["0"]);
}

#[tokio::test]
async fn deep_queries_are_answered_or_refused_and_never_end_the_process() {
    let mut client = with("CREATE VIEW v0 AS SELECT 1 AS a").await;
    let nested =
        |open: &str, inner: &str, close: &str, depth| open.repeat(depth) + inner + &close.repeat(depth);
    for depth in [30, 60, 80, 100, 150, 250, 400, 900, 5000] {
        let joins: String = (0..depth).map(|at| format!(" JOIN v0 AS t{at} ON 1 = 1")).collect();
        let commas: String = (0..depth).map(|at| format!(", v0 AS t{at}")).collect();
        for text in [
            nested("SELECT (", "SELECT 1", ")", depth),
            nested("SELECT a FROM (", "SELECT 1 AS a", ") AS t", depth),
            nested("SELECT 1 WHERE EXISTS (", "SELECT 1", ")", depth),
            nested("SELECT 1 UNION ", "SELECT 1", "", depth),
            nested("", "SELECT 1", " * 1", depth),
            format!("SELECT 1 FROM v0{joins}"),
            format!("SELECT 1 FROM v0{commas}"),
        ] {
            let answer = client.run(&text).await;
            assert!(answer == ["1"] || answer == ["ERR 191"], "{answer:?} at {depth}: {text:.40}");
        }
    }
    for level in 1..20 {
        let query = nested("SELECT a FROM (", &format!("SELECT a FROM v{}", level - 1), ") AS t", 40);
        client.run(&format!("CREATE VIEW v{level} AS {query}")).await;
    }
    assert_eq!(client.run("SELECT a FROM v19").await, ["1"]);
}
