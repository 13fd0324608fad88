//! Progress bars for long work. They appear only on a terminal, so pipes and logs stay clean.

use std::borrow::Cow;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

/// A spinner with a count, for work of unknown size.
pub(super) fn counter(what: impl Into<Cow<'static, str>>) -> ProgressBar {
    let style = ProgressStyle::with_template("{spinner} {human_pos} {msg}, {per_sec}, {elapsed}");
    let bar = ProgressBar::new_spinner().with_style(style.expect("the template is checked by a test"));
    bar.enable_steady_tick(Duration::from_millis(100));
    bar.with_message(what)
}

/// A spinner with a message that its owner keeps current.
pub(super) fn spinner(message: &'static str) -> ProgressBar {
    let style = ProgressStyle::with_template("{spinner} {elapsed}: {wide_msg}");
    let bar = ProgressBar::new_spinner().with_style(style.expect("the template is checked by a test"));
    bar.enable_steady_tick(Duration::from_millis(100));
    bar.with_message(message)
}

/// A progress bar for work of known size.
pub(super) fn bar(whole: u64) -> ProgressBar {
    let style = ProgressStyle::with_template("{bar:40} {human_pos} of {human_len}, {per_sec}, {eta} left");
    ProgressBar::new(whole).with_style(style.expect("the template is checked by a test"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn creating_a_counter_and_a_bar_does_not_panic() {
        super::counter("messages").inc(1);
        super::spinner("counting").set_message("2 messages");
        super::bar(2).inc(1);
    }
}
