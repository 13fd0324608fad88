//! Listens on one notification service: receives, hands each notification to the loop, and commits when it is
//! acted on.
//!
//! It retries forever, with exponential backoff. An unreachable server, a disabled queue or a missing permission is
//! logged once for each change. It ends the conversation of an event notification only after the server has, because
//! ending it drops the notification. It consumes only its own notifications ([`shared_queue`]), and makes no
//! decisions about launches.

mod disabled_queue;
mod incoming;
mod set;
mod shared_queue;

pub(crate) use set::Listeners;

use crate::activator::connections::{Health, Link};
use crate::activator::inbox::{EventSender, Until};
use crate::activator::monitoring::status::{Board, ListenerState};
use crate::activator::notifications::polling::findings;
use crate::activator::notifications::reenabling::Reenabling;
use crate::activator::text::errors;
use crate::client::{
    self, Backoff, Batch, Broker, Connectivity, ConversationHandle, Ending, Error, ErrorKind, QueueName,
    Receiver, ServiceName,
};
use futures_util::future::try_join_all;
use incoming::Incoming;
use std::time::{Duration, Instant};
use tokio_util::sync::CancellationToken;

/// The backoff while the server is unreachable.
const UNREACHABLE: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(10));
/// The backoff for errors that an operator must fix.
const REFUSED: Backoff = Backoff::new(Duration::from_secs(1), Duration::from_secs(30));
/// A receive that has not failed for this long is assumed to work.
const SETTLED: Duration = Duration::from_secs(1);
/// The maximum number of notifications in one RECEIVE.
const BATCH: u32 = 32;
/// A transaction takes no further batch once it holds this many notifications.
const IN_ONE_TRANSACTION: usize = 256;

/// The task of one notification service.
#[derive(Debug)]
pub(crate) struct Listener {
    /// Its position in the configuration.
    index: usize,
    service: String,
    link: Link,
    board: Board,
    reenabling: Reenabling,
    events: EventSender,
    stop: CancellationToken,
    health: Health,
    /// When a foreign message was last seen on the queue. While this is set, the listener polls instead of waiting.
    foreign_seen: Option<Instant>,
}

/// The listener was stopped.
struct Stopped;

/// Why waiting or polling has ended.
#[derive(Debug, PartialEq, Eq)]
enum WaitEnd {
    Stopped,
    /// The listener switches from waiting to polling, or back.
    Switch,
}

/// The outcome of a batch.
#[derive(Debug, PartialEq, Eq)]
enum Delivered {
    /// The batch is committed.
    All,
    /// The batch held a foreign message, and was returned to the queue.
    Nothing,
}

impl Listener {
    pub(crate) fn new(
        index: usize,
        service: &str,
        link: Link,
        board: Board,
        reenabling: Reenabling,
        events: EventSender,
        stop: CancellationToken,
    ) -> Self {
        Self {
            index,
            service: service.to_owned(),
            link,
            board,
            reenabling,
            events,
            stop,
            health: Health::default(),
            foreign_seen: None,
        }
    }

    /// Listens until it is stopped, and then finishes the batch in flight.
    pub(crate) async fn run(mut self) {
        self.board.set_shared_queue(self.index, None);
        loop {
            let error = match self.listen().await {
                Ok(Stopped) => return,
                Err(error) => error,
            };
            self.tell_failure(&error);
            let backoff = if is_away(&error) { UNREACHABLE } else { REFUSED };
            let pause = backoff.delay(self.health.failures().saturating_sub(1), client::random_fraction());
            if self.stop.run_until_cancelled(tokio::time::sleep(pause)).await.is_none() {
                return;
            }
        }
    }

    /// Connects and listens until the listener is stopped or fails.
    async fn listen(&mut self) -> client::Result<Stopped> {
        let Some(opened) = self.stop.run_until_cancelled(self.open()).await else { return Ok(Stopped) };
        let (mut receiver, queue) = opened?;
        loop {
            let end = match self.foreign_seen {
                None => self.wait(&mut receiver, &queue).await?,
                Some(_) => self.poll(&mut receiver, &queue).await?,
            };
            if end == WaitEnd::Stopped {
                return Ok(Stopped);
            }
        }
    }

    /// Waits on the server for notifications, until a foreign message arrives or the listener is stopped.
    async fn wait(&mut self, receiver: &mut Receiver, queue: &QueueName) -> client::Result<WaitEnd> {
        let stop = self.stop.clone();
        // A disabled queue fails only here, so only now is the queue known to work.
        let Some(first) = stop.run_until_cancelled(receiver.next_within(SETTLED)).await else {
            return Ok(WaitEnd::Stopped);
        };
        let mut batch = first?;
        self.tell_listening(queue);

        let mut connectivity = receiver.connectivity();
        connectivity.mark_changed();
        loop {
            if let Some(batch) = batch.take()
                && self.deliver(batch, queue).await? == Delivered::Nothing
            {
                return Ok(WaitEnd::Switch);
            }
            tokio::select! {
                biased;
                () = stop.cancelled() => return Ok(WaitEnd::Stopped),
                // Cancelling the receive loses nothing: the next call gets any message that arrives meanwhile.
                Ok(()) = connectivity.changed() => self.show(&connectivity.borrow_and_update()),
                next = receiver.next() => batch = Some(next?),
            }
        }
    }

