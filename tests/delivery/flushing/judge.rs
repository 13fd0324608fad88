//! Judges each `flush` and `close` of one process by what the server shows before and after the call.
//!
//! `Ok` needs every earlier message to have arrived, to wait only until the target has received its predecessor, or to
//! have been reported before the call began. An error needs a connection fault, or a cause that
//! `src/client/send/reference.md` documents.

use std::cell::RefCell;
use std::collections::BTreeSet;

use ssbroker::client::{Error, ErrorKind, Result, Results};

use crate::delivery::scenario::MessageId;

/// The body of a message that was stuck long before any pool began to send. It justifies no error.
pub(super) const OLD: &str = "old";

/// The undelivered messages of all processes to a destination. An end-of-stream message has no id.
#[derive(Debug, Default)]
pub(in crate::delivery) struct Undelivered {
    pending: Vec<Option<MessageId>>,
    /// The pending messages that the pump holds until the target has received their predecessors.
    behind_predecessors: BTreeSet<MessageId>,
    /// The rows of `ssbroker.unsent`, each with its id in that table.
    unsent: Vec<(i64, Option<MessageId>)>,
    has_unsent_table: bool,
}

impl Undelivered {
    pub(in crate::delivery) fn query(senders: &[String]) -> String {
        let is_ours = format!("from_service_name IN (N'{}')", senders.join("', N'"));
        format!(
            "SELECT OBJECT_ID(N'ssbroker.unsent');
             SELECT message_body, NULL, 0 FROM sys.transmission_queue WITH (NOLOCK)
             WHERE {is_ours} AND is_conversation_error = 0 AND is_end_of_dialog = 0;
             IF OBJECT_ID(N'ssbroker_internal.outgoing') IS NOT NULL
                 SELECT message_body, NULL, (
                     SELECT COUNT(*) FROM ssbroker_internal.held_lanes AS l WITH (NOLOCK)
                     WHERE l.route = o.route AND l.lane = o.lane AND l.cause = N'receive')
                 FROM ssbroker_internal.outgoing AS o WITH (NOLOCK) WHERE {is_ours};
             IF OBJECT_ID(N'ssbroker.unsent') IS NOT NULL
                 SELECT message_body, id, 0 FROM ssbroker.unsent WITH (NOLOCK) WHERE {is_ours};"
        )
    }

    pub(in crate::delivery) fn read(results: Results) -> Self {
        let rows = results.into_rows();
        let has_unsent_table = rows[0].get::<Option<i32>>(0).unwrap().is_some();
        let mut found = Self { has_unsent_table, ..Self::default() };
        for row in &rows[1..] {
            let body = row.get::<Option<Vec<u8>>>(0).unwrap().unwrap_or_default();
            if row.get::<i32>(2).unwrap() > 0 {
                found.behind_predecessors.extend(MessageId::in_body(&body));
            }
            match row.get::<Option<i64>>(1).unwrap() {
                Some(id) => found.unsent.push((id, MessageId::in_body(&body))),
                None if body == OLD.as_bytes() => {}
                None => found.pending.push(MessageId::in_body(&body)),
            }
        }
        found
    }

    pub(super) fn messages(&self) -> impl Iterator<Item = MessageId> {
        self.pending.iter().copied().chain(self.unsent.iter().map(|(_, message)| *message)).flatten()
    }

    pub(super) fn has_any_behind_predecessors(&self) -> bool {
        !self.behind_predecessors.is_empty()
    }

    fn rows(&self) -> impl Iterator<Item = i64> {
        self.unsent.iter().map(|(row, _)| *row)
    }
}

/// What a process has sent, and what its finished calls have said about the rows of `ssbroker.unsent`.
#[derive(Clone, Debug, Default)]
struct History {
    sent: BTreeSet<MessageId>,
    /// Rows that a call may have reported. No later call has to report them.
    reported: BTreeSet<i64>,
    /// Rows that a call has certainly dealt with. No later call may report them.
    settled: BTreeSet<i64>,
}

