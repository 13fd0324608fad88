//! The warning that a message is due while nothing finishes. `stopped_delivery` tries it with the faults of a database.

use std::time::Duration;

use ssbroker::activator::control::Request;
use tokio_util::sync::CancellationToken;

use super::daemon::shell;
use super::endpoint::{Answer, Endpoint};
use super::process::{FINISH_ALL, Process};
use super::site::{Site, cured, login, order, status, until, warning};
use super::stored_messages::{DEAD_LETTERS, RETRIES, add_retry};
use crate::support::run_script;

const STALLED: &str = "delivery-stalled";

async fn site(queues: &[&str]) -> Site {
    let site = Site::new(queues).await;
    run_script(&site.owner, DEAD_LETTERS).await;
    run_script(&site.owner, RETRIES).await;
    site
}

fn start(site: &Site, after: &str, apps: &[String]) -> Process {
    let rest = format!("[alerts]\nstalled_after = \"{after}\"\n{}", apps.concat());
    Process::started(&site.embedded.emulator.connection_string("Sales"), &rest)
}

fn http(queue: &str, endpoint: &Endpoint, timeout: &str) -> String {
    format!(
        "[[app]]\nname = \"{queue}\"\nkind = \"http\"\nhttp = {{ url = \"{}\", timeout = \"{timeout}\" }}\n\
         on = {{ database = \"Sales\", schema = \"dbo\", queue = \"{queue}\" }}\n",
        endpoint.url()
    )
}

/// Sends more messages on one dialog than fit into a batch.
async fn send_backlog(site: &Site, from: &str, to: &str) {
    let begin = format!("BEGIN DIALOG @h FROM SERVICE [//{from}] TO SERVICE '//{to}' WITH ENCRYPTION = OFF;");
    let sends = "SEND ON CONVERSATION @h (0x01);".repeat(60);
    site.run(&format!("DECLARE @h uniqueidentifier; BEGIN TRANSACTION; {begin} {sends} COMMIT;")).await;
}

