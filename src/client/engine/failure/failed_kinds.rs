//! Decides whether a handled system message shows that the handler's dependencies work. Pure.
//!
//! Error, EndDialog and timer messages each have a handler of their own, which often does nothing and so succeeds
//! during an outage. Its success therefore counts only if no other kind of message has failed.

use std::mem::{Discriminant, discriminant};

use crate::client::values::MessageKind;

/// The kinds of the messages that have failed since the last success that counted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum FailedKinds {
    #[default]
    None,
    Only(Discriminant<MessageKind>),
    Several,
}

impl FailedKinds {
    pub(crate) fn add(&mut self, kind: &MessageKind) {
        let only = Self::Only(discriminant(kind));
        *self = if *self == Self::None || *self == only { only } else { Self::Several };
    }

    /// Whether all failures were system messages of this kind. For application messages, the consumer decides what a
    /// success proves.
    pub(crate) fn are_all_of_system_kind(self, kind: &MessageKind) -> bool {
        *kind != MessageKind::User && self == Self::Only(discriminant(kind))
    }
}
