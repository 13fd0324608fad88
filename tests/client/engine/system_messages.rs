//! A handled system message disproves an outage only if nothing but its own kind has failed.

use std::time::Duration;

use ssbroker::client::ErrorBody;
use ssbroker::{Delivery, HandlerResult};
use tokio::time::sleep;

use super::shop_without_poison_handling;

/// Sends each word on its own dialog: a request that fails, an EndDialog, or an Error with that description.
/// Returns how often the worker has paused, and whether it is still paused.
async fn pauses_after(words: &str) -> (u64, bool) {
    let shop = shop_without_poison_handling().await;
    let mut dialogs = Vec::new();
    for word in words.split_whitespace() {
        dialogs.push((word, shop.begin_with(&["opening"]).await));
        shop.take(&shop.target_queue).await;
    }

    let fail = async |_: Delivery| -> HandlerResult { Err("the warehouse is down".into()) };
    let on_error = async |_: Delivery, error: ErrorBody| -> HandlerResult {
        if error.description == "good" { Ok(()) } else { Err("it cannot be stored".into()) }
    };
    let worker = shop.broker.worker(shop.queue(), fail).on_error(on_error);
    let handle = worker.handle();
    let sending = async {
        for (word, dialog) in dialogs {
            match word {
                "request" => dialog.send(&*shop.request, "order").await.unwrap(),
                "end" => dialog.end().await.unwrap(),
                _ => dialog.end_with_error(7, word).await.unwrap(),
            }
            sleep(Duration::from_secs(2)).await;
        }
    };
    tokio::spawn(worker.run_forever());
    sending.await;

    let pauses = (handle.stats().outages, handle.health().is_paused);
    handle.stop();
    pauses
}

#[tokio::test(start_paused = true)]
async fn a_handled_error_message_breaks_a_row_of_failed_ones_and_ends_their_pause() {
    assert_eq!(pauses_after("bad bad bad good bad bad bad").await, (0, false));
    assert_eq!(pauses_after("bad bad bad bad bad good").await, (1, false));
}

#[tokio::test(start_paused = true)]
async fn a_system_message_says_nothing_about_the_failures_of_another_kind() {
    assert_eq!(pauses_after("bad bad bad end bad bad end").await, (1, true));
    assert_eq!(pauses_after("request request bad good request bad good").await, (1, true));
}
