//! The Rust blocks of "Launching a program".

pub(crate) mod packer {
    // src/bin/packer.rs
    use std::time::Duration;

    use ssbroker::{Delivery, HandlerResult, Launch};

    async fn pack(delivery: Delivery) -> HandlerResult {
        let item = delivery.message().body.to_text()?;
        tokio::time::sleep(Duration::from_millis(500)).await; // Your own work goes here.
        delivery.execute("INSERT INTO dbo.Shipments (item) VALUES (@P1)", &[item.into()]).await?;
        Ok(())
    }

    #[tokio::main]
    pub(crate) async fn main() -> ssbroker::Result<()> {
        tracing_subscriber::fmt().with_env_filter("ssbroker=warn").with_ansi(false).without_time().init();
        let launch = Launch::connect().await?;
        launch.worker(pack).handler_timeout(Duration::from_secs(20)).run_forever().await?;
        Ok(())
    }
}
