//! Messages: what is sent, what is received, and what kind a received one is.
//!
//! The broker's own messages (Error, EndDialog, DialogTimer) are distinguished from the application's by
//! their type name, byte by byte. Nothing here sends or receives.

mod columns;
mod error_body;

use super::body::Body;
use super::ids::{ConversationGroup, ConversationHandle};
use super::names::MessageTypeName;
use super::rows::Row;
use super::sql::{SqlDateTime, SqlValue};
use crate::client::error::{Error, ErrorKind, Result};

pub(crate) use columns::MessageColumns;
pub use error_body::ErrorBody;

/// A message to send: its type and its body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OutgoingMessage {
    /// The message type. It must be in the contract of the dialog.
    pub message_type: MessageTypeName,
    /// The body, possibly empty.
    pub body: Body,
}

impl OutgoingMessage {
    /// A message of this type with this body.
    ///
    /// # Examples
    /// ```
    /// let order = ssbroker::OutgoingMessage::new("//shop/new-order".parse()?, "one teapot");
    /// # Ok::<_, ssbroker::Error>(())
    /// ```
    #[must_use]
    pub fn new(message_type: MessageTypeName, body: impl Into<Body>) -> Self {
        Self { message_type, body: body.into() }
    }

    /// Like [`new`](Self::new), with the message type as a string.
    ///
    /// # Errors
    /// [`ErrorKind::Config`](crate::ErrorKind::Config) for an invalid name.
    pub fn try_new<M>(message_type: M, body: impl Into<Body>) -> Result<Self>
    where
        M: TryInto<MessageTypeName>,
        Error: From<M::Error>,
    {
        Ok(Self::new(message_type.try_into()?, body))
    }
}

/// What a received message is.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum MessageKind {
    /// A message of the application.
    User,
    /// The peer ended the conversation: end our side too.
    EndDialog,
    /// The conversation failed, or the peer ended it with an error: end our side too.
    Error(ErrorBody),
    /// A conversation timer of ours ran out.
    DialogTimer,
}

/// A received message.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Message {
    /// What it is.
    pub kind: MessageKind,
    /// Our side of the conversation it came on: replies are sent on this handle.
    pub conversation: ConversationHandle,
    /// The conversation group, locked by the receiving transaction.
    pub group: ConversationGroup,
    /// The number of the message in its conversation and direction, from 0.
    pub sequence_number: i64,
    /// The service it came for. A queue may belong to several.
    pub service: String,
    /// The contract of the conversation.
    pub contract: String,
    /// The name of its type.
    pub message_type: String,
    /// When it was put on the queue, in UTC; `None` for a message that comes from a table of the library which did not
    /// store that time.
    pub enqueued_at: Option<SqlDateTime>,
    /// The priority of the conversation, 1 to 10.
    pub priority: i32,
    /// The body, empty when the message has none.
    pub body: Body,
}

/// Identifies a message for as long as its conversation exists: the conversation and the sequence number.
pub(crate) type MessageKey = (ConversationHandle, i64);

impl Message {
    /// What identifies this message.
    pub(crate) fn key(&self) -> MessageKey {
        (self.conversation, self.sequence_number)
    }

    /// Builds a message from a row of RECEIVE, taking the body out of it; for callers that write their own RECEIVE. The
    /// row needs the columns `conversation_group_id`, `conversation_handle`, `message_sequence_number`, `service_name`,
    /// `service_contract_name`, `message_type_name`, `message_enqueue_time`, `priority` and `message_body`.
    ///
    /// # Errors
    /// [`ErrorKind::Value`](crate::client::ErrorKind::Value) when a column is missing or has another type.
    pub fn from_row(row: Row) -> Result<Self> {
        let columns = MessageColumns::of(row.columns())?;
        Self::from_columns(row, &columns)
    }

    /// The same for a row whose columns have been found before.
    pub(crate) fn from_columns(mut row: Row, at: &MessageColumns) -> Result<Self> {
        let body = match row.take(at.body)? {
            SqlValue::Bytes(bytes) => Body::bytes(bytes),
            _ => Body::empty(),
        };
        let message_type = row.take_text(at.message_type)?;
        Ok(Self {
            kind: MessageKind::of(&message_type, &body),
            conversation: row.get(at.conversation)?,
            group: row.get(at.group)?,
            sequence_number: row.get(at.sequence_number)?,
            service: row.take_text(at.service)?,
            contract: row.take_text(at.contract)?,
            enqueued_at: row.get(at.enqueued_at)?,
            priority: row.get(at.priority)?,
            message_type,
            body,
        })
    }

