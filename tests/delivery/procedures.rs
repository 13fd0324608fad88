//! A user's own SQL never costs other work.
//!
//! Two replicas with small pools make calls in every way that runs a user's SQL. Each call stores a row and most send a
//! message. Some also run a badly behaved procedure, directly or from a trigger, and may ignore its error. The run checks:
//!
//! 1. Whatever returned Ok is stored once, and every well-behaved call returns Ok.
//! 2. A message is handled once or is a dead letter.
//! 3. No call sees another's session state, except among the deferred statements of one batch.
//! 4. No transaction or session lock is left.

use std::time::Duration;

use fastrand::Rng;
use futures_util::future::join_all;
use serde::{Deserialize, Serialize};
use ssbroker::client::{PoisonAction, PoisonPolicy, Table};
use ssbroker::{Broker, Delivery, HandlerResult, Sender, with_state};
use tokio_util::task::AbortOnDropHandle;

use super::runtime::on_virtual_time;
use super::seeds::Selection;
use crate::support::{Embedded, Link, poll};

const PROCEDURES: [&str; 16] = [
    "BEGIN TRANSACTION;",
    "BEGIN TRANSACTION; THROW 50001, N'out of stock', 1;",
    "IF @@TRANCOUNT > 0 COMMIT;",
    "IF @@TRANCOUNT > 0 BEGIN COMMIT; BEGIN TRANSACTION; END",
    "WHILE @@TRANCOUNT > 0 COMMIT; THROW 50001, N'too late', 1;",
    "IF @@TRANCOUNT > 0 ROLLBACK;",
    "IF @@TRANCOUNT > 0 BEGIN ROLLBACK; BEGIN TRANSACTION; END",
    "SET XACT_ABORT ON; BEGIN TRY SELECT 1 / 0; END TRY BEGIN CATCH PRINT 'hidden'; END CATCH",
    "RAISERROR(N'first', 16, 1); BEGIN TRANSACTION; RAISERROR(N'second', 16, 1);",
    "SELECT 1 AS n; BEGIN TRANSACTION; SELECT 1 / 0;",
    "BEGIN TRANSACTION; WAITFOR DELAY '01:00:00';",
    "SET IMPLICIT_TRANSACTIONS ON; INSERT INTO dbo.Other VALUES (1);",
    "SET NOCOUNT, XACT_ABORT ON; SET LOCK_TIMEOUT 0; SET TRANSACTION ISOLATION LEVEL READ UNCOMMITTED;",
    "EXEC sp_set_session_context N'tenant', 7, @read_only = 1; SET CONTEXT_INFO 0x07;",
    "EXEC sp_getapplock N'mine', N'Shared', N'Session';",
    "EXECUTE AS USER = 'stranger';",
];

const OBJECTS: &str = "
    CREATE USER stranger WITHOUT LOGIN;
    CREATE TABLE dbo.Done (id int NOT NULL, state nvarchar(200) NOT NULL);
    CREATE TABLE dbo.Other (n int);
    CREATE TABLE dbo.Triggered (n int);";

/// What a call can see of its session, and the value on a new one.
const STATE: &str = "CONCAT(USER_NAME(), '/', @@LOCK_TIMEOUT, '/', CAST(SESSION_CONTEXT(N'tenant') AS int), '/',
    DATALENGTH(CONTEXT_INFO()), '/', APPLOCK_MODE('public', N'mine', 'Session'), '/', @@OPTIONS & (2 | 512 | 16384), '/',
    (SELECT transaction_isolation_level FROM sys.dm_exec_sessions WHERE session_id = @@SPID))";
const CLEAN: &str = "dbo/-1///NoLock/0/2";

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
enum Way {
    Execute,
    Batch,
    Transaction,
    /// A transaction without a message, which commits in another way.
    RowsOnly,
    Ordered,
    /// Ordered handlers that share a transaction.
    Shared,
    Job,
}

const WAYS: [Way; 7] =
    [Way::Execute, Way::Batch, Way::Transaction, Way::RowsOnly, Way::Ordered, Way::Shared, Way::Job];
const HANDLERS: [Way; 3] = [Way::Ordered, Way::Shared, Way::Job];

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Call {
    id: i32,
    way: Way,
    /// The statement that runs the procedure.
    misbehaviour: Option<String>,
    ignores_error: bool,
    /// Whether a handler defers its statements.
    is_deferred: bool,
}

impl Call {
    /// Deferred statements travel with the commit only if no message does.
    fn sends(&self) -> bool {
        self.way != Way::RowsOnly && (!self.is_deferred || self.id % 4 == 0)
    }

