//! Builds a request: its destination, its timeout, and which message counts as the reply.

use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use tracing::Instrument as _;

use super::outcome::Until;
use super::pending_reply::PendingReply;
use super::plain::PlainRequesters;
use super::reply::Reply;
use super::requester::RequesterState;
use super::subscription::Subscription;
use super::transmit::TimeLimit;
use crate::client::connect::SessionPool;
use crate::client::error::{Error, Result};
use crate::client::runtime::Instant;
use crate::client::send::lifetime_seconds;
use crate::client::statements::{DialogSpec, Relation, Remembered};
use crate::client::telemetry::{self, Publishing};
use crate::client::values::{Body, ContractName, OutgoingMessage, ServiceName};

/// By default, a dialog's lifetime is the reply timeout plus this.
const DEFAULT_REST_OF_LIFE: Duration = Duration::from_secs(24 * 3600);
/// Sending a request gets at least this long, however short its timeout is.
const MIN_SEND_TIMEOUT: Duration = Duration::from_secs(1);
/// The longest note, in UTF-16 units.
const LONGEST_NOTE: usize = 400;

/// How long to wait for a reply, and which message counts as the reply.
#[derive(Clone)]
pub struct Wait {
    pub(super) timeout: Duration,
    pub(super) until: Until,
}

impl Wait {
    /// Waits at most this long for the first message.
    #[must_use]
    pub fn at_most(timeout: Duration) -> Self {
        Self { timeout, until: Arc::new(|_, _| true) }
    }

    /// Decides by message type and body which message is the reply. Earlier messages are progress. See
    /// [`Request::until`].
    #[must_use]
    pub fn until(mut self, is_reply: impl Fn(&str, &Body) -> bool + Send + Sync + 'static) -> Self {
        self.until = Arc::new(is_reply);
        self
    }
}

impl Default for Wait {
    /// At most 30 seconds, for the first message.
    fn default() -> Self {
        Self::at_most(Duration::from_secs(30))
    }
}

impl fmt::Debug for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Wait").field("timeout", &self.timeout).finish_non_exhaustive()
    }
}

/// The requester that reads the reply.
#[derive(Debug)]
enum Via {
    /// A requester that is open.
    Requester(Arc<RequesterState>),
    /// The requester that the broker opens for the service when it is first needed.
    Plain(SessionPool, PlainRequesters),
}

/// The builder of a request. Made by [`Broker::request`](crate::Broker::request) and
/// [`Requester::request`](super::Requester::request).
///
/// Awaiting it sends the request and waits for its reply. This takes one round trip plus those of the reader. Concurrent
/// requests share round trips, unless they are remembered. To wait later, call [`post`](Request::post).
///
/// # Errors
/// Those of [`post`](Request::post) and of [`PendingReply::reply`].
///
/// # Cancellation
/// Dropping the future leaves it unknown whether the request was sent; its reply goes to the recovery
/// handler, or waits in the table if the request is remembered.
#[derive(Debug)]
#[must_use = "nothing is sent before it is awaited, or `post` is called"]
pub struct Request {
    via: Via,
    parts: Result<(DialogSpec, OutgoingMessage)>,
    wait: Wait,
    note: Option<String>,
    pub(super) propagates_trace: bool,
}

impl IntoFuture for Request {
    type Output = Result<Reply>;
    type IntoFuture = Pin<Box<dyn Future<Output = Result<Reply>> + Send>>;

    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move { self.post().await?.reply().await })
    }
}

impl Request {
    /// A request that goes through the broker's own requester of its service.
    pub(crate) fn plain(
        sessions: SessionPool,
        requesters: PlainRequesters,
        parts: Result<(DialogSpec, OutgoingMessage)>,
    ) -> Self {
        Self {
            via: Via::Plain(sessions, requesters),
            parts,
            wait: Wait::default(),
            note: None,
            propagates_trace: false,
        }
    }

    pub(super) fn new(
        shared: Arc<RequesterState>,
        to: Result<ServiceName>,
        message: Result<OutgoingMessage>,
    ) -> Self {
        let parts = to.and_then(|to| Ok((DialogSpec::new(shared.service.clone(), to), message?)));
        Self {
            via: Via::Requester(shared),
            parts,
            wait: Wait::default(),
            note: None,
            propagates_trace: false,
        }
    }

    /// The contract. Default: the contract named `DEFAULT`.
    pub fn contract<C>(self, contract: C) -> Self
    where
        C: TryInto<ContractName>,
        Error: From<C::Error>,
    {
        self.set(|spec| {
            spec.contract = Some(contract.try_into()?);
            Ok(())
        })
    }

    /// Names the broker instance of the target: its identifier, or `CURRENT DATABASE`. Default: any that a
    /// route leads to.
    pub fn broker_instance(self, instance: impl Into<String>) -> Self {
        self.set(|spec| {
            spec.broker_instance = Some(instance.into());
            Ok(())
        })
    }

    /// How long the dialog may live if it is not ended. Default: the reply timeout plus one day, so that even an
    /// unanswered request is eventually cleaned up.
    pub fn lifetime(self, lifetime: Duration) -> Self {
        self.set(|spec| {
            spec.lifetime_seconds = Some(lifetime_seconds(lifetime)?);
            Ok(())
        })
    }

