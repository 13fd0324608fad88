//! The client's error type: a kind, a short text, the server's message, and the cause.
//!
//! Callers match on [`ErrorKind`] or use predicates (`is_retryable`, `dialog_is_over`, ...). The driver's errors are
//! translated in `session`; nothing here names the driver.

mod denied;
mod failover;
mod kind;
mod missing_object;
mod missing_table;
mod outdated;
pub mod server_codes;
mod server_error;

use std::convert::Infallible;
use std::error::Error as StdError;
use std::fmt;
use std::sync::Arc;

use super::values::{Body, ConversationHandle, ErrorBody};

pub use kind::ErrorKind;
pub(crate) use missing_table::CREATE_TABLES;
pub(crate) use outdated::UPGRADE_ADVICE;
pub(crate) use server_codes::Advice;
pub use server_error::ServerError;
use server_error::one_line;

/// The result of every fallible call of the client.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Any failure of the client.
///
/// `Display` is one line: what was attempted, the server's number and meaning, and what to do. For an error that
/// THROW or RAISERROR has raised, and for one of syntax or a name, it has the server's own text. Other texts can quote
/// a row, so they follow in [`source`](StdError::source), as do other causes. Clones share the cause.
#[derive(Clone)]
pub struct Error {
    inner: Box<Inner>,
}

#[derive(Clone)]
struct Inner {
    kind: ErrorKind,
    text: String,
    server: Option<ServerError>,
    /// The source in place of `server` if `Display` has its text, so that a chain of errors shows that once.
    shown: Option<ServerError>,
    conversation: Option<ConversationHandle>,
    body: Option<Body>,
    cause: Option<Arc<dyn StdError + Send + Sync>>,
    detail: Option<Detail>,
    /// The database of the connection, if an object is missing.
    database: Option<String>,
    /// A wrong setting that could explain a failed login, unless the same settings have worked before.
    suspected_setting: Option<String>,
}

/// What the library has to know about an error beyond its public kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Detail {
    /// The text has advice that replaces the usual one for the server's error.
    OwnAdvice,
    /// A connection attempt has failed for a reason that may be temporary.
    MayConnectLater,
    /// An unreadable body is valid JSON, which only does not fit the type that was asked for.
    OtherShape,
    UnreadReplies,
    /// The kind of object that the server has not found.
    Missing(&'static str),
    /// One of ssbroker's objects lacks a column or a parameter.
    MayBeOutdated,
}

impl Error {
    /// An error of this kind with a lower-case, one-line text.
    #[must_use]
    pub fn new(kind: ErrorKind, text: impl Into<String>) -> Self {
        Self::of(kind, text.into(), None)
    }

    /// An error the server reported; its kind is looked up by its number.
    #[must_use]
    pub fn from_server(error: ServerError) -> Self {
        Self::of(error.kind(), String::new(), Some(error))
    }

    /// A dialog that has ended or failed cannot be repaired until a reader has received its replies.
    pub(crate) fn unread_replies(dialog: ConversationHandle) -> Self {
        let mut error = Self::new(ErrorKind::Transient, format!("dialog {dialog} has unread replies"));
        error.inner.detail = Some(Detail::UnreadReplies);
        error
    }

    /// For an error of one of ssbroker's procedures, whose number the server does not define.
    pub(crate) fn with_kind(mut self, kind: ErrorKind) -> Self {
        self.inner.kind = kind;
        self
    }

    pub(crate) fn is_unread_replies(&self) -> bool {
        self.inner.detail == Some(Detail::UnreadReplies)
    }

    fn of(kind: ErrorKind, text: String, server: Option<ServerError>) -> Self {
        let shown = server.as_ref().filter(|server| server.has_printable_text() && explain(server).is_none());
        let inner = Inner {
            shown: shown.map(ServerError::as_shown),
            kind,
            text,
            server,
            conversation: None,
            body: None,
            cause: None,
            detail: None,
            database: None,
            suspected_setting: None,
        };
        Self { inner: Box::new(inner) }
    }

    /// A failure of the caller's own handler, kept as the cause.
    #[must_use]
    pub fn handler(cause: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        Self::new(ErrorKind::Handler, "the handler failed").with_cause(cause)
    }

    pub(crate) fn config(text: impl Into<String>) -> Self {
        Self::new(ErrorKind::Config, text)
    }

