//! Taking a snapshot with a few requests.
//!
//! Rows become JSON as they arrive, and the snapshot is read from that: the columns are its fields. One request
//! asks for several parts. When the server rejects it, each part is asked for alone, so that a missing
//! permission, a locked queue or an unreadable database hides only itself.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::super::queue::DROPPED_MONITOR;
use super::{Contents, FORM, Queue, Snapshot, unreadable};
use crate::client::connect::SessionPool;
use crate::client::error::{Error, ErrorKind, Result, UPGRADE_ADVICE, server_codes};
use crate::client::statements::slots::targets;
use crate::client::statements::{
    BLOCKED_BY_LOCK, Statement, failures, jobs, setup_tables, snapshot as texts, stranded, watches,
};
use crate::client::values::{ConversationHandle, ResultSet, Results, SqlValue, quote};

/// The contents of at most this many queues and databases are read.
pub(crate) const AT_MOST: usize = 200;
/// The name under which an error of `delivery_state` is listed.
pub(crate) const DELIVERY: &str = "what waits for this login's queues";
/// The name under which an error of `rejection_state` is listed.
pub(crate) const REJECTIONS: &str = "the errors of rejected messages";

/// See [`Broker::snapshot`](crate::Broker::snapshot).
pub(crate) async fn snapshot(
    sessions: &SessionPool,
    conversation: Option<ConversationHandle>,
) -> Result<Snapshot> {
    let mut taking = Taking::new(sessions);
    taking.parts(|_| true).await?;
    let seen = taking.snapshot()?;
    if seen.server.sees_server_state {
        taking.blocking(&seen.server.database).await?;
    }

    taking.stored_messages(&seen).await?;
    taking.jobs(&seen).await?;
    taking.failures_and_stranded(&seen).await?;
    taking.pump(&seen).await?;

    if seen.server.has_pump && !seen.server.reads_pump_state {
        taking.delivery(&seen.server.database, None).await?;
    }
    if seen.server.has_pump {
        taking.rejections(&seen.server.database, None).await?;
        let (parts, call) = watches::UNREAD_ERRORS;
        taking.procedure(parts, call).await?;
        taking.behind_kept_errors(&seen).await?;
        taking.queues_with_consumer(&seen.server.database).await?;
    }

    taking.targets().await?;
    taking.watches(&seen).await?;
    taking.installed(&seen.server.database).await?;
    taking.backlogs(&seen).await?;
    taking.neighbours(&seen).await?;
    if let Some(handle) = conversation {
        taking.conversation(&seen, handle).await?;
    }
    taking.snapshot()
}

/// Takes a snapshot of only these parts.
pub(crate) async fn look_at(sessions: &SessionPool, parts: &[&str]) -> Result<Snapshot> {
    let mut taking = Taking::new(sessions);
    taking.parts(|part| parts.contains(&part)).await?;
    let seen = taking.snapshot()?;
    if parts.contains(&"jobs") {
        taking.jobs(&seen).await?;
    }
    if parts.contains(&"outgoing") {
        taking.pump(&seen).await?;
    }
    if parts.contains(&"targets") {
        taking.targets().await?;
    }
    if parts.contains(&"watches") {
        taking.watches(&seen).await?;
    }
    if parts.contains(&"installed") {
        taking.installed(&seen.server.database).await?;
    }
    taking.snapshot()
}

/// The server, and the sessions that are blocked, block others or have old changes in any database.
pub(crate) async fn server_and_sessions(sessions: &SessionPool) -> Result<Snapshot> {
    let mut taking = Taking::new(sessions);
    taking.parts(|_| false).await?;
    if taking.snapshot()?.server.sees_server_state {
        taking.part("sessions", "sessions", &texts::sessions(None)).await?;
    }
    taking.snapshot()
}

/// What all queues of a database depend on: its mode, services, certificates and pending messages, and ssbroker's objects.
pub(crate) async fn of_database(sessions: &SessionPool, database: &str) -> Result<Snapshot> {
    let mut taking = Taking::new(sessions);
    let parts = texts::of_database(database);
    taking.several(&parts.each_ref().map(|(part, text)| (*part, text.as_str()))).await?;
    taking.snapshot()
}