    /// Whether the dialog is encrypted, which requires a master key in the database; see
    /// [`DialogBuilder::encryption`](super::super::DialogBuilder::encryption). Default: no.
    pub fn encryption(self, required: bool) -> Self {
        self.set(|spec| {
            spec.encryption = required;
            Ok(())
        })
    }

    /// How long the whole call may take: connecting, sending, and waiting for the reply, progress included. Default:
    /// 30 seconds.
    ///
    /// Sending always gets at least one second. If the reply is just being received when the time runs out, the call
    /// waits up to two seconds longer for it. Otherwise it looks for the cause for at most half a second.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// let request = broker.request("//shop/web", "//shop/prices", "DEFAULT", "teapot");
    /// let reply = request.timeout(std::time::Duration::from_secs(5)).await?;
    /// # Ok(()) }
    /// ```
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.wait.timeout = timeout;
        self
    }

    /// Decides by message type and body which message is the reply. Earlier messages are progress: each is passed to
    /// `is_reply` when it arrives, and is then consumed. Default: the first message is the reply.
    ///
    /// The task that reads the queue calls the closure, so keep it quick. It is called again for the same message if
    /// a transaction is repeated. If it panics, the message counts as the reply.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// let request = broker.request("//shop/web", "//shop/orders", "DEFAULT", "one teapot");
    /// let reply = request.until(|message_type, _body| message_type == "//shop/confirmed").await?;
    /// # Ok(()) }
    /// ```
    pub fn until(mut self, is_reply: impl Fn(&str, &Body) -> bool + Send + Sync + 'static) -> Self {
        self.wait = self.wait.until(is_reply);
        self
    }

    /// A note of at most 400 characters that is stored with the request. Use it for data that the program needs to
    /// process the reply after a restart. It has no effect unless the requester remembers its requests.
    pub fn note(mut self, note: impl Into<String>) -> Self {
        self.note = Some(note.into());
        self
    }

    /// Sends the current OpenTelemetry trace context with the request; see
    /// [`Sender::propagate_trace`](crate::Sender::propagate_trace). Feature `opentelemetry`. Default: off.
    #[cfg(feature = "opentelemetry")]
    pub fn propagate_trace(mut self) -> Self {
        self.propagates_trace = true;
        self
    }

    /// Sends the request, and returns a pending reply to await later.
    ///
    /// # Errors
    /// `Config` for an invalid name or note; `ObjectMissing` when the contract does not exist;
    /// `MessageRefused` for a wrong type or body; `Timeout` when the request could not be sent in time;
    /// `CommitUnknown` when the response was lost or did not come in time: then the
    /// request may have been sent, and its reply goes to the recovery handler or the table. A missing
    /// *target* shows as a time-out, which names it if the login can see that.
    ///
    /// # Cancellation
    /// As for an awaited [`Request`].
    pub async fn post(self) -> Result<PendingReply> {
        let Self { via, parts, wait, note, propagates_trace } = self;
        let (mut spec, mut message) = parts?;
        let limit = TimeLimit { started: Instant::now(), timeout: wait.timeout.max(MIN_SEND_TIMEOUT) };
        let shared = match via {
            Via::Requester(shared) => shared,
            Via::Plain(sessions, requesters) => {
                limit.before_sending(requesters.of(sessions, &spec.from)).await?.shared
            }
        };
        check_note(note.as_deref())?;

        let messages = std::slice::from_mut(&mut message);
        let span = telemetry::publish_span(Some(spec.to.as_str()), Publishing::Now, messages);
        if propagates_trace {
            let tracing = shared.carrier.add_trace(&shared.sessions, spec.contract.as_ref(), &span, messages);
            limit.before_sending(Box::pin(tracing)).await?;
        }

        spec.relation = Relation::Group(shared.group.as_uuid());
        if spec.lifetime_seconds.is_none() {
            spec.lifetime_seconds = lifetime_seconds(wait.timeout.saturating_add(DEFAULT_REST_OF_LIFE)).ok();
        }
        let subscription = Subscription::new(Arc::clone(&shared), None, Arc::clone(&wait.until))?;
        shared.start();

        let remembered = shared.remembered_as.as_deref().map(|requester| Remembered {
            requester,
            note: note.as_deref(),
            timeout_seconds: i32::try_from(wait.timeout.as_secs()).unwrap_or(i32::MAX),
        });
        let conversation = shared
            .transmitter
            .send(subscription.id, spec.clone(), message, remembered, limit)
            .instrument(span)
            .await?;

        subscription.learn_conversation(conversation);
        shared.destinations.check_once(&shared.sessions, &spec);
        Ok(PendingReply::sent(subscription, conversation, Some(spec), wait, limit.started))
    }

    fn set(mut self, change: impl FnOnce(&mut DialogSpec) -> Result<()>) -> Self {
        self.parts = self.parts.and_then(|(mut spec, message)| {
            change(&mut spec)?;
            Ok((spec, message))
        });
        self
    }
}

fn check_note(note: Option<&str>) -> Result<()> {
    match note.map_or(0, |note| note.encode_utf16().count()) {
        0..=LONGEST_NOTE => Ok(()),
        length => Err(Error::config(format!("a note has at most {LONGEST_NOTE} characters, not {length}"))),
    }
}
