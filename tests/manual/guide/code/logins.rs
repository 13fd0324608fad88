//! The Rust blocks of "A login for each program".

pub(crate) mod booking {
    // src/bin/booking.rs
    use ssbroker::Broker;

    #[tokio::main]
    pub(crate) async fn main() -> Result<(), Box<dyn std::error::Error>> {
        let broker = Broker::connect(&std::env::var("SSBROKER_CONNECTION")?).await?;
        let parcels = broker.sender("//parcels/client", "//parcels/service");

        for (id, customer) in [(1_i32, "ann"), (2, "bob"), (3, "ann")] {
            let mut tx = broker.begin().await?;
            tx.execute("INSERT INTO dbo.Parcels (id) VALUES (@P1)", &[id.into()]).await?;
            tx.send(&parcels.key(customer), "DEFAULT", id.to_string()).await?;
            tx.commit().await?;
        }

        broker.close().await?;
        Ok(())
    }
}

pub(crate) mod labeller {
    // src/bin/labeller.rs
    use ssbroker::{Delivery, HandlerResult, Launch};

    async fn label(delivery: Delivery) -> HandlerResult {
        let id: i32 = delivery.message().body.to_text()?.parse()?;
        // The row and the reply commit together with the removal of the message.
        delivery.execute("INSERT INTO dbo.Labels (parcel) VALUES (@P1)", &[id.into()]).await?;
        delivery.reply("DEFAULT", id.to_string()).await
    }

    #[tokio::main]
    pub(crate) async fn main() -> ssbroker::Result<()> {
        tracing_subscriber::fmt().with_env_filter("ssbroker=warn").with_ansi(false).without_time().init();
        Launch::connect().await?.worker(label).run_forever().await?;
        Ok(())
    }
}

pub(crate) mod tracker {
    // src/bin/tracker.rs
    use std::time::Duration;

    use ssbroker::{Broker, Delivery, HandlerResult};

    async fn track(delivery: Delivery) -> HandlerResult {
        let id: i32 = delivery.message().body.to_text()?.parse()?;
        delivery.execute("UPDATE dbo.Parcels SET is_labelled = 1 WHERE id = @P1", &[id.into()]).await?;
        println!("parcel {id} has its label");
        Ok(())
    }

    #[tokio::main]
    pub(crate) async fn main() -> Result<(), Box<dyn std::error::Error>> {
        tracing_subscriber::fmt().with_env_filter("ssbroker=warn").with_ansi(false).init();
        let broker = Broker::connect(&std::env::var("SSBROKER_CONNECTION")?).await?;
        let replies = broker.worker("dbo.parcels_replies", track);
        replies.drain_then_exit(Duration::from_secs(2)).run_forever().await?;
        Ok(())
    }
}

pub(crate) mod forwarder {
    // src/bin/labeller.rs
    use ssbroker::{Delivery, HandlerResult, Launch, Sender, with_state};

    async fn label(delivery: Delivery, invoices: Sender) -> HandlerResult {
        let id: i32 = delivery.message().body.to_text()?.parse()?;
        delivery.execute("INSERT INTO dbo.Labels (parcel) VALUES (@P1)", &[id.into()]).await?;
        delivery.send_to(&invoices, "DEFAULT", id.to_string()).await?;
        delivery.reply("DEFAULT", id.to_string()).await
    }

    #[tokio::main]
    pub(crate) async fn main() -> ssbroker::Result<()> {
        tracing_subscriber::fmt().with_env_filter("ssbroker=warn").with_ansi(false).without_time().init();
        let launch = Launch::connect().await?;
        let invoices = launch.broker().sender("//invoices/client", "//invoices/service");
        launch.worker(with_state(invoices, label)).run_forever().await?;
        Ok(())
    }
}
