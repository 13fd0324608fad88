//! The health of applications and watches, which every page takes from here.
//!
//! Both depend on their queues, so neither can look healthy beside a card that says otherwise.

use super::applications::own_health;
use super::{Health, Page, Problem};
use crate::activator::status::{AppStatus, PairRole, Status};
use crate::cli::console::observation::{Observation, QueueView};
use crate::cli::watch::{Backlog, ShownWatch, UNKNOWN};
use crate::diagnosis::Finding;

/// The health of a watch or of one of its consumers, and the text of its badge.
#[derive(Clone, Copy)]
pub(in crate::cli::console) struct WatchHealth<'a> {
    pub(in crate::cli::console) health: Health,
    pub(in crate::cli::console) state: &'a str,
}

impl Observation {
    /// Its own warnings count, and so do a stuck queue and the problems of its jobs and retries. The queue's other
    /// warnings, such as an old dead letter, say nothing about the application.
    pub(in crate::cli::console) fn health_of_application(&self, status: &Status, app: &AppStatus) -> Health {
        let is_standby = status.pair.as_ref().is_some_and(|pair| pair.role == PairRole::Standby);
        let own = own_health(app).min(if is_standby { Health::Unknown } else { Health::Good });
        let Some(queue) = self.queue_of_application(&app.queue) else { return own };

        let counts =
            |it: &&Problem| it.health_of(queue) == Health::Stuck || matches!(it.page, Some(Page::Retries(_)));
        self.problems.iter().filter(counts).map(|it| it.health_of(queue)).fold(own, Health::min)
    }

    pub(in crate::cli::console) fn health_of_watch<'a>(&'a self, watch: &'a ShownWatch) -> WatchHealth<'a> {
        let own = WatchHealth::of_watch(watch);
        self.queues_of_watch(watch).fold(own, |worst, queue| self.with_problems_of(queue, worst))
    }

    /// The worse of `own` and the health of the consumer's queue.
    pub(in crate::cli::console) fn health_of_consumer<'a>(
        &'a self,
        backlog: &Backlog,
        own: WatchHealth<'a>,
    ) -> WatchHealth<'a> {
        self.queue_of_consumer(backlog).map_or(own, |queue| self.with_problems_of(queue, own))
    }

    /// Its own queue, and those of its subscribers.
    pub(in crate::cli::console) fn queues_of_watch<'a>(
        &'a self,
        watch: &'a ShownWatch,
    ) -> impl Iterator<Item = &'a QueueView> {
        let backlogs = watch.subscribers.iter().map(|it| &it.backlog).chain([&watch.backlog]);
        backlogs.filter_map(move |backlog| self.queue_of_consumer(backlog))
    }

    pub(in crate::cli::console) fn queue_of_consumer(&self, backlog: &Backlog) -> Option<&QueueView> {
        let service = backlog.service.as_ref()?;
        self.queues.iter().find(|queue| queue.services.contains(service))
    }

    fn with_problems_of<'a>(&'a self, queue: &QueueView, own: WatchHealth<'a>) -> WatchHealth<'a> {
        let of_queue =
            self.problems.iter().map(|it| WatchHealth { health: it.health_of(queue), state: &it.id });
        of_queue.fold(own, |worst, next| if next.health < worst.health { next } else { worst })
    }
}

impl<'a> WatchHealth<'a> {
    /// The health as `watch list` finds it.
    pub(in crate::cli::console) fn of(state: &'a str, findings: &[Finding]) -> Self {
        let health = if state == UNKNOWN { Health::Unknown } else { Health::worst_of(findings) };
        Self { health, state }
    }

    /// Likewise for a whole watch, which is stuck if it is stale.
    pub(in crate::cli::console) fn of_watch(watch: &'a ShownWatch) -> Self {
        let own = Self::of(&watch.state, &watch.findings);
        if watch.stale { Self { health: Health::Stuck, ..own } } else { own }
    }
}