    pub(crate) fn value(text: impl Into<String>) -> Self {
        Self::new(ErrorKind::Value, text)
    }

    pub(crate) fn unreadable(text: impl Into<String>) -> Self {
        Self::new(ErrorKind::BodyUnreadable, text)
    }

    #[cfg(feature = "json")]
    pub(crate) fn with_other_shape(mut self, is_other_shape: bool) -> Self {
        self.inner.detail = is_other_shape.then_some(Detail::OtherShape);
        self
    }

    pub(crate) fn is_other_shape(&self) -> bool {
        self.inner.detail == Some(Detail::OtherShape)
    }

    /// The same error with a cause below it.
    #[must_use]
    pub fn with_cause(mut self, cause: impl Into<Box<dyn StdError + Send + Sync>>) -> Self {
        self.inner.cause = Some(Arc::from(cause.into()));
        self
    }

    /// The same error, saying first what was attempted: `"receiving from [dbo].[orders]"`.
    #[must_use]
    pub fn during(mut self, action: impl fmt::Display) -> Self {
        let text = &mut self.inner.text;
        *text = if text.is_empty() { action.to_string() } else { format!("{action}: {text}") };
        self
    }

    /// The same error with the place in a script that has caused it. A lock timeout also says what the script waited for.
    pub(crate) fn in_script(self, place: impl fmt::Display) -> Self {
        let blocked = ", which needs an object that an open transaction of another session has locked";
        let cause = if self.is_lock_timeout() { blocked } else { "" };
        // A script can change its database with USE.
        self.in_database(None).during(format_args!("running {place}{cause}"))
    }

    /// The same error with its own text changed.
    pub(crate) fn reworded(mut self, change: impl FnOnce(&str) -> String) -> Self {
        self.inner.text = change(&self.inner.text);
        self
    }

    /// The same error of a login, with the setting that is to blame unless the server is restarting.
    pub(crate) fn suspecting(mut self, setting: String) -> Self {
        self.inner.suspected_setting = Some(setting);
        self
    }

    /// The same error of a login whose settings have worked before, so that it blames none of them.
    pub(crate) fn after_successful_login(mut self) -> Self {
        if self.inner.suspected_setting.take().is_some() {
            self.inner.text += "; the server is unreachable, as during a failover or a restart";
        }
        self
    }

    /// The same error with a text that says what to do, in place of the usual advice.
    pub(crate) fn with_advice(mut self, text: String) -> Self {
        self.inner.text = text;
        self.inner.detail = Some(Detail::OwnAdvice);
        self
    }

    pub(crate) fn on_conversation(mut self, conversation: ConversationHandle) -> Self {
        self.inner.conversation = Some(conversation);
        self
    }

    pub(crate) fn about_body(mut self, body: Body) -> Self {
        self.inner.body = Some(body);
        self
    }

    /// The category of the error, by which a program decides what to do.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// match broker.request("//shop/web", "//shop/orders", "DEFAULT", "one teapot").await {
    ///     Err(error) if error.kind() == ssbroker::ErrorKind::ReplyTimeout => println!("no reply yet"),
    ///     reply => println!("{}", reply?.body.to_text()?),
    /// }
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn kind(&self) -> ErrorKind {
        self.inner.kind
    }

    /// The server's error, if the error came from the server.
    #[must_use]
    pub fn server(&self) -> Option<&ServerError> {
        self.inner.server.as_ref()
    }

    /// The server's error number, if the server reported one. Compare with the constants of
    /// [`server_codes`].
    #[must_use]
    pub fn server_number(&self) -> Option<u32> {
        self.server().map(|error| error.number)
    }

    /// The conversation that the error concerns. It is set for a failed request whose dialog had been begun, for a
    /// message whose body [`Message::read_body`](super::Message::read_body) could not read, and for a message that is
    /// too long for a receiver.
    #[must_use]
    pub fn conversation(&self) -> Option<ConversationHandle> {
        self.inner.conversation
    }

    /// The body that [`Message::read_body`](super::Message::read_body) could not read, byte for byte. For
    /// [`ErrorKind::Handler`], the body of a message that has left its queue and could not be dead-lettered.
    #[must_use]
    pub fn body(&self) -> Option<&Body> {
        self.inner.body.as_ref()
    }

