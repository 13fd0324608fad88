//! The advice that `doctor`, the activator, the console and the commands share, so that all lead to the same steps.
//!
//! `docs/operations/troubleshooting.md` has those steps in full, and `tests/manual` follows them.

use crate::client::CREATE_TABLES;

/// Accompanies an advice to requeue, where it is not known how the queue is read.
pub(crate) const REQUEUE_FOR_PLAIN_READERS: &str = "A program that runs RECEIVE itself gets a dead letter only if you \
    requeue it with `ssbroker dlq requeue NUMBER --from SERVICE`, which sends it from that service.";

/// Follows [`REQUEUE_FOR_PLAIN_READERS`] where an operator requeues, or where a requeued message is stuck.
pub(crate) const TAKE_BACK_A_REQUEUE: &str = "To take back a requeue without `--from`, find its id with \
    `ssbroker jobs list`, and run `ssbroker jobs cancel ID`. The message then counts as cancelled: no warning reports \
    it, and `--all` does not requeue it.";

/// How an operator gets past a poison message without changing its reader. `queue_word` is quoted for a shell.
pub(crate) fn poison_message(queue_word: &str) -> String {
    format!(
        "If a message keeps failing, move it to the dead letters: \
         1. If their table is missing, install it with {CREATE_TABLES}. \
         2. Pause every activator with `ssbroker activator pause APP`. \
         3. Stop the readers that still run; `ssbroker activator status` lists their process ids. \
         4. Find the message (ssbroker peek {queue_word}). The first one is only a suspect, so compare it with the \
         reader's error. \
         5. Enable the queue if it is disabled. \
         6. Run `ssbroker dlq add {queue_word} CONVERSATION SEQUENCE`. \
         7. Resume every activator with `ssbroker activator resume APP`. \
         Do not end its conversation, because that deletes the other unread messages too."
    )
}