/// Asserts that only the application `Control` has ever had the warning.
fn assert_only_control(activator: &Process) {
    let log = activator.log();
    assert!(log.lines().filter(|line| line.contains(STALLED)).all(|line| line.contains("Control")), "{log}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn every_kind_of_consumer_has_the_warning_until_its_messages_are_gone() {
    let queues = ["Exits", "Talks", "Crashes", "Silent", "Down", "Hangs", "Gone", "Held"];
    let site = site(&queues).await;
    send_backlog(&site, "Held", "Held").await;
    let mut lost = site.owner.receive("dbo.Held").max_messages(1).open().await.unwrap();
    let _held = lost.next().await.unwrap();
    let [down, gone, fine] = [503, 410, 204].map(|code| Endpoint::start(move |_| Answer::status(code)));
    let hangs = Endpoint::start(|_| Answer::hang());
    let impatient =
        |kind: &str| format!("kind = \"{kind}\"\nhang = {{ after = \"2s\" }}\nstop_grace = \"0s\"");
    let apps = [
        shell("Exits", "exit 0", ""),
        shell("Talks", "while echo retrying; do sleep 0.2; done", &impatient("resident")),
        shell("Crashes", "exit 1", "kind = \"feed\""),
        shell("Silent", "while read -r line; do :; done", &impatient("feed")),
        http("Down", &down, "15s"),
        http("Hangs", &hangs, "1s"),
        http("Gone", &gone, "15s"),
        http("Held", &fine, "1s"),
    ];
    let mut activator = start(&site, "2s", &apps);
    for queue in queues {
        send_backlog(&site, queue, queue).await;
    }
    for queue in queues {
        warning(activator.state(), queue, STALLED).await;
    }
    activator.not_ready("has finished none").await;
    site.run("RECEIVE conversation_handle FROM dbo.Exits;").await;
    cured(activator.state(), "Exits", STALLED).await;
    activator.terminate().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_due_retry_and_a_pending_message_count_without_the_pump() {
    let queues = ["Later", "Retry", "Pending"];
    let site = site(&queues).await;
    add_retry(&site, "Later", 1).await;
    add_retry(&site, "Retry", -1).await;
    site.run("ALTER QUEUE dbo.Pending WITH STATUS = OFF;").await;
    send_backlog(&site, "Later", "Pending").await;
    let activator = start(&site, "1s", &queues.map(|queue| shell(queue, "exit 0", "")));
    warning(activator.state(), "Retry", STALLED).await;
    assert!(warning(activator.state(), "Pending", STALLED).await.text.contains("has not reached the queue"));
    assert_eq!(status(activator.state()).await.unwrap().apps[0].warnings, []);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_whose_retries_the_consumer_role_hides_does_not_look_healthy() {
    let site = site(&["Orders"]).await;
    run_script(&site.owner, include_str!("../../sql/18-roles.sql")).await;
    add_retry(&site, "Orders", -1).await;
    let connection = login(&site).await;
    site.run("GRANT SELECT ON dbo.Orders TO ea; GRANT VIEW DEFINITION TO ea;").await;
    site.run("ALTER ROLE ssbroker_consumer ADD MEMBER ea;").await;
    let rest = format!("[alerts]\nstalled_after = \"1s\"\n{}", shell("Orders", "exit 0", ""));
    let activator = Process::started(&connection, &rest);

    let hidden = warning(activator.state(), "Orders", "table-unseen").await;
    let page = activator.page("/metrics", |page| page.contains("id=\"table-unseen\"")).await;
    assert!(!page.contains("retries_waiting{"), "{page}");

    site.run(&hidden.cure).await;
    cured(activator.state(), "Orders", "table-unseen").await;
    warning(activator.state(), "Orders", STALLED).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_slow_handler_or_batch_of_either_replica_and_a_pause_are_no_stall() {
    let queues = ["Slow", "Posted", "Fed", "Paused", "Control"];
    let site = site(&queues).await;
    let never = CancellationToken::new();
    let slow = Endpoint::start(move |_| Answer::status(204).when(&never));
    let steady = Endpoint::start(|_| Answer::status(204).after(Duration::from_secs(2)));
    let apps = [
        http("Slow", &slow, "1h"),
        http("Posted", &steady, "1h"),
        shell("Fed", &FINISH_ALL.replace("echo", "sleep 2; echo"), "kind = \"feed\""),
        shell("Paused", "exit 0", ""),
        shell("Control", "exit 0", ""),
    ];
    let replicas = [(); 2].map(|()| start(&site, "3s", &apps));
    for replica in &replicas {
        until(replica.state(), "Paused", |app| app.depth).await;
        order(replica.state(), Request::Pause { app: Some("Paused".to_owned()) }).await;
    }

    // Each queue has one conversation, so one replica has nothing to do.
    for queue in queues {
        send_backlog(&site, queue, queue).await;
    }
    steady.requests(5).await;
    for replica in &replicas {
        warning(replica.state(), "Control", STALLED).await;
        assert_only_control(replica);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_commits_of_another_reader_count_in_a_growing_backlog_and_its_rollbacks_do_not() {
    let queues = ["Growing", "Retained", "Control"];
    let site = site(&queues).await;
    site.run("ALTER QUEUE dbo.Retained WITH RETENTION = ON;").await;
    site.run("ALTER QUEUE dbo.Control WITH POISON_MESSAGE_HANDLING (STATUS = OFF);").await;
    for queue in queues {
        send_backlog(&site, queue, queue).await;
    }
    let activator = start(&site, "5s", &queues.map(|queue| shell(queue, "exit 0", "timeout = \"1s\"")));
    let read = async {
        loop {
            for (queue, ending) in queues.into_iter().zip(["COMMIT", "COMMIT", "ROLLBACK"]) {
                site.send(queue, 2).await;
                let receive = format!("RECEIVE TOP (1) conversation_handle FROM dbo.[{queue}]");
                site.run(&format!("BEGIN TRANSACTION; {receive}; WAITFOR DELAY '00:00:00.1'; {ending};"))
                    .await;
            }
        }
    };
    let stalled = format!("app=\"Control\",id=\"{STALLED}\"");
    tokio::select! {
        () = read => {}
        _ = activator.page("/metrics", |page| page.contains(&stalled)) => {}
    }
    assert_only_control(&activator);
}
