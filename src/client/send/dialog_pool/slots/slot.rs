//! One slot of the pool: which slot a key has, and whether its dialog is reused, retired or replaced. No I/O: the time
//! is passed in.

use std::borrow::Cow;
use std::time::Duration;

use crate::client::runtime::Instant;
use crate::client::values::ConversationHandle;

/// How long messages without a key avoid a slot whose dialog was locked.
const AVOID_LOCKED: Duration = Duration::from_secs(1);

/// The usage at which a dialog is retired. `None` means no limit.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct UseLimits {
    pub(crate) sends: Option<u64>,
    pub(crate) bytes: Option<u64>,
    pub(crate) age: Option<Duration>,
}

/// How much can be sent on a dialog until it reaches a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Room {
    pub(crate) sends: u64,
    pub(crate) bytes: u64,
}

impl Room {
    /// Whether the dialog stays below its limits with one more message of this size.
    pub(crate) fn fits(self, bytes: usize) -> bool {
        self.sends > 1 && self.bytes > bytes as u64
    }

    pub(crate) fn after(self, bytes: usize) -> Self {
        Self { sends: self.sends.saturating_sub(1), bytes: self.bytes.saturating_sub(bytes as u64) }
    }
}

/// What to do with a slot before sending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Decision {
    /// Begin a dialog.
    Begin,
    /// Send on this dialog.
    Reuse(ConversationHandle),
    /// Ask the server whether this dialog still accepts messages, because the outcome of its last transaction is
    /// unknown.
    Verify(ConversationHandle),
    /// Send the end-of-stream message on this dialog, then begin another.
    Retire(ConversationHandle),
}

/// One slot of the pool, which holds at most one open dialog.
#[derive(Debug, Default)]
pub(crate) struct Slot {
    dialog: Option<OpenDialog>,
    /// When a send last gave up waiting for the lock of the dialog, unless a later one has succeeded.
    locked_at: Option<Instant>,
}

#[derive(Debug)]
struct OpenDialog {
    conversation: ConversationHandle,
    begun_at: Instant,
    used_at: Instant,
    sends: u64,
    bytes: u64,
    doubtful: bool,
    /// Whether it has rejected a message because it has ended or failed.
    is_over: bool,
}

impl Slot {
    /// A slot with a dialog that is known from elsewhere, or an empty one.
    pub(crate) fn with(dialog: Option<ConversationHandle>, begun_at: Instant) -> Self {
        let mut slot = Self::default();
        if let Some(dialog) = dialog {
            slot.begun(dialog, begun_at);
        }
        slot
    }

    pub(crate) fn note_locked(&mut self, now: Instant) {
        self.locked_at = Some(now);
    }

    /// Whether another transaction has probably still locked the dialog.
    pub(crate) fn is_locked(&self, now: Instant) -> bool {
        self.locked_at.is_some_and(|locked_at| now.saturating_duration_since(locked_at) < AVOID_LOCKED)
    }

    pub(crate) fn dialog(&self) -> Option<ConversationHandle> {
        self.dialog.as_ref().map(|dialog| dialog.conversation)
    }

    /// The messages and bytes that were sent on the slot's dialog.
    pub(crate) fn usage(&self) -> (u64, u64) {
        self.dialog.as_ref().map_or((0, 0), |dialog| (dialog.sends, dialog.bytes))
    }

    /// Records that the outcome of the last transaction on the dialog is unknown.
    pub(crate) fn doubt(&mut self) {
        if let Some(dialog) = &mut self.dialog {
            dialog.doubtful = true;
        }
    }

    /// Records that the dialog has rejected a message because it has ended or failed. The next use replaces it.
    pub(crate) fn note_over(&mut self) {
        if let Some(dialog) = &mut self.dialog {
            dialog.doubtful = true;
            dialog.is_over = true;
        }
    }

    pub(crate) fn is_over(&self) -> bool {
        self.dialog.as_ref().is_some_and(|dialog| dialog.is_over)
    }

    /// Records the server's confirmation that the dialog accepts messages.
    pub(crate) fn trust(&mut self) {
        if let Some(dialog) = &mut self.dialog {
            dialog.doubtful = false;
            dialog.is_over = false;
        }
    }

    /// Decides before sending. `is_open` returns whether a conversation is still known as open: the peer may have ended
    /// it since.
    pub(crate) fn decide(
        &self,
        limits: &UseLimits,
        now: Instant,
        is_open: impl FnOnce(ConversationHandle) -> bool,
    ) -> Decision {
        match &self.dialog {
            Some(dialog) if !is_open(dialog.conversation) => Decision::Begin,
            Some(dialog) if dialog.doubtful => Decision::Verify(dialog.conversation),
            Some(dialog) if dialog.is_used_up(limits, now) => Decision::Retire(dialog.conversation),
            Some(dialog) => Decision::Reuse(dialog.conversation),
            None => Decision::Begin,
        }
    }

