//! END CONVERSATION together with the checks that keep it from deleting messages, as one request.

mod shared_dialogs;

use super::pending::UNDELIVERED;
use super::slots::LOCK_GROUP;
use super::template::{Template, template};
use super::watches::WATCH_SCHEMA;
use super::{Argument, COMMIT, Statement, quoted_text, rollback_to};
use crate::client::values::{Body, ConversationHandle, ErrorBody, GroupMark, QueueName, SqlValue};
pub(super) use shared_dialogs::REPORT_SHARING;
use shared_dialogs::{FIND_FAR_DATABASE, KEEP_SHARED_OPEN, check_each_shared, check_shared};

/// Why a conversation is to be ended. Under every rule it stays open while messages would be deleted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum EndRule {
    /// Only if the catalog shows that the peer has ended it or that it has failed.
    IfFinished,
    /// Its EndDialog message was received.
    PeerEnded,
    /// This Error message was received.
    Failed(ErrorBody),
    /// This Error message was received, and the caller that sent the conversation's only message gets it as
    /// the result of its request. So the message may be deleted if it cannot be kept.
    RequestFailed(ErrorBody),
    /// A handler asked for it. On an active conversation, pending messages are still delivered afterwards.
    Requested,
    /// Only if every message that was sent on it has been delivered.
    IfDelivered,
    /// With an error for the peer. Unread messages move to the dead letters if that table exists.
    WithError { code: i32, description: String },
    /// Does everything that `WithError` does except END CONVERSATION, which follows in another transaction.
    BeforeError { description: String },
}

/// Options that the guard applies in addition to its rule.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct EndOptions {
    /// The caller has copied the pending messages in this transaction.
    pub(crate) pending_are_kept: bool,
    /// Set if a handler or a policy asks for the end. A shared dialog then stays open, so that its other senders are
    /// not affected. No check could protect them, because the server also discards a SEND that commits just after the
    /// END.
    pub(crate) keeps_shared_open: bool,
    /// Whether the dialog is shared, if an earlier request has found that out. A dialog never becomes shared later.
    pub(crate) is_shared: Option<bool>,
    /// A conversation with a message in this table of the library counts as unread.
    pub(crate) waiting_table: Option<&'static str>,
}

impl EndRule {
    /// The error that the conversation failed with, if it is known.
    pub(crate) fn error(&self) -> Option<&ErrorBody> {
        match self {
            Self::Failed(error) | Self::RequestFailed(error) => Some(error),
            _ => None,
        }
    }

    /// The rule for a transaction that has sent on the conversation. An error would delete its pending messages.
    pub(crate) fn before_error(&self) -> Self {
        match self {
            Self::WithError { description, .. } => Self::BeforeError { description: description.clone() },
            rule => rule.clone(),
        }
    }

    /// The state to assume if this login cannot see the endpoint.
    fn assumed_state(&self) -> &'static str {
        match self {
            Self::PeerEnded => "DI",
            Self::Failed(_) | Self::RequestFailed(_) => "ER",
            _ => "CO",
        }
    }
}

pub(crate) static COUNT_PENDING: &Template = template!("sql/count_pending.sql");

static KEEP_ERROR: &Template = template!("sql/keep_error.sql");

pub(crate) const IS_USER_MESSAGE: &str = "message_type_name NOT IN \
     (N'http://schemas.microsoft.com/SQL/ServiceBroker/EndDialog', \
     N'http://schemas.microsoft.com/SQL/ServiceBroker/Error', \
     N'http://schemas.microsoft.com/SQL/ServiceBroker/DialogTimer')";

