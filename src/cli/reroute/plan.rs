//! Decides which pooled dialogs `reroute` retires. Pure.

use crate::client::inspect::Snapshot;
use crate::client::{ConversationHandle, DialogOptions};
use crate::diagnosis::{RouteEnd, RouteRule, explain_route};

/// A working dialog of the pump or of a pool of the library.
pub(super) struct PooledDialog {
    pub(super) handle: ConversationHandle,
    pub(super) from_service: String,
    pub(super) is_of_pump: bool,
    /// The broker instance that it named, or that has acknowledged it.
    pub(super) broker: Option<String>,
    /// `None` for a pool with uncommon options.
    pub(super) options: Option<DialogOptions>,
    pub(super) pending: i64,
}

/// What `reroute` does with a dialog.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Decision {
    Retire,
    /// A new dialog would go the same way, and its messages could overtake the unread ones.
    KeepRouted,
    /// Its messages are meant for that broker instance alone.
    KeepNamed,
}

impl Decision {
    pub(super) fn words(self) -> &'static str {
        match self {
            Self::Retire => "retire",
            Self::KeepRouted => "keep: it already follows the routes",
            Self::KeepNamed => "keep: its sender names that broker instance",
        }
    }
}

pub(super) fn decide(seen: &Snapshot, service: &str, dialog: &PooledDialog) -> Decision {
    let own_way = explain_route(seen, service, dialog.broker.as_deref());
    let new_way = explain_route(seen, service, None);
    let stays_on_this_server = match (&own_way.choices[..], &new_way.choices[..]) {
        ([own], [new]) => matches!(own.end, RouteEnd::Arrives(_)) && own.end == new.end,
        _ => false,
    };
    match dialog.options {
        _ if stays_on_this_server => Decision::KeepRouted,
        Some(options) if options.names_broker => Decision::KeepNamed,
        // Its sender may have named its broker, or may need encryption that is not set up yet.
        None if dialog.broker.is_none() || own_way.rule == RouteRule::ServiceAndBroker => {
            Decision::KeepRouted
        }
        _ => Decision::Retire,
    }
}
