//! Commands print the Error messages that they remove.

use std::time::Duration;

use super::super::other_readers::with_message;
use super::super::rejections::reject;
use super::super::stage::Stage;
use super::{ERRORS, REPLY_AND_REJECT, send_on_own_dialog};

/// Everything that a successful command prints.
async fn printed(stage: &Stage, arguments: &[&str], input: &str) -> String {
    let output = stage.run_with(arguments, input).await;
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert!(output.status.success(), "{arguments:?}: {text}");
    text
}

#[tokio::test(start_paused = true)]
async fn every_form_of_end_prints_the_error() {
    let stage = Stage::start().await;
    for (form, status) in [
        ("HANDLE", "ON"),
        ("HANDLE --yes", "ON"),
        ("HANDLE --error 1 --text no", "ON"),
        ("HANDLE --cleanup --yes", "ON"),
        ("--service web --state error --yes", "ON"),
        ("HANDLE --yes", "OFF"),
    ] {
        stage.sql("ALTER QUEUE dbo.Replies WITH STATUS = ON;").await;
        let handle = send_on_own_dialog(&stage).await;
        reject(&stage, "dbo.Inbox", "declined").await;
        stage.sql(&format!("ALTER QUEUE dbo.Replies WITH STATUS = {status};")).await;

        let line = format!("end {}", form.replace("HANDLE", &handle.to_string()));
        let text = printed(&stage, &Vec::from_iter(line.split(' ')), "").await;
        let expected = format!("conversation {handle} had failed with error 402: declined");
        assert_eq!((text.matches(&expected).count(), stage.count(ERRORS).await), (1, 0), "{line}: {text}");
    }
}

#[tokio::test]
async fn request_prints_the_error_beside_a_reply() {
    let stage = Stage::start().await;
    let request = printed(&stage, &["request", "web", "orders", "quote", "--wait", "2m"], "");
    let (text, _) = tokio::join!(request, stage.sql(REPLY_AND_REJECT));
    assert!(text.contains("accepted") && text.contains("had failed with error 402: declined"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn the_teardown_prints_an_error_of_service_broker() {
    let stage = with_message("separate").await;
    stage.sql("DROP SERVICE orders;").await;
    stage.pass_minutes(10).await;
    let script = stage.succeed(&["setup", "print", "teardown"]).await;
    let text = printed(&stage, &["setup", "run", "-"], &script).await;
    assert!(text.contains("Deleting the Error message") && text.contains("-8470"), "{text}");
}

#[tokio::test(start_paused = true)]
async fn end_prints_both_errors_of_a_conversation_that_expires_after_a_rejection() {
    let stage = Stage::start().await;
    let dialog = stage.broker.dialog("web", "orders").lifetime(Duration::from_secs(8)).begin().await.unwrap();
    dialog.send("DEFAULT", "order").await.unwrap();
    reject(&stage, "dbo.Inbox", "declined").await;
    stage.has(2, ERRORS).await;

    let text = printed(&stage, &["end", &dialog.handle().to_string()], "").await;
    assert!(text.contains("error 402") && text.contains("error -8489"), "{text}");
}
