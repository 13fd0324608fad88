//! The texts for reading event notifications from a queue that may also hold messages of an application.

use crate::client::statements::inspect::EVENT_NOTIFICATIONS;
use crate::client::statements::{Argument, Statement};
use crate::client::values::{QueueName, quote};

/// The maximum number of conversations in one survey. The next survey finds the rest.
const CONVERSATIONS: u32 = 100;

/// One row for each event notification on a queue: `name`, `service`, `schema_name` and `queue_name`.
pub(crate) fn queue_notifications(database: &str) -> Statement<'static> {
    let database = quote(database);
    Statement::look(format!(
        "SELECT n.name AS name, n.service_name AS service, s.name AS schema_name, q.name AS queue_name \
         FROM {database}.sys.event_notifications AS n WITH (NOLOCK) \
         JOIN {database}.sys.service_queues AS q WITH (NOLOCK) ON q.object_id = n.parent_id \
         JOIN {database}.sys.schemas AS s WITH (NOLOCK) ON s.schema_id = q.schema_id \
         WHERE n.parent_class = 1 \
         ORDER BY n.name;"
    ))
}

/// Two result sets: the conversations that have a ready event notification for one of `services`, and the
/// service and type of one other message, if there is any. `services` is not empty.
pub(crate) fn survey<'a>(queue: &QueueName, services: &'a [String]) -> Statement<'a> {
    let names: Vec<String> = (0..services.len()).map(|at| format!("@service{at}")).collect();
    let is_own = format!("service_contract_name = @contract AND service_name IN ({})", names.join(", "));
    let queue = queue.quoted();
    let statement = Statement::look(format!(
        "SELECT DISTINCT TOP ({CONVERSATIONS}) conversation_handle FROM {queue} WITH (READPAST, \
         READCOMMITTEDLOCK) WHERE status = 1 AND {is_own}; SELECT TOP (1) service_name, message_type_name FROM \
         {queue} WITH (READPAST, READCOMMITTEDLOCK) WHERE status = 1 AND NOT ({is_own});"
    ))
    .bind("@contract", "nvarchar(256)", Argument::Text(EVENT_NOTIFICATIONS));
    let bind = |statement: Statement<'a>, (name, service): (String, &'a String)| {
        statement.bind(name, "nvarchar(512)", Argument::Text(service))
    };
    names.into_iter().zip(services).fold(statement, bind)
}

/// Waits until any message is ready, and receives none. Outside a transaction the lock on its conversation
/// group ends with the statement.
pub(crate) fn wait_for_message(queue: &QueueName, wait: std::time::Duration) -> String {
    format!(
        "DECLARE @group uniqueidentifier; WAITFOR (GET CONVERSATION GROUP @group FROM {}), TIMEOUT {};",
        queue.quoted(),
        wait.as_millis().min(i32::MAX as u128)
    )
}
