//! A watch sends every change, in the order of each key.

use std::collections::BTreeMap;

use futures_util::future::try_join_all;
use serde_json::Value;

use super::super::problem::{Failure, Outcome, Problem, same};
use super::super::scratch::{Inbox, Scratch};
use super::pump_dialogs::wait_for_sweep;

const WRITERS: usize = 8;
const WRITES: usize = 10;
const KEYS: usize = 4;

/// The command counts as a wait, because it returns only when the pump has finished a backfill or a reload.
async fn add_watch(scratch: &Scratch, options: &str) -> Outcome {
    let add = format!("watch add dbo.t_# --yes --capture {options}");
    scratch.wait("an end of `watch add`", scratch.command(&add)).await?.map(drop)
}

/// The events of a watch.
pub(in crate::cli::verify) struct Events(Inbox);

impl Events {
    pub(super) async fn open(scratch: &Scratch, watch: &str) -> Outcome<Self> {
        Ok(Self(scratch.inbox(&scratch.broker, &format!("ssbroker_watch.{watch}")).await?))
    }

    /// Watches the table `dbo.t_#`.
    pub(in crate::cli::verify) async fn of_new_watch(scratch: &Scratch, options: &str) -> Outcome<Self> {
        scratch.run("EXEC ssbroker.set_target N'//ssbroker/watch/t_#', N'shared';").await?;
        add_watch(scratch, options).await?;
        Self::open(scratch, "t_#").await
    }

    /// Receives at least `count` events.
    pub(in crate::cli::verify) async fn take(&mut self, count: usize) -> Outcome<Vec<Value>> {
        self.0.take(count).await?.iter().map(|body| Ok(body.to_json()?)).collect()
    }
}

/// A copy of `dbo.t_#` that is maintained from events as the manual describes.
struct TableCopy<'a> {
    scratch: &'a Scratch,
    events: Events,
    rows: BTreeMap<i64, Value>,
}

impl TableCopy<'_> {
    /// Applies events until the copy equals the table. Returns their operations in alphabetical order.
    async fn catch_up(&mut self) -> Outcome<String> {
        let table = self.scratch.run("SELECT id, n FROM dbo.t_# ORDER BY id;").await?;
        let mut operations = Vec::new();
        loop {
            let copy = self.rows.iter().map(|(id, n)| format!("{id} {n}")).collect::<Vec<_>>().join(", ");
            if copy == table {
                operations.sort();
                return Ok(operations.concat());
            }
            let differs = |problem| match problem {
                Problem::Failed(it) => Problem::Failed(Failure {
                    expected: format!("a copy with the rows {table}"),
                    seen: format!("{copy}; {}", it.seen),
                    ..it
                }),
                other => other,
            };
            for event in self.events.take(1).await.map_err(differs)? {
                let operation = event["op"].as_str().unwrap_or_default().to_owned();
                let id = |side: &str| event[side]["id"].as_i64().unwrap_or_default();
                match operation.as_str() {
                    "t" => self.rows.clear(),
                    "d" => drop(self.rows.remove(&id("before"))),
                    _ => drop(self.rows.insert(id("after"), event["after"]["n"].clone())),
                }
                operations.push(operation);
            }
        }
    }

    async fn follow(&mut self, sql: &str) -> Outcome<String> {
        self.scratch.run(sql).await?;
        self.catch_up().await.map_err(|problem| problem.with_sql(&self.scratch.name(sql)))
    }
}

pub(super) async fn changes(scratch: &Scratch, mode: &str) -> Outcome<String> {
    scratch
        .run("CREATE TABLE dbo.t_# (id int NOT NULL PRIMARY KEY, n int NOT NULL); INSERT INTO dbo.t_# VALUES (1, 0), (2, 0);")
        .await?;
    let events = Events::of_new_watch(scratch, &format!("{mode} --backfill")).await?;
    let mut copy = TableCopy { scratch, events, rows: BTreeMap::new() };
    same("the events of a backfill", &copy.catch_up().await?, &"rr")?;
    for (sql, expected) in [
        ("BEGIN TRANSACTION; INSERT INTO dbo.t_# VALUES (9, 9); ROLLBACK; INSERT INTO dbo.t_# VALUES (3, 0);", "c"),
        ("UPDATE dbo.t_# SET n = 1 WHERE id > 1;", "uu"),
        ("DELETE FROM dbo.t_# WHERE id = 1;", "d"),
        (
            "MERGE dbo.t_# AS t USING (VALUES (3, 5), (4, 5)) AS s (id, n) ON s.id = t.id WHEN MATCHED THEN UPDATE SET n = s.n
             WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.n) WHEN NOT MATCHED BY SOURCE THEN DELETE;",
            "cdu",
        ),
    ] {
        let operations = copy.follow(sql).await?;
        same("the events", &operations, &expected).map_err(|problem| problem.with_sql(&scratch.name(sql)))?;
    }
    // This MERGE deletes a key and inserts it again, so the order of the trigger's firings matters.
    copy.follow(
        "MERGE dbo.t_# AS t USING (VALUES (4, 6)) AS s (id, n) ON 1 = 0 WHEN NOT MATCHED THEN INSERT VALUES (s.id, s.n)
         WHEN NOT MATCHED BY SOURCE AND t.id = 4 THEN DELETE;",
    )
    .await?;
    copy.follow("UPDATE dbo.t_# SET n += 1;").await?;

    scratch.run("TRUNCATE TABLE dbo.t_#; INSERT INTO dbo.t_# VALUES (7, 0);").await?;
    if mode == "trigger" {
        same("whether the watch is stale after TRUNCATE", &is_stale(scratch).await?, &true)?;
        scratch.command("watch refresh t_# --yes").await?;
    }
    same("whether TRUNCATE leads to a reload", &copy.catch_up().await?.contains('t'), &true)?;
    hide_rows(scratch).await?;
    scratch.command("watch remove t_# --yes").await?;
    Ok("a copy follows a backfill, INSERT, UPDATE, DELETE, MERGE and TRUNCATE, and hidden rows are noticed"
        .to_owned())
}

