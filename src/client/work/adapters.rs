//! Turns functions with other arguments or errors into handlers. The adapters can be nested.

use std::future::Future;
use std::pin::Pin;

use super::delivery::{Delivery, HandlerResult};
use crate::client::engine::HandlerError;

type Boxed<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Gives a handler a clone of `state` with each message.
///
/// # Examples
/// ```no_run
/// use ssbroker::{Delivery, HandlerResult, Sender, with_state};
///
/// async fn ship(delivery: Delivery, shipments: Sender) -> HandlerResult {
///     delivery.send_to(&shipments, "//shop/ship", delivery.message().body.clone()).await
/// }
///
/// # fn example(broker: ssbroker::Broker, shipments: Sender) {
/// let worker = broker.worker("dbo.OrderQueue", with_state(shipments, ship));
/// # }
/// ```
pub fn with_state<S, F, Fut>(state: S, handle: F) -> impl Fn(Delivery) -> Fut + Send + Sync + 'static
where
    S: Clone + Send + Sync + 'static,
    F: Fn(Delivery, S) -> Fut + Send + Sync + 'static,
{
    move |delivery| handle(delivery, state.clone())
}

/// Gives a handler the body as a value of its own type. A body that is not JSON is dead-lettered at once. So is JSON
/// that does not fit the type, except that a [job](crate::Worker::jobs) is retried, because a newer replica may
/// understand it. Feature `json`.
///
/// # Examples
/// ```no_run
/// use ssbroker::{Delivery, HandlerResult, with_json};
///
/// #[derive(serde::Deserialize)]
/// struct Order {
///     item: String,
/// }
///
/// async fn confirm(delivery: Delivery, order: Order) -> HandlerResult {
///     delivery.reply("//shop/confirmed", order.item).await
/// }
///
/// # fn example(broker: ssbroker::Broker) {
/// let worker = broker.worker("dbo.OrderQueue", with_json(confirm));
/// # }
/// ```
#[cfg(feature = "json")]
pub fn with_json<T, F, Fut, E>(handle: F) -> impl Fn(Delivery) -> Boxed<Result<(), E>> + Send + Sync + 'static
where
    T: serde::de::DeserializeOwned,
    F: Fn(Delivery, T) -> Fut + Send + Sync + 'static,
    Fut: Future<Output = Result<(), E>> + Send + 'static,
    E: From<crate::client::error::Error>,
{
    move |delivery| {
        let value = delivery.message().read_body(crate::client::values::Body::to_json);
        let handling = value.map(|value| handle(delivery, value));
        Box::pin(async move { handling?.await })
    }
}

/// Combines [`with_json`] and [`with_state`]: the handler gets the body as a value, and a clone of `state`. Feature
/// `json`.
///
/// # Examples
/// ```no_run
/// use ssbroker::{Delivery, HandlerResult, Sender, with_json_and_state};
///
/// #[derive(serde::Deserialize)]
/// struct Order {
///     item: String,
/// }
///
/// async fn ship(delivery: Delivery, order: Order, shipments: Sender) -> HandlerResult {
///     delivery.send_to(&shipments, "//shop/ship", order.item).await
/// }
///
/// # fn example(broker: ssbroker::Broker, shipments: Sender) {
/// let worker = broker.worker("dbo.OrderQueue", with_json_and_state(shipments, ship));
/// # }
/// ```
#[cfg(feature = "json")]
pub fn with_json_and_state<T, S, F, Fut, E>(
    state: S,
    handle: F,
) -> impl Fn(Delivery) -> Boxed<Result<(), E>> + Send + Sync + 'static
where
    T: serde::de::DeserializeOwned,
    S: Clone + Send + Sync + 'static,
    F: Fn(Delivery, T, S) -> Fut + Send + Sync + 'static,
    Fut: Future<Output = Result<(), E>> + Send + 'static,
    E: From<crate::client::error::Error>,
{
    with_json(move |delivery, value| handle(delivery, value, state.clone()))
}

/// Accepts a handler that returns an error type of its own, such as `anyhow::Error`.
///
/// With the feature `anyhow`, `?` converts a [`HandlerError`] into an `anyhow::Error`. A rejection or a deferral
/// keeps its effect, also below further context.
///
/// # Examples
/// ```no_run
/// use ssbroker::{Delivery, try_handler};
///
/// async fn archive(delivery: Delivery) -> std::io::Result<()> {
///     std::fs::write("last-order", delivery.message().body.as_bytes())
/// }
///
/// # fn example(broker: ssbroker::Broker) {
/// let worker = broker.worker("dbo.OrderQueue", try_handler(archive));
/// # }
/// ```
pub fn try_handler<F, Fut, E>(handle: F) -> impl Fn(Delivery) -> Boxed<HandlerResult> + Send + Sync + 'static
where
    F: Fn(Delivery) -> Fut + Send + Sync + 'static,
    Fut: Future<Output = Result<(), E>> + Send + 'static,
    E: Into<HandlerError> + 'static,
{
    move |delivery| {
        let handling = handle(delivery);
        Box::pin(async move { handling.await.map_err(HandlerError::from_any) })
    }
}
