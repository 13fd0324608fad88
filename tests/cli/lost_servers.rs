//! Exit code 3: a server that cannot be reached or trusted, or that is lost while a command waits.

use std::process::Stdio;
use std::time::Duration;

use ssbroker_emulator::{Fault, Trigger};
use tokio::process::Child;

use super::at_server::AtServer;
use super::messages::SHOP;
use crate::support::{Ended, without_server};

const GUID: &str = "00000000-0000-0000-0000-000000000001";
const REQUEST: &str = "request //shop/web //shop/orders x --contract //shop/order --type //shop/new";
const HOUR: Duration = Duration::from_secs(3_600);

fn start(server: &AtServer, line: &str) -> Child {
    let mut command = server.command(&line.split(' ').collect::<Vec<_>>());
    command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

async fn ended(child: Child) -> Ended {
    let output = tokio::time::timeout(Duration::from_secs(120), child.wait_with_output()).await;
    output.expect("the command ends by itself").unwrap().into()
}

/// Waits until this many sessions wait in RECEIVE.
async fn until_waiting(server: &AtServer, sessions: i32) {
    let query = "SELECT COUNT(*) FROM sys.dm_exec_requests WHERE wait_type = 'BROKER_RECEIVE_WAITFOR'";
    crate::support::until_number(&server.owner, query, |waiting| waiting >= sessions).await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn every_command_exits_3_on_an_untrusted_certificate_and_names_its_own_options() {
    let server = AtServer::start(SHOP).await;
    let address = server.emulator().address().to_string().replace(':', ",");
    let (end, timer) = (format!("end {GUID}"), format!("timer {GUID} 5s"));
    let lines = [
        "doctor",
        "send a b c",
        REQUEST,
        "receive Q",
        "peek Q",
        "tail Q",
        &end,
        &timer,
        "dlq list",
        "unsent list",
        "requests",
        "drain",
        "queues",
        "dialogs",
        "outbox",
        "waits",
        "top",
        "routes explain a b",
        "bench push",
        "setup run -",
    ];
    let run = async |line: &str, options: &[&str]| {
        let mut command = without_server(&line.split(' ').collect::<Vec<_>>());
        command.args(["-S", &address, "-U", "sa"]).args(options).env("SQLCMDPASSWORD", server.password());
        Ended::from(command.output().await.unwrap())
    };
    for line in lines {
        let ended = run(line, &[]).await;
        assert_eq!(ended.code, Some(3), "{line}: {ended:?}");
        assert!(
            ended.err.contains("add -C") && !ended.err.contains("ServerCertificate"),
            "{line}: {ended:?}"
        );
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("server.pem");
    std::fs::write(&file, server.emulator().certificate_pem()).unwrap();
    let trusting = run("queues", &["-J", file.to_str().unwrap()]).await;
    let misnamed = run("queues", &["-J", file.to_str().unwrap(), "-F", "other.example"]).await;
    assert_eq!(trusting.code, Some(0), "{trusting:?}");
    assert!(misnamed.code == Some(3) && misnamed.err.contains("-F (--host"), "{misnamed:?}");

    let string = format!("Server={address};User ID=sa;Password={}", server.password());
    let ended = Ended::from(without_server(&["queues", "--connection", &string]).output().await.unwrap());
    assert!(ended.code == Some(3) && ended.err.contains("'TrustServerCertificate=true'"), "{ended:?}");
}

#[tokio::test]
async fn commands_that_wait_exit_3_when_their_server_dies() {
    let server = AtServer::start(SHOP).await;
    server.batch("CREATE QUEUE dbo.Idle;").await;
    let request = format!("{REQUEST} --wait 1h -l 2");
    let lines = ["receive dbo.Idle --wait 1h -l 2", &request, "tail dbo.Idle -l 2", "top --every 100ms -l 2"];
    let children = lines.map(|line| start(&server, line));
    until_waiting(&server, 2).await;
    server.emulator().faults().refuse_connections(HOUR);
    server.emulator().faults().fail_over();
    for (line, child) in lines.iter().zip(children) {
        let ended = ended(child).await;
        assert_eq!(ended.code, Some(3), "{line}: {ended:?}");
    }
}

#[tokio::test]
async fn receive_does_not_report_an_empty_queue_when_the_server_has_stopped_answering() {
    let server = AtServer::start(SHOP).await;
    let faults = server.emulator().faults();
    let _wait = faults.plan(Trigger::request().containing("WAITFOR ("), Fault::LoseAnswer);
    let _check = faults.plan(Trigger::request().containing("SELECT 1;"), Fault::LoseAnswer);
    let ended = ended(start(&server, "receive dbo.OrderQueue --wait 100ms -l 2")).await;
    assert_eq!(ended.code, Some(3), "{ended:?}");
}

#[tokio::test]
async fn receive_goes_on_when_its_server_is_back_at_once() {
    let server = AtServer::start(SHOP).await;
    let cut = server.emulator().faults().plan(Trigger::request().containing("WAITFOR ("), Fault::CutBefore);
    let receiving = start(&server, "receive dbo.OrderQueue --wait 1h --max 1");
    until_waiting(&server, 1).await;
    assert_eq!(cut.struck(), 1);
    let send = "send //shop/web //shop/orders late --contract //shop/order --type //shop/new";
    assert_eq!(ended(start(&server, send)).await.code, Some(0));
    let ended = ended(receiving).await;
    assert!(ended.code == Some(0) && ended.out.contains("late"), "{ended:?}");
}

#[tokio::test]
async fn receive_exits_3_when_the_answer_to_its_commit_is_lost() {
    let server = AtServer::start(SHOP).await;
    let send = "send //shop/web //shop/orders one --contract //shop/order --type //shop/new";
    assert_eq!(ended(start(&server, send)).await.code, Some(0));
    let _cut = server.emulator().faults().plan(Trigger::commit(), Fault::CutAfter);
    let ended = ended(start(&server, "receive dbo.OrderQueue --max 1")).await;
    assert!(ended.code == Some(3) && ended.out.contains("one"), "{ended:?}");
}

#[tokio::test]
async fn request_prints_the_error_of_its_dialog_when_the_answer_to_its_commit_is_lost() {
    let server = AtServer::start(SHOP).await;
    // The first commit sends the request, whose contract the target does not accept.
    let _cut = server.emulator().faults().plan(Trigger::commit().nth(2), Fault::CutAfter);
    let ended = ended(start(&server, "request //shop/web //shop/orders one")).await;
    assert!(ended.code == Some(3) && ended.err.contains("failed with error -8408"), "{ended:?}");
}
