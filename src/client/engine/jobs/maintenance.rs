//! The periodic work beside jobs: turning retries and requeued dead letters into jobs, ending conversations that
//! have nothing left, recording that the consumer lives and removing expired history. It uses pooled connections, so
//! that no lease waits for it. While the queue is idle, `watcher.rs` runs the frequent checks in its own requests.

use std::time::Duration;

use super::super::reader::{Schedule, pooled_session};
use super::super::shared::Engine;
use super::lease::Leases;
use crate::client::connect::SessionPool;
use crate::client::error::{Error, Result};
use crate::client::runtime::Instant;
use crate::client::statements::jobs::{
    JobSchema, MAX_ADOPTED, MAX_REMOVED, adopt_waiting_rows, note_consumer,
};
use crate::client::statements::{Selection, Statement};
use crate::client::values::Results;

/// The shortest pause between two rounds.
const MIN_PAUSE: Duration = Duration::from_millis(10);
/// How often a consumer reports that it lives. The server records that at most every ten seconds.
pub(super) const REPORT_INTERVAL: Duration = Duration::from_secs(10);
/// How long a statement waits for a lock on a pooled connection, and then on a connection for takes.
const POOLED_LOCK_TIMEOUT: Duration = Duration::from_millis(100);
const LOCK_TIMEOUT: Duration = Duration::from_secs(2);

/// When the consumer has to report next. The task that is reporting holds the lock.
pub(super) type NextReport = tokio::sync::Mutex<Instant>;

/// Does each task when it is due. This never returns.
pub(super) async fn run(engine: &Engine, leases: &Leases, sessions: &SessionPool) {
    engine.state().schedule = Schedule::default();
    loop {
        let changed = engine.changed.notified();
        let now = Instant::now();
        if engine.is_table_check_due(now) {
            engine.log_failure(adopt(engine, leases, sessions).await.map(drop));
        }
        // The search reads all endpoints, so a busy consumer skips it.
        if engine.is_sweep_due(now) && leases.board().is_exhausted(now) {
            engine.log_failure(engine.sweep_if_rested(sessions).await);
        }
        engine.end_due_conversations(sessions).await;
        let next = engine.next_maintenance(&engine.state(), true, now).unwrap_or(now);
        let _ = tokio::time::timeout_at(next.max(Instant::now() + MIN_PAUSE), changed).await;
    }
}

/// Moves the rows that are due in the retries and the dead letters. Returns whether any row waited there, due or not.
pub(super) async fn adopt(engine: &Engine, leases: &Leases, sessions: &SessionPool) -> Result<bool> {
    let checked = execute(sessions, engine.table_check()).await?;
    let (due, is_waiting) = engine.due_tables(checked.first_row())?;
    for table in due {
        let statement = adopt_waiting_rows(&engine.settings.receive_spec(), table == Selection::DueRetries);
        let results = execute(sessions, statement).await?;
        let moved = results.first_row().map_or(Ok(0), |row| row.get::<i32>("moved"))?;
        leases.change(|board| board.expect_rows(Instant::now()));
        if moved.unsigned_abs() == MAX_ADOPTED {
            engine.check_tables_in(Duration::ZERO);
        }
    }
    Ok(is_waiting)
}

/// Keeps the queue's row of `ssbroker.job_queues` and its history up to date. This never returns.
pub(super) async fn report(engine: &Engine, leases: &Leases, sessions: &SessionPool, next: &NextReport) {
    loop {
        let answered = leases.answered.notified();
        let schema = leases.board().schema;
        if schema < JobSchema::Settings {
            answered.await;
            continue;
        }

        let mut next = next.lock().await;
        if *next <= Instant::now() {
            let removed = execute(sessions, note_consumer(&engine.settings.queue, schema, MAX_REMOVED))
                .await
                .and_then(|results| results.first_row().map_or(Ok(0), |row| row.get::<i32>("removed")));
            let pause = if matches!(removed, Ok(MAX_REMOVED)) { MIN_PAUSE } else { REPORT_INTERVAL };
            *next = Instant::now() + pause;
            engine.log_failure(removed.map(drop));
        }
        let due = *next;
        drop(next);
        tokio::time::sleep_until(due).await;
    }
}

/// A statement that meets a lock is repeated outside the pool, which a few locked queues would otherwise fill.
async fn execute(sessions: &SessionPool, statement: Statement<'static>) -> Result<Results> {
    let statement = statement.with_lock_timeout(POOLED_LOCK_TIMEOUT);
    let results = pooled_session(sessions).await?.execute(&statement).await;
    if !results.as_ref().is_err_and(Error::is_lock_timeout) {
        return results;
    }
    sessions.for_jobs().execute(&statement.with_lock_timeout(LOCK_TIMEOUT)).await
}
