//! A short-lived program waits for few round trips, and its pools hand connections to each other safely.

use std::collections::BTreeSet;
use std::time::Duration;

use ssbroker::client::Table;
use ssbroker::client::test_hooks::with_launch_defaults;
use ssbroker::{Broker, Delivery, ErrorKind, Transaction};
use tokio::sync::mpsc;
use tokio::time::Instant;

use crate::client::shared_dialogs::{STORE, Shop};
use crate::support::{Link, sharing};

const ROUND_TRIP_MILLISECONDS: u64 = 20;

/// A program that has just started, far from its server.
struct Program {
    broker: Broker,
    link: Link,
    begun: Instant,
}

impl Program {
    async fn connect(shop: &Shop, keywords: &str) -> Self {
        let link = Link::to(&shop.server.emulator).await;
        link.delay(ROUND_TRIP_MILLISECONDS..=ROUND_TRIP_MILLISECONDS, 0);
        link.record();
        let connection = link.route(&shop.server.emulator.connection_string("Shop"));

        let begun = Instant::now();
        let broker =
            Broker::connect(&format!("{connection};Encrypt=danger_plaintext;{keywords}")).await.unwrap();
        Self { broker: sharing(broker, &["orders"]), link, begun }
    }

    /// Its logins so far, and its round trips in a row up to `end`.
    fn cost(&self, end: Instant) -> (usize, u128) {
        let connections: BTreeSet<u64> = self.link.take_recording().iter().map(|it| it.connection).collect();
        (connections.len(), (end - self.begun).as_millis() / u128::from(ROUND_TRIP_MILLISECONDS))
    }

    async fn commit_order(&self) {
        let mut transaction = self.broker.begin().await.unwrap();
        transaction.execute(STORE, &["teapot".into()]).await.unwrap();
        transaction.send(&self.broker.sender("web", "orders"), "DEFAULT", "teapot").await.unwrap();
        transaction.commit().await.unwrap();
    }
}

async fn session_of(transaction: &mut Transaction) -> i32 {
    transaction.execute("SELECT CAST(@@SPID AS int)", &[]).await.unwrap().first_row().unwrap().get(0).unwrap()
}

async fn number(broker: &Broker, sql: &str) -> i32 {
    broker.execute(sql, &[]).await.unwrap().first_row().unwrap().get(0).unwrap()
}

#[tokio::test(start_paused = true)]
async fn a_sender_takes_two_logins_and_fifteen_round_trips() {
    let shop = Shop::start(&[]).await;
    for run in ["begins the dialog", "finds it"] {
        let program = Program::connect(&shop, "").await;
        program.commit_order().await;
        program.broker.close().await.unwrap();
        assert_eq!(program.cost(Instant::now()), (2, 15), "the sender that {run}");
    }
    assert_eq!(shop.queued("Orders").await, ["teapot"; 2]);
}

#[tokio::test(start_paused = true)]
async fn a_sender_shows_that_it_runs_by_the_time_of_its_first_commit() {
    let shop = Shop::start(&[Table::SendProcedure]).await;
    let program = Program::connect(&shop, "").await;
    program.commit_order().await;
    let locks = "sys.dm_tran_locks WHERE resource_type = N'APPLICATION' AND resource_description LIKE N'%ssbroker.senders%'";
    assert_eq!(shop.count(locks).await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_launched_worker_calls_its_handler_after_eight_round_trips() {
    let shop = Shop::start(&[Table::DeadLetters]).await;
    shop.admin.sender("web", "orders").send("DEFAULT", "teapot").await.unwrap();
    let (report_call, mut calls) = mpsc::unbounded_channel();
    let handler = move |_: Delivery| {
        report_call.send(Instant::now()).unwrap();
        async { Ok(()) }
    };

    let program = Program::connect(&shop, "").await;
    let mut cost = None;
    let until_called = async { cost = calls.recv().await.map(|called| program.cost(called)) };
    with_launch_defaults(program.broker.worker("orders", handler)).run_until(until_called).await.unwrap();
    assert_eq!(cost, Some((2, 8)));
}

#[tokio::test(start_paused = true)]
async fn a_connection_is_reset_when_it_moves_to_another_pool() {
    const HAS_STATE: &str = "SELECT COUNT(*) WHERE SESSION_CONTEXT(N'tenant') IS NOT NULL";
    const SET_STATE: &str = "EXEC sp_set_session_context N'tenant', 7";
    let shop = Shop::start(&[]).await;
    let program = Program::connect(&shop, "").await;
    program.broker.execute(SET_STATE, &[]).await.unwrap();

    let mut transaction = program.broker.begin().await.unwrap();
    let found = transaction.execute(HAS_STATE, &[]).await.unwrap();
    assert_eq!(found.first_row().unwrap().get::<i32>(0).unwrap(), 0);
    transaction.execute(SET_STATE, &[]).await.unwrap();
    transaction.commit().await.unwrap();

    assert_eq!(number(&program.broker, HAS_STATE).await, 0);
    assert_eq!(program.cost(Instant::now()).0, 1);
}

#[tokio::test(start_paused = true)]
async fn each_pool_keeps_its_limit_and_ends_up_with_its_own_connection() {
    let shop = Shop::start(&[]).await;
    let program = Program::connect(&shop, "Max Pool Size=1").await;
    let broker = &program.broker;

    let mut sessions = BTreeSet::new();
    for _ in 0..3 {
        let mut transaction = broker.begin().await.unwrap();
        let own = session_of(&mut transaction).await;
        let other = number(broker, "SELECT CAST(@@SPID AS int)").await;
        sessions.insert((own, other));

        // The main pool has an idle connection now.
        assert_eq!(broker.begin().await.unwrap_err().kind(), ErrorKind::PoolExhausted);
        transaction.commit().await.unwrap();
    }
    assert_eq!((sessions.len(), program.cost(Instant::now()).0), (1, 2));
}

#[tokio::test(start_paused = true)]
async fn an_idle_connection_that_was_lost_does_not_move() {
    let shop = Shop::start(&[]).await;
    let program = Program::connect(&shop, "").await;
    program.link.abandon();
    tokio::time::sleep(Duration::from_secs(10)).await;

    program.commit_order().await;
    assert_eq!(shop.queued("Orders").await, ["teapot"]);
}
