//! The event types and groups that CREATE EVENT NOTIFICATION can name, as
//! `sys.event_notification_event_types` lists them.
//!
//! This module has no side effects. The table is in `event_types.txt`.

use std::sync::LazyLock;

/// What an event notification watches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Watched {
    /// The whole server.
    Server,
    /// One database.
    Database,
    /// One queue.
    Queue,
}

/// Where events come from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    /// A queue.
    Queue,
    /// A DDL statement.
    Ddl,
    /// SQL Trace.
    Trace,
}

/// An event type or a group of them.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct EventType {
    /// `type`; groups begin at 10001.
    pub(crate) number: i32,
    /// `type_name`
    pub(crate) name: &'static str,
    /// `parent_type`: the group it is directly in.
    pub(crate) parent: Option<i32>,
}

const FIRST_TRACE_EVENT: i32 = 1_000;
const FIRST_GROUP: i32 = 10_001;
const DATABASE_LEVEL: i32 = 10_016;
const FIRST_TRACE_GROUP: i32 = 11_000;
const QUEUE_EVENTS: [i32; 2] = [160, 173];

static ALL: LazyLock<Vec<EventType>> = LazyLock::new(|| {
    let mut all: Vec<EventType> = include_str!("event_types.txt")
        .lines()
        .filter(|line| !line.starts_with('#'))
        .flat_map(line)
        .collect();
    all.sort_unstable_by_key(|event| event.number);
    all
});

/// Every event type and group, by number.
pub(crate) fn all() -> &'static [EventType] {
    &ALL
}

/// The event type or group of that name, in any case.
pub(crate) fn find(name: &str) -> Option<&'static EventType> {
    ALL.iter().find(|event| event.name.eq_ignore_ascii_case(name))
}

impl EventType {
    /// Whether this is a group of events.
    pub(crate) fn is_group(&self) -> bool {
        self.number >= FIRST_GROUP
    }

    /// Whether it is `group` or within it.
    pub(crate) fn is_in(&self, group: &EventType) -> bool {
        let mut number = Some(self.number);
        while let Some(current) = number {
            if current == group.number {
                return true;
            }
            number = by_number(current).and_then(|event| event.parent);
        }
        false
    }

    /// Where it comes from.
    pub(crate) fn source(&self) -> Source {
        match self.number {
            number if QUEUE_EVENTS.contains(&number) => Source::Queue,
            FIRST_TRACE_EVENT..FIRST_GROUP | FIRST_TRACE_GROUP.. => Source::Trace,
            _ => Source::Ddl,
        }
    }

    /// Whether the event can occur on the watched object (M126, M130).
    pub(crate) fn happens_to(&self, watched: Watched) -> bool {
        match (watched, self.source()) {
            (Watched::Queue, source) => source == Source::Queue,
            (Watched::Server, source) => source != Source::Queue,
            (Watched::Database, Source::Ddl) => {
                by_number(DATABASE_LEVEL).is_some_and(|group| self.is_in(group))
            }
            (Watched::Database, _) => false,
        }
    }

    /// The events that this entry covers: itself, or the events of the group.
    pub(crate) fn events(&'static self) -> impl Iterator<Item = &'static EventType> {
        let candidates = if self.is_group() { all() } else { std::slice::from_ref(self) };
        candidates.iter().filter(|event| !event.is_group() && event.is_in(self))
    }
}

fn by_number(number: i32) -> Option<&'static EventType> {
    ALL.binary_search_by_key(&number, |event| event.number).ok().map(|place| &ALL[place])
}

/// The entries of one line: the group, if there is one, and its direct members.
fn line(line: &'static str) -> Vec<EventType> {
    let Some((group, members)) = line.split_once(':') else { return Vec::new() };
    let mut words = group.split(' ');
    let number = words.next().and_then(|number| number.parse().ok()).filter(|number| *number > 0);
    let name = words.next().unwrap_or_default();
    let parent = words.next().and_then(|parent| parent.parse().ok());
    let member = |member: &'static str| {
        let (own, name) = member.trim().split_once(' ')?;
        Some(EventType { number: own.parse().ok()?, name, parent: number })
    };
    let group = number.map(|number| EventType { number, name, parent });
    group.into_iter().chain(members.split(',').filter_map(member)).collect()
}

#[cfg(test)]
mod tests {
    use super::{Watched, all, find};

    #[test]
    fn the_table_is_as_long_as_the_servers_view() {
        assert_eq!(all().len(), 432);
        assert!(all().windows(2).all(|pair| pair[0].number < pair[1].number));
        let known = |number| all().iter().any(|event| event.number == number);
        assert!(all().iter().filter_map(|event| event.parent).all(known));
    }

    #[test]
    fn groups_hold_events_at_any_depth() {
        let group = find("ddl_ssb_events").unwrap();
        assert!(find("CREATE_QUEUE").unwrap().is_in(group) && !find("CREATE_TABLE").unwrap().is_in(group));
        assert_eq!(find("DDL_QUEUE_EVENTS").unwrap().events().count(), 3);
        assert_eq!(find("DROP_QUEUE").unwrap().events().count(), 1);
    }

    #[test]
    fn m126_events_belong_to_what_they_can_happen_to() {
        for (name, server, database, queue) in [
            ("QUEUE_ACTIVATION", false, false, true),
            ("CREATE_TABLE", true, true, false),
            ("DDL_SERVER_LEVEL_EVENTS", true, false, false),
            ("AUDIT_LOGIN", true, false, false),
            ("TRC_LOCKS", true, false, false),
        ] {
            let on = [Watched::Server, Watched::Database, Watched::Queue]
                .map(|it| find(name).unwrap().happens_to(it));
            assert_eq!(on, [server, database, queue], "{name}");
        }
    }
}
