//! Counts each attempt in `ssbroker.attempts` before its handler runs, so that a crash counts too.
//!
//! After a full rollback, the next replica receives the message before the previous one has recorded its error, or has
//! taken back an attempt that does not count. The row then looks the same as after a crash. So a replica that finds an
//! unfinished attempt holds the message for a moment, and reads the row again. If that wait runs out, the other
//! messages of the same batch need none.

use super::super::failure::shortened;
use super::BatchRun;
use super::admit::is_from_queue;
use super::attempts::{Counted, LONGEST_COUNTING_TIME, counting_time};
use super::fail::Failure;
use crate::client::error::Result;
use crate::client::receive::Batch;
use crate::client::runtime::Instant;
use crate::client::statements::{self, Statement};
use crate::client::values::{DeadLetterCause, Message, SqlDateTime};

/// How the reason in a row begins while a repeated attempt runs. A first attempt has no reason.
const UNFINISHED: &str = "the attempt did not finish";

/// The row of one message.
struct Entry {
    attempts: u32,
    reason: Option<String>,
    last_attempt: Option<SqlDateTime>,
}

impl Entry {
    async fn read(batch: &mut Batch, message: &Message) -> Result<Self> {
        let results = batch.run(statements::read_attempts(message)).await?;
        let reason = results.first_row().map_or(Ok(None), |row| row.get("last_reason"))?;
        let last_attempt = results.first_row().map(|row| row.get("last_attempt")).transpose()?;
        Ok(Self { attempts: Counted::read(&results)?.attempts, reason, last_attempt })
    }

    fn is_unfinished(&self) -> bool {
        self.attempts > 0 && self.reason.as_ref().is_none_or(|reason| reason.starts_with(UNFINISHED))
    }

    /// The reason that stays in the row if the next attempt crashes.
    fn reason_in_advance(&self) -> String {
        match &self.reason {
            None => UNFINISHED.to_owned(),
            Some(reason) if reason.starts_with(UNFINISHED) => reason.clone(),
            Some(error) => shortened(&format!("{UNFINISHED}; last error: {error}")),
        }
    }
}

impl BatchRun<'_> {
    /// Counts an attempt for each message on another connection. Returns how many messages may be handled.
    pub(super) async fn open_ledger(&mut self, batch: &mut Batch, mut count: usize) -> Result<usize> {
        let engine = self.engine;
        let first = &self.messages[0];
        let known = engine.state().failed.get(first.key()).map_or(0, |tries| tries.attempts);
        while engine.state().failed.get(first.key()).is_none() {
            let statement = statements::open_ledger(&self.messages[..count]);
            let tried_before = self.sessions.get().await?.execute(&statement).await?;
            if !engine.note_attempts(tried_before)? {
                self.in_ledger = count;
                return Ok(count);
            }
            count = self.isolated(count);
        }
        if self.has_verdict() {
            return Ok(1);
        }

        let entry = self.settled_entry(batch, known).await?;
        engine.state().failed.entry(first.key()).attempts = entry.attempts;
        if self.next_attempt(first).is_err() {
            let mut state = engine.state();
            let tries = state.failed.entry(first.key());
            tries.verdict = entry.reason.map(|reason| (DeadLetterCause::Interrupted, reason));
            tries.was_in_queue = is_from_queue(self.selection);
            return Ok(1);
        }

        // The earlier attempts may have been crashes, which the server counts as rollbacks.
        if !self.can_disable_queue() && self.defers_last_attempt(batch).await? {
            return Ok(0);
        }
        let statement = statements::count_in_advance(first, &engine.queue, &entry.reason_in_advance());
        self.sessions.get().await?.execute(&statement).await?;
        self.in_ledger = 1;
        Ok(1)
    }

    /// Reads the row of the first message, once another replica has had time to record how its attempt ended.
    ///
    /// The attempts that this process has `known` before, and the first attempts of a batch that it has waited for, get
    /// that time only if they make a dead letter. Otherwise each message of a crashed batch would wait.
    async fn settled_entry(&mut self, batch: &mut Batch, known: u32) -> Result<Entry> {
        let engine = self.engine;
        let first = &self.messages[0];
        let begun = Instant::now();
        let mut entry = Entry::read(batch, first).await?;
        let pause = counting_time(begun.elapsed());

        let is_from_crashed_batch = entry.attempts == 1
            && entry.reason.is_none()
            && entry.last_attempt.is_some_and(|at| engine.state().crashed_batches.contains(at));
        let is_new = entry.attempts > known && !is_from_crashed_batch;
        if !is_new && entry.attempts < engine.settings.retries.max_attempts() {
            return Ok(entry);
        }

        while entry.is_unfinished() && begun.elapsed() < LONGEST_COUNTING_TIME {
            tokio::time::sleep(pause).await;
            entry = Entry::read(batch, first).await?;
        }
        if let Some(last_attempt) = entry.last_attempt.filter(|_| entry.is_unfinished()) {
            engine.state().crashed_batches.add(last_attempt);
        }
        Ok(entry)
    }

    /// Whether the commit has to delete rows that were counted in advance.
    pub(super) fn deletes_ledger_rows(&self) -> bool {
        self.in_ledger > 0 && self.engine.counts_in_table()
    }

    /// Whether the attempt of a failure was counted in advance, and its row stays to hold the reason.
    pub(super) fn stays_in_ledger(&self, failure: &Failure) -> bool {
        failure.position < self.in_ledger
            && self.counts_in_table()
            && (failure.verdict.counts_in_place() || is_from_queue(self.selection))
    }

    /// The statements that update `ssbroker.attempts`. They delete the rows of messages that leave the queue. For
    /// messages that return to the queue without having failed, they undo the attempt that was counted in advance.
    pub(super) fn close_ledger(&self) -> Vec<Statement<'static>> {
        if !self.engine.counts_in_table() || self.is_work_item() {
            return Vec::new();
        }
        let mut statements: Vec<_> = if self.in_ledger > 0 {
            (self.held > 0)
                .then(|| statements::close_ledger(&self.messages[..self.held]))
                .into_iter()
                .collect()
        } else {
            let failed = &self.engine.state().failed;
            let known = self.messages[..self.held].iter().filter(|it| failed.get(it.key()).is_some());
            known.map(statements::forget_attempts).collect()
        };

        let failed = self.failure.as_ref().filter(|it| self.stays_in_ledger(it));
        let returned = (self.held..self.in_ledger).filter(|at| failed.is_none_or(|it| it.position != *at));
        statements.extend(returned.map(|position| statements::uncount_attempt(&self.messages[position])));
        statements
    }
}
