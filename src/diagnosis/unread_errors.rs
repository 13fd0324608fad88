//! The Error messages that the pump leaves in a sender's queue for a day. `messages-rejected` or a dead letter reports
//! each, so the other checks leave them out.

use super::facts::Facts;
use crate::client::inspect::snapshot::{Conversations, Queue};

/// How many of these failed conversations the pump will not end by itself.
pub(super) fn other_conversations(facts: &Facts<'_>, conversations: &Conversations) -> i64 {
    let is_same_pair = |service: i32, far_service: &str| {
        conversations.is_initiator
            && service == conversations.service
            && far_service == conversations.far_service
    };
    let of_pump = facts.seen.unread_errors.iter().filter(|it| is_same_pair(it.service, &it.far_service));
    let of_pump: i64 = of_pump.map(|it| it.count).sum();

    // The pair has a group of conversations for each contract and broker instance.
    let groups =
        facts.conversations("ER").filter(|it| it.is_initiator && is_same_pair(it.service, &it.far_service));
    let of_pair: i64 = groups.map(|it| it.count).sum();
    if of_pump == 0 { conversations.count } else { conversations.count.min(of_pair - of_pump) }
}

/// How many Error messages in a queue the pump has not left there.
pub(super) fn other_errors(facts: &Facts<'_>, queue: &Queue) -> i64 {
    facts.contents(queue).errors - facts.seen.kept_errors(queue.id)
}

/// The age of a queue's oldest message, unless the pump has left it there.
pub(super) fn oldest_seconds(facts: &Facts<'_>, queue: &Queue) -> Option<i64> {
    let contents = facts.contents(queue);
    let are_all_errors_left = contents.errors > 0 && other_errors(facts, queue) <= 0;
    if are_all_errors_left { contents.seconds_without_errors } else { contents.seconds }
}
