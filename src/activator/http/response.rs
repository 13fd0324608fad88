//! What the result of a request means for its message. Pure: the time is passed in.

use super::media_type::MediaType;
use crate::activator::config::{HttpSettings, parse_duration};
use crate::activator::monitoring::status::endpoint_answered;
use crate::activator::text::lines::readable;
use crate::client::{Body, Charset, SentAs, retry_after, split_stack_trace};
use hyper::header::{CONTENT_TYPE, LOCATION};
use hyper::{HeaderMap, StatusCode};
use percent_encoding::percent_decode_str;
use std::time::{Duration, SystemTime};

/// The header with which an endpoint rejects or postpones a message.
pub(super) const DECISION: &str = "ssbroker-decision";
/// A longer `Retry-After` is shortened to this.
const LONGEST_RETRY_AFTER: Duration = Duration::from_secs(3600);
/// How many characters of a response body a reason quotes, apart from a stack trace.
const QUOTED: usize = 300;
/// Shorter parts of the URL and of header values are ordinary words, such as `Bearer`.
const SHORTEST_SECRET: usize = 8;

/// The result of a request. Each text is a reason for the log and the dead letters.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// Success. `reply` holds the response if it is to be sent as a reply.
    Handled { reply: Option<Response> },
    /// The message must not be posted again, whatever happens to other messages.
    Dead(String),
    /// The endpoint has asked for this message again after this delay.
    Postponed(Duration, String),
    /// The status says that the message is invalid, so a retry will probably fail too.
    Rejected(String),
    /// A failed attempt.
    Failed(String),
    /// The endpoint is probably down or wrongly configured, but it may also fail on this message only.
    Unavailable(String),
    /// Like `Unavailable`, with a status that a proxy sends while its application restarts.
    Restarting(String),
    /// The endpoint has no handler for the message, but another version of it may have one.
    NoHandler(String),
    /// The request timed out or its connection broke. The endpoint or the message may be to blame.
    NoResponse(String),
    /// The endpoint cannot be reached or has asked for a later attempt, which is never the fault of the message.
    Down { reason: String, retry_after: Option<Duration> },
    /// The endpoint wants no more requests.
    Gone(String),
}

/// The body of a successful response.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Response {
    body: Vec<u8>,
    content_type: Option<String>,
}

impl Response {
    pub(super) fn new(headers: &HeaderMap, body: Vec<u8>) -> Self {
        Self { body, content_type: content_type(headers) }
    }

    /// Converts the response to a reply body. Text gets the encoding of the message, or UTF-16 if it does not fit into
    /// that code page. Other bodies, and all responses to messages that were not text, are unchanged.
    pub(super) fn into_reply(self, of_message: Option<SentAs>) -> Body {
        let Some((sent_as, text)) = of_message.and_then(|sent_as| Some((sent_as, self.text()?))) else {
            return Body::bytes(self.body);
        };
        sent_as
            .encode(&text)
            .or_else(|_| SentAs::DEFAULT.encode(&text))
            .unwrap_or_else(|_| Body::bytes(self.body))
    }

    fn text(&self) -> Option<String> {
        let Some(declared) = self.content_type.as_deref().map(MediaType::parse) else {
            return Some(Charset::Utf8.read(&self.body)?.text.into_owned());
        };
        let is_text = declared.is_textual() || declared.charset().is_some();
        let text = is_text.then(|| declared.decode(&self.body))?;
        let log = |reason: String| {
            let reason = readable(reason.as_bytes());
            tracing::warn!(target: "activator", "a response is not text in its charset, so its reply has the same bytes: {reason}");
        };
        text.map_err(log).ok()
    }
}

fn content_type(headers: &HeaderMap) -> Option<String> {
    Some(String::from_utf8_lossy(headers.get(CONTENT_TYPE)?.as_bytes()).into_owned())
}

pub(super) fn declares_html(headers: &HeaderMap) -> bool {
    content_type(headers).is_some_and(|name| MediaType::parse(&name).is_html())
}

/// The declared type alone says little, because Flask and Express give it to a plain "ok" too.
pub(super) fn is_web_page(headers: &HeaderMap, body: &[u8]) -> bool {
    (declares_html(headers) && body.contains(&b'<')) || is_html_document(body)
}

/// Whether the first tag, after any comments and an XML declaration, begins an HTML document.
pub(super) fn is_html_document(body: &[u8]) -> bool {
    let text = String::from_utf8_lossy(body);
    let mut rest = text.trim_start_matches('\u{feff}').trim_start();
    while let Some((_, end)) =
        [("<!--", "-->"), ("<?", "?>")].iter().find(|(start, _)| rest.starts_with(start))
    {
        rest = rest.split_once(end).map_or("", |(_, after)| after).trim_start();
    }

    let begins_with = |tag: &str| rest.get(..tag.len()).is_some_and(|start| start.eq_ignore_ascii_case(tag));
    ["<!doctype html", "<html>", "<html ", "<html\n", "<html\r"].into_iter().any(begins_with)
}

