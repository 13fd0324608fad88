//! The handler of a worker, as a trait. Closures that own their message are in `delivery.rs`.

use std::future::Future;
use std::pin::Pin;

use crate::client::conversation::errors;
use crate::client::engine::DeliveryRef;
use crate::client::engine::HandlerError;
use crate::client::values::{ErrorBody, MessageKind};

/// Handles the messages of a queue.
///
/// A handler runs in the receiving transaction. Its work through the [`DeliveryRef`] is committed or undone together
/// with the receipt of the message. A shutdown that exceeds its budget may cancel the handler at any await; the message
/// then returns to the queue and no attempt is counted. A panic counts as a failure. Delivery is at least once: a
/// message is handled again if its transaction is not committed, so effects outside the transaction must be idempotent.
pub trait Handler: Send + Sync + 'static {
    /// Handles one application message. An error counts as an attempt, and the worker's
    /// [`PoisonPolicy`](crate::client::PoisonPolicy) decides what happens to the message.
    fn handle(&self, delivery: &mut DeliveryRef<'_>)
    -> impl Future<Output = Result<(), HandlerError>> + Send;

    /// Called when a conversation failed or was ended with an error by the peer. If it is not implemented, the error
    /// is logged, and one about a message that this side has sent is stored in `ssbroker.rejections`.
    ///
    /// An Error message comes before the unread messages of its conversation. The worker ends our side once
    /// those are handled.
    fn on_error(
        &self,
        delivery: &mut DeliveryRef<'_>,
        error: &ErrorBody,
    ) -> impl Future<Output = Result<(), HandlerError>> + Send {
        errors::log(delivery.message().conversation, error);
        delivery.scope.keep_error();
        async { Ok(()) }
    }

    /// Called when the peer ended a conversation; does nothing if not implemented. The worker ends our side
    /// afterwards, in the same transaction.
    fn on_end(
        &self,
        delivery: &mut DeliveryRef<'_>,
    ) -> impl Future<Output = Result<(), HandlerError>> + Send {
        let _ = delivery;
        async { Ok(()) }
    }

    /// Called when a conversation timer expires; does nothing if not implemented.
    fn on_timer(
        &self,
        delivery: &mut DeliveryRef<'_>,
    ) -> impl Future<Output = Result<(), HandlerError>> + Send {
        let _ = delivery;
        async { Ok(()) }
    }
}

/// The future that [`AnyHandler`] returns.
pub(crate) type Handling<'a> = Pin<Box<dyn Future<Output = Result<(), HandlerError>> + Send + 'a>>;

/// A handler of any type. The delivery engine calls handlers through this trait, so that it is compiled once and not for
/// each handler of a program.
pub(crate) trait AnyHandler: Send + Sync {
    fn handle<'a>(&'a self, delivery: &'a mut DeliveryRef<'_>) -> Handling<'a>;

    /// Calls the hook for a system message.
    fn call_hook<'a>(&'a self, delivery: &'a mut DeliveryRef<'_>) -> Handling<'a>;
}

impl<H: Handler> AnyHandler for H {
    fn handle<'a>(&'a self, delivery: &'a mut DeliveryRef<'_>) -> Handling<'a> {
        Box::pin(Handler::handle(self, delivery))
    }

    fn call_hook<'a>(&'a self, delivery: &'a mut DeliveryRef<'_>) -> Handling<'a> {
        Box::pin(async move {
            match &delivery.message.kind {
                MessageKind::EndDialog => self.on_end(delivery).await,
                MessageKind::Error(error) => self.on_error(delivery, error).await,
                MessageKind::DialogTimer => self.on_timer(delivery).await,
                MessageKind::User => Ok(()),
            }
        })
    }
}
