//! `flush` and `close` tell the truth: a seeded simulation in which two processes repair each other's dialogs.
//!
//! The main simulation has the same `judge`, but seldom calls `flush` just after a message has changed its dialog. This
//! one also has pools with an end of stream, a restricted login, and an old stuck message.

pub(super) mod judge;

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use fastrand::Rng;
use futures_util::future::join_all;
use ssbroker::client::workers::UnknownType;
use ssbroker::client::{Broker, PoolOptions, Sender, Table};
use tokio::time::sleep;

use super::logins::{as_user, create_user, grants_of_sender};
use super::runtime::on_virtual_time;
use super::scenario::MessageId;
use super::seeds::Selection;
use crate::support::{Embedded, Log, run_script};
use judge::{Judge, OLD, Undelivered};

const OBJECTS: &str = "
    CREATE QUEUE web WITH POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE SERVICE web ON QUEUE web;
    CREATE QUEUE orders; CREATE SERVICE orders ON QUEUE orders ([DEFAULT]);";
/// The conversation group of the old stuck message.
const OLD_GROUP: &str = "00000000-0000-0000-0000-000000000001";

/// After this error, the pending messages are sent again.
const EXPIRED: u32 = 8489;
/// After this one, they become unsent.
const WRONG_CONTRACT: u32 = 8408;

const SHORT: Duration = Duration::from_millis(200);
const ROUNDS: usize = 6;

/// Six consecutive seeds have all combinations.
#[derive(Clone, Copy, Debug)]
struct Setting {
    has_pump: bool,
    is_restricted: bool,
    has_end_of_stream: bool,
}

impl Setting {
    fn of(seed: u64) -> Self {
        Self {
            has_pump: !seed.is_multiple_of(3),
            is_restricted: seed % 3 == 2,
            has_end_of_stream: seed % 2 == 1,
        }
    }
}

struct Process {
    broker: Broker,
    sender: Sender,
    judge: Judge,
}

struct Run {
    server: Embedded,
    admin: Broker,
    random: Rng,
    processes: Vec<Process>,
    sent: usize,
    /// The kinds of result that the calls have had.
    results: BTreeSet<String>,
    objections: Vec<String>,
}

impl Run {
    async fn start(server: Embedded, seed: u64) -> Self {
        let setting = Setting::of(seed);
        let admin = server.create_database("Shop").await;
        admin.batch(OBJECTS).await.unwrap();
        let table = if setting.has_pump { Table::SendProcedure } else { Table::Sending };
        admin.ensure_tables(&[Table::DeadLetters, table]).await.unwrap().into_result().unwrap();

        let mut connection = server.emulator.connection_string("Shop");
        if setting.is_restricted {
            run_script(&admin, include_str!("../../../sql/18-roles.sql")).await;
            admin
                .batch(&(create_user("web") + &grants_of_sender("web", "orders", &["DEFAULT"])))
                .await
                .unwrap();
            connection = as_user(&connection, "web");
        }

        // The dialog requires encryption, and the database has no master key.
        let stuck = format!(
            "DECLARE @h uniqueidentifier;
             BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH RELATED_CONVERSATION_GROUP = '{OLD_GROUP}';
             SEND ON CONVERSATION @h ('{OLD}');"
        );
        if seed % 4 >= 2 {
            admin.batch(&stuck).await.unwrap();
            sleep(Duration::from_secs(11)).await;
        }

        let mut options = PoolOptions::default().close_timeout(SHORT);
        if setting.has_end_of_stream {
            options = options.try_end_of_stream("DEFAULT").unwrap().max_sends(3);
        }
        let mut processes = Vec::new();
        for _ in 0..2 {
            let broker = Broker::connect(&connection).await.unwrap();
            let sender = broker.dialog_pool(options.clone()).unwrap().sender("web", "orders");
            processes.push(Process { broker, sender, judge: Judge::default() });
        }

        let (results, objections) = Default::default();
        Self { server, admin, random: Rng::with_seed(seed), processes, sent: 0, results, objections }
    }

    /// Most rounds keep their messages pending, so that a failure of their dialogs moves them.
    async fn play_round(&mut self) {
        let is_blocked = self.random.u8(..4) > 0;
        if is_blocked {
            self.admin.batch("ALTER QUEUE orders WITH STATUS = OFF").await.unwrap();
        }
        for _ in 0..self.random.usize(1..5) {
            self.send().await;
        }
        for _ in 0..self.random.usize(..3) {
            self.fail_dialogs().await;
            self.repair().await;
        }
        self.call().await;

        if is_blocked {
            self.admin.batch("ALTER QUEUE orders WITH STATUS = ON").await.unwrap();
            sleep(Duration::from_secs(10)).await;
        }
        self.call().await;
    }

