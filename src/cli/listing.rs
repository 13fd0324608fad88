//! Lists with a maximum length, which say on standard error when they are shortened.

use std::fmt::Display;

use super::terminal;

/// The first items of a list, and whether there are more.
pub(super) struct Listing<T> {
    pub(super) items: Vec<T>,
    has_more: bool,
}

/// How many items to fetch for a list of `max`. One extra item reveals whether there are more.
pub(super) fn to_fetch(max: u32) -> u32 {
    max.saturating_add(1).min(i32::MAX.unsigned_abs())
}

impl<T> Listing<T> {
    /// The first `max` of the items that were fetched.
    pub(super) fn new(mut items: Vec<T>, max: u32) -> Self {
        let has_more = items.len() > max as usize;
        items.truncate(max as usize);
        Self { items, has_more }
    }

    /// If the list is shortened, reports that there are more `what` and that `option` shows them.
    pub(super) fn note_more(&self, what: &str, option: impl Display) {
        if self.has_more {
            let shown = self.items.len();
            terminal::remark(format_args!("there are more {what} than the {shown} shown; use {option}"));
        }
    }

    /// Like `note_more`, for a command that pages with `--after` and an id.
    pub(super) fn note_next_page(&self, what: &str, id: impl Fn(&T) -> i64) {
        let after = self.items.last().map(|last| format!(", or --after {} for the next ones", id(last)));
        self.note_more(what, format_args!("a larger --max{}", after.unwrap_or_default()));
    }
}
