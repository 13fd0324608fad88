//! `flush` and `close` tell the truth: a seeded simulation in which two processes repair each other's dialogs.
//!
//! The main simulation has the same `judge`, but seldom calls `flush` just after a message has changed its dialog. This
//! one also has every kind of pool, transactions, restricted logins, and an old stuck message (`setting.rs`).

pub(super) mod judge;
mod setting;

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use fastrand::Rng;
use futures_util::future::join_all;
use ssbroker::client::workers::UnknownType;
use ssbroker::client::{Broker, Sender};
use tokio::time::sleep;

use super::runtime::on_virtual_time;
use super::scenario::MessageId;
use super::seeds::Selection;
use crate::support::{Embedded, Log};
use judge::{Judge, OLD, Undelivered};
use setting::{DENY_DEFINITIONS, Login, SHORT, Setting};

const OBJECTS: &str = "
    CREATE QUEUE web WITH POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE SERVICE web ON QUEUE web;
    CREATE QUEUE orders; CREATE SERVICE orders ON QUEUE orders ([DEFAULT]);";
/// The conversation group of the old stuck message.
const OLD_GROUP: &str = "00000000-0000-0000-0000-000000000001";

/// After this error, the pending messages are sent again.
const EXPIRED: u32 = 8489;
/// After this one, they become unsent.
const WRONG_CONTRACT: u32 = 8408;

const ROUNDS: usize = 6;
/// How many seeds `cargo test` plays.
const QUICK: u64 = 2;
/// How many of them the gate plays.
const IN_GATE: u64 = 12;

struct Process {
    broker: Broker,
    sender: Sender,
    judge: Judge,
    login: Login,
}

struct Run {
    server: Embedded,
    admin: Broker,
    random: Rng,
    processes: Vec<Process>,
    /// How many messages have got a number.
    numbered: usize,
    accepted: BTreeSet<MessageId>,
    /// The kinds of result that the calls have had.
    results: BTreeSet<String>,
    objections: Vec<String>,
}

impl Run {
    async fn start(server: Embedded, seed: u64) -> Self {
        let setting = Setting::of(seed);
        let admin = server.create_database("Shop").await;
        admin.batch(OBJECTS).await.unwrap();
        setting.prepare(&admin).await;

        // The dialog requires encryption, and the database has no master key.
        let stuck = format!(
            "DECLARE @h uniqueidentifier;
             BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH RELATED_CONVERSATION_GROUP = '{OLD_GROUP}';
             SEND ON CONVERSATION @h ('{OLD}');"
        );
        if setting.has_old_message {
            admin.batch(&stuck).await.unwrap();
            sleep(Duration::from_secs(11)).await;
        }

        let mut processes = Vec::new();
        for index in 0..2 {
            let connection = setting.connection_of(index, &server.emulator.connection_string("Shop"));
            let broker = crate::support::sharing(Broker::connect(&connection).await.unwrap(), &["orders"]);
            let sender = broker.dialog_pool(setting.options()).unwrap().sender("web", "orders");
            processes.push(Process {
                broker,
                sender,
                judge: Judge::default(),
                login: setting.login_of(index),
            });
        }

        let (random, (accepted, results, objections)) = (Rng::with_seed(seed), Default::default());
        Self { server, admin, random, processes, numbered: 0, accepted, results, objections }
    }

    async fn deny_definitions(&mut self) {
        self.admin.batch(DENY_DEFINITIONS).await.unwrap();
        for process in self.processes.iter_mut().filter(|process| process.login != Login::Administrator) {
            process.judge.deny_definitions(process.login == Login::DeniedOwner);
        }
    }

    /// Most rounds keep their messages pending, so that a failure of their dialogs moves them.
    async fn play_round(&mut self) {
        let is_blocked = self.random.u8(..4) > 0;
        if is_blocked {
            self.block_target().await;
        }
        for _ in 0..self.random.usize(1..5) {
            self.send().await;
        }
        for _ in 0..self.random.usize(..3) {
            let error = if self.random.bool() { EXPIRED } else { WRONG_CONTRACT };
            self.fail_dialogs(error).await;
            self.repair().await;
        }
        self.call().await;

        if is_blocked {
            self.unblock_target().await;
        }
        self.call().await;
    }

    /// The second process resends a pending message of the first, whose pool has had no chance to notice a denial.
    /// Random rounds seldom reach this, because a transaction or an earlier call shows a pool that its dialogs are hidden.
    async fn play_resend_elsewhere(&mut self) {
        self.block_target().await;
        self.send_from(0, 0).await;
        self.fail_dialogs(EXPIRED).await;
        self.run_repairing_worker(1).await;

        let closes = self.random.bool();
        self.make_calls(&[(0, closes)]).await;
        self.unblock_target().await;
    }

    async fn block_target(&self) {
        self.admin.batch("ALTER QUEUE orders WITH STATUS = OFF").await.unwrap();
    }

    async fn unblock_target(&self) {
        self.admin.batch("ALTER QUEUE orders WITH STATUS = ON").await.unwrap();
        sleep(Duration::from_secs(10)).await;
    }

