//! The Rust blocks of the README.

pub(crate) mod sender {
    // src/bin/sender.rs
    #[tokio::main]
    pub(crate) async fn main() -> Result<(), Box<dyn std::error::Error>> {
        let connection = std::env::var("SSBROKER_CONNECTION").map_err(|_| "set SSBROKER_CONNECTION")?;
        let broker = ssbroker::Broker::connect(&connection).await?;
        let orders = broker.sender("//orders/client", "//orders/service");

        let mut tx = broker.begin().await?;
        tx.execute("INSERT INTO dbo.Orders (item) VALUES (@P1)", &["teapot".into()]).await?;
        tx.send(&orders, "DEFAULT", "teapot").await?;
        tx.commit().await?;

        broker.close().await?; // returns an error if the message has not reached its queue
        Ok(())
    }
}

pub(crate) mod worker {
    // src/bin/worker.rs
    use ssbroker::{Delivery, HandlerResult, Launch};

    async fn ship(delivery: Delivery) -> HandlerResult {
        let item = delivery.message().body.to_text()?;
        // This row commits together with the removal of the message.
        delivery.execute("INSERT INTO dbo.Shipments (item) VALUES (@P1)", &[item.into()]).await?;
        Ok(())
    }

    #[tokio::main]
    pub(crate) async fn main() -> ssbroker::Result<()> {
        tracing_subscriber::fmt().with_env_filter("ssbroker=warn").with_ansi(false).without_time().init();
        Launch::connect().await?.worker(ship).run_forever().await?;
        Ok(())
    }
}
