//! The list of checks. Each uses the library or a command as a user would, and returns what it has seen.

pub(super) mod activator;
mod cascades;
mod clean_ups;
mod column_types;
mod commands;
mod consumers;
mod contention;
mod deferred;
mod first_jobs;
mod first_statements;
mod idle_jobs;
mod installation;
mod job_commits;
mod job_limits;
mod job_names;
mod killed_sessions;
mod launched_worker;
mod launching;
mod pools;
mod pump;
mod pump_dialogs;
pub(super) mod receiving;
mod rejections;
mod requests;
mod resets;
mod roles;
mod schedules;
mod second_process;
mod sending;
mod shared_dialogs;
mod topologies;
pub(super) mod validation;
mod values;
pub(super) mod watches;
mod writers;

use super::Step;
use super::databases::Setup;
use Area::{Activator, Commands, Installation, Procedure, Receiving, Roles, Sending, Tracking, Trigger};

const CASE_SENSITIVE: Setup = Setup { create: "COLLATE Latin1_General_CS_AS", ..Setup::SHARED };
const UTF_8: Setup = Setup { create: "COLLATE Latin1_General_100_CI_AS_SC_UTF8", ..Setup::OWN };
/// The lowest compatibility level of SQL Server 2016 to 2025.
const LOWEST_LEVEL: Setup = Setup { option: Some("COMPATIBILITY_LEVEL = 100"), ..Setup::SHARED };
const SNAPSHOT: Setup = Setup { option: Some("ALLOW_SNAPSHOT_ISOLATION ON"), ..Setup::OWN };
const ROW_VERSIONS: Setup = Setup { option: Some("READ_COMMITTED_SNAPSHOT ON"), ..Setup::OWN };

const TWO_DATABASES: Setup = Setup { has_peer: true, ..Setup::OWN };

/// These checks run again in the databases with other settings.
const MAIN: [&str; 11] = [
    "send-plain",
    "worker",
    "jobs",
    "jobs-limits",
    "long-worker",
    "commands-jobs",
    "procedure",
    "schedules",
    "queue-name",
    "trigger-changes",
    "tracking-changes",
];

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
    Commands,
}

