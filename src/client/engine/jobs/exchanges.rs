//! Takes and ends the leases of one consumer, on a connection that no handler uses. A consumer of jobs borrows it for
//! each request, and keeps it only while its requests fail.
//!
//! A request does not wait for messages, and waits at most two seconds for a lock. So it takes exactly as many jobs as
//! can run at that moment, and a shutdown has no RECEIVE to cancel.

use std::sync::Arc;
use std::time::Duration;

use tracing::Instrument as _;
use uuid::Uuid;

use super::super::failure::NextItem;
use super::super::shared::Engine;
use super::super::stats::count;
use super::answer::{flag, read_answer, read_schema};
use super::board::{Answer, HORIZON, Purpose, Request, Terms, Wanted};
use super::lease::{Leases, Notice};
use super::requesters;
use crate::client::connect::JobSessions;
use crate::client::error::{Error, Result, server_codes};
use crate::client::receive::ReceiverConnection;
use crate::client::runtime::{Instant, process_id, random_fraction, random_uuid};
use crate::client::statements::jobs::{self, Change, Claim, ItemOrder, JobSchema, Rows, Take};
use crate::client::telemetry;

/// A connection is replaced if it is silent for a third of the lease, but at least this long, which exceeds the wait
/// for a lock.
const MIN_SILENCE: Duration = Duration::from_secs(5);

enum Plan {
    Send(Request<Notice>, ItemOrder),
    WaitUntil(Instant),
}

pub(super) struct Exchanges {
    engine: Arc<Engine>,
    leases: Arc<Leases>,
    connection: ReceiverConnection,
    /// `None` for a long worker, which keeps its connection.
    shared: Option<Arc<JobSessions>>,
    terms: Terms,
    /// `None` until the session is prepared, at the start and after an error.
    rows: Option<Rows>,
    /// The lease of a take whose response was lost.
    unanswered: Option<Uuid>,
    /// Whether the last error was a lock timeout.
    was_blocked: bool,
    /// Whether messages are received by the name of their group, because the queue has replies to a requester.
    avoids_requesters: bool,
}

impl Exchanges {
    pub(super) fn new(
        engine: &Arc<Engine>,
        leases: &Arc<Leases>,
        connection: ReceiverConnection,
        shared: &Arc<JobSessions>,
    ) -> Self {
        let terms = leases.board().terms;
        Self {
            engine: Arc::clone(engine),
            leases: Arc::clone(leases),
            connection,
            shared: terms.are_jobs.then(|| Arc::clone(shared)),
            terms,
            rows: None,
            unanswered: None,
            was_blocked: false,
            avoids_requesters: false,
        }
    }

