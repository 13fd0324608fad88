//! The one request by which a process extends and ends its leases, and takes new ones.
//!
//! It is one transaction that ends before the first row is returned, so no lock waits for the client. It skips rows
//! that others have locked, so it waits for no handler either.

use std::time::Duration;

use uuid::Uuid;

use super::super::packed::READ_HANDLE;
use super::super::receiving::{HEADER_COLUMNS, LOCKING, RECEIVED_TABLE, insert_received};
use super::super::{RECEIVE_COLUMNS, Statement};
use super::{LeaseKey, millis, waits_for_conversation};
use crate::client::values::{ConversationGroup, ConversationHandle, GroupMark, QueueName};

/// A job that has lost this many leases may be killing its process.
pub(crate) const SUSPECT_AFTER: u32 = 2;

/// What happens to a row that this process has leased.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Extend,
    Delete,
    /// The row is free after the delay. `attempts` is added to its attempts.
    Release {
        delay: Duration,
        attempts: i32,
        reason: Option<String>,
    },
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

/// Where new leases come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Claim {
    /// Rows that are the first of their conversation group. Claiming one counts an attempt.
    InOrder(ItemOrder),
    /// Due rows and new messages.
    Jobs {
        /// Whether rows may be due, and how many of them go before new messages.
        has_rows: bool,
        rows_first: u32,
        /// Whether one row that has lost [`SUSPECT_AFTER`] leases may be taken.
        takes_suspect: bool,
        /// Whether the queue may have messages.
        has_messages: bool,
        /// The only groups to receive from. With `None` it receives nothing if it meets the replies to a requester.
        groups: Option<Vec<ConversationGroup>>,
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
}

/// Applies the changes, and then takes new leases. `span` is the length of a lease. The name of a row's first column
/// identifies the kind of row:
///
/// - `missed`: the index of a change that was not made, and `is_held`, which is 1 if its row was only locked.
/// - `id`: a leased row with its message, `attempts`, `lost_leases` and `last_reason`. `stored_for` and `failing_for`
///   are in milliseconds, and `waits` is 1 for a row that ends a conversation which has other rows.
/// - `has_rows`, `has_messages` and `meets_requester`, each 0 or 1, and `wait`, the milliseconds until the next row is
///   due. This row is there only after a take.
pub(crate) fn exchange(
    queue: &QueueName,
    (span, has_jobs): (Duration, bool),
    changes: &[(LeaseKey, Change)],
    take: Option<&Take>,
) -> Statement<'static> {
    let (claim, report) = match take.map(|take| &take.claim) {
        None => Default::default(),
        Some(Claim::InOrder(order)) => (claim_in_order(*order), report_in_order()),
        Some(Claim::Jobs { groups, .. }) => (claim_jobs(queue, groups.is_some()), report_jobs()),
    };
    // A rollback to the savepoint does not count towards disabling the queue.
    let statement = Statement::new(format!(
        "SET NOCOUNT ON; DECLARE @now datetime2(3) = SYSUTCDATETIME(), @position int = 0, @got int; DECLARE @until \
         datetime2(3) = DATEADD(millisecond, @span, @now); DECLARE @missed TABLE (missed int, is_held int); DECLARE \
         @taken TABLE (id bigint); BEGIN TRANSACTION; SAVE TRANSACTION ssb_before_changes; BEGIN TRY {} {claim} END TRY \
         BEGIN CATCH IF XACT_STATE() = 1 BEGIN ROLLBACK TRANSACTION ssb_before_changes; COMMIT TRANSACTION; END ELSE IF \
         @@TRANCOUNT > 0 ROLLBACK TRANSACTION; THROW; END CATCH; COMMIT TRANSACTION; SELECT missed, is_held FROM \
         @missed; {report}",
        make_changes(has_jobs)
    ))
    .bind_millis("@span", span)
    .bind_length(changes.len())
    .bind_binary("@data", pack(changes));
    take.into_iter().fold(statement, |statement, take| bind_take(statement.bind_queue(queue), take))
}

