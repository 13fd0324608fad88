//! Failovers as availability groups and Azure have them: the old primary stays reachable and read-only, logins
//! are rejected or redirected, and an error ends the session while a commit is under way.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ssbroker::Delivery;
use ssbroker::client::{
    Body, Broker, Connectivity, Destination, Error, ErrorKind, MessageTypeName, OutgoingMessage, PoolOptions,
    SendOnce, Sender, StopReason, Table,
};
use ssbroker_emulator::error::SqlError;
use ssbroker_emulator::{Fault, Trigger};
use uuid::Uuid;

use crate::client::fixtures::objects::pairs;
use crate::client::soaks::stage::{CONTRACT, REQUEST, Stage, target_queue};
use crate::support::{Embedded, until};

const FROM: &str = "//soak/initiator";
const TO: &str = "//soak/target";
const PATIENCE: Duration = Duration::from_secs(60);

fn sender(broker: &Broker) -> Sender {
    broker.share_dialogs(TO);
    broker.sender(FROM, TO).contract(CONTRACT)
}

fn messages(count: usize) -> Vec<OutgoingMessage> {
    vec![OutgoingMessage::new(MessageTypeName::new(REQUEST).unwrap(), Body::utf8("x")); count]
}

async fn queued(stage: &Stage<Embedded>) -> i32 {
    stage.count("SELECT COUNT(*) AS n FROM soak_target").await.unwrap()
}

/// Leaves several idle connections in the pool.
async fn fill_pool(broker: &Broker) {
    let holding = (0..5).map(|_| broker.execute("WAITFOR DELAY '00:00:00.050'", &[]));
    futures_util::future::try_join_all(holding).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_sender_moves_to_the_new_primary_without_an_error() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    stage.broker.ensure_tables(&[Table::Sending]).await.unwrap().into_result().unwrap();
    let destination = Destination::new(FROM, TO).unwrap().contract(CONTRACT).unwrap();
    let mut sent = 0;
    stage.broker.share_dialogs(TO);
    let pool = stage.broker.dialog_pool(PoolOptions::default()).unwrap();
    // The first call begins the dialog. The others have a statement of their own for each size.
    for count in [1, 1, 5, 250] {
        fill_pool(&stage.broker).await;
        stage.server.emulator.faults().fail_over_leaving_secondary();
        let outcomes =
            pool.sender(FROM, TO).contract(CONTRACT).send_all(pairs(&messages(count))).await.unwrap();
        assert!(outcomes.iter().all(|outcome| outcome.is_sent()), "{:?}", outcomes[0]);
        sent += count as i32;
    }
    stage.server.emulator.faults().fail_over_leaving_secondary();
    let once = [(Uuid::new_v4(), messages(1).remove(0))];
    let outcomes = sender(&stage.broker).pool().send_once(&destination, &once).await.unwrap();
    assert!(matches!(outcomes[..], [SendOnce::Sent]), "{outcomes:?}");
    assert_eq!(queued(&stage).await, sent + 1);
}

#[tokio::test(start_paused = true)]
async fn one_rejected_write_discards_every_connection_to_the_old_primary() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    let dialog = stage.begin(&["first".to_owned()], false).await.unwrap();
    fill_pool(&stage.broker).await;
    stage.server.emulator.faults().fail_over_leaving_secondary();
    assert_eq!(queued(&stage).await, 1, "the old primary can still be read");
    let outcomes = dialog.send_many(&messages(2)).await.unwrap();
    assert!(outcomes.iter().all(|it| it.error().is_some_and(|error| error.kind() == ErrorKind::Failover)));
    let insert =
        |number| format!("INSERT INTO dbo.handled VALUES (N'{number}'); WAITFOR DELAY '00:00:00.050'");
    let inserts = (0..5).map(async |number| stage.broker.execute(&insert(number), &[]).await);
    futures_util::future::try_join_all(inserts).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn one_lost_connection_has_the_idle_ones_checked_before_they_send() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    fill_pool(&stage.broker).await;
    stage.server.emulator.faults().fail_over();
    let _may_be_lost = stage.broker.execute("SELECT 1", &[]).await;
    sender(&stage.broker).send(REQUEST, b"x").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn messages_that_were_committed_beside_a_failover_error_are_not_sent_again() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    stage
        .server
        .emulator
        .faults()
        .plan(Trigger::statement().containing("SEND ON").nth(2), Fault::error(3906));
    let outcomes = sender(&stage.broker).send_all([(REQUEST, b"x"); 3]).await.unwrap();
    assert_eq!(outcomes.iter().map(|it| it.is_sent()).collect::<Vec<_>>(), [true, false, true]);
    assert_eq!(queued(&stage).await, 2);
}

