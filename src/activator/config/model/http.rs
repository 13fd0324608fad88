//! Where and how an application of kind `http` delivers its messages. Plain values.

use super::feed::FeedSettings;
use crate::client::MessageTypeName;
use hyper::{HeaderMap, StatusCode, Uri};
use rustls::pki_types::CertificateDer;
use std::fmt;
use std::time::Duration;

const DEFAULT_TIMEOUT: Duration = Duration::from_secs(15);
/// A job holds no transaction while it runs, so it may take longer.
const DEFAULT_JOB_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// The endpoint of an application of kind `http`; `[app.http]` in `activator.toml`.
///
/// The URL, the headers and the signing keys are secrets, so `Debug` does not show them.
#[derive(Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct HttpSettings {
    pub(crate) url: Uri,
    /// The decoded signing secrets. Each adds one signature to a request.
    pub(crate) keys: Vec<Vec<u8>>,
    /// Added to every request.
    pub(crate) headers: HeaderMap,
    /// The trusted certificate authorities. Without any, those of the system are trusted.
    pub(crate) authorities: Vec<CertificateDer<'static>>,
    /// The statuses that mean that the message was handled. Without any, every 2xx does.
    pub(crate) success: Vec<u32>,
    /// The form of a request. Default [`HttpFormat::Body`].
    pub format: HttpFormat,
    /// The longest time for one request, including its response. Default 15 s, and 10 min for jobs.
    pub timeout: Duration,
    /// The message type with which a response returns on the dialog. Default `None`: responses are dropped.
    pub reply: Option<MessageTypeName>,
    /// The largest response body that becomes a reply, in bytes. Default 1 MiB.
    pub max_response: u64,
    /// The delay after each failed attempt, during which the message waits in `ssbroker.retries`. Default empty: a
    /// failed message waits on its queue.
    pub retry_schedule: Vec<Duration>,
}

/// The form of a request; `http.format`.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum HttpFormat {
    /// `"body"`: the body of the message.
    #[default]
    Body,
    /// `"cloudevents"`: the same body as a CloudEvent in binary content mode.
    CloudEvents,
}

impl HttpFormat {
    pub(crate) const CHOICES: [Self; 2] = [Self::Body, Self::CloudEvents];

    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Body => "body",
            Self::CloudEvents => "cloudevents",
        }
    }
}

impl HttpSettings {
    /// The defaults for this URL.
    pub(crate) fn new(url: Uri, runs_jobs: bool) -> Self {
        Self {
            url,
            keys: Vec::new(),
            headers: HeaderMap::new(),
            authorities: Vec::new(),
            success: Vec::new(),
            format: HttpFormat::default(),
            timeout: if runs_jobs { DEFAULT_JOB_TIMEOUT } else { DEFAULT_TIMEOUT },
            reply: None,
            max_response: 1 << 20,
            retry_schedule: Vec::new(),
        }
    }

    pub(crate) fn is_success(&self, status: StatusCode) -> bool {
        if self.success.is_empty() {
            status.is_success()
        } else {
            self.success.contains(&status.as_u16().into())
        }
    }

    /// The longest time for connecting. It ends before the request times out, so that the two can be distinguished.
    pub(crate) fn connect_timeout(&self) -> Duration {
        self.timeout.min(DEFAULT_TIMEOUT) / 2
    }

    /// The default settings of a feed into this endpoint. A service returns an error by accident more often
    /// than a local process does, so a message gets more attempts.
    pub(crate) fn into_feed(self) -> FeedSettings {
        let retry = Duration::from_secs(1);
        FeedSettings { attempts: 5, retry, http: Some(Box::new(self)), ..FeedSettings::default() }
    }
}

impl fmt::Debug for HttpSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpSettings")
            .field("format", &self.format)
            .field("timeout", &self.timeout)
            .field("success", &self.success)
            .field("reply", &self.reply)
            .field("max_response", &self.max_response)
            .field("retry_schedule", &self.retry_schedule)
            .finish_non_exhaustive()
    }
}
