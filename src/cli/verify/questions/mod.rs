//! Questions about undocumented behaviour of SQL Server. The answers of a run show where the emulator, and with it
//! the product's tests, differ from that server. The product relies on some of the answers.

mod broker;
mod cost;
mod endpoints;
mod locks;
mod plans;
mod pump;
mod row_counts;
mod savepoints;
mod security;
mod server;
mod triggers;

use super::Step;
use super::checks::Area;
use super::connection::Connection;
use super::databases::Setup;
use super::problem::{Outcome, Problem};
use super::scratch::{BEGIN_DIALOG, Scratch};
use Area::{Activator, Procedure, Receiving, Roles, Sending, Tracking, Trigger};

/// The pump's locks would change some answers.
const WITHOUT_PUMP: Setup = Setup { is_shared: true, ..Setup::EMPTY };
const ROW_VERSIONS: Setup = Setup { option: Some("READ_COMMITTED_SNAPSHOT ON"), ..Setup::EMPTY };
const SNAPSHOT: Setup = Setup { option: Some("ALLOW_SNAPSHOT_ISOLATION ON"), ..Setup::EMPTY };

/// These parts end or replace a dialog once a RECEIVE has found it empty. The order of keys depends on that check.
const ENDING_DIALOGS: &[Area] = &[Sending, Receiving, Procedure, Trigger, Tracking];
/// The result of `Connection::attempt` for a statement that has waited for a lock.
const LOCK_TIMEOUT: &str = "error 1222";

pub(super) struct Question {
    /// Saved files are compared by this text.
    pub(super) key: &'static str,
    /// Whether the answer is a time, which differs in each run.
    pub(super) is_measurement: bool,
    pub(super) setup: &'static Setup,
    pub(super) ask: Step,
    pub(super) reliance: Option<Reliance>,
}

/// An answer that parts of the product rely on. Another answer makes them unsafe.
#[derive(Clone, Copy)]
pub(super) struct Reliance {
    pub(super) answer: &'static str,
    pub(super) areas: &'static [Area],
    /// Whether only some servers have the feature that the question is about.
    pub(super) is_about_optional_feature: bool,
}

impl Reliance {
    /// Further parts of an answer, after a comma, do not matter.
    pub(super) fn accepts(&self, answer: &str) -> bool {
        answer.strip_prefix(self.answer).is_some_and(|rest| rest.is_empty() || rest.starts_with(", "))
    }
}

fn needs(answer: &'static str, areas: &'static [Area]) -> Reliance {
    Reliance { answer, areas, is_about_optional_feature: false }
}

fn needs_if_available(answer: &'static str, areas: &'static [Area]) -> Reliance {
    Reliance { is_about_optional_feature: true, ..needs(answer, areas) }
}

macro_rules! questions {
    ($setup:expr; $($key:literal => $ask:path $(, $reliance:expr)?;)+) => {
        vec![$(Question {
            key: $key,
            is_measurement: false,
            setup: $setup,
            ask: |it| Box::pin($ask(it)),
            reliance: None$(.or(Some($reliance)))?,
        }),+]
    };
}

pub(super) fn all() -> Vec<Question> {
    let mut measurements = questions! { &Setup::SHARED;
        "time that a trigger watch adds to a write" => cost::write;
        "delay from the commit to the consumer of a trigger watch" => cost::delay;
    };
    measurements.extend(questions! { &Setup::EMPTY;
        "time of a search of the conversation endpoints" => endpoints::searches;
    });

    let mut all = in_shared_database();
    all.extend(in_own_databases());
    all.extend(measurements.into_iter().map(|question| Question { is_measurement: true, ..question }));
    all
}

