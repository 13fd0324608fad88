//! Dialogs between emulated servers: their delivery, the manual's set-up, renewal and moves, and the samples.

mod changes;
mod delivery;
mod mail;
mod manual_steps;
mod moves;
mod renewal;
mod samples;
mod set_up;
mod texts;

use ssbroker::Broker;

/// The first column of a query, as text.
async fn column(broker: &Broker, sql: &str) -> Vec<String> {
    broker.batch(sql).await.unwrap().into_rows().iter().map(|row| row.get(0).unwrap()).collect()
}

/// The bodies in a queue, in the order of their arrival. A message of the broker shows as the end of its type's name.
async fn bodies(broker: &Broker, queue: &str) -> Vec<String> {
    let sql = format!(
        "SELECT CASE WHEN message_type_name LIKE 'http:%' THEN SUBSTRING(message_type_name, 48, 20)
         ELSE CAST(message_body AS nvarchar(100)) END FROM {queue} WITH (NOLOCK) ORDER BY queuing_order"
    );
    column(broker, &sql).await
}

/// The status of each pending message.
async fn pending(broker: &Broker) -> Vec<String> {
    column(broker, "SELECT transmission_status FROM sys.transmission_queue WITH (NOLOCK)").await
}

/// Whether a command has succeeded, and all that it has printed.
fn output_of(output: std::process::Output) -> (bool, String) {
    (output.status.success(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
}
