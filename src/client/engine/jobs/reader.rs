//! The reader of one handler: it takes one job after another from the board of its engine's dispatcher.

use std::sync::Arc;
use std::time::Duration;

use super::super::consumer::Consumer;
use super::super::reading::Reading;
use super::super::shared::Engine;
use super::dispatcher::Dispatcher;
use super::lease::{Job, Leases};
use super::slowdown::PACE;
use super::{maintenance, run};
use crate::client::connect::SessionPool;
use crate::client::error::Result;
use crate::client::runtime::Instant;

/// How long the last reader waits for its leases to be released.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(4);

pub(crate) struct JobReader {
    pub(super) engine: Arc<Engine>,
    pub(super) sessions: SessionPool,
    pub(super) dispatcher: Arc<Dispatcher>,
    last_start: Instant,
    /// Whether it has had a job since it last asked for one.
    has_finished: bool,
    open: Counted,
}

/// Adds one to a count of the board until it is dropped.
struct Counted(Arc<Leases>, Count);

#[derive(Clone, Copy)]
enum Count {
    Readers,
    Waiting,
}

impl Counted {
    fn new(leases: &Arc<Leases>, count: Count) -> Self {
        leases.change(|board| match count {
            Count::Readers => board.readers += 1,
            Count::Waiting => board.waiting += 1,
        });
        Self(Arc::clone(leases), count)
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.change(|board| match self.1 {
            Count::Readers => board.readers -= 1,
            Count::Waiting => board.waiting -= 1,
        });
    }
}

/// When a wait for a job ends without one.
#[derive(Clone, Copy)]
enum Until {
    /// As soon as it is known that the queue can be read.
    Readable,
    /// At this time, or as soon afterwards as it is known that there is no job.
    Idle(Option<Instant>),
}

impl JobReader {
    async fn take(&mut self, until: Until) -> Result<Option<Job>> {
        let leases = Arc::clone(&self.dispatcher.leases);
        let (_waiting, errors) = (Counted::new(&leases, Count::Waiting), leases.board().errors());
        loop {
            let (answered, now) = (leases.answered.notified(), Instant::now());
            let deadline = {
                let mut board = leases.board();
                if let Some(error) = board.error_since(errors) {
                    return Err(error);
                }
                match until {
                    Until::Readable if board.is_readable() => return Ok(None),
                    Until::Readable => None,
                    Until::Idle(deadline) => {
                        if let Some(row) = board.start(now) {
                            (self.last_start, self.has_finished) = (now, true);
                            return Ok(Some(Job::new(&leases, row)));
                        }
                        if deadline.is_some_and(|at| at <= now) && board.is_exhausted(now) {
                            return Ok(None);
                        }
                        deadline.filter(|at| *at > now)
                    }
                }
            };
            match deadline {
                Some(deadline) => drop(tokio::time::timeout_at(deadline, answered).await),
                None => answered.await,
            }
        }
    }

    /// While everything fails, waits until a second has passed since this reader's last job began.
    async fn keep_pace(&self) {
        loop {
            let (changed, now) = (self.engine.changed.notified(), Instant::now());
            if now >= self.last_start + PACE || !self.engine.state().slowdown.is_active(now) {
                return;
            }
            let _ = tokio::time::timeout_at(self.last_start + PACE, changed).await;
        }
    }
}

impl Reading for JobReader {
    type Work = Job;

    async fn open(engine: Arc<Engine>, sessions: SessionPool) -> Result<Self> {
        let dispatcher = Dispatcher::of(&engine, &sessions).await?;
        let open = Counted::new(&dispatcher.leases, Count::Readers);
        Ok(Self { engine, sessions, dispatcher, last_start: Instant::now(), has_finished: false, open })
    }

    fn engine(&self) -> &Arc<Engine> {
        &self.engine
    }

    async fn check(&mut self) -> Result<Option<Job>> {
        self.take(Until::Readable).await
    }

    async fn next(&mut self, limit: Option<Duration>) -> Result<Option<Job>> {
        self.keep_pace().await;
        if std::mem::take(&mut self.has_finished) {
            self.dispatcher.leases.board().note_finished(Instant::now());
        }
        self.take(Until::Idle(limit.and_then(|limit| Instant::now().checked_add(limit)))).await
    }

    async fn process(&mut self, job: Job, consumer: &mut impl Consumer) -> Result<()> {
        run::run(self, job, consumer).await
    }

    /// The dispatcher releases the jobs that no reader starts.
    async fn release(&mut self) -> Result<()> {
        Ok(())
    }

    async fn is_drained(&mut self) -> Result<bool> {
        let leases = &self.dispatcher.leases;
        let waits_in_table = maintenance::adopt(&self.engine, leases, &self.sessions).await?;
        if waits_in_table || !leases.board().is_readable() {
            return Ok(false);
        }
        self.finish().await;
        Ok(true)
    }

    async fn finish(&mut self) {
        let is_idle = self.dispatcher.leases.board().holds_nothing();
        self.engine.log_failure(self.engine.end_all_conversations(&self.sessions, is_idle).await);
    }

    async fn close(self) {
        let Self { dispatcher, open, .. } = self;
        drop(open);
        let released = async {
            loop {
                let answered = dispatcher.leases.answered.notified();
                let is_done = {
                    let board = dispatcher.leases.board();
                    board.readers > 0 || board.holds_nothing()
                };
                if is_done {
                    return;
                }
                answered.await;
            }
        };
        if tokio::time::timeout(CLOSE_TIMEOUT, released).await.is_err() {
            tracing::warn!("leases could not be released, so their jobs wait until the leases have run out");
        }
    }
}
