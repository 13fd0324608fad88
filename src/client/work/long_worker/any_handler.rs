//! A long handler whose type is erased, so that the worker is compiled once and not for each handler of a program.

use std::sync::Arc;

use futures_util::future::BoxFuture;

use super::{LongHandler, WorkItem};
use crate::client::engine::{DeliveryRef, HandlerError};

type Step<'a, T> = BoxFuture<'a, Result<T, HandlerError>>;

/// The first step of a [`LongHandler`].
pub(super) trait AnyLongHandler: Send + Sync {
    fn work(self: Arc<Self>, item: &WorkItem) -> Step<'_, Box<dyn Worked>>;
}

/// The second step, which holds the output of the first.
pub(super) trait Worked: Send {
    fn complete<'a>(self: Box<Self>, delivery: &'a mut DeliveryRef<'_>) -> Step<'a, ()>;
}

struct Output<H: LongHandler> {
    handler: Arc<H>,
    value: H::Output,
}

impl<H: LongHandler> AnyLongHandler for H {
    fn work(self: Arc<Self>, item: &WorkItem) -> Step<'_, Box<dyn Worked>> {
        Box::pin(async move {
            let value = LongHandler::work(&*self, item).await?;
            let worked: Box<dyn Worked> = Box::new(Output { handler: self, value });
            Ok(worked)
        })
    }
}

impl<H: LongHandler> Worked for Output<H> {
    fn complete<'a>(self: Box<Self>, delivery: &'a mut DeliveryRef<'_>) -> Step<'a, ()> {
        let Self { handler, value } = *self;
        Box::pin(async move { handler.complete(value, delivery).await })
    }
}
