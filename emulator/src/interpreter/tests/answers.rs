//! Short programs and their results as measured on SQL Server 2025: values, error numbers, and what an error aborts.

use super::support::Server;

/// Batches that run in order in one session, and all their output lines.
type Program = (&'static [&'static str], &'static [&'static str]);

const VALUES: &[Program] = &[
    (
        &["SELECT CAST(CAST(300 AS bigint) AS tinyint)", "SELECT CAST(300 AS tinyint)"],
        &["ERR 8115", "ERR 220"],
    ),
    (&["SELECT CAST('-1' AS bit), CAST('' AS bit), CAST('  TRUE ' AS bit)"], &["1|0|1"]),
    (&["SELECT CAST(0x0001003C AS smalldatetime)"], &["1900-01-02 01:00:00.000"]),
    (&["SELECT CAST('9999-12-31 23:59:59.9999999' AS datetime2(0))"], &["9999-12-31 23:59:59"]),
    (&["SELECT POWER(0, -1)"], &["ERR 8134"]),
    (&["SELECT ISNUMERIC('+'), ISNUMERIC('$'), ISNUMERIC('.'), ISNUMERIC('0x1')"], &["1|1|1|0"]),
    (&["SELECT LEN(0x4142202020), LEN(CAST(0x010203 AS binary(10)))"], &["2|10"]),
    (&["SELECT EOMONTH('20240115', NULL), EOMONTH(NULL)"], &["2024-01-31|NULL"]),
    (
        &["SELECT ISDATE(''), ISDATE(20220304)", "SELECT ISDATE(CAST('2022-03-04' AS date))"],
        &["0|1", "ERR 8116"],
    ),
    (&["SELECT SESSIONPROPERTY('ANSI_NULLS'), SESSIONPROPERTY('NOCOUNT')"], &["1|NULL"]),
];

const QUERIES: &[Program] = &[
    (&["SELECT n FROM (VALUES (1), (2)) v(n) ORDER BY 'n'"], &["ERR 408"]),
    (&["DECLARE @c int = 1; SELECT n FROM (VALUES (1), (2)) v(n) ORDER BY @c"], &["ERR 1008"]),
    (&["SELECT TOP (1.5) 1", "SELECT TOP (NULL) 1"], &["ERR 1060", "ERR 1060"]),
    (&["SELECT NULLIF(NULL, 1)", "SELECT COALESCE(NULL, NULL)"], &["ERR 4151", "ERR 4127"]),
    (&["SELECT 1 AS ''", "SELECT * FROM (VALUES (1, 2)) v"], &["ERR 1038", "ERR 8155"]),
    (&["SELECT 1 INTO c1", "SELECT 1 AS a, 2 AS a INTO c1"], &["ERR 1038", "ERR 2705"]),
    (&["SELECT 12 / n FROM (VALUES (4), (0)) v(n)"], &["3", "ERR 8134"]),
    (
        &[
            "CREATE TABLE job (id int, n int)",
            "MERGE job j USING (SELECT 1 AS id) s ON j.id = s.id WHEN MATCHED THEN DELETE
           WHEN MATCHED AND j.n = 1 THEN UPDATE SET n = 2;",
        ],
        &["ERR 5324"],
    ),
    (
        &[
            "CREATE TABLE job (id int IDENTITY, a int)",
            "INSERT job VALUES (5, 6)",
            "INSERT job (a) VALUES (1, 2), (3)",
        ],
        &["ERR 8101", "ERR 10709"],
    ),
];

const DEFINITIONS: &[Program] = &[
    (&["TRUNCATE TABLE nothing"], &["ERR 4701"]),
    (
        &[
            "CREATE TABLE job (id int NOT NULL PRIMARY KEY, n int DEFAULT 0)",
            "ALTER TABLE job ADD DEFAULT 1 FOR n",
            "ALTER TABLE job ADD PRIMARY KEY (id)",
        ],
        &["ERR 1781", "ERR 1750", "ERR 1779", "ERR 1750"],
    ),
    (
        &[
            "CREATE TABLE job (a int NULL, b int NOT NULL); INSERT job VALUES (1, 1), (2, 1)",
            "ALTER TABLE job ADD PRIMARY KEY (a)",
            "ALTER TABLE job ADD UNIQUE (b)",
            "BEGIN TRY ALTER TABLE job ADD UNIQUE (b) END TRY BEGIN CATCH SELECT ERROR_NUMBER() END CATCH",
        ],
        &["ERR 8111", "ERR 1750", "ERR 1505", "ERR 1750", "1750"],
    ),
    (&["CREATE TABLE job (id int IDENTITY NULL)"], &["ERR 8147"]),
    (&["CREATE TABLE job (id int IDENTITY(1, 0))"], &["ERR 2753"]),
    (&["CREATE TABLE job (id tinyint IDENTITY(-1, 1))"], &["ERR 2752"]),
    (&["CREATE TABLE job (id int IDENTITY DEFAULT 5)"], &["ERR 1754", "ERR 1750"]),
];

