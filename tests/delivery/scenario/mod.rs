//! What one run of the simulation does, as plain values. Pure.

mod generate;
mod message;
mod random;
mod tests;

use std::fmt;

use super::producers::replicas;
pub(crate) use message::{Action, MessageId, Order};

/// From this seed on, scenarios in virtual time have their target on another server.
pub(crate) const FIRST_REMOTE_SEED: u64 = 1_000_000;

/// How a scenario is played.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// On one thread, a paused clock and a faulty link in memory. The seed determines every event.
    Virtual,
    /// On several threads, the machine's clock and TCP, with processes among the producers and consumers.
    Real,
}

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Scenario {
    pub(crate) seed: u64,
    pub(crate) mode: Mode,
    /// Whether a breach of the rule for Error messages fails the seed.
    pub(crate) audits_errors: bool,
    /// The link delays each request by at least 1 and at most this many milliseconds. Only in virtual time.
    pub(crate) max_delay: u64,
    /// If the target is on another server: how many milliseconds a message or an acknowledgement takes.
    pub(crate) server_delay: Option<u64>,
    pub(crate) tables: Tables,
    /// `None` leaves every setting of the product at its default.
    pub(crate) settings: Option<Settings>,
    pub(crate) producers: Vec<Producer>,
    pub(crate) consumers: Vec<Consumer>,
    pub(crate) orders: Vec<Order>,
    pub(crate) steps: Vec<Step>,
}

