//! What a consumer knows about the requeued letters of its queue. Pure.
//!
//! The waiting messages of a dialog wait for its letters, unless those are on a retry schedule. The periodic check of the
//! tables says whether there are any. If so, the readers receive groups by name, and only those that a listing has found
//! free of letters. The letters are taken from their table in turn with those groups.

use uuid::Uuid;

use crate::client::runtime::HashSet;
use crate::client::statements::Selection;
use crate::client::values::Message;

#[derive(Debug)]
pub(super) enum Letters {
    /// The tables have not been checked since the consumer has started or resumed.
    Unknown,
    Absent,
    Present {
        /// The groups that need not wait, according to the latest listing.
        free: HashSet<Uuid>,
        /// How many of the listed groups have to wait.
        held: usize,
    },
}

impl Letters {
    /// Records the result of a check. Returns whether letters have appeared, which outdates the listing.
    pub(super) fn checked(&mut self, has_letters: bool) -> bool {
        let have_appeared = has_letters && !self.are_present();
        if have_appeared {
            *self = Self::Present { free: HashSet::default(), held: 0 };
        } else if !has_letters {
            *self = Self::Absent;
        }
        have_appeared
    }

    /// Records a listing of this many groups, of which these are `free`.
    pub(super) fn listed(&mut self, groups: usize, free: impl Iterator<Item = Uuid>) {
        if self.are_present() {
            let free: HashSet<_> = free.collect();
            *self = Self::Present { held: groups.saturating_sub(free.len()), free };
        }
    }

    pub(super) fn are_unknown(&self) -> bool {
        matches!(self, Self::Unknown)
    }

    pub(super) fn are_present(&self) -> bool {
        matches!(self, Self::Present { .. })
    }

    /// How many groups a listing probably has to leave out.
    pub(super) fn held_groups(&self) -> usize {
        match self {
            Self::Present { held, .. } => *held,
            Self::Unknown | Self::Absent => 0,
        }
    }

    /// Whether the messages of a group may be received.
    pub(super) fn allow(&self, group: Uuid) -> bool {
        match self {
            Self::Unknown => false,
            Self::Absent => true,
            Self::Present { free, .. } => free.contains(&group),
        }
    }

    /// Whether a batch may be handled. It may have been requested before the letters were known.
    pub(super) fn allow_batch(&self, selection: Selection, messages: &[Message]) -> bool {
        matches!(self, Self::Absent)
            || !matches!(selection, Selection::NextGroup | Selection::Listed)
            || messages.iter().all(|message| self.allow(message.group.as_uuid()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn while_there_are_letters_only_a_listing_frees_a_group() {
        let [one, other] = [1, 2].map(Uuid::from_u128);
        let mut letters = Letters::Unknown;
        assert!(!letters.allow(one));
        assert!(letters.checked(true) && !letters.allow(one));

        letters.listed(2, [one].into_iter());
        assert!(!letters.checked(true));
        assert_eq!((letters.allow(one), letters.allow(other), letters.held_groups()), (true, false, 1));

        assert!(!letters.checked(false));
        letters.listed(2, [one].into_iter());
        assert!(letters.allow(other));
    }
}
