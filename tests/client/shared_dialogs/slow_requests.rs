//! A shared request without a response holds up only its own dialogs.

use std::time::Duration;

use futures_util::future::join_all;
use tokio::time::{sleep, timeout};

use super::Shop;

#[tokio::test(start_paused = true)]
async fn other_dialogs_go_on_and_the_slow_one_keeps_its_order() {
    // The others arrive before the request counts as slow, or after that.
    for delay in [50, 1000] {
        let shop = Shop::start(&[]).await;
        let orders = shop.replica().await.sender("web", "orders");
        join_all((0..100).map(async |key| orders.key(key).send("DEFAULT", "first").await.unwrap())).await;
        // The first call goes alone, and the next two share a request.
        shop.run("EXEC sp_emulator_fault 'no-response,containing=SEND ON,nth=2,times=1'").await;
        let customer = orders.key(7);
        let slow =
            tokio::spawn(async move { join_all((0..3).map(|_| customer.send("DEFAULT", "slow"))).await });
        sleep(Duration::from_millis(delay)).await;
        let customer = orders.key(7);
        let behind = tokio::spawn(async move { customer.send("DEFAULT", "behind").await });
        for at_once in [1, 40, 1] {
            let others = join_all((0..at_once).map(async |_| orders.send("DEFAULT", "other").await.unwrap()));
            timeout(Duration::from_secs(1), others).await.unwrap();
        }
        assert!(!slow.is_finished() && !behind.is_finished());
        assert_eq!(shop.queued("dbo.Orders").await.iter().filter(|body| *body == "other").count(), 42);
    }
}
