//! `ssbroker watch`, from the command to the events.

mod cascades;
mod caught_errors;
mod commands;
mod copies;
mod deployments;
mod events;
mod findings;
mod half_emoji;
mod keys;
mod neighbours;
mod options;
mod repairs;
mod row_security;
mod sample;
mod simulation;
mod stale;
mod subscribers;
mod without_consumer;
mod writers;

use serde_json::Value;

use super::stage::Stage;
use crate::support::{Embedded, InDatabase};

const MODES: [&str; 2] = ["trigger", "tracking"];
const ORDERS: &str = "CREATE TABLE dbo.Orders (id int NOT NULL PRIMARY KEY, n int NULL);";
const QUEUE: &str = "ssbroker_watch.Orders";

/// An emulator with nothing but these statements.
async fn database(statements: &str) -> Stage {
    let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    stage.sql(statements).await;
    stage
}

impl Stage {
    /// Adds a watch, records a consumer for it, and returns its queue.
    async fn watch(&self, table: &str, mode: &str, more: &[&str]) -> String {
        let queue = self.watch_without_consumer(table, mode, more).await;
        self.record(&queue).await;
        queue
    }

    async fn watch_without_consumer(&self, table: &str, mode: &str, more: &[&str]) -> String {
        let printed = self
            .succeed(&[&["watch", "add", table, "--capture", mode, "--yes", "--json"], more].concat())
            .await;
        serde_json::from_str::<Value>(&printed).unwrap()["queue"].as_str().unwrap().to_owned()
    }

    /// Receives at least `count` events, sorted by their position.
    async fn events(&self, queue: &str, count: usize) -> Vec<Value> {
        let parse =
            |text: &String| serde_json::from_str(text).unwrap_or_else(|error| panic!("{text}: {error}"));
        let mut events: Vec<Value> = self.receive(queue, count).await.iter().map(parse).collect();
        events.sort_by_key(|event| event["source"]["seq"].as_i64().unwrap());
        events
    }

    /// Receives at least `count` events, each as `op id=n`, in the order of their arrival.
    async fn in_order(&self, queue: &str, count: usize) -> Vec<String> {
        self.receive(queue, count)
            .await
            .iter()
            .map(|text| brief(&serde_json::from_str(text).unwrap()))
            .collect()
    }

    /// The state that `watch list` shows for the only watch.
    async fn state(&self) -> String {
        let listed: Value = serde_json::from_str(&self.succeed(&["watch", "list", "--json"]).await).unwrap();
        listed["state"].as_str().unwrap().to_owned()
    }

    /// Receives the events of `dbo.Orders`, each as `op id=n`. The rows of one statement have no order, so they are sorted.
    async fn changes(&self, count: usize) -> Vec<String> {
        self.changes_in(QUEUE, count).await
    }

    async fn changes_in(&self, queue: &str, count: usize) -> Vec<String> {
        let mut changes: Vec<String> = self.events(queue, count).await.iter().map(brief).collect();
        changes.sort();
        changes
    }
}

fn brief(event: &Value) -> String {
    match event["op"].as_str().unwrap() {
        "t" => "t".to_owned(),
        "d" => format!("d {}", event["before"]["id"]),
        op => format!("{op} {}={}", event["after"]["id"], event["after"]["n"]),
    }
}