    /// What the Error message of the conversation says, for [`ErrorKind::RequestFailed`].
    #[must_use]
    pub fn conversation_error(&self) -> Option<&ErrorBody> {
        self.inner.cause.as_deref().and_then(|cause| cause.downcast_ref())
    }

    /// What to do about it, for numbers in the catalogue. `None` for an unknown commit outcome, where only the
    /// caller knows whether repeating is safe.
    #[must_use]
    pub fn advice(&self) -> Option<Advice> {
        let code = self.server_number().and_then(server_codes::lookup)?;
        (self.kind() != ErrorKind::CommitUnknown).then_some(code.advice)
    }

    /// Whether doing the same thing again, in a new transaction, may succeed.
    ///
    /// An unknown commit is not retryable, because repeating it could do the work twice. A failed attempt to connect
    /// is retryable, unless the password, the account, the certificate or the options were rejected.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        matches!(
            self.kind(),
            ErrorKind::Transient
                | ErrorKind::ConnectionLost
                | ErrorKind::Timeout
                | ErrorKind::PoolExhausted
                | ErrorKind::Connect
                | ErrorKind::Failover
        ) || self.advice() == Some(Advice::Retry)
            || self.inner.detail == Some(Detail::MayConnectLater)
    }

    /// Whether the connection is gone or of no use any more, including when a commit was on its way.
    #[must_use]
    pub fn is_connection_lost(&self) -> bool {
        matches!(
            self.kind(),
            ErrorKind::ConnectionLost | ErrorKind::Timeout | ErrorKind::CommitUnknown | ErrorKind::Protocol
        ) || self.is_failover()
            || self.server().is_some_and(ServerError::ends_connection)
    }

    /// Whether the server cannot be reached, trusted or logged in to, or the connection to it was lost.
    pub(crate) fn is_unreachable(&self) -> bool {
        use ErrorKind::{Connect, LoginFailed, PoolExhausted, Tls};
        self.is_connection_lost() || matches!(self.kind(), Connect | Tls | LoginFailed | PoolExhausted)
    }

    /// Whether the server answered a request that commits with an error, so that it is safe to repeat.
    pub(crate) fn is_certainly_not_committed(&self) -> bool {
        self.server().is_some() && self.kind() != ErrorKind::CommitUnknown
    }

    /// Whether a statement gave up waiting for a lock.
    pub(crate) fn is_lock_timeout(&self) -> bool {
        self.server_number() == Some(server_codes::LOCK_TIMEOUT)
    }

    /// Whether this dialog will never carry another message.
    #[must_use]
    pub fn dialog_is_over(&self) -> bool {
        self.kind() == ErrorKind::DialogOver
    }

    /// Whether the queue is disabled and must be enabled by an administrator.
    #[must_use]
    pub fn queue_is_disabled(&self) -> bool {
        self.kind() == ErrorKind::QueueDisabled
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_problem(f)?;
        self.database().map_or(Ok(()), |name| write!(f, " (connected to database {})", one_line(name)))
    }
}

impl Error {
    fn write_problem(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = one_line(&self.inner.text);
        if let Some(setting) = &self.inner.suspected_setting {
            return write!(f, "{text}; unless the server is restarting, {setting}");
        }
        let Some(server) = self.server() else { return f.write_str(&text) };
        if self.inner.detail == Some(Detail::OwnAdvice) {
            return write!(f, "{text} (server error {})", server.number);
        }
        if !text.is_empty() {
            write!(f, "{text}: ")?;
        }
        if let Some(explanation) = explain(server) {
            return f.write_str(&explanation);
        }

        let code = server_codes::lookup(server.number);
        let meaning = match code {
            _ if self.inner.shown.is_some() => one_line(&server.message),
            Some(code) => code.meaning.to_owned(),
            None => return write!(f, "server error {}", server.number),
        };
        write!(f, "{meaning} (server error {})", server.number)?;

        if let Some(kind) = self.missing_kind() {
            write!(f, "; there is no such {kind}")?;
        } else if self.advises_upgrade() {
            write!(f, "; {UPGRADE_ADVICE}")?;
        } else if code.is_some() && !server.is_user_defined() {
            let advice =
                self.advice().map_or("check whether it took effect before repeating it", Advice::text);
            write!(f, "; {advice}")?;
        }
        Ok(())
    }
}

/// The library's own text for a server error whose fix it knows.
fn explain(error: &ServerError) -> Option<String> {
    missing_table::explain(error).or_else(|| denied::explain(error))
}

