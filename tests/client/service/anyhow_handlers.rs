//! Handlers that return `anyhow::Result` have the same outcomes as handlers that return `HandlerResult`.

use std::time::Duration;

use anyhow::Context;
use ssbroker::testing::Decision;
use ssbroker::{Delivery, HandlerContext, HandlerError, try_handler, with_json, with_state};

use super::shop;

const MINUTE: Duration = Duration::from_secs(60);

async fn act(delivery: Delivery) -> anyhow::Result<()> {
    match delivery.message().body.to_text()?.as_str() {
        "reject" => Err(HandlerError::refuse("invalid").into()),
        "wait" => Err(anyhow::Error::from(HandlerError::retry_after(MINUTE, "busy"))).context("asking"),
        "sql" => Ok(delivery.execute("SELECT 1 / 0", &[]).await.map(drop).context("dividing")?),
        "json" => Ok(delivery.json::<()>()?),
        other => Ok(delivery.reply("reply", other.parse::<u8>().context("parsing")?.to_string()).await?),
    }
}

#[tokio::test(start_paused = true)]
async fn rejections_deferrals_and_context_survive_anyhow() {
    let shop = shop().await;
    let decide =
        async |body: &[u8]| shop.handle(try_handler(act), "orders", "order", body).await.unwrap().decision;
    assert_eq!(decide(b"7").await, Decision::Done);
    assert_eq!(decide(b"seven").await, Decision::Retry("parsing: invalid digit found in string".into()));
    assert_eq!(decide(b"reject").await, Decision::DeadLetter("the message is rejected: invalid".into()));
    assert_eq!(
        decide(b"wait").await,
        Decision::RetryAfter(MINUTE, "asking: the message is deferred: busy".into())
    );
    assert!(
        matches!(decide(b"sql").await, Decision::Retry(it) if it.starts_with("dividing: ") && it.contains("8134"))
    );
    for unreadable in [&b"json"[..], &[0xff, 0, 1]] {
        assert!(matches!(decide(unreadable).await, Decision::DeadLetter(_)));
    }

    let calls_helper = |delivery: Delivery| async move { Ok(act(delivery).await?) };
    let decision = shop.handle(calls_helper, "orders", "order", "wait").await.unwrap().decision;
    assert!(matches!(decision, Decision::RetryAfter(MINUTE, _)), "{decision:?}");
}

#[tokio::test(start_paused = true)]
async fn the_adapters_nest_and_the_library_error_can_be_downcast() {
    async fn divide(delivery: Delivery, divisor: i32) -> anyhow::Result<()> {
        let error =
            anyhow::Error::from(delivery.execute("SELECT 1 / @P1", &[divisor.into()]).await.unwrap_err());
        assert_eq!(
            error.downcast_ref::<ssbroker::Error>().and_then(ssbroker::Error::server_number),
            Some(8134)
        );
        Ok(())
    }
    let shop = shop().await;
    assert_eq!(
        shop.handle(try_handler(with_state(0, divide)), "orders", "order", "").await.unwrap().decision,
        Decision::Done
    );
    let typed = async |body| {
        shop.handle(try_handler(with_json(divide)), "orders", "order", body).await.unwrap().decision
    };
    assert_eq!(typed("0").await, Decision::Done);
    assert!(matches!(typed("zero").await, Decision::DeadLetter(_)));
}
