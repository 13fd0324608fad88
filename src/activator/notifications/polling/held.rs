//! Finds messages that an open transaction holds although no handler of the application is working.
//!
//! After a network failure, the server keeps the session of a handler or feed until it notices that the connection
//! is dead. That session's RECEIVE is neither committed nor rolled back, and no query shows its messages. They are
//! the difference between the server's own row count and the rows that a query can read.
//!
//! Without the queue monitor, a handler that hangs looks like one that works. [`Undrained`] covers that case.

use super::hanging::hanging;
use super::undrained::Undrained;
use crate::activator::config::{Application, write_duration};
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{Board, WarningId};
use crate::activator::tasks::clock;
use crate::admin::Admin;
use crate::client::counted;
use crate::client::{self, Broker, QueueLocation, QueueState};
use crate::diagnosis::fix::{Fix, Prose, prose, with_commands};
use std::time::{Duration, Instant};

/// The locked messages of one queue, from poll to poll.
#[derive(Debug, Default)]
pub(super) struct Held {
    /// Whether the last poll could count them.
    is_known: bool,
    suspicion: Option<Suspicion>,
    undrained: Undrained,
    /// For how long the messages have been held that the warning from `undrained` reports.
    undrained_for: Duration,
}

/// Messages that were locked at every poll between two moments at which no handler was working.
#[derive(Debug, Clone, Copy)]
struct Suspicion {
    messages: u64,
    since: Instant,
    confirmed: Instant,
}

impl Held {
    /// Counts the locked messages, and returns the warning once they have been held for `hang.after`.
    pub(super) async fn poll(
        &mut self,
        broker: &Broker,
        board: &Board,
        app: &Application,
        queue: &QueueLocation,
        state: &QueueState,
    ) -> client::Result<Option<NewWarning>> {
        let mut is_idle = handlers_are_idle(board, app, state);
        let is_blind = !is_idle && state.monitor.missing().is_some() && app.kind.feed().is_none();
        self.undrained_for = Duration::ZERO;
        if !is_blind {
            self.undrained = Undrained::default();
            if !is_idle && self.suspicion.is_none() {
                return Ok(None);
            }
        }

        let mut locked = count_locked(broker, queue, state).await?;
        // A message that was committed between the counts looks locked, so count again to rule that out.
        if locked > Some(0)
            && let Some(state) = broker.inspect_queue(queue).await?
        {
            is_idle &= handlers_are_idle(board, app, &state);
            locked = locked.min(count_locked(broker, queue, &state).await?);
        }
        let now = clock::now();
        self.observe(locked, is_idle, now);

        if let Some((rows, after)) = state.depth.known().filter(|_| locked > Some(0)).zip(app.hang.after) {
            self.undrained.observe(rows, after, now);
            if is_blind && state.ready.known() == Some(false) {
                self.undrained.suspect(rows, now);
            }
        } else {
            self.undrained = Undrained::default();
        }
        Ok(self.warning(app, state).or_else(|| self.warning_about_handlers(board, app, now)))
    }

    /// Reads the row count of the queue with this `object_id` between two inspections, while it may not drain.
    pub(super) async fn sample(&mut self, broker: &Broker, app: &Application, id: i32) -> client::Result<()> {
        if let Some(after) = app.hang.after.filter(|_| self.undrained.is_suspected()) {
            let depths = broker.admin().queue_depths(&app.on.database, &[id]).await?;
            self.undrained.observe(depths.get(&id).copied().unwrap_or_default(), after, clock::now());
        }
        Ok(())
    }

    /// Records that a reader elsewhere works off a backlog. Its locked messages are different ones at each poll.
    pub(super) fn saw_other_reader(&mut self) {
        self.suspicion = None;
    }

    /// For how many seconds messages have been held; `None` if that cannot be seen.
    pub(super) fn seconds(&self) -> Option<u64> {
        self.is_known.then(|| self.age().max(self.undrained_for).as_secs())
    }

    fn age(&self) -> Duration {
        self.suspicion.map_or(Duration::ZERO, |suspicion| suspicion.confirmed - suspicion.since)
    }

    fn observe(&mut self, locked: Option<u64>, is_idle: bool, now: Instant) {
        self.is_known = locked.is_some();
        let Some(messages) = locked.filter(|messages| *messages > 0) else {
            self.suspicion = None;
            return;
        };
        // Fewer messages than before mean that a transaction has finished, so another reader is at work.
        self.suspicion.take_if(|before| messages < before.messages);
        if is_idle {
            let suspicion = self.suspicion.get_or_insert(Suspicion { messages, since: now, confirmed: now });
            suspicion.confirmed = now;
        }
    }

