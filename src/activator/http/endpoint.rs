//! Sends requests to one endpoint, with limits on their time and the size of their responses.

use super::request::Outgoing;
use super::response::{DECISION, Response, Verdict, declares_html, is_html_document, is_web_page};
use crate::activator::config::{HttpSettings, write_duration};
use crate::activator::http_client::{self, RotatingClient};
use crate::activator::monitoring::status::unreachable_endpoint;
use crate::activator::tasks::clock;
use crate::activator::text::errors::chain;
use http_body_util::BodyExt;
use hyper::StatusCode;
use hyper::body::{Body, Incoming};
use hyper_util::client::legacy::connect::{CaptureConnection, capture_connection};
use std::error::Error;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant, UNIX_EPOCH};
use tokio::sync::{Notify, OnceCell};
use tokio::time::timeout_at;

/// A body that is not a reply is read up to this size and for this long, so that its connection can be used again.
const MOST_DRAINED: u64 = 64 << 10;
const LONGEST_DRAIN: Duration = Duration::from_secs(1);

/// The endpoint of one application.
pub(super) struct Endpoint {
    pub(super) settings: HttpSettings,
    /// Created for the first request. If that fails, the next request tries again.
    client: OnceCell<RotatingClient>,
    /// The end of the wait that `Retry-After` has asked for.
    closed_until: Mutex<Option<Instant>>,
    reopened: Notify,
}

impl Endpoint {
    pub(super) fn new(settings: HttpSettings) -> Self {
        Self { settings, client: OnceCell::new(), closed_until: Mutex::default(), reopened: Notify::new() }
    }

    /// The end of the wait that the endpoint has asked for. It may have passed.
    pub(super) fn requested_wait(&self) -> MutexGuard<'_, Option<Instant>> {
        self.closed_until.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the endpoint has asked for no requests at this time.
    pub(super) fn is_closed(&self) -> bool {
        self.closed_until().is_some()
    }

    pub(super) async fn until_open(&self) {
        loop {
            let reopened = self.reopened.notified();
            let Some(until) = self.closed_until() else { return };
            let _ = timeout_at(until.into(), reopened).await;
        }
    }

    /// Ends the wait that the endpoint has asked for.
    pub(super) fn reopen(&self) {
        *self.requested_wait() = None;
        self.reopened.notify_waiters();
    }

    fn closed_until(&self) -> Option<Instant> {
        self.requested_wait().filter(|until| *until > clock::now())
    }

    /// Sends the request. Returns the status, if there was a response, and the verdict.
    pub(super) async fn post(&self, outgoing: Outgoing<'_>) -> (Option<StatusCode>, Verdict) {
        let HttpSettings { url, authorities, timeout, .. } = &self.settings;
        let down = |reason| Verdict::Down { reason, retry_after: None };
        let connect_timeout = self.settings.connect_timeout();
        let new_client = async || RotatingClient::new(url, authorities, connect_timeout);
        let client = match self.client.get_or_try_init(new_client).await {
            Ok(client) => client.at(clock::now()),
            Err(error) => {
                return (
                    None,
                    down(format!("cannot read the system's CA certificates; set http.ca: {error}")),
                );
            }
        };

        let timestamp = clock::time_of_day().duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs());
        let mut request = outgoing.into_request(&self.settings, timestamp);
        let deadline = clock::now() + *timeout;
        let connection = capture_connection(&mut request);
        let sent = tokio::select! {
            biased;
            sent = timeout_at(deadline.into(), client.request(request)) => sent,
            () = not_connected(connection, connect_timeout) => {
                let cause = format!("no connection within {connect_timeout:?}");
                return (None, down(unreachable_endpoint(&cause)));
            }
        };

        let verdict = match sent {
            Ok(Ok(response)) => return (Some(response.status()), self.read(response, deadline).await),
            Ok(Err(error)) => {
                let cause = http_client::explain(error.source().unwrap_or(&error), "http.ca");
                match error.is_connect() {
                    true => down(unreachable_endpoint(&cause)),
                    false => Verdict::NoResponse(format!("the endpoint sent no response: {cause}")),
                }
            }
            Err(_elapsed) => self.timed_out(),
        };
        (None, verdict)
    }

    async fn read(&self, response: hyper::Response<Incoming>, deadline: Instant) -> Verdict {
        let (head, incoming) = response.into_parts();
        let status = head.status;
        let mut body = Vec::new();
        let is_handled = self.settings.is_success(status) && !head.headers.contains_key(DECISION);
        let failure = |body: &[u8]| {
            Verdict::of_failure(status, &head.headers, body, &self.settings, clock::time_of_day())
        };
        // A maintenance page or a fallback page has a successful status too, so it counts only if that is listed.
        let rejects_pages = self.settings.success.is_empty();

        if self.settings.reply.is_none() || !is_handled || status == StatusCode::NO_CONTENT {
            // A body that is slow or cut off is no error.
            let deadline = deadline.min(clock::now() + LONGEST_DRAIN);
            let read = timeout_at(deadline.into(), read_body(incoming, MOST_DRAINED, &mut body)).await;
            let is_unseen = body.is_empty() && !matches!(read, Ok(Ok(true)));
            let is_page = is_web_page(&head.headers, &body) || (is_unseen && declares_html(&head.headers));
            if !is_handled || (rejects_pages && is_page) {
                return failure(&body);
            }
            return Verdict::Handled { reply: None };
        }

        let most = self.settings.max_response;
        // A declared length decides at once, even if the body would then be too slow or be cut off.
        let read = match incoming.size_hint().lower() > most {
            true => Ok(Ok(false)),
            false => timeout_at(deadline.into(), read_body(incoming, most, &mut body)).await,
        };
        match read {
            // Web frameworks declare a reply in XML as HTML too, so only a whole document counts here.
            Ok(Ok(true)) if rejects_pages && is_html_document(&body) => failure(&body),
            Ok(Ok(true)) => Verdict::Handled { reply: Some(Response::new(&head.headers, body)) },
            Ok(Ok(false)) => Verdict::Dead(format!(
                "the endpoint answered {status}, but its response is larger than http.max_response ({most} bytes)"
            )),
            Ok(Err(error)) => Verdict::NoResponse(format!("the response was cut off: {}", chain(&error))),
            Err(_elapsed) => self.timed_out(),
        }
    }

    fn timed_out(&self) -> Verdict {
        let timeout = write_duration(self.settings.timeout);
        Verdict::NoResponse(format!("the request timed out after {timeout} (http.timeout)"))
    }
}

/// Completes only if a request has no connection after `limit`. The client's own limit does not cover the TLS handshake.
async fn not_connected(mut connection: CaptureConnection, limit: Duration) {
    let connected = async { connection.wait_for_connection_metadata().await.is_some() };
    if tokio::time::timeout(limit, connected).await.is_ok() {
        std::future::pending::<()>().await;
    }
}

/// Reads until the body ends or exceeds `most` bytes. Returns whether it has ended.
async fn read_body(mut incoming: Incoming, most: u64, body: &mut Vec<u8>) -> hyper::Result<bool> {
    while let Some(frame) = incoming.frame().await {
        body.extend_from_slice(&frame?.into_data().unwrap_or_default());
        if body.len() as u64 > most {
            return Ok(false);
        }
    }
    Ok(true)
}
