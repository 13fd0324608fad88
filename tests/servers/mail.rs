//! The manual's servers for jobs, with a job and its reply as the sign that they work.

use ssbroker::Broker;

use super::manual_steps::{EAST, Servers, WEST, block_under};
use super::{bodies, pending};
use crate::support::eventually;

pub(super) const HEADING: &str = "Jobs on a second server";
pub(super) const CLIENT: &str = "//mail/client";
pub(super) const SERVICE: &str = "//mail/service";

/// A secured pair whose sender has ssbroker's own objects.
pub(super) async fn start() -> Servers {
    let mut servers = Servers::in_real_time(block_under(HEADING, "toml")).await;
    servers.connect().await;
    servers.set_up(WEST, "tables").await;
    servers.databases[WEST]
        .batch(&format!("EXEC ssbroker.set_target N'{SERVICE}', N'shared'"))
        .await
        .unwrap();
    servers
}

/// Sends with the procedure. `key` is T-SQL.
pub(super) async fn send(broker: &Broker, text: &str, key: &str) {
    let sql = format!(
        "EXEC ssbroker.send @from = N'{CLIENT}', @to = N'{SERVICE}', @text = N'{text}', @key = {key}"
    );
    broker.batch(&sql).await.unwrap();
}

/// Waits until a queue has this many messages, and returns their bodies.
pub(super) async fn await_bodies(broker: &Broker, queue: &str, count: usize) -> Vec<String> {
    eventually(|| async {
        let found = bodies(broker, queue).await;
        if found.len() == count {
            Ok(found)
        } else {
            Err(format!("{queue} has {found:?} instead of {count} messages"))
        }
    })
    .await
}

pub(super) async fn await_pending(broker: &Broker, count: usize) {
    eventually(|| async {
        let statuses = pending(broker).await;
        (statuses.len() == count).then_some(()).ok_or_else(|| format!("pending: {statuses:?}"))
    })
    .await;
}

/// Replies to every job in the target's queue.
pub(super) async fn reply_to_all(target: &Broker) {
    let sql = "DECLARE @h uniqueidentifier; WHILE 1 = 1 BEGIN RECEIVE TOP (1) @h = conversation_handle FROM mail_queue;
        IF @@ROWCOUNT = 0 BREAK; SEND ON CONVERSATION @h (N'done'); END";
    target.batch(sql).await.unwrap();
}

pub(super) async fn discard(broker: &Broker, queue: &str) {
    let sql = format!(
        "DECLARE @h uniqueidentifier; WHILE 1 = 1 BEGIN RECEIVE @h = conversation_handle FROM {queue}; IF @@ROWCOUNT = 0 BREAK; END"
    );
    broker.batch(&sql).await.unwrap();
}

/// A job on a new dialog and one on a pooled dialog arrive, get their replies, and are acknowledged.
pub(super) async fn assert_works(servers: &Servers, after: &str) {
    println!("after {after}");
    let (sender, target) = (&servers.databases[WEST], &servers.databases[EAST]);
    let begin = format!(
        "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [{CLIENT}] TO SERVICE '{SERVICE}';
         SEND ON CONVERSATION @h (N'job');"
    );
    sender.batch(&begin).await.unwrap();
    send(sender, "job", "N'key'").await;
    assert_eq!(await_bodies(target, "mail_queue", 2).await, ["job", "job"]);
    reply_to_all(target).await;
    assert_eq!(await_bodies(sender, "mail_replies", 2).await, ["done", "done"]);
    discard(sender, "mail_replies").await;
    await_pending(sender, 0).await;
    await_pending(target, 0).await;
}
