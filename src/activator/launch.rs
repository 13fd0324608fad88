//! The id, the reason and the outcome of a launch, as they appear in the log, the journal and the handler's
//! environment.
//!
//! Plain values without IO. The code that builds the supervisor generates the ids; pure code never does.

use crate::client::runtime::random_uuid;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::str::FromStr;
use uuid::Uuid;

/// Identifies one launch. Unlike a process id, it is never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct LaunchId(Uuid);

/// The origin of a launch, which is passed to the handler.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Source {
    /// Position of the notification service whose connection the handler gets.
    pub(crate) listener: usize,
    /// The queue.
    pub(crate) target: Target,
}

impl LaunchId {
    /// A new random id.
    #[must_use]
    pub fn random() -> Self {
        Self(random_uuid())
    }

    /// A number from 0 to 1 that is derived from the id and is as random as the id. Random decisions about a launch use
    /// it, so that pure code needs no random number generator.
    #[must_use]
    pub(crate) fn chance(self) -> f64 {
        // These bytes are random in a random id, and zero in the sequential ids of tests.
        let bytes = self.0.as_bytes();
        f64::from(u16::from_be_bytes([bytes[12], bytes[13]])) / f64::from(u16::MAX)
    }

    /// The id as a UUID.
    pub(crate) fn as_uuid(self) -> Uuid {
        self.0
    }

    /// An id with a given value, for tests and for reading one back.
    #[must_use]
    pub fn from_u128(value: u128) -> Self {
        Self(Uuid::from_u128(value))
    }
}

impl fmt::Display for LaunchId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.hyphenated().fmt(f)
    }
}

impl FromStr for LaunchId {
    type Err = uuid::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Uuid::parse_str(text).map(Self)
    }
}

impl TryFrom<String> for LaunchId {
    type Error = uuid::Error;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<LaunchId> for String {
    fn from(id: LaunchId) -> Self {
        id.to_string()
    }
}

/// Identifies a version of a program file. It changes when the file is replaced, rewritten or made executable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ImageStamp {
    /// The inode number.
    pub inode: u64,
    /// The time of the last change to the contents or permissions, as seconds and nanoseconds.
    pub changed: (i64, i64),
}

/// A digest of the configuration that one launch has got, which shows whether its process is outdated.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Fingerprint(pub(crate) u32);

/// The queue that a process is launched for, with the names from the notification.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Target {
    /// The server's own name.
    pub server: String,
    /// Database of the queue.
    pub database: String,
    /// Schema of the queue.
    pub schema: String,
    /// Name of the queue.
    pub queue: String,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "[{}].[{}].[{}].[{}]", self.server, self.database, self.schema, self.queue)
    }
}

/// Identifies a process across reboots. A process id is reused, but the combination of these three fields is not.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    /// Process id.
    pub pid: u32,
    /// Time of its start as the system counts it: on Linux field 22 of `/proc/PID/stat`, in clock ticks since
    /// boot.
    pub start_time: u64,
    /// The boot it was started in: on Linux the text of `/proc/sys/kernel/random/boot_id`, without its
    /// newline.
    pub boot_id: String,
}

/// How a process ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Outcome {
    /// It exited with this code.
    Code(i32),
    /// This signal ended it.
    Signal(i32),
    /// The process is gone and its exit status is unknown, as for a process that an earlier activator
    /// started.
    Unknown,
}

impl Outcome {
    /// Whether the process is known not to have exited with 0.
    pub(crate) fn is_failure(self) -> bool {
        !matches!(self, Self::Code(0) | Self::Unknown)
    }

    /// A short form for a table cell.
    pub(crate) fn in_brief(self) -> String {
        match self {
            Self::Code(code) => format!("exit {code}"),
            Self::Signal(signal) => format!("signal {signal}"),
            Self::Unknown => "unknown".to_owned(),
        }
    }
}

/// What a worker from `Launch` has reported about the end of its process. It takes precedence over the [`Outcome`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum WorkerEnd {
    /// The process has ended while its worker ran, or the worker has ended with an error. That is a failure, even if a
    /// start script hides the exit code.
    Failed,
    /// The worker had stopped, and the activator has ended the rest of the process. That is no failure.
    Stopped,
}

impl WorkerEnd {
    /// Whether a process has failed that has ended in this way.
    pub(crate) fn is_failure(worker: Option<Self>, outcome: Outcome) -> bool {
        worker.map_or(outcome.is_failure(), |worker| worker == Self::Failed)
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Code(code) => write!(f, "exit code {code}"),
            Self::Signal(signal) => write!(f, "signal {signal}"),
            Self::Unknown => f.write_str("an unknown result"),
        }
    }
}

/// An outcome as fields of the object around it: `code`, `signal`, or `outcome` when unknown.
pub(crate) mod outcome_fields {
    use super::Outcome;
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    #[derive(Serialize, Deserialize)]
    struct Fields {
        #[serde(skip_serializing_if = "Option::is_none")]
        code: Option<i32>,
        #[serde(skip_serializing_if = "Option::is_none")]
        signal: Option<i32>,
        #[serde(skip_serializing_if = "Option::is_none")]
        outcome: Option<String>,
    }

    pub(crate) fn serialize<S: Serializer>(outcome: &Outcome, serializer: S) -> Result<S::Ok, S::Error> {
        let none = Fields { code: None, signal: None, outcome: None };
        match outcome {
            Outcome::Code(code) => Fields { code: Some(*code), ..none },
            Outcome::Signal(signal) => Fields { signal: Some(*signal), ..none },
            Outcome::Unknown => Fields { outcome: Some("unknown".to_owned()), ..none },
        }
        .serialize(serializer)
    }

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Outcome, D::Error> {
        let fields = Fields::deserialize(deserializer)?;
        Ok(match (fields.code, fields.signal) {
            (Some(code), _) => Outcome::Code(code),
            (None, Some(signal)) => Outcome::Signal(signal),
            (None, None) => Outcome::Unknown,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{LaunchId, Outcome};

    #[test]
    fn an_id_survives_being_written_and_read() {
        let id = LaunchId::from_u128(7);
        let json = serde_json::to_string(&id).unwrap();
        assert_eq!(json, "\"00000000-0000-0000-0000-000000000007\"");
        assert_eq!(serde_json::from_str::<LaunchId>(&json).unwrap(), id);
        assert!("seven".parse::<LaunchId>().is_err());
    }

    #[test]
    fn outcomes_are_written_as_the_status_format_says() {
        let written = [Outcome::Code(3), Outcome::Signal(9), Outcome::Unknown];
        let json = serde_json::to_string(&written).unwrap();
        assert_eq!(json, r#"[{"code":3},{"signal":9},"unknown"]"#);
    }
}
