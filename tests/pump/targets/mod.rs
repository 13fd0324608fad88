//! Shared and separate targets, with the hand-written peers of `tests/peers.sql`.

mod clean_ups;
mod commands;
mod cost;
mod declared;
mod ending_readers;
mod flushing;
mod handed_slots;
mod healing;
mod later;
mod library;
mod peers;
mod receivers;
mod rule;
mod unknown;
mod upgrades;

use std::time::Duration;

use ssbroker::{Body, Broker, Delivery, HandlerResult, OutgoingMessage, Sender};

use super::stage::Stage;
use crate::support::{Embedded, InDatabase, run_script};
use ssbroker::client::{Destination, Table};

const KEY: &str = ", @key = N'k'";
const QUEUED: &str = "dbo.Orders WITH (NOLOCK) WHERE message_type_name = N'Work'";
const HANDLED: &str = "dbo.Handled WITH (NOLOCK)";
const SEPARATE: &str = "ssbroker_internal.separate_dialogs WITH (NOLOCK)";
const INITIATORS: &str = "sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = N'orders'";
const OPEN: &str =
    "sys.conversation_endpoints WITH (NOLOCK) WHERE far_service IN (N'web', N'orders') AND state <> 'CD'";

async fn without_pump() -> Stage {
    let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    let services = "CREATE QUEUE dbo.Replies; CREATE SERVICE web ON QUEUE dbo.Replies;
        CREATE QUEUE dbo.Orders; CREATE SERVICE orders ON QUEUE dbo.Orders;";
    stage.sql(services).await;
    run_script(&stage.broker, include_str!("../../peers.sql")).await;
    stage
}

async fn with_pump() -> Stage {
    let stage = without_pump().await;
    stage.broker.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
    stage
}

/// With a target that is shared, because a worker has once read its queue.
async fn with_record() -> Stage {
    let stage = with_pump().await;
    stage.record("dbo.Orders").await;
    stage
}

/// A login in none of ssbroker's roles, with just the permissions for BEGIN DIALOG.
async fn restricted(stage: &Stage) -> Broker {
    let connection = stage.login("app").await;
    stage.sql("GRANT RECEIVE ON dbo.Replies TO app;").await;
    stage
        .sql("GRANT REFERENCES ON CONTRACT::Classic TO app; GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app;")
        .await;
    Broker::connect(&connection).await.unwrap()
}

async fn ignore(_: Delivery) -> HandlerResult {
    Ok(())
}

fn destination() -> Destination {
    Destination::new("web", "orders").unwrap().contract("Classic").unwrap()
}

fn outgoing(count: usize) -> Vec<OutgoingMessage> {
    messages(count).map(|(kind, body)| OutgoingMessage::new(kind.parse().unwrap(), body)).collect()
}

async fn send_in_transaction(broker: &Broker, sender: &Sender, count: usize) -> ssbroker::Result<()> {
    let mut tx = broker.begin().await?;
    for (kind, body) in messages(count) {
        tx.send(sender, kind, body).await?;
    }
    tx.commit().await
}

fn text(number: usize) -> String {
    format!("<m>{number} x</m>")
}

fn messages(count: usize) -> impl Iterator<Item = (&'static str, Body)> {
    (0..count).map(|number| ("Work", Body::utf16(text(number))))
}

fn orders(broker: &Broker) -> Sender {
    broker.sender("web", "orders").contract("Classic")
}

/// Calls of `ssbroker.send` in one transaction.
fn burst(count: usize, more: &str) -> String {
    let call = |number| {
        format!(
            "EXEC ssbroker.send N'web', N'orders', N'{}', @contract = N'Classic', @type = N'Work'{more};",
            text(number)
        )
    };
    format!("BEGIN TRANSACTION; {} COMMIT;", (0..count).map(call).collect::<String>())
}

/// Long enough for the pump's timer to have made it check its dialogs.
async fn sweep() {
    tokio::time::sleep(Duration::from_secs(25)).await;
}

impl Stage {
    async fn attach(&self, queue: &str, reader: &str) {
        self.sql(&format!("EXEC dbo.attach N'{queue}', N'{reader}';")).await;
    }

    async fn set_target(&self, dialogs: Option<&str>) {
        self.broker.execute("EXEC ssbroker.set_target N'orders', @P1;", &[dialogs.into()]).await.unwrap();
    }

    async fn rule(&self) -> String {
        self.sql("SELECT ssbroker_internal.target_rule(N'orders');").await[0].get(0).unwrap()
    }

    async fn try_lines(&self, count: usize, options: &str) -> std::process::Output {
        let lines: Vec<_> =
            (0..count).map(|number| format!("{{\"body\": \"{}\"}}\n", text(number))).collect();
        let command = format!("send web orders --contract Classic --type Work --lines {options}");
        self.run_with(&Vec::from_iter(command.split_whitespace()), &lines.concat()).await
    }

    /// Runs `send --lines`, and returns its warnings.
    async fn send_lines(&self, count: usize, options: &str) -> String {
        let output = self.try_lines(count, options).await;
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    }
}
