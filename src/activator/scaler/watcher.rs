//! Watches any number of queues over one database session, and reacts to their notifications immediately.
//!
//! Each round waits briefly for notifications, asks in one request which queues have messages, and inspects the
//! queues that clients ask about. `backlog` decides which messages count.

use super::backlog;
use crate::activator::connections::Health;
use crate::activator::notification::{Notice, QueueEvent};
use crate::activator::tasks::clock;
use crate::activator::text::errors;
use crate::client::{
    self, Broker, BrokerOptions, Error, ErrorKind, Message, MessageKind, QueueLocation, QueueName,
    QueueState, ServiceName, Visible,
};
use std::collections::HashMap;
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, oneshot, watch};

/// How long to wait for notifications before the next poll.
const WAIT: Duration = Duration::from_millis(500);
/// A survey scans a shared queue, so the pause after it is this many times as long as it took.
const REST: u32 = 10;
/// How often the log repeats that the notification queue is shared.
const WARN_AGAIN: Duration = Duration::from_secs(3600);
/// How often a queue that had messages is counted again, to see whether it is empty.
const CLOSE_LOOK: Duration = Duration::from_secs(5);
/// How long a queue is still polled after the last request about it.
const KEEP: Duration = Duration::from_secs(300);
/// Pause after a failure.
const RETRY: Duration = Duration::from_secs(1);

/// A client's question about a queue.
pub(super) struct Question {
    pub(super) queue: QueueLocation,
    /// The activation threshold of the ScaledObject.
    pub(super) threshold: u64,
    pub(super) answer: oneshot::Sender<client::Result<Seen>>,
}

/// The result of polling a queue.
#[derive(Debug, Clone)]
pub(super) struct Seen {
    /// The number of messages that need a handler, now and whenever it changes.
    pub(super) messages: watch::Receiver<u64>,
    /// The same number for the metric, which is hidden if the login cannot see messages in flight.
    pub(super) depth: Visible<u64>,
}

/// Returns the options for each new connection.
pub(super) type Options = Box<dyn Fn() -> client::Result<BrokerOptions> + Send + Sync>;

/// The task that polls the queues.
pub(super) struct Watcher {
    options: Options,
    /// The service that gets notifications. Without one, the queues are only polled.
    service: Option<ServiceName>,
    questions: mpsc::Receiver<Question>,
    queues: HashMap<String, Watched>,
    stored: backlog::StoredCounts,
    health: Health,
    /// When the notification queue may be surveyed again.
    survey_at: Instant,
    /// When the log last said that the notification queue is shared.
    warned_at: Option<Instant>,
}

struct Watched {
    queue: QueueLocation,
    /// The database, schema and name as they appear in notifications, in lowercase.
    names: [String; 3],
    /// Its database and its name as the catalog spells them, by which its jobs are found.
    in_catalog: (String, QueueName),
    messages: watch::Sender<u64>,
    is_enabled: bool,
    /// Whether its jobs are paused.
    is_paused: bool,
    /// The highest activation threshold of the ScaledObjects that have asked.
    threshold: u64,
    asked_at: Instant,
    looked_at: Instant,
}

impl Watcher {
    pub(super) fn new(
        options: Options,
        service: Option<ServiceName>,
        questions: mpsc::Receiver<Question>,
    ) -> Self {
        Self {
            options,
            service,
            questions,
            queues: HashMap::new(),
            stored: backlog::StoredCounts::default(),
            health: Health::default(),
            survey_at: clock::now(),
            warned_at: None,
        }
    }

    /// Polls until it is dropped. While the server is unreachable, questions get an error.
    pub(super) async fn run(mut self) {
        loop {
            let Err(error) = self.watch().await;
            if self.health.fails(&error) {
                let reason = errors::chain(&error);
                tracing::error!(target: "scaler", "cannot poll the queues: {reason}; retrying");
            }
            let pause = tokio::time::sleep(RETRY);
            tokio::pin!(pause);
            loop {
                tokio::select! {
                    () = &mut pause => break,
                    Some(question) = self.questions.recv() => drop(question.answer.send(Err(error.clone()))),
                }
            }
        }
    }

    async fn watch(&mut self) -> Result<std::convert::Infallible, Error> {
        let broker = Broker::with_options((self.options)()?.with_max_pool_size(1)).await?;
        let notifications = match &self.service {
            Some(service) => Some((service.clone(), broker.queue_of(service).await?)),
            None => None,
        };
        loop {
            match &notifications {
                Some((service, queue)) => self.hear(&broker, service, queue).await?,
                None => self.pause(&broker).await?,
            }
            while let Ok(question) = self.questions.try_recv() {
                self.answer(&broker, question).await?;
            }
            self.sweep(&broker).await?;
            if self.health.works() {
                tracing::info!(target: "scaler", "polling the queues works again");
            }
        }
    }

