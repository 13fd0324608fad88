//! The database of the simulation: one table at a time, with its watch, its writers and its consumers.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::Value;
use ssbroker_emulator::{Emulator, IdSource};
use tokio_util::task::AbortOnDropHandle;

use super::super::definition::{Backfill, Capture, Repair, Watch};
use super::super::filter::Filter;
use super::super::script::{self, Plan};
use super::super::{catalog, refresh};
use super::copy::{Row, Rule, TableCopy, consume, retry, row};
use crate::cli::exit::CliError;
use crate::client::{Broker, Table, Topology};
use crate::diagnosis::{STALE_WATCH, findings_of_watch};
use crate::testing::TestBroker;

/// The application name of the connections that run `watch` commands.
pub(super) const COMMANDS: &str = "commands";
/// The errors that a write gets when it loses a race with a migration or another writer.
const WRITERS_OWN_ERRORS: [u32; 5] = [207, 208, 1205, 2601, 2627];

/// What the writers and the migrations know about the table.
#[derive(Clone, Default)]
pub(super) struct Schema {
    pub(super) table: String,
    pub(super) id: String,
    /// The columns of the primary key; none after it was dropped.
    pub(super) key: Vec<String>,
    /// The columns that writers change. All are integers.
    pub(super) values: Vec<String>,
    /// Counts the names that were given out.
    names: usize,
}

struct SeededIds(fastrand::Rng);

impl IdSource for SeededIds {
    fn uuid(&mut self) -> uuid::Uuid {
        uuid::Builder::from_random_bytes(self.0.u128(..).to_le_bytes()).into_uuid()
    }
}

pub(super) struct World {
    pub(super) server: TestBroker,
    commands: Broker,
    pub(super) capture: Capture,
    pub(super) name: String,
    pub(super) schema: RefCell<Schema>,
    /// Whether the table was renamed or replaced after the last refresh.
    pub(super) has_moved: Cell<bool>,
    has_filter: bool,
    rule: Rule,
    copy: Arc<Mutex<TableCopy>>,
    consumers: Vec<AbortOnDropHandle<()>>,
    history: RefCell<Vec<String>>,
}

impl World {
    pub(super) async fn start(capture: Capture, rule: Rule, seed: u64) -> Self {
        let emulator = Emulator::builder().ids(SeededIds(fastrand::Rng::with_seed(!seed)));
        let server =
            TestBroker::start_with(emulator, &Topology::default(), &Table::script_of_all()).await.unwrap();
        let commands =
            Broker::connect(&format!("{};Application Name={COMMANDS}", server.connection_string()))
                .await
                .unwrap();
        Self {
            commands,
            server,
            capture,
            name: String::new(),
            schema: RefCell::default(),
            has_moved: Cell::new(false),
            has_filter: false,
            rule,
            copy: Arc::default(),
            consumers: Vec::new(),
            history: RefCell::default(),
        }
    }

