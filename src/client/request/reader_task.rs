//! Keeps the task of a requester's reader running. The task ends with its runtime, but a broker in a `static` outlives
//! the runtime.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use super::reply_reader::ReplyReader;
use super::waiters::Waiters;
use crate::client::work::Handler;

type Reading = Pin<Box<dyn Future<Output = ()> + Send>>;

pub(super) struct ReaderTask {
    read: Box<dyn Fn() -> Reading + Send + Sync>,
    is_running: Arc<AtomicBool>,
    waiters: Arc<Waiters>,
}

impl ReaderTask {
    pub(super) fn new(reader: ReplyReader<impl Handler>) -> Self {
        let (waiters, reader) =
            (Arc::clone(&reader.dispatcher.waiters), Arc::new(tokio::sync::Mutex::new(reader)));
        let read = move || {
            let reader = Arc::clone(&reader);
            Box::pin(async move { reader.lock().await.run().await }) as Reading
        };
        Self { read: Box::new(read), is_running: Arc::default(), waiters }
    }

    /// Spawns the task in the current runtime, unless it is running.
    pub(super) fn start(&self) {
        if self.is_running.swap(true, Ordering::SeqCst) {
            return;
        }
        let running =
            Running { is_running: Arc::clone(&self.is_running), waiters: Arc::clone(&self.waiters) };
        let reading = (self.read)();
        tokio::spawn(async move {
            reading.await;
            drop(running);
        });
    }
}

/// When the task ends, callers that wait in another runtime start it there.
struct Running {
    is_running: Arc<AtomicBool>,
    waiters: Arc<Waiters>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.is_running.store(false, Ordering::SeqCst);
        self.waiters.reader_stopped();
    }
}