/// The messages that have yet to reach a queue, and its watch if it has one.
pub(crate) async fn of_queue(sessions: &SessionPool, database: &str, queue: &Queue) -> Result<Snapshot> {
    let mut taking = Taking::new(sessions);
    taking.delivery(database, Some(queue.id)).await?;
    if taking.document.contains_key("pumps") {
        taking.rejections(database, Some(queue.id)).await?;
    }
    if queue.schema.eq_ignore_ascii_case(watches::WATCH_SCHEMA) {
        taking.procedure(watches::WATCH_STATES.0, &watches::state_of_queue(database, &queue.name)).await?;
    }
    taking.snapshot()
}

/// The sessions that hold up the queues of a database.
pub(crate) async fn blocking_in(sessions: &SessionPool, database: &str) -> Result<Snapshot> {
    let mut taking = Taking::new(sessions);
    taking.document.insert("server".to_owned(), Value::Null);
    taking.blocking(database).await?;
    taking.snapshot()
}

/// A snapshot that is being taken.
struct Taking<'a> {
    sessions: &'a SessionPool,
    document: Map<String, Value>,
    unread: Vec<Value>,
}

impl<'a> Taking<'a> {
    fn new(sessions: &'a SessionPool) -> Self {
        Self { sessions, document: Map::new(), unread: Vec::new() }
    }

    /// Reads the wanted parts of the catalog, of the server's state if that is visible, and of the queues.
    async fn parts(&mut self, is_wanted: impl Fn(&str) -> bool) -> Result<()> {
        let server = [("server", texts::SERVER)].into_iter();
        let outside = watches::outside_queues(None, "NULL");
        let catalog = texts::CATALOG.iter().copied().chain([("outside", outside.as_str())]);
        let catalog = catalog.filter(|(part, _)| is_wanted(part));
        self.several(&server.chain(catalog).collect::<Vec<_>>()).await?;
        let mut seen = self.snapshot()?;
        if seen.server.sees_server_state {
            let state = texts::SERVER_STATE.iter().copied().filter(|(part, _)| is_wanted(part));
            self.several(&state.collect::<Vec<_>>()).await?;
            self.read_notified_queues_again().await?;
            seen = self.snapshot()?;
        }
        if is_wanted("contents") {
            let full = seen.queues.iter().filter(|queue| queue.can_select && queue.depth != Some(0));
            let selects = full.take(AT_MOST).map(|queue| {
                (format!("messages in {}", queue.quoted()), texts::contents(queue.id, &queue.quoted(), 0))
            });
            self.united("contents", selects.collect()).await?;
        }
        Ok(())
    }

    /// Takes a larger sample of each full queue in which the pump keeps Error messages, so that they hide no others.
    async fn behind_kept_errors(&mut self, seen: &Snapshot) -> Result<()> {
        let is_full = |it: &&Contents| it.seen >= i64::from(texts::QUEUED_MESSAGES) && it.errors > 0;
        let full: Vec<i32> = seen.contents.iter().filter(is_full).map(|it| it.queue).collect();
        if full.is_empty() {
            return Ok(());
        }
        let seen = self.snapshot()?;
        let selects = seen.queues.iter().filter(|queue| full.contains(&queue.id)).filter_map(|queue| {
            let kept = Some(seen.kept_errors(queue.id)).filter(|kept| *kept > 0)?;
            Some((
                format!("messages in {}", queue.quoted()),
                texts::contents(queue.id, &queue.quoted(), kept),
            ))
        });
        self.united("larger_contents", selects.collect()).await?;

        if let Some(Value::Array(larger)) = self.document.remove("larger_contents")
            && let Some(Value::Array(contents)) = self.document.get_mut("contents")
        {
            contents.retain(|first| larger.iter().all(|second| second["queue"] != first["queue"]));
            contents.extend(larger);
        }
        Ok(())
    }

