//! The warning for a queue that does not exist, with the queue that may have been meant.

use super::findings;
use crate::activator::config::{Application, Config};
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::text::nearest::nearest_queue;
use crate::client::{self, Broker, QueueName};

pub(crate) async fn missing_queue(
    broker: &Broker,
    config: &Config,
    app: &Application,
) -> client::Result<NewWarning> {
    // An event notification stays with a queue that is renamed, or moved to another schema.
    let mut unserved = broker.admin().queue_notifications(&app.on.database).await?;
    unserved.retain(|it| config.notifications.iter().any(|own| own.name == it.service));
    unserved.retain(|it| !is_served(config, &app.on.database, &it.queue));

    let names = notification_names(app);
    if let Some(renamed) = unserved.iter().find(|it| names.contains(&it.name)) {
        return Ok(findings::renamed_queue(&app.on, &renamed.queue, &renamed.name));
    }

    let queues: Vec<String> = broker.queues(Some(&app.on.database)).await?.iter().map(with_schema).collect();
    let wanted = format!("{}.{}", app.on.schema, app.on.queue);
    let similar = nearest_queue(&wanted, &queues);
    let notifying = unserved.first().map(|it| with_schema(&it.queue));
    Ok(findings::missing_queue(&app.on, notifying.as_deref().or(similar)))
}

/// The names that `init` and `setup print activation` give the event notifications of an application.
fn notification_names(app: &Application) -> [String; 4] {
    let (name, queue) = (&app.name, &app.on.queue);
    [
        format!("{name}_activation"),
        format!("{name}_disabled"),
        format!("{queue}Activation"),
        format!("{queue}Disabled"),
    ]
}

fn is_served(config: &Config, database: &str, queue: &QueueName) -> bool {
    let address = format!("{database}.{}", with_schema(queue)).to_lowercase();
    config.applications.iter().any(|app| app.on.to_string().to_lowercase() == address)
}

fn with_schema(queue: &QueueName) -> String {
    format!("{}.{}", queue.schema().unwrap_or_default(), queue.name())
}
