//! Counting the messages that ending conversations would delete.

use std::collections::BTreeMap;
use std::fmt;

use crate::client::{Broker, ConversationHandle, ConversationState, ConversationSummary, Error, ServiceName};

/// Messages of the application that END CONVERSATION deletes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Losses {
    /// On the queue.
    unread: u64,
    /// In the transmission queue.
    pending: u64,
    /// Those of `pending` that the server still tries to deliver after the end. It deletes them if the dialog then fails.
    on_their_way: u64,
    /// In the transmission queue of the other side, because our queue is disabled.
    incoming: u64,
    /// Whether there may be more that this login cannot count.
    is_incomplete: bool,
}

/// What a user can do about the messages that an end would delete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WayOut {
    /// Some are on the queue.
    Receive,
    /// All are pending, and the server still tries to deliver them.
    Wait,
    /// Some are pending, and waiting may not be enough.
    Inspect,
    /// None is known, but this login cannot count them all.
    Count,
}

impl Losses {
    /// For a conversation about which this login can see nothing.
    pub(super) const UNKNOWN: Self =
        Self { unread: 0, pending: 0, on_their_way: 0, incoming: 0, is_incomplete: true };

    /// Whether it is certain that nothing is deleted.
    pub(super) fn is_nothing(self) -> bool {
        self == Self::default()
    }

    /// What the user can do instead of deleting the messages.
    pub(super) fn way_out(self) -> WayOut {
        let undelivered = self.pending + self.incoming;
        if self.unread > 0 {
            WayOut::Receive
        } else if undelivered == 0 {
            WayOut::Count
        } else if undelivered == self.on_their_way {
            WayOut::Wait
        } else {
            WayOut::Inspect
        }
    }

    pub(super) fn add(&mut self, other: Self) {
        self.on_their_way += other.on_their_way;
        self.unread += other.unread;
        self.pending += other.pending;
        self.incoming += other.incoming;
        self.is_incomplete |= other.is_incomplete;
    }
}

impl fmt::Display for Losses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} unread and {} pending messages", self.unread, self.pending + self.incoming)?;
        if self.on_their_way > 0 {
            write!(f, " (the server still tries to deliver {}, until the dialog fails)", self.on_their_way)?;
        }
        if self.incoming > 0 {
            write!(f, " ({} from the other side, which arrive if you enable the queue)", self.incoming)?;
        }
        if self.is_incomplete {
            f.write_str(", and any that this login cannot count")?;
        }
        Ok(())
    }
}

/// Counts losses. It reads the queue of each service once.
pub(super) struct LossCounter<'a> {
    broker: &'a Broker,
    /// Whether pending messages of an active conversation are deleted at once, as by an error or a cleanup.
    is_abrupt: bool,
    /// The only conversation that will be asked about, if there is just one.
    only: Option<ConversationHandle>,
    unread: BTreeMap<ServiceName, Option<BTreeMap<ConversationHandle, u64>>>,
    incoming: BTreeMap<ServiceName, BTreeMap<ConversationHandle, Option<u64>>>,
}

impl<'a> LossCounter<'a> {
    pub(super) fn new(broker: &'a Broker, is_abrupt: bool, only: Option<ConversationHandle>) -> Self {
        Self { broker, is_abrupt, only, unread: BTreeMap::new(), incoming: BTreeMap::new() }
    }

    /// Counts the messages that ending each of these conversations would delete.
    pub(super) async fn count_page(&mut self, page: &[ConversationSummary]) -> Result<Vec<Losses>, Error> {
        let conversations: Vec<_> = page.iter().map(|listed| listed.conversation).collect();
        let pending_counts = self.broker.admin().pending_counts(&conversations).await?;

        let mut counted = Vec::new();
        for ConversationSummary { conversation, state, service, .. } in page {
            let pending = pending_counts.get(conversation).copied().flatten();
            counted.push(self.count(ServiceName::new(service).ok(), *conversation, *state, pending).await?);
        }
        Ok(counted)
    }

    /// Counts the messages that ending a conversation of this service would delete, given how many are pending on it.
    pub(super) async fn count(
        &mut self,
        service: Option<ServiceName>,
        conversation: ConversationHandle,
        state: ConversationState,
        pending: Option<u64>,
    ) -> Result<Losses, Error> {
        let incoming = match &service {
            Some(service) => self.count_incoming(service, conversation).await?,
            None => Some(0),
        };
        let unread = match service {
            Some(service) => self.count_unread(service, conversation).await?,
            None => None,
        };

        let is_deleted_at_once = self.is_abrupt || state.is_finished();
        Ok(Losses {
            unread: unread.unwrap_or(0),
            pending: pending.unwrap_or(0),
            on_their_way: if is_deleted_at_once { 0 } else { pending.unwrap_or(0) },
            incoming: incoming.unwrap_or(0),
            is_incomplete: unread.is_none() || pending.is_none() || incoming.is_none(),
        })
    }

    /// `None` if the queue is disabled, and this login cannot count. No login can count the messages of another server.
    async fn count_incoming(
        &mut self,
        service: &ServiceName,
        conversation: ConversationHandle,
    ) -> Result<Option<u64>, Error> {
        if !self.incoming.contains_key(service) {
            let counts = self.broker.admin().incoming_counts(service, self.only).await?;
            self.incoming.insert(service.clone(), counts);
        }
        let count = self.incoming.get(service).and_then(|counts| counts.get(&conversation)).copied();
        Ok(count.unwrap_or(Some(0)))
    }

    async fn count_unread(
        &mut self,
        service: ServiceName,
        conversation: ConversationHandle,
    ) -> Result<Option<u64>, Error> {
        if !self.unread.contains_key(&service) {
            let counts = self.broker.admin().unread_counts(&service, self.only).await?;
            self.unread.insert(service.clone(), counts);
        }
        let counts = self.unread.get(&service).and_then(Option::as_ref);
        Ok(counts.map(|counts| counts.get(&conversation).copied().unwrap_or(0)))
    }
}