/// Checks and ends a conversation in the open transaction. Returns one row: `outcome` (`ended`, `active`,
/// `unread`, `pending` or `shared`), `may_be_shared` and `dead_letters`, the number of unread messages that were moved.
/// An end with an error adds `error_body` and `later_error`, the Error messages that it has deleted, and `store_failure`.
pub(crate) fn end_guarded<'a>(
    queue: &QueueName,
    handle: ConversationHandle,
    rule: &'a EndRule,
    EndOptions { pending_are_kept, keeps_shared_open, is_shared, waiting_table }: EndOptions,
) -> Statement<'a> {
    let queue = queue.quoted();
    let read_state = if *rule == EndRule::IfFinished { template!("sql/read_state.sql").text() } else { "" };
    let (declare, check_shared) = match (keeps_shared_open, is_shared, rule) {
        (false, ..) | (true, Some(false), _) => Default::default(),
        (true, Some(true), EndRule::Requested) => ("", KEEP_SHARED_OPEN.text().to_owned()),
        _ => check_shared(rule),
    };
    let error_columns = match rule {
        EndRule::WithError { .. } | EndRule::BeforeError { .. } => {
            ", @error_body AS error_body, @later_error AS later_error, @store_failure AS store_failure"
        }
        _ => "",
    };

    let text = template!("sql/end_guarded.sql").fill(&[
        ("error_columns", error_columns),
        ("declare_shared", declare),
        ("assumed_state", rule.assumed_state()),
        ("read_state", read_state),
        ("check_shared", &check_shared),
        ("check_waiting", &check_waiting(waiting_table)),
        ("note_ends", &note_ends("CAST(@handle AS binary(16))", "1", rule)),
        ("check_and_end", &check_and_end(&queue, &[], rule, pending_are_kept)),
    ]);

    let statement = Statement::new(text).bind_handle("@handle", handle).bind(
        "@queue",
        "nvarchar(300)",
        Argument::Value(SqlValue::Text(queue)),
    );
    match rule {
        EndRule::WithError { code, description } => {
            statement.bind_int("@code", *code).bind("@text", "nvarchar(3000)", Argument::Text(description))
        }
        EndRule::BeforeError { description } => {
            statement.bind("@text", "nvarchar(3000)", Argument::Text(description))
        }
        EndRule::Failed(error) | EndRule::RequestFailed(error) => statement.bind_int("@code", error.code),
        _ => statement,
    }
}

/// Does what [`end_guarded`] does for each of these conversations, under the rule `Requested` or `PeerEnded`. It
/// keeps shared dialogs open. A conversation with a message in `waiting_table` counts as unread. Returns one row for
/// each conversation that stays open or may be shared: `position`, `outcome` and `may_be_shared`.
pub(crate) fn end_each_guarded(
    queue: &QueueName,
    handles: &[ConversationHandle],
    rule: &EndRule,
    waiting_table: Option<&'static str>,
) -> Statement<'static> {
    let (declare, check_all_shared, check_shared) = check_each_shared(rule, handles.len());
    let text = template!("sql/end_each_guarded.sql").fill(&[
        ("check_all_shared", check_all_shared),
        ("declare_shared", declare),
        ("assumed_state", rule.assumed_state()),
        ("check_shared", &check_shared),
        ("check_waiting", &check_waiting(waiting_table)),
        ("note_ends", &note_ends("@handles", "@count", rule)),
        ("check_and_end", &check_and_end(&queue.quoted(), &[], rule, false)),
    ]);
    Statement::new(text).bind_length(handles.len()).bind_handles(handles.iter().copied())
}

/// Adds a commit to the statement of [`end_each_guarded`]. `sql/end_each_and_commit.sql` describes it.
pub(crate) fn and_commit(end_each: Statement<'static>) -> Statement<'static> {
    let text = template!("sql/end_each_and_commit.sql", commit = COMMIT)
        .fill(&[("end_each_guarded", end_each.text())]);
    Statement { text: text.into(), ..end_each }
}

/// Locks, checks and ends a dialog, and commits. `sql/end_if_delivered.sql` describes its two rows. It looks for
/// unread messages in `queue` and in `other_queues`.
pub(crate) fn end_if_delivered(
    queue: &QueueName,
    other_queues: &[QueueName],
    handle: ConversationHandle,
) -> Statement<'static> {
    let text =
        template!("sql/end_if_delivered.sql", lock_group = LOCK_GROUP, delivery_status = UNDELIVERED).fill(
            &[("check_and_end", &check_and_end(&queue.quoted(), other_queues, &EndRule::IfDelivered, false))],
        );
    Statement::new(text).bind_handle("@handle", handle)
}

/// Returns a row (`may_store`) if a message that is rejected on this conversation has to be kept.
pub(crate) fn keeps_rejected(handle: ConversationHandle) -> Statement<'static> {
    static READ_REQUEST: &Template = template!(
        "sql/read_request.sql",
        is_for_requests = GroupMark::is_for_requests_in_sql("conversation_group_id")
    );
    let text = template!(
        "sql/keeps_rejected.sql",
        read_request = READ_REQUEST,
        find_far_database = FIND_FAR_DATABASE,
        read_far_request = quoted_text(READ_REQUEST.text()),
    );
    Statement::new(text.text()).bind_handle("@handle", handle)
}

/// Stores the body of an Error message in the open transaction. Returns one row: `store_failure`.
pub(crate) fn keep_error(handle: ConversationHandle, body: &Body, stays_open: bool) -> Statement<'_> {
    let keep = KEEP_ERROR.fill(&[("is_deleted", "0"), ("stays_open", if stays_open { "1" } else { "0" })]);
    let text =
        format!("DECLARE @store_failure nvarchar(2048);\n{keep}\nSELECT @store_failure AS store_failure;");
    Statement::new(text).bind_handle("@handle", handle).bind(
        "@error_body",
        "varbinary(max)",
        Argument::Bytes(body.as_bytes()),
    )
}

