//! Queries over many rows: seeks and early stops find what a scan finds, and a client can abandon a long query.

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use ssbroker_emulator::Emulator;
use tiberius::{AuthMethod, Client, Config, EncryptionLevel};
use tokio::net::TcpStream;
use tokio_util::compat::{Compat, TokioAsyncReadCompatExt};

type Connection = Client<Compat<TcpStream>>;

const APPLICATION: &str = "queries";

async fn connect(emulator: &Emulator) -> Connection {
    let mut config = Config::new();
    config.authentication(AuthMethod::sql_server("sa", emulator.password()));
    config.encryption(EncryptionLevel::NotSupported);
    config.database("msdb");
    config.application_name(APPLICATION);
    let stream = TcpStream::connect(emulator.address()).await.expect("the emulator listens");
    Client::connect(config, stream.compat()).await.expect("the login succeeds")
}

/// The rows of all results, as text.
async fn rows(connection: &mut Connection, sql: &str) -> Vec<String> {
    let results = async { connection.simple_query(sql).await?.into_results().await }.await;
    let results = results.unwrap_or_else(|error| panic!("{sql}: {error}"));
    results.into_iter().flatten().map(|row| format!("{:?}", row.into_iter().collect::<Vec<_>>())).collect()
}

/// `{t}` is the table. In the plain form, `{0}` hides a column from seeks and hash lookups.
const QUERIES: &[&str] = &[
    "SELECT * FROM {t} WHERE a{0} = {n}",
    "SELECT * FROM {t} WHERE s + '' = 'X ' AND b{0} = {n} OR 1 = 0 UNION ALL SELECT * FROM {t} WHERE s = 'x'",
    "SELECT * FROM {t} l {join} {t} r ON r.a{0} = l.b WHERE l.id < 25",
    "SELECT * FROM {t} l {join} {t} r ON r.b{0} = l.a AND r.s = l.s WHERE r.a{0} = {n}",
    "SELECT * FROM {t} l {join} {t} r ON l.id{0} = r.b WHERE l.a{0} = {n}",
    "SELECT id, (SELECT SUM(r.id) FROM {t} r JOIN {t} m ON m.id = r.id WHERE r.b{0} = l.a) FROM {t} l WHERE id < 15",
    "SELECT id FROM {t} l WHERE NOT EXISTS (SELECT 1 FROM {t} r WHERE r.id{0} = l.id * {n} AND r.s = l.s)",
];

#[tokio::test]
async fn indexes_and_hash_tables_change_no_result() {
    let emulator = Emulator::start().await.unwrap();
    let connection = &mut connect(&emulator).await;
    let columns = "id int NOT NULL, a int NOT NULL, b int, s varchar(3)";
    let indexes = "PRIMARY KEY (a, id), INDEX by_b (b), INDEX by_s (s, b)";
    rows(connection, &format!("CREATE TABLE plain ({columns}); CREATE TABLE indexed ({columns}, {indexes})"))
        .await;
    let mut random = StdRng::seed_from_u64(31);
    for id in 0..30 {
        let (a, n) = (random.random_range(0..5), random.random_range(0..5));
        let s = ["'x'", "'X '", "'y'", "NULL"].choose(&mut random).unwrap();
        let changes = [
            format!("UPDATE {{t}} SET b = {a} WHERE a = {n}"),
            format!("UPDATE {{t}} SET a = {a}, s = {s} WHERE b = {n}"),
            format!("BEGIN TRANSACTION; UPDATE {{t}} SET b = b + 1; DELETE {{t}} WHERE a = {n}; ROLLBACK"),
            format!("DELETE {{t}} WHERE a = {a} AND b = {n}"),
        ];
        let change = changes.choose(&mut random).unwrap();
        let change = format!("INSERT {{t}} VALUES ({id}, {a}, NULLIF({n}, 0), {s}); {change}");
        for table in ["plain", "indexed"] {
            rows(connection, &change.replace("{t}", table)).await;
        }
        let join = ["JOIN", "LEFT JOIN", "RIGHT JOIN", "FULL JOIN"].choose(&mut random).unwrap();
        for query in QUERIES.iter().map(|it| it.replace("{n}", &n.to_string()).replace("{join}", join)) {
            let mut scanned = rows(connection, &query.replace("{t}", "plain").replace("{0}", " + 0")).await;
            let mut sought = rows(connection, &query.replace("{t}", "indexed").replace("{0}", "")).await;
            scanned.sort();
            sought.sort();
            assert_eq!(sought, scanned, "{query} after {id} changes");
        }
    }
}

