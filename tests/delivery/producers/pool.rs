//! Producers that use a dialog pool: `Sender`, the outbox and delayed sends.

use std::cell::Cell;
use std::time::Duration;

use ssbroker::client::{Destination, DialogPool, PoolOptions, Sender};
use tiberius::{AuthMethod, Client, Config, EncryptionLevel};
use tokio_util::compat::TokioAsyncWriteCompatExt;

use super::{Error, Origin, all_accepted, messages, outcomes};
use crate::delivery::ledger::Sent;
use crate::delivery::scenario::Order;
use crate::delivery::world::{APPLICATION, DATABASE, ORDER, TARGET, poll};

pub(super) fn open(origin: &Origin) -> DialogPool {
    let (scenario, mut options) = (&origin.world.scenario, PoolOptions::default());
    if let Some(settings) = scenario.settings {
        options = options.width(settings.readers);
    }
    if scenario.limits_rate() {
        options = options.rate(100.0, 2);
    }
    origin.broker.dialog_pool(options).unwrap()
}

pub(super) fn sender(origin: &Origin) -> Sender {
    let sender = match origin.world.scenario.settings {
        None => origin.broker.sender(&*origin.service, TARGET),
        Some(_) => open(origin).sender(&*origin.service, TARGET),
    };
    sender.contract(origin.contract)
}

/// Splits a wave into calls with one key each. A short wave is sent in pairs, so that consumers work in between.
fn calls<'a>(orders: &'a [&'a Order]) -> Vec<&'a [&'a Order]> {
    let size = if orders.len() > 10 { orders.len() } else { 2 };
    orders.chunk_by(|a, b| a.key == b.key).flat_map(|same_key| same_key.chunks(size)).collect()
}

fn destination(origin: &Origin, order: &Order) -> Destination {
    let destination = Destination::new(&*origin.service, TARGET).unwrap().contract(origin.contract).unwrap();
    destination.key(order.key.unwrap().to_string())
}

/// Half of the waves are sent as concurrent calls with one order each, which share requests.
pub(super) async fn send(origin: &Origin, sender: &Sender, orders: &[&Order]) {
    if orders.first().is_some_and(|first| (first.number + orders.len()) % 2 == 1) {
        futures_util::future::join_all(orders.chunks(1).map(|call| send_call(origin, sender, call))).await;
        return;
    }
    for call in calls(orders) {
        send_call(origin, sender, call).await;
    }
}

async fn send_call(origin: &Origin, sender: &Sender, call: &[&Order]) {
    let sender = call[0].key.map_or_else(|| sender.clone(), |key| sender.key(key));
    let result = if let [order] = call {
        sender.send(ORDER, order.body().into_bytes()).await.map(|()| all_accepted(call))
    } else {
        let bodies = call.iter().map(|order| (ORDER, order.body().into_bytes()));
        sender.send_all(bodies).await.map(|sent| outcomes(&sent))
    };
    origin.note(call, result.map_err(Error::from));
}

/// The second transaction of a wave is rolled back.
pub(super) async fn send_through_outbox(origin: &Origin, pool: &DialogPool, orders: &[&Order]) {
    for (index, call) in calls(orders).into_iter().enumerate() {
        origin.note(call, outbox_transaction(origin, pool, call, index != 1).await);
    }
}

async fn outbox_transaction(
    origin: &Origin,
    pool: &DialogPool,
    orders: &[&Order],
    commit: bool,
) -> Result<Vec<Sent>, Error> {
    let emulator = origin.world.emulator();
    let mut config = Config::new();
    config.authentication(AuthMethod::sql_server("sa", emulator.password()));
    config.database(DATABASE);
    config.application_name(APPLICATION);
    config.encryption(EncryptionLevel::NotSupported);
    let mut client = Client::connect(config, origin.world.link.connect()?.compat_write()).await?;

    client.simple_query("BEGIN TRANSACTION").await?.into_results().await?;
    let outbox = pool.outbox(&destination(origin, orders[0])).await?;
    let joined = outbox.send_checked(&mut client, &messages(orders)).await?;
    if commit {
        client.simple_query("COMMIT TRANSACTION").await?.into_results().await?;
        joined.committed();
        Ok(all_accepted(orders))
    } else {
        client.simple_query("ROLLBACK TRANSACTION").await?.into_results().await?;
        joined.rolled_back();
        Ok(vec![Sent::RolledBack; orders.len()])
    }
}

/// Stores the orders and then runs the pump. Orders that the pump cannot send stay in the table.
pub(super) async fn send_delayed(origin: &Origin, pool: &DialogPool, orders: &[&Order]) {
    let delay = Duration::from_millis(10);
    let sender = pool.sender(&*origin.service, TARGET).contract(origin.contract).delay(delay);
    for call in calls(orders) {
        send_call(origin, &sender, call).await;
    }
    let errors = Cell::new(0);
    poll(Duration::from_secs(5), async || {
        let pumped = pool.send_due().await;
        errors.set(errors.get() + u32::from(pumped.is_err()));
        errors.get() > 2 || pumped.is_ok_and(|due| due.next.is_none())
    })
    .await;
}
