//! Application locks with which the owner of a marked conversation group shows that it is still connected.
//!
//! The lock belongs to a session, so the server releases it when the owner's connection ends. Every login may
//! take and test such a lock.

use super::Statement;
use crate::client::values::ConversationGroup;

/// The name of the lock of the group whose id is this T-SQL expression.
fn resource(group: &str) -> String {
    format!("N'ssbroker.group.' + CONVERT(nchar(36), {group})")
}

/// A T-SQL condition: another session holds the lock of the group whose id is this expression.
pub(super) fn is_held(group: &str) -> String {
    format!("APPLOCK_TEST(N'public', {}, N'Exclusive', N'Session') = 0", resource(group))
}

/// Takes the lock of a group until the session ends.
pub(crate) fn hold_group(group: ConversationGroup) -> Statement<'static> {
    Statement::new(format!(
        "DECLARE @resource nvarchar(255) = {}; EXEC sp_getapplock @Resource = @resource, @LockMode = N'Shared', \
         @LockOwner = N'Session';",
        resource("@group")
    ))
    .bind_group(group)
}

/// Returns one row: `is_held`, 1 if another session holds the lock of the group.
pub(crate) fn is_group_held(group: ConversationGroup) -> Statement<'static> {
    Statement::new(format!("SELECT CASE WHEN {} THEN 1 ELSE 0 END AS is_held;", is_held("@group")))
        .bind_group(group)
}
