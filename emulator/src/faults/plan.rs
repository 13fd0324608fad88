//! Decides which fault is injected at which event. It only counts the events.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::gate::Gate;
use super::replicas::Replicas;
use crate::error::SqlError;
use crate::value::Timestamp;

/// The name prefix of the procedures that plan and clear faults. Faults are never injected into calls of them.
const CONTROL_PREFIX: &str = "sp_emulator_";

/// What happens when a trigger fires. The operation is the statement, request, commit or login.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub enum Fault {
    /// The connection is cut before the operation runs. An open transaction is rolled back.
    CutBefore,
    /// The operation runs, then the connection is cut without a response.
    CutAfter,
    /// The operation runs and its response is never sent; the connection stays open.
    LoseAnswer,
    /// The operation is delayed by this time.
    Delay(Duration),
    /// The operation runs immediately, and its response is delayed by this time.
    DelayAnswer(Duration),
    /// The session is chosen as a deadlock victim: its transaction is rolled back, error 1205.
    Deadlock,
    /// The operation does not run and fails with this error.
    Error(SqlError),
    /// The server fails over instead of running the operation: all connections are cut and all transactions rolled
    /// back.
    Failover {
        /// How long new connections are closed afterwards.
        down: Duration,
    },
    /// A login is redirected to this server, as a gateway or the listener of an availability group does.
    Redirect {
        /// A host name or address, or `host\instance`.
        server: String,
        /// Its port.
        port: u16,
    },
}

impl Fault {
    /// An error of that number, severity 16.
    pub fn error(number: i32) -> Fault {
        Fault::Error(SqlError::new(number, format!("error {number} of the fault plan")))
    }
}

/// The kind of operation at which a fault can be injected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Point {
    /// A statement about to run, in a batch, procedure or dynamic text.
    Statement,
    /// A request of a client: a batch, a remote call, a transaction request.
    Request,
    /// The commit of an explicit transaction, however it was requested.
    Commit,
    /// A login over the wire, before its credentials are checked.
    Login,
}

/// An event at which a fault may be injected.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Occasion<'o> {
    /// The kind of operation.
    pub(crate) point: Point,
    /// Its text.
    pub(crate) text: &'o str,
    /// The session's login.
    pub(crate) login: &'o str,
    /// The session's application.
    pub(crate) application: &'o str,
    pub(crate) now: Timestamp,
}

/// Selects the events at which a fault is injected. By default that is the next event of any session.
#[derive(Debug, Clone)]
#[must_use = "a trigger does nothing before it is planned"]
pub struct Trigger {
    point: Point,
    text: Option<String>,
    login: Option<String>,
    application: Option<String>,
    nth: u64,
    times: u64,
    after: Duration,
    pause: Duration,
}

impl Trigger {
    /// A commit of an explicit transaction: COMMIT, or a client's transaction request. Its text is `COMMIT`.
    pub fn commit() -> Trigger {
        Trigger::at(Point::Commit)
    }

    /// A login, before its credentials are checked. Its text is the database that it asks for. A cut or a lost response
    /// opens no session, and [`Fault::Deadlock`] does not apply.
    pub fn login() -> Trigger {
        Trigger::at(Point::Login)
    }

    /// A request of a client. The text of a remote call is the procedure's name and, for `sp_executesql` and related
    /// procedures, the statement; that of a transaction request is `BEGIN`, `COMMIT`, `ROLLBACK` or `SAVE`.
    pub fn request() -> Trigger {
        Trigger::at(Point::Request)
    }

    /// A statement.
    pub fn statement() -> Trigger {
        Trigger::at(Point::Statement)
    }

    /// Matches only events whose text contains this, ignoring ASCII case.
    pub fn containing(mut self, text: impl Into<String>) -> Trigger {
        self.text = Some(text.into().to_ascii_lowercase());
        self
    }

    /// Matches only events in sessions of this login.
    pub fn of_login(mut self, login: impl Into<String>) -> Trigger {
        self.login = Some(login.into());
        self
    }

    /// Matches only events in sessions of this application (`Application Name` of the connection string).
    pub fn of_application(mut self, application: impl Into<String>) -> Trigger {
        self.application = Some(application.into());
        self
    }

    /// Injects the fault at the `n`-th matching event from now on, counted from 1.
    pub fn nth(mut self, n: u64) -> Trigger {
        self.nth = n;
        self
    }

