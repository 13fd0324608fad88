//! The task that takes, extends and ends the leases of one consumer, on a connection that no handler uses.
//!
//! It never waits at the server. A second connection waits for the queue to have a message, without receiving it. So a
//! request takes exactly as many jobs as can run at that moment, and a shutdown has no RECEIVE to cancel.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::task::AbortOnDropHandle;
use tracing::Instrument as _;
use uuid::Uuid;

use super::super::settings::Leasing;
use super::super::shared::Engine;
use super::super::stats::count;
use super::board::{Answer, LeasedRow, Request, Terms, Wanted};
use super::lease::{Leases, Notice};
use super::transaction::Connections;
use super::{maintenance, requesters};
use crate::client::connect::SessionPool;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::receive::{DEFAULT_WAIT, ReceiverConnection};
use crate::client::runtime::{Instant, random_fraction, random_uuid};
use crate::client::statements::jobs::{self, Change, Claim, ItemOrder, Take};
use crate::client::telemetry;
use crate::client::values::{Backoff, Message, Results, Row};

/// The length of a job's lease. The heartbeat comes three times as often.
const JOB_LEASE: Duration = Duration::from_secs(30);
/// How often the table is checked for jobs that other replicas have released, and for the items of a long worker.
const JOB_POLL: Duration = Duration::from_secs(1);
const ITEM_POLL: Duration = Duration::from_secs(5);
/// The timeout of a request that returns message bodies.
const TAKE_TIMEOUT: Duration = Duration::from_secs(60);

/// The dispatcher of an engine. Its task ends when the last reader drops it.
pub(in super::super) struct Dispatcher {
    pub(super) leases: Arc<Leases>,
    pub(super) connections: Arc<Connections>,
    _task: AbortOnDropHandle<()>,
}

impl Dispatcher {
    /// Returns the engine's dispatcher, and starts one if there is none. Makes one attempt to connect.
    pub(super) async fn of(engine: &Arc<Engine>, sessions: &SessionPool) -> Result<Arc<Self>> {
        let mut running = engine.dispatcher.lock().await;
        if let Some(dispatcher) = running.upgrade() {
            return Ok(dispatcher);
        }
        let terms = match engine.settings.leasing {
            Some(Leasing::InOrder(span)) => {
                Terms { span, poll: ITEM_POLL, receives: false, attempts_in_advance: 1 }
            }
            _ => Terms { span: JOB_LEASE, poll: JOB_POLL, receives: true, attempts_in_advance: 0 },
        };
        let connection = ReceiverConnection::to_queue(sessions, &engine.queue).await?;
        if terms.receives {
            // The health of a long worker is that of the reader that stores its messages.
            engine.state().connections.add(connection.connectivity());
        }
        let leases = Arc::new(Leases::new(terms));
        let connections = Arc::new(Connections::new(sessions, engine.settings.statement_timeout));
        let exchanges = Exchanges {
            engine: Arc::clone(engine),
            leases: Arc::clone(&leases),
            connection,
            terms,
            unanswered: None,
            avoids_requesters: false,
        };
        let task = tokio::spawn(run(exchanges, sessions.clone(), Arc::clone(&connections)));
        let dispatcher = Arc::new(Self { leases, connections, _task: AbortOnDropHandle::new(task) });
        *running = Arc::downgrade(&dispatcher);
        Ok(dispatcher)
    }
}

async fn run(mut exchanges: Exchanges, sessions: SessionPool, connections: Arc<Connections>) {
    let (engine, leases) = (Arc::clone(&exchanges.engine), Arc::clone(&exchanges.leases));
    if !exchanges.terms.receives {
        return exchanges.run().await;
    }
    tokio::join!(
        biased;
        exchanges.run(),
        watch_queue(&engine, &leases, &sessions),
        maintenance::run(&engine, &leases, &sessions),
        connections.end_idle_transactions()
    );
}

