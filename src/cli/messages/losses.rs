//! Counting the messages that ending conversations would delete.

use std::collections::BTreeMap;
use std::fmt;

use crate::cli::terminal;
use crate::client::{Broker, ConversationHandle, ConversationState, Error, ServiceName};

/// Messages of the application that END CONVERSATION deletes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Losses {
    /// On the queue.
    unread: u64,
    /// In the transmission queue.
    pending: u64,
    /// In the transmission queue of the other side, because our queue is disabled.
    incoming: u64,
    /// Whether there may be more that this login cannot count.
    is_incomplete: bool,
}

impl Losses {
    /// For a conversation about which this login can see nothing.
    pub(super) const UNKNOWN: Self = Self { unread: 0, pending: 0, incoming: 0, is_incomplete: true };

    /// Whether it is certain that nothing is deleted.
    pub(super) fn is_nothing(self) -> bool {
        self == Self::default()
    }

    pub(super) fn add(&mut self, other: Self) {
        self.unread += other.unread;
        self.pending += other.pending;
        self.incoming += other.incoming;
        self.is_incomplete |= other.is_incomplete;
    }
}

impl fmt::Display for Losses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} unread and {} pending messages", self.unread, self.pending + self.incoming)?;
        if self.incoming > 0 {
            write!(f, " ({} from the other side, which arrive if you enable the queue)", self.incoming)?;
        }
        if self.is_incomplete {
            f.write_str(", and any that this login has no permission to count")?;
        }
        Ok(())
    }
}

/// Counts losses. It reads the queue of each service once.
pub(super) struct LossCounter<'a> {
    broker: &'a Broker,
    /// Whether pending messages of an active conversation are deleted too, as by an error or a cleanup.
    is_abrupt: bool,
    /// The only conversation that will be asked about, if there is just one.
    only: Option<ConversationHandle>,
    unread: BTreeMap<ServiceName, Option<BTreeMap<ConversationHandle, u64>>>,
    incoming: BTreeMap<ServiceName, BTreeMap<ConversationHandle, Option<u64>>>,
    has_warned: bool,
}

impl<'a> LossCounter<'a> {
    pub(super) fn new(broker: &'a Broker, is_abrupt: bool, only: Option<ConversationHandle>) -> Self {
        Self {
            broker,
            is_abrupt,
            only,
            unread: BTreeMap::new(),
            incoming: BTreeMap::new(),
            has_warned: false,
        }
    }

    /// Counts the messages that ending a conversation of this service would delete.
    pub(super) async fn count(
        &mut self,
        service: Option<ServiceName>,
        conversation: ConversationHandle,
        state: ConversationState,
    ) -> Result<Losses, Error> {
        let incoming = match &service {
            Some(service) => self.count_incoming(service, conversation).await?,
            None => 0,
        };
        let unread = match service {
            Some(service) => self.count_unread(service, conversation).await?,
            None => None,
        };
        let pending = match self.is_abrupt || state.is_finished() {
            true => self.broker.admin().undelivered(conversation).await?.pending,
            false => Some(0),
        };
        Ok(Losses {
            unread: unread.unwrap_or(0),
            pending: pending.unwrap_or(0),
            incoming,
            is_incomplete: unread.is_none() || pending.is_none(),
        })
    }

    /// No login can count the messages of another server, so an unknown count only gets a warning.
    async fn count_incoming(
        &mut self,
        service: &ServiceName,
        conversation: ConversationHandle,
    ) -> Result<u64, Error> {
        if !self.incoming.contains_key(service) {
            let counts = self.broker.admin().incoming_counts(service, self.only).await?;
            self.incoming.insert(service.clone(), counts);
        }
        let count = self.incoming.get(service).and_then(|counts| counts.get(&conversation)).copied();
        if count == Some(None) && !std::mem::replace(&mut self.has_warned, true) {
            terminal::remark(format_args!(
                "warning: the queue of {service} is disabled, and this login cannot count the messages that the other \
                 side has yet to deliver. Ending a conversation discards them"
            ));
        }
        Ok(count.flatten().unwrap_or(0))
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
