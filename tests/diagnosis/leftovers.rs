//! What applications leave behind: open conversations, unread messages, dead letters and retries.

use std::time::Duration;

use ssbroker::Delivery;
use ssbroker::diagnosis::{Focus, judge};

use super::shop::{Street, found, ids, problems};
use crate::support::{Embedded, Log, run_script};

#[tokio::test(start_paused = true)]
async fn a_missing_end_conversation_is_named_at_once_and_a_backlog_is_not() {
    let street = Street::open().await;
    let shop = street.shop("EXEC ask '//orders', 1000").await;
    assert_eq!(problems(&shop).await, [], "the messages still wait");
    let read = "DECLARE @h uniqueidentifier = NEWID(); WHILE @h IS NOT NULL BEGIN SET @h = NULL; RECEIVE TOP (1) @h = \
                conversation_handle FROM dbo.Orders; END";
    shop.batch(read).await.unwrap();
    let found = problems(&shop).await;
    assert_eq!(ids(&found), ["conversations-never-ended"], "{found:#?}");
    assert!(
        found[0].seen.contains("1000 conversations") && found[0].seen.contains("END CONVERSATION"),
        "{found:?}"
    );
    assert!(
        found[0].cure.starts_with("ssbroker end --service //orders --to //web --state conversing  #"),
        "{found:?}"
    );
}

#[tokio::test(start_paused = true)]
async fn unread_messages_are_counted_before_end_conversation_is_suggested() {
    let street = Street::open().await;
    let fail = "EXEC ask '//orders', 1, 3; DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM \
                sys.conversation_endpoints WHERE is_initiator = 1); END CONVERSATION @h WITH ERROR = 1 DESCRIPTION = \
                'no'; EXEC ask '//orders', 1, 7";
    let shop = street.shop(fail).await;
    let failed = "SELECT conversation_handle FROM sys.conversation_endpoints WHERE state = 'ER'";
    let handle = shop.batch(failed).await.unwrap().first_row().unwrap().get("conversation_handle").unwrap();
    let findings = found(&shop.snapshot(Some(handle)).await.unwrap()).findings;
    assert_eq!(ids(&findings), ["errors-unread", "conversations-broken", "conversation-over"]);
    for finding in &findings {
        assert!(finding.seen.contains("is 3 unread messages"), "{finding:?}");
        assert!(!finding.cure.starts_with("ssbroker end"), "{finding:?}");
    }
    shop.batch(&format!(
        "DECLARE @h uniqueidentifier = '{handle}'; RECEIVE * FROM dbo.Orders WHERE conversation_handle = @h"
    ))
    .await
    .unwrap();
    let findings = found(&shop.snapshot(Some(handle)).await.unwrap()).findings;
    assert_eq!(ids(&findings), ["conversations-broken", "conversation-over"]);
    assert!(findings.iter().all(|it| it.cure.starts_with("ssbroker end")), "{findings:#?}");
}

#[tokio::test(start_paused = true)]
async fn dead_letters_and_overdue_retries_are_reported_for_their_queue() {
    const MESSAGE: &str = "queue_name, service_name, service_contract_name, message_type_name, conversation_handle, \
                           conversation_group_id, message_sequence_number, attempts";
    const VALUES: &str = "N'[dbo].[Orders]', N's', N'c', N't', NEWID(), NEWID(), 0, 3";
    let street = Street::open().await;
    let shop = street.shop("").await;
    run_script(&shop, include_str!("../../sql/05-dead-letters.sql")).await;
    run_script(&shop, include_str!("../../sql/10-retries.sql")).await;
    let dead_letter = |cause: &str| {
        format!(
            "INSERT ssbroker.dead_letters ({MESSAGE}, parked, cause, reason) VALUES ({VALUES}, SYSUTCDATETIME(), N'{cause}', N'')"
        )
    };
    let retry = format!(
        "INSERT ssbroker.retries ({MESSAGE}, due, retries, validation, priority) VALUES ({VALUES}, DATEADD(minute, 5, \
         SYSUTCDATETIME()), 0, N'N', 5)"
    );
    shop.batch(&format!("{}; {retry}", dead_letter("requeued"))).await.unwrap();
    street.pass_seconds(5 * 60 + 30);
    assert_eq!(
        problems(&shop).await,
        [],
        "a requeued message is no dead letter, and the retry has just become due"
    );

    shop.batch(&dead_letter("attempts")).await.unwrap();
    street.pass_seconds(60);
    let snapshot = shop.snapshot(None).await.unwrap();
    let findings = judge(&snapshot, &Focus::queue("Orders")).findings;
    assert_eq!(ids(&findings), ["dead-letters", "retries-overdue"]);
    assert!(findings.iter().all(|it| it.seen.contains(" 1 failed message")), "{findings:#?}");
    assert_eq!(judge(&snapshot, &Focus::queue("Web")).findings, []);
}

#[tokio::test(start_paused = true)]
async fn a_slot_with_two_open_dialogs_is_reported() {
    let street = Street::open().await;
    let shop = street.shop("CREATE SERVICE plain ON QUEUE dbo.Orders ([DEFAULT])").await;
    shop.share_dialogs("plain");
    for key in 0..40 {
        shop.sender("//web", "plain").key(key).send("DEFAULT", "order").await.unwrap();
    }
    assert_eq!(problems(&shop).await, []);
    let second = "DECLARE @h uniqueidentifier, @group uniqueidentifier = (SELECT TOP (1) conversation_group_id FROM \
                  sys.conversation_endpoints WHERE is_initiator = 1 AND far_service = 'plain'); BEGIN DIALOG @h FROM \
                  SERVICE [//web] TO SERVICE 'plain' WITH RELATED_CONVERSATION_GROUP = @group, ENCRYPTION = OFF; SEND \
                  ON CONVERSATION @h";
    shop.batch(second).await.unwrap();
    let found = problems(&shop).await;
    assert_eq!(ids(&found), ["slot-has-two-dialogs"], "{found:#?}");
    assert!(found[0].seen.contains("1 open dialog too many"), "{found:?}");
}

#[tokio::test(start_paused = true)]
async fn a_late_reply_is_kept_without_a_warning_unlike_other_expired_messages() {
    let server = Embedded::start().await;
    let shop = server.create_database("Shop").await;
    shop.batch(
        "CREATE QUEUE Web; CREATE SERVICE web ON QUEUE Web;
         CREATE QUEUE Prices; CREATE SERVICE prices ON QUEUE Prices ([DEFAULT]);",
    )
    .await
    .unwrap();
    shop.install().await.unwrap().into_result().unwrap();

    let log = Log::capture();
    drop(shop.request("web", "prices", "DEFAULT", "teapot").post().await.unwrap());
    let worker = shop.worker("Prices", async |delivery: Delivery| delivery.reply("DEFAULT", "late").await);
    worker.run_until(tokio::time::sleep(Duration::from_secs(1))).await.unwrap();
    let lines = log.lines_with("moved to the dead letters");
    assert!(lines.len() == 1 && lines[0].contains("INFO"), "{lines:?}");

    for (change, warns) in [
        ("attempts = 0", false),
        ("cause = N'refused'", true),
        ("cause = N'expired', reason = N'it is too old'", true),
    ] {
        shop.batch(&format!("UPDATE ssbroker.dead_letters SET {change}")).await.unwrap();
        assert_eq!(ids(&problems(&shop).await).contains(&"dead-letters"), warns, "{change}");
        let counts = shop.batch("EXEC ssbroker_internal.dead_letter_state").await.unwrap();
        assert_eq!(counts.first_row().is_some(), warns, "{change}");
    }
}
