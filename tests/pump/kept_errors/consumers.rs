//! Workers, jobs, long workers and receivers.

use std::time::Duration;

use ssbroker::client::workers::UnknownType;
use ssbroker::client::{LongHandler, PoisonAction, PoisonPolicy, WorkItem};
use ssbroker::{Broker, Delivery, DeliveryRef, HandlerError, HandlerResult, MessageTypeName};
use tokio::time::sleep;

use super::super::rejections::reject;
use super::super::stage::{Stage, send};
use super::{ERRORS, INITIATORS, REPLY_AND_REJECT, STORED, codes, only_log, recipe, send_on_own_dialog};
use crate::support::Log;

const FAILED: &str = "a conversation failed";
const WITHDRAW: &str = "DECLARE @h uniqueidentifier = (
        SELECT conversation_handle FROM sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = N'orders');
    END CONVERSATION @h WITH ERROR = 409 DESCRIPTION = N'withdrawn';";

/// With the Error message of a dialog that the pump does not know.
async fn with_error() -> Stage {
    let stage = Stage::start().await;
    send_on_own_dialog(&stage).await;
    reject(&stage, "dbo.Inbox", "declined").await;
    stage
}

struct NoWork;

impl LongHandler for NoWork {
    type Output = ();

    async fn work(&self, _item: &WorkItem) -> HandlerResult {
        Ok(())
    }