impl Area {
    pub(super) const ALL: [Self; 9] = [
        Self::Installation,
        Self::Sending,
        Self::Receiving,
        Self::Activator,
        Self::Procedure,
        Self::Trigger,
        Self::Tracking,
        Self::Roles,
        Self::Commands,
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
            Self::Commands => "Finding, cancelling and repairing messages",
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

fn of_areas(id: &str, areas: &[Area], setup: &'static Setup, run: Step) -> Check {
    Check { id: id.to_owned(), areas: areas.to_vec(), setup, run }
}

fn check(id: &str, area: Area, setup: &'static Setup, run: Step) -> Check {
    of_areas(id, &[area], setup, run)
}

fn shared(id: &str, area: Area, run: Step) -> Check {
    check(id, area, &Setup::SHARED, run)
}

/// All checks. Those that share a database follow each other. A check with a database of its own separates the groups,
/// because the commands and the pump slow down as the objects of earlier checks pile up.
pub(super) fn all() -> Vec<Check> {
    let groups = [of_senders(), of_consumers(), of_database_objects(), of_commands(), in_own_databases()];
    with_repetitions(groups.concat())
}

fn of_senders() -> Vec<Check> {
    vec![
        shared("send-plain", Sending, |it| Box::pin(sending::plain(it))),
        shared("send-keyed", Sending, |it| Box::pin(sending::keyed(it))),
        shared("send-delayed", Sending, |it| Box::pin(sending::delayed(it))),
        shared("send-delayed-key", Sending, |it| Box::pin(sending::delayed_key(it))),
        shared("send-in-transaction", Sending, |it| Box::pin(sending::in_transaction(it))),
        shared("send-first-statement", Sending, |it| Box::pin(first_statements::behave_like_later_ones(it))),
        shared("send-killed-session", Sending, |it| Box::pin(killed_sessions::report_their_error(it))),
        shared("send-deferred", Sending, |it| Box::pin(deferred::with_messages(it))),
        shared("send-deferred-to-pump", Sending, |it| Box::pin(deferred::with_handed_slot(it))),
        shared("send-deferred-separate", Sending, |it| Box::pin(deferred::with_separate_target(it))),
        shared("send-commit-in-call", Sending, |it| Box::pin(sending::commit_in_call(it))),
        shared("send-direct-and-driver", Sending, |it| Box::pin(sending::direct_and_driver(it))),
        shared("send-shared-dialogs", Sending, |it| Box::pin(topologies::shared_dialogs(it))),
        shared("send-batches", Sending, |it| Box::pin(pools::batches(it))),
        shared("send-delivery", Sending, |it| Box::pin(pools::delivery(it))),
        shared("send-once", Sending, |it| Box::pin(pools::once(it))),
        shared("send-end-of-stream", Sending, |it| Box::pin(pools::end_of_stream(it))),
        shared("send-rejected", Sending, |it| Box::pin(pools::rejected(it))),
        shared("send-ending-target", Sending, |it| Box::pin(pools::ending_target(it))),
        of_areas("send-through-pump", &[Sending, Procedure], &Setup::SHARED, |it| {
            Box::pin(clean_ups::key_through_pump(it))
        }),
        shared("send-after-ended-dialog", Sending, |it| Box::pin(clean_ups::key_after_ended_dialog(it))),
        shared("send-close-as-other-user", Sending, |it| Box::pin(clean_ups::other_user_closes(it))),
        of_areas("restricted-users", Area::LIBRARY, &Setup::SHARED, |it| {
            Box::pin(topologies::restricted_users(it))
        }),
        of_areas("values", Area::LIBRARY, &Setup::SHARED, |it| Box::pin(values::stay_exact(it))),
    ]
}

fn of_consumers() -> Vec<Check> {
    vec![
        shared("worker", Receiving, |it| Box::pin(receiving::worker(it))),
        shared("request-and-reply", Receiving, |it| Box::pin(receiving::request_and_reply(it))),
        shared("dead-letters", Receiving, |it| Box::pin(receiving::dead_letters(it))),
        shared("jobs", Receiving, |it| Box::pin(receiving::jobs(it))),
        shared("jobs-idle", Receiving, |it| Box::pin(idle_jobs::stays_ready(it))),
        shared("clean-sessions", Receiving, |it| Box::pin(receiving::clean_sessions(it))),
        shared("deferred-statements", Receiving, |it| Box::pin(deferred::statements(it))),
        shared("end-guard", Receiving, |it| Box::pin(receiving::end_guard(it))),
        shared("savepoints", Receiving, |it| Box::pin(receiving::savepoints(it))),
        shared("session-reset", Receiving, |it| Box::pin(resets::keep_savepoints(it))),
        shared("receiver", Receiving, |it| Box::pin(consumers::receiver(it))),
        shared("retries", Receiving, |it| Box::pin(consumers::retries(it))),
        shared("end-by-handler", Receiving, |it| Box::pin(consumers::endings(it))),
        of_areas("end-in-backlog", &[Receiving, Roles], &Setup::SHARED, |it| {
            Box::pin(shared_dialogs::stay_open(it))
        }),
        shared("end-denied", Receiving, |it| Box::pin(shared_dialogs::denied(it))),
        shared("long-worker", Receiving, |it| Box::pin(consumers::long_worker(it))),
        shared("jobs-switching", Receiving, |it| Box::pin(consumers::switching(it))),
        shared("jobs-beside-requester", Receiving, |it| Box::pin(requests::beside_jobs(it))),
        shared("request-concurrent", Receiving, |it| Box::pin(requests::concurrent(it))),
        shared("request-late-reply", Receiving, |it| Box::pin(requests::late_reply(it))),
        shared("request-remembered", Receiving, |it| Box::pin(requests::remembered(it))),
        shared("activator", Activator, |it| Box::pin(activator::launches_a_handler(it))),
        shared("second-process", Activator, |it| Box::pin(second_process::starts(it))),
        check("send-due", Sending, &Setup::EMPTY, |it| Box::pin(pools::due(it))),
    ]
}

fn of_database_objects() -> Vec<Check> {
    use column_types::{CLR, COMMON, JSON, LARGE, VECTOR};
    use writers::{IMPLICIT, PLAIN, ROW_LIMIT, SERIALIZABLE};

    vec![
        shared("procedure", Procedure, |it| Box::pin(sending::procedure(it))),
        shared("xml-schema", Procedure, |it| Box::pin(validation::at_the_send(it))),
        shared("schedules", Procedure, |it| Box::pin(schedules::run(it))),
        of_areas("pump-idle-dialog", Area::PUMP, &Setup::SHARED, |it| Box::pin(pump_dialogs::idle(it))),
        of_areas("pump-timer", Area::PUMP, &Setup::SHARED, |it| Box::pin(pump_dialogs::timer(it))),
        shared("pump-unsent", Procedure, |it| Box::pin(pump_dialogs::unsent(it))),
        shared("pump-separate", Procedure, |it| Box::pin(pump_dialogs::separate(it))),
        of_areas("pump-rejections", &[Procedure, Receiving], &Setup::SHARED, |it| {
            Box::pin(rejections::leave_a_trace(it))
        }),
        of_areas("queue-name", &[Sending, Procedure, Commands], &Setup::SHARED, |it| {
            Box::pin(job_names::work_everywhere(it))
        }),
        shared("role-public", Roles, |it| Box::pin(clean_ups::public_procedures(it))),
        shared("role-sender", Roles, |it| Box::pin(roles::sender(it))),
        shared("role-consumer", Roles, |it| Box::pin(roles::consumer(it))),
        shared("role-monitor", Roles, |it| Box::pin(roles::monitor(it))),
        shared("trigger-changes", Trigger, |it| Box::pin(watches::changes(it, "trigger"))),
        shared("trigger-order", Trigger, |it| Box::pin(watches::order(it))),
        shared("trigger-separate", Trigger, |it| Box::pin(watches::separate(it))),
        shared("trigger-nested", Trigger, |it| Box::pin(watches::nested(it))),
        shared("trigger-cascade", Trigger, |it| Box::pin(cascades::are_not_missed(it))),
        shared("trigger-filter", Trigger, |it| Box::pin(watches::filter(it))),
        shared("trigger-types", Trigger, |it| Box::pin(column_types::arrive(it, "trigger", COMMON))),
        shared("trigger-types-clr", Trigger, |it| Box::pin(column_types::arrive(it, "trigger", CLR))),
        shared("trigger-types-json", Trigger, |it| Box::pin(column_types::arrive(it, "trigger", JSON))),
        shared("trigger-types-vector", Trigger, |it| Box::pin(column_types::arrive(it, "trigger", VECTOR))),
        shared("tracking-changes", Tracking, |it| Box::pin(watches::changes(it, "tracking"))),
        shared("tracking-to-trigger", Tracking, |it| Box::pin(watches::switch_capture(it))),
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
    ]
}

fn of_commands() -> Vec<Check> {
    vec![
        check("commands-find-utf8", Commands, &UTF_8, |it| Box::pin(commands::find(it))),
        shared("commands-jobs", Commands, |it| Box::pin(commands::jobs(it))),
        shared("commands-cancel-mailing", Commands, |it| Box::pin(commands::cancel_mailing(it))),
        shared("commands-dead-letters", Commands, |it| Box::pin(commands::dead_letters(it))),
        shared("commands-find", Commands, |it| Box::pin(commands::find(it))),
        shared("commands-schedules", Commands, |it| Box::pin(commands::schedules(it))),
        shared("commands-doctor", Commands, |it| Box::pin(commands::doctor(it))),
    ]
}

fn in_own_databases() -> Vec<Check> {
    vec![
        check("trigger-writer-snapshot", Trigger, &SNAPSHOT, |it| {
            Box::pin(writers::unnoticed(it, "trigger", &[writers::SNAPSHOT]))
        }),
        check("trigger-writer-broker-disabled", Trigger, &Setup::OWN, |it| {
            Box::pin(writers::with_disabled_broker(it))
        }),
        check("trigger-order-row-versions", Trigger, &ROW_VERSIONS, |it| Box::pin(watches::order(it))),
        of_areas("jobs-contention", &[Receiving, Roles], &Setup::OWN, |it| Box::pin(contention::jobs(it))),
        of_areas("jobs-contention-row-versions", &[Receiving, Roles], &ROW_VERSIONS, |it| {
            Box::pin(contention::jobs(it))
        }),
        of_areas("jobs-commit", &[Receiving, Roles], &Setup::OWN, |it| {
            Box::pin(job_commits::need_no_procedure(it))
        }),
        of_areas("jobs-limits", &[Receiving, Roles], &ROW_VERSIONS, |it| Box::pin(job_limits::hold(it))),
        of_areas("pump-open-writer", Area::PUMP, &Setup::OWN, |it| Box::pin(pump::beside_open_writer(it))),
        of_areas("pump-error-log", Area::PUMP, &Setup::OWN, |it| Box::pin(pump::writes_no_error_log(it))),
        of_areas("two-databases", Area::LIBRARY, &TWO_DATABASES, |it| {
            Box::pin(topologies::two_databases(it))
        }),
        of_areas("init-jobs-feed", &[Installation, Activator, Procedure], &Setup::EMPTY, |it| {
            Box::pin(first_jobs::reach_a_feed(it))
        }),
        of_areas("init-launch", &[Installation, Activator, Receiving, Roles], &Setup::EMPTY, |it| {
            Box::pin(launching::launches_and_reenables(it))
        }),
        check("install", Installation, &Setup::EMPTY, |it| Box::pin(installation::twice_and_removed(it))),
        check("upgrade", Installation, &Setup::EMPTY, |it| Box::pin(installation::upgrade(it))),
    ]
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
