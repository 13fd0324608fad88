//! A worker that the activator launches. It stores invoices, and exits when their queue is empty.

use std::env;
use std::error::Error;
use std::process::ExitCode;
use std::time::Duration;

use ssbroker::client::dead_letters::PoisonPolicy;
use ssbroker::{Broker, BrokerOptions, Delivery, HandlerError, HandlerResult, QueueName, StopReason};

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

async fn run() -> Result<StopReason, Box<dyn Error>> {
    // This is how the activator asks its handlers to exit.
    #[cfg(unix)]
    let mut stop = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
    #[cfg(windows)]
    let mut stop = tokio::signal::windows::ctrl_break()?;

    let variable = |name: &str| env::var(name).map_err(|_| format!("the variable {name} is not set"));
    let options = BrokerOptions::from_connection_string(&variable("SSBROKER_CONNECTION")?)?;
    let broker = Broker::with_options(options.with_database(variable("SSBROKER_DATABASE")?)).await?;
    let queue = QueueName::in_schema(variable("SSBROKER_SCHEMA")?, variable("SSBROKER_QUEUE")?)?;

    let worker = broker
        .worker(queue, store_invoice)
        .poison(PoisonPolicy::default()) // Refuses to start without the dead-letter table.
        .shutdown_budget(Duration::from_secs(20)) // The activator kills after 30 seconds.
        .drain_then_exit(Duration::from_secs(2));
    Ok(worker.run_until(stop.recv()).await?)
}

#[tokio::main]
pub(crate) async fn main() -> ExitCode {
    tracing_subscriber::fmt().with_writer(std::io::stderr).with_ansi(false).init();
    match run().await {
        Ok(_) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!(error, "the worker has failed");
            ExitCode::FAILURE
        }
    }
}