/// Each is cut by TOP in the order of an index, and sorts ties by `id`.
const FIRST_ROWS: &[&str] = &[
    "SELECT TOP ({n}) * FROM {t} WHERE a = 1 ORDER BY b, id",
    "SELECT TOP ({n}) id FROM {t} WHERE a = 0 AND b <= 6 AND id % 3 = 0 ORDER BY b, id DESC",
    "SELECT TOP ({n}) id FROM {t} WITH (UPDLOCK, READPAST) WHERE a = 1 AND b < {n} AND b > -3 ORDER BY b, id",
    "SELECT TOP ({n}) id FROM {t} WHERE a = 1 ORDER BY b DESC, id",
    "SELECT TOP ({n}) id FROM {t} WHERE a = NULL ORDER BY b, id",
];

#[tokio::test]
async fn the_first_rows_of_an_index_are_those_of_a_sorted_scan() {
    let emulator = Emulator::start().await.unwrap();
    let connection = &mut connect(&emulator).await;
    let columns = "id int NOT NULL, a int, b int";
    rows(
        connection,
        &format!("CREATE TABLE plain ({columns}); CREATE TABLE indexed ({columns}, INDEX i (a, b))"),
    )
    .await;
    let mut random = StdRng::seed_from_u64(56);
    for id in 0..80 {
        let (b, n, shift) =
            (random.random_range(-5..10), random.random_range(0..9), random.random_range(-9..9));
        // The queries run before the commit, while the index also has the old values.
        let change = format!(
            "INSERT {{t}} VALUES ({id}, {id} % 2, NULLIF({b}, 0)); BEGIN TRANSACTION; UPDATE {{t}} SET b += {shift} \
             WHERE id % 7 = {n}; DELETE {{t}} WHERE id = {n} * {b}"
        );
        for table in ["plain", "indexed"] {
            rows(connection, &change.replace("{t}", table)).await;
        }
        for query in FIRST_ROWS.iter().map(|it| it.replace("{n}", &n.to_string())) {
            let scanned = rows(connection, &query.replace("{t}", "plain")).await;
            assert_eq!(
                rows(connection, &query.replace("{t}", "indexed")).await,
                scanned,
                "{query} after {id} rows"
            );
        }
        rows(connection, "COMMIT; COMMIT").await;
    }
}

#[tokio::test]
async fn top_in_the_order_of_an_index_does_not_read_later_rows() {
    let emulator = Emulator::start().await.unwrap();
    let (holder, reader) = (&mut connect(&emulator).await, &mut connect(&emulator).await);
    rows(holder, "CREATE TABLE t (id int PRIMARY KEY, a int, b int, INDEX i (a, b))").await;
    rows(holder, "INSERT t VALUES (1, 0, 30), (2, 0, 20), (3, 0, 10)").await;
    rows(holder, "BEGIN TRANSACTION; DELETE t WHERE id = 1").await;
    let first = rows(reader, "SET LOCK_TIMEOUT 0; SELECT TOP (2) id FROM t WHERE a = 0 ORDER BY b, id").await;
    assert_eq!(first, ["[I32(Some(3))]", "[I32(Some(2))]"]);
    let moved = "BEGIN TRANSACTION; UPDATE t SET b = 40 WHERE id = 3; SELECT TOP (1) id FROM t WHERE a = 0 ORDER BY b";
    assert_eq!(rows(reader, moved).await, ["[I32(Some(2))]"]);
}

