//! The texts with which an operator reads and changes dead letters, unsent messages and retries.
//!
//! An operator acts on a page that may be minutes old. So each change includes the state that the row had then, and
//! changes nothing if another session has requeued or edited the row since.

use super::job_control::changes::JobChange;
use super::places::Place;
use super::selector::Selector;
use crate::client::statements::dead_letters::{discard_dead_letter, hand_back_where};
use crate::client::statements::template::template;
use crate::client::statements::{Argument, Statement};
use crate::client::values::{Body, SqlValue};

/// How many bytes of a body a preview reads.
const PREVIEW_BYTES: usize = 4096;

/// A table that keeps messages until an operator deals with them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StoredTable {
    DeadLetters,
    Unsent,
}

impl StoredTable {
    pub(crate) fn place(self) -> Place {
        match self {
            Self::DeadLetters => Place::DeadLetters,
            Self::Unsent => Place::Unsent,
        }
    }

    /// The row `@id`, unless it is a requeued dead letter, which belongs to its consumer.
    fn row(self) -> &'static str {
        match self {
            Self::DeadLetters => "id = @id AND cause <> N'requeued'",
            Self::Unsent => "id = @id",
        }
    }
}

fn bigint(value: i64) -> Argument<'static> {
    Argument::Value(SqlValue::I64(value))
}

/// Where a list continues.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Start {
    /// Above this id, oldest first.
    After(i64),
    /// Below this id, newest first.
    Before(i64),
}

/// The selected rows, without their bodies.
pub(crate) fn list(table: StoredTable, selector: &Selector, start: Start, limit: u32) -> Statement<'static> {
    let columns = match table {
        StoredTable::DeadLetters => {
            "parked, queue_name, service_name, service_contract_name, conversation_group_id, attempts, cause"
        }
        StoredTable::Unsent => "noted, from_service_name, to_service_name, contract_name, error_code",
    };
    let (last, follows, direction) = match start {
        Start::After(id) => (id, ">", "ASC"),
        Start::Before(id) => (id, "<", "DESC"),
    };
    let place = table.place();
    let query = |selected: &str| {
        Statement::look(template!("sql/list_stored.sql").fill(&[
            ("table", place.name()),
            ("columns", columns),
            ("follows", follows),
            ("selected", selected),
            ("direction", direction),
        ]))
    };
    selector.apply(&place, query).bind_limit(limit).bind("@last", "bigint", bigint(last))
}

/// What is known about the readers of the selected dead letters. `sql/readers.sql` describes the rows.
pub(crate) fn readers(selector: &Selector) -> Statement<'static> {
    let query =
        |selected: &str| Statement::look(template!("sql/readers.sql").fill(&[("selected", selected)]));
    selector.apply(&Place::DeadLetters, query)
}

/// The `id` and the `start` of the body of these rows. There must be at least one.
pub(crate) fn previews(table: StoredTable, ids: &[i64]) -> Statement<'static> {
    look_at_ids(ids, |list| {
        format!(
            "SELECT m.id, SUBSTRING(m.message_body, 1, {PREVIEW_BYTES}) AS start FROM (VALUES ({list})) AS wanted (id) \
             JOIN {} AS m WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) ON m.id = wanted.id;",
            table.place().name()
        )
    })
}

/// Those of these dead letters whose bodies must be checked before [`send_again`].
pub(crate) fn validated_letters(ids: &[i64]) -> Statement<'static> {
    look_at_ids(ids, |list| template!("sql/validated_letters.sql").fill(&[("ids", list)]))
}

/// A read with a parameter for each id. `text` gets them as the rows of a VALUES list, without the outer parentheses.
fn look_at_ids(ids: &[i64], text: impl FnOnce(&str) -> String) -> Statement<'static> {
    let names: Vec<String> = (0..ids.len()).map(|index| format!("@i{index}")).collect();
    let statement = Statement::look(text(&names.join("), (")));
    names
        .into_iter()
        .zip(ids)
        .fold(statement, |statement, (name, id)| statement.bind(name, "bigint", bigint(*id)))
}

/// Replaces a body that is still `old`.
pub(crate) fn replace_body<'a>(table: StoredTable, id: i64, old: &'a Body, new: &'a Body) -> Statement<'a> {
    let bytes =
        |body: &'a Body| if body.is_empty() { Argument::NoBytes } else { Argument::Bytes(body.as_bytes()) };
    let text =
        template!("sql/replace_body.sql").fill(&[("table", table.place().name()), ("row", table.row())]);
    Statement::new(text).bind("@id", "bigint", bigint(id)).bind("@old", "varbinary(max)", bytes(old)).bind(
        "@new",
        "varbinary(max)",
        bytes(new),
    )
}

/// For each queue, the `count` of its retries and their most common error as `reason`.
pub(crate) fn count_retries() -> Statement<'static> {
    Statement::look(crate::client::statements::failures::of_retries())
}

/// Like `count_retries`, for the requeued letters that wait in the dead-letter table.
pub(crate) fn count_requeued() -> Statement<'static> {
    Statement::look(crate::client::statements::failures::of_requeued())
}

