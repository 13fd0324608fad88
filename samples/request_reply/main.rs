//! Request and reply: several callers ask a service for prices and wait, each for its own reply.
//!
//! Shows JSON bodies, progress messages, an error from the target, and a timeout with its late reply. It also stores
//! requests in a table, so that a restarted program can resume those whose replies it has not used yet.
//!
//! `cargo run --example request_reply [-- CONNECTION_STRING]`

#![expect(clippy::print_stdout, reason = "a sample says what it does")]

#[path = "../common/mod.rs"]
mod common;

use std::error::Error;
use std::time::Duration;

use serde_json::{Value, json};
use ssbroker::client::{DiscardReplies, Requester, Wait};
use ssbroker::{Body, Delivery, HandlerResult, Request};

use common::Server;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let server = Server::from_arguments().await?;
    let broker = server.prepare(include_str!("objects.sql")).await?;
    broker.install().await?.into_result()?;
    let service = tokio::spawn(broker.worker("dbo.QuoteServiceQueue", quote).run_forever());

    // One requester for the whole program; any number of callers share its reply queue.
    let requester = broker.requester("//quote/client", DiscardReplies).remember_as("quotes").open().await?;
    let (teapot, cup) = tokio::join!(ask(&requester, "teapot"), ask(&requester, "cup"));
    for reply in [teapot?, cup?] {
        println!("price: {}", reply.json::<Value>()?["price"]);
        reply.settle().await?;
    }

    let refused = ask(&requester, "unicorn").await.expect_err("nobody sells unicorns");
    println!("refused: {refused}");

    // This reply is late: it goes to the recovery handler, which discards it.
    let late = ask(&requester, "palace").timeout(Duration::from_millis(20)).await;
    println!("late: {}", late.expect_err("a palace takes a second"));

    // Simulate an exit with a request still open. A requester with the same name then finds and finishes it.
    drop(ask(&requester, "saucer").note("for the shop window").post().await?);
    drop(requester);
    let requester = broker.requester("//quote/client", DiscardReplies).remember_as("quotes").open().await?;
    for request in requester.unfinished().await? {
        let note = request.note.unwrap_or_default();
        let reply = requester.attach(request.conversation, final_price(Wait::default()))?.reply().await?;
        println!("taken up again {note}: {}", reply.json::<Value>()?["price"]);
        reply.settle().await?;
    }
    service.abort();
    Ok(())
}

fn ask(requester: &Requester, item: &str) -> Request {
    let request = requester.request("//quote/service", "//quote/ask", Body::utf8(item));
    request.contract("//quote/contract").until(|message_type, _| message_type == "//quote/price")
}

/// Waits for the price, skipping progress messages, which have another type.
fn final_price(wait: Wait) -> Wait {
    wait.until(|message_type, _| message_type == "//quote/price")
}

/// The service sends a progress message and the price, and then ends the dialog.
async fn quote(delivery: Delivery) -> HandlerResult {
    let item = delivery.message().body.to_text()?;
    if item == "unicorn" {
        return delivery.end_with_error(404, "there are no unicorns").await;
    }
    delivery.reply("//quote/progress", Body::utf8("calculating")).await?;
    if item == "palace" {
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    let price = Body::json(&json!({ "item": item, "price": item.len() * 7 }))?;
    delivery.reply("//quote/price", price).await?;
    delivery.end().await
}
