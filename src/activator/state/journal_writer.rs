//! The journal as the daemon's loop uses it: lines are written immediately, and synced to disk in the background.
//!
//! A written line survives this process, which is enough for the daemon's own next steps. A commit on the server must
//! also survive a crash of the machine, so a receipt waits until every earlier line is on disk. One sync serves all
//! waiting receipts, and a slow disk delays neither launches nor the tasks that watch handlers.

use crate::activator::inbox::Receipt;
use crate::activator::state::journal::{Entry, Journal, JournalError};
use crate::activator::tasks::blocking::blocking;
use crate::activator::text::errors;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use tokio::sync::mpsc;

/// A journal shared with the task that syncs it. After this is dropped, the task handles the remaining receipts and
/// ends.
#[derive(Debug)]
pub(crate) struct JournalWriter {
    journal: SharedJournal,
    receipts: mpsc::UnboundedSender<Receipt>,
}

/// Locked while one line is written, or for a few disk writes during compaction.
type SharedJournal = Arc<Mutex<Journal>>;

impl JournalWriter {
    /// Must be called within a Tokio runtime.
    pub(crate) fn new(journal: Journal) -> Self {
        let journal = Arc::new(Mutex::new(journal));
        let (receipts, due) = mpsc::unbounded_channel();
        tokio::spawn(give_when_safe(Arc::clone(&journal), due));
        Self { journal, receipts }
    }

    /// Appends one line, which then survives a crash of this process.
    pub(crate) fn append(&self, entry: &Entry) -> Result<(), JournalError> {
        lock(&self.journal).append(entry)
    }

    /// As [`append`](Self::append), for a line that may be lost, because a restarted daemon checks the process
    /// itself. A failure is logged.
    pub(crate) fn note(&self, entry: &Entry) {
        if let Err(error) = self.append(entry) {
            tracing::error!(
                target: "activator", "{}; the next start recovers the state", errors::chain(&error)
            );
        }
    }

    /// Acknowledges the receipt once every earlier line is on disk, and fails it if the sync fails.
    pub(crate) fn give_when_safe(&self, receipt: Receipt) {
        // The task ends before its sender only when the runtime shuts down, and then the receipt fails.
        let _ = self.receipts.send(receipt);
    }
}

async fn give_when_safe(journal: SharedJournal, mut due: mpsc::UnboundedReceiver<Receipt>) {
    let mut receipts = Vec::new();
    while due.recv_many(&mut receipts, usize::MAX).await > 0 {
        match secure(&journal).await {
            Ok(()) => receipts.drain(..).for_each(Receipt::give),
            Err(error) => {
                receipts.clear();
                let reason = errors::chain(&error);
                tracing::error!(
                    target: "activator",
                    "cannot save the activator's state to disk ({reason}); notifications will be received again \
                     from their queue"
                );
            }
        }
    }
}

/// Syncs any unsynced lines to disk, on a blocking thread.
async fn secure(journal: &SharedJournal) -> Result<(), JournalError> {
    let Some(file) = lock(journal).unsecured() else { return Ok(()) };
    let journal = Arc::clone(journal);
    let sync = move || {
        let outcome = file.sync_data();
        lock(&journal).secured(outcome)
    };
    blocking(sync).await
}

fn lock(journal: &SharedJournal) -> MutexGuard<'_, Journal> {
    journal.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::JournalWriter;
    use crate::activator::inbox::{Receipt, Until};
    use crate::activator::launch::{LaunchId, Outcome};
    use crate::activator::platform::testing::replaces_open_files;
    use crate::activator::state::journal::{Entry, Journal};

    #[tokio::test]
    async fn receipts_are_given_when_what_they_stand_for_is_on_disk() {
        let dir = tempfile::tempdir().unwrap();
        let (journal, _) = Journal::open(dir.path()).unwrap();
        let journal = JournalWriter::new(journal);
        for number in 0..3 {
            let (receipt, given) = Receipt::new(Until::Safe);
            journal.note(&Entry::Ended { launch: LaunchId::from_u128(number), outcome: Outcome::Code(0) });
            journal.give_when_safe(receipt);
            given.await.unwrap();
            assert!(super::lock(&journal.journal).unsecured().is_none());
        }
    }

    #[tokio::test]
    async fn receipts_are_refused_when_it_cannot_be_put_on_disk() {
        let dir = tempfile::tempdir().unwrap();
        let (mut journal, _) = Journal::open(dir.path()).unwrap();
        journal.append(&Entry::Forgotten { app: "a".to_owned() }).unwrap();
        journal.break_sync();
        if !replaces_open_files() {
            return;
        }
        std::fs::remove_dir_all(dir.path()).unwrap();
        let journal = JournalWriter::new(journal);
        let (receipt, given) = Receipt::new(Until::Safe);
        journal.give_when_safe(receipt);
        assert!(given.await.is_err());
    }
}