    /// Injects the fault this many times in a row.
    pub fn times(mut self, times: u64) -> Trigger {
        self.times = times;
        self
    }

    /// Injects the fault at every matching event, until [`PlannedFault::end`].
    pub fn always(self) -> Trigger {
        self.times(u64::MAX)
    }

    /// Ignores the events within this time after the fault was planned.
    pub fn after(mut self, time: Duration) -> Trigger {
        self.after = time;
        self
    }

    /// Injects the fault again and again, and ignores the events within this time after each injection.
    pub fn every(mut self, pause: Duration) -> Trigger {
        self.pause = pause;
        self.always()
    }

    fn at(point: Point) -> Trigger {
        Trigger {
            point,
            text: None,
            login: None,
            application: None,
            nth: 1,
            times: 1,
            after: Duration::ZERO,
            pause: Duration::ZERO,
        }
    }

    fn fits(&self, occasion: &Occasion<'_>) -> bool {
        let same = |wanted: &Option<String>, actual: &str| {
            wanted.as_ref().is_none_or(|wanted| wanted.eq_ignore_ascii_case(actual))
        };
        let contains = |wanted: &String| occasion.text.to_ascii_lowercase().contains(wanted.as_str());
        self.point == occasion.point
            && same(&self.login, occasion.login)
            && same(&self.application, occasion.application)
            && self.text.as_ref().is_none_or(contains)
    }
}

/// A planned fault. Use it to see whether the fault was injected, and to end it.
#[derive(Debug, Clone)]
pub struct PlannedFault {
    struck: Arc<watch::Sender<u64>>,
    ended: Arc<AtomicBool>,
}

impl PlannedFault {
    /// How many times the fault has been injected.
    pub fn struck(&self) -> u64 {
        *self.struck.borrow()
    }

    /// Waits until the fault has been injected at least once.
    pub async fn strike(&self) {
        let mut struck = self.struck.subscribe();
        struck.wait_for(|count| *count > 0).await.expect("the sender lives as long as this handle");
    }

    /// Ends the fault, so that it is no longer injected.
    pub fn end(&self) {
        self.ended.store(true, Ordering::Release);
    }
}

/// The faults planned for one instance.
#[derive(Debug, Default)]
pub(crate) struct FaultPlan {
    planned: Mutex<Vec<Planned>>,
    any: AtomicBool,
    replicas: Replicas,
    /// The faults that a reset plans again.
    saved: Mutex<Vec<(Trigger, Fault)>>,
    gate: OnceLock<Arc<Gate>>,
}

#[derive(Debug)]
struct Planned {
    trigger: Trigger,
    fault: Fault,
    seen: u64,
    /// Earlier events are not counted.
    not_before: Timestamp,
    handle: PlannedFault,
}

impl FaultPlan {
    /// Whether no fault is planned, in which case callers need not describe their events.
    pub(crate) fn is_empty(&self) -> bool {
        !self.any.load(Ordering::Acquire)
    }

    /// Which sessions are connected to an old primary.
    pub(crate) fn replicas(&self) -> &Replicas {
        &self.replicas
    }

    /// The gate that connections pass through. The first call creates it; `stop` ends all connections permanently.
    pub(crate) fn gate(&self, stop: &CancellationToken) -> Arc<Gate> {
        Arc::clone(self.gate.get_or_init(|| Arc::new(Gate::new(stop.clone()))))
    }

    /// Remembers the faults that are still to come.
    pub(crate) fn save(&self) {
        let pending = self
            .planned()
            .iter()
            .filter(|it| it.is_pending())
            .map(|it| (it.trigger.clone(), it.fault.clone()))
            .collect();
        *self.saved() = pending;
    }

    /// Replaces all faults by the remembered ones, which count their events and times again.
    pub(crate) fn restore(&self, now: Timestamp) {
        self.clear();
        self.replicas.send_logins_to_secondary(false);
        for (trigger, fault) in self.saved().clone() {
            self.add(trigger, fault, now);
        }
    }

    /// Plans a fault.
    pub(crate) fn add(&self, trigger: Trigger, fault: Fault, now: Timestamp) -> PlannedFault {
        let handle = PlannedFault { struck: Arc::new(watch::Sender::new(0)), ended: Arc::default() };
        let planned =
            Planned { not_before: now.plus(trigger.after), trigger, fault, seen: 0, handle: handle.clone() };
        self.planned().push(planned);
        self.any.store(true, Ordering::Release);
        handle
    }

