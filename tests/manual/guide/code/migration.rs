//! The Rust blocks of "Migrating from Microsoft's External Activator".

pub(crate) mod order_worker {
    // src/bin/order-worker.rs
    use ssbroker::{Delivery, HandlerResult, Launch};

    async fn handle(delivery: Delivery) -> HandlerResult {
        println!("handling {}", delivery.message().body.to_text()?);
        // The sender begins a dialog for each message, and waits for the target to end it.
        delivery.end().await
    }

    #[tokio::main]
    pub(crate) async fn main() -> ssbroker::Result<()> {
        tracing_subscriber::fmt().with_env_filter("ssbroker=warn").with_ansi(false).without_time().init();
        Launch::connect().await?.worker(handle).run_forever().await?;
        Ok(())
    }
}
