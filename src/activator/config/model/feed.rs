//! How messages are passed to a handler that does not receive by itself.
//!
//! Plain values.

use std::time::Duration;

use super::http::HttpSettings;
use crate::client::Charset;
use crate::client::engine::EndFirst;

/// The settings of feed-mode handlers; `feed = { ... }` in `activator.toml`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct FeedSettings {
    /// The maximum number of messages received in one transaction, 1 to 1000; a batch is also limited to 16 MiB. The
    /// handler gets them one at a time. Default 50.
    pub batch: u32,
    /// How many times a message is tried before it goes to `dead_letter`, 1 to 1000. An attempt counts only if the
    /// handler read the message, and a `retry` answer does not count. Default 3.
    pub attempts: u32,
    /// The delay before a message is retried, if the handler failed or did not request a different delay; may be zero.
    /// Default 5 s.
    pub retry: Duration,
    /// What happens to a message that has failed `attempts` times, or that the handler answers with `dead`. Default
    /// [`DeadLetter::Table`].
    pub dead_letter: DeadLetter,
    /// Whether dead-lettering a message also ends its conversation with an error, if the conversation has carried no
    /// other message. A caller that waits for a reply then gets the error instead of a timeout. Default false.
    pub notify_sender: bool,
    /// Whether the handler also gets system messages (end of dialog, error, timer). Default false: the
    /// activator ends their conversation once none of its messages is unread.
    pub system: bool,
    /// Size in bytes above which a body is handed over as a file; 0 does that for every body. Default 1 MiB.
    pub file_above: u64,
    /// How long a handler is kept without a message before its input is closed; zero closes it as soon as the
    /// queue is empty. Default 10 s.
    pub idle: Duration,
    /// A handler is replaced after it has read this many messages, which limits the effect of a leak. Default `None`:
    /// never.
    pub restart_after: Option<u32>,
    /// The encoding of all bodies. Default `None`: each body is read as UTF-8 or UTF-16.
    pub encoding: Option<BodyEncoding>,
    /// The endpoint that gets the messages in place of a process, for `kind = "http"`. The other settings then
    /// come from `[app.http]`, which has other defaults and lacks `system`, `file_above`, `idle` and `restart_after`.
    pub http: Option<Box<HttpSettings>>,
    /// After which messages the activator ends a conversation without waiting for the peer.
    pub(crate) end: EndFirst,
    /// Present with `jobs = true`.
    pub(crate) jobs: Option<JobSettings>,
    /// `feed.retry_schedule`. An endpoint has its own, and [`Self::schedule`] returns the one that applies.
    pub(in crate::activator::config) retry_schedule: Vec<Duration>,
}

impl FeedSettings {
    /// The delay after each failed attempt, or none if `attempts` and `retry` apply.
    pub(crate) fn schedule(&self) -> &[Duration] {
        self.http.as_ref().map_or(&self.retry_schedule, |http| &http.retry_schedule)
    }
}

/// Which of the default job settings the configuration overrides.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct JobSettings {
    /// Whether it sets `attempts` or `retry_schedule`. Otherwise a job is retried for a day.
    pub(crate) has_attempts: bool,
    /// Whether it sets `retry`. Otherwise the delay doubles.
    pub(crate) has_retry: bool,
}

/// The encoding of message bodies, as `feed.encoding` and `--encoding` name it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum BodyEncoding {
    /// Text in this encoding. A body that is invalid in it is given as base64.
    Text(Charset),
    /// `"bytes"`: every body is given as base64, and an envelope is not unpacked.
    Bytes,
}

impl BodyEncoding {
    /// Accepts the name of a text encoding, or `bytes`.
    pub(crate) fn parse(name: &str) -> Result<Self, String> {
        if name == Self::Bytes.name() {
            return Ok(Self::Bytes);
        }
        name.parse().map(Self::Text).map_err(|unknown| format!("{unknown}, or bytes for binary data"))
    }

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Text(charset) => charset.name(),
            Self::Bytes => "bytes",
        }
    }
}

/// What happens to a message that has failed permanently.
///
/// Both choices use the dead-letter table (`sql/05-dead-letters.sql`). Without it, a conversation that has carried only
/// this message is ended with an error. On any other conversation the feed stops and the message stays in the queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DeadLetter {
    /// `"table"`: a row in the table of dead letters; its conversation continues.
    Table,
    /// `"end"`: its conversation is ended with an error that names the failure. The unread rest of the
    /// conversation moves to the dead letters.
    EndConversation,
}

impl Default for FeedSettings {
    fn default() -> Self {
        Self {
            batch: 50,
            attempts: 3,
            retry: Duration::from_secs(5),
            dead_letter: DeadLetter::Table,
            notify_sender: false,
            system: false,
            file_above: 1024 * 1024,
            idle: Duration::from_secs(10),
            restart_after: None,
            encoding: None,
            http: None,
            end: EndFirst::Never,
            jobs: None,
            retry_schedule: Vec::new(),
        }
    }
}
