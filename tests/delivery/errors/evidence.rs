//! Collects what a run knows about its Error messages.

use std::collections::BTreeSet;

use ssbroker::client::Row;
use ssbroker_emulator::Emulator;
use ssbroker_emulator::RecordedError;
use uuid::Uuid;

use crate::support::Log;

const IS_ERROR: &str = "message_type_name = N'http://schemas.microsoft.com/SQL/ServiceBroker/Error'";
const PENDING: &str = "SELECT conversation_handle FROM sys.transmission_queue WITH (NOLOCK)
    WHERE is_conversation_error = 0 AND is_end_of_dialog = 0";

/// What only the code in the user's role can say.
#[derive(Clone, Debug, Default)]
pub(crate) struct Testimony {
    /// The handle and code of each Error that a handler has finished, or that a call has returned.
    pub(crate) handled: BTreeSet<(Uuid, i32)>,
    /// The requests whose callers have given up.
    pub(crate) timed_out: BTreeSet<Uuid>,
    /// The target's handles that a handler has ended with an error while an Error message was unread.
    pub(crate) rejected_too_late: BTreeSet<Uuid>,
    /// The handles that were ended by a call that is documented to delete messages.
    pub(crate) ended_on_request: BTreeSet<Uuid>,
    /// The services whose messages the pump may send on shared dialogs.
    pub(crate) sharing_services: BTreeSet<String>,
    /// The `Application Name` of each reader whose login may not end the conversations that it reads.
    pub(crate) cannot_end: BTreeSet<String>,
    /// The lines that commands have printed.
    pub(crate) printed: Vec<String>,
    /// The log of the activators that were processes of their own.
    pub(crate) logged: Vec<String>,
}

/// A row of `ssbroker.rejections` or `ssbroker.unsent`.
#[derive(Clone, Debug)]
pub(super) struct StoredCause {
    pub(super) handle: Uuid,
    pub(super) code: Option<i32>,
    pub(super) reason: String,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Evidence {
    pub(crate) errors: Vec<RecordedError>,
    /// The conversations whose Error message the pump has left for a reader, and will look at again.
    pub(crate) watched_by_pump: BTreeSet<Uuid>,
    pub(super) testimony: Testimony,
    pub(super) has_pump: bool,
    pub(super) rejections: Vec<StoredCause>,
    pub(super) unsent: Vec<StoredCause>,
    /// The conversations that still have an application message in the transmission queue.
    pub(super) pending: BTreeSet<Uuid>,
    /// The conversations of which an application message is a dead letter.
    pub(super) dead_messages: BTreeSet<Uuid>,
    /// The conversations whose Error message is a dead letter, because its handler kept failing.
    pub(super) dead_errors: BTreeSet<Uuid>,
    /// The conversations whose Error message waits as a job or a retry.
    pub(super) waiting_errors: BTreeSet<Uuid>,
    /// The log of this process, which includes what the pump has printed.
    pub(super) log: Vec<String>,
}

impl Evidence {
    /// `query` runs a statement on all of these servers. `testimony` is called after the record has been read, so that it
    /// covers every removal in the record.
    pub(crate) async fn collect(
        servers: &[&Emulator],
        query: impl AsyncFn(&str) -> Vec<Row>,
        log: &Log,
        testimony: impl AsyncFnOnce() -> Testimony,
    ) -> Self {
        let errors = servers.iter().flat_map(|server| server.recorded_errors()).collect();
        let exists = async |table: &str| {
            !query(&format!("SELECT 1 AS one WHERE OBJECT_ID(N'{table}') IS NOT NULL")).await.is_empty()
        };
        let select = async |columns: &str, table: &str, condition: &str| {
            let sql = format!(
                "SELECT conversation_handle{columns} FROM {table} WITH (NOLOCK)
                 WHERE conversation_handle IS NOT NULL AND {condition}"
            );
            if exists(table).await { query(&sql).await } else { Vec::new() }
        };
        let handles = async |table: &str, condition: &str| -> BTreeSet<Uuid> {
            select("", table, condition).await.iter().map(|row| row.get(0).unwrap()).collect()
        };
        let causes = async |table: &str| -> Vec<StoredCause> {
            select(", error_code, reason", table, "1 = 1").await.iter().map(StoredCause::of).collect()
        };

        let mut waiting_errors = handles("ssbroker.work_items", IS_ERROR).await;
        waiting_errors.extend(handles("ssbroker.retries", IS_ERROR).await);
        Self {
            errors,
            watched_by_pump: handles("ssbroker_internal.unread_errors", "1 = 1").await,
            has_pump: exists("ssbroker_internal.rejections").await,
            rejections: causes("ssbroker_internal.rejections").await,
            unsent: causes("ssbroker.unsent").await,
            pending: query(PENDING).await.iter().map(|row| row.get::<Uuid>(0).unwrap()).collect(),
            dead_messages: handles("ssbroker.dead_letters", &format!("NOT {IS_ERROR}")).await,
            dead_errors: handles("ssbroker.dead_letters", IS_ERROR).await,
            waiting_errors,
            testimony: testimony().await,
            log: log.lines_with(""),
        }
    }
}

impl StoredCause {
    fn of(row: &Row) -> Self {
        Self { handle: row.get(0).unwrap(), code: row.get(1).unwrap(), reason: row.get(2).unwrap() }
    }
}