    /// Removes all planned faults.
    pub(crate) fn clear(&self) {
        self.planned().clear();
        self.any.store(false, Ordering::Release);
    }

    /// The fault to inject at this event, if any.
    pub(crate) fn strike(&self, occasion: &Occasion<'_>) -> Option<Fault> {
        if !self.is_empty() && occasion.text.to_ascii_lowercase().contains(CONTROL_PREFIX) {
            return None;
        }
        let mut planned = self.planned();
        planned.retain(Planned::is_pending);
        self.any.store(!planned.is_empty(), Ordering::Release);
        let mut striking = None;
        for it in planned.iter_mut().filter(|it| it.is_due(occasion.now) && it.trigger.fits(occasion)) {
            it.seen += 1;
            if it.seen >= it.trigger.nth && striking.is_none() {
                it.handle.struck.send_modify(|count| *count += 1);
                it.not_before = occasion.now.plus(it.trigger.pause);
                striking = Some(it.fault.clone());
            }
        }
        striking
    }

    fn saved(&self) -> MutexGuard<'_, Vec<(Trigger, Fault)>> {
        self.saved.lock().expect("no code panics while it holds the saved plan")
    }

    fn planned(&self) -> MutexGuard<'_, Vec<Planned>> {
        self.planned.lock().expect("no code panics while it holds the plan")
    }
}

impl Planned {
    fn is_pending(&self) -> bool {
        let last = self.trigger.nth.saturating_add(self.trigger.times).saturating_sub(1);
        self.seen < last && !self.handle.ended.load(Ordering::Acquire)
    }

    /// A trigger without times does not depend on the clock, which may be set back.
    fn is_due(&self, now: Timestamp) -> bool {
        (self.trigger.after.is_zero() && self.trigger.pause.is_zero()) || self.not_before <= now
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Timestamp = Timestamp(0);

    fn statement(text: &'static str) -> Occasion<'static> {
        Occasion { point: Point::Statement, text, login: "sa", application: "worker", now: NOW }
    }

    fn strikes(plan: &FaultPlan, occasions: usize) -> Vec<bool> {
        (0..occasions).map(|_| plan.strike(&statement("SEND ON CONVERSATION @h")).is_some()).collect()
    }

    #[test]
    fn the_nth_occasion_is_struck_and_no_other() {
        let plan = FaultPlan::default();
        let planned = plan.add(Trigger::statement().containing("send on").nth(3), Fault::Deadlock, NOW);
        assert_eq!(strikes(&plan, 5), [false, false, true, false, false]);
        assert_eq!(planned.struck(), 1);
        assert!(plan.is_empty());
    }

    #[test]
    fn a_fault_strikes_several_times_in_a_row_or_until_it_is_ended() {
        let plan = FaultPlan::default();
        plan.add(Trigger::statement().nth(2).times(2), Fault::CutBefore, NOW);
        assert_eq!(strikes(&plan, 4), [false, true, true, false]);
        let planned = plan.add(Trigger::statement().always(), Fault::CutAfter, NOW);
        assert_eq!(strikes(&plan, 2), [true, true]);
        planned.end();
        assert_eq!(strikes(&plan, 1), [false]);
    }

    #[test]
    fn what_does_not_fit_is_not_counted() {
        let plan = FaultPlan::default();
        plan.add(Trigger::statement().of_application("other"), Fault::Deadlock, NOW);
        plan.add(Trigger::statement().of_login("nobody"), Fault::Deadlock, NOW);
        plan.add(Trigger::statement().containing("RECEIVE"), Fault::Deadlock, NOW);
        plan.add(Trigger::commit(), Fault::Deadlock, NOW);
        plan.add(Trigger::statement().of_login("SA").of_application("Worker"), Fault::error(9002), NOW);
        let struck = plan.strike(&statement("SELECT 1"));
        assert!(matches!(struck, Some(Fault::Error(error)) if error.number == 9002));
    }

    #[test]
    fn of_two_faults_for_one_occasion_the_first_strikes_and_both_count() {
        let plan = FaultPlan::default();
        plan.add(Trigger::statement(), Fault::CutBefore, NOW);
        plan.add(Trigger::statement().nth(2), Fault::CutAfter, NOW);
        assert_eq!(plan.strike(&statement("a")), Some(Fault::CutBefore));
        assert_eq!(plan.strike(&statement("a")), Some(Fault::CutAfter));
    }
}