#[tokio::test]
async fn the_first_rows_and_the_pages_of_broker_rows_are_those_of_the_whole() {
    let emulator = Emulator::start().await.unwrap();
    let connection = &mut connect(&emulator).await;
    rows(connection, "CREATE QUEUE q; CREATE SERVICE s ON QUEUE q ([DEFAULT])").await;
    let fill = "DECLARE @h uniqueidentifier, @n int = 0; WHILE @n < 4200 BEGIN IF @n % 100 = 0 BEGIN DIALOG @h FROM \
                SERVICE s TO SERVICE 's' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h; SET @n += 1 END";
    rows(connection, fill).await;
    let all = rows(connection, "SELECT queuing_order FROM q").await;
    assert_eq!(all.iter().collect::<std::collections::HashSet<_>>().len(), 4200);
    assert_eq!(rows(connection, "SELECT TOP (40) queuing_order FROM q").await, all[..40]);
    let sorted = "queuing_order FROM q ORDER BY message_sequence_number % 7 DESC";
    let all = rows(connection, &format!("SELECT {sorted}")).await;
    assert_eq!(rows(connection, &format!("SELECT TOP (30) {sorted}")).await, all[..30]);

    let endpoints = "conversation_handle FROM sys.conversation_endpoints e JOIN sys.services s \
                     ON s.service_id = e.service_id WHERE is_initiator = 1";
    let all = rows(connection, &format!("SELECT {endpoints} ORDER BY conversation_handle")).await;
    let pages = format!(
        "DECLARE @last uniqueidentifier; SELECT TOP (20) @last = {endpoints} ORDER BY conversation_handle; \
         SELECT TOP (20) {endpoints} AND conversation_handle > @last ORDER BY conversation_handle"
    );
    assert_eq!(rows(connection, &pages).await, all[20..40]);
}

/// The emulator's one worker thread runs the query, and must still notice that the client is gone.
#[test]
fn an_abandoned_query_stops_and_lets_others_in() {
    let server = tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let client = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let emulator = server.block_on(Emulator::start()).unwrap();
    let endless = "INSERT t SELECT COUNT_BIG(*) FROM GENERATE_SERIES(1, 9000) a, GENERATE_SERIES(1, 9000) b, \
                   GENERATE_SERIES(1, 9000) c";
    client.block_on(async {
        let mut leaving = connect(&emulator).await;
        rows(&mut leaving, "CREATE TABLE t (n bigint)").await;
        let batches = || emulator.server_counters().batches.load(std::sync::atomic::Ordering::Relaxed);
        let before = batches();
        let has_begun = async {
            while batches() == before {
                tokio::time::sleep(std::time::Duration::from_millis(50)).await;
            }
        };
        tokio::select! {
            _ = rows(&mut leaving, endless) => panic!("the query ended by itself"),
            () = has_begun => drop(leaving),
        }
        assert!(rows(&mut connect(&emulator).await, "SELECT n FROM t").await.is_empty());
    });
}

#[tokio::test]
async fn a_committed_update_leaves_no_row_under_its_old_key() {
    let emulator = Emulator::start().await.unwrap();
    let (holder, reader) = (&mut connect(&emulator).await, &mut connect(&emulator).await);
    rows(holder, "CREATE TABLE t (id int PRIMARY KEY, b int, INDEX by_b (b)); INSERT t VALUES (1, 0)").await;
    rows(holder, "UPDATE t SET b = 1").await;
    rows(holder, "BEGIN TRANSACTION; SELECT id FROM t WITH (XLOCK, ROWLOCK) WHERE id = 1").await;
    assert_eq!(rows(reader, "SET LOCK_TIMEOUT 0; SELECT id FROM t WHERE b = 0").await, [""; 0]);
}

#[tokio::test]
async fn a_new_key_ignores_duplicates_that_its_transaction_has_deleted() {
    let emulator = Emulator::start().await.unwrap();
    let connection = &mut connect(&emulator).await;
    rows(connection, "CREATE TABLE t (id int NOT NULL, b int); INSERT t VALUES (1, 1), (1, 2)").await;
    let repair = "BEGIN TRANSACTION; DELETE t WHERE b = 2; ALTER TABLE t ADD PRIMARY KEY (id); COMMIT";
    assert_eq!(rows(connection, &format!("{repair}; SELECT b FROM t")).await, ["[I32(Some(1))]"]);
}