    async fn open(&self) -> client::Result<(Receiver, QueueName)> {
        let broker = self.link.broker().await?;
        let queue = match broker.queue_of(&ServiceName::new(&*self.service)?).await {
            Err(error) if error.kind() == ErrorKind::ObjectMissing => {
                return Err(self.missing_service(broker).await?.unwrap_or(error));
            }
            queue => queue?,
        };
        let receiver = broker.receive(queue.clone()).target_warning(None).max_messages(BATCH).open().await?;
        Ok((receiver, queue))
    }

    /// The error for a service that was not found, with its fix.
    async fn missing_service(&self, broker: &Broker) -> client::Result<Option<Error>> {
        let Some(here) = broker.inspect_database(None).await? else { return Ok(None) };
        let found = findings::missing_service(&self.service, &here, broker.admin().sees_definitions().await?);
        let text = format!(
            "{}; {}; otherwise `ssbroker activator check --live` prints the fix",
            found.text,
            findings::run_script()
        );
        Ok(Some(Error::new(ErrorKind::ObjectMissing, text)))
    }

    /// Acts on every message and commits. Any failure before the commit returns the messages to the queue.
    ///
    /// Each queue's notifications are a conversation group of their own, and a commit waits for the disk. So all ready
    /// groups share one commit. Usually there is only one group, so it is acted on before the next RECEIVE, which
    /// starts its process sooner.
    async fn deliver(&mut self, mut batch: Batch, queue: &QueueName) -> client::Result<Delivered> {
        let services = self.board.service_names();
        let mut outcomes = Vec::new();
        let mut ended = Vec::new();
        let mut is_first = true;
        let mut has_lost_notification = false;
        let mut messages = batch.take_messages();

        while !messages.is_empty() {
            if let Some(foreign) = messages.iter().find(|message| !incoming::is_own(message, &services)) {
                self.found_foreign(queue, &foreign.service, &foreign.message_type);
                return batch.give_back().await.map(|()| Delivered::Nothing);
            }

            self.board.heard(self.index);
            for message in messages {
                match Incoming::read(self.index, message) {
                    Incoming::Event(event) => match self.admit(&event).await {
                        Ok(true) => {
                            outcomes.push(self.events.send(event, Until::Safe).await.map_err(not_handled)?)
                        }
                        Ok(false) => {}
                        Err(error) => return batch.give_back().await.and(Err(error)),
                    },
                    Incoming::Ended { conversation, why } => {
                        self.tell_ended(conversation, &why);
                        ended.push(conversation);
                        has_lost_notification = true;
                    }
                }
            }

            // An Error overtakes the notifications of its conversation. The transaction stays open until they are read
            // too, so that no ended conversation has to be remembered beyond it.
            ended = end_finished(&mut batch, ended).await?;
            if outcomes.len() >= IN_ONE_TRANSACTION && ended.is_empty() {
                break;
            }

            if std::mem::take(&mut is_first) {
                try_join_all(outcomes.drain(..)).await.map_err(not_handled)?;
            }
            messages = batch.receive_more().await?;
        }

        try_join_all(outcomes).await.map_err(not_handled)?;
        // The notifications of this batch may be older than the loss, so they must not end its warning.
        if has_lost_notification {
            self.board.lose_notification(self.index);
        }

        // If the commit fails, the notifications are redelivered. At worst that launches a handler that finds no work.
        batch.commit().await.map(|()| Delivered::All)
    }

    fn tell_ended(&self, conversation: ConversationHandle, why: &str) {
        tracing::error!(
            target: "activator", service = self.service, %conversation,
            "the conversation of an event notification has ended ({why}); the server has dropped the event \
             notification with it, so that queue sends no notifications until it is created again"
        );
    }

    fn tell_listening(&mut self, queue: &QueueName) {
        self.board.listener(self.index, ListenerState::Listening, None);
        if self.health.works() {
            let database = self.link.options().database().unwrap_or("its default database");
            tracing::info!(
                target: "activator",
                "listening on {}, queue {queue}, at {} in {database}", self.service, self.link.address()
            );
        }
    }

    /// No notification arrives while the receiver reconnects, so the status must show that. The receiver itself logs
    /// the loss and the reconnection.
    fn show(&self, connectivity: &Connectivity) {
        match connectivity {
            Connectivity::Reconnecting(error) => {
                let reason = errors::chain(error);
                self.board.listener(self.index, ListenerState::Reconnecting, Some(reason));
            }
            _ => self.board.listener(self.index, ListenerState::Listening, None),
        }
    }

    fn tell_failure(&mut self, error: &Error) {
        let reason = errors::chain(error);
        if self.health.fails(error) {
            tracing::error!(
                target: "activator",
                "not listening on {} at {}: {reason}; retrying",
                self.service, self.link.address()
            );
        }
        if is_away(error) {
            self.board.lose_sight(self.index);
        }
        self.board.listener(self.index, ListenerState::Failing, Some(reason));
    }
}

/// Ends those conversations that are finished, and returns those that still have unread messages.
async fn end_finished(
    batch: &mut Batch,
    conversations: Vec<ConversationHandle>,
) -> client::Result<Vec<ConversationHandle>> {
    let mut unread = Vec::new();
    for conversation in conversations {
        if batch.end_if_finished(conversation).await? == Ending::Unread {
            unread.push(conversation);
        }
    }
    Ok(unread)
}

fn is_away(error: &Error) -> bool {
    error.is_retryable() || error.is_connection_lost()
}

fn not_handled(cause: impl std::error::Error + Send + Sync + 'static) -> Error {
    Error::new(ErrorKind::Handler, "a notification is returned to its queue").with_cause(cause)
}