    async fn send(&mut self) {
        let (process, key) = (self.random.usize(..2), self.random.u8(..3));
        let id = MessageId::Order(self.sent);
        self.sent += 1;
        tracing::info!(target: "simulation", process, key, "sends {id}");

        let Process { sender, judge, .. } = &self.processes[process];
        let sender = if key == 0 { sender.clone() } else { sender.key(key) };
        sender.send("DEFAULT", format!("<m>{id} </m>")).await.unwrap();
        judge.note_sent([id]);
    }

    async fn fail_dialogs(&mut self) {
        let error = if self.random.bool() { EXPIRED } else { WRONG_CONTRACT };
        tracing::info!(target: "simulation", error, "the dialogs fail");
        let open = format!(
            "SELECT conversation_handle FROM sys.conversation_endpoints
             WHERE far_service = N'orders' AND state = 'CO' AND conversation_group_id <> '{OLD_GROUP}'"
        );
        for row in self.admin.execute(&open, &[]).await.unwrap().into_rows() {
            self.server.emulator.fail_conversation(row.get(0).unwrap(), error, "injected by a test");
        }
    }

    /// A worker, `retire_idle` or a send may come across the failed dialogs before `flush` does.
    async fn repair(&mut self) {
        let (process, way) = (self.random.usize(..2), self.random.u8(..5));
        tracing::info!(target: "simulation", process, way, "repairs");
        let Process { broker, sender, .. } = &self.processes[process];
        match way {
            0 | 1 => {
                let worker = broker.worker("web", UnknownType::Ignore).repairs(sender.pool());
                worker.run_until(sleep(SHORT)).await.unwrap();
            }
            2 => _ = sender.pool().retire_idle(Duration::ZERO).await,
            3 => self.send().await,
            _ => {}
        }
    }

    /// Each process makes up to three calls, and all of them overlap.
    async fn call(&mut self) {
        let mut calls = Vec::new();
        for process in 0..2 {
            for _ in 0..self.random.usize(..4) {
                calls.push((process, self.random.u8(..5) == 0));
            }
        }

        let before = self.observe().await;
        let judged = calls.iter().map(async |&(process, closes)| {
            let Process { sender, judge, .. } = &self.processes[process];
            let call = async { Some(if closes { sender.close().await } else { sender.flush().await }) };
            let judged = judge.watch(async || self.observe().await, &before, call).await.unwrap();
            tracing::info!(target: "simulation", process, closes, "{judged:?}");
            judged
        });
        for (result, objection) in join_all(judged).await {
            self.results
                .insert(result.map_or_else(|error| format!("{:?}", error.kind()), |()| "Ok".to_owned()));
            self.objections.extend(objection);
        }
    }

    async fn observe(&self) -> Undelivered {
        Undelivered::read(self.admin.execute(&Undelivered::query(&["web".to_owned()]), &[]).await.unwrap())
    }

    /// The judge takes a message that is neither pending nor unsent to have arrived.
    async fn check_arrivals(&mut self) {
        let mut found: BTreeSet<_> = self.observe().await.messages().collect();
        let queued =
            self.admin.execute("SELECT message_body FROM orders WHERE message_body IS NOT NULL", &[]);
        for row in queued.await.unwrap().into_rows() {
            found.extend(MessageId::in_body(&row.get::<Vec<u8>>(0).unwrap()));
        }
        let lost = (0..self.sent).map(MessageId::Order).filter(|id| !found.contains(id));
        self.objections.extend(lost.map(|id| format!("{id} is lost")));
    }
}

fn simulate(seeds: Range<u64>) {
    let (selection, start) = (Selection::from_environment(seeds), std::time::Instant::now());
    let (mut results, mut failures) = (BTreeSet::new(), Vec::new());
    for seed in (0..).map_while(|played| selection.seed(played, start.elapsed())) {
        let _log = Log::without_driver(Selection::is_single());
        println!("SSBROKER_SIM_SEED={seed}: {:?}", Setting::of(seed));
        on_virtual_time(seed, async |server| {
            let mut run = Run::start(server, seed).await;
            for _ in 0..ROUNDS {
                run.play_round().await;
            }
            run.check_arrivals().await;
            results.append(&mut run.results);
            failures.extend(run.objections.iter().map(|objection| format!("seed {seed}: {objection}")));
        });
    }

    assert!(failures.is_empty(), "{}", failures.join("\n"));
    assert!(
        Selection::is_single() || results.iter().eq(["MessageRefused", "Ok", "Transient"]),
        "{results:?}"
    );
}

#[test]
fn every_flush_and_close_is_right() {
    simulate(0..2);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_find_every_flush_and_close_right() {
    simulate(2..12);
}

#[test]
#[ignore = "slow"]
fn further_seeds_find_every_flush_and_close_right() {
    simulate(12..120);
}
