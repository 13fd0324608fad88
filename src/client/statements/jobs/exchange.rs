//! Builds the request by which a process renews and ends its leases, and takes new ones. `sql/exchange.sql` is its frame.

use std::time::Duration;

use uuid::Uuid;

use super::super::guard::REPORT_SHARING;
use super::super::receiving::{HEADER_COLUMNS, RECEIVED_TABLE};
use super::super::template::template;
use super::super::{Argument, Statement, packed, quoted_text, rollback_to};
use super::control::record_finished;
use super::{
    HOLDER, JobSchema, LeaseKey, bit, insert_leased, last_types, split_delay, waits_for_conversation,
};
use crate::client::values::{ConversationGroup, ConversationHandle, GroupMark, QueueName, SqlValue};

/// A job that has lost this many leases may be killing its process.
pub(crate) const SUSPECT_AFTER: u32 = 2;
/// A job that has lost this many leases gets one last attempt, which runs alone.
pub(crate) const ALONE_AFTER: u32 = 4;
/// The most bytes of bodies that one take returns, unless it returns a single body. They have to arrive well within a
/// lease, also on a slow network.
pub(crate) const MAX_TAKEN_BYTES: u32 = 1 << 20;
/// While a pause or a limit holds jobs back, a consumer asks again after at most this many milliseconds.
const LONGEST_LIMIT_WAIT: &str = "1000";

/// The kind of rows that a consumer leases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rows {
    /// The items of a long worker.
    Items,
    Jobs(JobSchema),
}

impl Rows {
    /// Whether these are jobs, and the database has these objects for them.
    fn has(self, objects: JobSchema) -> bool {
        matches!(self, Self::Jobs(schema) if schema >= objects)
    }
}

/// What happens to a row that this process has leased.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// `interrupted` becomes the `lost_leases` of a job, or the `attempts` of an item.
    Renew {
        interrupted: i32,
    },
    Delete,
    Release(Release),
}

/// The values with which a row becomes free.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Release {
    pub(crate) delay: Duration,
    pub(crate) attempts: u32,
    pub(crate) lost_leases: u32,
    /// Whether its handler has postponed it.
    pub(crate) is_postponed: bool,
    /// Whether it has failed because of a deployment. That counts no attempt, but can be its first failure. The SQL
    /// calls it `@is_excused`.
    pub(crate) is_due_to_deployment: bool,
    /// `None` keeps the last reason.
    pub(crate) reason: Option<String>,
}

/// Which of the free items of a long worker is leased first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ItemOrder {
    Oldest,
    /// The one that has been due longest, so that successive probes try different items.
    LongestDue,
    /// The newest or the oldest of those that have not failed.
    Untried {
        is_newest: bool,
    },
}

/// Whether a take leases one job that has lost [`SUSPECT_AFTER`] leases, and what it does if that has lost [`ALONE_AFTER`].
/// `sql/take_suspect.sql` has the same numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum SuspectRule {
    TakeNone = 0,
    SkipLastAttempt = 1,
    /// The take then leases no job at all.
    ReportLastAttempt = 2,
    /// The take then leases no other job.
    TakeLastAttempt = 3,
}

/// Where new leases come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Claim {
    /// Rows that are the first of their conversation group. Claiming one counts an attempt.
    InOrder(ItemOrder),
    /// Due rows and new messages.
    Jobs {
        /// Whether rows may be due, and whether they rather than new messages get the last lease of an odd number.
        has_rows: bool,
        is_turn_of_rows: bool,
        suspects: SuspectRule,
        /// Whether the queue may have messages.
        has_messages: bool,
        /// The only groups to receive from. With `None` it receives nothing if it meets the replies to a requester.
        groups: Option<Vec<ConversationGroup>>,
        /// Whether to check which dialogs of the taken jobs are shared.
        checks_sharing: bool,
    },
}

/// The new leases that a request asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Take {
    pub(crate) lease: Uuid,
    pub(crate) count: u32,
    pub(crate) claim: Claim,
    /// How far ahead the request looks for the next row that is due.
    pub(crate) horizon: Duration,
    /// The id of this process.
    pub(crate) process: u32,
}