    async fn send(&mut self) {
        let (process, way) = (self.random.usize(..2), self.random.u8(..6));
        self.send_from(process, way).await;
    }

    /// Ways 0 to 2 send one message by itself. The others send up to three in a transaction, which way 5 rolls back.
    async fn send_from(&mut self, process: usize, way: u8) {
        let Process { broker, sender, judge, .. } = &self.processes[process];
        let count = if way < 3 { 1 } else { self.random.usize(1..4) };
        let mut messages = Vec::new();
        for id in (self.numbered..self.numbered + count).map(MessageId::Order) {
            let key = self.random.u8(..3);
            tracing::info!(target: "simulation", process, way, key, "sends {id}");
            messages.push((id, if key == 0 { sender.clone() } else { sender.key(key) }));
        }
        self.numbered += count;

        let body = |id: &MessageId| format!("<m>{id} </m>");
        let commits = way < 5;
        let sent = async {
            if let (0..3, [(id, sender)]) = (way, &messages[..]) {
                return sender.send("DEFAULT", body(id)).await;
            }
            let mut tx = broker.begin().await?;
            for (id, sender) in &messages {
                tx.send(sender, "DEFAULT", body(id)).await?;
            }
            if commits { tx.commit().await } else { tx.rollback().await }
        };

        match sent.await {
            Ok(()) if commits => {
                judge.note_sent(messages.iter().map(|(id, _)| *id));
                self.accepted.extend(messages.iter().map(|(id, _)| *id));
            }
            Err(error) if !judge.excuses(&error) => self.objections.push(format!("a send failed: {error}")),
            _ => {}
        }
    }

    async fn fail_dialogs(&self, error: u32) {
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
        let Process { sender, login, .. } = &self.processes[process];
        match way {
            // A login with hidden dialogs leaves the queue to the other process.
            0 | 1 => self.run_repairing_worker(if *login == Login::Hidden { 1 } else { process }).await,
            2 => _ = sender.pool().retire_idle(Duration::ZERO).await,
            3 => self.send().await,
            _ => {}
        }
    }

    async fn run_repairing_worker(&self, process: usize) {
        let Process { broker, sender, .. } = &self.processes[process];
        let worker = broker.worker("web", UnknownType::Ignore).repairs(sender.pool());
        worker.run_until(sleep(SHORT)).await.unwrap();
    }

    /// Each process makes up to three calls.
    async fn call(&mut self) {
        let mut calls = Vec::new();
        for process in 0..2 {
            for _ in 0..self.random.usize(..4) {
                calls.push((process, self.random.u8(..5) == 0));
            }
        }
        self.make_calls(&calls).await;
    }

    /// Each call has its process, and whether it is `close` instead of `flush`. All of them overlap.
    async fn make_calls(&mut self, calls: &[(usize, bool)]) {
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

    /// Receives as the target, until the pump has had time to send what waited for that.
    async fn receive_all(&self) -> Vec<MessageId> {
        let mut received = Vec::new();
        loop {
            let receive = "WAITFOR (RECEIVE message_body FROM orders), TIMEOUT 20000";
            let rows = self.admin.execute(receive, &[]).await.unwrap().into_rows();
            if rows.is_empty() {
                return received;
            }
            let bodies = rows.iter().filter_map(|row| row.get::<Option<Vec<u8>>>(0).unwrap());
            received.extend(bodies.filter_map(|body| MessageId::in_body(&body)));
        }
    }

    /// The judge takes a message that is neither pending nor unsent to have arrived. So each accepted message must be in
    /// exactly one place, and any other in none.
    async fn check_arrivals(&mut self) {
        let mut found = self.receive_all().await;
        let undelivered = self.observe().await;
        found.extend(undelivered.messages());
        if undelivered.has_any_behind_predecessors() {
            self.objections.push("the pump holds messages whose predecessors have been received".to_owned());
        }

        for id in (0..self.numbered).map(MessageId::Order) {
            let copies = found.iter().filter(|it| **it == id).count();
            let expected = usize::from(self.accepted.contains(&id));
            if copies != expected {
                self.objections.push(format!("{id} exists {copies} times instead of {expected}"));
            }
        }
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
            for round in 0..ROUNDS {
                if Setting::of(seed).denial == Some(round) {
                    run.deny_definitions().await;
                    run.play_resend_elsewhere().await;
                }
                run.play_round().await;
            }
            run.check_arrivals().await;
            results.append(&mut run.results);
            failures.extend(run.objections.iter().map(|objection| format!("seed {seed}: {objection}")));
        });
    }

    assert!(failures.is_empty(), "{}", failures.join("\n"));
    let expected = ["MessageRefused", "Ok", "PendingUnknown", "Transient"];
    assert!(Selection::is_single() || expected.iter().all(|kind| results.contains(*kind)), "{results:?}");
}

#[test]
fn every_flush_and_close_is_right() {
    simulate(0..QUICK);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_find_every_flush_and_close_right() {
    simulate(QUICK..IN_GATE);
}

#[test]
#[ignore = "slow"]
fn further_seeds_find_every_flush_and_close_right() {
    simulate(IN_GATE..120);
}
