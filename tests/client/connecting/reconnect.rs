//! Goal L9 and related cases: a server becomes unreachable and comes back unchanged, as a different server, or with its
//! broker disabled.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ssbroker::Delivery;
use ssbroker::client::{Broker, Connectivity, ErrorKind, Receiver, StopReason, WhenBrokerChanges};
use tokio::time::Instant;

use crate::client::fixtures::work::child_test;
use crate::client::soaks::stage::{Stage, target_queue};
use crate::support::{Embedded, Link, Log, builder, until};

/// A test fixture behind a link that can be cut, and a `Broker` that connects through the link.
async fn behind_a_link() -> (Stage<Embedded>, Link, Broker) {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    let link = Link::to(&stage.server.emulator).await;
    let broker =
        Broker::connect(&link.route(&stage.server.emulator.connection_string("msdb"))).await.unwrap();
    (stage, link, broker)
}

async fn next_text(receiver: &mut Receiver) -> String {
    let batch = receiver.next().await.unwrap();
    let text = batch.messages()[0].body.to_utf8().unwrap().to_owned();
    batch.commit().await.unwrap();
    text
}

/// Goal L9: one log line when the connection is lost and one when it is restored, however many attempts it takes. The
/// test runs in a separate process, because logging is global to a process.
#[tokio::test]
async fn l9_there_is_one_log_line_for_each_change_of_state() {
    let mut child = child_test("client::connecting::reconnect::log_lines", "SSBROKER_TEST_LOG", "1");
    assert!(child.wait().await.unwrap().success());
}

/// Not a test: the process whose log lines are counted.
#[tokio::test(start_paused = true)]
#[ignore = "runs as a child process of another test"]
async fn log_lines() {
    let lines = Arc::new(Mutex::new(Vec::new()));
    let writer = Lines(Arc::clone(&lines));
    let subscriber = tracing_subscriber::fmt()
        .with_writer(move || writer.clone())
        .with_env_filter("ssbroker=info")
        .finish();
    let _guard = tracing::subscriber::set_default(subscriber);
    let (stage, link, broker) = behind_a_link().await;
    let mut receiver = broker.receive(target_queue().unwrap()).open().await.unwrap();
    assert!(receiver.next_within(Duration::from_millis(20)).await.unwrap().is_none());
    for outage in 0..2 {
        lines.lock().unwrap().clear();
        link.cut();
        assert!(receiver.next_within(Duration::from_millis(1500)).await.unwrap().is_none());
        stage.begin(&[outage.to_string()], false).await.unwrap();
        link.restore();
        assert_eq!(next_text(&mut receiver).await, outage.to_string());
        let log = String::from_utf8(lines.lock().unwrap().clone()).unwrap();
        let said: Vec<&str> = log.lines().filter(|line| line.contains("client::receive")).collect();
        assert_eq!(said.len(), 2, "{log}");
        assert!(said[0].contains("lost its connection") && said[1].contains("connected again"), "{log}");
    }
}

/// A proxy or a listener accepts each connection during a failover, and closes it.
#[tokio::test]
async fn after_a_successful_login_a_closed_connection_blames_no_setting() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    let link = Link::to(&stage.server.emulator).await;
    let connection = link.route(&stage.server.emulator.connection_string("msdb"));
    let _first = Broker::connect(&connection).await.unwrap();

    link.cut();
    let error = Broker::connect(&connection).await.unwrap_err();
    let text = error.to_string();
    assert!(
        error.is_retryable() && text.contains("the server is unreachable") && !text.contains("strict"),
        "{text}"
    );

    let untried = Broker::connect(&format!("{connection};Application Name=other")).await.unwrap_err();
    assert!(untried.to_string().contains("Encrypt=strict"), "{untried}");
}