/// Applies the changes, and then takes new leases. `span` is the length of a lease. The name of a row's first column
/// identifies the kind of row:
///
/// - `missed`: the changes that were not made; see [`missed_changes`].
/// - `id`: a leased row with its message, its counts and its `last_reason`. `stored_for` and `failing_for` are in
///   milliseconds, and `waits` is 1 for a row that ends a conversation which has other rows. `bytes` is the length of
///   the body, which is NULL if it did not fit into the response.
/// - `checked_handle`: a conversation of the leased rows, and whether it `is_shared`. These follow the leased rows.
/// - `has_rows`, `has_messages`, `meets_requester` and `meets_last_attempt`, each 0 or 1, and `wait`, the milliseconds
///   until the next row is due.
///   `limit_wait` is the milliseconds until the queue's limits may allow another job, or NULL if it has none.
///   `job_schema` is NULL if it was not checked. This row is there only after a take.
pub(crate) fn exchange(
    queue: &QueueName,
    span: Duration,
    rows: Rows,
    changes: &[(LeaseKey, Change)],
    take: Option<&Take>,
) -> Statement<'static> {
    // Most requests of a busy consumer only delete finished jobs and take new messages. They get a shorter text.
    let is_short = take.is_some_and(|take| matches!(take.claim, Claim::Jobs { has_rows: false, .. }))
        && changes.iter().all(|(_, change)| *change == Change::Delete);
    let apply_changes = if is_short {
        template!("sql/delete_leased.sql").fill(&[("delete", &delete_row(rows))])
    } else {
        change_leases(rows)
    };

    let (claim, report) = match take.map(|take| &take.claim) {
        None => Default::default(),
        Some(Claim::InOrder(order)) => (take_items(*order), report_items()),
        Some(Claim::Jobs { groups, checks_sharing, .. }) => {
            (take_jobs(queue, rows, groups.is_some(), !is_short), report_jobs(rows, *checks_sharing))
        }
    };
    let settings = read_settings(rows, take.is_some());
    let uses_procedure = if take.is_some() { "0" } else { template!("sql/uses_procedure.sql").text() };
    let parts = [
        ("uses_procedure", uses_procedure),
        ("settings", &settings),
        ("changes", &apply_changes),
        ("take", &claim),
        ("report", &report),
    ];
    let statement = Statement::new(
        template!("sql/exchange.sql", roll_back_to_savepoint = rollback_to("ssb_before_changes"))
            .fill(&parts),
    )
    .bind_queue(queue)
    .bind_millis("@span", span)
    .bind_length(changes.len())
    .bind_binary("@data", pack(changes));
    take.into_iter().fold(statement, bind_take)
}

/// Reads the column `missed`: the index of each change that was not made, and whether its row was only locked.
pub(crate) fn missed_changes(column: &[u8]) -> impl Iterator<Item = (usize, bool)> {
    let entries = column.as_chunks::<5>().0.iter();
    entries.map(|&[a, b, c, d, is_held]| (u32::from_be_bytes([a, b, c, d]) as usize, is_held > 0))
}

fn int(number: u32) -> i32 {
    i32::try_from(number).unwrap_or(i32::MAX)
}

