//! The peer of a handler under test. It sends the handler a message, and collects the resulting messages.

use super::handled::SentMessage;
use crate::client::{
    Body, Broker, ConversationHandle, Error, ErrorKind, Message, MessageKind, QueueName, Result, Row,
};

/// The service that plays the sender, and its queue.
pub(super) const OBJECTS: &str =
    "CREATE QUEUE ssbroker.test_replies; CREATE SERVICE [//ssbroker/test] ON QUEUE ssbroker.test_replies;";
const SERVICE: &str = "//ssbroker/test";
const QUEUE: &str = "ssbroker.test_replies";
/// Its messages only wake the pump.
const PUMP_QUEUE: &str = "ssbroker_internal.pump_queue";

/// Of several contracts, the one that allows the most replies.
const CONTRACT: &str = "SELECT TOP (1) c.name FROM sys.services AS s
    JOIN sys.service_contract_usages AS u ON u.service_id = s.service_id
    JOIN sys.service_contracts AS c ON c.service_contract_id = u.service_contract_id
    JOIN sys.service_contract_message_usages AS m ON m.service_contract_id = c.service_contract_id
    JOIN sys.service_message_types AS t ON t.message_type_id = m.message_type_id
    WHERE s.name = @P1 AND t.name = @P2 AND m.is_sent_by_initiator = 1
    ORDER BY (SELECT COUNT(*) FROM sys.service_contract_message_usages AS r
        WHERE r.service_contract_id = c.service_contract_id AND r.is_sent_by_target = 1) DESC, c.name";

const TARGET_SIDE: &str = "SELECT t.conversation_handle FROM sys.conversation_endpoints AS i WITH (NOLOCK)
    JOIN sys.conversation_endpoints AS t WITH (NOLOCK) ON t.conversation_id = i.conversation_id
    WHERE i.conversation_handle = @P1 AND i.state = 'CO' AND t.is_initiator = 0";

const PENDING: &str = "SELECT conversation_handle, message_sequence_number, to_service_name, message_type_name,
    message_body FROM sys.transmission_queue WITH (NOLOCK) WHERE is_conversation_error = 0 AND is_end_of_dialog = 0
    ORDER BY message_sequence_number";

/// Identifies a message by its conversation and sequence number.
type Key = (ConversationHandle, i64);

/// The handles of one conversation.
pub(super) struct Sides {
    pub(super) initiator: ConversationHandle,
    pub(super) target: ConversationHandle,
}

/// Puts a message into the queue of a service, on a new conversation.
pub(super) async fn deliver(broker: &Broker, service: &str, message_type: &str, body: Body) -> Result<Sides> {
    let contracts = broker.execute(CONTRACT, &[service.into(), message_type.into()]).await?;
    let contract = contracts.first_row().ok_or_else(|| {
        Error::config(format!("service {service} has no contract that lets an initiator send {message_type}"))
    })?;
    let dialog = broker.dialog(SERVICE, service).contract(contract.get::<String>(0)?).begin().await?;
    dialog.send(message_type, body).await?;
    let initiator = dialog.handle();
    if let Some(target) = broker.execute(TARGET_SIDE, &[initiator.into()]).await?.first_row() {
        return Ok(Sides { initiator, target: target.get(0)? });
    }
    let reason = match answers(broker, initiator).await?.pop().map(|answer| answer.kind) {
        Some(MessageKind::Error(error)) => error.to_string(),
        _ => broker.delivery_status(initiator).await?.reason,
    };
    Err(Error::new(
        ErrorKind::MessageRefused,
        format!("the message did not reach service {service}: {reason}"),
    ))
}

/// The messages that have arrived at the sender's side of a conversation.
pub(super) async fn answers(broker: &Broker, initiator: ConversationHandle) -> Result<Vec<Message>> {
    broker.peek(QueueName::new(QUEUE)?, Some(initiator), i32::MAX.unsigned_abs()).await
}

/// The application's messages in all other queues and in the transmission queue.
pub(super) async fn waiting(broker: &Broker) -> Result<Vec<(Key, SentMessage)>> {
    let mut waiting = Vec::new();
    let own = [QueueName::new(QUEUE)?, QueueName::new(PUMP_QUEUE)?];
    for queue in broker.queues(None).await?.into_iter().filter(|queue| !own.contains(queue)) {
        let messages = broker.peek(queue, None, i32::MAX.unsigned_abs()).await?;
        waiting.extend(messages.into_iter().filter(Message::is_user_message).map(|message| {
            let Message { conversation, sequence_number, service, message_type, body, .. } = message;
            ((conversation, sequence_number), SentMessage { service, message_type, body })
        }));
    }
    for row in broker.execute(PENDING, &[]).await?.into_rows() {
        waiting.push(pending(&row)?);
    }
    Ok(waiting)
}

fn pending(row: &Row) -> Result<(Key, SentMessage)> {
    let body = row.get::<Option<Vec<u8>>>(4)?.unwrap_or_default().into();
    Ok(((row.get(0)?, row.get(1)?), SentMessage { service: row.get(2)?, message_type: row.get(3)?, body }))
}
