//! Fault injection: which faults occur, when, and in which sessions. Each fault takes one line of test code.
//!
//! ```
//! # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! use ssbroker_emulator::{Emulator, Fault, Trigger};
//!
//! let emulator = Emulator::start().await?;
//! let faults = emulator.faults();
//! faults.plan(Trigger::commit().of_application("worker"), Fault::CutAfter);
//! faults.plan(Trigger::statement().containing("SEND ON").nth(3), Fault::Deadlock);
//! # emulator.shutdown().await;
//! # Ok(()) }
//! ```
//!
//! A plan is deterministic: it counts events, and all its times are those of the emulator's clock. This module is
//! independent of statements and packets.

mod conditions;
mod gate;
mod plan;
mod replicas;
mod text;

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

pub(crate) use gate::Gate;
pub use plan::{Fault, PlannedFault, Trigger};
pub(crate) use plan::{FaultPlan, Occasion, Point};
pub(crate) use replicas::Replica;
pub use text::{InvalidFault, parse};

use crate::engine::EventFault;
use crate::error::SqlError;
use crate::instance::Instance;

/// Injects faults into a running emulator. Cheap to clone.
#[derive(Debug, Clone)]
pub struct Faults {
    instance: Arc<Instance>,
    gate: Arc<Gate>,
}

impl Faults {
    pub(crate) fn of(instance: &Arc<Instance>) -> Faults {
        Faults { instance: Arc::clone(instance), gate: instance.faults().gate(&CancellationToken::new()) }
    }

    /// Plans a fault. If several faults match one event, the first one planned is injected, and all of them
    /// count the event.
    pub fn plan(&self, trigger: Trigger, fault: Fault) -> PlannedFault {
        self.instance.faults().add(trigger, fault, self.instance.clock().now())
    }

    /// Removes all pending faults, releases withheld acknowledgements, restores the links to other servers, and sends
    /// logins to the primary.
    pub fn clear(&self) {
        self.send_logins_to_secondary(false);
        self.instance.faults().clear();
        let now = self.instance.clock().now();
        self.instance.call(|core| {
            core.set_event_fault(EventFault::None);
            core.withhold_acknowledgements(false, now);
            core.transport().delay = Duration::ZERO;
            core.transport().is_cut = false;
        });
    }

    /// Delays every response by this time, until [`end`](PlannedFault::end) is called.
    pub fn slow_down(&self, by: Duration) -> PlannedFault {
        self.plan(Trigger::request().always(), Fault::DelayAnswer(by))
    }

    /// Closes new connections immediately for this long. Open connections are not affected.
    pub fn refuse_connections(&self, during: Duration) {
        self.gate.refuse_until(self.instance.clock().now().plus(during));
    }

    /// How many connections were rejected so far.
    pub fn connections_refused(&self) -> u64 {
        self.gate.refused()
    }

    /// Cuts all connections, as a failover or restart does. Open transactions are rolled back immediately, which counts
    /// towards poison message handling (U-35). New connections are accepted.
    pub fn fail_over(&self) {
        self.gate.cut();
        let now = self.instance.clock().now();
        self.instance.call(|core| core.kill_all(now));
    }

    /// Fails over, and closes new connections for this long.
    pub(crate) fn fail_over_for(&self, down: Duration) {
        self.refuse_connections(down);
        self.fail_over();
    }

    /// Fails over, and the database comes back with a new broker guid: its conversations are gone (U-09).
    ///
    /// # Errors
    /// 911 when there is no such database.
    pub fn fail_over_to_new_broker(&self, database: &str) -> Result<(), SqlError> {
        self.fail_over();
        let now = self.instance.clock().now();
        self.instance.call(|core| core.renew_broker(database, now))
    }

    /// Fails over as an availability group with a readable secondary does. Sessions with an open transaction are
    /// ended and rolled back. The others stay connected to the old primary, where they can read, and get error
    /// 3906 for SEND, RECEIVE and every other write. New connections reach the new primary.
    pub fn fail_over_leaving_secondary(&self) {
        self.instance.faults().replicas().fail_over();
        let now = self.instance.clock().now();
        self.instance.call(|core| core.kill_transactions(now));
    }

    /// While this is on, new connections reach a read-only secondary, as they do through a stale DNS entry.
    pub fn send_logins_to_secondary(&self, on: bool) {
        self.instance.faults().replicas().send_logins_to_secondary(on);
    }

    /// Disables a queue (`STATUS = OFF`), even while it is in use.
    ///
    /// # Errors
    /// 911 and 15151 when there is no such database or queue.
    pub fn disable_queue(&self, database: &str, queue: &str) -> Result<(), SqlError> {
        self.set_queue_status(database, queue, false)
    }

    /// Enables a queue.
    ///
    /// # Errors
    /// 911 and 15151 when there is no such database or queue.
    pub fn enable_queue(&self, database: &str, queue: &str) -> Result<(), SqlError> {
        self.set_queue_status(database, queue, true)
    }

    /// Drops the next `count` events that event notifications subscribe to; they are never posted.
    pub fn drop_event_notifications(&self, count: u64) {
        self.instance.call(|core| core.set_event_fault(EventFault::Drop(count)));
    }

    /// Delays the events that event notifications subscribe to by this time, until [`clear`](Faults::clear). Events
    /// that are already delayed at that point are still posted when they are due.
    pub fn delay_event_notifications(&self, by: Duration) {
        self.instance.call(|core| core.set_event_fault(EventFault::Delay(by)));
    }

    /// From now on, application messages reach their targets but also stay in the sender's transmission queue, because
    /// their acknowledgements are withheld until [`clear`](Faults::clear). The acknowledgements of other servers are
    /// lost, so the messages are sent again; a reply still acknowledges the messages before it.
    pub fn withhold_acknowledgements(&self) {
        let now = self.instance.clock().now();
        self.instance.call(|core| core.withhold_acknowledgements(true, now));
    }

    /// Messages and acknowledgements between this server and the others take this much longer in each direction, until
    /// [`clear`](Faults::clear). See [`start_servers`](crate::EmulatorBuilder::start_servers).
    pub fn delay_server_links(&self, by: Duration) {
        self.instance.call(|core| core.transport().delay = by);
    }

    /// Disconnects this server from the others until [`clear`](Faults::clear). Messages in flight are lost, and are
    /// sent again with backoff. Clients are not affected.
    pub fn cut_server_links(&self) {
        self.instance.call(|core| core.transport().is_cut = true);
    }

    fn set_queue_status(&self, database: &str, queue: &str, on: bool) -> Result<(), SqlError> {
        let now = self.instance.clock().now();
        self.instance.call(|core| core.set_queue_status(database, queue, on, now))
    }
}
