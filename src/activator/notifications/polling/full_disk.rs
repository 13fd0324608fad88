//! Keeps a full state disk from making a working handler look silent.
//!
//! The activator sees the output of an adopted process, and of any process outside Linux, only when its files grow.

use super::hanging::Unread;
use crate::activator::monitoring::status::Board;
use crate::activator::state::state_file;
use crate::activator::tasks::blocking::blocking;
use crate::activator::tasks::clock;

/// Restarts the silence of such processes if the disk is full. It tries the disk only while a message waits for one.
pub(super) async fn restart_silence(board: &Board, app: &str, unread: Unread) {
    let without_pipes = board.without_pipes(app);
    let mut silent = board.silences(app);
    silent.retain(|process| {
        without_pipes.contains(&process.launch)
            && process.stalled_for(unread.despite_readers, clock::now()).is_some()
    });

    let dir = board.own_address().state_dir.clone();
    if !silent.is_empty() && blocking(move || state_file::is_disk_full(&dir)).await {
        silent.iter().for_each(|process| board.wrote(app, process.launch));
    }
}