/// `{t}` is the table with its hints. None of these can use a seek by equality alone.
const SHORTCUTS: &[&str] = &[
    "SELECT MIN(a) FROM {t}",
    "SELECT MAX(a) FROM {t} WHERE a < {n} AND id % 3 = 0",
    "SELECT MIN(a) FROM {t} WHERE a <= NULL",
    "SELECT MIN(b) FROM {t}",
    "SELECT MIN(a), COUNT(*) FROM {t}",
    "SELECT id FROM {t} WHERE a <= {n}",
    "SELECT id FROM {t} WHERE id < 0 AND a < 1 / 0",
    "SELECT id FROM {t} WHERE b IN ({n}, NULL, -1, {n})",
    "SELECT id FROM {t} WHERE a IN (b, {n})",
    "SELECT id FROM {t} WHERE a NOT IN (1, {n})",
    "SELECT id FROM {t} WHERE flag = 1 AND a = {n} UNION ALL SELECT id FROM {t} WHERE flag = 0 OR flag = 2",
    "SELECT id FROM {t} WHERE flag = 0 UNION ALL SELECT id FROM {t} WHERE flag = 2",
    "SELECT TOP ({n}) id FROM {t} ORDER BY a",
    "SELECT TOP ({n}) id FROM {t} WHERE id % 2 = 0 ORDER BY b",
    "SELECT TOP ({n}) id FROM {t} WHERE a <= 3 ORDER BY a DESC, id DESC",
    "SELECT TOP ({n}) id FROM {t} ORDER BY a, id DESC",
];

#[tokio::test]
async fn extremes_lists_and_limits_find_the_rows_of_a_scan() {
    let emulator = Emulator::start().await.unwrap();
    let (writer, other) = (&mut connect(&emulator).await, &mut connect(&emulator).await);
    let columns = "id int NOT NULL, a int NOT NULL, b int, flag bit";
    let indexes = "PRIMARY KEY (a, id), INDEX by_b (b), INDEX by_flag (flag, a)";
    rows(writer, &format!("CREATE TABLE plain ({columns}); CREATE TABLE indexed ({columns}, {indexes})"))
        .await;

    let mut random = StdRng::seed_from_u64(17);
    for id in (0..30).rev() {
        let (a, n) = (random.random_range(-3..6), random.random_range(0..7));
        let change = format!(
            "INSERT {{t}} VALUES ({id}, {a}, NULLIF({n}, 0), {id} % 2); \
             UPDATE {{t}} SET a -= {a}, b += {a} WHERE id % 7 = {n}; DELETE {{t}} WHERE id = 30 - {n} * {a}"
        );
        rows(writer, "BEGIN TRANSACTION").await;
        for table in ["plain", "indexed"] {
            rows(writer, &change.replace("{t}", table)).await;
        }

        for query in SHORTCUTS.iter().map(|it| it.replace("{n}", &n.to_string())) {
            let hint = ["NOLOCK", "READPAST"].choose(&mut random).unwrap();
            for (reader, hint) in [(&mut *writer, "ROWLOCK"), (&mut *other, hint)] {
                let on = |table: &str| query.replace("{t}", &format!("{table} WITH ({hint})"));
                assert_eq!(
                    rows(reader, &on("indexed")).await,
                    rows(reader, &on("plain")).await,
                    "{query}, {hint}"
                );
            }
        }
        rows(writer, "COMMIT").await;
    }
}

#[tokio::test]
async fn extremes_lists_and_limits_wait_for_every_locked_row() {
    let emulator = Emulator::start().await.unwrap();
    let (holder, reader) = (&mut connect(&emulator).await, &mut connect(&emulator).await);
    rows(holder, "CREATE TABLE t (a int NOT NULL, INDEX i (a)); INSERT t VALUES (1), (9)").await;
    rows(holder, "BEGIN TRANSACTION; DELETE t WHERE a = 9").await;

    for query in ["MIN(a) FROM t", "a FROM t WHERE a IN (1, 2)", "a FROM t WHERE a < 2"] {
        let sql = format!(
            "SET LOCK_TIMEOUT 0; DECLARE @a int; \
             BEGIN TRY SELECT @a = {query} END TRY BEGIN CATCH SELECT ERROR_NUMBER() END CATCH"
        );
        assert_eq!(rows(reader, &sql).await, ["[I32(Some(1222))]"], "{query}");
    }
}

