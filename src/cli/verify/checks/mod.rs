//! The list of checks. Each uses the library or a command as a user would, and returns what it has seen.

pub(super) mod activator;
mod column_types;
mod contention;
mod deferred;
mod installation;
mod job_limits;
mod pump;
mod receiving;
mod roles;
mod schedules;
mod sending;
mod topologies;
pub(super) mod watches;
mod writers;

use super::Step;
use super::databases::Setup;

const CASE_SENSITIVE: Setup = Setup { create: "COLLATE Latin1_General_CS_AS", ..Setup::SHARED };
/// The lowest compatibility level of SQL Server 2016 to 2025.
const LOWEST_LEVEL: Setup = Setup { option: Some("COMPATIBILITY_LEVEL = 100"), ..Setup::SHARED };
const SNAPSHOT: Setup = Setup { option: Some("ALLOW_SNAPSHOT_ISOLATION ON"), ..Setup::OWN };
const ROW_VERSIONS: Setup = Setup { option: Some("READ_COMMITTED_SNAPSHOT ON"), ..Setup::OWN };

const TWO_DATABASES: Setup = Setup { has_peer: true, ..Setup::OWN };

/// These checks run again in the databases with other settings.
const MAIN: [&str; 6] =
    ["send-plain", "worker", "procedure", "schedules", "trigger-changes", "tracking-changes"];

/// These also run at the lowest level, because their T-SQL converts values.
const CONVERTING: [&str; 3] = ["trigger-types", "trigger-filter", "tracking-types"];

/// A part of the product. The summary has a verdict for each.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Area {
    Installation,
    Sending,
    Receiving,
    Activator,
    Procedure,
    Trigger,
    Tracking,
    Roles,
}

impl Area {
    pub(super) const ALL: [Self; 8] = [
        Self::Installation,
        Self::Sending,
        Self::Receiving,
        Self::Activator,
        Self::Procedure,
        Self::Trigger,
        Self::Tracking,
        Self::Roles,
    ];

    /// Those that depend on the pump.
    pub(super) const PUMP: &[Self] = &[Self::Procedure, Self::Trigger, Self::Tracking];
    pub(super) const LIBRARY: &[Self] = &[Self::Sending, Self::Receiving];

    pub(super) fn title(self) -> &'static str {
        match self {
            Self::Installation => "Installing, upgrading and removing",
            Self::Sending => "Sending with the library",
            Self::Receiving => "Workers, requests and ending conversations",
            Self::Activator => "The activator",
            Self::Procedure => "The procedure ssbroker.send",
            Self::Trigger => "Watches with a trigger",
            Self::Tracking => "Watches with change tracking",
            Self::Roles => "The database roles",
        }
    }
}

#[derive(Clone)]
pub(super) struct Check {
    pub(super) id: String,
    pub(super) areas: Vec<Area>,
    pub(super) setup: &'static Setup,
    pub(super) run: Step,
}