    async fn complete(&self, (): (), _delivery: &mut DeliveryRef<'_>) -> HandlerResult {
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_is_stored_unless_a_handler_has_dealt_with_it() {
    let stage = Stage::start().await;
    for (reader, stored) in
        [("worker", 1), ("jobs", 1), ("long", 1), ("dropped", 1), ("dead", 0), ("handled", 0)]
    {
        send_on_own_dialog(&stage).await;
        reject(&stage, "dbo.Inbox", "declined").await;
        let log = Log::capture();
        let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore);
        let fail = |_, _| async { Err(HandlerError::refuse("no")) };
        let is_done = async {
            stage.has(0, INITIATORS).await;
            sleep(Duration::from_secs(1)).await;
        };
        match reader {
            "worker" => worker.run_until(is_done).await,
            "jobs" => worker.jobs(1).run_until(is_done).await,
            "long" => stage.broker.long_worker("dbo.Replies", NoWork).run(is_done).await,
            "dropped" => {
                let policy = PoisonPolicy::new(1, PoisonAction::EndConversation);
                worker.on_error(fail).poison(policy).run_until(is_done).await
            }
            "dead" => worker.on_error(fail).run_until(is_done).await,
            _ => worker.on_error(|_, _| async { Ok(()) }).run_until(is_done).await,
        }
        .unwrap();

        assert_eq!(codes(&stage).await, vec![402; stored], "{reader}");
        assert_eq!(log.lines_with(FAILED).len(), stored, "{reader}");
        stage.sql(&format!("DELETE FROM {STORED};")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn the_error_of_an_initiator_is_only_logged_unless_a_rejection_deletes_it() {
    for (is_during_handler, stored) in [(false, vec![]), (true, vec![409])] {
        let stage = Stage::start().await;
        send_on_own_dialog(&stage).await;
        let log = Log::capture();
        let handler = |delivery: Delivery| async move {
            sleep(Duration::from_secs(5)).await;
            delivery.end_with_error(5, "no stock").await
        };
        if !is_during_handler {
            stage.sql(WITHDRAW).await;
        }
        let withdraws = async {
            sleep(Duration::from_secs(2)).await;
            if is_during_handler {
                stage.sql(WITHDRAW).await;
            }
            sleep(Duration::from_secs(10)).await;
        };
        stage.broker.worker("dbo.Inbox", handler).run_until(withdraws).await.unwrap();

        assert_eq!(codes(&stage).await, stored);
        assert_eq!(log.lines_with("withdrawn").len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_that_a_dead_letter_reports_is_only_logged() {
    let stage = Stage::start().await;
    stage.broker.sender("web", "orders").dialog_per_message().send("DEFAULT", "order").await.unwrap();
    let handler = |delivery: Delivery| async move { delivery.end_with_error(422, "invalid").await };
    let log = Log::capture();
    let target = stage.broker.worker("dbo.Inbox", handler).run_until(stage.has(1, ERRORS));
    target.await.unwrap();
    only_log(&stage, &stage.broker).await;

    assert_eq!((stage.count("ssbroker.dead_letters").await, stage.count(STORED).await), (1, 0));
    assert_eq!(log.lines_with(FAILED).len(), 1);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_missing_or_failing_procedure_fails_no_batch() {
    let dooms =
        format!("CREATE TRIGGER ssbroker_internal.dooms ON {STORED} AFTER INSERT AS THROW 50001, N'no', 1;");
    let fails =
        "ALTER PROCEDURE ssbroker_internal.keep_error @h uniqueidentifier, @b varbinary(max), @d bit, @s bit
        AS THROW 50001, N'no', 1;";
    for (damage, is_reported) in
        [("DROP PROCEDURE ssbroker_internal.keep_error;", false), (fails, true), (dooms.as_str(), true)]
    {
        let stage = with_error().await;
        stage.sql(damage).await;
        let log = Log::capture();
        only_log(&stage, &stage.broker).await;

        for rows in [INITIATORS, STORED, "ssbroker.dead_letters"] {
            assert_eq!(stage.count(rows).await, 0, "{damage}: {rows}");
        }
        assert!(!log.lines_with(FAILED).is_empty(), "{damage}");
        assert_eq!(!log.lines_with("could not be stored").is_empty(), is_reported, "{damage}");
    }
}

/// With a contract that the target does not accept, so that a message on it stays pending.
async fn with_unaccepted_contract() -> Stage {
    let stage = Stage::start().await;
    stage.sql("CREATE CONTRACT Billing ([DEFAULT] SENT BY INITIATOR);").await;
    stage
}

#[tokio::test(start_paused = true)]
async fn the_job_of_an_error_moves_the_pending_messages_in_its_own_transaction() {
    let stage = with_unaccepted_contract().await;
    let dialog = stage.broker.dialog("web", "orders").contract("Billing").begin().await.unwrap();
    dialog.send("DEFAULT", "invoice").await.unwrap();
    stage
        .sql(
            "CREATE TRIGGER ssbroker.note_job ON ssbroker.unsent AFTER INSERT AS
            INSERT INTO dbo.Seen SELECT COUNT(*) FROM ssbroker.work_items WITH (NOLOCK);",
        )
        .await;
    stage.sql("CREATE TABLE dbo.Seen (jobs int);").await;

    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore).jobs(1);
    worker.run_until(stage.has(1, "ssbroker.unsent WHERE error_code = -8408")).await.unwrap();
    assert_eq!(stage.count("dbo.Seen WHERE jobs = 1").await, 1);
    assert_eq!((stage.count(INITIATORS).await, codes(&stage).await), (0, vec![]));
}

#[tokio::test(start_paused = true)]
async fn a_long_worker_ends_no_conversation_whose_error_still_waits_as_a_work_item() {
    let stage = with_error().await;
    let defers = |_, _| async { Err(HandlerError::retry_after(Duration::from_secs(3_600), "down")) };
    let worker = stage.broker.worker("dbo.Replies", UnknownType::Ignore).jobs(1).on_error(defers);
    worker.run_until(sleep(Duration::from_secs(5))).await.unwrap();

    stage.broker.long_worker("dbo.Replies", NoWork).run(sleep(Duration::from_secs(70))).await.unwrap();
    assert_eq!((stage.count("ssbroker.work_items").await, stage.count(INITIATORS).await), (1, 1));
}

#[tokio::test(start_paused = true)]
async fn a_reader_that_may_not_move_the_pending_messages_stores_their_error() {
    let stage = with_unaccepted_contract().await;
    let login = Broker::connect(&stage.login("reader").await).await.unwrap();
    stage.sql("GRANT RECEIVE ON dbo.Replies TO reader;").await;
    let dialog = stage.broker.dialog("web", "orders").contract("Billing").begin().await.unwrap();
    dialog.send("DEFAULT", "invoice").await.unwrap();

    only_log(&stage, &login).await;
    assert_eq!((stage.count(INITIATORS).await, codes(&stage).await), (1, vec![-8408]));
}

#[tokio::test(start_paused = true)]
async fn the_pump_gives_pending_messages_the_error_that_a_reader_has_stored() {
    let stage = Stage::start().await;
    let login = Broker::connect(&stage.login("reader").await).await.unwrap();
    stage.sql("GRANT RECEIVE ON dbo.Replies TO reader;").await;

    let set_pump =
        |status| format!("ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = {status});");
    stage.sql(&set_pump("OFF")).await;
    stage
        .sql("ALTER QUEUE dbo.Inbox WITH STATUS = OFF; EXEC ssbroker.set_target N'orders', N'separate';")
        .await;
    stage.sql(&send("order", "")).await;
    stage
        .sql("ALTER SERVICE orders (DROP CONTRACT [DEFAULT]); ALTER QUEUE dbo.Inbox WITH STATUS = ON;")
        .await;
    stage.has(1, ERRORS).await;
    only_log(&stage, &login).await;
    assert_eq!(codes(&stage).await, [-8408]);

    stage.sql(&set_pump("ON")).await;
    stage.pass_minutes(10).await;
    assert_eq!(stage.count("ssbroker.unsent WHERE error_code = -8408").await, 1);
    assert_eq!((stage.count(INITIATORS).await, stage.count(STORED).await), (0, 0));
}

#[tokio::test(start_paused = true)]
async fn an_error_is_stored_although_a_later_handler_commits_its_batch() {
    let stage = Stage::start().await;
    send_on_own_dialog(&stage).await;
    stage.sql(REPLY_AND_REJECT).await;

    let commits = |delivery: Delivery| async move { delivery.execute("COMMIT", &[]).await.map(drop) };
    let is_done = async {
        stage.has(1, "ssbroker.dead_letters").await;
        sleep(Duration::from_secs(1)).await;
    };
    stage.broker.worker("dbo.Replies", commits).run_until(is_done).await.unwrap();
    assert_eq!(codes(&stage).await, [402]);
}

#[tokio::test(start_paused = true)]
async fn a_receivers_loop_stores_the_code_with_an_unsent_message() {
    for is_ended_later in [false, true] {
        let stage = Stage::start().await;
        stage.sql("CREATE MESSAGE TYPE Invoice; CREATE CONTRACT Billing (Invoice SENT BY INITIATOR);").await;
        let dialog = stage.broker.dialog("web", "orders").contract("Billing").begin().await.unwrap();
        dialog.send("Invoice", "invoice").await.unwrap();

        let mut receiver = stage.broker.receive("dbo.Replies").open().await.unwrap();
        let mut batch = receiver.next().await.unwrap();
        assert_eq!(batch.take_messages().len(), 1);
        if is_ended_later {
            batch.commit().await.unwrap();
            send_on_own_dialog(&stage).await;
            reject(&stage, "dbo.Inbox", "another one").await;
            batch = receiver.next().await.unwrap();
        }
        batch.end_if_finished(dialog.handle()).await.unwrap();
        batch.commit().await.unwrap();
        assert_eq!(
            stage.count("ssbroker.unsent WHERE error_code = -8408 AND reason LIKE N'%Billing%'").await,
            1
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_handler_for_a_system_type_logs_a_warning_that_names_the_hook() {
    let stage = Stage::start().await;
    for (message_type, hooks) in [
        (MessageTypeName::DIALOG_TIMER, &["on_timer"][..]),
        (MessageTypeName::END_DIALOG, &["on_end"]),
        (MessageTypeName::ERROR, &["on_error"]),
        ("DEFAULT", &[]),
    ] {
        let log = Log::capture();
        let worker = stage.broker.worker("dbo.Replies", UnknownType::Refuse);
        drop(worker.on(message_type, UnknownType::Ignore).unwrap());
        let warnings = log.lines_with("WARN");
        assert_eq!(warnings.len(), hooks.len(), "{warnings:?}");
        assert!(
            warnings.iter().zip(hooks).all(|(line, hook)| line.contains(hook) && line.contains(message_type))
        );
    }
}

#[tokio::test(start_paused = true)]
async fn the_manuals_recipe_finds_the_message_of_both_kinds_of_error() {
    let page = include_str!("../../../docs/reference/conversations.md");
    let (_, code) = include_str!("recipe.rs").split_once("use ").unwrap();
    assert!(page.contains(code), "the manual has another recipe");
    let (_, set_up) = page.split_once("```sql\nALTER QUEUE dbo.WebQueue").unwrap();
    let (set_up, _) = set_up.split_once("```").unwrap();

    let stage = Stage::start().await;
    stage.sql("CREATE QUEUE dbo.WebQueue; CREATE SERVICE shop ON QUEUE dbo.WebQueue;").await;
    stage.sql(&format!("ALTER QUEUE dbo.WebQueue{set_up}")).await;
    let orders = stage.broker.sender("shop", "orders").dialog_per_message();
    for text in ["declined", "dropped"] {
        orders.send("DEFAULT", ssbroker::Body::utf16(text)).await.unwrap();
    }
    reject(&stage, "dbo.Inbox", "no").await;
    stage.sql("DROP SERVICE orders;").await;
    stage.pass_minutes(10).await;

    tokio::select! {
        stopped = recipe::record_failures(&stage.broker) => panic!("{stopped:?}"),
        () = stage.has(2, "dbo.FailedOrders") => {}
    }
    for (code, text) in [(402, "declined"), (-8470, "dropped")] {
        let rows =
            format!("dbo.FailedOrders WHERE code = {code} AND CAST(body AS nvarchar(50)) LIKE N'%{text}'");
        assert_eq!(stage.count(&rows).await, 1, "{rows}");
    }
}
