//! The pump's rule for targets, and the order of keys on separate dialogs.

use super::*;
use crate::pump::dialogs::end_all;

const TARGET_SIDE: &str = "far_service = N'web'";
const OUR_SIDE: &str = "far_service = N'orders'";

/// A shared dialog with this many unread messages.
async fn with_backlog(count: usize) -> Stage {
    let stage = with_record().await;
    stage.sql(&burst(count, KEY)).await;
    stage.has(count, QUEUED).await;
    stage
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn any_foreign_end_is_learned_and_reported_until_the_user_resets_the_target() {
    for (side, how) in [
        (TARGET_SIDE, ""),
        (TARGET_SIDE, "WITH CLEANUP"),
        (TARGET_SIDE, "WITH ERROR = 7 DESCRIPTION = N'no'"),
        (OUR_SIDE, ""),
        (OUR_SIDE, "WITH CLEANUP"),
    ] {
        let stage = with_backlog(2).await;
        stage.sql(&end_all(side, how)).await;
        sweep().await;
        assert_eq!(stage.rule().await, "separate for now", "{side} {how}");
        let finding = stage.finding("target-ends-dialogs").await.unwrap();
        assert!(!finding["cure"].as_str().unwrap().contains("set_target"), "{finding}");

        stage.set_target(None).await;
        sweep().await;
        assert_eq!(stage.finding("target-ends-dialogs").await, None);
        assert_eq!(stage.rule().await, "unknown");
    }
}

#[tokio::test(start_paused = true)]
async fn an_end_after_one_message_is_learned_but_is_no_loss() {
    for cleans_up in [false, true] {
        let stage = with_backlog(1).await;
        if cleans_up {
            stage.attach("Replies", "cleanup_follows_target").await;
        }
        stage.sql("EXEC dbo.target_ends;").await;
        sweep().await;
        assert_eq!(stage.rule().await, "separate for now");
        assert_eq!(stage.finding("target-ends-dialogs").await, None);
        assert_eq!(stage.finding("sender-has-procedure").await.is_some(), cleans_up);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn own_commands_restores_and_idle_dialogs_teach_nothing() {
    for event in [
        "end --to web --yes",
        "end --to orders --yes",
        "end --to web --cleanup --yes",
        "NEW_BROKER",
        "ERROR_BROKER_CONVERSATIONS",
        "idle",
    ] {
        let mut stage = with_backlog(2).await;
        orders(&stage.broker).key("k").send_all(messages(2)).await.unwrap();
        stage.receive("dbo.Orders", 4).await;
        match event {
            "idle" => tokio::time::sleep(Duration::from_secs(1260)).await,
            _ if event.starts_with("end") => _ = stage.succeed(&Vec::from_iter(event.split(' '))).await,
            _ => stage.set(event).await,
        }
        assert_eq!(stage.finding("target-ends-dialogs").await, None, "{event}");
        stage.sql(&burst(1, KEY)).await;
        orders(&stage.broker).key("k").send_all(messages(1)).await.unwrap();
        orders(&stage.broker).flush().await.unwrap();
        sweep().await;
        assert_eq!(stage.rule().await, "shared by record", "{event}");
        assert_eq!(stage.count(QUEUED).await, 2, "{event}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_key_waits_for_the_commit_of_its_predecessor_also_after_a_change_of_mode() {
    let receive = "DECLARE @h uniqueidentifier; RECEIVE TOP (1) @h = conversation_handle FROM dbo.Orders";
    for end in ["", "; END CONVERSATION @h", "; END CONVERSATION @h WITH CLEANUP"] {
        let stage = with_backlog(1).await;
        for mode in ["separate", "separate", "shared"] {
            stage.set_target(Some(mode)).await;
            stage.sql(&burst(1, KEY)).await;
            for commits in [false, true] {
                let reader = stage.hold(&format!("{receive}{end}")).await;
                tokio::time::sleep(Duration::from_secs(3)).await;
                assert_eq!(stage.count("ssbroker_internal.outgoing").await, 1, "{mode}{end}");
                reader.finish(&stage, commits).await;
            }
            stage.has(1, QUEUED).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_backlog_of_keys_names_the_setting_and_delays_no_other_message() {
    let stage = with_pump().await;
    stage.set_target(Some("separate")).await;
    stage.sql(&[burst(3, KEY), burst(40, ", @after_seconds = 1"), burst(2, "")].concat()).await;
    tokio::time::sleep(Duration::from_secs(70)).await;
    assert_eq!(stage.count(QUEUED).await, 43);
    let finding = stage.finding("pump-late").await.unwrap();
    stage.sql(finding["cure"].as_str().unwrap()).await;
    stage.receive("dbo.Orders", 43).await;
    stage.has(2, QUEUED).await;
}

#[tokio::test(start_paused = true)]
async fn a_separate_dialog_survives_a_restore_and_stays_until_its_reply_is_read() {
    let mut stage = with_pump().await;
    stage.set_target(Some("separate")).await;
    stage.sql(&burst(2, KEY)).await;
    stage.has(1, QUEUED).await;
    stage.set("ERROR_BROKER_CONVERSATIONS").await;
    sweep().await;
    stage.attach("Orders", "target_replies_and_ends").await;
    sweep().await;
    assert_eq!(stage.receive("dbo.Replies", 2).await, [text(0), text(1)]);
    stage.has(0, OPEN).await;
}

#[tokio::test(start_paused = true)]
async fn a_send_to_another_database_is_an_error_until_the_target_is_set() {
    let mut stage = with_pump().await;
    stage.set("TRUSTWORTHY ON").await;
    stage.sql("CREATE DATABASE Far;").await;
    let far = Broker::connect(&format!("{};Database=Far", stage.backend.connection_string())).await.unwrap();
    far.batch("ALTER DATABASE Far SET TRUSTWORTHY ON; CREATE QUEUE dbo.Far; CREATE SERVICE far ON QUEUE dbo.Far ([DEFAULT]);").await.unwrap();
    let keyed = "EXEC ssbroker.send N'web', N'far', N'x', @key = N'k';";
    let plain = "EXEC ssbroker.send N'web', N'far', N'x';";
    let recurring = "EXEC ssbroker.schedule N'web', N'far', N'n', N'x', @cron = N'* * * * *';";
    for error in [
        stage.broker.batch(keyed).await.unwrap_err(),
        stage.broker.batch(plain).await.unwrap_err(),
        stage.broker.batch(recurring).await.unwrap_err(),
        stage
            .broker
            .sender("web", "far")
            .delay(Duration::from_secs(1))
            .send("DEFAULT", "x")
            .await
            .unwrap_err(),
    ] {
        assert!(error.server().unwrap().message.contains("set_target N'far', N'shared'"), "{error:?}");
    }

    stage.sql("EXEC ssbroker.set_target N'far', N'shared';").await;
    stage.sql(&keyed.repeat(2)).await;
    stage.has(2, "Far.dbo.Far").await;
    stage.sql("EXEC ssbroker.set_target N'far', N'separate';").await;
    stage.sql(&plain.repeat(2)).await;
    stage.has(4, "Far.dbo.Far").await;
    assert_eq!(stage.count("ssbroker_internal.separate_dialogs").await, 2);

    let delayed = stage.broker.sender("web", "far").key("k").delay(Duration::from_secs(1));
    let reminder = "EXEC ssbroker.schedule @name = N'r', @from = N'web', @to = N'far', @after_seconds = 60, @key = N'k';";
    for error in [
        stage.broker.batch(keyed).await.unwrap_err(),
        stage.broker.batch(reminder).await.unwrap_err(),
        delayed.send("DEFAULT", "x").await.unwrap_err(),
    ] {
        assert!(error.server().unwrap().message.contains("outside this database"), "{error:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn set_target_rejects_invalid_arguments() {
    let stage = with_pump().await;
    let long = format!("N'{}', N'shared'", "x".repeat(257));
    for arguments in [
        "NULL, N'shared'",
        "N'orders', N'exempt'",
        "N'orders', N''",
        "N'//ssbroker/pump', N'separate'",
        &long,
    ] {
        let error = stage.broker.batch(&format!("EXEC ssbroker.set_target {arguments};")).await.unwrap_err();
        assert_eq!(error.server().unwrap().number, 50_000, "{arguments}");
    }
    assert_eq!(stage.count("ssbroker_internal.targets").await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_key_waits_for_the_item_of_a_long_worker_but_not_for_a_job() {
    let stage = with_pump().await;
    stage.broker.ensure_tables(&[Table::WorkItems]).await.unwrap().into_result().unwrap();
    stage.set_target(Some("separate")).await;
    stage.sql(&burst(2, KEY)).await;
    let store = "DECLARE @h uniqueidentifier; BEGIN TRANSACTION; WAITFOR (RECEIVE @h = conversation_handle FROM dbo.Orders);
        INSERT INTO ssbroker.work_items (queue_name, stored, due, attempts, conversation_group_id, conversation_handle,
            message_sequence_number, service_name, service_contract_name, message_type_name, validation, priority)
        VALUES (N'[dbo].[Orders]', '20000101', '20000101', 0, NEWID(), @h, 0, N'orders', N'Classic', N'Work', N'N', 5); COMMIT;";
    stage.sql(store).await;
    sweep().await;
    assert_eq!(stage.count(QUEUED).await, 0);
    stage.sql("UPDATE ssbroker.work_items SET lost_leases = 0;").await;
    stage.has(1, QUEUED).await;
}

#[tokio::test(start_paused = true)]
async fn a_loss_is_reported_despite_the_setting_with_the_statement_that_removes_it() {
    for uses_library in [false, true] {
        let stage = with_pump().await;
        stage.set_target(Some("shared")).await;
        let sender = orders(&stage.broker);
        for _ in 0..4 {
            if uses_library {
                sender.send_all(messages(5)).await.unwrap();
            } else {
                stage.sql(&burst(5, "")).await;
            }
        }
        stage.sql("EXEC dbo.target_ends;").await;
        sender.flush().await.unwrap();
        sweep().await;
        assert_eq!(stage.rule().await, "shared by setting");

        let finding = stage.finding("target-ends-dialogs").await.unwrap();
        let statement = finding["cure"].as_str().unwrap().split('`').nth(1).unwrap();
        stage.sql(statement).await;
        assert_eq!(stage.finding("target-ends-dialogs").await, None, "{uses_library}");
    }
}