    /// Replaces the depth and the monitor of each queue that seems empty and notified by a second reading.
    async fn read_notified_queues_again(&mut self) -> Result<()> {
        let seen = self.snapshot()?;
        let doubtful = seen.queues.iter().filter(|queue| seen.is_notified_and_empty(queue));
        let ids: Vec<Value> = doubtful.map(|queue| queue.id.into()).collect();
        if ids.is_empty() {
            return Ok(());
        }

        let mut again = Taking::new(self.sessions);
        let all = texts::CATALOG.iter().chain(texts::SERVER_STATE).copied();
        again
            .several(&all.filter(|(part, _)| matches!(*part, "queues" | "monitors")).collect::<Vec<_>>())
            .await?;

        // A queue can have dropped monitors beside its live one.
        let is_live = |row: &Value| row["state"] != DROPPED_MONITOR;
        for (part, key) in [("queues", "id"), ("monitors", "queue")] {
            let newer = again.document.get(part).and_then(Value::as_array);
            let rows = self.document.get_mut(part).and_then(Value::as_array_mut).into_iter().flatten();
            for row in rows.filter(|row| is_live(row) && ids.contains(&row[key])) {
                match newer.into_iter().flatten().find(|new| is_live(new) && new[key] == row[key]) {
                    Some(new) => row.clone_from(new),
                    None if part == "queues" => row["depth"] = Value::Null,
                    None => {}
                }
            }
        }
        Ok(())
    }

    /// Reads the blocked and blocking sessions. Listing the locks is expensive on a busy server, so that is done
    /// only if there are such sessions.
    async fn blocking(&mut self, database: &str) -> Result<()> {
        self.part("sessions", "sessions", &texts::sessions(Some(database))).await?;
        if self.document.get("sessions").and_then(|rows| rows.get(0)).is_some() {
            self.part("queue_sessions", "locks on queues", &texts::queue_sessions(database)).await?;
        }
        Ok(())
    }

    /// Reads the dead letters, the due retries and the messages that have failed in a queue, if their tables have rows.
    async fn stored_messages(&mut self, seen: &Snapshot) -> Result<()> {
        let dead_letters = texts::dead_letters();
        let tables = [
            ("dead_letters", ("dead_letters", dead_letters.as_str())),
            ("retries", ("due_retries", texts::DUE_RETRIES)),
        ];
        let has_rows = |table: &str| seen.kept.iter().any(|it| it.name == table && it.rows > 0);
        self.document.insert("counts_dead_letters".to_owned(), has_rows("dead_letters").into());
        let parts = tables.into_iter().filter(|(table, _)| has_rows(table)).map(|(_, part)| part);
        self.several(&parts.collect::<Vec<_>>()).await?;
        for (table, (part, text)) in tables {
            self.probe_hidden(seen, table, part, text).await?;
        }
        let may_be_blocked =
            |id| has_rows("attempts") && seen.contents.iter().any(|it| it.queue == id && it.ready > 0);
        let selects = seen
            .queues
            .iter()
            .filter(|queue| may_be_blocked(queue.id))
            .map(|queue| (blockers_part(queue), texts::blockers(queue.id, &queue.quoted(), 10)));
        self.united("blockers", selects.collect()).await
    }

    /// Finds out which of the queues with dead letters or due retries a consumer reads. That only shortens some advice,
    /// so a rejection is not reported.
    async fn queues_with_consumer(&mut self, database: &str) -> Result<()> {
        let parts = ["dead_letters", "due_retries"]
            .into_iter()
            .filter_map(|part| self.document.get(part)?.as_array());
        let queues: BTreeSet<&str> = parts.flatten().filter_map(|row| row["queue"].as_str()).collect();
        if queues.is_empty() {
            return Ok(());
        }

        let text = texts::queues_with_consumer(database, queues.into_iter().take(AT_MOST));
        let found = match self.execute(&Statement::look(text)).await? {
            Ok(results) => results.into_rows(),
            Err(error) if is_rejection(&error) => Vec::new(),
            Err(error) => return Err(error),
        };
        let names = found.iter().map(|row| row.get::<String>("queue").map(Value::String));
        self.append("queues_with_consumer", names.collect::<Result<_>>()?);
        Ok(())
    }

    /// Counts the jobs, if the part `kept` shows that they or their settings have rows. A hidden table counts as unread.
    async fn jobs(&mut self, seen: &Snapshot) -> Result<()> {
        if seen.kept.iter().any(|it| ["work_items", "job_queues"].contains(&it.name.as_str()) && it.rows > 0)
        {
            self.several(&[("jobs", &jobs::overview::counts())]).await?;
        } else {
            self.probe_hidden(seen, "work_items", "jobs", jobs::overview::PROBE).await?;
        }
        Ok(())
    }