    /// Waits for notifications, and reports the queues they name. It receives no other message: the queue may be
    /// shared with an application.
    async fn hear(
        &mut self,
        broker: &Broker,
        service: &ServiceName,
        queue: &QueueName,
    ) -> client::Result<()> {
        if self.survey_at > clock::now() {
            return self.pause(broker).await;
        }

        broker.admin().wait_for_message(queue, WAIT).await?;
        let survey = broker.admin().survey_notifications(queue, &[service.as_str().to_owned()]).await?;
        for conversation in survey.conversations {
            broker
                .admin()
                .take_notifications(queue, conversation)
                .await?
                .iter()
                .for_each(|one| self.heard(one));
        }

        if let Some((other, message_type)) = survey.foreign {
            // That message ends every wait at once, so only a pause keeps this from spinning.
            self.survey_at = clock::now() + WAIT.max(survey.took * REST);
            if self.warned_at.is_none_or(|at| clock::since(at) > WARN_AGAIN) {
                self.warned_at = Some(clock::now());
                tracing::warn!(
                    target: "scaler",
                    "the notification queue {queue} also holds messages that are not the scaler's, such as one \
                     of type {message_type} for service {other}; the scaler leaves them there and polls \
                     instead of waiting; give service {service} a queue of its own"
                );
            }
        }
        Ok(())
    }

    fn heard(&self, message: &Message) {
        if let MessageKind::EndDialog | MessageKind::Error(_) = message.kind {
            let error = if let MessageKind::Error(error) = &message.kind { Some(error) } else { None };
            tracing::error!(
                target: "scaler",
                code = error.map(|error| error.code),
                text = error.map(|error| error.description.as_str()),
                "the server has ended an event notification, so new messages are detected up to half a second \
                 later; create it again"
            );
        } else if let Some(names) = activated(message) {
            for watched in self.queues.values().filter(|watched| watched.names == names) {
                watched.has_a_message();
            }
        }
    }

    /// Waits for one poll interval without receiving notifications. A client's question ends the wait.
    async fn pause(&mut self, broker: &Broker) -> client::Result<()> {
        match tokio::time::timeout(WAIT, self.questions.recv()).await {
            Ok(Some(question)) => self.answer(broker, question).await,
            Ok(None) | Err(_) => Ok(()),
        }
    }

    async fn answer(&mut self, broker: &Broker, question: Question) -> client::Result<()> {
        let Question { queue, threshold, answer } = question;
        let seen = self.look(broker, &queue, threshold).await;
        let fault = seen.as_ref().err().filter(|error| concerns_all(error)).cloned();
        // The caller may have stopped waiting.
        let _ = answer.send(seen);
        fault.map_or(Ok(()), Err)
    }

    /// Inspects a queue, and polls it from now on.
    async fn look(&mut self, broker: &Broker, queue: &QueueLocation, threshold: u64) -> client::Result<Seen> {
        let key = queue.quoted().to_lowercase();
        let state = match broker.inspect_queue(queue).await.and_then(|state| visible(queue, state)) {
            Ok(state) => state,
            Err(error) => {
                self.queues.remove(&key);
                return Err(error);
            }
        };

        let details = state.details.as_ref().known().and_then(Option::as_ref);
        let name = details.map_or(queue.queue(), |details| &details.name);
        let in_catalog = (state.database.database.clone(), name.clone());
        let stored = match backlog::is_enabled(&state) {
            true => self.stored.of(broker, &in_catalog).await?,
            false => backlog::Stored::default(),
        };
        let queued = backlog::count(broker, queue, &state).await?;
        let messages = backlog::needing_handlers(queued + stored.messages, &stored.jobs);

        let now = clock::now();
        let names = names(&state);
        let watched = self.queues.entry(key).or_insert_with(|| Watched {
            queue: queue.clone(),
            names,
            in_catalog,
            messages: watch::Sender::new(messages),
            is_enabled: true,
            is_paused: false,
            threshold,
            asked_at: now,
            looked_at: now,
        });

        watched.asked_at = now;
        watched.looked_at = now;
        watched.is_paused = stored.jobs.paused_seconds.is_some();
        watched.is_enabled = backlog::is_enabled(&state);
        watched.threshold = watched.threshold.max(threshold);
        watched.messages.send_if_modified(|before| std::mem::replace(before, messages) != messages);

        let depth = state.depth.missing().map_or(Visible::Known(messages), Visible::Hidden);
        Ok(Seen { messages: watched.messages.subscribe(), depth })
    }

