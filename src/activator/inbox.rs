//! How events reach the daemon's event loop, and how a sender learns that its event has been processed.
//!
//! Every event becomes an [`Input`] in one channel. A [`Receipt`] travels with the event and with all work that it
//! causes. The receipt succeeds when the last of that work is done, and fails if any is lost. So a listener commits a
//! notification only when it no longer depends on this process's memory. This module makes no decisions.

use crate::activator::launch::Target;
use crate::activator::notification::Notice;
use crate::activator::supervisor::Event;
use std::error::Error;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use tokio::sync::{mpsc, oneshot};

/// How many events can wait in the channel before senders block.
const CAPACITY: usize = 64;

/// Sends events to a running [`Activator`](crate::activator::Activator), as its own listeners do. Cheap to clone.
///
/// For programs that learn of waiting messages by other means, and for tests.
#[derive(Debug, Clone)]
pub struct EventSender {
    inputs: mpsc::Sender<Input>,
}

/// An event was neither acted on nor saved. Send it again later.
///
/// The activator has stopped, or its journal cannot be written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NotHandled;

impl fmt::Display for NotHandled {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the activator could neither act on the event nor save it")
    }
}

impl Error for NotHandled {}

impl EventSender {
    /// Sends a notification on behalf of the notification service at position `listener` of the configuration. Waits
    /// until all work that it causes is done: processes are started and journalled, or the notification is kept.
    ///
    /// # Errors
    /// [`NotHandled`]. If the future is dropped, the notification may or may not be acted on.
    pub async fn notified(&self, listener: usize, notice: Notice) -> Result<(), NotHandled> {
        self.act(Event::Notified { listener, notice }).await
    }

    /// Reports that messages wait in a queue without a reader, independently of notifications. Otherwise it behaves
    /// like [`notified`](Self::notified).
    ///
    /// # Errors
    /// [`NotHandled`].
    pub async fn reconcile(&self, listener: usize, target: Target) -> Result<(), NotHandled> {
        self.act(Event::Reconcile { listener, target }).await
    }

    /// Sends an event, and returns a future that waits until it is acted on. Events are processed in the order sent.
    pub(crate) async fn send(
        &self,
        event: Event,
        until: Until,
    ) -> Result<impl Future<Output = Result<(), NotHandled>> + use<>, NotHandled> {
        let (receipt, given) = Receipt::new(until);
        self.inputs.send(Input { event, receipt }).await.map_err(|_gone| NotHandled)?;
        Ok(async move { given.await.map_err(|_refused| NotHandled) })
    }

    /// Sends an event, and waits until all work that it causes is done.
    pub(crate) async fn act(&self, event: impl Into<Event>) -> Result<(), NotHandled> {
        let (receipt, given) = Receipt::new(Until::Done);
        self.report(event, receipt).await;
        given.await.map_err(|_refused| NotHandled)
    }

    /// Whether the loop still processes events. The probe is a tick, which is harmless at any time.
    pub(crate) async fn is_loop_alive(&self) -> bool {
        match self.send(Event::Tick, Until::Safe).await {
            Ok(acted_on) => acted_on.await.is_ok(),
            Err(_stopped) => false,
        }
    }

    /// Reports the outcome of an earlier event, whose receipt is passed on.
    pub(crate) async fn report(&self, event: impl Into<Event>, receipt: Receipt) {
        // After the loop has ended, the next daemon learns this from the journal.
        let _ = self.inputs.send(Input { event: event.into(), receipt }).await;
    }
}

/// What a sender waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Until {
    /// The event no longer depends on this process: its effects are on disk, though processes may still be starting.
    Safe,
    /// All work that the event caused has finished or failed.
    Done,
}

/// One event on its way to the loop.
#[derive(Debug)]
pub(crate) struct Input {
    pub(crate) event: Event,
    pub(crate) receipt: Receipt,
}

impl From<Event> for Input {
    fn from(event: Event) -> Self {
        Self { event, receipt: Receipt::none() }
    }
}

/// The receiving end, for the loop.
#[derive(Debug)]
pub(crate) struct Inbox {
    inputs: mpsc::Receiver<Input>,
    sender: EventSender,
}

impl Inbox {
    pub(crate) fn new() -> Self {
        let (sender, inputs) = mpsc::channel(CAPACITY);
        Self { inputs, sender: EventSender { inputs: sender } }
    }

    pub(crate) fn sender(&self) -> EventSender {
        self.sender.clone()
    }

    /// Returns the next event. Cancelling is safe: no event is lost.
    pub(crate) async fn next(&mut self) -> Input {
        self.inputs.recv().await.expect("the inbox holds a sender, so the channel is open")
    }
}

/// Notifies the sender of an event once it has been processed. All work that the event causes shares it.
///
/// Dropping any clone without calling `give` fails the whole receipt.
#[derive(Debug, Clone)]
pub(crate) struct Receipt {
    sender: Option<Arc<Mutex<Option<oneshot::Sender<()>>>>>,
    until: Until,
}

impl Receipt {
    /// Creates a receipt and the receiver that it notifies.
    pub(crate) fn new(until: Until) -> (Self, oneshot::Receiver<()>) {
        let (sender, given) = oneshot::channel();
        (Self { sender: Some(Arc::new(Mutex::new(Some(sender)))), until }, given)
    }

    /// A receipt for events that no sender waits for.
    pub(crate) fn none() -> Self {
        Self { sender: None, until: Until::Safe }
    }

    /// The receipt for starting a process whose intent is journalled. Only an `Until::Done` sender waits for it.
    pub(crate) fn of_start(&self) -> Self {
        match self.until {
            Until::Safe => Self::none(),
            Until::Done => self.clone(),
        }
    }

    /// Marks this part as done. The last part notifies the sender.
    pub(crate) fn give(mut self) {
        // If several parts finish at the same time, exactly one of them gets the value.
        let last = self.sender.take().and_then(Arc::into_inner);
        let sender = last.and_then(|shared| shared.into_inner().unwrap_or_else(PoisonError::into_inner));
        if let Some(sender) = sender {
            // The sender may have stopped waiting.
            let _ = sender.send(());
        }
    }
}

impl Drop for Receipt {
    fn drop(&mut self) {
        if let Some(shared) = self.sender.take() {
            shared.lock().unwrap_or_else(PoisonError::into_inner).take();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Receipt, Until};

    #[test]
    fn a_receipt_is_given_with_its_last_part() {
        let (receipt, mut given) = Receipt::new(Until::Done);
        let other = receipt.clone();
        receipt.give();
        assert!(given.try_recv().is_err());
        other.give();
        assert_eq!(given.try_recv(), Ok(()));
    }

    #[test]
    fn the_start_of_a_process_counts_only_for_who_waits_for_it() {
        let (receipt, mut given) = Receipt::new(Until::Safe);
        let start = receipt.of_start();
        receipt.give();
        assert_eq!(given.try_recv(), Ok(()));
        drop(start);

        let (receipt, mut given) = Receipt::new(Until::Done);
        let start = receipt.of_start();
        receipt.give();
        assert!(given.try_recv().is_err());
        start.give();
        assert_eq!(given.try_recv(), Ok(()));
    }

    #[test]
    fn one_forgotten_part_refuses_the_whole() {
        let (receipt, given) = Receipt::new(Until::Done);
        let other = receipt.clone();
        drop(receipt);
        other.give();
        assert!(given.blocking_recv().is_err());
    }
}