/// A caller can distinguish a wait on a lost connection from a wait on an empty queue.
#[tokio::test(start_paused = true)]
async fn whether_a_receiver_has_its_connection_can_be_followed() {
    let (stage, link, broker) = behind_a_link().await;
    let mut receiver = broker.receive(target_queue().unwrap()).open().await.unwrap();
    let mut connectivity = receiver.connectivity();
    assert!(matches!(*connectivity.borrow(), Connectivity::Connected));
    let waiting = tokio::spawn(async move { next_text(&mut receiver).await });
    link.cut();
    let limit = Duration::from_secs(30);
    let is_away =
        |now: &Connectivity| matches!(now, Connectivity::Reconnecting(error) if error.is_retryable());
    drop(tokio::time::timeout(limit, connectivity.wait_for(is_away)).await.unwrap().unwrap());
    stage.begin(&["later".to_owned()], false).await.unwrap();
    link.restore();
    let is_back = |now: &Connectivity| matches!(now, Connectivity::Connected);
    drop(tokio::time::timeout(limit, connectivity.wait_for(is_back)).await.unwrap().unwrap());
    assert_eq!(tokio::time::timeout(limit, waiting).await.unwrap().unwrap(), "later");
}

/// On a busy machine, a program can drop its receiver and stop the server before the receiver's task runs again.
#[tokio::test(start_paused = true)]
async fn a_dropped_receiver_reports_no_lost_connection() {
    let (_stage, link, broker) = behind_a_link().await;
    let mut receiver = broker.receive(target_queue().unwrap()).open().await.unwrap();
    assert!(receiver.next_within(Duration::from_millis(20)).await.unwrap().is_none());
    let connectivity = receiver.connectivity();

    link.cut();
    receiver.close().await;
    assert!(matches!(*connectivity.borrow(), Connectivity::Connected));
}

#[derive(Clone)]
pub(in crate::client) struct Lines(pub(in crate::client) Arc<Mutex<Vec<u8>>>);

impl std::io::Write for Lines {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().extend_from_slice(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

/// Case C032, short form: a worker that reconnects to a backlog gets the first message within two seconds, and never
/// has more messages in flight than its readers' batches hold.
#[tokio::test(start_paused = true)]
async fn c032_a_backlog_after_an_outage_neither_waits_nor_floods() {
    let (stage, link, broker) = behind_a_link().await;
    let in_hand = Arc::new(Mutex::new((0usize, 0usize, None)));
    let seen = Arc::clone(&in_hand);
    let handler = move |_delivery: Delivery| {
        let seen = Arc::clone(&seen);
        async move {
            {
                let mut seen = seen.lock().unwrap();
                seen.0 += 1;
                seen.1 = seen.1.max(seen.0);
                seen.2.get_or_insert_with(Instant::now);
            }
            tokio::task::yield_now().await;
            seen.lock().unwrap().0 -= 1;
            Ok(())
        }
    };
    let worker = broker.worker(target_queue().unwrap(), handler).readers(4).max_messages(20);
    let handle = worker.handle();
    let running = tokio::spawn(worker.run_forever());
    stage.begin(&["first".to_owned()], false).await.unwrap();
    until("the first message is handled", || handle.stats().messages == 1).await;
    in_hand.lock().unwrap().2 = None;
    link.cut();
    let texts: Vec<String> = (0..100).map(|number| number.to_string()).collect();
    for _ in 0..20 {
        stage.begin(&texts, false).await.unwrap();
    }
    link.restore();
    let returned = Instant::now();
    until("the backlog is handled", || handle.stats().messages == 2001).await;
    handle.stop();
    assert_eq!(running.await.unwrap().unwrap(), StopReason::Shutdown);
    let (_, most, first) = *in_hand.lock().unwrap();
    let first = first.unwrap().duration_since(returned);
    println!("C032: first message {first:?} after the return, at most {most} handlers at once");
    assert!(first < Duration::from_secs(2) && most <= 4);
}

/// Stops a server and starts an empty one on the same port.
async fn replaced(old: Embedded) -> Embedded {
    let old = old.emulator;
    let (address, password) = (old.address(), old.password().to_owned());
    old.shutdown().await;
    loop {
        match builder().listen(address).password(&*password).start().await {
            Ok(emulator) => return Embedded::of(emulator),
            Err(_still_in_use) => tokio::time::sleep(Duration::from_millis(20)).await,
        }
    }
}

#[tokio::test(start_paused = true)]
async fn another_broker_behind_the_same_name_is_told_from_a_lost_connection() {
    let Stage { server, broker } = Stage::set_on(Embedded::start().await).await.unwrap();
    let before = broker.instance().await.unwrap();
    let mut receiver = broker.receive(target_queue().unwrap()).open().await.unwrap();
    assert!(receiver.next_within(Duration::from_millis(20)).await.unwrap().is_none());
    let server = replaced(server).await;
    let error = receiver.next().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::BrokerChanged, "{error:?}");
    let broker = Broker::connect(&server.emulator.connection_string("msdb")).await.unwrap();
    let after = broker.instance().await.unwrap();
    assert!(error.to_string().contains(&after.id.to_string()) && before.id != after.id, "{error}");
    let error = receiver.next().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ObjectMissing, "the receiver goes on with the new broker: {error:?}");
}