fn bind_take(statement: Statement<'static>, take: &Take) -> Statement<'static> {
    let int = |number: u32| i32::try_from(number).unwrap_or(i32::MAX);
    let statement = statement.bind_uuid("@lease", take.lease).bind_int("@left", int(take.count));
    let Claim::Jobs { has_rows, rows_first, takes_suspect, has_messages, groups } = &take.claim else {
        return statement;
    };
    let groups = groups.as_deref().unwrap_or_default();
    statement
        .bind_int("@has_rows", i32::from(*has_rows))
        .bind_int("@rows_first", int(*rows_first))
        .bind_int("@takes_suspect", i32::from(*takes_suspect))
        .bind_int("@has_messages", i32::from(*has_messages))
        .bind_millis("@horizon", take.horizon)
        .bind_handles(groups.iter().map(|group| ConversationHandle::from_uuid(group.as_uuid())))
}

/// Each change is its id, its lease and its kind. A release is followed by its delay, its attempts and its reason,
/// which is UTF-16 after its length.
fn pack(changes: &[(LeaseKey, Change)]) -> Vec<u8> {
    let mut data = Vec::with_capacity(25 * changes.len());
    for ((id, lease), change) in changes {
        data.extend(id.to_be_bytes());
        data.extend(lease.to_bytes_le());
        match change {
            Change::Delete => data.push(0),
            Change::Extend => data.push(1),
            Change::Release { delay, attempts, reason } => {
                data.push(2);
                data.extend(millis(*delay).to_be_bytes());
                data.extend(attempts.to_be_bytes());
                let units = reason.iter().flat_map(|reason| reason.encode_utf16());
                super::super::packed::append(
                    &mut data,
                    &units.flat_map(u16::to_le_bytes).collect::<Vec<_>>(),
                );
            }
        }
    }
    data
}

fn make_changes(has_jobs: bool) -> String {
    let table = "[ssbroker].[work_items] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)";
    let row = "WHERE id = @id AND lease = @held; SET @got = @@ROWCOUNT;";
    let (when_extended, when_released) = match has_jobs {
        true => (
            ", due = @until",
            ", due = DATEADD(millisecond, @delay, @now), first_failed = CASE WHEN @attempts > 0 THEN \
             ISNULL(first_failed, @now) ELSE first_failed END",
        ),
        false => ("", ""),
    };
    format!(
        "DECLARE @at int = 1, @id bigint, @held uniqueidentifier, @kind tinyint, @delay int, @attempts int, @length int; \
         WHILE @position < @count BEGIN SELECT @id = CAST(SUBSTRING(@data, @at, 8) AS bigint), @held = \
         CAST(SUBSTRING(@data, @at + 8, 16) AS uniqueidentifier), @kind = CAST(SUBSTRING(@data, @at + 24, 1) AS \
         tinyint); IF @kind = 0 BEGIN DELETE FROM {table} {row} END ELSE IF @kind = 1 BEGIN UPDATE {table} SET \
         leased_until = @until{when_extended} {row} END ELSE BEGIN SELECT @delay = CAST(SUBSTRING(@data, @at + 25, 4) AS \
         int), @attempts = CAST(SUBSTRING(@data, @at + 29, 4) AS int), @length = CAST(SUBSTRING(@data, @at + 33, 4) AS \
         int); UPDATE {table} SET lease = NULL, leased_until = NULL, attempts = attempts + @attempts, last_reason = CASE \
         WHEN @length = 0 THEN last_reason ELSE CAST(SUBSTRING(@data, @at + 37, @length) AS nvarchar(2000)) \
         END{when_released} {row} SET @at += 12 + @length; END; IF @got = 0 INSERT INTO @missed (missed, is_held) SELECT \
         @position, COUNT(*) FROM [ssbroker].[work_items] WITH (NOLOCK) WHERE id = @id AND lease = @held; SELECT @at += \
         25, @position += 1; END;"
    )
}

const IS_FREE: &str =
    "w.queue_name = @queue AND w.due <= @now AND (w.lease IS NULL OR w.leased_until <= @now)";

fn is_first_of_group(hints: &str) -> String {
    format!(
        "NOT EXISTS (SELECT 1 FROM [ssbroker].[work_items] AS e{hints} WHERE e.queue_name = w.queue_name AND \
         e.conversation_group_id = w.conversation_group_id AND e.id < w.id)"
    )
}

/// Defines `next` as the first `count` free rows that satisfy `filter`, which is empty or begins with AND.
fn next_rows(count: &str, filter: &str, order: &str) -> String {
    format!(
        "WITH next AS (SELECT TOP ({count}) * FROM [ssbroker].[work_items] AS w WITH ({LOCKING}) WHERE {IS_FREE}{filter} \
         ORDER BY {order})"
    )
}

/// The end of the SET clause of an UPDATE that leases rows.
const TAKE_LEASE: &str = "lease = @lease, leased_until = @until OUTPUT inserted.id INTO @taken (id)";
/// Counts the rows that such an UPDATE has leased.
const COUNT_LEASES: &str = "SET @got = @@ROWCOUNT; SET @left -= @got;";

fn claim_in_order(order: ItemOrder) -> String {
    let (filter, order) = match order {
        ItemOrder::Oldest => ("", "w.id"),
        ItemOrder::LongestDue => ("", "w.due, w.id"),
        ItemOrder::Untried { is_newest } => {
            (" AND w.last_reason IS NULL", if is_newest { "w.id DESC" } else { "w.id" })
        }
    };
    // The first row of a group may be locked because it is being completed. The next one is free only afterwards.
    let next = next_rows("@left", &format!(" AND {}{filter}", is_first_of_group("")), order);
    format!("{next} UPDATE next SET attempts = attempts + 1, {TAKE_LEASE}; {COUNT_LEASES}")
}

/// Leases jobs. Due rows get the first `@rows_first` leases, new messages come next, and due rows get any leases that
/// remain.
fn claim_jobs(queue: &QueueName, is_by_name: bool) -> String {
    let lost = "ISNULL(lost_leases, 0) + CASE WHEN lease IS NULL THEN 0 ELSE 1 END";
    let (order, set) = ("w.due, w.id", format!("SET lost_leases = {lost}, due = @until, {TAKE_LEASE}"));
    // A suspect job is taken only once it is among the first due rows. Searching further would read every due row in
    // every request.
    let suspect = format!(
        "{} UPDATE TOP (1) next {set} WHERE {lost} >= {SUSPECT_AFTER}; {COUNT_LEASES}",
        next_rows("@left", "", order)
    );
    let due_rows = format!(
        "IF @has_rows = 1 AND @take > 0 BEGIN {} UPDATE next {set}; {COUNT_LEASES} IF @got < @take SET @has_rows = 0; \
         END;",
        next_rows("@take", &format!(" AND {lost} < {SUSPECT_AFTER}"), order)
    );
    let columns = [("lease", "@lease"), ("leased_until", "@until"), ("lost_leases", "0")];
    format!(
        "{RECEIVED_TABLE} DECLARE @take int, @meets_requester int = 0, @handle uniqueidentifier; IF @has_rows = 1 AND \
         @takes_suspect = 1 BEGIN {suspect} END; SET @take = CASE WHEN @rows_first < @left THEN @rows_first ELSE @left END; \
         {due_rows} IF @has_messages = 1 AND @left > 0 BEGIN {} {}; SET @left -= @@ROWCOUNT; END; SET @take = @left; \
         {due_rows}",
        receive(queue, is_by_name),
        insert_received("@queue", "@until", &columns, " OUTPUT inserted.id INTO @taken (id)")
    )
}

/// Receives up to `@left` messages into `@received`.
fn receive(queue: &QueueName, is_by_name: bool) -> String {
    let receive = format!(
        "RECEIVE TOP (@take) {HEADER_COLUMNS}, message_body, queuing_order FROM {} INTO @received",
        queue.quoted()
    );
    if is_by_name {
        return format!(
            "SELECT @take = @left, @position = 0; WHILE @take > 0 AND 16 * @position < DATALENGTH(@handles) BEGIN SELECT \
             {READ_HANDLE}; WAITFOR ({receive} WHERE conversation_group_id = @handle), TIMEOUT 0; SET @take -= \
             @@ROWCOUNT; SET @position += 1; END; IF @take > 0 SET @has_messages = 0;"
        );
    }
    format!(
        "SAVE TRANSACTION ssb_before_receive; SET @take = @left; WHILE @take > 0 AND @has_messages = 1 BEGIN {receive}; \
         SET @got = @@ROWCOUNT; SET @take -= @got; IF @got = 0 SET @has_messages = 0; END; IF EXISTS (SELECT 1 FROM \
         @received WHERE {}) BEGIN ROLLBACK TRANSACTION ssb_before_receive; DELETE FROM @received; SELECT \
         @meets_requester = 1, @has_messages = 1; END;",
        GroupMark::is_for_requests_in_sql("conversation_group_id")
    )
}

fn leased_rows(more_columns: &str, order: &str) -> String {
    let columns: Vec<_> = RECEIVE_COLUMNS.split(", ").map(|column| format!("w.{column}")).collect();
    format!(
        "SELECT w.id, w.attempts, w.last_reason, DATEDIFF_BIG(millisecond, w.stored, @now) AS stored_for, \
         {more_columns}, {} FROM @taken AS t JOIN [ssbroker].[work_items] AS w ON w.id = t.id ORDER BY {order};",
        columns.join(", ")
    )
}

/// Returns the leased items and the time until the next one is due. That time ignores items that are being completed.
fn report_in_order() -> String {
    format!(
        "{} DECLARE @wait bigint; IF @left > 0 SELECT @wait = DATEDIFF_BIG(millisecond, SYSUTCDATETIME(), MIN(CASE WHEN \
         w.lease IS NOT NULL AND w.leased_until > w.due THEN w.leased_until ELSE w.due END)) FROM \
         [ssbroker].[work_items] AS w WITH (READPAST, READCOMMITTEDLOCK) WHERE w.queue_name = @queue AND {}; SELECT CASE \
         WHEN @left = 0 THEN 1 ELSE 0 END AS has_rows, 0 AS has_messages, 0 AS meets_requester, @wait AS wait;",
        leased_rows("0 AS lost_leases, CAST(NULL AS bigint) AS failing_for, 0 AS waits", "w.id"),
        is_first_of_group(" WITH (READPAST, READCOMMITTEDLOCK)")
    )
}

fn report_jobs() -> String {
    let columns = format!(
        "w.lost_leases, DATEDIFF_BIG(millisecond, w.first_failed, @now) AS failing_for, {} AS waits",
        waits_for_conversation("w")
    );
    format!(
        "{} DECLARE @wait bigint, @latest datetime2(3) = DATEADD(millisecond, @horizon, @now); IF @horizon > 0 AND \
         @has_rows = 0 SELECT TOP (1) @wait = DATEDIFF_BIG(millisecond, @now, due) FROM [ssbroker].[work_items] WITH \
         (NOLOCK) WHERE queue_name = @queue AND due <= @latest AND due > @now ORDER BY due; SELECT @has_rows AS \
         has_rows, @has_messages AS has_messages, @meets_requester AS meets_requester, @wait AS wait;",
        leased_rows(&columns, "w.priority DESC, w.id")
    )
}