    /// Whether the dialog, or a new one, reaches a limit by sending this much more: then the end-of-stream
    /// message goes in the same request.
    pub(crate) fn fills_up(&self, limits: &UseLimits, sends: u64, bytes: u64) -> bool {
        let room = self.room(limits);
        sends >= room.sends || bytes >= room.bytes
    }

    /// The remaining capacity of the dialog, or of a new one.
    pub(crate) fn room(&self, limits: &UseLimits) -> Room {
        let (sends, bytes) = self.usage();
        let left = |limit: Option<u64>, used| limit.map_or(u64::MAX, |limit| limit.saturating_sub(used));
        Room { sends: left(limits.sends, sends), bytes: left(limits.bytes, bytes) }
    }

    /// Puts a new dialog into the slot.
    pub(crate) fn begun(&mut self, conversation: ConversationHandle, now: Instant) {
        self.dialog = Some(OpenDialog {
            conversation,
            begun_at: now,
            used_at: now,
            sends: 0,
            bytes: 0,
            doubtful: false,
            is_over: false,
        });
    }

    /// Counts what was sent on the dialog.
    pub(crate) fn sent(&mut self, sends: u64, bytes: u64, now: Instant) {
        self.locked_at = None;
        if let Some(dialog) = &mut self.dialog {
            dialog.used_at = now;
            dialog.sends += sends;
            dialog.bytes += bytes;
        }
    }

    /// Whether the slot has a dialog on which nothing was sent for this long.
    pub(crate) fn is_idle(&self, span: Duration, now: Instant) -> bool {
        let used_at = self.dialog.as_ref().map(|dialog| dialog.used_at);
        used_at.is_some_and(|used_at| now.saturating_duration_since(used_at) >= span)
    }

    /// Empties the slot.
    pub(crate) fn clear(&mut self) -> Option<ConversationHandle> {
        self.dialog.take().map(|dialog| dialog.conversation)
    }
}

impl OpenDialog {
    fn is_used_up(&self, limits: &UseLimits, now: Instant) -> bool {
        reached(limits.sends, self.sends)
            || reached(limits.bytes, self.bytes)
            || limits.age.is_some_and(|limit| now.saturating_duration_since(self.begun_at) >= limit)
    }
}

fn reached(limit: Option<u64>, count: u64) -> bool {
    limit.is_some_and(|limit| count >= limit)
}

/// The slot of a key: always the same one, in every process, so that messages of one key stay in order. Different
/// keys may share a slot. Processes of different versions rely on this, so it must not change.
pub(crate) fn slot_of_key(key: &str, width: usize) -> usize {
    (stable_hash([key]) % width.max(1) as u64) as usize
}

/// The key as a table of delayed messages stores it. The server would cut a long key, and so move it to another slot.
/// Such a key is replaced by its start and a number that leads to the same slot.
pub(crate) fn storable_key(key: &str, width: usize) -> Cow<'_, str> {
    const MAX_STORED_UNITS: usize = 400;
    const KEPT_CHARACTERS: usize = 100;

    if key.encode_utf16().count() <= MAX_STORED_UNITS {
        return key.into();
    }

    let slot = slot_of_key(key, width);
    let start: String = key.chars().take(KEPT_CHARACTERS).collect();
    let mut number = 0_u64;
    loop {
        let substitute = format!("{start}#{number}");
        if slot_of_key(&substitute, width) == slot {
            return substitute.into();
        }
        number += 1;
    }
}

/// A hash of strings that is the same in every process and version. It is FNV-1a over each string followed by 0xFF,
/// which UTF-8 never contains. A final mixing step makes the low bits depend on all bits.
pub(crate) fn stable_hash<'a>(texts: impl IntoIterator<Item = &'a str>) -> u64 {
    let bytes = texts.into_iter().flat_map(|text| text.bytes().chain([0xff]));
    let hash = bytes.fold(0xcbf2_9ce4_8422_2325, |hash: u64, byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0000_0100_0000_01b3)
    });
    let mixed = (hash ^ (hash >> 33)).wrapping_mul(0xff51_afd7_ed55_8ccd);
    mixed ^ (mixed >> 33)
}

#[cfg(test)]
#[path = "slot_tests.rs"]
mod tests;