#[tokio::test(start_paused = true)]
async fn a_worker_stops_or_goes_on_when_another_broker_answers_as_it_was_told() {
    for reaction in [WhenBrokerChanges::Stop, WhenBrokerChanges::GoOn] {
        let stage = Stage::set_on(Embedded::start().await).await.unwrap();
        let seen = Arc::new(tokio::sync::Notify::new());
        let sees = Arc::clone(&seen);
        let handler = move |_delivery: Delivery| {
            sees.notify_one();
            async { Ok(()) }
        };
        let worker = stage.broker.worker(target_queue().unwrap(), handler).when_broker_changes(reaction);
        let handle = worker.handle();
        let running = tokio::spawn(worker.run_forever());
        stage.begin(&["first".to_owned()], false).await.unwrap();
        seen.notified().await;
        let stage = stage.replaced().await;
        if reaction == WhenBrokerChanges::Stop {
            assert_eq!(running.await.unwrap().unwrap(), StopReason::BrokerChanged);
            continue;
        }
        stage.begin(&["second".to_owned()], false).await.unwrap();
        seen.notified().await;
        handle.stop();
        assert_eq!(running.await.unwrap().unwrap(), StopReason::Shutdown);
    }
}

impl Stage<Embedded> {
    async fn replaced(self) -> Self {
        Stage::set_on(replaced(self.server).await).await.unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn a_broker_that_was_switched_off_meanwhile_is_told_and_used_again_when_it_is_on() {
    let stage = Stage::set_on(Embedded::start().await).await.unwrap();
    stage.broker.batch("CREATE DATABASE away").await.unwrap();
    stage.broker.batch("ALTER DATABASE away SET ENABLE_BROKER").await.unwrap();
    let link = Link::to(&stage.server.emulator).await;
    let away = link.route(&stage.server.emulator.connection_string("away"));
    let broker = Broker::connect(&away).await.unwrap();
    broker.batch("CREATE QUEUE [soak_target]").await.unwrap();
    let mut receiver = broker.receive(target_queue().unwrap()).open().await.unwrap();
    assert!(receiver.next_within(Duration::from_millis(20)).await.unwrap().is_none());
    link.cut();
    stage.broker.batch("ALTER DATABASE away SET DISABLE_BROKER WITH ROLLBACK IMMEDIATE").await.unwrap();
    link.restore();
    let error = receiver.next().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::BrokerDisabled, "{error:?}");
    stage.broker.batch("ALTER DATABASE away SET ENABLE_BROKER WITH ROLLBACK IMMEDIATE").await.unwrap();
    assert!(receiver.next_within(Duration::from_millis(100)).await.unwrap().is_none());
}

#[tokio::test(start_paused = true)]
async fn receivers_that_start_on_a_disabled_broker_warn_once() {
    const WARNING: &str = "Service Broker is disabled in database";
    let (server, log) = (Embedded::start().await, Log::capture());
    for (database, warnings) in [("msdb", 0), ("master", 1)] {
        let broker = Broker::connect(&server.emulator.connection_string(database)).await.unwrap();
        broker.batch("CREATE QUEUE dbo.Orders").await.unwrap();

        let mut receiver = broker.receive("dbo.Orders").open().await.unwrap();
        assert!(receiver.next_within(Duration::from_secs(120)).await.unwrap().is_none());
        assert_eq!(log.lines_with(WARNING).len(), warnings, "{database}");

        let worker = broker.worker("dbo.Orders", ssbroker::client::workers::UnknownType::Ignore).readers(4);
        worker.run_until(tokio::time::sleep(Duration::from_secs(10))).await.unwrap();
        assert_eq!(log.lines_with(WARNING).len(), warnings, "{database}");
    }

    let line = log.lines_with(WARNING).concat();
    assert!(["WARN", "database master", "ssbroker doctor"].iter().all(|it| line.contains(it)), "{line}");
}
