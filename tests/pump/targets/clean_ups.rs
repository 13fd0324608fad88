//! What ends by other code, and deployments, do to a recorded target.

use ssbroker::client::workers::UnknownType;

use super::*;
use crate::pump::dialogs::end_all;

const AGE_ENDS: &str = "UPDATE ssbroker_internal.foreign_ends SET noted = DATEADD(second, -61, noted);";

/// Lets a worker handle one more message.
async fn read_once(stage: &Stage, handler: impl ssbroker::Handler) {
    orders(&stage.broker).send_all(messages(1)).await.unwrap();
    stage.broker.worker("dbo.Orders", handler).run_until(sweep()).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn keys_survive_any_number_of_clean_ups_and_a_worker_takes_them_back_after_a_minute() {
    let stage = with_record().await;
    let keyed = orders(&stage.broker).key("k");
    for _ in 0..3 {
        keyed.send_all(messages(1)).await.unwrap();
        stage.has(1, QUEUED).await;
        stage.sql(&end_all("far_service = N'web'", "")).await;
        keyed.flush().await.unwrap();
        sweep().await;
        assert_eq!(stage.rule().await, "separate for now");
    }

    read_once(&stage, ignore).await;
    assert_eq!(stage.rule().await, "separate for now");
    stage.sql(AGE_ENDS).await;
    assert_eq!(stage.rule().await, "shared by record");
}

#[tokio::test(start_paused = true)]
async fn time_alone_and_a_worker_without_messages_take_nothing_back() {
    let stage = with_record().await;
    stage.sql(&burst(1, "")).await;
    stage.sql("EXEC dbo.target_ends;").await;
    sweep().await;
    stage.sql(AGE_ENDS).await;

    stage.broker.worker("dbo.Orders", ignore).run_until(sweep()).await.unwrap();
    assert_eq!(stage.rule().await, "separate for now");
}

#[tokio::test(start_paused = true)]
async fn the_ends_of_a_handler_do_not_keep_its_target_separate() {
    let stage = with_record().await;
    stage.sql(&burst(1, "")).await;
    stage.sql("EXEC dbo.target_ends;").await;
    sweep().await;

    let ends = async |delivery: Delivery| delivery.end().await;
    read_once(&stage, ends).await;
    stage.has(0, OPEN).await;
    stage.sql(AGE_ENDS).await;
    let recent = "ssbroker_internal.foreign_ends WHERE from_service_name = N''";
    assert_eq!(stage.count(recent).await, 0);
}

#[tokio::test(start_paused = true)]
async fn an_end_counts_once_although_an_unread_reply_keeps_its_dialog() {
    let stage = with_record().await;
    let keyed = orders(&stage.broker).key("k");
    for _ in 0..2 {
        keyed.send_all(messages(1)).await.unwrap();
        sweep().await;
        stage.sql("EXEC dbo.target_replies_and_ends;").await;
    }
    sweep().await;
    stage.sql(AGE_ENDS).await;

    let restarted = Broker::connect(&stage.backend.connection_string()).await.unwrap();
    orders(&restarted).send_all(messages(1)).await.unwrap();
    sweep().await;
    read_once(&stage, ignore).await;
    assert_eq!(stage.rule().await, "shared by record");
}

#[tokio::test(start_paused = true)]
async fn a_reader_of_replies_hides_no_end_of_a_separate_dialog() {
    let stage = with_pump().await;
    stage.sql("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);").await;
    orders(&stage.broker).send_all(messages(2)).await.unwrap();
    stage.sql("EXEC dbo.target_ends;").await;
    stage.broker.worker("dbo.Replies", UnknownType::Ignore).run_until(stage.has(0, OPEN)).await.unwrap();

    stage.record("dbo.Orders").await;
    assert_eq!(stage.rule().await, "separate for now");
}

#[tokio::test(start_paused = true)]
async fn a_record_does_not_apply_to_a_namesake_elsewhere() {
    let stage = with_record().await;
    let rule_at = async |instance: &str| -> String {
        let sql = format!("SELECT ssbroker_internal.destination_rule(N'orders', {instance});");
        stage.sql(&sql).await[0].get(0).unwrap()
    };
    assert_eq!(rule_at("CAST(NEWID() AS nvarchar(36))").await, "undecided");

    stage.sql("CREATE ROUTE far WITH SERVICE_NAME = N'orders', ADDRESS = N'TCP://far.example:4022';").await;
    assert_eq!(rule_at("NULL").await, "undecided");
    assert_eq!(rule_at("N'CURRENT DATABASE'").await, "shared by record");
}

#[tokio::test(start_paused = true)]
async fn forgetting_the_reader_ends_only_the_drained_dialogs() {
    let stage = with_record().await;
    orders(&stage.broker).key("a").send_all(messages(2)).await.unwrap();
    stage.receive("dbo.Orders", 2).await;
    orders(&stage.broker).key("b").send_all(messages(2)).await.unwrap();

    let forget = "EXEC ssbroker_internal.forget_reader N'dbo.Orders';";
    let working = format!("{INITIATORS} AND state = 'CO'");
    stage.sql(forget).await;
    assert_eq!(stage.rule().await, "separate for now");
    assert_eq!((stage.count(&working).await, stage.count(QUEUED).await), (1, 2));

    stage.receive("dbo.Orders", 2).await;
    stage.sql(forget).await;
    assert_eq!(stage.count(&working).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_reader_gets_a_day_to_reply_unless_it_never_ends_its_dialogs() {
    for (count, left_after_an_hour) in [(2, 2..3), (120, 0..100)] {
        let stage = with_pump().await;
        orders(&stage.broker).send_all(messages(count)).await.unwrap();
        stage.receive("dbo.Orders", count).await;
        for minutes in [2, 30, 30] {
            stage.pass_minutes(minutes).await;
        }
        sweep().await;
        let left = stage.count(SEPARATE).await;
        assert!(left_after_an_hour.contains(&left), "{left} of {count}");

        stage.pass_minutes(24 * 60).await;
        stage.has(0, OPEN).await;
        assert_eq!(stage.count("ssbroker_internal.foreign_ends").await, 0);
    }
}

#[tokio::test(start_paused = true)]
async fn a_recorded_service_stays_shared_while_it_is_absent_and_keeps_its_keys_on_a_new_queue() {
    let stage = with_record().await;
    let keyed = orders(&stage.broker).key("k");
    stage.sql("DROP SERVICE orders; DROP QUEUE dbo.Orders;").await;
    assert_eq!(stage.rule().await, "shared by record");
    keyed.send_all(messages(2)).await.unwrap();
    stage.sql(&burst(2, KEY)).await;

    stage.sql("CREATE QUEUE dbo.Orders; CREATE SERVICE orders ON QUEUE dbo.Orders (Classic);").await;
    sweep().await;
    assert_eq!(stage.rule().await, "separate for now");
    keyed.send_all(messages(2)).await.unwrap();
    orders(&stage.broker).send_all(messages(2)).await.unwrap();
    assert_eq!(stage.count(SEPARATE).await, 2, "a key keeps its open dialog");
    assert_eq!(stage.receive("dbo.Orders", 8).await.len(), 8);
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_is_tried_once_does_not_expose_a_reader_that_ends() {
    for (reader, rule) in [
        ("target_ends", "separate for now"),
        ("target_cleans_up", "separate for now"),
        ("target_keeps", "shared by record"),
    ] {
        let stage = with_pump().await;
        stage.sql(&burst(2, "")).await;
        stage.sql(&format!("EXEC dbo.{reader};")).await;
        sweep().await;
        stage.record("dbo.Orders").await;
        assert_eq!(stage.rule().await, rule, "{reader}");
        assert_eq!(stage.finding("target-ends-dialogs").await, None);
    }
}

#[tokio::test(start_paused = true)]
async fn the_ends_of_own_commands_on_separate_dialogs_teach_nothing() {
    for command in ["receive dbo.Orders --end each --max 2", "end --to web --yes"] {
        let stage = with_pump().await;
        stage.sql(&burst(2, "")).await;
        if command.starts_with("end") {
            stage.receive("dbo.Orders", 2).await;
        }
        stage.succeed(&Vec::from_iter(command.split(' '))).await;
        sweep().await;
        stage.record("dbo.Orders").await;
        assert_eq!(stage.rule().await, "shared by record", "{command}");
    }
}

#[tokio::test(start_paused = true)]
async fn keys_wait_for_an_absent_service_whose_reader_ends_conversations() {
    // An upgrade leaves the second setting.
    for setting in ["recorded", "keys"] {
        let stage = with_record().await;
        stage.sql(&burst(1, "")).await;
        stage.sql("EXEC dbo.target_ends;").await;
        sweep().await;
        stage.sql(&format!("UPDATE ssbroker_internal.targets SET setting = '{setting}';")).await;

        stage.sql("DELETE FROM dbo.Handled; DROP SERVICE orders;").await;
        orders(&stage.broker).key("k").send_all(messages(3)).await.unwrap();
        stage.sql(&burst(3, KEY)).await;
        sweep().await;

        stage.sql("CREATE SERVICE orders ON QUEUE dbo.Orders (Classic);").await;
        stage.attach("Orders", "target_ends").await;
        stage.has(6, HANDLED).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_key_waits_for_the_backlog_of_a_dialog_whose_sending_side_was_ended() {
    let recorded = "ssbroker_internal.slot_dialogs WITH (NOLOCK)";
    for (options, is_restarted) in [("", false), ("WITH CLEANUP", false), ("WITH CLEANUP", true)] {
        let stage = with_record().await;
        let broker = restricted(&stage).await;
        let mut keyed = orders(&broker).key("k");
        keyed.send("Work", text(0)).await.unwrap();
        let end = format!(
            "DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM {INITIATORS}); END CONVERSATION @h {options};"
        );
        stage.sql(&end).await;

        if is_restarted {
            keyed = orders(&stage.broker).key("k");
        }
        keyed.send("Work", text(1)).await.unwrap();
        keyed.flush().await.unwrap();
        sweep().await;
        assert_eq!(stage.count(QUEUED).await, 1, "{options}");
        assert_eq!(stage.rule().await, "shared by record");

        stage.attach("Orders", "target_keeps").await;
        stage.has(2, HANDLED).await;
        stage.has(0, recorded).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_sender_records_the_dialog_that_an_earlier_version_has_begun() {
    let stage = with_record().await;
    orders(&stage.broker).key("k").send("Work", text(0)).await.unwrap();
    stage.sql("DELETE FROM ssbroker_internal.slot_dialogs;").await;

    let keyed = orders(&restricted(&stage).await).key("k");
    keyed.send("Work", text(1)).await.unwrap();
    let end = format!(
        "DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM {INITIATORS}); END CONVERSATION @h WITH CLEANUP;"
    );
    stage.sql(&end).await;

    keyed.send("Work", text(2)).await.unwrap();
    sweep().await;
    assert_eq!(stage.count(QUEUED).await, 2);
    stage.attach("Orders", "target_keeps").await;
    stage.has(3, HANDLED).await;
}