    /// Creates a table and its watch, and starts two consumers. In every other pair of seeds, they fail now and then.
    pub(super) async fn begin(&mut self, seed: u64) {
        self.name = format!("w{seed}");
        self.has_moved.set(false);
        self.history = RefCell::new(vec![format!("seed {seed} with {}", self.capture.word())]);
        let (table, key) = (self.name.clone(), vec!["id".to_owned()]);
        let values = vec!["a".to_owned(), "b".to_owned()];
        self.schema = RefCell::new(Schema { table, id: "id".to_owned(), key: key.clone(), values, names: 0 });
        self.sql(&format!(
            "CREATE TABLE dbo.{0} (id int NOT NULL CONSTRAINT pk_{0} PRIMARY KEY, tenant int NOT NULL, note varchar(9) NULL,
                 stamp int NULL, shown int NULL, a int NULL, b int NULL);
             INSERT INTO dbo.{0} SELECT value, 0, 'x', 0, value % 2, 0, 0 FROM GENERATE_SERIES(0, 2);",
            self.name
        ))
        .await;
        let (rule, keys, fails) = (self.rule, [(0, key.clone())].into(), seed % 4 >= 2);
        self.copy = Arc::new(Mutex::new(TableCopy { rule, keys, next_key: key, ..TableCopy::default() }));
        self.has_filter = self.capture == Capture::Trigger && seed.is_multiple_of(3);
        let mut watch = Watch::new(self.name.clone(), "dbo".to_owned(), self.name.clone(), self.capture);
        watch.filter = self.has_filter.then(|| Filter::parse("shown = 1").unwrap());
        let shape = catalog::shape(&self.commands, &watch.quoted_table(), &self.name).await.unwrap().unwrap();
        let plan = Plan { repair: Repair::Auto, backfill: Backfill::Once, has_all_columns: true };
        self.run(&script::add(&watch, &shape.select(&watch).unwrap(), plan).unwrap()).await.unwrap();
        let consumer = |number| {
            let (queue, random) =
                (format!("ssbroker_watch.{}", self.name), fastrand::Rng::with_seed(seed + number));
            AbortOnDropHandle::new(tokio::spawn(consume(
                self.server.broker(),
                queue,
                Arc::clone(&self.copy),
                fails,
                random,
            )))
        };
        self.consumers = (0..2).map(consumer).collect();
        if fails {
            let retries = tokio::spawn(retry(self.server.broker(), Arc::clone(&self.copy)));
            self.consumers.push(AbortOnDropHandle::new(retries));
        }
    }

    /// Removes the watch and all tables.
    pub(super) async fn end(&mut self) {
        self.consumers.clear();
        self.remove(&self.name).await.unwrap();
        self.sql(
            "DECLARE @drop nvarchar(max) = N''; SELECT @drop += CONCAT(N'DROP TABLE ', name, N';') FROM sys.tables
             WHERE schema_id = SCHEMA_ID(N'dbo'); EXEC (@drop);",
        )
        .await;
    }

    pub(super) fn note(&self, step: String) {
        self.history.borrow_mut().push(step);
    }

    pub(super) fn history(&self) -> String {
        self.history.borrow().join(", ")
    }

    /// A name that the database has not seen.
    pub(super) fn new_name(&self) -> String {
        self.schema.borrow_mut().names += 1;
        format!("{}_{}", self.name, self.schema.borrow().names)
    }

    /// Runs a statement of a migration, and retries if it is a deadlock victim.
    pub(super) async fn sql(&self, sql: &str) -> Vec<crate::client::Row> {
        loop {
            match self.server.batch(sql).await {
                Err(error) if error.server_number() == Some(1205) => {}
                other => {
                    return other
                        .unwrap_or_else(|error| panic!("{}: {sql}: {error:?}", self.history()))
                        .into_rows();
                }
            }
        }
    }

    async fn run(&self, script: &str) -> Result<(), CliError> {
        crate::cli::script::run(&self.commands, "the script", script).await
    }

    /// `watch refresh`, or `watch reload`.
    pub(super) async fn refresh(&self, is_reload: bool) -> Result<(), CliError> {
        let database = catalog::database(&self.commands).await?;
        let stored = catalog::watch(&self.commands, &database, &self.name).await?.unwrap();
        let (watch, shape, _) = refresh::continued(&self.commands, &stored).await?;
        self.copy.lock().unwrap().next_key.clone_from(&self.schema.borrow().key);
        let repair = if is_reload { Repair::Force } else { Repair::Auto };
        let plan = Plan { repair, backfill: Backfill::Never, has_all_columns: true };
        self.run(&script::add(&watch, &shape.select(&watch).unwrap(), plan)?).await?;
        self.has_moved.set(false);
        Ok(())
    }

    pub(super) async fn remove(&self, name: &str) -> Result<(), CliError> {
        self.run(&script::remove(name)?).await
    }

    /// `dlq requeue --all`, in a random order.
    pub(super) async fn requeue(&self, random: &mut fastrand::Rng) {
        let mut letters = self.sql("SELECT id FROM ssbroker.dead_letters;").await;
        random.shuffle(&mut letters);
        for letter in letters {
            assert!(self.commands.dead_letters().hand_back(letter.get(0).unwrap()).await.unwrap());
        }
    }

    /// Whether the last script has found nothing to do.
    pub(super) async fn was_left_alone(&self) -> bool {
        !self.sql("SELECT 1 FROM ssbroker_internal.watches WHERE last_repair IS NULL;").await.is_empty()
    }

    /// Runs a few random writes, a moment apart.
    pub(super) async fn write_some(&self, mut random: fastrand::Rng) {
        for _ in 0..3 {
            tokio::time::sleep(Duration::from_millis(random.u64(..4))).await;
            self.write(&mut random).await;
        }
    }

    pub(super) async fn write(&self, random: &mut fastrand::Rng) {
        let Schema { table, id, values, .. } = self.schema.borrow().clone();
        let (row, other, number) = (random.u8(..5), random.u8(..5), random.u32(..1000));
        let (value, tenant) = (random.choice(&values).unwrap(), random.u8(..2));
        let change = format!("{value} = {number}, shown = {}", number % 2);
        let insert = format!("({id}, tenant, shown, {value}) VALUES ({row}, {tenant}, 1, {number})");
        let sql = match random.u8(..8) {
            0 | 1 => format!("INSERT INTO dbo.{table} {insert};"),
            2 => format!("UPDATE dbo.{table} SET {change} WHERE {id} = {row};"),
            3 => format!("UPDATE dbo.{table} SET {change};"),
            4 => format!("DELETE FROM dbo.{table} WHERE {id} = {row};"),
            5 => format!("UPDATE TOP (1) dbo.{table} SET {id} = {other} WHERE {id} = {row};"),
            6 => format!(
                "MERGE dbo.{table} AS t USING (VALUES (0)) AS s (n) ON 1 = 0 WHEN NOT MATCHED THEN INSERT {insert}
                 WHEN NOT MATCHED BY SOURCE AND t.{id} = {row} THEN DELETE;"
            ),
            _ => format!(
                "SET XACT_ABORT ON; BEGIN TRANSACTION; UPDATE dbo.{table} SET {change} WHERE {id} = {row};
                 WAITFOR DELAY '00:00:00.005'; {};",
                if random.bool() { "COMMIT" } else { "ROLLBACK" }
            ),
        };
        if let Err(error) = self.server.execute(&sql, &[]).await {
            let is_own = error.server().is_some_and(|it| {
                WRITERS_OWN_ERRORS.contains(&it.number)
                    && (it.number == 1205 || !it.procedure.contains("ssbroker"))
            });
            assert!(is_own, "{}: {sql}: {error:?}", self.history());
        }
    }

    /// Waits until the consumers have every event that the watch is going to send.
    pub(super) async fn settle(&self) {
        let name = &self.name;
        let has_changes = match self.capture {
            Capture::Trigger => "1 = 0".to_owned(),
            Capture::Tracking => format!(
                "tracked_version <> CHANGE_TRACKING_CURRENT_VERSION()
                 OR EXISTS (SELECT 1 FROM ssbroker_internal.[changes:{name}] WITH (NOLOCK))"
            ),
        };
        // One statement sees one state, and it waits for a batch that a consumer has not committed.
        let busy = format!(
            "SELECT 1 FROM ssbroker_internal.watches WHERE last_error IS NULL AND (backfill_step IS NOT NULL OR {has_changes})
             UNION ALL SELECT 1 FROM ssbroker_internal.outgoing UNION ALL SELECT 1 FROM ssbroker_watch.{name}
             UNION ALL SELECT 1 FROM ssbroker.retries;"
        );
        for _ in 0..200 {
            // The pump polls change tracking within this time.
            tokio::time::sleep(Duration::from_millis(300)).await;
            if !self.sql(&busy).await.is_empty() {
                continue;
            }
            // After an error the pump tries again, and reports the watch if that keeps failing.
            let failing = "SELECT 1 FROM ssbroker_internal.watches WHERE last_error IS NOT NULL;";
            if self.sql(failing).await.is_empty() || self.is_stale().await {
                return;
            }
        }
        panic!("{}: the events never stop", self.history());
    }

    pub(super) async fn is_stale(&self) -> bool {
        self.findings().await.iter().any(|id| STALE_WATCH.contains(id))
    }

    /// Whether the watch is stale only because of a delete after its table was renamed. The writers cause that during
    /// any later migration.
    pub(super) async fn has_deleted_after_rename(&self) -> bool {
        let reasons = self.sql("SELECT reason FROM ssbroker_internal.watch_problems;").await;
        let is_that =
            |row: &crate::client::Row| row.get::<String>(0).unwrap().contains("after its table was renamed");
        !reasons.is_empty() && reasons.iter().all(is_that)
    }

    pub(super) async fn has_dead_letters(&self) -> bool {
        self.findings().await.contains(&"dead-letters")
    }

    /// The ids of the findings that `watch list` reports.
    async fn findings(&self) -> Vec<&'static str> {
        let snapshot = self.server.look_at(&["watches", "services"]).await.unwrap();
        assert_eq!(snapshot.unread, [], "{}", self.history());
        let watch = snapshot.watches.iter().find(|watch| watch.name == self.name).unwrap();
        findings_of_watch(&snapshot, watch, watch.queue, "").iter().map(|finding| finding.id).collect()
    }

    /// How the table and the copy differ, if they do.
    pub(super) async fn difference(&self) -> Option<String> {
        let (table, filter) =
            (self.schema.borrow().table.clone(), if self.has_filter { "shown = 1" } else { "1 = 1" });
        let sql = format!(
            "SELECT (SELECT t.* FOR JSON PATH, WITHOUT_ARRAY_WRAPPER, INCLUDE_NULL_VALUES) FROM dbo.{table} AS t WHERE {filter};"
        );
        let parse = |it: &crate::client::Row| {
            row(&serde_json::from_str::<Value>(&it.get::<String>(0).unwrap()).unwrap())
        };
        let mut rows: Vec<Row> = self.sql(&sql).await.iter().map(parse).collect();
        rows.sort();
        let copy = self.copy.lock().unwrap();
        assert_eq!(copy.invented, [] as [Value; 0], "{}", self.history());
        let copied: Vec<Row> = copy
            .rows
            .values()
            .filter_map(|(_, row)| row.clone())
            .collect::<BTreeSet<_>>()
            .into_iter()
            .collect();
        (rows != copied)
            .then(|| format!("the table has {rows:?} and the copy {copied:?}, after {:?}", copy.applied))
    }
}
