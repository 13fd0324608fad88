//! Renews the leases of one consumer, on a connection that does nothing else. So no running job depends on a take that
//! is slow, silent or blocked.

use std::collections::BTreeMap;
use std::time::Duration;

use super::super::reader::pooled_session;
use super::super::shared::Engine;
use super::super::stats::count;
use super::answer::read_answer;
use super::held::{Missed, Next, Renewal};
use super::lease::Leases;
use crate::client::connect::{Session, SessionPool};
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::runtime::{Instant, random_fraction};
use crate::client::statements::Statement;
use crate::client::statements::jobs::{self, JobSchema, Rows};
use crate::client::values::Backoff;

pub(super) struct Renewer<'a> {
    pub(super) engine: &'a Engine,
    pub(super) leases: &'a Leases,
    pub(super) sessions: &'a SessionPool,
    /// It is open from the first renewal until no lease is left, so neither short jobs nor an idle consumer have it.
    pub(super) session: Option<Session>,
}

impl Renewer<'_> {
    /// Renews each lease when it is due. This never returns.
    pub(super) async fn run(mut self) {
        let leases = self.leases;
        let mut failures = 0;
        loop {
            let renewal = self.next().await;
            match self.renew(&renewal).await {
                Ok(missed) => {
                    failures = 0;
                    if leases.board().held.renewed(renewal, &missed, Instant::now()) {
                        leases.lost.notify_waiters();
                    }
                    // A job that came in a slow take can start now.
                    leases.answered.notify_waiters();
                }
                Err(error) => {
                    count(&self.engine.counters.troubles);
                    if failures == 0 {
                        let queue = &*self.engine.queue;
                        tracing::warn!(queue, %error, "renewing the leases of running jobs failed; retrying");
                    }
                    let pause = Backoff::reconnect().delay(failures, random_fraction());
                    leases.board().held.not_renewed(renewal, Instant::now() + pause);
                    failures = failures.saturating_add(1);
                }
            }
        }
    }

    async fn next(&mut self) -> Renewal {
        loop {
            let planned = self.leases.board().held.begin_renewal(Instant::now());
            match planned {
                Next::Renew(renewal) => return renewal,
                Next::At(due) => _ = tokio::time::timeout_at(due, self.leases.needs_renewal.notified()).await,
                Next::Idle => {
                    self.session = None;
                    self.leases.needs_renewal.notified().await;
                }
            }
        }
    }

    /// Returns the changes that were not made.
    async fn renew(&mut self, renewal: &Renewal) -> Result<BTreeMap<usize, Missed>> {
        let terms = self.leases.board().terms;
        let deadline = self.leases.board().held.interval();
        // A renewal needs neither the settings nor the history.
        let rows = if terms.are_jobs { Rows::Jobs(JobSchema::Table) } else { Rows::Items };
        let statement = jobs::exchange(&self.engine.settings.queue, terms.span, rows, &renewal.changes, None);
        let mut session = match self.session.take() {
            Some(session) => session,
            None => match within(deadline, self.sessions.dedicated()).await {
                Ok(session) => session,
                // A running job must not depend on a login: the password may have changed, or the server may be full.
                Err(error) => {
                    let queue = &*self.engine.queue;
                    tracing::debug!(queue, %error, "cannot connect; renewing leases on a pooled connection");
                    return within(deadline, send_on_open_connection(self.sessions, &statement)).await;
                }
            },
        };
        session.set_request_timeout(Some(deadline));
        let missed = send(&mut session, &statement).await;
        self.session = Some(session).filter(Session::is_clean);
        missed
    }
}

/// The periodic checks of a busy queue keep a connection of the pool open, and the waits of an empty one those for takes.
async fn send_on_open_connection(
    sessions: &SessionPool,
    statement: &Statement<'_>,
) -> Result<BTreeMap<usize, Missed>> {
    if let Ok(mut pooled) = pooled_session(sessions).await {
        return send(&mut pooled, statement).await;
    }
    let results = sessions.for_jobs().execute(statement).await?;
    Ok(read_answer(results, uuid::Uuid::nil())?.missed)
}

async fn send(session: &mut Session, statement: &Statement<'_>) -> Result<BTreeMap<usize, Missed>> {
    let results = session.execute_directly(statement).await?.into_results()?;
    Ok(read_answer(results, uuid::Uuid::nil())?.missed)
}

async fn within<T>(limit: Duration, work: impl Future<Output = Result<T>>) -> Result<T> {
    match tokio::time::timeout(limit, work).await {
        Ok(outcome) => outcome,
        Err(_elapsed) => {
            Err(Error::new(ErrorKind::Timeout, format!("the server did not answer within {limit:?}")))
        }
    }
}