    /// The warning about a queue that always has locked messages, beside silent handlers. It stops no process.
    fn warning_about_handlers(
        &mut self,
        board: &Board,
        app: &Application,
        now: Instant,
    ) -> Option<NewWarning> {
        let after = app.hang.after?;
        let age = self.undrained.held(after)?;
        let silent = hanging(app.hang, &board.silences(&app.name), now.checked_sub(age), now);
        let pids: Vec<String> = silent.iter().map(|(process, _)| process.pid.to_string()).collect();
        if pids.is_empty() {
            return None;
        }

        self.undrained_for = age;
        Some(NewWarning {
            id: WarningId::MessageHeld,
            text: format!(
                "{} has had locked messages at every poll for more than {}; these processes of {} have written no \
                 output in that time: {}",
                app.on,
                write_duration(after),
                app.name,
                pids.join(", ")
            ),
            cure: ask_doctor(app),
        })
    }

    fn warning(&self, app: &Application, state: &QueueState) -> Option<NewWarning> {
        let after = app.hang.after.filter(|after| self.age() >= *after)?;
        let messages = counted(self.suspicion?.messages, "message");
        Some(NewWarning {
            id: WarningId::MessageHeld,
            text: format!(
                "an open transaction has held {messages} of {} for more than {}, and no handler of {} is working; \
                 the server may still have the session of a lost connection",
                app.on,
                write_duration(after),
                app.name
            ),
            cure: match state.monitor.missing() {
                Some(_) => ask_doctor(app),
                None => find_session(app).and(" and KILL it; that returns the messages to the queue").into(),
            },
        })
    }
}

/// The advice for a login that cannot see sessions, to which busy readers can look like one that hangs.
fn ask_doctor(app: &Application) -> Fix {
    let login = ", under a login with VIEW SERVER STATE; the activator's login cannot tell a reader that hangs from \
                 busy ones";
    find_session(app).and(login).into()
}

fn find_session(app: &Application) -> Prose {
    prose![with_commands("find the session with `ssbroker doctor` in database "), &app.on.database]
}

/// Whether no handler runs, or all of them wait in RECEIVE. Only the queue monitor shows the latter.
pub(super) fn handlers_are_idle(board: &Board, app: &Application, state: &QueueState) -> bool {
    // For kind `http`, a reader that waits does not count as running.
    let monitor =
        state.monitor.as_ref().known().and_then(Option::as_ref).filter(|_| app.kind.http().is_none());
    board.handlers(&app.name).running <= monitor.map_or(0, |monitor| monitor.tasks_waiting)
}

/// `None` without the permissions, or if the queue is too long to count.
pub(super) async fn count_locked(
    broker: &Broker,
    queue: &QueueLocation,
    state: &QueueState,
) -> client::Result<Option<u64>> {
    let is_countable = |depth: &u64| *depth <= Admin::MOST_COUNTED.into() && state.ready.missing().is_none();
    match state.depth.known().filter(is_countable) {
        Some(depth) if depth > 0 => {
            let unlocked =
                broker.admin().count_ready(queue).await? + broker.admin().count_retained(queue).await?;
            Ok(Some(depth.saturating_sub(unlocked)))
        }
        depth => Ok(depth),
    }
}

#[cfg(test)]
mod tests {
    use super::Held;
    use std::time::{Duration, Instant};

    /// The age after polls that are a minute apart; each has a count and whether the handlers were idle.
    fn age_after(polls: &[(Option<u64>, bool)]) -> Option<u64> {
        let (mut held, mut now) = (Held::default(), Instant::now());
        for (locked, is_idle) in polls {
            held.observe(*locked, *is_idle, now);
            now += Duration::from_secs(60);
        }
        held.seconds()
    }

    #[test]
    fn the_age_grows_across_the_work_of_handlers_on_other_messages() {
        assert_eq!(age_after(&[(Some(1), true), (Some(9), false), (Some(1), true)]), Some(120));
        assert_eq!(age_after(&[(Some(1), true), (Some(2), true), (Some(5), false)]), Some(60));
    }

    #[test]
    fn messages_in_flight_and_finished_transactions_have_no_age() {
        assert_eq!(age_after(&[(Some(1), false), (Some(1), false)]), Some(0));
        assert_eq!(age_after(&[(Some(1), true), (Some(1), false), (Some(1), false)]), Some(0));
        assert_eq!(age_after(&[(Some(1), true), (Some(0), false), (Some(1), true)]), Some(0));
        assert_eq!(age_after(&[(Some(5), true), (Some(5), true), (Some(3), true)]), Some(0));
        assert_eq!(age_after(&[(Some(1), true), (None, true)]), None);
    }
}
