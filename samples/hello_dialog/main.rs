//! One dialog from start to finish: the initiator sends a greeting, the target replies, and both sides end it.
//!
//! The order of ending matters. The target ends first, after it has replied. The initiator ends when it receives the
//! EndDialog message. That way an error always has a receiver, and no conversation stays open on the server.
//!
//! `cargo run --example hello_dialog [-- CONNECTION_STRING]`

#![expect(clippy::print_stdout, reason = "a sample says what it does")]

#[path = "../common/mod.rs"]
mod common;

use std::error::Error;

use ssbroker::client::workers::Ending;
use ssbroker::{Body, MessageKind};

use common::Server;

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let server = Server::from_arguments().await?;
    let broker = server.prepare(include_str!("objects.sql")).await?;

    // The initiator begins a dialog and sends the first message.
    let dialog =
        broker.dialog("//hello/initiator", "//hello/target").contract("//hello/contract").begin().await?;
    dialog.send("//hello/greeting", Body::utf8("hello, target")).await?;

    // The target receives it, answers and ends, all in one transaction.
    let mut receiver = broker.receive("dbo.HelloTargetQueue").open().await?;
    let mut batch = receiver.next().await?;
    for message in batch.take_messages() {
        println!("the target received: {}", message.body.to_text()?);
        batch
            .send(message.conversation, &"//hello/answer".try_into()?, Body::utf8("hello, initiator"))
            .await?;
        // `end` deletes the conversation's unread messages. It is safe here because the greeting is the only message
        // that the initiator sends. If more can follow, use `end_if_finished` or a worker.
        #[allow(clippy::disallowed_methods, reason = "see the comment above")]
        batch.end(message.conversation).await?;
    }
    batch.commit().await?;

    // The initiator receives the reply and the EndDialog message, and ends its own side.
    let mut receiver = broker.receive("dbo.HelloInitiatorQueue").open().await?;
    let mut is_open = true;
    while is_open {
        let mut batch = receiver.next().await?;
        for message in batch.take_messages() {
            match &message.kind {
                MessageKind::User => println!("the initiator received: {}", message.body.to_text()?),
                MessageKind::EndDialog => {
                    println!("the target has ended");
                    let ending = batch.end_if_finished(message.conversation).await?;
                    if ending != Ending::Ended {
                        return Err(format!("the dialog cannot be ended yet: {ending:?}").into());
                    }
                    is_open = false;
                }
                other => return Err(format!("the dialog failed: {other:?}").into()),
            }
        }
        batch.commit().await?;
    }
    println!("the dialog is over");
    Ok(())
}