/// All checks. Those that share a database follow each other.
pub(super) fn all() -> Vec<Check> {
    use Area::{Activator, Installation, Procedure, Receiving, Roles, Sending, Tracking, Trigger};
    use column_types::{CLR, COMMON, JSON, LARGE, VECTOR};
    use writers::{IMPLICIT, PLAIN, ROW_LIMIT, SERIALIZABLE};

    let of_areas =
        |id: &str, areas: &[Area], setup, run| Check { id: id.to_owned(), areas: areas.to_vec(), setup, run };
    let check = |id, area, setup, run| of_areas(id, &[area], setup, run);
    let shared = |id, area, run| check(id, area, &Setup::SHARED, run);
    let own = |id, area, run| check(id, area, &Setup::OWN, run);
    with_repetitions(vec![
        shared("send-plain", Sending, |it| Box::pin(sending::plain(it))),
        shared("send-keyed", Sending, |it| Box::pin(sending::keyed(it))),
        shared("send-delayed", Sending, |it| Box::pin(sending::delayed(it))),
        shared("send-in-transaction", Sending, |it| Box::pin(sending::in_transaction(it))),
        shared("send-direct-and-driver", Sending, |it| Box::pin(sending::direct_and_driver(it))),
        shared("send-shared-dialogs", Sending, |it| Box::pin(topologies::shared_dialogs(it))),
        of_areas("restricted-users", Area::LIBRARY, &Setup::SHARED, |it| {
            Box::pin(topologies::restricted_users(it))
        }),
        shared("worker", Receiving, |it| Box::pin(receiving::worker(it))),
        shared("request-and-reply", Receiving, |it| Box::pin(receiving::request_and_reply(it))),
        shared("dead-letters", Receiving, |it| Box::pin(receiving::dead_letters(it))),
        shared("jobs", Receiving, |it| Box::pin(receiving::jobs(it))),
        shared("clean-sessions", Receiving, |it| Box::pin(receiving::clean_sessions(it))),
        shared("deferred-statements", Receiving, |it| Box::pin(deferred::statements(it))),
        shared("end-guard", Receiving, |it| Box::pin(receiving::end_guard(it))),
        shared("savepoints", Receiving, |it| Box::pin(receiving::savepoints(it))),
        shared("activator", Activator, |it| Box::pin(activator::launches_a_handler(it))),
        shared("procedure", Procedure, |it| Box::pin(sending::procedure(it))),
        shared("schedules", Procedure, |it| Box::pin(schedules::run(it))),
        shared("role-sender", Roles, |it| Box::pin(roles::sender(it))),
        shared("role-consumer", Roles, |it| Box::pin(roles::consumer(it))),
        shared("role-monitor", Roles, |it| Box::pin(roles::monitor(it))),
        shared("trigger-changes", Trigger, |it| Box::pin(watches::changes(it, "trigger"))),
        shared("trigger-order", Trigger, |it| Box::pin(watches::order(it))),
        shared("trigger-filter", Trigger, |it| Box::pin(watches::filter(it))),
        shared("trigger-types", Trigger, |it| Box::pin(column_types::arrive(it, "trigger", COMMON))),
        shared("trigger-types-clr", Trigger, |it| Box::pin(column_types::arrive(it, "trigger", CLR))),
        shared("trigger-types-json", Trigger, |it| Box::pin(column_types::arrive(it, "trigger", JSON))),
        shared("trigger-types-vector", Trigger, |it| Box::pin(column_types::arrive(it, "trigger", VECTOR))),
        shared("tracking-changes", Tracking, |it| Box::pin(watches::changes(it, "tracking"))),
        shared("tracking-types", Tracking, |it| Box::pin(column_types::arrive(it, "tracking", COMMON))),
        shared("tracking-types-large", Tracking, |it| Box::pin(column_types::arrive(it, "tracking", LARGE))),
        shared("tracking-types-clr", Tracking, |it| Box::pin(column_types::arrive(it, "tracking", CLR))),
        shared("tracking-types-json", Tracking, |it| Box::pin(column_types::arrive(it, "tracking", JSON))),
        shared("tracking-types-vector", Tracking, |it| {
            Box::pin(column_types::arrive(it, "tracking", VECTOR))
        }),
        shared("tracking-writer", Tracking, |it| {
            Box::pin(writers::unnoticed(it, "tracking", &[PLAIN, IMPLICIT]))
        }),
        shared("trigger-writer", Trigger, |it| {
            Box::pin(writers::unnoticed(it, "trigger", &[PLAIN, IMPLICIT]))
        }),
        shared("trigger-writer-serializable", Trigger, |it| {
            Box::pin(writers::unnoticed(it, "trigger", &[SERIALIZABLE]))
        }),
        shared("trigger-writer-rowcount", Trigger, |it| {
            Box::pin(writers::unnoticed(it, "trigger", &[ROW_LIMIT]))
        }),
        check("trigger-writer-snapshot", Trigger, &SNAPSHOT, |it| {
            Box::pin(writers::unnoticed(it, "trigger", &[writers::SNAPSHOT]))
        }),
        own("trigger-writer-broker-disabled", Trigger, |it| Box::pin(writers::with_disabled_broker(it))),
        check("trigger-order-row-versions", Trigger, &ROW_VERSIONS, |it| Box::pin(watches::order(it))),
        of_areas("jobs-contention", &[Receiving, Roles], &Setup::OWN, |it| Box::pin(contention::jobs(it))),
        of_areas("jobs-contention-row-versions", &[Receiving, Roles], &ROW_VERSIONS, |it| {
            Box::pin(contention::jobs(it))
        }),
        of_areas("jobs-limits", &[Receiving, Roles], &ROW_VERSIONS, |it| Box::pin(job_limits::hold(it))),
        of_areas("pump-open-writer", Area::PUMP, &Setup::OWN, |it| Box::pin(pump::beside_open_writer(it))),
        of_areas("pump-error-log", Area::PUMP, &Setup::OWN, |it| Box::pin(pump::writes_no_error_log(it))),
        of_areas("two-databases", Area::LIBRARY, &TWO_DATABASES, |it| {
            Box::pin(topologies::two_databases(it))
        }),
        check("install", Installation, &Setup::EMPTY, |it| Box::pin(installation::twice_and_removed(it))),
        check("upgrade", Installation, &Setup::EMPTY, |it| Box::pin(installation::upgrade(it))),
    ])
}

/// Adds the checks that run again in the databases with other settings.
fn with_repetitions(mut checks: Vec<Check>) -> Vec<Check> {
    let again = |prefix: &str, setup, ids: &[&str]| -> Vec<Check> {
        let chosen = checks.iter().filter(|check| ids.contains(&check.id.as_str()));
        chosen.map(|check| Check { id: format!("{prefix}-{}", check.id), setup, ..check.clone() }).collect()
    };
    let repeated = [
        again("case-sensitive", &CASE_SENSITIVE, &MAIN),
        again("level-100", &LOWEST_LEVEL, &[&MAIN[..], &CONVERTING].concat()),
    ];
    checks.extend(repeated.concat());
    checks
}