/// A read of one conversation leaves out most of its uncommitted messages, and a read of all conversations does not.
#[tokio::test]
async fn a_transaction_sees_the_same_endpoints_by_a_seek_and_by_a_scan() {
    let emulator = Emulator::start().await.unwrap();
    let connection = &mut connect(&emulator).await;
    let objects = "CREATE MESSAGE TYPE m VALIDATION = WELL_FORMED_XML; CREATE CONTRACT c (m SENT BY ANY); \
                   CREATE QUEUE q; CREATE SERVICE s ON QUEUE q (c)";
    rows(connection, objects).await;
    let steps = [
        (12, "SEND ON CONVERSATION @near MESSAGE TYPE m ('<a/>')"),
        (1, "SEND ON CONVERSATION @near MESSAGE TYPE m ('<a')"),
        (4, "IF @far IS NOT NULL SEND ON CONVERSATION @far MESSAGE TYPE m ('<a/>')"),
        (2, "SAVE TRANSACTION step"),
        (2, "ROLLBACK TRANSACTION step; SAVE TRANSACTION step"),
    ];
    let read = "SELECT is_initiator, state, send_sequence, receive_sequence FROM sys.conversation_endpoints WHERE conversation_id = @id";
    let (seek, scan) = (format!("({read})"), format!("({read} OR 1 = 0)"));

    let mut random = StdRng::seed_from_u64(3);
    for round in 0..20 {
        let mut sql = format!(
            "DECLARE @near uniqueidentifier, @far uniqueidentifier, @id uniqueidentifier;
            BEGIN DIALOG @near FROM SERVICE s TO SERVICE 's' ON CONTRACT c WITH ENCRYPTION = OFF;
            SELECT @id = conversation_id FROM sys.conversation_endpoints WHERE conversation_handle = @near;
            IF {round} % 2 = 0 SEND ON CONVERSATION @near MESSAGE TYPE m;
            RECEIVE @far = conversation_handle FROM q;
            BEGIN TRANSACTION; SAVE TRANSACTION step;"
        );
        for _ in 0..25 {
            let (_, step) = steps.choose_weighted(&mut random, |(weight, _)| *weight).unwrap();
            sql += &format!("{step}; {scan} EXCEPT {seek}; {seek} EXCEPT {scan};\n");
        }
        assert_eq!(rows(connection, &format!("{sql} ROLLBACK")).await, [""; 0], "round {round}");
    }
}

#[tokio::test]
async fn work_is_counted_for_each_statement_that_uses_stored_data() {
    let emulator = Emulator::start().await.unwrap();
    let connection = &mut connect(&emulator).await;
    rows(connection, "CREATE TABLE t (n int); CREATE QUEUE q; CREATE SERVICE s ON QUEUE q ([DEFAULT])").await;
    let function = "CREATE FUNCTION f() RETURNS int AS BEGIN \
                    IF EXISTS (SELECT 1 FROM t) RETURN (SELECT COUNT(*) FROM t); RETURN 0 END";
    rows(connection, function).await;
    let send = "DECLARE @h uniqueidentifier; BEGIN TRANSACTION; \
                BEGIN DIALOG @h FROM SERVICE s TO SERVICE 's' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h; COMMIT";

    for (sql, expected) in [
        (
            "DECLARE @t TABLE (n int); INSERT @t VALUES (1); BEGIN TRANSACTION; SELECT n FROM @t; COMMIT",
            [0, 0, 0],
        ),
        ("INSERT t VALUES (1), (2); UPDATE t SET n = 3 WHERE n = 1", [2, 3, 2]),
        ("BEGIN TRANSACTION; DELETE t; ROLLBACK", [1, 0, 0]),
        ("SELECT 1 FROM t, sys.services; IF 1 = 0 SELECT 1 FROM t", [1, 0, 0]),
        ("SELECT dbo.f()", [2, 0, 0]),
        (send, [2, 1, 1]),
        ("RECEIVE status FROM q", [1, 1, 1]),
        ("WAITFOR (RECEIVE status FROM q), TIMEOUT 1", [1, 0, 0]),
    ] {
        let before = emulator.work_counters(APPLICATION);
        rows(connection, sql).await;
        let after = emulator.work_counters(APPLICATION);
        let counted = [
            after.statements - before.statements,
            after.row_writes - before.row_writes,
            after.commits - before.commits,
        ];
        assert_eq!(counted, expected, "{sql}");
    }
    assert_eq!(emulator.work_counters("another").statements, 0);

    for (condition, expected) in
        [("conversation_handle = @id", 0), ("conversation_id = @id", 1), ("far_service = N's'", 1)]
    {
        let before = emulator.work_counters(APPLICATION).endpoint_searches;
        let sql = format!(
            "DECLARE @id uniqueidentifier = NEWID(); SELECT 1 FROM sys.conversation_endpoints WHERE {condition}"
        );
        rows(connection, &sql).await;
        assert_eq!(emulator.work_counters(APPLICATION).endpoint_searches - before, expected, "{condition}");
    }
}