/// Hides every row of `dbo.t_#` from its watch, but not from the pump, which must count them as the watch's user.
async fn hide_rows(scratch: &Scratch) -> Outcome {
    scratch
        .run(
            "CREATE FUNCTION dbo.f_# (@id int) RETURNS TABLE WITH SCHEMABINDING
             AS RETURN SELECT 1 AS is_visible WHERE IS_MEMBER(N'db_owner') = 1",
        )
        .await?;
    scratch.run("CREATE SECURITY POLICY dbo.p_# ADD FILTER PREDICATE dbo.f_#(id) ON dbo.t_#;").await?;
    scratch.run("UPDATE dbo.t_# SET n += 1; EXEC ssbroker_internal.start_backfill N't_#', 0; EXEC ssbroker.wake_pump;").await?;
    let state = "SELECT has_hidden_rows, CAST(stale_level AS int) FROM ssbroker_internal.watches WITH (NOLOCK) WHERE name = N't_#';";
    scratch.wait_for(state, "1 1").await
}

/// Whether `watch list` reports the watch `t_#` as stale.
pub(super) async fn is_stale(scratch: &Scratch) -> Outcome<bool> {
    let listed = scratch.command("watch list --json").await?;
    let mut watches = listed.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    let watch = watches.find(|watch| watch["name"] == scratch.name("t_#").as_str());
    watch
        .and_then(|watch| watch["stale"].as_bool())
        .ok_or_else(|| Problem::failed("the watch in `watch list`", listed.trim()))
}

pub(super) async fn order(scratch: &Scratch) -> Outcome<String> {
    let rows = (0..KEYS).map(|id| format!("({id}, 0)")).collect::<Vec<_>>().join(", ");
    scratch
        .run(&format!("CREATE TABLE dbo.t_# (id int NOT NULL PRIMARY KEY, n int NOT NULL); INSERT INTO dbo.t_# VALUES {rows};"))
        .await?;
    let mut events = Events::of_new_watch(scratch, "trigger").await?;

    let write = async |writer: usize| {
        let session = scratch.session().await?;
        for number in 0..WRITES {
            session
                .run(&format!("UPDATE dbo.t_# SET n += 1 WHERE id = {};", (writer + number) % KEYS))
                .await?;
        }
        Outcome::Ok(())
    };
    try_join_all((0..WRITERS).map(write)).await?;

    let events = events.take(WRITERS * WRITES).await?;
    let expected: Vec<usize> = (1..=WRITERS * WRITES / KEYS).collect();
    for id in 0..KEYS {
        let values: Vec<&Value> =
            events.iter().filter(|it| it["after"]["id"] == id).map(|it| &it["after"]["n"]).collect();
        same(&format!("the values of row {id}"), &values, &expected)?;
    }
    Ok(format!("the changes of {WRITERS} concurrent writers keep the order of each key"))
}