#[tokio::test(start_paused = true)]
async fn while_the_name_leads_to_a_secondary_a_sender_reports_it_and_a_receiver_waits() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    let faults = stage.server.emulator.faults();
    let mut receiver = stage.broker.receive(target_queue().unwrap()).open().await.unwrap();
    let mut connectivity = receiver.connectivity();
    faults.send_logins_to_secondary(true);
    faults.fail_over_leaving_secondary();
    let probes = faults.plan(Trigger::request().containing("TOP (0)").always(), Fault::Delay(Duration::ZERO));
    let receiving = tokio::spawn(async move { receiver.next().await.unwrap().take_messages().len() });
    let error = sender(&stage.broker).send(REQUEST, b"x").await.unwrap_err();
    assert!(error.kind() == ErrorKind::Failover && error.is_retryable(), "{error:?}");
    until("the receiver has tried twice", || probes.struck() >= 2).await;
    let state = connectivity.borrow_and_update().clone();
    assert!(matches!(&state, Connectivity::Reconnecting(error) if error.kind() == ErrorKind::Failover));
    faults.clear();
    sender(&stage.broker).send(REQUEST, b"x").await.unwrap();
    assert_eq!(tokio::time::timeout(PATIENCE, receiving).await.unwrap().unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_receiver_and_a_sender_outlast_every_rejected_login_but_a_wrong_password() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    let faults = stage.server.emulator.faults();
    let mut receiver = stage.broker.receive(target_queue().unwrap()).open().await.unwrap();
    for number in [4060, 4064, 904, 921, 942, 954, 988, 17187, 40020, 40166, 49_999] {
        faults.fail_over_leaving_secondary();
        let of_sender = faults.plan(Trigger::login(), Fault::error(number));
        sender(&stage.broker).send(REQUEST, b"x").await.unwrap();
        let of_receiver = faults.plan(Trigger::login(), Fault::error(number));
        receiver.next().await.unwrap().commit().await.unwrap();
        assert_eq!((of_sender.struck(), of_receiver.struck()), (1, 1), "{number}");
    }
    faults.fail_over();
    let wrong_password = faults.plan(Trigger::login().always(), Fault::error(18456));
    assert_eq!(receiver.next().await.unwrap_err().kind(), ErrorKind::LoginFailed);
    assert_eq!(wrong_password.struck(), 1);
}

#[tokio::test(start_paused = true)]
async fn a_failover_error_in_a_handler_costs_the_message_no_attempt() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    let faults = stage.server.emulator.faults();
    // One for each place where the error can arrive: the handler's statement, and the commit.
    faults.plan(Trigger::statement().containing("INSERT INTO dbo.handled").times(2), Fault::error(3906));
    let highest_attempt = Arc::new(AtomicU32::new(0));
    let seen = Arc::clone(&highest_attempt);
    let handler = move |delivery: Delivery| {
        seen.fetch_max(delivery.attempt(), Ordering::Relaxed);
        async move {
            delivery.execute("INSERT INTO dbo.handled VALUES (N'once')", &[]).await?;
            Ok(())
        }
    };
    stage.begin(&["x".to_owned()], false).await.unwrap();
    let worker = stage.broker.worker(target_queue().unwrap(), handler);
    let (handle, at_commit) = (worker.handle(), faults.plan(Trigger::commit(), Fault::error(40197)));
    let running = tokio::spawn(worker.run_forever());
    until("the message is handled", || handle.stats().messages == 1).await;
    handle.stop();
    assert_eq!(running.await.unwrap().unwrap(), StopReason::Shutdown);
    assert_eq!((at_commit.struck(), highest_attempt.load(Ordering::Relaxed)), (1, 1));
    assert_eq!(stage.count("SELECT COUNT(*) AS n FROM dbo.handled").await.unwrap(), 1);
}

#[tokio::test(start_paused = true)]
async fn an_error_that_follows_a_commit_leaves_its_outcome_unknown_and_nothing_is_sent_twice() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    let sender = sender(&stage.broker);
    let is_unknown = |error: Error| error.kind() == ErrorKind::CommitUnknown && !error.is_retryable();
    for (number, severity) in [(40197, 20), (40197, 17), (40143, 16), (40540, 16), (596, 21), (9002, 21)] {
        let fault = Fault::Error(SqlError::with_severity(number, severity, "the session ends"));
        let after_commit = |text| Trigger::statement().containing(text);
        stage.server.emulator.faults().plan(after_commit("0 AS rolled_back"), fault.clone());
        assert!(is_unknown(sender.send(REQUEST, b"x").await.unwrap_err()), "{number}");
        assert_eq!(queued(&stage).await, 1);
        let mut receiver = stage.broker.receive(target_queue().unwrap()).open().await.unwrap();
        let batch = receiver.next().await.unwrap();
        stage.server.emulator.faults().plan(after_commit("AS open_transactions"), fault);
        assert!(is_unknown(batch.commit().await.unwrap_err()), "{number}");
        assert_eq!(queued(&stage).await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_login_follows_ten_redirects_that_name_an_instance_and_not_eleven() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    // The instance is longer than a DNS label, so the uncut name could never leave this machine.
    let server = format!("127.0.0.1\\{}", "i".repeat(70));
    let redirect = Fault::Redirect { server, port: stage.server.emulator.address().port() };
    let connection = stage.server.emulator.connection_string("msdb");
    let ten = stage.server.emulator.faults().plan(Trigger::login().times(10), redirect.clone());
    Broker::connect(&connection).await.unwrap().instance().await.unwrap();
    assert_eq!(ten.struck(), 10);
    let endless = stage.server.emulator.faults().plan(Trigger::login().always(), redirect);
    let error = Broker::connect(&connection).await.unwrap_err();
    assert!(error.to_string().contains("redirected more than 10 times"), "{error}");
    assert_eq!(endless.struck(), 11);
}

/// One round of each kind, without a limit on time. The long form: `cargo run --release --example soak --
/// l12-failover --minutes N`.
#[cfg(feature = "cli")]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn l12_failovers_lose_nothing_and_end_no_sender_worker_or_feed() {
    use crate::client::soaks::{Budget, failover};
    let program = std::path::Path::new(crate::support::PROGRAM);
    println!(
        "{}",
        failover::run(Budget::times(4), program, Duration::from_millis(60), PATIENCE).await.unwrap()
    );
}
