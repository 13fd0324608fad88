//! `receive` and the program that reads its output: messages that were not read stay on the queue.

use std::io::Read;
use std::os::fd::OwnedFd;
use std::process::Stdio;

use super::at_server::AtServer;
use super::messages::SHOP;

async fn with_messages(count: usize, length: usize) -> AtServer {
    let server = AtServer::start(SHOP).await;
    let body = "x".repeat(length);
    let lines: String = (0..count)
        .map(|number| format!("{{\"type\":\"//shop/new\",\"body\":{{\"text\":\"{number} {body}\",\"encoding\":\"utf-8\"}}}}\n"))
        .collect();
    let sent = server
        .run_with(
            &["send", "--lines", "--share-dialog", "//shop/web", "//shop/orders", "--contract=//shop/order"],
            lines.as_bytes(),
        )
        .await;
    assert_eq!(sent.code, Some(0), "{sent:?}");
    server
}

async fn left(server: &AtServer) -> usize {
    server
        .owner
        .peek("dbo.OrderQueue".parse::<ssbroker::client::QueueName>().unwrap(), None, 1_000)
        .await
        .unwrap()
        .len()
}

/// Reads `lines` lines, then closes the pipe with any unread output still in it.
async fn read_some(server: &AtServer, lines: usize) -> Option<i32> {
    let (reader, writer) = std::io::pipe().unwrap();
    let mut command = server.command(&["receive", "dbo.OrderQueue"]);
    let mut child = command.stdout(Stdio::from(OwnedFd::from(writer))).spawn().unwrap();
    drop(command);
    tokio::task::spawn_blocking(move || {
        let mut reader = reader;
        for _ in 0..lines {
            // Read byte by byte, so that buffering consumes nothing extra.
            while {
                let mut byte = [0];
                reader.read_exact(&mut byte).unwrap();
                byte[0] != b'\n'
            } {}
        }
    })
    .await
    .unwrap();
    child.wait().await.unwrap().code()
}

#[tokio::test]
async fn a_reader_that_leaves_costs_no_message() {
    for (lines, length) in [(0, 10), (1, 10), (7, 10), (3, 100_000)] {
        let server = with_messages(20, length).await;
        assert_eq!(read_some(&server, lines).await, Some(0));
        assert_eq!(left(&server).await, 20 - lines, "{lines} lines of {length}");
    }
}
