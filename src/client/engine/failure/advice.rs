//! The description of a paused consumer's state. The worker's log, the activator's status and `doctor` share this text.

use crate::client::values::counted;

/// Describes a pause in which failed messages are at the head of `blocked` conversations. With 0, their number is
/// unknown.
pub(crate) fn describe_pause(blocked: usize) -> String {
    let cause = "either a dependency has failed or these messages are bad";
    match blocked {
        0 => cause.to_owned(),
        _ => format!("failed messages block {}, and {cause}", counted(blocked, "conversation")),
    }
}

/// The suggested fix for a consumer that does not need its messages in order.
pub(crate) const WITHOUT_ORDER: &str = "if their order does not matter, handle them as jobs (`Worker::jobs` or \
                                        `jobs = true`), which do not wait for each other";

/// Both fixes for a pause that bad messages have caused. `queue_word` is already quoted for a shell.
pub(crate) fn ways_out(queue_word: &str) -> String {
    format!(
        "if the messages are bad, `ssbroker dlq add {queue_word} --failing --yes` moves them to the dead letters; \
         {WITHOUT_ORDER}"
    )
}
