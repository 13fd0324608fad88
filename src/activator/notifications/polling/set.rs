//! The pollers of all notification services.

use super::{PollContext, group_counts};
use crate::activator::config::Config;
use crate::activator::connections::Link;
use crate::activator::inbox::EventSender;
use crate::activator::monitoring::status::{Board, FullPolls};
use crate::activator::notifications::reenabling::Reenabling;
use crate::activator::notifications::roster::Roster;
use crate::activator::supervisor::CountRequest;
use crate::client::runtime::HashMap;
use std::sync::Arc;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio_util::sync::{CancellationToken, DropGuard};

/// The polling tasks. Dropping this stops them all.
#[derive(Debug)]
pub(crate) struct Pollers {
    tasks: JoinSet<()>,
    /// By position of the service in the configuration.
    running: HashMap<usize, Running>,
    full_polls: FullPolls,
    config: watch::Sender<Arc<Config>>,
    roster: watch::Sender<Roster>,
    board: Board,
    reenabling: Reenabling,
    events: EventSender,
}

/// The tasks of one notification service. Dropping this stops them.
#[derive(Debug)]
struct Running {
    counts: mpsc::UnboundedSender<CountRequest>,
    _stop: DropGuard,
}

impl Pollers {
    /// Creates an empty set. The pollers report to `board` and `events`.
    pub(crate) fn new(
        config: Arc<Config>,
        board: Board,
        reenabling: Reenabling,
        events: EventSender,
    ) -> Self {
        Self {
            tasks: JoinSet::new(),
            running: HashMap::default(),
            full_polls: FullPolls::default(),
            config: watch::Sender::new(config),
            roster: watch::Sender::new(Roster::default()),
            board,
            reenabling,
            events,
        }
    }

    /// Starts the poller of the notification service at position `index`, replacing any earlier one.
    pub(crate) fn start(&mut self, index: usize, service: &str, link: Link) {
        let stop = CancellationToken::new();
        self.roster.send_modify(|roster| roster.add(index, service, link.options().clone()));
        let context = PollContext {
            listener: index,
            service: service.to_owned(),
            link,
            config: self.config.subscribe(),
            roster: self.roster.clone(),
            board: self.board.clone(),
            reenabling: self.reenabling.clone(),
            events: self.events.clone(),
            stop: stop.clone(),
        };
        let (sender, requests) = mpsc::channel(1);
        self.full_polls.add(index, sender);
        let (counts, count_requests) = mpsc::unbounded_channel();
        self.running.insert(index, Running { counts, _stop: stop.drop_guard() });

        self.tasks.spawn(group_counts::run(context.clone(), count_requests));
        self.tasks.spawn(super::run(context, requests));
        while self.tasks.try_join_next().is_some() {}
    }

    /// Stops the poller of the service at position `index`.
    pub(crate) fn stop(&mut self, index: usize) {
        self.full_polls.remove(index);
        self.running.remove(&index);
        self.roster.send_modify(|roster| roster.remove(index));
    }

    /// Stops all pollers.
    pub(crate) fn stop_all(&mut self) {
        self.full_polls.clear();
        self.running.clear();
        self.roster.send_replace(Roster::default());
    }

    /// Passes a new configuration to the pollers.
    pub(crate) fn configure(&self, config: Arc<Config>) {
        self.config.send_replace(config);
    }

    /// Counts a backlog in the background, unless its notification service is stopped.
    pub(crate) fn count_backlog(&self, request: CountRequest) {
        if let Some(running) = self.running.get(&request.source.listener) {
            // Without a count, notifications still add processes.
            let _ = running.counts.send(request);
        }
    }

    /// Returns a handle that requests polls.
    pub(crate) fn full_polls(&self) -> FullPolls {
        self.full_polls.clone()
    }
}
