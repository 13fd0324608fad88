//! The progress and outcome of recent actions.
//!
//! An action runs as a task, so closing its tab does not stop it halfway. The next page refers to the action only by
//! number, so a crafted URL cannot inject text into a page.

use std::collections::VecDeque;
use std::sync::Mutex;
use std::time::SystemTime;

use tokio::sync::watch;

use super::lock;

/// How many actions are remembered.
const REMEMBERED: usize = 100;

#[derive(Clone, Debug)]
pub(super) enum Progress {
    /// `total` is 0 if it is not known.
    Running { done: usize, total: usize },
    /// `outcome` describes the success or the failure.
    Ended { outcome: Result<String, String>, at: SystemTime },
}

#[derive(Default)]
pub(super) struct Tasks(Mutex<VecDeque<(u64, watch::Receiver<Progress>)>>);

impl Tasks {
    /// Returns the number of a new action, and the sender for its progress.
    pub(super) fn add(&self) -> (u64, watch::Sender<Progress>) {
        let (sender, receiver) = watch::channel(Progress::Running { done: 0, total: 0 });
        let mut tasks = lock(&self.0);
        let number = tasks.back().map_or(1, |(last, _)| last + 1);
        if tasks.len() == REMEMBERED {
            tasks.pop_front();
        }
        tasks.push_back((number, receiver));
        (number, sender)
    }

    pub(super) fn progress(&self, number: u64) -> Option<Progress> {
        lock(&self.0).iter().find(|(each, _)| *each == number).map(|(_, progress)| progress.borrow().clone())
    }
}
