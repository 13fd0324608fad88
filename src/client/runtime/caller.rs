//! Lets a future that another task polls log and trace as its caller does.
//!
//! `with_current_subscriber` of `tracing` would not do. It drops the future under the task's subscriber, which does not
//! know the future's spans. And in a program without a subscriber, it stops `tracing` from writing to the `log` crate.

use std::pin::Pin;
use std::task::{Context, Poll};

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use tracing::dispatcher::{self, DefaultGuard};
use tracing::subscriber::NoSubscriber;
use tracing::{Dispatch, Span};

/// A future that is polled and dropped under the subscriber of the code that has created it.
pub(crate) struct AsCaller<T> {
    subscriber: Dispatch,
    /// `None` only while it is dropped.
    work: Option<(BoxFuture<'static, T>, Trace)>,
}

/// Where in a trace a future runs.
struct Trace {
    span: Span,
    #[cfg(feature = "opentelemetry")]
    context: opentelemetry::Context,
}

impl<T> AsCaller<T> {
    /// Also keeps the caller's span and OpenTelemetry context.
    pub(crate) fn new(future: impl Future<Output = T> + Send + 'static) -> Self {
        let trace = Trace {
            span: Span::current(),
            #[cfg(feature = "opentelemetry")]
            context: opentelemetry::Context::current(),
        };
        Self::within(trace, future.boxed())
    }

    /// For a task that goes on to serve other calls, and so must not keep the first caller's span open.
    pub(crate) fn without_trace(future: impl Future<Output = T> + Send + 'static) -> Self {
        let trace = Trace {
            span: Span::none(),
            #[cfg(feature = "opentelemetry")]
            context: opentelemetry::Context::new(),
        };
        Self::within(trace, future.boxed())
    }

    fn within(trace: Trace, future: BoxFuture<'static, T>) -> Self {
        Self { subscriber: dispatcher::get_default(Dispatch::clone), work: Some((future, trace)) }
    }

    fn use_subscriber(&self) -> Option<DefaultGuard> {
        let is_none = |subscriber: &Dispatch| subscriber.is::<NoSubscriber>();
        let has_any = !(is_none(&self.subscriber) && dispatcher::get_default(is_none));
        has_any.then(|| dispatcher::set_default(&self.subscriber))
    }
}

impl<T> Future for AsCaller<T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        let _subscriber = self.use_subscriber();
        let Some((future, trace)) = &mut self.work else { return Poll::Pending };
        let _span = trace.span.enter();
        #[cfg(feature = "opentelemetry")]
        let _context = trace.context.clone().attach();

        future.poll_unpin(context)
    }
}

impl<T> Drop for AsCaller<T> {
    fn drop(&mut self) {
        let _subscriber = self.use_subscriber();
        self.work = None;
    }
}