    /// Sends the requests that the board asks for. This never returns.
    pub(super) async fn run(mut self) {
        let engine = Arc::clone(&self.engine);
        let leases = Arc::clone(&self.leases);
        loop {
            let changed = engine.changed.notified();
            match self.plan(Instant::now()) {
                Plan::Send(request, order) => self.send(request, order).await,
                Plan::WaitUntil(next_check) => {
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

    fn plan(&self, now: Instant) -> Plan {
        let mut state = self.engine.state();
        let mut board = self.leases.board();
        if std::mem::take(&mut state.has_new_rows) {
            board.expect_rows(now);
        }

        let is_slowed_down = state.failures.slows_retries(now);
        board.pace_retries(is_slowed_down, now);
        let mut count = board.demand(self.terms.are_jobs && !is_slowed_down, now);
        let mut order = ItemOrder::Oldest;
        let mut next_check = now + self.terms.span;

        if count > 0 && !self.terms.are_jobs {
            // A paused long worker probes with one item at a time.
            if state.failures.is_paused() {
                count = 1;
            }
            match state.failures.admit_work_item(now) {
                NextItem::Take(admitted) => order = admitted,
                NextItem::NotBefore(until) => {
                    count = 0;
                    next_check = until;
                }
            }
        }

        match board.begin(count, now) {
            Some(request) => Plan::Send(request, order),
            None => Plan::WaitUntil(board.next_check(now).map_or(next_check, |due| due.min(next_check))),
        }
    }

    async fn send(&mut self, request: Request<Notice>, order: ItemOrder) {
        match self.exchange(&request, order).await {
            Ok(answer) => self.succeed(request, answer),
            Err(error) => {
                let error = self.recover(error).await;
                self.leases.board().fail(request, error, random_fraction(), Instant::now());
            }
        }

        // Other queues rely on the lock timeout of a prepared session.
        if let Some(shared) = &self.shared
            && self.rows.is_some()
            && let Some(loan) = self.connection.detach()
        {
            shared.give_back(loan);
        }
        self.leases.answered.notify_waiters();
    }

    /// Borrows a shared connection if the consumer has none. If that fails, `prepare` keeps trying to connect.
    async fn borrow_connection(&mut self) -> Result<()> {
        let lost_wait = self.leases.board().lost_wait.take();
        let Some(shared) = &self.shared else { return Ok(()) };
        if self.connection.session().is_some() {
            return Ok(());
        }

        if let Some(error) = lost_wait {
            count(&self.engine.counters.troubles);
            self.connection.lose(&error);
        }
        if !self.connection.seeks_primary() {
            match shared.lend().await {
                Ok((session, instance)) => return self.connection.attach(session, instance),
                Err(error) => self.connection.lose(&error),
            }
        }
        self.rows = None;
        Ok(())
    }

    /// Connects if necessary, and finds out which objects the consumer can use.
    async fn prepare(&mut self) -> Result<Rows> {
        self.borrow_connection().await?;
        let session = self.connection.connected().await?;
        session.set_silence_timeout((self.terms.span / 3).max(MIN_SILENCE));
        let rows = match self.rows {
            Some(Rows::Items) => Rows::Items,
            // A wait for messages may have noticed a new table or permission.
            Some(Rows::Jobs(_)) => Rows::Jobs(self.leases.board().schema),
            None => {
                let results = session.batch(&jobs::prepare_for_takes()).await?;
                let schema = results.first_row().map_or(Ok(None), read_schema)?.unwrap_or_default();
                if self.terms.are_jobs {
                    self.engine.state().has_finish_job =
                        results.first_row().map_or(Ok(false), |row| flag(row, "has_finish_job"))?;
                    note_schema(&self.engine, &self.leases, schema)
                } else {
                    Rows::Items
                }
            }
        };
        self.rows = Some(rows);
        Ok(rows)
    }

    async fn exchange(&mut self, request: &Request<Notice>, order: ItemOrder) -> Result<Answer> {
        let rows = self.prepare().await?;
        let queue = &self.engine.settings.queue;
        let terms = self.terms;
        let session = self.connection.connected().await?;

        // Freeing the rows of a failed take may wait for the same lock, which must not hold up finished jobs.
        if let Some(lease) = self.unanswered
            && !(self.was_blocked && request.purpose == Purpose::End)
        {
            session.execute(&jobs::release_unanswered(queue, lease, rows)).await?;
            self.unanswered = None;
        }

        let mut take = None;
        if let Purpose::Take(Wanted { count, has_rows, is_turn_of_rows, suspects, has_messages }) =
            request.purpose
        {
            let mut groups = None;
            if self.avoids_requesters && has_messages {
                groups = requesters::other_groups(&self.engine, session, count).await?;
                self.avoids_requesters = groups.is_some();
            }

            let claim = if terms.are_jobs {
                let checks_sharing = std::mem::take(&mut self.engine.state().has_job_requested_end);
                Claim::Jobs { has_rows, is_turn_of_rows, suspects, has_messages, groups, checks_sharing }
            } else {
                Claim::InOrder(order)
            };
            let horizon = if has_rows { HORIZON } else { Duration::ZERO };
            take = Some(Take { lease: random_uuid(), count, claim, horizon, process: process_id() });
        }

        let statement = jobs::exchange(queue, terms.span, rows, &request.changes, take.as_ref());
        let lease = take.map(|take| take.lease);
        let span = lease.map_or_else(tracing::Span::none, |_| telemetry::receive_span(&self.engine.queue));

        // The server may commit the take although its response never arrives.
        if lease.is_some() {
            self.unanswered = lease;
        }
        let results = session.execute_directly(&statement).instrument(span.clone()).await?.into_results()?;
        let mut answer = read_answer(results, lease.unwrap_or_default())?;
        span.record("messages", answer.rows.len());
        if lease.is_some() {
            self.unanswered = None;
        }

        self.avoids_requesters |= answer.meets_requester;
        answer.meets_requester = self.avoids_requesters;
        Ok(answer)
    }

    fn succeed(&mut self, request: Request<Notice>, answer: Answer) {
        let engine = &self.engine;
        if self.terms.are_jobs && !answer.rows.is_empty() {
            let received = answer.rows.iter().filter(|row| !row.waits && row.has_body());
            telemetry::received(&engine.queue, received.count());
        }
        if request.changes.iter().any(|(_, change)| *change == Change::Delete) {
            count(&engine.counters.batches);
        }
        if request.purpose != Purpose::End && self.terms.are_jobs {
            engine.note_readable();
        }

        if let Some(schema) = answer.schema {
            self.rows = Some(note_schema(engine, &self.leases, schema));
        }

        let has_new_leases = !answer.rows.is_empty();
        let notices = self.leases.board().succeed(request, answer, Instant::now());
        // The board is unlocked by now, because a notice calls into the engine.
        for (notice, is_made) in notices {
            notice(is_made);
        }
        if has_new_leases {
            self.leases.needs_renewal.notify_one();
        }
    }

    /// Rolls back any open transaction, or closes the connection if that fails. Returns the error if the readers need to
    /// see it. They do not for a lost connection, when a long worker has waited for an item that is being completed, or
    /// when the settings or the history can no longer be used.
    async fn recover(&mut self, error: Error) -> Option<Error> {
        let before = self.rows.take();
        self.was_blocked = error.server_number() == Some(server_codes::LOCK_TIMEOUT);
        let Some(session) = self.connection.session() else { return Some(error) };
        if !session.is_clean() || session.rollback_if_open().await.is_err() {
            self.connection.lose(&error);
            if let Some(shared) = &self.shared {
                shared.note_loss(&error);
            }
        }
        if error.is_connection_lost() {
            count(&self.engine.counters.troubles);
            return None;
        }
        let is_expected = match before {
            Some(Rows::Jobs(used)) if used >= JobSchema::Settings && !error.is_retryable() => {
                matches!(self.prepare().await, Ok(Rows::Jobs(usable)) if usable < used)
            }
            _ => !self.terms.are_jobs && self.was_blocked,
        };
        (!is_expected).then(|| error.during(format_args!("receiving from {}", self.engine.queue)))
    }
}

/// Records which objects the consumer can use, and warns once if it lacks some.
pub(super) fn note_schema(engine: &Engine, leases: &Leases, schema: JobSchema) -> Rows {
    let is_new = leases.board().note_schema(schema);
    let lacking = match schema {
        JobSchema::Table => Some(("ssbroker.job_queues", "ignores pauses and limits, and keeps no history")),
        JobSchema::Settings => Some(("ssbroker.finished_jobs", "keeps no history")),
        JobSchema::History => None,
    };
    if let Some((table, effect)) = lacking.filter(|_| is_new) {
        tracing::warn!(
            queue = &*engine.queue,
            "this consumer of jobs {effect}, because it cannot use {table}; run `ssbroker setup upgrade --yes`, and add \
             its user to the role ssbroker_consumer"
        );
    }
    Rows::Jobs(schema)
}