    /// Reads the body by one of its own methods, so that a failure names the message it is about:
    ///
    /// ```
    /// # fn example(message: ssbroker::Message) -> Result<(), ssbroker::Error> {
    /// use ssbroker::Body;
    ///
    /// let document = message.read_body(Body::to_xml_text)?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// The errors of `read`. An error of the kind [`BodyUnreadable`](ErrorKind::BodyUnreadable) then carries
    /// the [conversation](crate::client::Error::conversation) and the [bytes](crate::client::Error::body). A
    /// worker does not retry such a message, unless it is a job with valid JSON of another shape.
    pub fn read_body<'a, T>(&'a self, read: impl FnOnce(&'a Body) -> Result<T>) -> Result<T> {
        read(&self.body).map_err(|error| match error.kind() {
            ErrorKind::BodyUnreadable => {
                error.on_conversation(self.conversation).about_body(self.body.clone())
            }
            _ => error,
        })
    }

    /// Whether it is a requeued dead letter. Only those have lost their enqueue time.
    pub(crate) fn is_requeued(&self) -> bool {
        self.enqueued_at.is_none()
    }

    /// Whether it is the application's, not the broker's.
    #[must_use]
    pub fn is_user_message(&self) -> bool {
        self.kind == MessageKind::User
    }

    /// Whether our side of the conversation has to be ended after it: the peer is gone.
    #[must_use]
    pub fn ends_conversation(&self) -> bool {
        matches!(self.kind, MessageKind::EndDialog | MessageKind::Error(_))
    }
}

impl MessageKind {
    /// What a message of that type is.
    pub(crate) fn of(message_type: &str, body: &Body) -> Self {
        match message_type {
            MessageTypeName::END_DIALOG => MessageKind::EndDialog,
            MessageTypeName::DIALOG_TIMER => MessageKind::DialogTimer,
            MessageTypeName::ERROR => MessageKind::Error(ErrorBody::read(body)),
            _ => MessageKind::User,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::rows::ResultSet;
    use super::*;

    fn row(message_type: &str, body: SqlValue) -> Row {
        let columns = crate::client::statements::RECEIVE_COLUMNS.split(", ").map(str::to_owned).collect();
        let mut set = ResultSet::new(columns);
        set.push(vec![
            SqlValue::Uuid(uuid::Uuid::from_u128(1)),
            SqlValue::Uuid(uuid::Uuid::from_u128(2)),
            SqlValue::I64(3),
            SqlValue::from("//t/target"),
            SqlValue::from("//t/contract"),
            SqlValue::from(message_type),
            SqlValue::from("N "),
            SqlValue::Null,
            SqlValue::I32(5),
            body,
        ]);
        set.into_rows().remove(0)
    }

    #[test]
    fn a_row_becomes_a_message_and_a_null_body_an_empty_one() {
        let message = Message::from_row(row("//t/request", SqlValue::Null)).unwrap();
        assert!(message.is_user_message() && message.body.is_empty());
        assert_eq!(message.conversation.as_uuid().as_u128(), 2);
        assert_eq!((message.sequence_number, message.priority), (3, 5));
        assert_eq!(message.enqueued_at, None);
    }

    #[test]
    fn the_brokers_own_messages_are_known_by_their_exact_names() {
        let kind = |name: &str| Message::from_row(row(name, SqlValue::Null)).unwrap().kind;
        assert_eq!(kind("http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog"), MessageKind::EndDialog);
        assert_eq!(
            kind("http://schemas.microsoft.com/SQL/ServiceBroker/DialogTimer"),
            MessageKind::DialogTimer
        );
        assert!(matches!(
            kind("http://schemas.microsoft.com/SQL/ServiceBroker/Error"),
            MessageKind::Error(_)
        ));
        assert_eq!(kind("https://schemas.microsoft.com/SQL/ServiceBroker/EndDialog"), MessageKind::User);
    }
}