/// Notifies the board when the queue has a message. After an error it does so too, and the next take reports the cause.
async fn watch_queue(engine: &Engine, leases: &Leases, sessions: &SessionPool) {
    let (mut connection, mut failures) = (None, 0);
    loop {
        let answered = leases.answered.notified();
        if !leases.board().awaits_messages() {
            answered.await;
            continue;
        }
        let waited = async {
            let mut session = match connection.take() {
                Some(session) => session,
                None => sessions.dedicated().await?,
            };
            session.set_request_timeout(Some(2 * DEFAULT_WAIT));
            let results = session.batch(&jobs::wait_for_messages(&engine.settings.queue, DEFAULT_WAIT)).await;
            connection = Some(session).filter(|session| session.is_clean());
            results?.first_row().map_or(Ok(0), |row| row.get::<i32>("is_ready"))
        };
        let waited = waited.await;
        if !matches!(waited, Ok(0)) {
            leases.change(|board| board.expect_messages(Instant::now()));
        }
        failures = if waited.is_ok() { 0 } else { failures + 1 };
        if let Err(error) = waited {
            tracing::debug!(queue = &*engine.queue, %error, "waiting for messages failed and is repeated");
            tokio::time::sleep(Backoff::reconnect().delay(failures, random_fraction())).await;
        }
    }
}

/// The connection that manages the leases, and its state.
struct Exchanges {
    engine: Arc<Engine>,
    leases: Arc<Leases>,
    connection: ReceiverConnection,
    terms: Terms,
    /// The lease of a take whose response was lost.
    unanswered: Option<Uuid>,
    /// Whether messages are received by the name of their group, because the queue has replies to a requester.
    avoids_requesters: bool,
}

impl Exchanges {
    async fn run(&mut self) {
        let (engine, leases) = (Arc::clone(&self.engine), Arc::clone(&self.leases));
        loop {
            let changed = engine.changed.notified();
            match self.plan(Instant::now()) {
                Ok((request, order)) => self.send(request, order).await,
                Err(next_check) => {
                    tokio::select! {
                        biased;
                        () = leases.has_work.notified() => {}
                        () = changed => {}
                        () = tokio::time::sleep_until(next_check) => {}
                    }
                    // Handlers that have finished at the same moment share the request.
                    tokio::task::yield_now().await;
                }
            }
        }
    }

    /// Returns the request to send now, or `Err` with the time of the next check.
    fn plan(&self, now: Instant) -> Result<(Request<Notice>, ItemOrder), Instant> {
        let (mut state, mut board) = (self.engine.state(), self.leases.board());
        if std::mem::take(&mut state.has_new_rows) {
            board.expect_rows(now);
        }
        let mut count = board.demand(self.terms.receives && !state.slowdown.is_active(now), now);
        let (mut order, mut next_check) = (ItemOrder::Oldest, now + self.terms.span);
        if count > 0 && !self.terms.receives {
            // A paused long worker probes with one item at a time.
            count = if state.outage.is_paused() { 1 } else { count };
            match state.admit_work_item(now) {
                Ok(admitted) => order = admitted,
                Err(until) => (count, next_check) = (0, until),
            }
        }
        let request = board.begin(count, now).map(|request| (request, order));
        request.ok_or_else(|| board.next_check(now).map_or(next_check, |due| due.min(next_check)))
    }

    async fn send(&mut self, request: Request<Notice>, order: ItemOrder) {
        match self.exchange(&request, order).await {
            Ok(answer) => self.succeed(request, answer),
            Err(error) => {
                let error = self.recover(error).await;
                self.leases.board().fail(Some(request), error, random_fraction(), Instant::now());
            }
        }
        self.leases.answered.notify_waiters();
    }

