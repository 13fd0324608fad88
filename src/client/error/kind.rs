//! The kinds of errors that a program can distinguish.

/// The category of an error, for deciding how to handle it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum ErrorKind {
    /// A connection string, an option or a name is not valid. Nothing was sent.
    Config,
    /// The connection failed because of the address or the network.
    Connect,
    /// The TLS handshake failed, usually because the certificate is not trusted.
    Tls,
    /// The server rejected the login or the database.
    LoginFailed,
    /// The connection broke, or the server ended the session. What was not committed is rolled back.
    ConnectionLost,
    /// The wait for a pooled connection timed out, and nothing was sent. Enlarge the pool, or hold connections for
    /// less time.
    PoolExhausted,
    /// A client-side timeout expired. The connection is closed, so uncommitted work is rolled back.
    Timeout,
    /// The connection broke, the server ended the session or a timeout expired during a commit. The commit may or may
    /// not have happened.
    CommitUnknown,
    /// The conversation has ended, has failed or never existed. Begin a new one.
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
    /// The next message has a longer body than the receiver allows, and stays on the queue.
    /// [`Error::conversation`](super::Error::conversation) returns its conversation.
    BodyTooLarge,
    /// A temporary error, such as a deadlock, a lock timeout or a database that is starting. Retry later.
    Transient,
    /// The database is a secondary replica, is read-only or is failing over. Reconnect through the availability group
    /// listener.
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
    /// The server reports corruption in its own structures.
    Corrupt,
    /// A value does not have the requested type, or is out of range.
    Value,
    /// A message body cannot be decoded: wrong encoding, a character that XML forbids, invalid JSON or an invalid
    /// envelope. A retry fails in the same way. See [`Error::body`](super::Error::body).
    BodyUnreadable,
    /// The peer violated the protocol.
    Protocol,
    /// The object has been closed or has stopped.
    Closed,
    /// One of the caller's handlers failed.
    Handler,
    /// No reply arrived within the request's timeout. The dialog stays open, so a late reply goes to the recovery
    /// handler. [`Error::conversation`](super::Error::conversation) identifies the dialog.
    ReplyTimeout,
    /// The conversation ended without the expected reply, or another caller has received the reply.
    NoReply,
    /// The conversation of a request failed, or the target ended it with an error; see
    /// [`Error::conversation_error`](super::Error::conversation_error).
    RequestFailed,
}