/// Finds out whose conversation this login may not end. `sql/explain_denial.sql` describes its row.
pub(crate) fn explain_denial(queue: &QueueName, handle: ConversationHandle) -> Statement<'static> {
    let is_watch = queue.schema().is_some_and(|schema| schema.eq_ignore_ascii_case(WATCH_SCHEMA));
    Statement::new(template!("sql/explain_denial.sql").text())
        .bind_handle("@handle", handle)
        .bind_int("@is_watch", is_watch.into())
}

/// `handles` and `count` are T-SQL expressions.
fn note_ends(handles: &str, count: &str, rule: &EndRule) -> String {
    let is_rejected = rule.error().is_some_and(|error| error.code > 0);
    template!("sql/note_ends.sql").fill(&[
        ("handles", handles),
        ("count", count),
        ("is_rejected", if is_rejected { "1" } else { "0" }),
    ])
}

/// Keeps the conversation open if it has a message in this table.
fn check_waiting(table: Option<&'static str>) -> String {
    table.map_or_else(String::new, |table| template!("sql/check_waiting.sql").fill(&[("table", table)]))
}

/// Ends `@handle` unless a message would be deleted, and sets `@outcome`. An end with an error has no `other_queues`.
fn check_and_end(queue: &str, other_queues: &[QueueName], rule: &EndRule, pending_are_kept: bool) -> String {
    let keeps_pending = pending_are_kept || matches!(rule, EndRule::BeforeError { .. });
    let find_pending = if keeps_pending { "SET @pending = 0;".to_owned() } else { find_pending(rule) };
    let keep_waiting_error = keep_waiting_error(rule, !keeps_pending);

    let end_with_error = match rule {
        EndRule::WithError { .. } => "END CONVERSATION @handle WITH ERROR = @code DESCRIPTION = @text;",
        EndRule::BeforeError { .. } => "",
        _ => {
            return template!(
                "sql/check_and_end.sql",
                roll_back_to_savepoint = rollback_to("ssb_before_end")
            )
            .fill(&[
                ("queue", queue),
                ("check_other_queues", &check_other_queues(other_queues)),
                ("find_pending", &find_pending),
                ("keep_waiting_error", &keep_waiting_error),
            ]);
        }
    };
    template!(
        "sql/check_and_end_with_error.sql",
        roll_back_to_savepoint = rollback_to("ssb_before_end"),
        is_user_message = IS_USER_MESSAGE,
        keep_error = KEEP_ERROR.fill(&[("is_deleted", "1"), ("stays_open", "0")]),
    )
    .fill(&[
        ("queue", queue),
        ("find_pending", &find_pending),
        ("keep_waiting_error", &keep_waiting_error),
        ("end_with_error", end_with_error),
    ])
}

/// Sets `@found` if one of these queues has a message of `@handle`. RECEIVE returns nothing for a conversation of another
/// queue (measured on SQL Server 2025).
fn check_other_queues(queues: &[QueueName]) -> String {
    let check = |queue: &QueueName| {
        let queue = queue.quoted();
        format!(
            "SET @found_before = @found;\n\
             RECEIVE TOP (1) @found = conversation_handle FROM {queue} WHERE conversation_handle = @handle;\n\
             SET @found = ISNULL(@found, @found_before);"
        )
    };
    queues.iter().map(check).collect::<Vec<_>>().join("\n")
}

fn keep_waiting_error(rule: &EndRule, has_read_state: bool) -> String {
    let (known_code, stays_open) = match rule {
        EndRule::PeerEnded | EndRule::BeforeError { .. } => return String::new(),
        EndRule::Failed(_) | EndRule::RequestFailed(_) => ("@code", "0"),
        _ => ("NULL", "1"),
    };
    template!("sql/keep_waiting_error.sql").fill(&[
        ("may_have_failed", if has_read_state { "@state = 'ER'" } else { "1 = 1" }),
        ("known_code", known_code),
        ("stays_open", stays_open),
    ])
}

fn find_pending(rule: &EndRule) -> String {
    let still_delivered = match rule {
        EndRule::Requested => "@state IN ('SO', 'CO')",
        _ => "1 = 0",
    };
    template!("sql/find_pending.sql", count_pending = COUNT_PENDING)
        .fill(&[("still_delivered", still_delivered)])
}
