//! What the commands and the view say about the previous run, and to whom.

use ssbroker::{Broker, Delivery, HandlerResult};
use tokio_util::task::AbortOnDropHandle;

use super::{DESCRIBE, LEAP_DAY, MINUTELY, schedule, seconds};
use crate::pump::stage::Stage;

const TAKE: &str = "DECLARE @h uniqueidentifier; RECEIVE TOP (1) @h = conversation_handle FROM dbo.Inbox;";
const LAST_ERROR: &str = "SELECT last_error FROM ssbroker.schedules;";

async fn text(user: &Broker, sql: &str, column: &str) -> Option<String> {
    user.execute(sql, &[]).await.unwrap().first_row().unwrap().get(column).unwrap()
}

async fn member(stage: &Stage, role: &str) -> Broker {
    let connection = stage.login(role).await;
    stage.sql(&format!("ALTER ROLE ssbroker_{role} ADD MEMBER {role};")).await;
    Broker::connect(&connection).await.unwrap()
}

#[tokio::test(start_paused = true)]
async fn the_commands_say_where_a_run_waits() {
    let stage = Stage::on_any_server().await;
    stage.sql("EXEC ssbroker.set_target N'Orders', N'shared';").await;
    stage.sql(&format!("EXEC ssbroker.schedule N'web', N'Orders', N'n', {LEAP_DAY};")).await;
    stage.says("list", 0, "The target was not found").await;
    stage.says("run n", 0, "has not been delivered: The target service name could not be found").await;
    assert_eq!(stage.listed().await[0]["previous_run"]["place"], "pending");

    stage.sql(&schedule("n", "go", LEAP_DAY)).await;
    stage
        .sql("ALTER QUEUE dbo.Inbox WITH RETENTION = ON; EXEC ssbroker.set_jobs N'dbo.Inbox', @paused = 1;")
        .await;
    stage.change("n", "run").await;
    stage.says("list", 0, "in the queue [dbo].[Inbox], whose jobs are paused").await;
    stage.sql(TAKE).await;
    assert!(stage.listed().await[0]["previous_run"].is_null());
    stage.change("n", "run").await;
    let consumer = stage.hold(TAKE).await;
    stage.says("run n", 0, "has not finished. That run is").await;
    consumer.finish(&stage, true).await;
    stage.says("list", 0, "or has ended since the last skip").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_rejected_run_is_an_error_until_a_corrected_one_is_sent() {
    const OBJECTS: &str = r#"CREATE XML SCHEMA COLLECTION days AS
        N'<schema xmlns="http://www.w3.org/2001/XMLSchema"><element name="days" type="int"/></schema>';
        CREATE MESSAGE TYPE days VALIDATION = VALID_XML WITH SCHEMA COLLECTION days;
        CREATE CONTRACT reports (days SENT BY ANY); ALTER SERVICE orders (ADD CONTRACT reports);"#;
    let options = format!("@contract = N'reports', @type = N'days', {LEAP_DAY}");
    // An unread reply keeps the pump from closing the failed dialog.
    for reply in ["", "SEND ON CONVERSATION @h MESSAGE TYPE days (N'<days>1</days>');"] {
        let stage = Stage::start().await;
        stage.sql(OBJECTS).await;
        stage.sql(&schedule("n", "<days>7</days>", &options)).await;
        stage.change("n", "run").await;
        stage.sql(&format!("{TAKE} {reply}")).await;

        // The procedure would reject this body, but one that it has stored can miss a later schema.
        let invalid = "CAST(N'<days>seven</days>' AS varbinary(max))";
        stage.sql(&format!("UPDATE ssbroker_internal.schedules SET message_body = {invalid};")).await;
        stage.says("run n", 1, "was rejected").await;
        stage.sql(&schedule("n", "<days>8</days>", &options)).await;
        seconds(30).await;
        stage.says("list", 0, "rejected with error -").await;
        assert!(stage.finding("schedule-failing").await.is_some());

        stage.says("run n", 0, "Ran the schedule").await;
        seconds(60).await;
        assert_eq!(stage.queued().await, ["<days>8</days>"]);
        assert_eq!(text(&stage.broker, LAST_ERROR, "last_error").await, None);
    }
}

#[tokio::test(start_paused = true)]
async fn an_error_of_the_target_is_recorded_and_a_plain_end_is_not() {
    let stage = Stage::start().await;
    stage.sql(&schedule("n", "go", LEAP_DAY)).await;
    for (ending, error) in [
        ("", None),
        (
            "WITH ERROR = 50 DESCRIPTION = N'stock < 1'",
            Some("The last run was rejected with error 50. stock < 1"),
        ),
    ] {
        stage.change("n", "run").await;
        stage.sql(&format!("{TAKE} END CONVERSATION @h {ending};")).await;
        seconds(30).await;
        assert_eq!(text(&stage.broker, LAST_ERROR, "last_error").await.as_deref(), error);
    }
    let monitor = member(&stage, "monitor").await;
    assert_eq!(
        text(&monitor, LAST_ERROR, "last_error").await.unwrap(),
        "The last run was rejected with error 50."
    );
    assert_eq!(text(&monitor, DESCRIBE, "reason").await, None);
    stage.sql("EXEC ssbroker.set_target N'other', N'shared';").await;
    stage.sql(&format!("EXEC ssbroker.schedule N'web', N'other', N'n', {LEAP_DAY};")).await;
    assert_eq!(text(&stage.broker, LAST_ERROR, "last_error").await, None);
}

#[tokio::test(start_paused = true)]
async fn the_error_of_a_job_needs_receive_on_its_queue() {
    async fn fail(_: Delivery) -> HandlerResult {
        Err("card 4111 was declined".into())
    }
    let stage = Stage::on_any_server().await;
    stage.sql(&schedule("n", "go", LEAP_DAY)).await;
    stage.change("n", "run").await;
    let _worker =
        AbortOnDropHandle::new(tokio::spawn(stage.broker.worker("dbo.Inbox", fail).jobs(1).run_forever()));
    stage.has(1, "ssbroker.work_items WHERE last_reason IS NOT NULL").await;
    for command in ["list", "run n"] {
        stage.says(command, 0, "as job 1 of [dbo].[Inbox]; last error: card 4111 was declined").await;
    }

    let sender = member(&stage, "sender").await;
    assert!(sender.execute(DESCRIBE, &[]).await.unwrap_err().server().unwrap().message.contains("RECEIVE"));
    stage.sql("GRANT RECEIVE ON dbo.Replies TO sender;").await;
    for user in [&sender, &member(&stage, "monitor").await] {
        assert!(text(user, DESCRIBE, "place").await.is_some());
        assert_eq!(text(user, DESCRIBE, "reason").await, None);
    }
    stage.sql("GRANT RECEIVE ON dbo.Inbox TO sender;").await;
    assert_eq!(text(&sender, DESCRIBE, "reason").await.unwrap(), "card 4111 was declined");
}

/// Gives a queue an activation procedure that ends the conversation of each message.
async fn end_every_conversation(stage: &Stage, queue: &str) {
    for_each_message(stage, queue, "END CONVERSATION @h;").await;
}

/// Gives a queue an activation procedure that runs these statements with the handle `@h` of each message.
async fn for_each_message(stage: &Stage, queue: &str, statements: &str) {
    let procedure = format!(
        "CREATE PROCEDURE dbo.tidy_{queue} AS DECLARE @h uniqueidentifier;
         WHILE 1 = 1 BEGIN WAITFOR (RECEIVE TOP (1) @h = conversation_handle FROM dbo.{queue}); {statements} END;"
    );
    let activation = format!(
        "ALTER QUEUE dbo.{queue}
         WITH ACTIVATION (STATUS = ON, PROCEDURE_NAME = dbo.tidy_{queue}, MAX_QUEUE_READERS = 1, EXECUTE AS OWNER);"
    );
    stage.sql(&procedure).await;
    stage.sql(&activation).await;
}

#[tokio::test(start_paused = true)]
async fn a_rejection_is_noticed_beside_a_procedure_that_ends_the_senders_dialogs() {
    let stage = Stage::on_any_server().await;
    stage.sql(&schedule("n", "go", LEAP_DAY)).await;
    stage.sql("ALTER SERVICE orders (DROP CONTRACT [DEFAULT]);").await;
    end_every_conversation(&stage, "Replies").await;
    for _ in 0..3 {
        stage.says("run n", 1, "rejected").await;
        assert!(text(&stage.broker, LAST_ERROR, "last_error").await.is_some());
    }
}

/// Lets the readers of both queues act before the pump looks at a run, as when many schedules are due together.
async fn check_runs_late(stage: &Stage) {
    const LATE_CHECK: &str =
        "CREATE PROCEDURE ssbroker_internal.follow_run @hash binary(32), @handle uniqueidentifier, @by_hand bit AS
         WAITFOR DELAY '00:00:00.200';
         EXEC ssbroker_internal.follow_at_once @hash, @handle, @by_hand;";
    stage.sql("EXEC sp_rename N'ssbroker_internal.follow_run', N'follow_at_once';").await;
    stage.sql(LATE_CHECK).await;
}

#[tokio::test(start_paused = true)]
async fn a_valid_run_without_endpoints_is_rejected_only_if_its_target_lacks_the_contract() {
    const OBJECTS: &str = "CREATE TABLE dbo.handled (n int);
        CREATE MESSAGE TYPE report VALIDATION = WELL_FORMED_XML;
        CREATE CONTRACT reports (report SENT BY ANY, [DEFAULT] SENT BY ANY);
        ALTER SERVICE orders (ADD CONTRACT reports);";
    const HANDLE: &str = "INSERT INTO dbo.handled VALUES (1); SEND ON CONVERSATION @h (0x01); END CONVERSATION @h WITH CLEANUP;";
    let stage = Stage::at_full_minute().await;
    check_runs_late(&stage).await;
    stage.sql(OBJECTS).await;
    for_each_message(&stage, "Inbox", HANDLE).await;
    end_every_conversation(&stage, "Replies").await;
    stage
        .sql(&schedule("n", "<go/>", &format!("@contract = N'reports', @type = N'report', {MINUTELY}")))
        .await;
    let error_of_next_run = async || {
        stage.next_minute().await;
        seconds(15).await;
        text(&stage.broker, LAST_ERROR, "last_error").await
    };

    assert_eq!(error_of_next_run().await, None);
    assert_eq!(stage.count("dbo.handled").await, 1);

    stage.sql("ALTER SERVICE orders (DROP CONTRACT reports);").await;
    assert!(error_of_next_run().await.unwrap().contains("rejected"));
}

#[tokio::test(start_paused = true)]
async fn a_dialog_that_has_ended_before_the_check_counts_only_if_its_run_was_rejected() {
    const OBJECTS: &str = "CREATE MESSAGE TYPE report;
        CREATE CONTRACT reports (report SENT BY ANY);
        ALTER SERVICE orders (ADD CONTRACT reports);";
    let stage = Stage::start().await;
    stage.sql(OBJECTS).await;
    check_runs_late(&stage).await;
    end_every_conversation(&stage, "Replies").await;

    let options = format!("@contract = N'reports', @type = N'report', {LEAP_DAY}");
    stage.sql(&schedule("n", "<", &options)).await;
    let is_rejected = async || {
        assert_eq!(stage.change("n", "run").await, "sent");
        text(&stage.broker, LAST_ERROR, "last_error").await.is_some()
    };

    stage.sql("ALTER SERVICE orders (DROP CONTRACT reports);").await;
    assert!(is_rejected().await, "the target lacks the contract");

    stage.sql("ALTER SERVICE orders (ADD CONTRACT reports);").await;
    for validation in ["WELL_FORMED_XML", "EMPTY"] {
        assert!(!is_rejected().await, "the run waits in the queue");
        stage.sql(&format!("{TAKE} ALTER MESSAGE TYPE report VALIDATION = {validation};")).await;
        assert!(is_rejected().await, "{validation}, on a dialog that has worked");
        assert!(is_rejected().await, "{validation}, on a new dialog");
        stage.sql("ALTER MESSAGE TYPE report VALIDATION = NONE;").await;
    }

    end_every_conversation(&stage, "Inbox").await;
    assert!(!is_rejected().await, "the target has ended the dialog");
}
