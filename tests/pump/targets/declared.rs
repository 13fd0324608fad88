//! Targets that a program declares as shared, and databases without the pump.

use ssbroker::ErrorKind;
use ssbroker::client::PoolOptions;

use super::*;

#[tokio::test(start_paused = true)]
async fn without_the_pump_every_way_to_send_needs_a_declaration() {
    let stage = without_pump().await;
    stage
        .broker
        .ensure_tables(&[Table::Sending, Table::DelayedMessages])
        .await
        .unwrap()
        .into_result()
        .unwrap();
    let pool = stage.broker.dialog_pool(PoolOptions::default()).unwrap();
    let sender = pool.sender("web", "orders").contract("Classic");
    let try_all = async || {
        let once = [(uuid::Uuid::new_v4(), outgoing(1).remove(0))];
        [
            sender.send("Work", "x").await,
            sender.key("k").send("Work", "x").await,
            sender.delay(Duration::from_secs(60)).send("Work", "x").await,
            send_in_transaction(&stage.broker, &sender, 1).await,
            pool.send_once(&destination(), &once).await.map(drop),
            pool.outbox(&destination()).await.map(drop),
        ]
    };

    for result in try_all().await {
        let error = result.unwrap_err();
        assert!(
            error.kind() == ErrorKind::Config && error.to_string().contains("share_dialogs(\"orders\")"),
            "{error}"
        );
    }
    assert_eq!((stage.count(INITIATORS).await, stage.count("ssbroker.delayed_messages").await), (0, 0));

    stage.broker.clone().share_dialogs("orders");
    try_all().await.into_iter().for_each(Result::unwrap);
    assert_eq!(stage.count(QUEUED).await, 4);
}

#[tokio::test(start_paused = true)]
async fn the_error_of_a_delay_offers_only_fixes_that_work() {
    let stage = without_pump().await;
    stage.broker.ensure_tables(&[Table::DelayedMessages]).await.unwrap().into_result().unwrap();
    let later = orders(&stage.broker).delay(Duration::from_secs(60));
    let error = later.send("Work", "x").await.unwrap_err().to_string();
    assert!(error.contains("install the pump") && !error.contains("dialog_per_message"), "{error}");
    stage.broker.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
    later.send("Work", "x").await.unwrap();

    // The pump sends these, and does not know the program's declaration.
    stage.broker.share_dialogs("far");
    let far = stage.broker.sender("web", "far");
    let try_both = async || {
        let reminder = far.schedule("reminder").after(Duration::from_secs(60));
        [
            far.delay(Duration::from_secs(60)).send("DEFAULT", "x").await,
            reminder.save(&mut stage.broker.clone(), "DEFAULT", "x").await,
        ]
    };
    let fix = "EXEC ssbroker.set_target N'far', N'shared'";
    for result in try_both().await {
        let error = result.unwrap_err().to_string();
        assert!(error.contains(fix) && !error.contains("share_dialogs"), "{error}");
    }
    stage.sql(fix).await;
    try_both().await.into_iter().for_each(Result::unwrap);
}

#[tokio::test(start_paused = true)]
async fn only_the_setting_outranks_a_declaration() {
    let stage = with_pump().await;
    stage.attach("Orders", "target_keeps").await;
    stage.broker.share_dialogs("orders");
    orders(&stage.broker).send_all(messages(3)).await.unwrap();
    orders(&stage.broker).key("k").send_all(messages(3)).await.unwrap();
    assert_eq!(stage.count(SEPARATE).await, 0);

    stage.set_target(Some("separate")).await;
    sweep().await;
    orders(&stage.broker).send_all(messages(3)).await.unwrap();
    assert_eq!(stage.count(SEPARATE).await, 3);
    assert_eq!(orders(&stage.broker).key("k").send("Work", "x").await.unwrap_err().kind(), ErrorKind::Config);
}

#[tokio::test(start_paused = true)]
async fn a_job_queue_shares_by_itself_only_without_the_pump() {
    for (stage, dialogs) in [(without_pump().await, 1), (with_pump().await, 3)] {
        stage
            .sql(
                "CREATE QUEUE dbo.mail_queue; CREATE SERVICE [//mail/service] ON QUEUE dbo.mail_queue ([DEFAULT]);
                 CREATE SERVICE [//mail/client] ON QUEUE dbo.Replies;",
            )
            .await;
        stage.broker.job_queue("mail").sender().send_all([("DEFAULT", "x"); 3]).await.unwrap();
        assert_eq!(
            stage.count("sys.conversation_endpoints WHERE far_service = N'//mail/service'").await,
            dialogs
        );
    }
}