/// Which of the library's tables exist.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Tables {
    None,
    DeadLetters,
    All,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Settings {
    pub(crate) readers: usize,
    pub(crate) batch: u32,
    pub(crate) poison: Poison,
    /// Pools retire their idle dialogs after each wave.
    pub(crate) retire_idle: bool,
    /// Requests time out at once, so their replies are late.
    pub(crate) impatient: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Poison {
    Default,
    CountFirst,
    RetryTable,
    EndConversation,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Queue {
    /// The queue of the target service.
    Orders,
    /// The queue of the initiators.
    Replies,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Producer {
    pub(crate) kind: ProducerKind,
    /// The queue of its own service. `Orders` is a service that both sends requests and receives orders.
    pub(crate) queue: Queue,
    /// Whether it closes its dialogs at `Step::Close`. Otherwise it is dropped.
    pub(crate) closes: bool,
    /// It uses a contract that the target rejects.
    pub(crate) rejected: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ProducerKind {
    Sender,
    KeyedSender,
    Dialog,
    Outbox,
    /// `Broker::begin`.
    Transaction,
    /// `Delivery::send_to` in a worker of its own.
    Handler,
    Delayed,
    Request {
        replicas: usize,
    },
    /// Plain T-SQL that sends and ends the dialog in one transaction.
    Script,
    /// `EXEC ssbroker.send`, whose dialogs the pump in the database manages.
    Procedure,
    /// `ssbroker send`, closed by `ssbroker end`.
    Command,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Consumer {
    pub(crate) kind: ConsumerKind,
    pub(crate) queue: Queue,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConsumerKind {
    Worker,
    LongWorker,
    /// A worker with `jobs`.
    Jobs,
    /// A `Receiver` with `execute_and_commit`. It reads beside a worker, and never fails a message.
    Receiver,
    Feed,
    /// An application of kind `http`.
    Http,
    /// `ssbroker receive`.
    Command,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// All producers send their orders of this wave at the same time.
    Send(usize),
    StartConsumers,
    /// Every producer is closed or dropped.
    Close,
    Inject(Fault),
    /// Lets the producers and consumers run undisturbed.
    Wait {
        minutes: u64,
    },
    /// Waits until the consumers have nothing more to do.
    Settle,
}

/// Faults that happen at a step. `Order::malformed` and `Producer::rejected` are the other two.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    ExpireLifetime,
    /// `ERROR_BROKER_CONVERSATIONS`.
    Restore,
    DisableQueue,
    EnableQueue,
    BeginOutage(Outage),
    EndOutage,
    /// All connections are cut, or the idle ones become read-only.
    FailOver,
    /// A consumer's savepoint is missing at this rollback from now, to each of its two savepoints.
    LoseSavepoint {
        nth: u64,
    },
    /// One connection is cut at this commit from now.
    CutCommit {
        nth: u64,
        committed: bool,
    },
    /// The link closes all connections and refuses new ones, while the next steps go on.
    CutLink {
        seconds: u64,
    },
    /// The link delivers nothing, while the next steps go on. Then it delivers all that it has held.
    HoldLink {
        seconds: u64,
    },
    /// The two servers cannot reach each other, while the next steps go on.
    CutServers {
        seconds: u64,
    },
    /// The server of this queue gets no acknowledgements, while the next steps go on.
    LoseAcknowledgements {
        seconds: u64,
        at: Queue,
    },
    /// The consumers stop gracefully and start again.
    Shutdown,
    /// The consumers die and start again.
    Kill,
}

/// How handlers of orders report that their dependency is unreachable.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Outage {
    RetryAfter,
    PlainError,
}

impl ProducerKind {
    pub(crate) fn uses_pool(self) -> bool {
        matches!(self, Self::Sender | Self::KeyedSender | Self::Outbox | Self::Delayed)
            || matches!(self, Self::Transaction | Self::Handler)
    }

    pub(crate) fn is_request(self) -> bool {
        matches!(self, Self::Request { .. })
    }
}

impl Scenario {
    pub(crate) fn poison(&self) -> Poison {
        self.settings.map_or(Poison::Default, |settings| settings.poison)
    }

    pub(crate) fn is_remote(&self) -> bool {
        self.server_delay.is_some()
    }

    pub(crate) fn retires_dialogs(&self) -> bool {
        self.settings.is_some_and(|settings| settings.retire_idle)
    }

    /// Whether the pools have a rate limit.
    pub(crate) fn limits_rate(&self) -> bool {
        self.settings.is_some() && self.seed % 7 % 3 == 1
    }

    /// How many overlapping calls of `flush` each process makes after a wave. They repair dialogs, so half of the seeds
    /// leave that to other code. On real time they are rarer, because each may wait for seconds.
    pub(crate) fn flushes_after(&self, wave: usize) -> usize {
        match (self.seed % 4, self.mode) {
            (0, _) if wave == 0 => 2,
            (0 | 3, Mode::Virtual) => 1 + wave,
            _ => 0,
        }
    }

    /// Whether the workers and the command that read orders have only the documented grants. Such a login could not
    /// end the dialogs that a producer has begun from that queue.
    pub(crate) fn restricts_consumers(&self) -> bool {
        let is_only_target = self.producers.iter().all(|producer| producer.queue == Queue::Replies);
        self.tables == Tables::All && is_only_target && self.seed % 7 < 4
    }

    pub(crate) fn orders_of(&self, producer: usize) -> impl Iterator<Item = &Order> {
        self.orders.iter().filter(move |order| order.producer == producer)
    }

    pub(crate) fn producer_of(&self, id: MessageId) -> Producer {
        self.producers[self.orders[id.number()].producer]
    }

    pub(crate) fn faults(&self) -> impl Iterator<Item = Fault> {
        self.steps.iter().filter_map(|step| if let Step::Inject(fault) = step { Some(*fault) } else { None })
    }

    pub(crate) fn has_fault(&self, fault: Fault) -> bool {
        self.steps.contains(&Step::Inject(fault))
    }

    pub(crate) fn has_action(&self, action: Action) -> bool {
        self.orders.iter().any(|order| order.action == action || order.reply == Some(action))
    }

    pub(crate) fn has_producer(&self, kind: ProducerKind) -> bool {
        self.producers.iter().any(|producer| producer.kind == kind)
    }

    pub(crate) fn has_consumer(&self, kind: ConsumerKind) -> bool {
        self.consumers.iter().any(|consumer| consumer.kind == kind)
    }

    /// How many faults cut connections.
    pub(crate) fn interruptions(&self) -> usize {
        use Fault::{CutCommit, CutLink, FailOver, HoldLink, Kill, Restore};
        let cuts = |fault: &Fault| {
            matches!(fault, Restore | FailOver | CutCommit { .. } | Kill | CutLink { .. } | HoldLink { .. })
        };
        self.faults().filter(cuts).count()
    }

    /// Whether a handler returns an error that counts as an attempt.
    pub(crate) fn has_failures(&self) -> bool {
        [Action::FailOnce, Action::Fail, Action::Reject].into_iter().any(|action| self.has_action(action))
            || self.has_fault(Fault::BeginOutage(Outage::PlainError))
    }

    /// Whether a conversation may be ended with an error, which moves its unread messages to the dead letters.
    pub(crate) fn ends_with_errors(&self) -> bool {
        self.has_action(Action::EndWithError)
            || (self.poison() == Poison::EndConversation && self.has_failures())
    }

    /// Whether every dialog works until its producer closes it.
    pub(crate) fn keeps_dialogs(&self) -> bool {
        let fails = self.has_fault(Fault::ExpireLifetime)
            || self.has_fault(Fault::Restore)
            || self.orders.iter().any(|order| order.malformed)
            || self.producers.iter().any(|producer| producer.rejected);
        let ends = self.has_action(Action::End)
            || self.ends_with_errors()
            || (self.tables == Tables::None && self.has_failures());
        !(fails || ends || self.retires_dialogs())
    }

    fn describe_producer(&self, index: usize) -> String {
        let producer = self.producers[index];
        let orders: Vec<&Order> = self.orders_of(index).collect();
        let mut words = vec![
            format!("{:?} on {:?}", producer.kind, producer.queue),
            format!("orders {}-{}", orders[0].number, orders[orders.len() - 1].number),
            if producer.closes { "closes" } else { "is dropped" }.to_owned(),
        ];
        words.extend(orders[0].reply.map(|_| "gets replies".to_owned()));
        if producer.kind.uses_pool() {
            words.push(format!("{} processes", replicas::count(self)));
            words.extend(replicas::restart(self).then(|| "restarts".to_owned()));
            words.extend(self.limits_rate().then(|| "has a rate".to_owned()));
        }
        words.extend(producer.rejected.then(|| "rejected contract".to_owned()));
        for order in orders {
            let number = order.number;
            words.extend(order.malformed.then(|| format!("order-{number} malformed")));
            words.extend(
                (order.action != Action::Store).then(|| format!("order-{number} {:?}", order.action)),
            );
            let reply = order.reply.filter(|action| *action != Action::Store);
            words.extend(reply.map(|action| format!("reply-{number} {action:?}")));
        }
        words.join(", ")
    }
}

impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let settings =
            self.settings.map_or("default settings".to_owned(), |settings| format!("{settings:?}"));
        writeln!(f, "  tables: {:?}; {settings}; requests take up to {} ms", self.tables, self.max_delay)?;
        if self.restricts_consumers() {
            writeln!(f, "  the consumers of orders have only the documented grants")?;
        }
        if let Some(delay) = self.server_delay {
            writeln!(f, "  the target is on another server, {delay} ms away")?;
        }
        for index in 0..self.producers.len() {
            writeln!(f, "  producer {index}: {}", self.describe_producer(index))?;
        }
        let consumers: Vec<String> =
            self.consumers.iter().map(|each| format!("{:?} on {:?}", each.kind, each.queue)).collect();
        writeln!(f, "  consumers: {}", consumers.join(", "))?;
        write!(f, "  steps: {:?}", self.steps)
    }
}