/// `{:?}` prints the sentence and its causes, because `main` and `unwrap` print that form. `{:#?}` prints the fields.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !f.alternate() {
            write!(f, "{self}")?;
            let mut causes = std::iter::successors(self.source(), |&cause| cause.source());
            return causes.try_for_each(|cause| write!(f, ": {cause:#}"));
        }

        f.debug_struct("Error")
            .field("kind", &self.inner.kind)
            .field("text", &self.inner.text)
            .field("server", &self.inner.server)
            .field("conversation", &self.inner.conversation)
            .field("body", &self.inner.body)
            .field("cause", &self.inner.cause)
            .finish()
    }
}

/// Lets an already validated name be passed where a string is also accepted.
impl From<Infallible> for Error {
    fn from(never: Infallible) -> Self {
        match never {}
    }
}

impl StdError for Error {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        if let Some(server) = self.inner.shown.as_ref().or(self.server()) {
            return Some(server);
        }
        self.inner.cause.as_deref().map(|cause| cause as &(dyn StdError + 'static))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_number_of_the_catalogue_answers_the_four_questions_by_its_kind() {
        for code in server_codes::CATALOGUE {
            let error = Error::from_server(ServerError::new(code.number, "text\r\nof the server"));
            assert_eq!(error.kind(), code.kind);
            assert_eq!(error.dialog_is_over(), code.advice == Advice::ReplaceDialog, "{code:?}");
            assert_eq!(error.queue_is_disabled(), code.advice == Advice::StopQueue, "{code:?}");
            let again = matches!(code.advice, Advice::Retry | Advice::Reconnect);
            assert_eq!(error.is_retryable(), again, "{code:?}");
            let gone = matches!(code.kind, ErrorKind::ConnectionLost | ErrorKind::Failover)
                || [40020, 40143, 40166, 40197, 40540].contains(&code.number);
            assert_eq!(error.is_connection_lost(), gone, "{code:?}");
            assert_eq!(error.server_number(), Some(code.number));
        }
    }

    #[test]
    fn the_text_is_one_line_with_action_number_and_advice_and_the_cause_has_the_servers_words() {
        let error =
            Error::from_server(ServerError::new(9617, "The queue is\r\noff.")).during("receiving from [q]");
        assert_eq!(
            error.to_string(),
            "receiving from [q]: the queue is disabled (server error 9617); find the poison message, then enable the queue"
        );
        assert_eq!(
            error.source().unwrap().to_string(),
            "The queue is off. (server error 9617, class 16, state 1)"
        );
        assert_eq!(format!("{:#}", error.source().unwrap()), "The queue is off. (class 16, state 1)");
    }

    #[test]
    fn debug_prints_the_sentence_with_its_causes_and_its_alternate_form_prints_the_fields() {
        let disabled = Error::from_server(ServerError::new(9617, "The queue is off."));
        let error = Error::new(ErrorKind::Connect, "the worker cannot start").with_cause(disabled);

        assert_eq!(
            format!("{error:?}"),
            "the worker cannot start: the queue is disabled (server error 9617); find the poison message, then enable \
             the queue: The queue is off. (class 16, state 1)"
        );
        assert!(format!("{error:#?}").starts_with("Error {\n    kind: Connect,\n"), "{error:#?}");
    }

    #[test]
    fn a_lost_answer_to_a_commit_is_an_unknown_outcome_and_not_retryable() {
        for kind in [ErrorKind::ConnectionLost, ErrorKind::Timeout, ErrorKind::Protocol] {
            let error = Error::new(kind, "gone").into_commit_outcome();
            assert_eq!(error.kind(), ErrorKind::CommitUnknown);
            assert!(!error.is_retryable() && error.is_connection_lost());
        }
        let refused = Error::from_server(ServerError::new(3902, "no transaction")).into_commit_outcome();
        assert_eq!(refused.kind(), ErrorKind::Statement);
    }

    #[test]
    fn an_unknown_number_of_high_severity_means_a_lost_connection() {
        let mut server = ServerError::new(99_999, "fatal");
        assert_eq!(Error::from_server(server.clone()).kind(), ErrorKind::Statement);
        server.class = 20;
        assert_eq!(Error::from_server(server).kind(), ErrorKind::ConnectionLost);
    }
}
