//! A pool forgets the destinations that it no longer uses.

use std::ops::Range;
use std::time::Duration;

use ssbroker_emulator::Emulator;

use crate::client::send::dialog_pool::DialogPool;
use crate::client::send::dialog_pool::destination::{Destination, PoolOptions};
use crate::client::{Broker, ConversationHandle, ErrorKind, Table};

const LIMIT: usize = 6;
const TENANTS: usize = 30;

async fn database_with_tenants() -> (Emulator, Broker) {
    let emulator = Emulator::start().await.unwrap();
    let broker = Broker::connect(&emulator.connection_string("msdb")).await.unwrap();
    let tenants: String =
        (0..TENANTS).map(|n| format!("CREATE SERVICE t{n} ON QUEUE inbox ([DEFAULT]);")).collect();
    let objects = "CREATE QUEUE inbox; CREATE QUEUE replies; CREATE SERVICE web ON QUEUE replies;";
    broker.batch(&format!("{objects} {tenants}")).await.unwrap();
    for service in (0..TENANTS).map(|n| format!("t{n}")).chain(["web", "nowhere"].map(String::from)) {
        broker.share_dialogs(&service);
    }
    (emulator, broker)
}

fn small(broker: &Broker, mut options: PoolOptions) -> DialogPool {
    options.max_destinations = LIMIT;
    broker.dialog_pool(options).unwrap()
}

/// Sends to each tenant by itself and in a transaction.
async fn send_in_turn(broker: &Broker, pool: &DialogPool, tenants: Range<usize>) {
    for tenant in tenants {
        let sender = pool.sender("web", format!("t{tenant}"));
        sender.key(1).send("DEFAULT", "alone").await.unwrap();
        let mut tx = broker.begin().await.unwrap();
        tx.send(&sender.key(1), "DEFAULT", "in a transaction").await.unwrap();
        tx.commit().await.unwrap();
    }
}

/// The entries in the maps that grow with the destinations.
fn entries(pool: &DialogPool) -> [usize; 3] {
    let open = pool.stats().open as usize;
    let present = pool.inner.presence.entries();
    let state = pool.inner.state();
    [state.routes.len(), open, present]
}

fn dialog_in_slot(pool: &DialogPool) -> ConversationHandle {
    pool.inner.state().dialogs.in_slots().next().unwrap().0
}

async fn count(broker: &Broker, from: &str) -> i32 {
    let counted = broker.execute(&format!("SELECT COUNT(*) FROM {from}"), &[]).await.unwrap();
    counted.first_row().unwrap().get(0).unwrap()
}

#[tokio::test]
async fn every_kind_of_pool_stops_growing() {
    let retiring = PoolOptions::default().try_end_of_stream("DEFAULT").unwrap();
    for options in [PoolOptions::default(), retiring] {
        let (_emulator, broker) = database_with_tenants().await;
        let pool = small(&broker, options);
        send_in_turn(&broker, &pool, 0..10).await;
        let early = entries(&pool);
        send_in_turn(&broker, &pool, 10..TENANTS).await;
        assert_eq!((entries(&pool), early[0]), (early, LIMIT));
        let retired = if pool.inner.end_of_stream.is_some() { TENANTS - LIMIT } else { 0 };
        assert_eq!(pool.stats().retired, retired as u64);
        pool.flush().await.unwrap();
    }
}

#[tokio::test]
async fn a_forgotten_destination_keeps_its_dialog_and_can_be_closed() {
    let (_emulator, broker) = database_with_tenants().await;
    let pool = small(&broker, PoolOptions::default());
    for _ in 0..2 {
        send_in_turn(&broker, &pool, 0..10).await;
    }
    let open = "sys.conversation_endpoints WHERE is_initiator = 1 AND state = 'CO'";
    assert_eq!((count(&broker, "inbox").await, count(&broker, open).await), (40, 10));
    pool.sender("web", "t0").close().await.unwrap();
    assert_eq!(count(&broker, open).await, 9);
}

#[tokio::test]
async fn flush_does_not_report_delivery_for_a_forgotten_destination_with_pending_messages() {
    let (_emulator, broker) = database_with_tenants().await;
    let pool = small(&broker, PoolOptions::default().close_timeout(Duration::ZERO));
    let nowhere = pool.sender("web", "nowhere");
    nowhere.send("DEFAULT", "pending").await.unwrap();
    send_in_turn(&broker, &pool, 0..10).await;
    let error = pool.flush().await.unwrap_err();
    assert!(error.kind() == ErrorKind::PendingUnknown && error.to_string().contains("forgotten"), "{error}");
    pool.sender("web", "t0").flush().await.unwrap();
    assert_eq!(nowhere.flush().await.unwrap_err().kind(), ErrorKind::Transient);
}

#[tokio::test]
async fn flush_does_not_report_delivery_for_a_forgotten_destination_whose_messages_were_resent() {
    let (emulator, broker) = database_with_tenants().await;
    let pool = small(&broker, PoolOptions::default());
    pool.sender("web", "nowhere").key(1).send("DEFAULT", "pending").await.unwrap();
    let dialog = dialog_in_slot(&pool);
    emulator.fail_conversation(dialog.as_uuid(), 8489, "expired");
    let other = small(&broker, PoolOptions::default());
    other.sender("web", "nowhere").key(1).send("DEFAULT", "repairs").await.unwrap();
    assert_eq!(other.stats().resent, 1);

    send_in_turn(&broker, &pool, 0..10).await;
    assert_eq!(pool.flush().await.unwrap_err().kind(), ErrorKind::PendingUnknown);
}

#[tokio::test]
async fn flush_does_not_report_delivery_for_a_retired_dialog_that_fails_after_its_destination_is_forgotten() {
    for is_retired_first in [false, true] {
        let (emulator, broker) = database_with_tenants().await;
        let options = PoolOptions::default().try_end_of_stream("DEFAULT").unwrap();
        let pool = small(&broker, options.close_timeout(Duration::ZERO));
        pool.sender("web", "nowhere").send("DEFAULT", "pending").await.unwrap();
        let dialog = dialog_in_slot(&pool);
        if is_retired_first {
            pool.retire_idle(Duration::ZERO).await.unwrap_err();
        }
        send_in_turn(&broker, &pool, 0..10).await;

        // For this pool, that looks the same as a repair by another process.
        emulator.fail_conversation(dialog.as_uuid(), 8489, "expired");
        broker.batch(&format!("END CONVERSATION '{dialog}';")).await.unwrap();
        assert_eq!(pool.flush().await.unwrap_err().kind(), ErrorKind::PendingUnknown);
    }
}

#[tokio::test]
async fn flush_checks_the_destination_of_a_dialog_that_was_trimmed() {
    let (_emulator, broker) = database_with_tenants().await;
    broker.ensure_tables(&[Table::Sending]).await.unwrap().into_result().unwrap();
    let pool = small(&broker, PoolOptions::default());
    let sender = pool.sender("t0", "web").key(1);
    sender.send("DEFAULT", "refused").await.unwrap();
    broker.batch("ALTER SERVICE web (ADD CONTRACT [DEFAULT]);").await.unwrap();
    sender.send("DEFAULT", "repairs").await.unwrap();
    assert_eq!(pool.stats().unsent, 1);

    let elsewhere = Destination::new("web", "t1").unwrap();
    for number in 0..5_000 {
        pool.inner.state().note_sent(&elsewhere.route, uuid::Uuid::from_u64_pair(1, number).into());
    }
    assert_eq!(sender.flush().await.unwrap_err().kind(), ErrorKind::MessageRefused);
    sender.flush().await.unwrap();
}
