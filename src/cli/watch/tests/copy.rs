//! A table copy that consumers maintain as the manual describes, while some events fail and arrive late.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde_json::Value;

use crate::client::{Batch, Body, Broker, ErrorKind, Message};

pub(super) type Row = BTreeMap<String, String>;

/// How the consumers treat an event that arrives late.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Rule {
    /// They compare its `seq`, as `samples/copy` does.
    #[default]
    ComparesSeq,
    /// They apply it like any other event.
    IgnoresSeq,
}

type Key = Vec<Option<String>>;

#[derive(Default)]
pub(super) struct TableCopy {
    pub(super) rule: Rule,
    /// The columns of the key from each `seq` on. The consumers learn `next_key` when they first get a `t`.
    pub(super) keys: BTreeMap<i64, Vec<String>>,
    pub(super) next_key: Vec<String>,
    /// The `seq` of each key's last event, with its row unless that was a delete.
    pub(super) rows: BTreeMap<Key, (i64, Option<Row>)>,
    /// The `seq` of the latest `t`.
    pub(super) reloaded: i64,
    /// Events that no write has caused.
    pub(super) invented: Vec<Value>,
    /// The events in the order in which they were applied, to explain a failure.
    pub(super) applied: Vec<String>,
}

/// Converts a row's values to text for comparison, because a `bigint` is a string in an event.
pub(super) fn row(json: &Value) -> Row {
    let text = |value: &Value| value.as_str().map_or_else(|| value.to_string(), str::to_owned);
    json.as_object().into_iter().flatten().map(|(name, value)| (name.clone(), text(value))).collect()
}

fn seq(event: &Value) -> i64 {
    event["source"]["seq"].as_i64().unwrap()
}

impl TableCopy {
    fn apply(&mut self, event: Value) {
        let (before, after, seq) = (row(&event["before"]), row(&event["after"]), seq(&event));
        let (_, columns) = self.keys.range(..=seq).next_back().unwrap();
        // As the table compares them, which ignores case and trailing spaces.
        let folded = |value: &String| value.trim_end().to_lowercase();
        let key = |row: &Row| columns.iter().map(|name| row.get(name).map(folded)).collect::<Key>();
        let (old_key, new_key) = (key(&before), key(&after));
        self.applied.push(format!("{seq} {} {old_key:?} {new_key:?}", event["op"]));
        // No writer changes a row's tenant, or leaves its key NULL.
        let mixes_tenants = !before.is_empty() && !after.is_empty() && before["tenant"] != after["tenant"];
        let lacks_key = old_key.iter().chain(&new_key).flatten().any(|value| value == "null");
        let is_outdated = |known: i64| self.rule == Rule::ComparesSeq && seq <= known;
        match event["op"].as_str().unwrap() {
            _ if mixes_tenants || lacks_key => self.invented.push(event),
            _ if is_outdated(self.reloaded) => {}
            "t" => {
                self.rows.retain(|_, (known, _)| is_outdated(*known));
                self.reloaded = seq;
            }
            op => {
                let (key, row) = if op == "d" { (old_key, None) } else { (new_key, Some(after)) };
                if !self.rows.get(&key).is_some_and(|(known, _)| is_outdated(*known)) {
                    self.rows.insert(key, (seq, row));
                }
            }
        }
    }
}

/// Stores a failed event as a worker does: as a retry that is due within a second, or as a dead letter.
async fn fail(batch: &mut Batch, message: &Message, random: &mut fastrand::Rng) {
    let (table, columns, values) = match random.bool() {
        true => (
            "retries",
            "due, retries, validation, priority",
            "DATEADD(millisecond, @P4, SYSUTCDATETIME()), 0, N'N', 5",
        ),
        false => ("dead_letters", "parked, cause, reason", "SYSUTCDATETIME(), N'attempts', N'a bug'"),
    };
    let sql = format!(
        "INSERT INTO ssbroker.{table} (queue_name, service_name, message_body, service_contract_name, message_type_name,
             conversation_handle, conversation_group_id, message_sequence_number, attempts, {columns})
         VALUES (@P1, @P2, @P3, N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1, {values});"
    );
    let body = message.body.as_bytes().to_vec();
    let values =
        [batch.queue().into(), message.service.as_str().into(), body.into(), random.i32(0..1000).into()];
    batch.execute(sql, &values).await.unwrap();
}

/// Applies the retries and the requeued dead letters of a service for ever, as they become due.
pub(super) async fn retry(broker: Broker, service: String, copy: Arc<Mutex<TableCopy>>) {
    let due = "DELETE FROM ssbroker.retries WITH (READPAST) OUTPUT deleted.message_body
        WHERE service_name = @P1 AND due <= SYSUTCDATETIME();";
    loop {
        tokio::time::sleep(Duration::from_millis(200)).await;
        for row in broker.execute(due, &[service.as_str().into()]).await.unwrap().into_rows() {
            copy.lock().unwrap().apply(Body::bytes(row.get::<Vec<u8>>(0).unwrap()).to_json().unwrap());
        }
    }
}

/// Applies events for ever. Each batch takes some time, so that another consumer can overtake it. With `fails`, a
/// third of the events fail.
pub(super) async fn consume(
    broker: Broker,
    queue: String,
    copy: Arc<Mutex<TableCopy>>,
    fails: bool,
    mut random: fastrand::Rng,
) {
    let mut receiver = broker.receive(queue.as_str()).open().await.unwrap();
    loop {
        let mut batch = match receiver.next().await {
            // The emulator shows the DROP QUEUE of a failing `remove` before it is rolled back.
            Err(error) if error.kind() == ErrorKind::ObjectMissing => {
                tokio::time::sleep(Duration::from_millis(100)).await;
                receiver = broker.receive(queue.as_str()).open().await.unwrap_or(receiver);
                continue;
            }
            batch => batch.unwrap(),
        };
        tokio::time::sleep(Duration::from_millis(random.u64(..40))).await;
        for message in batch.take_messages().iter().filter(|it| it.message_type.as_str() == "DEFAULT") {
            let event: Value = message.body.to_json().unwrap();
            if event["op"] == "t" {
                let mut copy = copy.lock().unwrap();
                let key = copy.next_key.clone();
                copy.keys.insert(seq(&event), key);
            }
            match fails && random.u8(..3) == 0 {
                true => fail(&mut batch, message, &mut random).await,
                false => copy.lock().unwrap().apply(event),
            }
        }
        batch.commit().await.unwrap();
    }
}
