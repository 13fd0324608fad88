//! Keeps the task of a requester's reader running. The task ends with its runtime, but a broker in a `static` outlives
//! the runtime.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use tokio::sync::Mutex;

use super::reply_reader::ReplyReader;
use super::waiters::Waiters;

pub(super) struct ReaderTask {
    reader: Arc<Mutex<ReplyReader>>,
    is_running: Arc<AtomicBool>,
    waiters: Arc<Waiters>,
}

impl ReaderTask {
    pub(super) fn new(reader: ReplyReader) -> Self {
        let waiters = Arc::clone(&reader.dispatcher.waiters);
        Self { reader: Arc::new(Mutex::new(reader)), is_running: Arc::default(), waiters }
    }

    /// Spawns the task in the current runtime, unless it is running.
    pub(super) fn start(&self) {
        if self.is_running.swap(true, Ordering::SeqCst) {
            return;
        }
        let running =
            Running { is_running: Arc::clone(&self.is_running), waiters: Arc::clone(&self.waiters) };
        let reader = Arc::clone(&self.reader);
        tokio::spawn(async move {
            reader.lock().await.run().await;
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
