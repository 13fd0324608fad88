//! The requests and responses of the control socket, version 1.
//!
//! Plain values. A request is `{"v":1,"op":"kick","app":"orders"}`; a response is `{"v":1,"done":"..."}`,
//! `{"v":1,"status":{..}}`, `{"v":1,"history":[..]}` or `{"v":1,"error":"..."}`.
//!
//! The console adds `"last_known":true` to a request for the status, and then gets `age_seconds` beside the status.

use crate::activator::monitoring::status::Status;
use crate::activator::monitoring::status::view::AppDetails;
use crate::activator::state::history::Run;
use crate::diagnosis::fix::Fix;
use serde::{Deserialize, Serialize};

/// The version of requests and answers.
pub(super) const VERSION: u32 = 1;

/// A request to a daemon.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "op", rename_all = "lowercase")]
#[non_exhaustive]
pub enum Request {
    /// The activator's status. It polls its queues first, with a short time limit.
    Status,
    /// The last runs of an application, newest first.
    History {
        /// Name of the application.
        app: String,
        /// The maximum number.
        count: usize,
    },
    /// Start a process, as a notification would.
    Kick {
        /// Name of the application.
        app: String,
    },
    /// Stop launching handlers for one application or all, and stop their feeds and workers, until resumed. The pause
    /// survives a restart.
    Pause {
        /// Name of the application; `None` means all.
        app: Option<String>,
    },
    /// Resume launching, starting with the notifications that were kept during the pause.
    Resume {
        /// Name of the application; `None` means all.
        app: Option<String>,
    },
    /// Read the configuration again.
    Reload,
    /// Replace the processes of an application. A feed-mode handler first finishes its message in flight, and any other
    /// is stopped as at a shutdown. The configuration is reloaded first, and nothing is stopped if the program cannot start.
    Restart {
        /// Name of the application; `None` means all of kind `feed`.
        app: Option<String>,
    },
}

/// The response of a daemon.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Answer {
    /// The request succeeded. The text describes the result.
    Done(String),
    /// The status.
    Status(Box<Status>),
    /// The runs.
    History(Vec<Run>),
    /// The request failed, for this reason.
    Error(String),
}

/// A request as it is sent.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(super) struct Call {
    #[serde(flatten)]
    pub(super) request: Request,
    /// Whether the status is wanted without a poll.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) last_known: bool,
}

/// A response as it is sent.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Reply {
    #[serde(flatten)]
    pub(super) answer: Answer,
    /// For the last known status, the age of its oldest inspection of a queue.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) age_seconds: Option<u64>,
    /// For the last known status, the details of its applications, in their order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) details: Vec<AppDetails>,
    /// For a status, the parts of the fix of each warning, in their order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) fixes: Vec<Fix>,
}

impl From<Answer> for Reply {
    fn from(mut answer: Answer) -> Self {
        let fixes = match &mut answer {
            Answer::Status(status) => status.all_warnings().map(|warning| warning.fix.clone()).collect(),
            _ => Vec::new(),
        };
        Self { answer, age_seconds: None, details: Vec::new(), fixes }
    }
}

impl Reply {
    /// Moves what was sent beside a status into it.
    pub(super) fn into_answer(mut self) -> Answer {
        if let Answer::Status(status) = &mut self.answer {
            status.apps.iter_mut().zip(self.details).for_each(|(app, details)| app.details = details);
            status.all_warnings().zip(self.fixes).for_each(|(warning, fix)| warning.fix = fix);
        }
        self.answer
    }
}

/// A request or response with the protocol version.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Versioned<T> {
    pub(super) v: u32,
    #[serde(flatten)]
    pub(super) content: T,
}

impl<T> Versioned<T> {
    pub(super) fn new(content: T) -> Self {
        Self { v: VERSION, content }
    }
}

/// Reads a request.
pub(super) fn read_request(line: &str) -> Result<Call, String> {
    let value: serde_json::Value =
        serde_json::from_str(line).map_err(|error| format!("the request is not valid JSON: {error}"))?;
    match value.get("v").and_then(serde_json::Value::as_u64) {
        Some(version) if version == u64::from(VERSION) => {}
        Some(version) => {
            return Err(format!("version {version} of the protocol is not supported; use {VERSION}"));
        }
        None => return Err(format!("the request has no version; use version {VERSION}")),
    }
    serde_json::from_value::<Versioned<Call>>(value)
        .map(|request| request.content)
        .map_err(|error| format!("invalid request: {error}"))
}

#[cfg(test)]
mod tests {
    use super::{Answer, Call, Reply, Request, Versioned, read_request};
    use crate::activator::status::Warning;
    use crate::diagnosis::fix;

    #[test]
    fn requests_and_answers_are_written_as_documented() {
        let kick = Call { request: Request::Kick { app: "orders".to_owned() }, last_known: false };
        let line = serde_json::to_string(&Versioned::new(&kick)).unwrap();
        assert_eq!(line, r#"{"v":1,"op":"kick","app":"orders"}"#);
        assert_eq!(read_request(&line), Ok(kick));
        let answer = Versioned::new(Reply::from(Answer::Done("started".to_owned())));
        assert_eq!(serde_json::to_string(&answer).unwrap(), r#"{"v":1,"done":"started"}"#);
    }

    #[test]
    fn the_parts_of_a_fix_travel_beside_the_status() {
        let plain = r#"{"status":{"version":"1","started":"","apps":[],"listeners":[],"warnings":[{"id":"a","since":"","text":"","cure":"X; -- y"}]}}"#;
        let read = |line: &str| match serde_json::from_str::<Reply>(line).unwrap().into_answer() {
            Answer::Status(status) => status,
            other => panic!("{other:?}"),
        };
        let mut status = read(plain);
        let fix = fix::with_note(&fix::sql("X;"), "y");
        status.warnings[0] = Warning::new("a", String::new(), String::new(), fix.clone());
        let answer = Answer::Status(status);
        assert_eq!(serde_json::to_string(&answer).unwrap(), plain);

        let line = serde_json::to_string(&Reply::from(answer)).unwrap();
        assert_eq!(read(&line).warnings[0].fix, fix);
    }

    #[test]
    fn an_invalid_request_is_rejected_with_the_reason() {
        for (line, reason) in [
            ("hello", "not valid JSON"),
            (r#"{"op":"status"}"#, "no version"),
            (r#"{"v":2,"op":"status"}"#, "version 2"),
            (r#"{"v":1,"op":"explode"}"#, "invalid request"),
            (r#"{"v":1,"op":"kick"}"#, "invalid request"),
        ] {
            let told = read_request(line).unwrap_err();
            assert!(told.contains(reason), "{told}");
        }
    }
}