/// Checks whether a transaction begun before each program is still open afterwards.
const ENDINGS: &[Program] = &[
    (&["DECLARE @m int = 14; DECLARE @d date = DATEFROMPARTS(2023, @m, 1); PRINT 'on'"], &["ERR 289", "0"]),
    (&["EXEC ('CREATE TABLE there (id int)'); PRINT 'on'"], &["ERR 2714", "0"]),
    (&["SELECT 5 AS id INTO there; PRINT 'on'"], &["ERR 2714", "0"]),
    (&["EXEC ('CREATE UNIQUE INDEX u ON there (id)'); PRINT 'on'"], &["ERR 1505", "0"]),
    (&["INSERT full_up DEFAULT VALUES; PRINT 'on'"], &["ERR 8115", "0"]),
    (&["SET ANSI_WARNINGS OFF; SELECT 1 / 0; PRINT 'on'"], &["ERR 8134", "0"]),
    (&["SELECT 1 / 0; SELECT 'on'"], &["ERR 8134", "on", "1"]),
    (
        &["SET XACT_ABORT ON; BEGIN TRY RAISERROR('x', 16, 1) END TRY BEGIN CATCH SELECT XACT_STATE() END CATCH;
           ROLLBACK"],
        &["-1", "0"],
    ),
];

const MESSAGES: &[Program] = &[
    (&["RAISERROR('100% sure', 16, 1)", "RAISERROR('%++d', 10, 1, 3)"], &["ERR 2787", "ERR 2787"]),
    (
        &[
            "DECLARE @m nvarchar(9); BEGIN TRY RAISERROR(@m, 16, 1) END TRY BEGIN CATCH SELECT '[' + ERROR_MESSAGE() + ']' END CATCH",
        ],
        &["[ ]"],
    ),
    (
        &["BEGIN TRY RAISERROR(61234, 16, 1) END TRY BEGIN CATCH SELECT @@ERROR, ERROR_NUMBER() END CATCH"],
        &["61234|18054"],
    ),
    (&["RAISERROR('x', 16, 1) WITH LOUD"], &["ERR 195"]),
    (
        &["DECLARE @m nvarchar(max) = REPLICATE(CAST(N'y' AS nvarchar(max)), 5000);
           BEGIN TRY; THROW 50001, @m, 1; END TRY BEGIN CATCH SELECT LEN(ERROR_MESSAGE()) END CATCH"],
        &["2047"],
    ),
    (&["BEGIN TRANSACTION WITH MARK; SELECT @@TRANCOUNT"], &["ERR 3901", "0"]),
    (&["DECLARE @n int = 1; EXEC @n"], &["ERR 8199"]),
    (
        &[
            "CREATE TABLE job (id int PRIMARY KEY); INSERT job VALUES (1), (2)",
            "DECLARE c CURSOR LOCAL DYNAMIC FOR SELECT id FROM job; OPEN c; SELECT @@CURSOR_ROWS; CLOSE c;
           SELECT @@CURSOR_ROWS",
        ],
        &["-1", "0"],
    ),
];

async fn answers(before: &[&str], batches: &[&str], after: &[&str]) -> Vec<String> {
    let mut client = Server::start().client();
    for batch in before {
        client.run(batch).await;
    }
    let mut lines = Vec::new();
    for batch in batches.iter().chain(after) {
        lines.extend(client.run(batch).await);
    }
    lines.retain(|line| !["BEGUN", "ROLLED BACK", "COMMITTED"].contains(&line.as_str()));
    lines
}

#[tokio::test]
async fn programs_answer_as_measured() {
    for (batches, expected) in [VALUES, QUERIES, DEFINITIONS, MESSAGES].concat() {
        assert_eq!(answers(&[], batches, &[]).await, expected, "{batches:?}");
    }
}

#[tokio::test]
async fn errors_end_the_transaction_as_measured() {
    let before = [
        "CREATE TABLE there (id int); INSERT there VALUES (1), (1);
         CREATE TABLE full_up (id tinyint IDENTITY(255, 1), n int); INSERT full_up (n) VALUES (1)",
        "BEGIN TRAN",
    ];
    for (batches, expected) in ENDINGS {
        assert_eq!(answers(&before, batches, &["SELECT @@TRANCOUNT"]).await, *expected, "{batches:?}");
    }
}

#[tokio::test]
async fn what_every_server_has_is_there() {
    let mut client = Server::start().client();
    for name in ["sys.objects", "sys.dm_exec_query_stats", "INFORMATION_SCHEMA.DOMAINS", "sysdatabases"] {
        assert_ne!(client.run(&format!("SELECT OBJECT_ID('{name}')")).await, ["NULL"], "{name}");
        assert!(!client.run(&format!("SELECT COUNT(*) FROM {name}")).await[0].starts_with("ERR"), "{name}");
    }
    assert_eq!(
        client.run("SELECT OBJECT_ID('sys.objects', 'U'), OBJECT_ID('sys.nothing')").await,
        ["NULL|NULL"]
    );
}