    /// Finds the queues that have messages which no reader is working on, with one request for all queues.
    async fn sweep(&mut self, broker: &Broker) -> client::Result<()> {
        self.queues.retain(|_, one| one.messages.receiver_count() > 0 || clock::since(one.asked_at) < KEEP);
        let queues: Vec<QueueLocation> = self.queues.values().map(|one| one.queue.clone()).collect();
        let ready = match broker.ready_queues(&queues).await {
            Ok(ready) => ready,
            Err(error) if concerns_all(&error) => return Err(error),
            // A queue is gone, or the login can no longer see it. Inspect each queue, and keep the visible ones.
            Err(_) => return self.look_again(broker, queues).await,
        };
        let mut due = Vec::new();
        for (watched, is_ready) in self.queues.values_mut().zip(ready) {
            // An error of the database is ignored here, because counting the queue reports it.
            let stored = self.stored.of(broker, &watched.in_catalog).await.unwrap_or_default();
            watched.is_paused = stored.jobs.paused_seconds.is_some();
            let is_ready = backlog::needing_handlers(u64::from(is_ready) + stored.messages, &stored.jobs) > 0;
            if is_ready {
                watched.has_a_message();
            }
            if watched.needs_counting(is_ready) {
                due.push(watched.queue.clone());
            }
        }
        self.look_again(broker, due).await
    }

    async fn look_again(&mut self, broker: &Broker, queues: Vec<QueueLocation>) -> client::Result<()> {
        for queue in queues {
            let key = queue.quoted().to_lowercase();
            let asked_at = self.queues.get(&key).map(|one| one.asked_at);
            match self.look(broker, &queue, 0).await {
                Err(error) if concerns_all(&error) => return Err(error),
                Err(error) => {
                    let reason = errors::chain(&error);
                    tracing::warn!(target: "scaler", "{queue} is no longer polled: {reason}");
                }
                // No client has asked, so restore the time of the last request.
                Ok(_) => {
                    if let (Some(watched), Some(asked_at)) = (self.queues.get_mut(&key), asked_at) {
                        watched.asked_at = asked_at;
                    }
                }
            }
        }
        Ok(())
    }
}

impl Watched {
    /// Reports the first message at once, without counting.
    fn has_a_message(&self) {
        if self.is_enabled && !self.is_paused && *self.messages.borrow() == 0 {
            self.messages.send_replace(1);
        }
    }

    /// A queue that could pass a threshold is counted often. One that could become empty or be enabled again can wait.
    fn needs_counting(&self, is_ready: bool) -> bool {
        let messages = *self.messages.borrow();
        let elapsed = clock::since(self.looked_at);
        let could_activate = is_ready && self.is_enabled && messages <= self.threshold;
        (could_activate && elapsed >= WAIT) || ((is_ready || messages > 0) && elapsed > CLOSE_LOOK)
    }
}

/// The queue a notification is for.
fn activated(message: &Message) -> Option<[String; 3]> {
    let notice = Notice::parse(Some(message.body.as_bytes())).ok()?;
    let is_activation = notice.event == QueueEvent::QueueActivation;
    is_activation.then(|| [notice.database, notice.schema, notice.queue].map(|name| name.to_lowercase()))
}

fn names(state: &QueueState) -> [String; 3] {
    let name = state.details.as_ref().known().and_then(Option::as_ref).map(|details| &details.name);
    let schema = name.and_then(QueueName::schema).unwrap_or_default();
    [&state.database.database, schema, name.map(QueueName::name).unwrap_or_default()].map(str::to_lowercase)
}

/// Returns the state of the queue, or an error if it does not exist or the login may not read it.
fn visible(queue: &QueueLocation, state: Option<QueueState>) -> client::Result<QueueState> {
    let missing = |what: String| Err(Error::new(ErrorKind::ObjectMissing, what));
    let Some(state) = state else {
        return missing(format!("the database of {queue} does not exist, or the login cannot see it"));
    };
    if state.details == Visible::Known(None) {
        let database = &state.database.database;
        let login = &state.database.login;
        return missing(format!(
            "there is no queue {queue} in database {database}, or login {login} cannot see it"
        ));
    }
    match state.ready.missing().or(state.details.as_ref().missing()) {
        Some(right) => Err(Error::new(
            ErrorKind::PermissionDenied,
            format!("login {} lacks {right} on {queue}", state.database.login),
        )),
        None => Ok(state),
    }
}

/// Whether the error concerns the connection rather than a single queue.
fn concerns_all(error: &Error) -> bool {
    error.is_retryable() || error.is_connection_lost() || error.kind() == ErrorKind::LoginFailed
}
