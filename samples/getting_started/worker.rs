//! The launched worker of the manual's page "Getting started". It needs the objects of that page.

#![expect(clippy::print_stdout, reason = "a sample says what it does")]

// src/bin/worker.rs
use ssbroker::{Delivery, HandlerError, HandlerResult, Launch};

async fn ship(delivery: Delivery) -> HandlerResult {
    let item = delivery.message().body.to_text()?;
    if item == "unicorn" {
        return Err(HandlerError::refuse("we do not sell unicorns"));
    }

    // This row commits together with the removal of the message.
    delivery.execute("INSERT INTO dbo.Shipments (item) VALUES (@P1)", &[item.as_str().into()]).await?;
    println!("shipping {item}");
    Ok(())
}

#[tokio::main]
async fn main() -> ssbroker::Result<()> {
    tracing_subscriber::fmt().with_env_filter("ssbroker=warn").with_ansi(false).without_time().init();
    Launch::connect().await?.worker(ship).run_forever().await?;
    Ok(())
}
