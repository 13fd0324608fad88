//! The periodic work beside jobs: turning retries and requeued dead letters into jobs, ending conversations that
//! have nothing left, recording that the consumer lives and removing expired history. It uses pooled connections, so that no lease waits for it.

use std::time::Duration;

use super::super::reader::{Schedule, pooled_session};
use super::super::shared::Engine;
use super::lease::Leases;
use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::runtime::Instant;
use crate::client::statements::Selection;
use crate::client::statements::jobs::{
    JobSchema, MAX_ADOPTED, MAX_REMOVED, adopt_waiting_rows, note_consumer,
};

/// The shortest pause between two rounds.
const MIN_PAUSE: Duration = Duration::from_millis(10);
/// How often a consumer reports that it lives. The server records that at most every ten seconds.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);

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
            engine.log_failure(engine.sweep(sessions).await);
        }
        engine.end_due_conversations(sessions).await;
        let next = engine.next_maintenance(&engine.state(), true, now).unwrap_or(now);
        let _ = tokio::time::timeout_at(next.max(Instant::now() + MIN_PAUSE), changed).await;
    }
}

/// Moves the rows that are due in the retries and the dead letters. Returns whether any row waited there, due or not.
pub(super) async fn adopt(engine: &Engine, leases: &Leases, sessions: &SessionPool) -> Result<bool> {
    let (due, is_waiting) = engine.due_tables(sessions).await?;
    for table in due {
        let statement = adopt_waiting_rows(&engine.settings.receive_spec(), table == Selection::DueRetries);
        let results = pooled_session(sessions).await?.execute(&statement).await?;
        let moved = results.first_row().map_or(Ok(0), |row| row.get::<i32>("moved"))?;
        leases.change(|board| board.expect_rows(Instant::now()));
        if moved.unsigned_abs() == MAX_ADOPTED {
            engine.check_tables_in(Duration::ZERO);
        }
    }
    Ok(is_waiting)
}

/// Keeps the queue's row of `ssbroker.job_queues` and its history up to date. This never returns.
pub(super) async fn report(engine: &Engine, leases: &Leases, sessions: &SessionPool) {
    loop {
        let answered = leases.answered.notified();
        let schema = leases.board().schema;
        if schema < JobSchema::Settings {
            answered.await;
            continue;
        }
        let mut pause = REPORT_INTERVAL;
        let reported = async {
            let results = pooled_session(sessions)
                .await?
                .execute(&note_consumer(&engine.settings.queue, schema))
                .await?;
            if results.first_row().map_or(Ok(0), |row| row.get::<i32>("removed"))? == MAX_REMOVED {
                pause = MIN_PAUSE;
            }
            Ok(())
        };
        engine.log_failure(reported.await);
        tokio::time::sleep(pause).await;
    }
}
