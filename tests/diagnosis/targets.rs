//! Findings about the target of a message: it is the wrong one, rejects the message, or ends a shared dialog.

use std::time::Duration;

use ssbroker::client::{Broker, Table};
use tokio::time::sleep;

use super::shop::{ids, problems};
use crate::pump::stage::Stage;

/// A database with the job queue `mail`, which no worker has read.
async fn with_mail() -> Stage {
    let stage = Stage::start().await;
    stage.broker.job_queue("mail").create().await.unwrap();
    stage
}

async fn send(stage: &Stage, from: &str, to: &str) {
    stage.sql(&format!("EXEC ssbroker.send N'{from}', N'{to}', N'a job';")).await;
    wait_for_pump().await;
}

async fn send_to_absent(stage: &Stage, to: &str) {
    stage.sql(&format!("EXEC ssbroker.set_target N'{to}', N'shared';")).await;
    send(stage, "//mail/client", to).await;
}

async fn wait_for_pump() {
    sleep(Duration::from_secs(20)).await;
}

async fn end_first(stage: &Stage, how: &str) {
    let receive =
        "DECLARE @h uniqueidentifier; RECEIVE TOP (1) @h = conversation_handle FROM dbo.mail_queue;";
    stage.sql(&format!("{receive} END CONVERSATION @h {how};")).await;
    wait_for_pump().await;
}

#[tokio::test(start_paused = true)]
async fn a_message_to_a_wrong_service_has_one_finding_whose_fix_delivers_it() {
    let stage = with_mail().await;
    // As after `init --login`, the sender may send only to its own application.
    stage
        .sql(
            "CREATE USER sender WITHOUT LOGIN; ALTER AUTHORIZATION ON SERVICE::[//mail/client] TO sender;
             GRANT SEND ON SERVICE::[//mail/service] TO sender;",
        )
        .await;

    for wrong in ["mail", "dbo.mail_queue", "//mial/service", "//Mail/Service"] {
        send_to_absent(&stage, wrong).await;
        let found = problems(&stage.broker).await;
        assert_eq!(ids(&found), ["held-no-service"], "{found:#?}");

        stage.sql(&found[0].cure).await;
        assert_eq!(stage.receive("dbo.mail_queue", 1).await, ["a job"], "{wrong}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_service_that_only_shares_a_prefix_or_a_suffix_is_not_guessed() {
    let stage = with_mail().await;
    for wrong in ["//mail/nowhere", "//sms/service", "//mail/service2"] {
        send_to_absent(&stage, wrong).await;
    }

    let found = problems(&stage.broker).await;
    assert_eq!(ids(&found), ["held-no-service"; 3], "{found:#?}");
    for finding in found {
        assert!(!finding.cure.contains("probably") && !finding.cure.contains("mail_queue"), "{finding:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_advice_for_plain_readers_ends_once_a_consumer_is_recorded() {
    let stage = with_mail().await;
    stage.broker.ensure_tables(&[Table::DeadLetters]).await.unwrap().into_result().unwrap();
    stage
        .sql(
            "INSERT ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
                 conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason)
             VALUES (SYSUTCDATETIME(), N'[dbo].[mail_queue]', N'//mail/service', N'DEFAULT', N'DEFAULT',
                 NEWID(), NEWID(), 0, 3, N'attempts', N'no');",
        )
        .await;
    let monitor = stage.login("watcher").await;
    stage.sql("ALTER ROLE ssbroker_monitor ADD MEMBER watcher;").await;
    let monitor = Broker::connect(&monitor).await.unwrap();

    for is_recorded in [false, true] {
        if is_recorded {
            stage.record("dbo.mail_queue").await;
        }
        for broker in [&stage.broker, &monitor] {
            let found = problems(broker).await;
            assert_eq!(ids(&found), ["dead-letters"], "{found:#?}");
            assert_eq!(found[0].cure.contains("--from"), !is_recorded, "{found:#?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn the_command_in_that_finding_discards_only_those_messages() {
    let stage = with_mail().await;
    send(&stage, "//mail/client", "//mail/service").await;
    send_to_absent(&stage, "xyzzy").await;
    let fix = problems(&stage.broker).await.remove(0).cure;
    assert!(fix.contains("CREATE SERVICE [xyzzy] ON QUEUE <queue> ([DEFAULT]);"), "{fix}");

    let command = fix.split('`').find(|part| part.starts_with("ssbroker end ")).unwrap();
    stage.succeed(&Vec::from_iter(command.split(' ').skip(1))).await;
    assert_eq!(stage.receive("dbo.mail_queue", 1).await, ["a job"]);
    wait_for_pump().await;
    assert_eq!(stage.count("sys.transmission_queue").await, 0);
    assert_eq!(problems(&stage.broker).await, []);
}

#[tokio::test(start_paused = true)]
async fn each_pair_of_services_has_one_warning_with_its_latest_error_for_its_team() {
    let stage = with_mail().await;
    for (from, text) in [("//mail/client", "no address"), ("web", "too long"), ("//mail/client", "bounced")] {
        send(&stage, from, "//mail/service").await;
        end_first(&stage, &format!("WITH ERROR = 402 DESCRIPTION = N'{text}'")).await;
    }
    let found = problems(&stage.broker).await;
    assert_eq!(ids(&found), ["messages-rejected"; 2], "{found:#?}");
    assert!(
        found[0].seen.contains("2 conversations") && found[0].seen.ends_with("402: bounced"),
        "{found:#?}"
    );
    assert_eq!(found[1].subject, "web to //mail/service");

    let team = Broker::connect(&stage.login("shop").await).await.unwrap();
    stage.sql("GRANT RECEIVE ON dbo.Replies TO shop;").await;
    let visible = team.snapshot(None).await.unwrap().to_json().unwrap();
    assert!(visible.contains("too long") && !visible.contains("bounced"), "{visible}");

    stage.sql(&found[0].cure).await;
    let left = problems(&stage.broker).await;
    assert!(matches!(&left[..], [only] if only.seen.ends_with("too long")), "{left:#?}");
}