    async fn run_in(&self, delivery: &Delivery, sql: &str) -> HandlerResult {
        if self.is_deferred {
            delivery.execute_deferred(sql, &[]).await
        } else {
            delivery.execute(sql, &[]).await.map(drop)
        }
    }

    fn store(&self) -> String {
        format!("INSERT INTO dbo.Done SELECT {}, {STATE};", self.id)
    }

    async fn make(&self, broker: &Broker) -> ssbroker::Result<()> {
        let sent = broker.sender("Web", "Sent");
        let both = format!("{} {}", self.store(), self.misbehaviour.as_deref().unwrap_or_default());
        match self.way {
            Way::Execute => drop(broker.execute(&both, &[]).await?),
            Way::Batch => drop(broker.batch(&both).await?),
            Way::Transaction | Way::RowsOnly => return self.commit(broker, &sent).await,
            Way::Ordered | Way::Shared | Way::Job => {
                let sender = broker.sender("Web", format!("{:?}", self.way)).key(self.id % 2);
                return sender.send("DEFAULT", serde_json::to_string(self).unwrap()).await;
            }
        }
        sent.send("DEFAULT", self.id.to_string()).await
    }

    async fn commit(&self, broker: &Broker, sent: &Sender) -> ssbroker::Result<()> {
        let mut tx = broker.begin().await?;
        tx.execute(self.store(), &[]).await?;
        if let Some(sql) = &self.misbehaviour {
            let result = tx.execute(sql, &[]).await;
            if !self.ignores_error {
                result?;
            }
        }
        if self.way == Way::Transaction {
            tx.send(sent, "DEFAULT", self.id.to_string()).await?;
        }
        tx.commit().await
    }
}

async fn handle(delivery: Delivery, sent: Sender) -> HandlerResult {
    let call: Call = serde_json::from_str(&delivery.message().body.to_text()?).unwrap();
    call.run_in(&delivery, &call.store()).await?;
    if let Some(sql) = &call.misbehaviour {
        let result = call.run_in(&delivery, sql).await;
        if !call.ignores_error {
            result?;
        }
    }
    if call.sends() {
        delivery.send_to(&sent, "DEFAULT", call.id.to_string()).await?;
    }
    Ok(())
}

/// Every way misbehaves in all four forms, among twice as many good calls.
fn plan(seed: u64) -> Vec<Call> {
    let mut calls = Vec::new();
    let ways = WAYS.map(|way| (way, false)).into_iter().chain(HANDLERS.map(|way| (way, true)));
    for (way, is_deferred) in ways {
        for sql in
            [Some("EXEC dbo.Bad"), Some("INSERT INTO dbo.Triggered VALUES (1)"), None, None, None, None]
        {
            for ignores_error in [false, true] {
                calls.push(Call {
                    id: calls.len() as i32,
                    way,
                    misbehaviour: sql.map(str::to_owned),
                    ignores_error,
                    is_deferred,
                });
            }
        }
    }
    Rng::with_seed(seed).shuffle(&mut calls);
    calls
}

async fn create_objects(admin: &Broker, procedure: &str) {
    admin.batch(OBJECTS).await.unwrap();
    for name in ["Web", "Sent", "Ordered", "Shared", "Job"] {
        let queue = format!("CREATE QUEUE dbo.[{name}] WITH POISON_MESSAGE_HANDLING (STATUS = OFF);");
        admin
            .batch(&format!("{queue} CREATE SERVICE [{name}] ON QUEUE dbo.[{name}] ([DEFAULT]);"))
            .await
            .unwrap();
    }
    admin.batch(&format!("CREATE PROCEDURE dbo.Bad AS {procedure}")).await.unwrap();
    admin
        .batch(&format!("CREATE TRIGGER dbo.Worse ON dbo.Triggered AFTER INSERT AS {procedure}"))
        .await
        .unwrap();
    admin.ensure_tables(&[Table::DeadLetters, Table::WorkItems]).await.unwrap().into_result().unwrap();
}