fn bind_take(statement: Statement<'static>, take: &Take) -> Statement<'static> {
    let statement = statement
        .bind_uuid("@lease", take.lease)
        .bind_int("@wanted", int(take.count))
        .bind_int("@max_bytes", int(MAX_TAKEN_BYTES));
    let Claim::Jobs { has_rows, is_turn_of_rows, suspects, has_messages, groups, .. } = &take.claim else {
        return statement;
    };
    let groups = groups.as_deref().unwrap_or_default();
    statement
        .bind_int("@has_rows", i32::from(*has_rows))
        .bind_int("@is_turn_of_rows", i32::from(*is_turn_of_rows))
        .bind("@process", "bigint", Argument::Value(SqlValue::I64(take.process.into())))
        .bind_int("@suspects", *suspects as i32)
        .bind_int("@has_messages", i32::from(*has_messages))
        .bind_millis("@horizon", take.horizon)
        .bind_handles(groups.iter().map(|group| ConversationHandle::from_uuid(group.as_uuid())))
}

/// Writes `@data` in the layout that `sql/change_leases.sql` describes.
fn pack(changes: &[(LeaseKey, Change)]) -> Vec<u8> {
    let mut data = Vec::with_capacity(25 * changes.len());
    for ((id, lease), change) in changes {
        data.extend(id.to_be_bytes());
        data.extend(lease.to_bytes_le());
        match change {
            Change::Delete => data.push(0),
            Change::Renew { interrupted } => {
                data.push(1);
                data.extend(interrupted.to_be_bytes());
            }
            Change::Release(Release {
                delay,
                attempts,
                lost_leases,
                is_postponed,
                is_due_to_deployment,
                reason,
            }) => {
                data.push(2);
                let [seconds, milliseconds] = split_delay(*delay);
                let numbers =
                    [seconds, milliseconds, int(*attempts), int(*lost_leases), i32::from(*is_postponed)];
                data.extend(numbers.into_iter().flat_map(i32::to_be_bytes));
                data.push(u8::from(*is_due_to_deployment));
                let units = reason.iter().flat_map(|reason| reason.encode_utf16());
                packed::append(&mut data, &units.flat_map(u16::to_le_bytes).collect::<Vec<_>>());
            }
        }
    }
    data
}

/// A take needs the limits, and any other request only needs to know whether the queue keeps a history.
fn read_settings(rows: Rows, is_take: bool) -> String {
    let read = template!("sql/read_settings.sql").text();
    if is_take && rows.has(JobSchema::Settings) {
        format!("{read}\n{}", template!("sql/lock_limits.sql").text())
    } else if rows.has(JobSchema::History) {
        read.to_owned()
    } else {
        String::new()
    }
}

fn change_leases(rows: Rows) -> String {
    const RELEASED_JOB: &str = ", lost_leases = @lost_leases, first_failed = CASE WHEN @attempts > attempts \
        OR @is_excused = 1 THEN ISNULL(first_failed, @now) ELSE first_failed END, \
        postponements = ISNULL(postponements, 0) + @postponed, started = NULL, \
        first_reason = CASE WHEN attempts = 0 AND @attempts > 0 THEN @reason ELSE first_reason END";
    let (renewed, released) = match rows {
        Rows::Items => ("attempts = @interrupted", ""),
        Rows::Jobs(_) => ("due = @until, lost_leases = @interrupted", RELEASED_JOB),
    };
    template!("sql/change_leases.sql").fill(&[
        ("may_record", bit(rows.has(JobSchema::History))),
        ("is_job", bit(rows != Rows::Items)),
        ("delete", &delete_row(rows)),
        ("when_renewed", renewed),
        ("when_released", released),
    ])
}

fn delete_row(rows: Rows) -> String {
    let delete = template!("sql/delete_row.sql").text();
    if rows.has(JobSchema::History) {
        template!("sql/delete_with_history.sql")
            .fill(&[("delete_row", delete), ("record_finished", &record_finished("@held", true))])
    } else {
        delete.to_owned()
    }
}

fn take_items(order: ItemOrder) -> String {
    let (filter, order) = match order {
        ItemOrder::Oldest => ("", "w.id"),
        ItemOrder::LongestDue => ("", "w.due, w.id"),
        ItemOrder::Untried { is_newest } => {
            ("AND w.last_reason IS NULL", if is_newest { "w.id DESC" } else { "w.id" })
        }
    };
    template!("sql/take_items.sql").fill(&[("filter", filter), ("order", order)])
}

fn take_jobs(queue: &QueueName, rows: Rows, is_by_name: bool, takes_rows: bool) -> String {
    let receive = if is_by_name {
        template!("sql/receive_groups.sql")
    } else {
        template!("sql/receive_next.sql", roll_back_to_savepoint = rollback_to("ssb_before_receive"))
    };
    let receive = receive.fill(&[
        ("queue", &queue.quoted()),
        ("header_columns", HEADER_COLUMNS),
        ("is_for_requester", &GroupMark::is_for_requests_in_sql("conversation_group_id")),
    ]);

    let (take_suspect, take_due_jobs) = if takes_rows { take_rows() } else { Default::default() };
    let (apply_limits, spend_tokens) =
        if rows.has(JobSchema::Settings) { limits(queue) } else { Default::default() };

    let parts = [
        ("received_table", RECEIVED_TABLE.text()),
        ("apply_limits", &apply_limits),
        ("take_suspect", &take_suspect),
        ("take_due_jobs", &take_due_jobs),
        ("receive", &receive),
        ("insert_received", &insert_leased(&HOLDER)),
        ("spend_tokens", &spend_tokens),
    ];
    template!("sql/take_jobs.sql").fill(&parts)
}

/// The steps that lease a suspect job and the other due rows. They also set the columns of [`HOLDER`].
fn take_rows() -> (String, String) {
    let assignments = HOLDER.map(|(column, value)| format!(", {column} = {value}")).concat();
    let lease_job = template!("sql/lease_job.sql").fill(&[("set_holder", &assignments)]);
    let suspect_after = SUSPECT_AFTER.to_string();
    let alone_after = ALONE_AFTER.to_string();
    let leasing =
        [("lease_job", &*lease_job), ("suspect_after", &suspect_after), ("alone_after", &alone_after)];
    (template!("sql/take_suspect.sql").fill(&leasing), template!("sql/take_due_jobs.sql").fill(&leasing))
}

/// The steps before and after a take that keep it within the limits of its queue.
fn limits(queue: &QueueName) -> (String, String) {
    (
        template!("sql/apply_limits.sql")
            .fill(&[("queue", &queue.quoted()), ("longest_wait", LONGEST_LIMIT_WAIT)]),
        template!("sql/spend_tokens.sql").fill(&[("last_types", &last_types())]),
    )
}

fn report_items() -> String {
    let columns = "0 AS lost_leases, 0 AS postponements, CAST(NULL AS bigint) AS failing_for, 0 AS waits";
    let leased = "@taken AS t JOIN [ssbroker].[work_items] AS w WITH (NOLOCK, FORCESEEK) ON w.id = t.id";
    format!("{} {}", leased_rows(columns, leased), template!("sql/next_item.sql").text())
}

fn report_jobs(rows: Rows, checks_sharing: bool) -> String {
    let columns = format!(
        "w.lost_leases, ISNULL(w.postponements, 0) AS postponements, \
         DATEDIFF_BIG(millisecond, w.first_failed, @now) AS failing_for, {} AS waits",
        waits_for_conversation("w")
    );
    // The index on `due` finds the jobs of this take, so they need no table variable.
    let leased = "[ssbroker].[work_items] AS w WITH (NOLOCK, INDEX ([ix_work_items_due]), FORCESEEK) \
                  WHERE w.queue_name = @queue AND w.due = @until AND w.lease = @lease";

    let mut report = leased_rows(&columns, leased);
    if checks_sharing {
        let check =
            template!("sql/check_taken_dialogs.sql", report_sharing = quoted_text(REPORT_SHARING.text()));
        report.extend(["\n", &check.fill(&[("leased_rows", leased)])]);
    }

    let next = template!("sql/next_job.sql").fill(&[("job_schema", check_schema(rows))]);
    format!("{report} {next}")
}

/// Lets a running consumer notice a new table or permission.
pub(super) fn check_schema(rows: Rows) -> &'static str {
    if rows.has(JobSchema::History) { "CAST(NULL AS int)" } else { template!("sql/job_schema.sql").text() }
}

fn leased_rows(job_columns: &str, leased: &str) -> String {
    template!("sql/leased_rows.sql").fill(&[("job_columns", job_columns), ("leased_rows", leased)])
}