    async fn exchange(&mut self, request: &Request<Notice>, order: ItemOrder) -> Result<Answer> {
        let (queue, terms) = (&self.engine.settings.queue, self.terms);
        let session = self.connection.connected().await?;
        // A connection that has gone silent must be replaced before the leases run out.
        session.set_request_timeout(Some(if request.take.is_some() { TAKE_TIMEOUT } else { terms.span / 3 }));
        if let Some(lease) = self.unanswered {
            session.execute(&jobs::release_all(queue, lease, -terms.attempts_in_advance)).await?;
            self.unanswered = None;
        }
        let mut take = None;
        if let Some(Wanted { count, has_rows, rows_first, takes_suspect, has_messages }) = request.take {
            let mut groups = None;
            if self.avoids_requesters && has_messages {
                groups = requesters::other_groups(&self.engine, session, count).await?;
                self.avoids_requesters = groups.is_some();
            }
            let claim = match terms.receives {
                true => Claim::Jobs { has_rows, rows_first, takes_suspect, has_messages, groups },
                false => Claim::InOrder(order),
            };
            let horizon = if has_rows { terms.poll } else { Duration::ZERO };
            take = Some(Take { lease: random_uuid(), count, claim, horizon });
        }
        let statement = jobs::exchange(queue, (terms.span, terms.receives), &request.changes, take.as_ref());
        let lease = take.map(|take| take.lease);
        let span = lease.map_or_else(tracing::Span::none, |_| telemetry::receive_span(&self.engine.queue));
        self.unanswered = lease;
        let results = session.execute_directly(&statement).instrument(span.clone()).await?.into_results()?;
        let mut answer = read_answer(results, lease.unwrap_or_default())?;
        span.record("messages", answer.rows.len());
        self.unanswered = None;
        self.avoids_requesters |= answer.meets_requester;
        answer.meets_requester = self.avoids_requesters;
        Ok(answer)
    }

    fn succeed(&self, request: Request<Notice>, answer: Answer) {
        let engine = &self.engine;
        if self.terms.receives && !answer.rows.is_empty() {
            telemetry::received(&engine.queue, answer.rows.iter().filter(|row| !row.waits).count());
        }
        if request.changes.iter().any(|(_, change)| *change == Change::Delete) {
            count(&engine.counters.batches);
        }
        if request.take.is_some() && self.terms.receives {
            engine.note_readable();
        }
        let (notices, lost) = self.leases.board().succeed(request, answer, Instant::now());
        notices.into_iter().for_each(|(notice, is_made)| notice(is_made));
        if !lost.is_empty() {
            self.leases.lost.notify_waiters();
        }
    }

    /// Rolls back any open transaction, or closes the connection if that fails. Returns the error unless it is a lost
    /// connection or a timeout, which the readers do not need to see.
    async fn recover(&mut self, error: Error) -> Option<Error> {
        let Some(session) = self.connection.session() else { return Some(error) };
        if !session.is_clean() || session.rollback_if_open().await.is_err() {
            self.connection.lose(&error);
        }
        let is_lost = error.is_connection_lost() || error.kind() == ErrorKind::Timeout;
        (!is_lost).then(|| error.during(format_args!("receiving from {}", self.engine.queue)))
    }
}

fn read_answer(results: Results, lease: Uuid) -> Result<Answer> {
    let mut answer = Answer::default();
    for row in results.into_rows() {
        match row.columns().first().map(String::as_str) {
            Some("missed") => {
                _ = answer.missed.insert(number(&row, "missed")? as usize, flag(&row, "is_held")?)
            }
            Some("id") => answer.rows.push(LeasedRow {
                key: (row.get("id")?, lease),
                attempts: number(&row, "attempts")?,
                last_reason: row.get("last_reason")?,
                lost_leases: number(&row, "lost_leases")?,
                stored_for: span(&row, "stored_for")?.unwrap_or_default(),
                failing_for: span(&row, "failing_for")?.unwrap_or_default(),
                waits: flag(&row, "waits")?,
                message: Message::from_row(row)?,
            }),
            _ => {
                (answer.has_rows, answer.wait) = (flag(&row, "has_rows")?, span(&row, "wait")?);
                answer.has_messages = flag(&row, "has_messages")?;
                answer.meets_requester = flag(&row, "meets_requester")?;
            }
        }
    }
    Ok(answer)
}

fn number(row: &Row, column: &'static str) -> Result<u32> {
    Ok(row.get::<i32>(column)?.max(0).unsigned_abs())
}

fn flag(row: &Row, column: &'static str) -> Result<bool> {
    Ok(number(row, column)? > 0)
}

fn span(row: &Row, column: &'static str) -> Result<Option<Duration>> {
    Ok(row.get::<Option<i64>>(column)?.map(|millis| Duration::from_millis(millis.max(0).unsigned_abs())))
}
