//! A worker that the activator launches. It stores invoices, and exits when their queue is empty.

use std::process::ExitCode;
use std::time::Duration;

use ssbroker::{Delivery, HandlerError, HandlerResult, Launch, StopReason};

async fn store_invoice(delivery: Delivery) -> HandlerResult {
    let Ok(number) = delivery.message().body.to_text()?.parse::<i32>() else {
        // The message becomes a dead letter. Any other error would be retried first.
        return Err(HandlerError::refuse("the body is not an invoice number"));
    };
    if number < 1 {
        return delivery.end_with_error(400, "invoice numbers begin at 1").await;
    }

    tokio::time::sleep(Duration::from_millis(500)).await; // Your own work goes here.
    delivery.execute("INSERT INTO dbo.Invoices (number) VALUES (@P1)", &[number.into()]).await?;
    tracing::info!("handled invoice {number}");
    Ok(())
}

async fn run() -> ssbroker::Result<StopReason> {
    Launch::connect().await?.worker(store_invoice).run_forever().await
}

#[tokio::main]
pub(crate) async fn main() -> ExitCode {
    // The activator puts the time before each line.
    let log = tracing_subscriber::fmt().with_writer(std::io::stderr).with_ansi(false).without_time();
    log.with_env_filter("info,ssbroker=warn,tiberius=off").init();

    match run().await {
        Ok(_) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!(error = &error as &dyn std::error::Error, "the worker has failed");
            ExitCode::FAILURE
        }
    }
}
