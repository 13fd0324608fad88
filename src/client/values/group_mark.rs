//! Conversation group ids that say which part of the library created the group.
//!
//! The first six bytes are fixed and the rest is random. Any process can then recognise such a group in a
//! queue or in `sys.conversation_endpoints`, without a table. While its owner runs, it holds a session
//! application lock named after the group, so other processes can tell a live group from an abandoned one.

use uuid::Uuid;

use super::ids::ConversationGroup;
use crate::client::runtime::random_uuid;

/// The first four bytes of every marked group id.
const PREFIX: u32 = 0x55B0_C0DE;

/// What a marked conversation group is used for. The numbers are stored in group ids and must not change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GroupMark {
    /// Requests sent with `Broker::request`, which has no handler for late replies.
    PlainRequests = 1,
    /// Requests of a `Requester` with a recovery handler.
    Requests = 2,
    /// Requests of a `Requester` that remembers them in a table.
    RememberedRequests = 3,
    /// One dialog of a dialog pool; see [`PoolGroup`](super::PoolGroup).
    PoolDialog = 4,
    /// The request of `ssbroker request`. No other requester takes over its replies.
    CommandRequest = 5,
}

impl GroupMark {
    /// The text that the id of every marked group starts with, as `CONVERT(char(36), id)` writes it.
    pub(crate) const SQL_PREFIX: &str = "55B0C0DE-";

    /// A new group id with this mark.
    pub(crate) fn new_group(self) -> ConversationGroup {
        Uuid::from_u128(self.bits() | random_uuid().as_u128() << 48 >> 48).into()
    }

    /// A group id with this mark in which everything else is zero.
    pub(super) fn bits(self) -> u128 {
        u128::from(PREFIX) << 96 | (self as u128) << 80
    }

    /// The mark of a group, if it has one.
    pub(crate) fn of(group: ConversationGroup) -> Option<Self> {
        let (prefix, number, ..) = group.as_uuid().as_fields();
        let marks = [
            Self::PlainRequests,
            Self::Requests,
            Self::RememberedRequests,
            Self::PoolDialog,
            Self::CommandRequest,
        ];
        marks.into_iter().find(|mark| prefix == PREFIX && *mark as u16 == number)
    }

    /// Whether the group holds the conversations of a requester.
    pub(crate) fn is_for_requests(self) -> bool {
        matches!(self, Self::PlainRequests | Self::Requests | Self::RememberedRequests | Self::CommandRequest)
    }

    /// The same as a T-SQL condition on the group whose id is this expression.
    pub(crate) fn is_for_requests_in_sql(group: &str) -> String {
        let marked = Self::SQL_PREFIX;
        let pooled = Self::PoolDialog.sql_prefix();
        format!(
            "CONVERT(char(36), {group}) LIKE '{marked}%' AND CONVERT(char(36), {group}) NOT LIKE '{pooled}%'"
        )
    }

    /// The text that the id of a group with this mark starts with.
    pub(crate) fn sql_prefix(self) -> String {
        format!("{}{:04X}-", Self::SQL_PREFIX, self as u16)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_is_read_back_in_rust_and_by_its_prefix_in_sql() {
        let group = GroupMark::Requests.new_group();
        assert_eq!(GroupMark::of(group), Some(GroupMark::Requests));
        assert_ne!(group, GroupMark::Requests.new_group());
        assert!(group.to_string().to_uppercase().starts_with("55B0C0DE-0002-"));
        assert_eq!(GroupMark::Requests.sql_prefix(), "55B0C0DE-0002-");
        assert_eq!(GroupMark::of(Uuid::from_u128(2 << 80).into()), None);
    }
}
