//! The advice that `doctor`, the activator, the console and the commands share, so that all lead to the same steps.
//!
//! `docs/operations/troubleshooting.md` has those steps in full, and `tests/manual` follows them.

use super::fix::commands::{self, SOME_APP};
use super::fix::{Prose, Steps, code, prose, with_commands};
use crate::client::CREATE_TABLES;

/// Accompanies an advice to requeue, where no consumer is recorded for the queue.
pub(crate) const REQUEUE_FOR_PLAIN_READERS: &str = "A program that runs RECEIVE itself gets a dead letter only if you \
    requeue it with `ssbroker dlq requeue NUMBER --from SERVICE`, which sends it from that service.";

/// Follows [`REQUEUE_FOR_PLAIN_READERS`] where an operator requeues, or where a requeued message is stuck.
pub(crate) const TAKE_BACK_A_REQUEUE: &str = "To take back a requeue without --from, find its id with \
    `ssbroker jobs list`, and run `ssbroker jobs cancel ID`. The message then counts as cancelled: no warning reports \
    it, and --all does not requeue it.";

/// The command that installs ssbroker's objects.
pub(crate) fn create_tables() -> Prose {
    with_commands(CREATE_TABLES)
}

/// How an operator gets past a poison message without changing its reader. `queue_word` is quoted for a shell.
pub(crate) fn poison_message(queue_word: &str) -> Steps {
    Steps {
        introduction: "If a message keeps failing, move it to the dead letters:".to_owned(),
        items: vec![
            prose!["If their table is missing, install it with ", create_tables(), "."],
            prose!["Pause every activator with ", commands::pause(SOME_APP), "."],
            prose!["Stop the readers that still run; ", commands::status(), " lists their process ids."],
            prose![
                "Find the message (",
                code(format!("ssbroker peek {queue_word}")),
                "). The first one is only a suspect, so compare it with the reader's error.",
            ],
            "Enable the queue if it is disabled.".into(),
            prose!["Run ", code(format!("ssbroker dlq add {queue_word} CONVERSATION SEQUENCE")), "."],
            prose!["Resume every activator with ", commands::resume(SOME_APP), "."],
        ],
        remark: "Do not end its conversation, because that deletes the other unread messages too.".to_owned(),
    }
}
