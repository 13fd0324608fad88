//! The catalog queries that explain why a message of `ssbroker send` has not arrived. They take no locks.

use crate::client::statements::Statement;
use crate::client::{ConversationHandle, quote};

/// The dialogs that this login sees as `e`, with their service as `s`.
const DIALOGS: &str = "sys.conversation_endpoints AS e WITH (NOLOCK) \
    JOIN sys.services AS s WITH (NOLOCK) ON s.service_id = e.service_id";

/// The services as `s`, with their queue as `q` if this login sees it.
const SERVICES: &str = "sys.services AS s WITH (NOLOCK) \
    LEFT JOIN sys.service_queues AS q WITH (NOLOCK) ON q.object_id = s.service_queue_id";

fn about(to: &str, query: String) -> Statement<'static> {
    Statement::look(query).bind_value("@to", "nvarchar(256)", Some(to))
}

/// One row, or none: the `service` and `far_service` of a conversation.
pub(crate) fn of_conversation(handle: ConversationHandle) -> Statement<'static> {
    Statement::look(format!(
        "SELECT s.name AS service, e.far_service FROM {DIALOGS} WHERE e.conversation_handle = @handle;"
    ))
    .bind_handle("@handle", handle)
}

/// The `conversation_handle` of each failed dialog between two services.
pub(crate) fn failed_dialogs(from: &str, to: &str) -> Statement<'static> {
    let query = format!(
        "SELECT e.conversation_handle FROM {DIALOGS} \
         WHERE e.state = 'ER' AND e.is_initiator = 1 AND e.far_service = @to AND s.name = @from;"
    );
    about(to, query).bind_value("@from", "nvarchar(256)", Some(from))
}

/// The `name` and `queue` of the users' services.
pub(crate) fn services() -> Statement<'static> {
    Statement::look(format!(
        "SELECT TOP (10000) s.name, q.name AS queue FROM {SERVICES} WHERE s.service_id > 65535;"
    ))
}

/// The `name` of other databases that can have a target. Each costs a request, so their number is limited.
pub(crate) fn other_databases() -> Statement<'static> {
    Statement::look(
        "SELECT TOP (50) name FROM sys.databases WITH (NOLOCK) \
         WHERE is_broker_enabled = 1 AND name <> DB_NAME() AND HAS_DBACCESS(name) = 1;",
    )
}

/// One row if that database has the service.
pub(crate) fn service_in(database: &str, to: &str) -> Statement<'static> {
    about(to, format!("SELECT name FROM {}.sys.services WITH (NOLOCK) WHERE name = @to;", quote(database)))
}

#[cfg(test)]
pub(super) fn examples(handle: ConversationHandle) -> [Statement<'static>; 5] {
    [
        of_conversation(handle),
        failed_dialogs("a", "b"),
        services(),
        other_databases(),
        service_in("a ]b", "b"),
    ]
}