impl Verdict {
    /// The meaning of a response with [`DECISION`], with a status that is not a success, or with a fallback page.
    /// `body` is the start of the response body.
    pub(super) fn of_failure(
        status: StatusCode,
        headers: &HeaderMap,
        body: &[u8],
        settings: &HttpSettings,
        now: SystemTime,
    ) -> Self {
        let name = status.canonical_reason().map(|name| format!(" {name}")).unwrap_or_default();
        let mut reason = endpoint_answered(status.as_u16()) + &name;
        let decision = Decision::of(headers);
        reason += decision.map_or("", Decision::describe);

        if settings.is_success(status) && decision.is_none() {
            reason += &format!(
                " with an HTML page, so the handler may not have run; if that is its answer, set http.success = [{}]",
                status.as_u16()
            );
        } else if status.is_success() && decision.is_none() {
            reason += ", which is not in http.success";
            reason += &match settings.success.first().filter(|_| !is_web_page(headers, body)) {
                Some(listed) => format!(
                    "; the handler has probably run, so let it answer {listed}, or add {} to http.success",
                    status.as_u16()
                ),
                None => ", so check that http.url leads to the handler".to_owned(),
            };
        }

        if status.is_redirection() && decision.is_none() {
            reason += "; redirects are not followed";
            if let Some(location) = headers.get(LOCATION) {
                reason += &format!(
                    ", so check http.url against the target: {}",
                    redirect_target(location.as_bytes(), settings)
                );
            }
        } else if !body.trim_ascii().is_empty() {
            let text = content_type(headers).and_then(|name| MediaType::parse(&name).decode(body).ok());
            let text = text.unwrap_or_else(|| String::from_utf8_lossy(body).into_owned());
            let (error, stack_trace) = split_stack_trace(&text);
            reason += &format!(": {}", excerpt(error, settings, "(hidden)"));
            for line in without_secrets(stack_trace, settings, "(hidden)").lines() {
                reason.push('\n');
                reason += &readable(line.as_bytes());
            }
        }

        let retry_after = retry_after(headers, now, LONGEST_RETRY_AFTER);
        match (decision, status.as_u16()) {
            (Some(Decision::Dead), _) => Self::Dead(reason),
            (Some(Decision::Retry(delay)), _) => Self::Postponed(delay, reason),
            (Some(Decision::Invalid), _) => Self::Failed(reason),
            (None, 410) => Self::Gone(split_stack_trace(&reason).0.to_owned()),
            (None, status) if status == 429 || retry_after.is_some() => Self::Down { reason, retry_after },
            (None, 400 | 413 | 415 | 422) => Self::Rejected(reason),
            (None, 200..=399 | 401 | 403..=405 | 408 | 504) => Self::Unavailable(reason),
            (None, 501) => Self::NoHandler(reason),
            (None, 502 | 503) => Self::Restarting(reason),
            (None, _) => Self::Failed(reason),
        }
    }
}

/// The value of [`DECISION`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Decision {
    Dead,
    Retry(Duration),
    Invalid,
}

impl Decision {
    /// A repeated header is valid only if its values agree.
    fn of(headers: &HeaderMap) -> Option<Self> {
        let decisions = headers.get_all(DECISION).iter().map(|value| Self::parse(value.as_bytes()));
        decisions.reduce(|first, next| if first == next { first } else { Self::Invalid })
    }

    fn parse(value: &[u8]) -> Self {
        match String::from_utf8_lossy(value).trim() {
            "dead" => Self::Dead,
            other => {
                let delay = other.strip_prefix("retry=").and_then(|delay| parse_duration(delay).ok());
                delay.map_or(Self::Invalid, Self::Retry)
            }
        }
    }

    /// Follows the status in a reason. It has no colon, because that begins the quoted body.
    fn describe(self) -> &'static str {
        match self {
            Self::Dead => " and rejected the message",
            Self::Retry(_) => " and asked for a later attempt",
            Self::Invalid => {
                " with an invalid header ssbroker-decision (write dead, or a delay as in retry=30s)"
            }
        }
    }
}

/// The value of `Location` without its user and its query, which often hold credentials.
fn redirect_target(location: &[u8], settings: &HttpSettings) -> String {
    let location = String::from_utf8_lossy(location);
    let mut location = location.split(['?', '#']).next().unwrap_or_default().to_owned();
    if let Some(start) = location.find("//").map(|at| at + 2)
        && let Some(user) = location[start..].split('/').next().and_then(|authority| authority.rfind('@'))
    {
        location.replace_range(start..=start + user, "");
    }
    excerpt(&location, settings, "(path of http.url)")
}

/// The start of a text, [without secrets](without_secrets).
fn excerpt(text: &str, settings: &HttpSettings, for_path: &str) -> String {
    let start: String = without_secrets(text, settings, for_path).chars().take(QUOTED).collect();
    let lines: Vec<String> = start.lines().map(|line| readable(line.as_bytes())).collect();
    lines.join("\n")
}

/// Responses often repeat the request, so its URL and headers are hidden. `for_path` replaces the whole path of the URL.
fn without_secrets(text: &str, settings: &HttpSettings, for_path: &str) -> String {
    let target = settings.url.path_and_query().map_or("", |target| target.as_str());
    let decoded = percent_decode_str(target).decode_utf8_lossy();
    let targets = [target, &decoded];
    let values = settings.headers.values().filter_map(|value| std::str::from_utf8(value.as_bytes()).ok());
    let parts = targets.into_iter().flat_map(|target| target.split(['/', '?', '&', '=']));
    let parts = parts.chain(values.flat_map(str::split_whitespace)).map(|part| (part, "(hidden)"));
    let mut text = text.trim().to_owned();
    for (secret, instead) in targets.map(|target| (target, for_path)).into_iter().chain(parts) {
        if secret.len() >= SHORTEST_SECRET {
            text = text.replace(secret, instead);
        }
    }
    text
}
