//! `send`, `receive`, `peek`, `tail`, `request`, `end`, `timer` on the emulator.

use std::time::Duration;

use serde_json::{Value, json};
use ssbroker_emulator::{Fault, Trigger};

use super::at_server::AtServer;
use crate::support::{Backend, Ended};

pub(super) const SHOP: &str = include_str!("shop.sql");
const TO_ORDERS: [&str; 5] =
    ["//shop/web", "//shop/orders", "--contract", "//shop/order", "--type=//shop/new"];

async fn send(server: &AtServer, more: &[&str]) -> Value {
    let ended = server.run(&[&["send"], &TO_ORDERS[..], more].concat()).await;
    assert_eq!(ended.code, Some(0), "{ended:?}");
    serde_json::from_str(&ended.out).unwrap()
}

fn lines(ended: &Ended) -> Vec<Value> {
    assert_eq!(ended.code, Some(0), "{ended:?}");
    ended.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn texts(ended: &Ended) -> Vec<String> {
    lines(ended).iter().map(|line| line["body"]["text"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn a_message_goes_out_is_seen_and_is_received_once() {
    let server = AtServer::start(SHOP).await;
    let sent = send(&server, &["Grüße"]).await;
    let peeked = server.run(&["peek", "dbo.OrderQueue"]).await;
    let [message] = &lines(&peeked)[..] else { panic!("{peeked:?}") };
    assert_eq!(message["body"], json!({"text": "Grüße", "encoding": "utf-16"}));
    assert_eq!((&message["type"], &message["sequence"]), (&json!("//shop/new"), &json!(0)));
    assert_ne!(message["conversation"], sent["conversation"], "each side has a handle of its own");
    let received = server.run(&["receive", "dbo.OrderQueue"]).await;
    assert_eq!(received.out, peeked.out);
    assert_eq!(server.run(&["receive", "dbo.OrderQueue", "--wait=10ms"]).await.out, "");
}

#[tokio::test]
async fn a_dialog_is_gone_on_with_and_ended() {
    let server = AtServer::start(SHOP).await;
    let sent = send(&server, &["1"]).await;
    let conversation = sent["conversation"].as_str().unwrap();
    let again = server
        .run(&["send", "--conversation", conversation, "--type=//shop/new", "--as=hex", "0x00ff01"])
        .await;
    assert_eq!(lines(&again)[0], sent);
    let both = lines(&server.run(&["receive", "dbo.OrderQueue"]).await);
    assert_eq!(both[1]["body"], json!({"base64": "AP8B"}));
    assert_eq!(server.run(&["end", conversation]).await.code, Some(0));
    let last = lines(&server.run(&["receive", "dbo.OrderQueue"]).await);
    assert_eq!(last[0]["type"], "http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog");
    // Receiving the end has ended the other side, too.
    assert!(server.owner.conversations(&Default::default(), None, 10).await.unwrap().is_empty());
    let over = server.run(&["end", conversation]).await;
    assert_eq!(over.code, Some(1), "{over:?}");
}

#[tokio::test]
async fn lines_of_receive_are_lines_for_send() {
    let server = AtServer::start(SHOP).await;
    let lines = "{\"type\":\"//shop/new\",\"body\":{\"text\":\"a\"}}\n{\"type\":\"//none\"}\n{\"body\":{\"text\":\"c\"}}\n";
    let sent = server
        .run_with(&[&["send", "--lines", "--share-dialog"], &TO_ORDERS[..]].concat(), lines.as_bytes())
        .await;
    assert_eq!(sent.code, Some(1), "one is refused: {sent:?}");
    assert!(sent.err.contains("line 2 is not sent") && sent.err.contains("//none"), "{sent:?}");
    let received = server.run(&["receive", "dbo.OrderQueue"]).await;
    assert_eq!(texts(&received), ["a", "c"]);
    let arguments = [&["send", "--lines", "--share-dialog"], &TO_ORDERS[..]].concat();
    let again = server.run_with(&arguments, received.out.as_bytes()).await;
    assert_eq!(again.code, Some(0), "{again:?}");
    assert_eq!(texts(&server.run(&["receive", "dbo.OrderQueue"]).await), ["a", "c"]);
    let odd = server.run_with(&arguments, b"{\"body\":{\"text\":\"a\"}}\nhello\n").await;
    assert_eq!(odd.code, Some(2));
    assert!(odd.err.contains("line 2 is not a valid message"), "{odd:?}");
}

#[tokio::test]
async fn a_refused_message_leaves_no_dialog_behind() {
    let server = AtServer::start(SHOP).await;
    let refused = server
        .run(&["send", "//shop/web", "//shop/orders", "--contract=//shop/order", "--type=//shop/done", "x"])
        .await;
    assert_eq!(refused.code, Some(1), "{refused:?}");
    assert!(server.owner.conversations(&Default::default(), None, 10).await.unwrap().is_empty());
}

#[tokio::test]
async fn a_request_prints_the_reply_or_says_what_became_of_it() {
    let server = AtServer::start(SHOP).await;
    let arguments = [&["request"], &TO_ORDERS[..], &["7"]].concat();
    let mut receiver = server.owner.receive("dbo.OrderQueue").open().await.unwrap();
    let answering = async {
        let mut batch = receiver.next().await.unwrap();
        let message = batch.take_messages().remove(0);
        batch.send(message.conversation, &"//shop/done".parse().unwrap(), message.body).await.unwrap();
        batch.end(message.conversation).await.unwrap();
        batch.commit().await.unwrap();
    };
    let (answered, ()) = tokio::join!(server.run(&arguments), answering);
    assert_eq!(texts(&answered), ["7"]);
    drop(receiver);
    let silent = server.run(&[&arguments[..], &["--wait=10ms"]].concat()).await;
    assert_eq!(silent.code, Some(1));
    assert!(silent.err.contains("no reply within 10ms"), "{silent:?}");
    server.owner.batch("ALTER QUEUE dbo.OrderQueue WITH STATUS = OFF").await.unwrap();
    let held = server.run(&[&arguments[..], &["--wait=300ms"]].concat()).await;
    assert!(held.err.contains("has not been delivered: "), "{held:?}");
}

#[tokio::test]
async fn a_filter_ends_nothing_without_yes() {
    let server = AtServer::start(SHOP).await;
    for _ in 0..3 {
        send(&server, &[]).await;
    }
    let filter = ["end", "--service=//shop/web", "--state=conversing"];
    let open = || async { server.owner.conversations(&Default::default(), None, 10).await.unwrap().len() };
    let preview = server.run(&filter).await;
    assert_eq!((preview.code, preview.out.lines().count()), (Some(0), 3), "{preview:?}");
    assert!(preview.err.contains("--yes"), "{preview:?}");
    assert_eq!(open().await, 6);
    let ended = server.run(&[&filter[..], &["--yes"]].concat()).await;
    assert_eq!(ended.err.trim(), "ended 3 conversations", "{ended:?}");
    assert_eq!(open().await, 3, "the other sides are left to end");
    let cleaned = server.run(&["end", "--service=//shop/orders", "--cleanup", "--yes"]).await;
    assert_eq!(cleaned.code, Some(0), "{cleaned:?}");
    assert_eq!(open().await, 0);
}

#[tokio::test]
async fn a_filter_says_that_conversations_may_be_hidden() {
    const PASSWORD: &str = "Just-enough-1";
    let server = AtServer::start(SHOP).await;
    server.batch(&server.backend.create_user("app", PASSWORD)).await;
    send(&server, &[]).await;

    for filter in [&["end", "--service=//shop/web"][..], &["end", "--to=//shop/orders", "--yes"]] {
        let ended = server.run_as(filter, "app", PASSWORD).await;
        assert!(ended.code == Some(0) && ended.err.contains("without VIEW DEFINITION"), "{ended:?}");
    }
}

#[tokio::test]
async fn end_shows_the_messages_it_would_delete_and_needs_yes() {
    let server = AtServer::start(SHOP).await;
    send(&server, &["1"]).await;
    let unread = lines(&server.run(&["peek", "dbo.OrderQueue"]).await).remove(0);
    server.batch("CREATE SERVICE [//shop/closed] ON QUEUE dbo.OrderQueue").await;
    let failed = server.run(&[&["send", "//shop/web", "//shop/closed", "1"], &TO_ORDERS[2..]].concat()).await;
    assert!(failed.code == Some(1) && failed.err.contains("the conversation has failed"), "{failed:?}");
    let preview = server.run(&["end", "--service=//shop/orders"]).await;
    assert!(preview.err.contains("delete 1 unread and 0 pending messages"), "{preview:?}");
    for (side, losses) in [
        (unread, "1 unread and 0 pending"),
        (serde_json::from_str(&failed.out).unwrap(), "0 unread and 1 pending"),
    ] {
        let handle = side["conversation"].as_str().unwrap();
        for more in [&[][..], &["--error=1", "--text=no"]] {
            let kept = server.run(&[&["end", handle], more].concat()).await;
            assert!(kept.code == Some(1) && kept.err.contains(losses), "{kept:?}");
        }
        assert!(server.run(&["end", handle, "--cleanup"]).await.err.contains(losses));
        let ended = server.run(&["end", handle, "--yes"]).await;
        let expected = format!("deleted {losses} messages");
        assert_eq!((ended.code, ended.err.lines().last()), (Some(0), Some(&*expected)));
        assert_eq!(ended.err.contains("had failed with error -8408"), losses.starts_with('0'), "{ended:?}");
    }
}

#[tokio::test]
async fn end_needs_no_yes_for_the_brokers_own_messages_or_a_disabled_queue() {
    let server = AtServer::start(SHOP).await;
    let (first, second) = (send(&server, &["1"]).await, send(&server, &["2"]).await);
    let target = lines(&server.run(&["receive", "dbo.OrderQueue"]).await).remove(0);
    let end = async |side: &Value| {
        let ended = server.run(&["end", side["conversation"].as_str().unwrap()]).await;
        assert_eq!((ended.code, &*ended.err), (Some(0), ""));
    };
    end(&target).await;
    end(&first).await;
    server.batch("ALTER QUEUE dbo.WebQueue WITH STATUS = OFF").await;
    end(&second).await;
}

#[tokio::test]
async fn end_counts_the_pending_messages_of_the_other_side_while_our_queue_is_disabled() {
    for (database, service) in [("Sales", "//shop/web"), ("Far", "far")] {
        let server = AtServer::start(SHOP).await;
        let far = "USE Far; CREATE QUEUE dbo.Replies; CREATE SERVICE far ON QUEUE dbo.Replies;";
        server.batch("CREATE DATABASE Far; ALTER DATABASE Far SET TRUSTWORTHY ON;").await;
        server.batch("ALTER SERVICE [//shop/orders] (ADD CONTRACT [DEFAULT]);").await;
        server.batch(&format!("{far} USE Sales;")).await;

        let script = format!(
            "DECLARE @own uniqueidentifier, @target uniqueidentifier;
             USE {database};
             BEGIN DIALOG @own FROM SERVICE [{service}] TO SERVICE '//shop/orders' WITH ENCRYPTION = OFF;
             SEND ON CONVERSATION @own;
             USE Sales;
             WAITFOR (RECEIVE @target = conversation_handle FROM dbo.OrderQueue), TIMEOUT 20000;
             ALTER QUEUE dbo.OrderQueue WITH STATUS = OFF;
             USE {database}; SEND ON CONVERSATION @own; SEND ON CONVERSATION @own;
             USE Sales; SELECT CAST(@target AS nvarchar(36));"
        );
        let handle: String = server.batch(&script).await.first_row().unwrap().get(0).unwrap();
        let losses = "0 unread and 2 pending messages (2 from the other side";
        let kept = server.run(&["end", &handle]).await;
        assert!(kept.code == Some(1) && kept.err.contains(losses), "{kept:?}");
        let preview = server.run(&["end", "--service=//shop/orders", "--to", service]).await;
        assert!(preview.err.contains(losses), "{preview:?}");
    }
}

#[tokio::test]
async fn end_needs_yes_if_the_login_cannot_count_pending_messages() {
    const PASSWORD: &str = "Just-enough-1";
    let server = AtServer::start(SHOP).await;
    server.batch(&server.backend.create_user("app", PASSWORD)).await;
    let grants = "ALTER AUTHORIZATION ON SERVICE::[//shop/orders] TO app; GRANT VIEW DEFINITION TO app;
        GRANT SELECT, RECEIVE ON dbo.OrderQueue TO app;";
    server.batch(grants).await;
    send(&server, &["1"]).await;
    let target = lines(&server.run(&["receive", "dbo.OrderQueue"]).await).remove(0);

    server.batch("ALTER QUEUE dbo.OrderQueue WITH STATUS = OFF").await;
    let kept = server.run_as(&["end", target["conversation"].as_str().unwrap()], "app", PASSWORD).await;
    assert!(kept.code == Some(1) && kept.err.contains("this login cannot count"), "{kept:?}");
    assert!(kept.err.contains("use a login that can") && !kept.err.contains("ssbroker receive"), "{kept:?}");
}

#[tokio::test]
async fn receive_warns_once_if_it_may_not_end_the_dialogs_that_their_peers_have_ended() {
    const PASSWORD: &str = "Just-enough-1";
    let server = AtServer::start(SHOP).await;
    server.batch(&server.backend.create_user("app", PASSWORD)).await;
    server.batch("GRANT RECEIVE ON dbo.OrderQueue TO app").await;
    for _ in 0..3 {
        let sent = send(&server, &["1"]).await;
        assert_eq!(server.run(&["end", sent["conversation"].as_str().unwrap()]).await.code, Some(0));
    }

    let received = server.run_as(&["receive", "dbo.OrderQueue"], "app", PASSWORD).await;
    assert_eq!(lines(&received).len(), 6);
    let warning = "this login may not end it; it has to own the service";
    assert_eq!(received.err.matches(warning).count(), 1, "{received:?}");
}

#[tokio::test]
async fn end_needs_yes_to_give_up_messages_that_are_not_delivered_yet() {
    let server = AtServer::start(SHOP).await;
    server.batch("ALTER QUEUE dbo.OrderQueue WITH STATUS = OFF").await;
    let handle = backlog(&server, 3).await;
    let kept = server.run(&["end", &handle]).await;
    assert_eq!(kept.code, Some(1), "{kept:?}");
    assert!(kept.err.contains("3 pending messages") && kept.err.contains("ssbroker drain"), "{kept:?}");
    let abrupt = server.run(&["end", &handle, "--error=1", "--text=no"]).await;
    assert!(abrupt.code == Some(1) && abrupt.err.contains("ssbroker outbox"), "{abrupt:?}");
    let preview = server.run(&["end", "--service=//shop/web"]).await;
    assert!(preview.err.contains("3 pending messages"), "{preview:?}");

    let ended = server.run(&["end", &handle, "--yes"]).await;
    assert!(ended.code == Some(0) && ended.err.contains("still tries to deliver 3"), "{ended:?}");
    server.batch("ALTER QUEUE dbo.OrderQueue WITH STATUS = ON").await;
    assert_eq!(texts(&server.run(&["receive", "dbo.OrderQueue", "--max=3", "--wait=20s"]).await).len(), 3);
}

#[tokio::test]
async fn a_timer_fires_on_our_queue() {
    let server = AtServer::start(SHOP).await;
    let sent = send(&server, &[]).await;
    let started = server.run(&["timer", sent["conversation"].as_str().unwrap(), "1s"]).await;
    assert_eq!(started.code, Some(0), "{started:?}");
    let fired = lines(&server.run(&["receive", "dbo.WebQueue", "--max=1", "--wait=20s"]).await);
    assert_eq!(fired[0]["type"], "http://schemas.microsoft.com/SQL/ServiceBroker/DialogTimer");
}

/// Sends `count` orders on one dialog, and returns its handle.
async fn backlog(server: &AtServer, count: usize) -> String {
    let conversation = send(server, &["0"]).await["conversation"].as_str().unwrap().to_owned();
    let more = format!("SEND ON CONVERSATION '{conversation}' MESSAGE TYPE [//shop/new] (N'more');");
    server.batch(&more.repeat(count - 1)).await;
    conversation
}

async fn number(server: &AtServer, query: &str) -> i32 {
    server.batch(query).await.first_row().unwrap().get(0).unwrap()
}

#[tokio::test]
async fn receive_leaves_the_backlog_behind_an_error_and_ends_the_conversation_after_it() {
    let server = AtServer::start(SHOP).await;
    let conversation = backlog(&server, 150).await;
    server
        .batch(&format!("END CONVERSATION '{conversation}' WITH ERROR = 7 DESCRIPTION = 'cancelled'"))
        .await;
    let first = lines(&server.run(&["receive", "dbo.OrderQueue", "--max=1"]).await);
    assert!(first[0]["type"].as_str().unwrap().ends_with("/Error"), "{first:?}");
    assert_eq!(number(&server, "SELECT COUNT(*) FROM dbo.OrderQueue").await, 150);
    assert_eq!(texts(&server.run(&["receive", "dbo.OrderQueue", "--wait=100ms"]).await).len(), 150);
    assert_eq!(
        number(&server, "SELECT COUNT(*) FROM sys.conversation_endpoints WHERE state = 'ER'").await,
        0
    );
}

#[tokio::test]
async fn receive_reads_the_whole_backlog_when_answers_take_longer_than_it_waits() {
    let server = AtServer::start(SHOP).await;
    for _ in 0..3 {
        backlog(&server, 2).await;
    }
    let receives = Trigger::request().containing("RECEIVE").always();
    server.emulator().faults().plan(receives, Fault::DelayAnswer(Duration::from_millis(400)));
    assert_eq!(texts(&server.run(&["receive", "dbo.OrderQueue", "--wait=1ms"]).await).len(), 6);
}

/// Runs `request`, and answers it by these statements, which have the target's handle in `@h`.
async fn request_answered_by(server: &AtServer, statements: &str) -> Ended {
    let answer = format!(
        "DECLARE @h uniqueidentifier; BEGIN TRANSACTION;
         WAITFOR (RECEIVE TOP (1) @h = conversation_handle FROM dbo.OrderQueue), TIMEOUT 30000; {statements} COMMIT;"
    );
    let request = [&["request"], &TO_ORDERS[..], &["question"]].concat();
    tokio::join!(server.run(&request), server.batch(&answer)).0
}

#[tokio::test]
async fn request_keeps_further_replies_and_finds_a_reply_that_an_error_has_overtaken() {
    let server = AtServer::start(SHOP).await;
    let reply = |text: &str| format!("SEND ON CONVERSATION @h MESSAGE TYPE [//shop/done] (N'{text}');");
    let ended = request_answered_by(&server, &(reply("one") + &reply("two"))).await;
    assert_eq!(texts(&ended), ["one"]);
    assert!(ended.err.contains("further replies stay on the queue"), "{ended:?}");
    assert_eq!(texts(&server.run(&["receive", "dbo.WebQueue", "--wait=100ms"]).await), ["two"]);
    let failed = reply("three") + "END CONVERSATION @h WITH ERROR = 7 DESCRIPTION = 'afterwards';";
    assert_eq!(texts(&request_answered_by(&server, &failed).await), ["three"]);
}
