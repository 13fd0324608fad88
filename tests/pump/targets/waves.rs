//! What ends by other code, and deployments, do to a recorded target.

use ssbroker::ErrorKind;

use super::*;
use crate::pump::dialogs::end_all;

#[tokio::test(start_paused = true)]
async fn keys_survive_one_wave_of_ends_and_stop_at_the_second() {
    let stage = with_record().await;
    let keyed = orders(&stage.broker).key("k");
    for rule in ["separate for now", "separate by end"] {
        keyed.send_all(messages(3)).await.unwrap();
        stage.sql(&end_all("far_service = N'web'", "")).await;
        keyed.flush().await.unwrap();
        sweep().await;
        assert_eq!(stage.rule().await, rule);
    }

    assert_eq!(keyed.send("Work", "x").await.unwrap_err().kind(), ErrorKind::Config);
    orders(&stage.broker).send_all(messages(3)).await.unwrap();
    assert_eq!(stage.count(SEPARATE).await, 3);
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
    assert_eq!(stage.count(SEPARATE).await, 2);
    assert_eq!(stage.receive("dbo.Orders", 8).await.len(), 8);
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_is_tried_once_does_not_expose_a_reader_that_ends() {
    for (reader, rule) in [
        ("target_ends", "separate by end"),
        ("target_cleans_up", "separate by end"),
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
        assert_eq!(stage.rule().await, "unknown", "{command}");
    }
}