impl History {
    /// Why the result of a call that began with this history is wrong, if it is.
    fn objection(&self, result: &Result<()>, before: &Undelivered, after: &Undelivered) -> Option<String> {
        let Err(error) = result else {
            let unreported = after.unsent.iter().filter(|(row, _)| !self.reported.contains(row));
            let undelivered = after.pending.iter().chain(unreported.map(|(_, message)| message));
            let own: Vec<_> = undelivered
                .flatten()
                .filter(|id| self.sent.contains(id) && !after.behind_predecessors.contains(id))
                .collect();
            return (!own.is_empty()).then(|| format!("Ok, although {own:?} have not arrived"));
        };

        let has_pending = !before.pending.is_empty() || !after.pending.is_empty();
        let has_cause = match error.kind() {
            ErrorKind::Transient => has_pending,
            ErrorKind::MessageRefused if !after.has_unsent_table => has_pending,
            ErrorKind::MessageRefused => after.rows().any(|row| !self.settled.contains(&row)),
            _ => false,
        };
        (!has_cause).then(|| format!("{:?} without a cause: {error}", error.kind()))
    }
}

/// The judge of one process.
#[derive(Debug, Default)]
pub(in crate::delivery) struct Judge {
    history: RefCell<History>,
    /// Whether a call may lose its connection or run out of time. That excuses no claim about messages.
    has_connection_faults: bool,
    /// The errors that its login gets because it is denied VIEW DEFINITION.
    excused: &'static [ErrorKind],
}

impl Judge {
    pub(in crate::delivery) fn new(has_connection_faults: bool) -> Self {
        Self { has_connection_faults, ..Self::default() }
    }

    /// A denied login cannot find its queue, so it can end no dialog. Unless it owns its dialogs, it cannot see them either.
    pub(super) fn deny_definitions(&mut self, owns_dialogs: bool) {
        self.excused = if owns_dialogs {
            &[ErrorKind::PermissionDenied]
        } else {
            self.history.get_mut().settled.clear();
            &[ErrorKind::PermissionDenied, ErrorKind::PendingUnknown]
        };
    }

    /// Whether the error says truly that this login cannot see enough. Nothing excuses a false `Ok`.
    pub(super) fn excuses(&self, error: &Error) -> bool {
        self.excused.contains(&error.kind())
    }

    pub(in crate::delivery) fn note_sent(&self, messages: impl IntoIterator<Item = MessageId>) {
        self.history.borrow_mut().sent.extend(messages);
    }

    /// Makes a call, and returns its result with the objection to it, if there is one. The caller may begin several at
    /// once, but none while another is running. `None` stands for a call that was dropped.
    pub(in crate::delivery) async fn watch(
        &self,
        observe: impl AsyncFn() -> Undelivered,
        before: &Undelivered,
        call: impl Future<Output = Option<Result<()>>>,
    ) -> Option<(Result<()>, Option<String>)> {
        let at_start = self.history.borrow().clone();
        let result = call.await?;
        let error = result.as_ref().err();
        let is_interrupted =
            error.is_some_and(|it| !it.to_string().contains("not every message was delivered"));
        if (is_interrupted && self.has_connection_faults) || error.is_some_and(|it| self.excuses(it)) {
            return Some((result, None));
        }

        let after = observe().await;
        let mut history = self.history.borrow_mut();
        if error.is_some_and(|error| error.kind() == ErrorKind::MessageRefused) {
            history.reported.extend(after.rows());
        }
        // A login with hidden dialogs counts the whole destination, and cannot tell which rows are older than its send.
        let sees_dialogs = !self.excused.contains(&ErrorKind::PendingUnknown);
        if sees_dialogs && before.pending.is_empty() && after.pending.is_empty() {
            history.settled.extend(before.rows());
        }
        let objection = at_start.objection(&result, before, &after);
        Some((result, objection))
    }
}
