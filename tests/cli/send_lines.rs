//! `send --lines`: files are validated first, pipes report how far they came, and printed lines are sent unchanged.

use std::process::Stdio;

use ssbroker::client::{Body, Envelope, OutgoingMessage};
use tokio::io::AsyncWriteExt;

use super::at_server::AtServer;
use super::messages::SHOP;
use super::text_files::{queued, saved_forms};
use crate::support::{Ended, until_number, within};

const QUEUED: &str = "SELECT COUNT(*) FROM dbo.OrderQueue";
const SEND: [&str; 7] = [
    "send",
    "//shop/web",
    "//shop/orders",
    "--contract=//shop/order",
    "--type=//shop/new",
    "--lines",
    "--share-dialog",
];

fn send_with<'a>(more: &[&'a str]) -> Vec<&'a str> {
    [&SEND[..], more].concat()
}

#[tokio::test]
async fn lines_are_read_in_every_saved_form_and_sent_in_the_named_encoding() {
    let server = AtServer::start(SHOP).await;
    let lines = "\n{\"body\":\"Zoë\"}\n \n{\"body\":{\"id\": 7}}\n\n";
    for bytes in saved_forms(lines) {
        let sent = server.run_with(&send_with(&["--encoding=utf-8"]), &bytes).await;
        assert_eq!(sent.code, Some(0), "{sent:?}");
        assert_eq!(queued(&server).await, ["Zoë".as_bytes(), b"{\"id\": 7}"]);
    }
    server.run_with(&send_with(&["--code-page=1252"]), b"{\"body\":\"\x80\"}").await;
    assert_eq!(queued(&server).await, [[0xac, 0x20]]);
}

#[tokio::test]
async fn an_invalid_line_in_a_file_sends_nothing() {
    let server = AtServer::start(SHOP).await;
    let file = tempfile::NamedTempFile::new().unwrap();
    let valid = "{\"body\":\"a\"}\n".repeat(150);
    let named = send_with(&["--file", file.path().to_str().unwrap()]);
    std::fs::write(&file, format!("{valid}{{\"item\":\"teapot\"}}\n")).unwrap();
    let redirected = server.command(&SEND).stdin(file.reopen().unwrap()).output().await.unwrap().into();
    for ended in [server.run(&named).await, redirected] {
        assert_eq!(ended.code, Some(2));
        assert!(
            ended.err.contains("nothing was sent: line 151 is not a valid message: unknown key \"item\""),
            "{ended:?}"
        );
    }
    assert_eq!(queued(&server).await.len(), 0);
    std::fs::write(&file, valid).unwrap();
    assert!(server.command(&SEND).stdin(file.reopen().unwrap()).output().await.unwrap().status.success());
    assert_eq!(queued(&server).await.len(), 150);
}

#[tokio::test]
async fn a_pipe_that_fails_reports_the_line_the_count_and_the_conversation() {
    let server = AtServer::start(SHOP).await;
    let valid = "{\"body\":\"a\"}\n\n".repeat(120);
    for (invalid, reason) in [
        (&b"{\"body\":\"\xe9\"}\n"[..], "--code-page"),
        (b"{\"body\":\"cut", "invalid JSON"),
        (&[b' '; 2000], "line 241 is larger than 1KiB; raise the limit with --max-input"),
    ] {
        let ended =
            server.run_with(&send_with(&["--max-input=1KiB"]), &[valid.as_bytes(), invalid].concat()).await;
        let printed: serde_json::Value = serde_json::from_str(&ended.out).unwrap();
        let conversation = printed["conversation"].as_str().unwrap();
        let progress =
            format!("stopped at line 241 after 120 messages were sent on conversation {conversation}");
        assert!(ended.err.contains(&progress) && ended.err.contains(reason), "{ended:?}");
        assert_eq!((ended.code, queued(&server).await.len()), (Some(2), 120));
    }
}

#[cfg(unix)]
#[tokio::test]
async fn an_interrupted_pipe_reports_how_far_it_came() {
    use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};

    use crate::support::signals::{self, Signal, heed};

    let server = AtServer::start(SHOP).await;
    let mut command = server.command(&SEND);
    heed(command.as_std_mut(), Signal::SIGINT);
    let mut child = command.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut stdin = child.stdin.take().unwrap();
    stdin.write_all(("{}\n".repeat(99) + "{\"type\":\"//none\"}\n").as_bytes()).await.unwrap();
    // The rejection of line 100 shows that the first transaction is over.
    let (mut stderr, mut errors) = (BufReader::new(child.stderr.take().unwrap()), String::new());
    while !errors.contains("line 100 is not sent") {
        assert_ne!(stderr.read_line(&mut errors).await.unwrap(), 0, "{errors}");
    }
    signals::send(child.id().unwrap(), Signal::SIGINT);
    stderr.read_to_string(&mut errors).await.unwrap();
    assert_eq!(child.wait().await.unwrap().code(), Some(5));
    assert!(errors.contains("stopped at line 101 after 99 messages were sent on conversation"), "{errors}");
}