fn in_shared_database() -> Vec<Question> {
    questions! { &WITHOUT_PUMP;
        "queue after one rollback of five RECEIVEs" => pump::rollback_of_five,
            needs("on", &[Receiving]);
        "NEXT VALUE FOR in a trigger under SET ROWCOUNT" => pump::sequence_under_row_limit;
        "XACT_STATE() in a trigger after errors 1222 and 8429" => pump::errors_in_a_trigger,
            needs("1222: 1, 8429: 1", &[Procedure, Trigger]);
        "error 208 of SEND in a TRY block of the same procedure" => pump::missing_type_in_try;
        "order of a trigger's firings in a MERGE" => pump::merge_order;
        "trigger of a cascade whose DELETE has OUTPUT" => triggers::cascade_under_output;
        "unpaired surrogate in FOR JSON" => triggers::json_of_unpaired_surrogate;
        "READPAST beside an uncommitted row" => pump::readpast_on_a_table,
            needs("1, 3", Area::PUMP);
        "restart of an activated procedure" => pump::activation_restart;
        "committed message behind an open SEND" => pump::message_behind_open_send;
        "row counts of an update whose trigger starts with EXEC" => pump::exec_in_a_trigger;
        "queue after six roll backs to a savepoint before RECEIVE" => locks::after_savepoints,
            needs("on", &[Receiving, Procedure, Trigger, Tracking]);
        "group after a roll back to a savepoint before RECEIVE" => locks::group_after_a_savepoint,
            needs("locked", Area::LIBRARY);
        "SEND after five rollbacks beside an open RECEIVE, poison handling off" => locks::send_after_rollbacks,
            needs("not blocked", &[Receiving]);
        "second rollback to one savepoint" => savepoints::second_rollback;
        "row locks after a rollback to a savepoint" => savepoints::row_locks,
            needs("earlier row locked", &[Receiving]);
        "application lock after a rollback to a savepoint" => savepoints::application_lock;
        "send_sequence after a rollback to a savepoint" => savepoints::send_sequence,
            needs("taken back", Area::PUMP);
        "application lock in the trigger of an autocommit write" => pump::application_lock_in_a_trigger,
            needs("NoLock, 0, Exclusive", &[Sending, Procedure, Trigger]);
        "looks while a SEND is open" => locks::queries_beside_a_send;
        "looks while a RECEIVE is open" => locks::queries_beside_a_receive;
        "READPAST on a queue" => locks::readpast, needs("1", &[Receiving, Activator]);
        "RECEIVE of a locked group by its id, with TIMEOUT 0" => locks::receive_of_locked_group,
            needs("skips it", &[Receiving]);
        "RECEIVE of a locked dialog by its handle, without WAITFOR" => locks::receive_of_locked_dialog,
            needs("waits", ENDING_DIALOGS);
        "dialog after a rollback to a savepoint before an empty RECEIVE" => savepoints::empty_receive,
            needs("locked", ENDING_DIALOGS);
        "sys.partitions.rows after a rollback" => row_counts::after_rollback, needs("exact", &[Trigger]);
        "sys.partitions.rows after an online rebuild" => row_counts::after_online_rebuild,
            needs_if_available("exact", &[Trigger]);
        "sys.partitions.rows during an online rebuild" => row_counts::during_online_rebuild,
            needs_if_available("usable", &[Trigger]);
        "poison handling after ALTER QUEUE WITH STATUS = ON" => broker::poison_handling_after_enabling;
        "timer of a restricted sender" => broker::timer_of_restricted_sender, needs("allowed", &[Sending]);
        "sys.configurations in a module that runs as a user" => server::configurations_seen_by_module,
            needs("visible", &[Trigger]);
        "write lock on the queue, and first write, of an open transaction" => locks::open_transactions;
        "group of a receiver whose connection died" => locks::dead_receiver,
            needs("free within ten seconds", &[Receiving]);
        "dialog of an event notification" => broker::notification_dialog;
        "event notifications seen with the grants of init" => broker::notifications_seen,
            needs("1", &[Activator]);
        "XACT_STATE() after errors of SEND" => broker::state_after_errors,
            needs("8429: 1", &[Sending, Procedure]);
        "CAST(message_body AS xml) of UTF-16 without a byte order mark" => broker::body_as_xml;
        "WELL_FORMED_XML with two root elements, and with plain text" => broker::xml_fragments;
        "TRY_CAST to an XML schema collection, and XACT_STATE() after it" => broker::cast_to_schema,
            needs("valid: a value and 1, invalid: NULL and 1", &[Procedure]);
        "transmission queue seen as dbo and as another schema owner" => broker::pending_seen_by_modules,
            needs("1 with IS_MEMBER 1", Area::LIBRARY);
        "time zone of message_enqueue_time" => server::enqueue_time;
        "time zone of last_activated_time" => server::activated_time;
        "transmission_status follows SET LANGUAGE us_english" => server::english_status;
        "language of transmission_status in a German session" => server::german_status;
        "message committed before an error of class 20" => server::commit_before_a_fatal_error;
        "classes of the errors 40020, 40143, 40166, 40197 and 40540" => server::classes_of_reconfiguration;
        "rows that UPDATE and DELETE with READPAST change" => pump::readpast_in_changes,
            needs("2, 2", &[Receiving, Procedure, Trigger, Tracking]);
        "database of IS_MEMBER in a security predicate" => security::predicate_from_another_database,
            needs("that of the table", &[Roles]);
        "principal_id of an initiator" => security::principal_of_dialog;
        "a role as the owner of a service" => security::role_as_owner;
        "permissions that reveal a conversation endpoint" => security::revealing_permissions;
        "pending body of a secured dialog without a route" => security::pending_body_of_secured_dialog,
            needs("as sent", &[Sending]);
    }
}

