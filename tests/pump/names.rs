//! The procedures take the one name of a job queue, and say why they cannot find a name.

use super::stage::{Stage, send};

const CALLS: [&str; 3] = ["send", "schedule @name = N'a', @after_seconds = 1,", "unschedule @name = N'a',"];

async fn with_mail() -> Stage {
    let stage = Stage::on_any_server().await;
    let objects = "CREATE QUEUE dbo.mail_replies; CREATE SERVICE [//mail/client] ON QUEUE dbo.mail_replies;
        CREATE QUEUE dbo.mail_queue; CREATE SERVICE [//mail/service] ON QUEUE dbo.mail_queue ([DEFAULT]);";
    stage.sql(objects).await;
    stage
}

async fn assert_fails(stage: &Stage, sql: &str, expected: &str) {
    let error = stage.broker.batch(sql).await.unwrap_err();
    let error = error.server().unwrap();
    assert!(error.number == 50000 && error.message.contains(expected), "{sql}: {error:?}");
}

#[tokio::test(start_paused = true)]
async fn every_procedure_takes_both_names() {
    let stage = with_mail().await;
    for (name, limit) in [("mail", 1), ("dbo.mail_queue", 2), ("[dbo].[mail_queue]", 3)] {
        let calls = format!(
            "EXEC ssbroker.send @queue = N'{name}', @text = N'job';
             EXEC ssbroker.schedule @queue = N'{name}', @name = N'soon', @text = N'job', @after_seconds = 1;
             EXEC ssbroker.set_jobs N'{name}', @max_running = {limit};
             EXEC ssbroker.schedule N'//mail/client', N'//mail/service', N'late', @after_seconds = 999;
             DECLARE @found bit; EXEC ssbroker.unschedule @queue = N'{name}', @name = N'late', @found = @found OUTPUT;
             SELECT @found;"
        );
        assert!(stage.sql(&calls).await[0].get::<bool>(0).unwrap());
        assert_eq!(stage.receive("dbo.mail_queue", 2).await, ["job"; 2]);
        stage
            .has(
                1,
                &format!(
                    "ssbroker.job_queues WHERE queue_name = N'[dbo].[mail_queue]' AND max_running = {limit}"
                ),
            )
            .await;
    }

    // A queue with that very name keeps its meaning for set_jobs, and gets no jobs.
    stage.sql("CREATE QUEUE dbo.mail;").await;
    stage.sql("EXEC ssbroker.set_jobs N'mail', @paused = 1; EXEC ssbroker.send @queue = N'mail';").await;
    stage.has(1, "ssbroker.job_queues WHERE queue_name = N'[dbo].[mail]' AND paused IS NOT NULL").await;
    stage.has(1, "dbo.mail_queue").await;
}

#[tokio::test(start_paused = true)]
async fn a_wrong_name_or_both_forms_fail_and_store_nothing() {
    let stage = with_mail().await;
    stage.sql("CREATE SERVICE [//half/client] ON QUEUE dbo.Replies; EXEC (N'CREATE SCHEMA other'); CREATE QUEUE other.mail_queue;").await;
    let long = "m".repeat(5000);
    for call in CALLS {
        for name in [
            "mial",
            "Mail",
            "mail ",
            "",
            "5%d",
            "half",
            "dbo.Inbox",
            "other.mail_queue",
            "msdb.dbo.mail_queue",
            &long,
        ] {
            let expected = format!("the job queue \"{name:.300}\" does not exist");
            assert_fails(&stage, &format!("EXEC ssbroker.{call} @queue = N'{name}';"), &expected).await;
        }
        assert_fails(&stage, &format!("EXEC ssbroker.{call} @queue = N'mail', @from = N'web';"), "not both")
            .await;
        assert_fails(&stage, &format!("EXEC ssbroker.{call} @queue = NULL;"), "pass either @queue or @from")
            .await;
    }
    assert_fails(&stage, "EXEC ssbroker.send @queue = N'mail', @to = N'orders';", "not both").await;
    assert_fails(&stage, "EXEC ssbroker.set_jobs N'mial', @paused = 1;", "mial does not exist").await;
    for place in ["sys.transmission_queue", "ssbroker.schedules", "dbo.mail_queue", "dbo.Inbox"] {
        assert_eq!(stage.count(place).await, 0, "{place}");
    }

    stage.sql("CREATE ROUTE far WITH SERVICE_NAME = N'//half/service', ADDRESS = N'LOCAL';").await;
    stage
        .sql("EXEC ssbroker.set_target N'//half/service', N'shared'; EXEC ssbroker.send @queue = N'half';")
        .await;
    stage.has(1, "sys.transmission_queue WHERE to_service_name = N'//half/service'").await;
}

/// The emulator rejects CONCAT_NULL_YIELDS_NULL OFF, so this reads the procedures.
#[tokio::test(start_paused = true)]
async fn the_checks_of_names_do_not_depend_on_how_the_caller_concatenates_null() {
    let stage = Stage::start().await;
    for procedure in ["send", "schedule", "unschedule"] {
        let rows = stage.sql(&format!("SELECT OBJECT_DEFINITION(OBJECT_ID(N'ssbroker.{procedure}'));")).await;
        let text = rows[0].get::<String>(0).unwrap();
        let (before_first_call, _) = text.split_once("EXEC [").unwrap();
        assert!(before_first_call.contains("SET CONCAT_NULL_YIELDS_NULL ON;"), "{procedure}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_name_needs_the_same_permission_as_its_sending_service() {
    let stage = with_mail().await;
    let sender = ssbroker::Broker::connect(&stage.login("shop").await).await.unwrap();
    stage.sql("ALTER ROLE ssbroker_sender ADD MEMBER shop;").await;
    for call in CALLS.map(|call| format!("EXEC ssbroker.{call} @queue = N'dbo.mail_queue';")) {
        let error = sender.batch(&call).await.unwrap_err();
        assert!(
            error.server().unwrap().message.contains("RECEIVE on the queue [dbo].[mail_replies]"),
            "{error:?}"
        );
        stage.sql("GRANT RECEIVE ON dbo.mail_replies TO shop;").await;
        sender.batch(&call).await.unwrap();
        stage.sql("REVOKE RECEIVE ON dbo.mail_replies FROM shop;").await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_denied_view_definition_is_named_as_the_cause() {
    let stage = with_mail().await;
    for denied in ["", "ON SERVICE::[//mail/client]"] {
        stage.sql(&format!("DENY VIEW DEFINITION {denied} TO public;")).await;
        for call in CALLS {
            assert_fails(&stage, &format!("EXEC ssbroker.{call} @queue = N'mail';"), "VIEW DEFINITION").await;
        }
        assert_fails(&stage, "EXEC ssbroker.send N'//mail/client', N'//mail/service';", "VIEW DEFINITION")
            .await;
        let obstacle: Option<String> =
            stage.sql("SELECT ssbroker_internal.pump_obstacle();").await[0].get(0).unwrap();
        assert_eq!(obstacle.as_deref(), denied.is_empty().then_some("hidden"));

        stage.sql("REVOKE VIEW DEFINITION FROM public;").await;
        stage.sql(&send("sent", "")).await;
        assert_eq!(stage.receive("dbo.Inbox", 1).await, ["sent"]);
    }
}

#[tokio::test(start_paused = true)]
async fn a_pump_that_cannot_see_its_dialogs_keeps_them() {
    let stage = Stage::start().await;
    stage.sql(&send("before", ", @key = N'k'")).await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["before"]);
    let working = "ssbroker_internal.dialogs WHERE is_retired = 0";
    let begun = "sys.conversation_endpoints WHERE is_initiator = 1";
    let before = (stage.count(working).await, stage.count(begun).await);

    stage.sql("DENY VIEW DEFINITION TO ssbroker_pump; EXEC ssbroker.wake_pump;").await;
    stage.pass_minutes(0).await;
    assert_eq!((stage.count(working).await, stage.count(begun).await), before);

    stage.sql("REVOKE VIEW DEFINITION FROM ssbroker_pump;").await;
    stage.sql(&send("after", ", @key = N'k'")).await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["after"]);
    assert_eq!(stage.count(begun).await, before.1);
}