#[cfg(unix)]
#[tokio::test]
async fn at_a_signal_a_line_without_its_line_break_is_sent_or_reported() {
    use nix::sys::signal::{Signal, kill};
    use nix::unistd::Pid;

    let server = AtServer::start(SHOP).await;
    for (rest, sent, report) in [
        (r#"{"body":"b"}"#, 2, "stopped at line 3 after 2 messages"),
        (r#"{"body":"b"#, 1, "interrupted: line 2 is not a valid message"),
    ] {
        let mut child = server.command(&SEND).stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut stdin = child.stdin.take().unwrap();
        stdin.write_all(format!("{{}}\n{rest}").as_bytes()).await.unwrap();
        until_number(&server.owner, QUEUED, |count| count == 1).await;

        kill(Pid::from_raw(child.id().unwrap().cast_signed()), Signal::SIGTERM).unwrap();
        let ended = Ended::from(within(child.wait_with_output()).await.unwrap());
        assert!(ended.code == Some(5) && ended.err.contains(report), "{ended:?}");
        assert_eq!(queued(&server).await.len(), sent);
    }
}

#[tokio::test]
async fn the_lines_of_peek_are_sent_byte_for_byte() {
    let server = AtServer::start(SHOP).await;
    let envelope = Envelope::new(Body::utf8("{\"city\":\"Köln\"}")).header("tag", "b").unwrap();
    let bodies = [
        Body::empty(),
        Body::utf8("Grüße\r\n"),
        Body::utf16("{\"text\":\"Привет\"}"),
        Body::bytes(*b"{\"city\": \"K\xf6ln\"}"),
        Body::bytes([0, 255, 1]),
        envelope.clone().into(),
        envelope.header("tag", "a").unwrap().header("raw", [0, 255]).unwrap().into(),
    ];
    let message = |body: &Body| OutgoingMessage::new("//shop/new".parse().unwrap(), body.clone());
    let dialog = server.owner.dialog("//shop/web", "//shop/orders").contract("//shop/order");
    dialog.begin_with(&bodies.iter().map(message).collect::<Vec<_>>()).await.unwrap();
    let peeked = server.run(&["peek", "dbo.OrderQueue", "--max=20"]).await;
    let original = queued(&server).await;
    assert_eq!(original.len(), bodies.len());
    let sent: Ended = server.run_with(&send_with(&["--encoding=utf-8"]), peeked.out.as_bytes()).await;
    assert_eq!(sent.code, Some(0), "{sent:?}");
    assert_eq!(queued(&server).await, original, "{}", peeked.out);
}

#[tokio::test]
async fn the_lines_of_an_open_pipe_are_sent_as_they_arrive_on_one_dialog() {
    let server = AtServer::start(SHOP).await;
    let mut command = server.command(&send_with(&["--encoding=utf-8"]));
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    let mut stdin = child.stdin.take().unwrap();
    for (text, expected) in [("{}\n", 1), ("{\"body\":\"a\"}\n\n{\"bo", 2), ("dy\":\"b\"}\n", 3)] {
        stdin.write_all(text.as_bytes()).await.unwrap();
        until_number(&server.owner, QUEUED, |count| count == expected).await;
    }

    drop(stdin);
    assert!(within(child.wait()).await.unwrap().success());
    until_number(&server.owner, &format!("{QUEUED} WHERE message_sequence_number = 2"), |count| count == 1)
        .await;
    assert_eq!(queued(&server).await, ["", "a", "b"].map(str::as_bytes));
}

#[cfg(unix)]
#[tokio::test]
#[ignore = "slow"]
async fn after_one_signal_each_line_is_sent_or_still_in_the_pipe_and_a_second_one_stops_at_once() {
    use std::io::Write;

    use nix::sys::signal::{Signal, kill};
    use nix::unistd::Pid;
    use tokio::io::{AsyncBufReadExt, AsyncReadExt, BufReader};

    const LINE: &str = "{\"body\":\"a\"}\n";
    const BLOCKED: &str = "SELECT COUNT(*) FROM sys.dm_exec_requests WHERE blocking_session_id > 0";

    for is_repeated in [false, true] {
        let server = AtServer::start(SHOP).await;
        let (reader, mut writer) = std::io::pipe().unwrap();
        let mut child =
            server.command(&SEND).stdin(reader.try_clone().unwrap()).stderr(Stdio::piped()).spawn().unwrap();
        let pid = Pid::from_raw(child.id().unwrap().cast_signed());
        writer.write_all(LINE.as_bytes()).unwrap();
        until_number(&server.owner, QUEUED, |count| count == 1).await;

        // The command reads 250 lines and a part of the next, but its dialog is locked.
        let mut lock = server.owner.begin().await.unwrap();
        let send = "DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM sys.conversation_endpoints WHERE is_initiator = 1);
            SEND ON CONVERSATION @h MESSAGE TYPE [//shop/new];";
        lock.execute(send, &[]).await.unwrap();
        let lines = LINE.repeat(300);
        let (early, late) = lines.as_bytes().split_at(250 * LINE.len() + 5);
        writer.write_all(early).unwrap();
        until_number(&server.owner, BLOCKED, |count| count == 1).await;

        kill(pid, Signal::SIGTERM).unwrap();
        let (mut stderr, mut errors) = (BufReader::new(child.stderr.take().unwrap()), String::new());
        while !errors.contains("a second signal") {
            assert_ne!(within(stderr.read_line(&mut errors)).await.unwrap(), 0, "{errors}");
        }
        writer.write_all(late).unwrap();
        if is_repeated {
            kill(pid, Signal::SIGTERM).unwrap();
        } else {
            lock.rollback().await.unwrap();
        }
        within(stderr.read_to_string(&mut errors)).await.unwrap();
        assert_eq!(child.wait().await.unwrap().code(), Some(5), "{errors}");

        if is_repeated {
            assert!(errors.contains("lines 2 to 101 may have been sent"), "{errors}");
        } else {
            drop(writer);
            assert!(errors.contains("stopped at line 253 after 252 messages"), "{errors}");
            assert_eq!(queued(&server).await.len(), 252);
            assert_eq!(std::io::read_to_string(reader).unwrap(), LINE.repeat(49));
        }
    }
}
