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
    /// The server rejected the login or the database.
    LoginFailed,
    /// The connection broke, or the server ended the session. What was not committed is rolled back.
    ConnectionLost,
    /// Every connection of the pool stayed in use for as long as a caller may wait for one. Nothing was sent;
    /// a larger pool helps, or shorter use.
    PoolExhausted,
    /// A client-side timeout expired. The connection is closed, so uncommitted work is rolled back.
    Timeout,
    /// The connection broke, the server ended the session or a deadline passed while a commit was on its way:
    /// it may have happened or not.
    CommitUnknown,
    /// The conversation ended, failed or never existed: begin another one.
    DialogOver,
    /// The queue is disabled, usually because of five rollbacks in a row.
    QueueDisabled,
    /// Service Broker is disabled in a database.
    BrokerDisabled,
    /// A permission is missing.
    PermissionDenied,
    /// A dialog has ended or failed, and this login cannot see which of its messages were not delivered. That
    /// needs db_owner, or EXECUTE on the procedures of `sql/07-sending.sql`.
    PendingUnknown,
    /// A queue, service, contract, message type or database does not exist.
    ObjectMissing,
    /// A declared object exists, but not as declared.
    ObjectDiffers,
    /// The message was rejected because of its type, body or size.
    MessageRefused,
    /// The next message of a queue has a longer body than the receiver allows. It stays there;
    /// [`Error::conversation`](super::Error::conversation) says on which conversation it came.
    BodyTooLarge,
    /// The server says: later. A deadlock, a lock timeout, a database that is starting.
    Transient,
    /// The database is a secondary replica, read-only or moving here: connect again, to the listener's name.
    Failover,
    /// The server now has a different broker instance: the database was restored, attached or given a new
    /// broker, or failed over to a copy. Conversations of the old one are not known to it.
    BrokerChanged,
    /// The lease on a stored message expired, and another worker has taken the message over.
    LeaseLost,
    /// The transaction can only be rolled back.
    TransactionDoomed,
    /// The server rejected a statement for another reason; see
    /// [`Error::server_number`](super::Error::server_number).
    Statement,
    /// A valid feature that is not built in: a login method, or a construct that the emulator does not
    /// support (its error 40510).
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
    /// The conversation ended without the expected reply, or another caller has received the reply.
    NoReply,
    /// The conversation of a request failed, or the target ended it with an error; see
    /// [`Error::conversation_error`](super::Error::conversation_error).
    RequestFailed,
}