    /// Tries to read a table that the catalog does not list. Only the error tells a hidden table from a missing one.
    async fn probe_hidden(&mut self, seen: &Snapshot, table: &str, part: &str, text: &str) -> Result<()> {
        if seen.server.sees_definitions || seen.kept.iter().any(|it| it.name == table) {
            return Ok(());
        }
        match self.execute(&Statement::look_in_english(text)).await? {
            Ok(results) => {
                for set in results.sets() {
                    self.append(part, rows(set)?);
                }
            }
            Err(error) if error.kind() == ErrorKind::ObjectMissing => {}
            Err(error) if is_rejection(&error) => self.note_unread(part, &error),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Reads the errors of the jobs, and the rows whose queue is gone. Both leave out tables that the login may not read.
    async fn failures_and_stranded(&mut self, seen: &Snapshot) -> Result<()> {
        let has_rows = |table: &str| seen.kept.iter().any(|it| it.name == table && it.rows > 0);
        if has_rows("work_items") {
            self.part("job_failures", "the errors of jobs", &Statement::look(failures::of_jobs())).await?;
        }
        let text = stranded::rows(has_rows);
        if text.is_empty() || !seen.sees_all_queues() {
            return Ok(());
        }
        match self.execute(&Statement::look(text)).await? {
            Ok(results) => {
                for set in results.sets() {
                    self.append("stranded", rows(set)?);
                }
            }
            Err(error) if is_rejection(&error) => {
                self.note_unread("the rows of renamed or dropped queues", &error)
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Reads the messages that wait for the pump, or that would if the database had one.
    async fn pump(&mut self, seen: &Snapshot) -> Result<()> {
        if seen.server.has_pump {
            let (parts, call) = watches::PUMP_STATE;
            self.procedure(parts, call).await?;
        }
        if seen.server.reads_pump_state {
            return Ok(());
        }
        self.several(&[("overdue", &watches::overdue(&seen.server.database))]).await
    }

    async fn targets(&mut self) -> Result<()> {
        self.procedure(targets::STATE_PARTS, targets::state()).await
    }

    async fn watches(&mut self, seen: &Snapshot) -> Result<()> {
        if seen.server.has_pump {
            let (parts, call) = watches::WATCH_STATES;
            self.procedure(parts, call).await?;
        }
        Ok(())
    }

    async fn installed(&mut self, database: &str) -> Result<()> {
        let versions = setup_tables::installed_versions(Some(database));
        self.several(&[
            ("installed", &versions),
            ("indexes", &texts::indexes(database)),
            ("inventory", setup_tables::INVENTORY.text()),
        ])
        .await
    }

    /// Reads what waits on its way to one queue, or to all from which the login may receive. A part that already has
    /// rows stays as it is, because those cover the whole database.
    async fn delivery(&mut self, database: &str, queue: Option<i32>) -> Result<()> {
        match self.execute(&watches::delivery_state(database, queue)).await? {
            Ok(results) => {
                for (part, set) in watches::DELIVERY_PARTS.iter().zip(results.sets()) {
                    if self.document.get(*part).and_then(|rows| rows.get(0)).is_none() {
                        self.append(part, rows(set)?);
                    }
                }
            }
            Err(error) if is_rejection(&error) => self.note_unread(DELIVERY, &error),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Reads the unread errors from and to one queue, or all that the login may see.
    async fn rejections(&mut self, database: &str, queue: Option<i32>) -> Result<()> {
        self.part("rejections", REJECTIONS, &watches::rejection_state(database, queue)).await
    }

    /// Reads parts from the result sets of one call.
    async fn procedure(&mut self, parts: &[&str], call: &str) -> Result<()> {
        match self.execute(&Statement::look_in_english(call)).await? {
            Ok(results) => {
                for (part, set) in parts.iter().zip(results.sets()) {
                    self.append(part, rows(set)?);
                }
            }
            Err(error) if is_rejection(&error) => self.note_unread(parts.first().unwrap_or(&call), &error),
            Err(error) => return Err(error),
        }
        Ok(())
    }

    fn note_unread(&mut self, what: &str, error: &Error) {
        let mut reason = error.server().map(|error| error.message.clone()).unwrap_or_default();
        if error.is_lock_timeout() {
            reason = format!("{reason} ({BLOCKED_BY_LOCK})");
        }
        if error.advises_upgrade() || error.server_number() == Some(server_codes::PROCEDURE_UNKNOWN) {
            reason = format!("{reason} ({UPGRADE_ADVICE})");
        }
        let is_denied = error.kind() == ErrorKind::PermissionDenied;
        self.unread.push(serde_json::json!({ "part": what, "reason": reason, "is_denied": is_denied }));
    }

    /// Counts the unread messages, which ending their conversations would delete.
    async fn backlogs(&mut self, seen: &Snapshot) -> Result<()> {
        let has_ready = |id: i32| seen.contents.iter().any(|it| it.queue == id && it.ready > 0);
        let selects = seen.queues.iter().filter(|queue| has_ready(queue.id)).map(|queue| {
            (format!("unread messages in {}", queue.quoted()), texts::backlogs(&queue.quoted()))
        });
        let failures = self.unread.len();
        self.document.insert("backlogs".to_owned(), Value::Array(Vec::new()));
        self.united("backlogs", selects.collect()).await?;
        if self.unread.len() > failures {
            self.document.remove("backlogs");
        }
        Ok(())
    }

    /// Reads what dialogs with other databases and servers depend on.
    async fn neighbours(&mut self, seen: &Snapshot) -> Result<()> {
        let neighbours = seen.databases.iter().filter(|database| {
            let is_plain = !matches!(database.name.as_str(), "tempdb" | "model");
            let is_other = database.name != seen.server.database;
            is_plain && is_other && database.is_accessible && database.state == "ONLINE"
        });
        let selects = neighbours
            .take(AT_MOST)
            .map(|database| (services_part(&database.name), texts::services_in(database.id, &database.name)));
        self.united("elsewhere", selects.collect()).await?;

        let mut parts = vec![("incoming_routes", texts::INCOMING_ROUTES)];
        if !seen.transports.is_empty() {
            parts.push(("transport_certificates", texts::TRANSPORT_CERTIFICATES));
        }

        let is_foreign =
            |broker: &String| !seen.databases.iter().any(|it| it.broker.eq_ignore_ascii_case(broker));
        let foreign =
            || seen.conversations.iter().filter(|it| it.far_broker.as_ref().is_some_and(is_foreign));
        if foreign().any(|it| !it.is_initiator) {
            parts.push(("failed_returns", texts::FAILED_RETURNS));
        }
        if foreign().any(|it| it.is_initiator) && seen.server.has_pump && seen.server.is_owner {
            parts.push(("pump_dialogs", texts::PUMP_DIALOGS));
        }

        self.several(&parts).await
    }

    /// Reads one conversation, and counts its unread messages if the login may.
    async fn conversation(&mut self, seen: &Snapshot, handle: ConversationHandle) -> Result<()> {
        let Some(mut row) = first_set(&self.execute(&texts::conversation(handle)).await??)?.pop() else {
            return Ok(());
        };
        let service = row["service"].as_i64().and_then(|id| i32::try_from(id).ok());
        if let Some(queue) = service.and_then(|id| seen.queue_of(id)).filter(|queue| queue.can_select) {
            let count = texts::conversation_backlog(&queue.quoted(), handle);
            let counted = self.attempt("unread messages of the conversation", &count).await?.pop();
            row["unread"] = counted.map_or(Value::Null, |counted| counted["messages"].clone());
        }
        self.document.insert("conversation".to_owned(), row);
        Ok(())
    }

    /// Reads parts that have one result set each.
    async fn several(&mut self, parts: &[(&str, &str)]) -> Result<()> {
        if parts.is_empty() {
            return Ok(());
        }
        let text = parts.iter().map(|(_, text)| *text).collect::<Vec<_>>().join(" ");
        match self.execute(&Statement::look_in_english(text)).await? {
            Ok(results) => {
                for ((part, _), set) in parts.iter().zip(results.sets()) {
                    self.append(part, rows(set)?);
                }
            }
            Err(error) if is_rejection(&error) => {
                for (part, text) in parts {
                    self.part(part, part, &Statement::look_in_english(text)).await?;
                }
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Reads a part from several queries with the same columns. Each query comes with a description of what it
    /// reads.
    async fn united(&mut self, part: &str, selects: Vec<(String, String)>) -> Result<()> {
        if selects.is_empty() {
            return Ok(());
        }
        let text = selects.iter().map(|(_, select)| select.as_str()).collect::<Vec<_>>().join(" UNION ALL ");
        match self.execute(&Statement::look(text)).await? {
            Ok(results) => self.append(part, first_set(&results)?),
            Err(error) if is_rejection(&error) => {
                for (what, select) in &selects {
                    self.part(part, what, &Statement::look(select)).await?;
                }
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }

    /// Adds the rows of one query to a part.
    async fn part(&mut self, part: &str, what: &str, statement: &Statement<'_>) -> Result<()> {
        let rows = self.attempt(what, statement).await?;
        self.append(part, rows);
        Ok(())
    }

    /// Returns the rows of one query. If the server rejects it, notes that `what` is unread and returns none.
    async fn attempt(&mut self, what: &str, statement: &Statement<'_>) -> Result<Vec<Value>> {
        // These parts name no other database, so a failover error there is about the connection's own.
        let is_fatal = |error: &Error| matches!(what, "server" | "services") && error.is_connection_lost();
        match self.execute(statement).await? {
            Ok(results) => first_set(&results),
            Err(error) if is_rejection(&error) && !is_fatal(&error) => {
                self.note_unread(what, &error);
                Ok(Vec::new())
            }
            Err(error) => Err(error),
        }
    }

    /// Each request borrows a connection, because an error about a secondary replica discards the last one. The
    /// outer error is a failure to connect, which ends the snapshot.
    async fn execute(&self, statement: &Statement<'_>) -> Result<Result<Results>> {
        let mut session = self.sessions.get().await?;
        Ok(session.execute(statement).await)
    }

    fn append(&mut self, part: &str, rows: Vec<Value>) {
        if let Value::Array(all) = self.document.entry(part).or_insert_with(|| Value::Array(Vec::new())) {
            all.extend(rows);
        }
    }

    fn snapshot(&self) -> Result<Snapshot> {
        let mut document = self.document.clone();
        if let Some(server) = document.get_mut("server") {
            *server = server.get(0).cloned().unwrap_or_else(|| Map::new().into());
        }
        document.insert("ssbroker_snapshot".to_owned(), FORM.into());
        document.insert("unread".to_owned(), Value::Array(self.unread.clone()));
        serde_json::from_value(Value::Object(document))
            .map_err(|error| unreadable("the server returned a value of an unexpected type", &error))
    }
}

/// The name under which the services of another database are listed when they cannot be read.
pub(crate) fn services_part(database: &str) -> String {
    format!("services in {}", quote(database))
}

/// Saved snapshots have it too.
const BLOCKERS_PART: &str = "failed messages in ";

/// The name under which the failed messages of a queue are listed when they cannot be read.
fn blockers_part(queue: &Queue) -> String {
    format!("{BLOCKERS_PART}{}", queue.quoted())
}

pub(crate) fn is_blockers_part(part: &str) -> bool {
    part.starts_with(BLOCKERS_PART)
}

/// Whether the server itself rejected the request, so that other requests can still succeed.
fn is_rejection(error: &Error) -> bool {
    error.server().is_some() && !matches!(error.kind(), ErrorKind::ConnectionLost | ErrorKind::Timeout)
}

fn first_set(results: &Results) -> Result<Vec<Value>> {
    Ok(results.sets().first().map(rows).transpose()?.unwrap_or_default())
}

fn rows(set: &ResultSet) -> Result<Vec<Value>> {
    let row = |values: &[SqlValue]| {
        let columns = set.columns().iter().zip(values).filter(|(_, value)| !value.is_null());
        let fields = columns.map(|(name, value)| Ok((name.clone(), json(value)?)));
        fields.collect::<Result<Map<_, _>>>().map(Value::Object)
    };
    set.rows().iter().map(|each| row(each.values())).collect()
}

fn json(value: &SqlValue) -> Result<Value> {
    Ok(match value {
        SqlValue::Bool(value) => (*value).into(),
        SqlValue::I32(value) => (*value).into(),
        SqlValue::I64(value) => (*value).into(),
        SqlValue::Text(value) => value.as_str().into(),
        SqlValue::Uuid(value) => value.to_string().to_uppercase().into(),
        other => {
            return Err(Error::new(
                ErrorKind::Protocol,
                format!("a value that was not asked for: {other:?}"),
            ));
        }
    })
}
