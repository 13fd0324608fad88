//! The settings of handler processes: kinds, accounts, delays, rates and limits.
//!
//! Plain values.

use super::feed::FeedSettings;
use super::http::HttpSettings;
use std::fmt;
use std::time::Duration;

/// The kind of handler that an application has; `kind` in `activator.toml`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Kind {
    /// `"launch"`: started by notifications; receives from the queue by itself and ends when that is empty.
    #[default]
    Launch,
    /// `"resident"`: `min` processes (at least one) are kept alive even if no messages are waiting, and are restarted
    /// with the delays in `backoff`. Each notification adds a process, up to `max`. These extra processes are not
    /// restarted.
    Resident,
    /// `"feed"`: started by notifications; the activator receives and passes messages over standard input.
    ///
    /// `"http"` is a feed with [`FeedSettings::http`]: the activator receives all the time, starts no process and
    /// posts each message to an endpoint.
    Feed(FeedSettings),
}

impl Kind {
    /// The kind's name, as used in the configuration and in `SSBROKER_KIND`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Launch => "launch",
            Self::Resident => "resident",
            Self::Feed(settings) if settings.http.is_some() => "http",
            Self::Feed(_) => "feed",
        }
    }

    /// The endpoint of an application of kind `http`.
    #[must_use]
    pub fn http(&self) -> Option<&HttpSettings> {
        self.feed()?.http.as_deref()
    }

    /// Whether this is kind `feed`, as opposed to kind `http`, which has the same settings but no process.
    pub(crate) fn has_feed_handlers(&self) -> bool {
        self.feed().is_some() && self.http().is_none()
    }

    /// Whether the application has `jobs = true`.
    pub(crate) fn runs_jobs(&self) -> bool {
        self.feed().is_some_and(|feed| feed.jobs.is_some())
    }

    /// Whether it runs jobs in feed-mode handlers, rather than over HTTP.
    pub(crate) fn launches_feeds_for_jobs(&self) -> bool {
        self.runs_jobs() && self.has_feed_handlers()
    }

    /// The feed settings for kinds `feed` and `http`, where the activator receives the messages.
    #[must_use]
    pub fn feed(&self) -> Option<&FeedSettings> {
        match self {
            Self::Feed(settings) => Some(settings),
            Self::Launch | Self::Resident => None,
        }
    }
}

/// How many processes a notification adds to those that run; `scale` in `activator.toml`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Scale {
    /// One, as in Microsoft's External Activator.
    #[default]
    Notifications,
    /// Enough for each conversation group with ready messages to have a process.
    Backlog,
}

impl Scale {
    pub(crate) const CHOICES: [Self; 2] = [Self::Notifications, Self::Backlog];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Notifications => "notifications",
            Self::Backlog => "backlog",
        }
    }
}

/// A user or a group. A value that has only digits is an id. Anything else is a name, which is looked up at each
/// launch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Account {
    /// By name.
    Name(String),
    /// By number.
    Id(u32),
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Name(name) => f.write_str(name),
            Self::Id(id) => write!(f, "{id}"),
        }
    }
}

/// The backoff before an application is launched again after a failure. A process has failed if it could not
/// be started, exited with a code other than 0, was killed by a signal or at `timeout`, or broke the feed
/// protocol. A resident handler fails whenever it exits by itself. A handler that succeeds without receiving
/// anything has a separate backoff, which cannot be configured.
///
/// The first pause is `first`, and each further failure doubles it up to `max`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct BackoffSettings {
    /// First pause; never zero, never above `max`. Default 1 s.
    pub first: Duration,
    /// Longest pause. Default 5 min.
    pub max: Duration,
    /// The failure count is reset when a process has run for this long, or has succeeded. Default 10 min.
    pub reset_after: Duration,
    /// After this many failures in a row, the activator logs an error and stops restarting the handler until
    /// `activator kick`, a configuration change or a restart. `None`, written 0, is the default and means no
    /// limit.
    pub give_up_after: Option<u32>,
}

impl Default for BackoffSettings {
    fn default() -> Self {
        Self {
            first: Duration::from_secs(1),
            max: Duration::from_secs(5 * 60),
            reset_after: Duration::from_secs(10 * 60),
            give_up_after: None,
        }
    }
}

/// A launch rate limit, such as `"10/s"`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rate {
    /// The number of launches, at least 1. They may all happen at once.
    pub launches: u32,
    /// The period: a second, a minute or an hour.
    pub per: Duration,
}

/// The resource limits of a process and each of its children. `None` (the default) keeps the daemon's own limit.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Limits {
    /// Private memory in bytes (`RLIMIT_DATA`), at least 1 MiB. This does not limit the address space, because language
    /// runtimes reserve far more of that than they use.
    pub memory: Option<u64>,
    /// Processor time in whole seconds, at least one; the system ends a process that uses more.
    pub cpu: Option<Duration>,
    /// Open files, at least 16.
    pub files: Option<u32>,
}