fn in_own_databases() -> Vec<Question> {
    let mut all = questions! { &ROW_VERSIONS;
        "READPAST on a queue, READ_COMMITTED_SNAPSHOT on" => locks::readpast;
        "rows that UPDATE and DELETE with READPAST change, optimized locking on" => pump::changes_with_optimized_locking,
            needs_if_available("2, 2", &[Receiving, Procedure, Trigger, Tracking]);
    };
    all.extend(questions! { &SNAPSHOT;
        "change of level in a SNAPSHOT transaction" => pump::level_within_snapshot,
            needs("no error", &[Procedure, Trigger]);
    });
    all.extend(questions! { &Setup::EMPTY;
        "READPAST beside an uncommitted row, optimized locking on" => pump::readpast_with_optimized_locking,
            needs_if_available("1, 3", Area::PUMP);
        "sys.partitions.rows after a rollback, accelerated recovery on" => row_counts::with_accelerated_recovery,
            needs_if_available("exact", &[Trigger]);
        "READPAST among 20,000 rows" => locks::readpast_in_large_table,
            needs("19999 with ROWLOCK", &[Receiving, Activator, Procedure, Trigger, Tracking]);
        "READPAST among 20,000 messages of a queue" => locks::readpast_in_large_queue;
        "number of plans for 200 deferred statements" => plans::of_deferred_statements;
        "SEND and RECEIVE TOP (0) in a read-only database" => server::read_only_database;
    });
    all
}

/// Runs a statement that only some versions or editions have. Older ones cannot even parse it.
async fn optional_feature(scratch: &Scratch, statement: &str) -> Outcome {
    match scratch.attempt(&format!("EXEC (N'{statement}');")).await? {
        error if error.is_empty() => Ok(()),
        error => Err(Problem::Skipped(format!("the server rejects {statement} ({error})"))),
    }
}

/// Puts a message into `qb_#`. Returns the initiator's handle.
async fn deliver(scratch: &Scratch) -> Outcome<String> {
    let handle =
        scratch.run(&format!("{BEGIN_DIALOG} SEND ON CONVERSATION @h (N'<a/>'); SELECT @h;")).await?;
    scratch.wait_for_row("SELECT TOP (1) 1 FROM [qb_#] WITH (NOLOCK) WHERE status = 1;").await?;
    Ok(handle)
}

/// Returns the initiator's handle of a dialog whose target has ended it.
async fn ended_dialog(scratch: &Scratch) -> Outcome<String> {
    let handle = deliver(scratch).await?;
    scratch
        .run(
            "DECLARE @h uniqueidentifier; RECEIVE @h = conversation_handle FROM [qb_#]; END CONVERSATION @h;",
        )
        .await?;
    scratch.wait_for_row("SELECT TOP (1) 1 FROM [qa_#] WITH (NOLOCK);").await?;
    Ok(handle)
}

/// Asks while another session has these statements in an open transaction.
async fn beside_transaction(
    scratch: &Scratch,
    statements: &str,
    ask: impl AsyncFnOnce(&Connection) -> Outcome<String>,
) -> Outcome<String> {
    let holder = scratch.session().await?;
    let asker = scratch.session().await?;
    holder.run(&format!("BEGIN TRANSACTION; {statements}")).await?;
    let answer = ask(&asker).await;
    holder.run("ROLLBACK;").await?;
    answer
}

/// `on` or `off`. The server disables a queue in the background.
async fn queue_status(scratch: &Scratch) -> Outcome<String> {
    let status = "SELECT CASE is_receive_enabled WHEN 1 THEN N'on' ELSE N'off' END FROM sys.service_queues WHERE name = N'qb_#';";
    scratch.run(&format!("WAITFOR DELAY '00:00:01'; {status}")).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_verdicts_on_the_pump_depend_on_savepoints() {
        for key in [
            "queue after six roll backs to a savepoint before RECEIVE",
            "send_sequence after a rollback to a savepoint",
        ] {
            let areas =
                all().into_iter().find(|question| question.key == key).unwrap().reliance.unwrap().areas;
            assert!(Area::PUMP.iter().all(|area| areas.contains(area)), "{key}");
        }
    }
}
