//! The kinds of errors a program can tell apart.

/// What went wrong, as far as a program can act on it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A connection string, an option or a name is not valid. Nothing was sent.
    Config,
    /// No connection could be made: address or network.
    Connect,
    /// No encrypted connection could be agreed on, usually because the certificate is not trusted.
    Tls,
    /// The server refused the login or the database.
    LoginFailed,
    /// The connection broke, or the server ended the session. What was not committed is rolled back.
    ConnectionLost,
    /// Every connection of the pool stayed in use for as long as a caller may wait for one. Nothing was sent;
    /// a larger pool helps, or shorter use.
    PoolExhausted,
    /// A deadline of ours passed. The connection is given up, so that what was not committed is rolled back.
    Timeout,
    /// The connection broke, the server ended the session or a deadline passed while a commit was on its way:
    /// it may have happened or not.
    CommitUnknown,
    /// The conversation ended, failed or never existed: begin another one.
    DialogOver,
    /// The queue is switched off, usually by the rule of five roll backs.
    QueueDisabled,
    /// Service Broker is disabled in a database.
    BrokerDisabled,
    /// A permission is missing.
    PermissionDenied,
    /// A dialog is over, and this login may not see which of its messages were never delivered: only members
    /// of db_owner can, or whoever may run the procedures of `sql/07-sending.sql`.
    PendingUnknown,
    /// A queue, service, contract, message type or database does not exist.
    ObjectMissing,
    /// A declared object exists, but not as declared.
    ObjectDiffers,
    /// The message itself is refused: its type, its body, its size.
    MessageRefused,
    /// The next message of a queue has a longer body than the receiver allows. It stays there;
    /// [`Error::conversation`](super::Error::conversation) says on which conversation it came.
    BodyTooLarge,
    /// The server says: later. A deadlock, a lock timeout, a database that is starting.
    Transient,
    /// The database is a secondary replica, read-only or moving here: connect again, to the listener's name.
    Failover,
    /// Another broker answers under the same name: the database was restored, attached or given a new broker,
    /// or failed over to a copy. Conversations of the old one are not known to it.
    BrokerChanged,
    /// The lease on a stored message ran out and somebody else has taken it over.
    LeaseLost,
    /// The transaction can only be rolled back.
    TransactionDoomed,
    /// The server refused a statement for another reason; see
    /// [`Error::server_number`](super::Error::server_number).
    Statement,
    /// Something is right, but not built in: a way to log in, or a construct of the embedded broker (its
    /// error 40510).
    Unsupported,
    /// The server reports damage in its own structures.
    Corrupt,
    /// A value has another type than asked for, or does not fit.
    Value,
    /// The body of a message is not what it was read as: another encoding, a character that XML cannot hold,
    /// damaged JSON or a damaged envelope. Reading it again finds the same. See
    /// [`Error::body`](super::Error::body).
    BodyUnreadable,
    /// The peer does not speak the protocol as expected.
    Protocol,
    /// The object this was asked of has been closed or has stopped.
    Closed,
    /// A handler of the caller failed.
    Handler,
    /// No reply came within the time a request allows. Its dialog stays open, so a late reply still goes to
    /// the recovery handler; [`Error::conversation`](super::Error::conversation) leads back to it.
    ReplyTimeout,
    /// The conversation ended without the reply that was waited for, or somebody else has it.
    NoReply,
    /// The conversation of a request failed, or the target ended it with an error; see
    /// [`Error::conversation_error`](super::Error::conversation_error).
    RequestFailed,
}
