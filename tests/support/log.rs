//! Captures the log of the code under test.

use std::sync::{Arc, Mutex};

/// The library's log on this thread, for as long as this value lives.
pub(crate) struct Log(
    Arc<Mutex<Vec<u8>>>,
    #[allow(dead_code, reason = "it is only dropped")] tracing::subscriber::DefaultGuard,
);

struct LogWriter(Arc<Mutex<Vec<u8>>>);

impl Log {
    pub(crate) fn capture() -> Self {
        let text = Arc::<Mutex<Vec<u8>>>::default();
        let shared = Arc::clone(&text);
        let log =
            tracing_subscriber::fmt().with_ansi(false).with_writer(move || LogWriter(Arc::clone(&shared)));
        Self(text, tracing::subscriber::set_default(log.finish()))
    }

    /// The lines that contain this text.
    pub(crate) fn lines_with(&self, text: &str) -> Vec<String> {
        let log = String::from_utf8_lossy(&self.0.lock().unwrap()).into_owned();
        log.lines().filter(|line| line.contains(text)).map(str::to_owned).collect()
    }
}

impl std::io::Write for LogWriter {
    fn write(&mut self, line: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(line)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}