/// What [`change_rows`] does to each row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RowChange {
    /// Requeues a dead letter. One that is requeued already becomes due now.
    Requeue,
    /// Like `Requeue`, but the request ends at the first letter that is missing.
    RequeueUntilMissing,
    /// Requeues a dead letter, unless it is requeued already.
    RequeueOnce,
    /// Deletes a row, unless it was requeued.
    Delete(StoredTable),
    /// Changes a retry, unless a consumer is trying it.
    OfRetry(JobChange),
    /// The same for a requeued letter that waits in the dead-letter table.
    OfRequeued(JobChange),
}

const COUNT_CHANGED: &str = "SET @changed = @@ROWCOUNT;";

/// Returns one row, whose `outcomes` has one byte for each of the first ids: 1 if its row was changed, or else 0.
pub(crate) fn change_rows(ids: &[i64], change: RowChange) -> Statement<'static> {
    let step = match change {
        RowChange::Requeue | RowChange::RequeueUntilMissing => hand_back_where("id = @id", COUNT_CHANGED),
        RowChange::RequeueOnce => hand_back_where(StoredTable::DeadLetters.row(), COUNT_CHANGED),
        RowChange::Delete(StoredTable::DeadLetters) => delete_letter(),
        RowChange::Delete(table) => {
            format!("DELETE FROM {} WHERE {}; {COUNT_CHANGED}", table.place().name(), table.row())
        }
        RowChange::OfRetry(change) => format!("{} {COUNT_CHANGED}", change_retry(change)),
        RowChange::OfRequeued(change) => format!("{} {COUNT_CHANGED}", change_requeued(change)),
    };
    for_each_row(ids, &step, change == RowChange::RequeueUntilMissing)
}

/// Sends dead letters again from the service `from`, until one is missing. It returns the row of [`change_rows`].
/// `checked` has a hash for each id, as `sql/send_again.sql` describes.
pub(crate) fn send_again<'a>(ids: &[i64], from: &'a str, checked: Vec<u8>) -> Statement<'a> {
    for_each_row(ids, template!("sql/send_again.sql").text(), true)
        .bind("@from", "nvarchar(256)", Argument::Text(from))
        .bind_binary("@checked", checked)
}

fn for_each_row<'a>(ids: &[i64], step: &str, stops_at_unchanged: bool) -> Statement<'a> {
    Statement::new(template!("sql/change_rows.sql").fill(&[("change", step)]))
        .bind_ids(ids)
        .bind_int("@stops_at_unchanged", i32::from(stops_at_unchanged))
}

/// The procedure that deletes in a database with watches leaves no `@@ROWCOUNT`, so this locks and counts the row first.
fn delete_letter() -> String {
    format!(
        "BEGIN TRANSACTION; SELECT @changed = COUNT(*) FROM [ssbroker].[dead_letters] WITH (UPDLOCK, ROWLOCK) WHERE {}; \
         IF @changed = 1 BEGIN {} END; COMMIT TRANSACTION;",
        StoredTable::DeadLetters.row(),
        discard_dead_letter(0, true).text()
    )
}

/// Makes the retry `@id` due or moves it to the dead letters. A retry that is already due keeps its position.
fn change_retry(change: JobChange) -> String {
    if change == JobChange::Run {
        let text = "UPDATE [ssbroker].[retries] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) SET due = CASE WHEN due < \
                    SYSUTCDATETIME() THEN due ELSE SYSUTCDATETIME() END WHERE id = @id;";
        return text.to_owned();
    }
    let (cause, reason) = change.cause_and_reason();
    template!("sql/dead_letter_retry.sql").fill(&[("cause", cause), ("reason", reason)])
}

/// Like `change_retry`, for a requeued letter. Its column `parked` holds the time at which it is due.
fn change_requeued(change: JobChange) -> String {
    let assignments = match change {
        JobChange::Run => {
            "parked = CASE WHEN parked < SYSUTCDATETIME() THEN parked ELSE SYSUTCDATETIME() END".to_owned()
        }
        _ => format!("cause = N'{}', parked = SYSUTCDATETIME()", change.cause_and_reason().0),
    };
    format!(
        "UPDATE [ssbroker].[dead_letters] WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK) SET {assignments} WHERE id = @id AND \
         cause = N'requeued';"
    )
}

#[cfg(test)]
pub(super) fn examples() -> Vec<Statement<'static>> {
    let body = Body::empty();
    let of_table = |table| {
        [
            list(table, &Selector::default(), Start::Before(9), 50),
            previews(table, &[1, 2]),
            change_rows(&[1], RowChange::Delete(table)),
            replace_body(table, 1, &body, &body).into_owned(),
        ]
    };
    let others = [
        change_rows(&[1], RowChange::RequeueOnce),
        readers(&Selector::default()),
        validated_letters(&[1, 2]),
        send_again(&[1], "//shop/web", vec![0; 32]),
        count_retries(),
        count_requeued(),
        change_rows(&[1], RowChange::OfRetry(JobChange::Run)),
        change_rows(&[1], RowChange::OfRetry(JobChange::Cancel)),
        change_rows(&[1], RowChange::OfRequeued(JobChange::Run)),
        change_rows(&[1], RowChange::OfRequeued(JobChange::Cancel)),
    ];
    [StoredTable::DeadLetters, StoredTable::Unsent].into_iter().flat_map(of_table).chain(others).collect()
}