async fn audit(admin: &Broker, outcomes: &[(&Call, ssbroker::Result<()>)]) -> Result<(), String> {
    let query = async |sql: &str| admin.execute(sql, &[]).await.unwrap();
    let rows: Vec<(i32, String)> =
        query("SELECT id, state FROM dbo.Done WITH (READPAST)").await.deserialize().unwrap();
    let sent =
        query("SELECT CAST(CAST(message_body AS varchar(9)) AS int) FROM dbo.Sent WITH (NOLOCK)").await;
    let sent: Vec<i32> = sent.deserialize().unwrap();
    let letters =
        query("SELECT CAST(message_body AS varchar(200)), attempts, reason FROM ssbroker.dead_letters").await;
    let letters: Vec<(String, i32, String)> = letters.deserialize().unwrap();
    let shares_session =
        |id| outcomes.iter().any(|(call, _)| call.id == id && call.is_deferred && call.way == Way::Shared);
    if let Some((id, state)) = rows.iter().find(|(id, state)| state != CLEAN && !shares_session(*id)) {
        return Err(format!("call {id} saw the state {state}"));
    }
    for (call, outcome) in outcomes {
        let body = serde_json::to_string(call).unwrap();
        let letter = letters.iter().find(|(dead, ..)| *dead == body);
        let stored = rows.iter().filter(|(id, _)| *id == call.id).count();
        let messages = sent.iter().filter(|id| **id == call.id).count();
        let is_right = match letter {
            // It was received, but not yet handled, when a procedure committed the transaction that it shared.
            Some((_, 0, _)) => call.way == Way::Shared && stored + messages == 0,
            None if outcome.is_ok() => stored == 1 && messages == usize::from(call.sends()),
            _ => call.misbehaviour.is_some() && stored <= 1 && messages == 0,
        };
        if !is_right {
            return Err(format!(
                "{call:?}: {outcome:?}, {stored} rows, {messages} messages, dead letter {letter:?}"
            ));
        }
    }
    let is_free = query("SELECT CAST(APPLOCK_TEST('public', N'mine', 'Exclusive', 'Session') AS int)").await;
    if is_free.deserialize::<i32>().unwrap() != [1] {
        return Err("a session lock is still held".to_owned());
    }
    let scan =
        "SET LOCK_TIMEOUT 0; SELECT id FROM dbo.Done; SELECT n FROM dbo.Other; SELECT n FROM dbo.Triggered";
    admin.execute(scan, &[]).await.map(drop).map_err(|error| format!("a transaction is still open: {error}"))
}

async fn play(seed: u64, procedure: &str, server: Embedded) -> Result<(), String> {
    let admin = server.create_database("Shop").await;
    create_objects(&admin, procedure).await;
    let link = Link::to(&server.emulator).await;
    link.delay(1..=3, seed);
    let connection = link.route(&server.emulator.connection_string("Shop"));
    let mut replicas = Vec::new();
    for is_direct in [true, false] {
        let keywords =
            format!("Encrypt=danger_plaintext;Max Pool Size=3;Command Timeout=2;Direct Requests={is_direct}");
        replicas.push(crate::support::sharing(
            Broker::connect(&format!("{connection};{keywords}")).await.unwrap(),
            &["Sent", "Ordered", "Shared", "Job"],
        ));
    }
    let calls = plan(seed);
    let callers = calls.chunks(calls.len() / 4).zip(replicas.iter().cycle()).map(async |(calls, broker)| {
        let mut outcomes = Vec::new();
        for call in calls {
            outcomes.push((call, call.make(broker).await));
        }
        outcomes
    });
    let outcomes = join_all(callers).await.concat();
    // The workers start on a backlog, so that their batches have several messages.
    let mut workers = Vec::new();
    for broker in &replicas {
        for way in HANDLERS {
            let worker = broker
                .worker(format!("dbo.{way:?}"), with_state(broker.sender("Web", "Sent"), handle))
                .statement_timeout(Duration::from_secs(2))
                .poison(PoisonPolicy::new(2, PoisonAction::Park).with_retry_delay(Duration::from_millis(10)));
            let worker = match way {
                Way::Shared => worker.max_messages(10),
                Way::Job => worker.jobs(2),
                _ => worker,
            };
            workers.push(AbortOnDropHandle::new(tokio::spawn(worker.run_forever())));
        }
    }
    let check = || async {
        tokio::time::sleep(Duration::from_secs(1)).await;
        audit(&admin, &outcomes).await
    };
    poll(Duration::from_secs(60), check).await?;
    if workers.iter().any(AbortOnDropHandle::is_finished) {
        return Err("a worker has stopped".to_owned());
    }
    Ok(())
}

fn simulate(seeds: std::ops::Range<u64>) {
    let selection = Selection::from_environment(seeds);
    let start = std::time::Instant::now();
    let mut failures = Vec::new();
    for seed in (0..).map_while(|played| selection.seed(played, start.elapsed())) {
        let procedure = PROCEDURES[seed as usize % PROCEDURES.len()];
        if let Err(violation) = on_virtual_time(seed, async |server| play(seed, procedure, server).await) {
            failures.push(format!("SSBROKER_SIM_SEED={seed}, {procedure}\n    {violation}"));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

#[test]
fn a_badly_behaved_procedure_costs_no_other_work() {
    simulate(0..2);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_of_badly_behaved_procedures_cost_no_other_work() {
    simulate(2..16);
}

#[test]
#[ignore = "slow"]
fn further_seeds_of_badly_behaved_procedures_cost_no_other_work() {
    simulate(16..96);
}
