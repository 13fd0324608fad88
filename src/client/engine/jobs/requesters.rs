//! Keeps the replies to a running requester from becoming jobs, where both use one queue.

use super::super::shared::Engine;
use crate::client::connect::Session;
use crate::client::error::Result;
use crate::client::runtime::Instant;
use crate::client::statements::{consuming, group_locks};
use crate::client::values::{ConversationGroup, ConversationHandle, GroupMark};

/// How many groups are listed beyond those that a request can take, because some belong to requesters.
const EXTRA_GROUPS: usize = 64;

/// The groups from which `count` jobs may be taken. `None` if the queue has no replies to a requester any more.
pub(super) async fn other_groups(
    engine: &Engine,
    session: &mut Session,
    count: u32,
) -> Result<Option<Vec<ConversationGroup>>> {
    let listing =
        consuming::waiting_units(&engine.settings.queue, None, count as usize + EXTRA_GROUPS, false);
    let mut groups = Vec::new();
    let mut has_replies = false;
    for row in session.execute(&listing).await?.into_rows() {
        let group: ConversationGroup = row.get("id")?;
        let is_reply = GroupMark::of(group).is_some_and(GroupMark::is_for_requests);
        has_replies |= is_reply;
        if !is_reply || is_abandoned(engine, session, group).await? {
            groups.push(group);
        }
    }
    Ok(has_replies.then_some(groups))
}

/// Whether the requester of a group has been without a connection for too long to come back.
async fn is_abandoned(engine: &Engine, session: &mut Session, group: ConversationGroup) -> Result<bool> {
    let results = session.execute(&group_locks::is_group_held(group)).await?;
    if results.first_row().map(|row| row.get::<i32>("is_held")).transpose()? == Some(1) {
        engine.state().absent_requesters.forget(group);
        return Ok(false);
    }
    let listing = consuming::waiting_units(&engine.settings.queue, Some(group), EXTRA_GROUPS, false);
    let rows = session.execute(&listing).await?.into_rows();
    let waiting = rows.iter().map(|row| row.get("id")).collect::<Result<Vec<ConversationHandle>>>()?;
    Ok(engine.state().absent_requesters.observe(group, &waiting, Instant::now()).is_none())
}
