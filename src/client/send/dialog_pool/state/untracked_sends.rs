//! Whether a pool has untracked messages that no check has confirmed. No I/O.
//!
//! A message is untracked if it has a separate dialog, or goes through the pump. The pool keeps no record of its dialog, so
//! it counts the sends to each destination. A send is counted when its
//! transaction is over, because an earlier check could not see its messages.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};

/// The sends to one destination that may have left a message.
#[derive(Debug, Default)]
pub(crate) struct UntrackedSends {
    finished: AtomicU64,
    /// The value of `finished` before the last check that found nothing pending.
    confirmed: AtomicU64,
    /// Whether a send was in a transaction whose end the pool does not learn.
    has_lost_track: AtomicBool,
}

impl UntrackedSends {
    pub(crate) fn begin(self: &Arc<Self>) -> UntrackedSend {
        UntrackedSend { sends: Arc::clone(self), may_have_sent: true }
    }

    /// Read it before a check, and pass it to [`confirm`](Self::confirm) if the check finds nothing pending.
    pub(crate) fn finished(&self) -> u64 {
        self.finished.load(SeqCst)
    }

    pub(crate) fn confirm(&self, finished: u64) {
        self.confirmed.fetch_max(finished, SeqCst);
    }

    /// Whether checks have confirmed this many finished sends.
    pub(crate) fn has_confirmed(&self, finished: u64) -> bool {
        finished <= self.confirmed.load(SeqCst) && !self.has_lost_track.load(SeqCst)
    }
}

/// A send that is counted when this is dropped. Hold it until its transaction is over.
#[derive(Debug)]
pub(crate) struct UntrackedSend {
    sends: Arc<UntrackedSends>,
    may_have_sent: bool,
}

impl UntrackedSend {
    /// Records that all its messages were rejected or rolled back.
    pub(crate) fn note_nothing_sent(&mut self) {
        self.may_have_sent = false;
    }

    /// For a caller that cannot hold this until the transaction is over. The destination then always counts as unconfirmed.
    pub(crate) fn lose_track(&self) {
        self.sends.has_lost_track.fetch_or(self.may_have_sent, SeqCst);
    }
}

impl Drop for UntrackedSend {
    fn drop(&mut self) {
        self.sends.finished.fetch_add(self.may_have_sent.into(), SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_confirmed(sends: &UntrackedSends) -> bool {
        sends.has_confirmed(sends.finished())
    }

    #[test]
    fn a_check_confirms_only_the_sends_that_had_finished_before_it() {
        let sends = Arc::<UntrackedSends>::default();
        let open = sends.begin();
        let checked = sends.finished();
        drop(open);

        sends.confirm(checked);
        assert!(!is_confirmed(&sends));
        sends.confirm(sends.finished());
        assert!(is_confirmed(&sends));
    }

    #[test]
    fn a_rejected_send_needs_no_check_and_a_lost_one_always_does() {
        let sends = Arc::<UntrackedSends>::default();
        let mut rejected = sends.begin();
        rejected.note_nothing_sent();
        rejected.lose_track();
        drop(rejected);
        assert!(is_confirmed(&sends));

        sends.begin().lose_track();
        sends.confirm(sends.finished());
        assert!(!is_confirmed(&sends));
    }
}
