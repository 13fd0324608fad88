//! The Rust blocks of "Workers".

pub(crate) mod service {
    // src/bin/service.rs
    use ssbroker::{Broker, Delivery, HandlerResult, Table};

    pub(crate) async fn ship(delivery: Delivery) -> HandlerResult {
        let item = delivery.message().body.to_text()?;
        delivery.execute("INSERT INTO dbo.Shipments (item) VALUES (@P1)", &[item.as_str().into()]).await?;
        println!("shipping {item}");
        Ok(())
    }

    #[tokio::main]
    pub(crate) async fn main() -> Result<(), Box<dyn std::error::Error>> {
        tracing_subscriber::fmt().with_env_filter("ssbroker=warn").init();
        let connection = std::env::var("SSBROKER_CONNECTION").map_err(|_| "set SSBROKER_CONNECTION")?;
        let broker = Broker::connect(&connection).await?;
        broker.ensure_tables(&[Table::DeadLetters]).await?.into_result()?;

        let worker = broker.worker("dbo.orders_queue", ship);
        worker.run_until(tokio::signal::ctrl_c()).await?;
        Ok(())
    }
}

pub(crate) mod json {
    use ssbroker::{Broker, Delivery, Handler, HandlerError, HandlerResult, Worker, with_json_and_state};

    #[derive(serde::Deserialize)]
    struct Order {
        item: String,
        quantity: u32,
    }

    async fn ship_order(delivery: Delivery, order: Order, limit: u32) -> HandlerResult {
        if order.quantity > limit {
            return Err(HandlerError::refuse("the order is too large"));
        }

        let item = format!("{} x {}", order.quantity, order.item);
        delivery.execute("INSERT INTO dbo.Shipments (item) VALUES (@P1)", &[item.into()]).await?;
        Ok(())
    }

    pub(crate) fn with_typed_orders(broker: &Broker, limit: u32) -> Worker<impl Handler> {
        broker.worker("dbo.orders_queue", with_json_and_state(limit, ship_order))
    }
}

pub(crate) mod replies {
    use ssbroker::{Broker, Delivery, Handler, HandlerResult, Result, Worker};

    async fn confirm(delivery: Delivery) -> HandlerResult {
        let item = delivery.message().body.to_text()?;
        delivery.reply("DEFAULT", format!("the {item} is yours")).await
    }

    pub(crate) fn confirming(broker: &Broker) -> Worker<impl Handler> {
        broker.worker("dbo.orders_queue", confirm)
    }

    pub(crate) async fn ask_for_teapot(broker: &Broker) -> Result<String> {
        let reply = broker.request("//orders/client", "//orders/service", "DEFAULT", "teapot").await?;
        reply.body.to_text()
    }
}

pub(crate) mod types {
    use ssbroker::{Broker, Delivery, Handler, HandlerResult, Result, Worker};

    async fn cancel(delivery: Delivery) -> HandlerResult {
        let item = delivery.message().body.to_text()?;
        delivery.execute("DELETE FROM dbo.Shipments WHERE item = @P1", &[item.into()]).await?;
        Ok(())
    }

    pub(crate) fn with_cancellations<H: Handler>(broker: &Broker, ship: H) -> Result<Worker<H>> {
        broker.worker("dbo.orders_queue", ship).on("//orders/cancel", cancel)
    }

    pub(crate) async fn order_and_cancel(broker: &Broker) -> Result<()> {
        let orders = broker.sender("//orders/client", "//orders/service").contract("//orders/contract");
        orders.key("customer 7").send("DEFAULT", "vase").await?;
        orders.key("customer 7").send("//orders/cancel", "vase").await
    }
}

pub(crate) mod time_limits {
    use std::time::Duration;

    use ssbroker::{Broker, Handler, Worker};

    pub(crate) fn with_time_limits<H: Handler>(broker: &Broker, ship: H) -> Worker<H> {
        broker
            .worker("dbo.orders_queue", ship)
            .handler_timeout(Duration::from_secs(20))
            .statement_timeout(Duration::from_secs(10))
    }
}

pub(crate) mod attempts {
    use std::time::Duration;

    use ssbroker::client::dead_letters::PoisonPolicy;
    use ssbroker::{Broker, Handler, Worker};

    pub(crate) fn with_patience<H: Handler>(broker: &Broker, ship: H) -> Worker<H> {
        // Three attempts, 30 seconds apart. A crash counts as an attempt.
        let policy = PoisonPolicy::default().with_retry_delay(Duration::from_secs(30)).with_ledger();
        broker.worker("dbo.orders_queue", ship).poison(policy)
    }
}

pub(crate) mod duplicates {
    use std::time::Duration;

    use ssbroker::{Broker, Handler, Worker};

    pub(crate) fn without_duplicates<H: Handler>(broker: &Broker, ship: H) -> Worker<H> {
        broker.worker("dbo.orders_queue", ship).skip_repeated(Duration::from_secs(24 * 3600))
    }
}

pub(crate) mod deferred {
    use ssbroker::{Broker, Delivery, Handler, HandlerResult, Worker};

    async fn ship_deferred(delivery: Delivery) -> HandlerResult {
        let item = delivery.message().body.to_text()?;
        delivery.execute_deferred("INSERT INTO dbo.Shipments (item) VALUES (@P1)", &[item.into()]).await
    }

    pub(crate) fn in_batches(broker: &Broker) -> Worker<impl Handler> {
        broker.worker("dbo.orders_queue", ship_deferred).max_messages(100)
    }
}

pub(crate) mod long_work {
    use ssbroker::client::workers::{LongHandler, LongWorker, WorkItem};
    use ssbroker::{Broker, DeliveryRef, HandlerResult};

    pub(crate) struct Engraver;

    impl LongHandler for Engraver {
        type Output = String;

        // This runs at least once, without a transaction, and may take hours.
        async fn work(&self, item: &WorkItem) -> HandlerResult<String> {
            Ok(format!("engraved {}", item.message().body.to_text()?))
        }

        // This short transaction takes effect exactly once.
        async fn complete(&self, item: String, delivery: &mut DeliveryRef<'_>) -> HandlerResult {
            delivery.execute("INSERT INTO dbo.Shipments (item) VALUES (@P1)", &[item.into()]).await?;
            Ok(())
        }
    }

    pub(crate) fn engraving(broker: &Broker) -> LongWorker<Engraver> {
        broker.long_worker("dbo.orders_queue", Engraver).tasks(4)
    }
}

pub(crate) mod stopping {
    use std::time::Duration;

    use ssbroker::{Broker, Handler};

    #[cfg(unix)]
    pub(crate) async fn serve(broker: Broker, ship: impl Handler) -> Result<(), Box<dyn std::error::Error>> {
        use tokio::signal::unix::{SignalKind, signal};

        let mut sigterm = signal(SignalKind::terminate())?;
        let worker = broker.worker("dbo.orders_queue", ship).shutdown_budget(Duration::from_secs(15));
        let stopped = worker.run_until(sigterm.recv()).await;

        // Also stop everything else that sends, such as your web server, before this call.
        broker.close().await?;
        stopped?;
        Ok(())
    }
}

pub(crate) mod health {
    use ssbroker::client::workers::WorkerHandle;

    pub(crate) fn readiness_status(handle: &WorkerHandle) -> u16 {
        if handle.health().can_receive() { 200 } else { 503 }
    }

    pub(crate) fn needs_attention(handle: &WorkerHandle) -> bool {
        let health = handle.health();
        health.is_paused || health.has_hanging_handler
    }
}
