//! Data integration: changes of many records are pushed over four dialogs, and those of one record stay in order.
//!
//! The record's id selects the dialog for a change. So a record always uses the same dialog, and a dialog keeps its
//! messages in order. Four dialogs are four conversation groups, so four readers can work concurrently.
//!
//! `cargo run --example keyed_push [-- CONNECTION_STRING]`

#![expect(clippy::print_stdout, reason = "a sample says what it does")]

#[path = "../common/mod.rs"]
mod common;

use std::collections::{BTreeMap, BTreeSet};
use std::error::Error;
use std::future::ready;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use ssbroker::client::PoolOptions;
use ssbroker::{Body, Broker, Delivery, HandlerResult};

use common::Server;

const DIALOGS: usize = 4;
const RECORDS: u32 = 40;
const CHANGES: u32 = 5;

/// One change of a record. `version` counts the record's changes.
#[derive(Serialize, Deserialize)]
struct Change {
    id: u32,
    version: u32,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let server = Server::from_arguments().await?;
    let broker = server.prepare(include_str!("objects.sql")).await?;
    push(&broker).await?;

    let copy = Arc::new(Mutex::new(Copy::default()));
    let kept = Arc::clone(&copy);
    let worker = broker.worker("dbo.CopyQueue", move |delivery: Delivery| {
        ready(kept.lock().unwrap_or_else(PoisonError::into_inner).take(&delivery))
    });
    worker.readers(DIALOGS).drain_then_exit(Duration::from_millis(300)).run_forever().await?;
    let copy = copy.lock().unwrap_or_else(PoisonError::into_inner);
    println!(
        "{} records are up to date at version {CHANGES}, {} out of order, over {} conversations",
        copy.versions.values().filter(|version| **version == CHANGES).count(),
        copy.out_of_order,
        copy.conversations.len()
    );
    Ok(())
}

/// The source: in each round every record changes once. The pool puts the same id on the same dialog.
async fn push(broker: &Broker) -> Result<(), Box<dyn Error>> {
    // Keys need a reader that keeps its dialogs open.
    broker.share_dialogs("//push/copy");
    let pool = broker.dialog_pool(PoolOptions::default().width(DIALOGS))?;
    let copy = pool.sender("//push/source", "//push/copy").contract("//push/contract");
    for version in 1..=CHANGES {
        for id in 0..RECORDS {
            copy.key(id).send("//push/change", Body::json(&Change { id, version })?).await?;
        }
    }
    println!("pushed {} changes over {} dialogs", RECORDS * CHANGES, pool.stats().begun);
    // Without `close` the dialogs would stay open on the server. It fails if a change has not been delivered.
    pool.close().await?;
    Ok(())
}

/// The other side: it keeps the last version of each record.
#[derive(Default)]
struct Copy {
    versions: BTreeMap<u32, u32>,
    conversations: BTreeSet<String>,
    out_of_order: u32,
}

impl Copy {
    fn take(&mut self, delivery: &Delivery) -> HandlerResult {
        let change: Change = delivery.json()?;
        self.conversations.insert(delivery.message().conversation.to_string());
        let before = self.versions.insert(change.id, change.version).unwrap_or(0);
        self.out_of_order += u32::from(before + 1 != change.version);
        Ok(())
    }
}