/// A watch is separate until one of ssbroker's consumers has read it, so other code may end each conversation.
pub(super) async fn separate(scratch: &Scratch) -> Outcome<String> {
    const ENDPOINTS: &str = "SELECT COUNT(*) FROM sys.conversation_endpoints WITH (NOLOCK)
        WHERE far_service = N'//ssbroker/watch/t_#';";
    const READ_AND_END: &str = "SET NOCOUNT ON; DECLARE @h uniqueidentifier, @body varbinary(max);
        RECEIVE TOP (1) @h = conversation_handle, @body = message_body FROM ssbroker_watch.[t_#];
        IF @h IS NOT NULL END CONVERSATION @h;
        SELECT CAST(@body AS nvarchar(max)) WHERE @h IS NOT NULL;";

    scratch.run("CREATE TABLE dbo.t_# (id int NOT NULL PRIMARY KEY, n int NOT NULL);").await?;
    add_watch(scratch, "trigger").await?;
    scratch
        .run("INSERT INTO dbo.t_# VALUES (1, 1); UPDATE dbo.t_# SET n = 2; UPDATE dbo.t_# SET n = 3;")
        .await?;

    for expected in 1..=3 {
        let event =
            serde_json::from_str::<Value>(&scratch.wait_for_row(READ_AND_END).await?).unwrap_or_default();
        same("the value in the next event", &event["after"]["n"].as_i64(), &Some(expected))?;
    }
    wait_for_sweep(scratch, ENDPOINTS, "0").await?;
    scratch.command("watch remove t_# --yes").await?;
    Ok("a reader that ends each conversation gets every event in order, and no dialog is left".to_owned())
}

/// The condition reads each kind of type that needs a conversion. Two names have a dot, which FOR JSON cannot write.
pub(super) async fn filter(scratch: &Scratch) -> Outcome<String> {
    const GUID: &str = "0F8FAD5B-D9CB-469F-A165-70867728950E";
    scratch
        .run("CREATE TABLE dbo.t_# (id int NOT NULL PRIMARY KEY, [f.] float, [m.] money, d datetime, t time, g uniqueidentifier);")
        .await?;
    let condition = format!(
        "(id>0)AND([f.]>0.3)AND([m.]>1.0001)AND(d>'2026-01-31T12:30:00')AND(t>'12:30')AND(g='{GUID}')"
    );
    let mut events = Events::of_new_watch(scratch, &format!("trigger --where {condition}")).await?;
    // The first update differs from the second only in the last digit of the float.
    scratch
        .run(&format!(
            "INSERT INTO dbo.t_# VALUES (1, 0, 1.0002, '2026-01-31T12:30:01', '12:30:00.1', '{GUID}');
             UPDATE dbo.t_# SET [f.] = 0.3e0; UPDATE dbo.t_# SET [f.] = 0.1e0 + 0.2e0; UPDATE dbo.t_# SET [m.] = 1.0001;"
        ))
        .await?;
    let events = events.take(2).await?;
    same("the operations", &events.iter().map(|it| &it["op"]).collect::<Vec<_>>(), &["c", "d"])?;
    let row = &events[0]["after"];
    same("the money column", &row["m."], &"1.0002")?;
    same("whether the float is exact", &row["f."].as_f64().is_some_and(|float| float > 0.3), &true)?;
    scratch.command("watch remove t_# --yes").await?;
    Ok("a row enters and leaves a condition on exact numbers, dates, times and GUIDs".to_owned())
}

pub(super) async fn switch_capture(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE TABLE dbo.t_# (id int NOT NULL PRIMARY KEY, n int NOT NULL);").await?;
    let events = Events::of_new_watch(scratch, "tracking").await?;
    let mut copy = TableCopy { scratch, events, rows: BTreeMap::new() };
    scratch.run("INSERT INTO dbo.t_# VALUES (1, 0), (2, 0);").await?;
    add_watch(scratch, "trigger").await?;
    copy.follow("UPDATE dbo.t_# SET n = 1 WHERE id = 2;").await?;
    same("whether the watch is stale", &is_stale(scratch).await?, &false)?;
    scratch.command("watch remove t_# --yes").await?;
    Ok("a copy misses no change when its watch switches from change tracking to a trigger".to_owned())
}

pub(super) async fn nested(scratch: &Scratch) -> Outcome<String> {
    if scratch
        .run("SELECT CAST(value_in_use AS int) FROM sys.configurations WHERE name = N'nested triggers';")
        .await?
        == "0"
    {
        return Err(Problem::Absent("the server option `nested triggers` is off".to_owned()));
    }
    scratch.run("CREATE TABLE dbo.t_# (id int NOT NULL PRIMARY KEY); CREATE TABLE dbo.source_# (id int NOT NULL);").await?;
    scratch.run("CREATE TRIGGER dbo.r_# ON dbo.source_# AFTER INSERT AS INSERT INTO dbo.t_# SELECT id FROM inserted;").await?;
    let mut events = Events::of_new_watch(scratch, "trigger").await?;
    scratch.run("INSERT INTO dbo.source_# VALUES (7);").await?;
    same("the inserted row", &events.take(1).await?[0]["after"]["id"], &7)?;
    same("whether the watch is stale", &is_stale(scratch).await?, &false)?;

    // The triggers of a cascade's child table run first, so the watch logs this delete before the update.
    scratch
        .run("CREATE TABLE dbo.child_# (id int REFERENCES dbo.t_# (id) ON UPDATE CASCADE ON DELETE CASCADE); INSERT INTO dbo.child_# VALUES (7);")
        .await?;
    scratch.run("CREATE TRIGGER dbo.c_# ON dbo.child_# AFTER UPDATE AS DELETE FROM dbo.t_#;").await?;
    scratch.run("UPDATE dbo.t_# SET id = 8;").await?;
    let is_reversed =
        events.take(3).await?.iter().rfind(|it| it["before"]["id"] != 7).is_some_and(|it| it["op"] == "c");
    same("whether the watch is stale after a cascade", &is_stale(scratch).await?, &is_reversed)?;
    scratch.command("watch remove t_# --yes").await?;
    Ok("a change that the trigger of another table makes arrives, and reversed events are noticed".to_owned())
}
