//! Writes the log on a thread of its own, so that a reader that stops reading cannot stop a service.
//!
//! `tracing_appender::non_blocking` does not fit: its queue has no limit in bytes, and its guard prints a message
//! when the output is stuck, which blocks the exit.

use std::io::{self, Write};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::time::Duration;

use super::WholeLines;
use crate::activator::DROPPED_LOG_LINES;

/// Further lines are dropped while this many bytes wait to be written.
const MAX_QUEUED_BYTES: usize = 1024 * 1024;
/// How long the exit waits for the queued lines.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

enum Entry {
    Line {
        text: Vec<u8>,
        dropped_before: u64,
    },
    /// Requests an acknowledgement once the earlier lines are written.
    Flush(mpsc::Sender<()>),
}

/// Queues each write as one line, or drops it. It never blocks.
pub(super) struct Queue {
    entries: mpsc::Sender<Entry>,
    queued_bytes: Arc<AtomicUsize>,
    /// Lines dropped since the last one that was queued.
    dropped: u64,
}

/// Dropping it waits until the queued lines are written, for at most two seconds.
#[must_use]
pub(crate) struct FlushGuard(mpsc::Sender<Entry>);

pub(super) fn spawn(mut output: WholeLines<impl Write + Send + 'static>) -> io::Result<(Queue, FlushGuard)> {
    let (entries, received) = mpsc::channel();
    let queue = Queue { entries: entries.clone(), queued_bytes: Arc::default(), dropped: 0 };
    let queued_bytes = Arc::clone(&queue.queued_bytes);
    std::thread::Builder::new().name("log".to_owned()).spawn(move || {
        for entry in received {
            match entry {
                Entry::Line { text, dropped_before } => {
                    output.lost += dropped_before;
                    output.write_event(&text);
                    queued_bytes.fetch_sub(text.len(), Ordering::Relaxed);
                }
                Entry::Flush(done) => drop(done.send(())),
            }
        }
    })?;
    Ok((queue, FlushGuard(entries)))
}

impl Write for Queue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        if self.queued_bytes.load(Ordering::Relaxed) >= MAX_QUEUED_BYTES {
            self.dropped += 1;
            DROPPED_LOG_LINES.fetch_add(1, Ordering::Relaxed);
            return Ok(line.len());
        }
        self.queued_bytes.fetch_add(line.len(), Ordering::Relaxed);
        let entry = Entry::Line { text: line.to_vec(), dropped_before: std::mem::take(&mut self.dropped) };
        self.entries.send(entry).map_err(|_ended| io::ErrorKind::BrokenPipe)?;
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Drop for FlushGuard {
    fn drop(&mut self) {
        let (done, written) = mpsc::channel();
        if self.0.send(Entry::Flush(done)).is_ok() {
            // The process exits either way.
            let _ = written.recv_timeout(FLUSH_TIMEOUT);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{MAX_QUEUED_BYTES, WholeLines, spawn};
    use crate::activator::config::LogFormat;
    use std::io::{self, BufRead, BufReader, Write};

    #[test]
    fn lines_are_dropped_while_nobody_reads_and_the_log_then_says_how_many() {
        let (reader, output) = io::pipe().unwrap();
        let (mut queue, _guard) = spawn(WholeLines::new(output, LogFormat::Text)).unwrap();
        let (line, count) = ("x".repeat(1023) + "\n", 4 * MAX_QUEUED_BYTES / 1024);
        (0..count).for_each(|_| queue.write_all(line.as_bytes()).unwrap());
        assert!(queue.dropped > 0);

        let mut lines = BufReader::new(reader).lines().map(Result::unwrap);
        let mut missing = count;
        let mut account_for = |line: String| match line.split_once("  WARN ") {
            Some((_, notice)) => missing -= notice.split(' ').next().unwrap().parse::<usize>().unwrap(),
            None => missing -= 1,
        };
        lines.by_ref().take(500).for_each(&mut account_for);
        queue.write_all(b"last\n").unwrap();
        lines.take_while(|line| line != "last").for_each(&mut account_for);
        assert_eq!(missing, 0);
    }
}
