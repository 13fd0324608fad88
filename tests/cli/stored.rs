//! The commands for the library's tables (`dlq`, `unsent`, `requests`, `drain`), and the first five commands
//! of `docs/reference/commands.md`.

use std::path::Path;
use std::time::Duration;

use serde_json::{Value, json};
use ssbroker::Delivery;
use ssbroker::client::{HandlerError, PoisonAction, PoisonPolicy};

use super::at_server::AtServer;
use super::messages::SHOP;
use crate::client::soaks::{self, Budget};
use crate::support::{Ended, path_with_program};

const TABLES: [&str; 5] = [
    include_str!("../../sql/05-dead-letters.sql"),
    include_str!("../../sql/07-sending.sql"),
    include_str!("../../sql/09-waiters.sql"),
    include_str!("../../sql/10-retries.sql"),
    SHOP,
];

pub(super) async fn start_with_tables() -> AtServer {
    AtServer::start(&TABLES.join("\nGO\n")).await
}

pub(super) async fn tables_on_any_server() -> AtServer {
    AtServer::on_any_server(&TABLES.join("\nGO\n")).await
}

/// Runs a worker that rejects every message in the order queue, until there are `count` dead letters.
async fn refuse_until(server: &AtServer, count: usize) {
    let refuse = |_: Delivery| async { Err::<(), _>(HandlerError::refuse("no such order")) };
    let worker =
        server.owner.worker("dbo.OrderQueue", refuse).poison(PoisonPolicy::new(1, PoisonAction::Park));
    let parked = async {
        while server.owner.dead_letters().list(None, 0, 10).await.unwrap().len() < count {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    worker.run_until(Box::pin(parked)).await.unwrap();
}

fn page_commands() -> Vec<String> {
    let page =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/reference/commands.md")).unwrap();
    let block = page.split("```sh\n").nth(1).unwrap().split("```").next().unwrap();
    // The page has the message type of "A first Rust program", and `SHOP` has a shorter one.
    let block = block.replace("//shop/new-order", "//shop/new");
    block.lines().filter(|line| line.starts_with("ssbroker ")).map(str::to_owned).collect()
}

/// Runs a line as a shell does.
async fn shell(server: &AtServer, line: &str) -> Ended {
    let mut shell = tokio::process::Command::new("sh");
    shell
        .args(["-c", line])
        .env("PATH", path_with_program())
        .env("SSBROKER_CONNECTION", server.connection_of("sa", server.password()));
    Ended::from(shell.output().await.unwrap())
}

#[cfg(unix)]
#[tokio::test]
async fn a_new_user_mends_a_dead_letter_in_five_commands() {
    let server = start_with_tables().await;
    let commands = page_commands();
    assert_eq!(commands.len(), 5, "{commands:?}");
    for (number, command) in commands.iter().enumerate() {
        let ended = shell(&server, command).await;
        assert_eq!(ended.code, Some(0), "{command}\n{ended:?}");
        if number == 1 {
            refuse_until(&server, 1).await;
        }
    }
    let received = server.run(&["receive", "dbo.OrderQueue"]).await;
    let message: Value = serde_json::from_str(&received.out).unwrap();
    assert_eq!(message["body"], json!({"text": "{\"id\": 7}", "encoding": "utf-16"}));
    assert_eq!(server.run(&["dlq", "list"]).await.err.trim(), "no dead letter");
}

#[tokio::test]
async fn dead_letters_are_listed_by_filter_shown_given_back_and_removed() {
    let server = start_with_tables().await;
    for text in ["a", "b"] {
        let sent =
            ["send", "//shop/web", "//shop/orders", "--contract=//shop/order", "--type=//shop/new", text];
        assert_eq!(server.run(&sent).await.code, Some(0));
    }
    refuse_until(&server, 2).await;
    let listed = server
        .run(&["dlq", "list", "--json", "--queue=dbo.OrderQueue", "--cause=refused", "--after=1"])
        .await;
    let letter: Value = serde_json::from_str(listed.out.trim()).unwrap();
    assert_eq!(
        (&letter["id"], &letter["reason"], &letter["length"]),
        (&json!(2), &json!("no such order"), &json!(2))
    );
    assert_eq!(server.run(&["dlq", "list", "--cause=attempts"]).await.out, "");
    assert_eq!(server.run(&["dlq", "show", "2", "--raw"]).await.out, "b\0");
    let missing = server.run(&["dlq", "show", "9"]).await;
    assert_eq!((missing.code, missing.err.trim()), (Some(1), "error: there is no dead letter 9"));
    let top = server.run(&["top", "--rounds=1"]).await;
    assert!(top.out.contains("kept: 2 by ssbroker dlq"), "{top:?}");
    let preview = server.run(&["dlq", "requeue", "--all"]).await;
    assert_eq!(after_requeue_advice(&preview.err), ["would requeue 2; add --yes to confirm"]);
    let requeued = server.run(&["dlq", "requeue", "1"]).await;
    assert_eq!(
        (requeued.code, after_requeue_advice(&requeued.err)),
        (Some(0), vec!["dead letter 1 requeued"])
    );
    let retries = server.run(&["jobs", "list", "--json"]).await;
    assert_eq!(serde_json::from_str::<Value>(retries.out.trim()).unwrap()["type"], "//shop/new");
    let purged = server.run(&["dlq", "purge", "--older-than=0s", "--yes"]).await;
    assert_eq!(purged.err.trim(), "1 dead letter removed");
}

/// Resends three messages before and after their target accepts their contract. Returns the bodies as they have arrived.
async fn resend_until_accepted(server: &AtServer) -> Vec<String> {
    server.batch("CREATE SERVICE [//shop/closed] ON QUEUE dbo.OrderQueue").await;
    for text in ["a", "b", "c"] {
        let insert = format!(
            "INSERT ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, \
             reason, message_body) VALUES (SYSUTCDATETIME(), N'//shop/web', N'//shop/closed', N'//shop/order', \
             N'//shop/new', N'rejected', CAST(N'{text}' AS varbinary(max)))"
        );
        server.batch(&insert).await;
    }

    for (arguments, count) in [(&["1"][..], "1 message was"), (&["--all", "--yes"], "3 messages were")] {
        let resent = server.run(&[&["unsent", "resend"], arguments].concat()).await;
        assert_eq!(resent.code, Some(1), "{resent:?}");
        assert!(resent.err.contains("failed again"), "{resent:?}");
        assert!(resent.err.contains(&format!("{count} moved to ssbroker.unsent")), "{resent:?}");
        assert_eq!(server.owner.unsent().list(0, 10).await.unwrap().len(), 3);
    }

    server.batch("ALTER SERVICE [//shop/closed] (ADD CONTRACT [//shop/order])").await;
    assert_eq!(server.run(&["unsent", "resend", "--all", "--yes"]).await.code, Some(0));
    let arrived = "SELECT CAST(message_body AS nvarchar(9)) FROM dbo.OrderQueue
        WHERE message_type_name = N'//shop/new' ORDER BY queuing_order";
    server.batch(arrived).await.into_rows().iter().map(|row| row.get(0).unwrap()).collect()
}

#[tokio::test]
async fn messages_that_fail_again_return_to_the_unsent_table_in_order() {
    let server = start_with_tables().await;
    server.owner.install().await.unwrap().into_result().unwrap();
    server.batch("EXEC ssbroker.set_target N'//shop/closed', N'shared'").await;
    assert_eq!(resend_until_accepted(&server).await, ["b", "c", "a"]);
}

/// The command waits only five seconds for the pump, whose timers alone can take half of that.
#[tokio::test]
#[ignore = "has an upper bound on real time"]
async fn messages_that_fail_again_on_the_separate_dialogs_of_the_pump_return_too() {
    let server = start_with_tables().await;
    server.owner.install().await.unwrap().into_result().unwrap();
    let mut arrived = resend_until_accepted(&server).await;
    arrived.sort();
    assert_eq!(arrived, ["a", "b", "c"]);
}

#[tokio::test]
async fn without_the_pump_a_resend_returns_failed_messages_and_ends_its_dialogs() {
    let server = start_with_tables().await;
    let mut arrived = resend_until_accepted(&server).await;
    arrived.sort();
    assert_eq!(arrived, ["a", "b", "c"]);

    for (rows, expected) in [
        ("dbo.OrderQueue WHERE message_type_name = N'//shop/new' AND message_sequence_number = 0", 3),
        ("sys.conversation_endpoints WHERE is_initiator = 1 AND state NOT IN ('DO', 'CD')", 0),
        ("sys.transmission_queue", 0),
    ] {
        let counted = server.batch(&format!("SELECT COUNT(*) FROM {rows}")).await;
        assert_eq!(counted.first_row().unwrap().get::<i32>(0).unwrap(), expected, "{rows}");
    }
}

#[tokio::test]
async fn drain_ends_well_when_nothing_is_on_its_way() {
    let server = start_with_tables().await;
    assert_eq!(server.run(&["drain"]).await.code, Some(0));
    assert_eq!(server.run(&["requests"]).await.err.trim(), "no request is open");
    assert_eq!(
        server.run(&["unsent", "resend", "--all"]).await.err.trim(),
        "would send 0; add --yes to confirm"
    );
    server.owner.batch("ALTER QUEUE dbo.OrderQueue WITH STATUS = OFF").await.unwrap();
    let sent = ["send", "//shop/web", "//shop/orders", "--contract=//shop/order", "--type=//shop/new", "1"];
    assert_eq!(server.run(&sent).await.code, Some(0));
    let held = server.run(&["drain", "--wait=300ms"]).await;
    assert_eq!(held.code, Some(1));
    assert!(held.err.contains("still has 1 message,") && held.err.contains("//shop/orders"), "{held:?}");
}

/// The long form: `cargo run --release --example soak -- c1-commands --minutes N`.
#[cfg(unix)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn commands_that_are_killed_lose_and_double_nothing() {
    let program = Path::new(crate::support::PROGRAM);
    println!("{}", soaks::commands::run(Budget::times(24), program).await.unwrap());
}

/// Checks that a plain requeue begins with its advice, and returns the other lines.
pub(super) fn after_requeue_advice(printed: &str) -> Vec<&str> {
    let (advice, outcome) = printed.split_once('\n').unwrap();
    assert!(advice.contains("--from SERVICE") && advice.contains("jobs cancel"), "{advice}");

    let (price, outcome) = outcome.split_once('\n').unwrap();
    assert!(price.contains("new messages wait behind the requeued letters"), "{price}");
    outcome.lines().collect()
}
