//! The definition of a watch: its name, its options and the names of its objects. Pure.

use serde::Serialize;

use super::filter::Filter;
use crate::client::{WATCH_SCHEMA, WATCH_SERVICES, quote};

/// The longest name of a watch, in UTF-16 units. Its objects add a prefix to it, within SQL Server's 128.
const MAX_NAME_LENGTH: usize = 100;

/// Reserved words of T-SQL that are likely names of tables.
const RESERVED: &str = "authorization backup case check column constraint cursor database default file function group \
     identity index key option order percent plan primary print procedure public restore return rule schema select set \
     statistics table transaction trigger union update user values view";

/// How changes are captured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Capture {
    /// Every change, with old and new values, within milliseconds; breaks OUTPUT without INTO
    Trigger,
    /// The latest values of each changed row, polled four times a second; needs no trigger
    Tracking,
}

impl Capture {
    pub(super) fn word(self) -> &'static str {
        match self {
            Self::Trigger => "trigger",
            Self::Tracking => "tracking",
        }
    }
}

/// A kind of statement that changes rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Operation {
    Insert,
    Update,
    Delete,
}

impl Operation {
    pub(super) const ALL: [Self; 3] = [Self::Insert, Self::Update, Self::Delete];

    /// The `op` of its events, which is also how the list of watches stores it.
    pub(super) fn letter(self) -> char {
        match self {
            Self::Insert => 'c',
            Self::Update => 'u',
            Self::Delete => 'd',
        }
    }

    pub(super) fn statement(self) -> &'static str {
        match self {
            Self::Insert => "INSERT",
            Self::Update => "UPDATE",
            Self::Delete => "DELETE",
        }
    }
}

/// Whether the existing rows are sent even if the watch is not stale.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Backfill {
    Never,
    /// Unless the watch has been backfilled before.
    Once,
    Again,
}

/// How a script repairs the copies of a stale watch; see `ssbroker_internal.repair_of`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Repair {
    /// With a backfill or a reload, if one is needed.
    Auto,
    /// With a reload.
    Force,
    /// Not at all, and the watch counts as healthy again.
    Never,
    /// Not at all, and a stale watch stays stale. An upgrade changes no event.
    Later,
}

/// A second consumer of a watch, with a queue of its own.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct Subscriber {
    pub(super) name: String,
    /// In the schema of the watches.
    pub(super) queue_name: String,
}

impl Subscriber {
    pub(super) fn new(watch: &str, name: &str) -> Self {
        Self { name: name.to_owned(), queue_name: format!("{watch}_{name}") }
    }
}

/// A watch, as it is stored or asked for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Watch {
    pub(super) name: String,
    pub(super) schema: String,
    pub(super) table: String,
    pub(super) capture: Capture,
    pub(super) operations: Vec<Operation>,
    /// `None` is all columns.
    pub(super) columns: Option<Vec<String>>,
    /// The column that orders events: those with the same value stay in order. `None` means the table's key.
    pub(super) key: Option<String>,
    pub(super) filter: Option<Filter>,
    /// An update is sent only if one of these columns has changed. Empty means every update.
    pub(super) changed: Vec<String>,
    /// Without a queue of its own, only its subscribers get the events.
    pub(super) has_queue: bool,
    pub(super) subscribers: Vec<Subscriber>,
}

/// The objects of a watch. A subscriber has only the first three. All but the service and the user are quoted.
#[derive(Debug, Serialize)]
pub(super) struct Names {
    pub(super) service: String,
    pub(super) queue: String,
    pub(super) user: String,
    reader: String,
    position: String,
    changes: String,
    trigger: String,
}

impl Names {
    /// The objects of the watch or the queue `name`, on a table in `schema`.
    pub(super) fn of(name: &str, schema: &str) -> Self {
        let internal = |kind: &str| qualified("ssbroker_internal", &format!("{kind}:{name}"));
        Self {
            service: format!("{WATCH_SERVICES}{name}"),
            queue: qualified(WATCH_SCHEMA, name),
            // As in `ssbroker_internal.create_queue`. Only Windows accounts can have a backslash in their name.
            user: format!("ssbroker_watch_{}", name.replace('\\', "%5C")).chars().take(128).collect(),
            reader: internal("read"),
            position: internal("position"),
            changes: internal("changes"),
            trigger: qualified(schema, &format!("ssbroker_watch_{name}")),
        }
    }
}

impl Watch {
    /// A watch with the default options.
    pub(super) fn new(name: String, schema: String, table: String, capture: Capture) -> Self {
        Self {
            name,
            schema,
            table,
            capture,
            operations: Operation::ALL.to_vec(),
            columns: None,
            key: None,
            filter: None,
            changed: Vec::new(),
            has_queue: true,
            subscribers: Vec::new(),
        }
    }

    /// Its operations as the list of watches stores them.
    pub(super) fn operation_letters(&self) -> String {
        self.operations.iter().copied().map(Operation::letter).collect()
    }

    pub(super) fn quoted_table(&self) -> String {
        qualified(&self.schema, &self.table)
    }

    pub(super) fn names(&self) -> Names {
        Names::of(&self.name, &self.schema)
    }

    /// Its own queue if it has one, and then those of its subscribers.
    pub(super) fn queues(&self) -> Vec<Names> {
        let names = self
            .has_queue
            .then_some(&self.name)
            .into_iter()
            .chain(self.subscribers.iter().map(|it| &it.queue_name));
        names.map(|name| Names::of(name, &self.schema)).collect()
    }
}

pub(super) fn qualified(schema: &str, name: &str) -> String {
    format!("{}.{}", quote(schema), quote(name))
}

/// A name as a user would type it, with brackets only where T-SQL needs them.
pub(super) fn typed(schema: &str, name: &str) -> String {
    let part = |part: &str| {
        let is_word = part.starts_with(|first: char| first.is_ascii_alphabetic())
            && part.chars().all(|each| each.is_ascii_alphanumeric() || each == '_');
        let is_reserved = RESERVED.split_whitespace().any(|word| word.eq_ignore_ascii_case(part));
        if is_word && !is_reserved { part.to_owned() } else { quote(part) }
    };
    format!("{}.{}", part(schema), part(name))
}

/// Checks the name of a watch's or a subscriber's queue. `advice` says how to choose another one.
pub(super) fn check_name(name: &str, advice: &str) -> Result<(), String> {
    if name.is_empty() || name.encode_utf16().count() > MAX_NAME_LENGTH {
        return Err(format!("the name {name:?} must have 1 to {MAX_NAME_LENGTH} characters; {advice}"));
    }
    if name.trim() != name || name.contains(char::is_control) {
        return Err(format!(
            "the name {name:?} has a control character, or a space at its start or end; {advice}"
        ));
    }
    Ok(())
}
