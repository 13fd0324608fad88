//! The warning that a receiver's queue is separate by default, so that each message takes a dialog of its own.
//!
//! A worker records its queue as shared. A receiver must not, because its program may end each conversation, which would
//! delete the other messages of a shared dialog.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use super::connection::ReceiverConnection;
use crate::client::statements::quoted_text;
use crate::client::statements::slots::rule::unknown_targets;
use crate::client::values::{ConversationHandle, ResultSet};

/// Warns once of each service. The receivers of a broker share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct TargetWarning {
    reported: Arc<Mutex<BTreeSet<String>>>,
}

impl TargetWarning {
    /// Checks the services of the queue, and the service that has `received` a message on a conversation. Returns true if
    /// the catalog hides the services from this login, so that only a message can name one.
    ///
    /// The connection must have no open transaction. A failed check never stops the receiver.
    pub(super) async fn check(
        &self,
        connection: &mut ReceiverConnection,
        received: Option<(String, ConversationHandle)>,
    ) -> bool {
        let queue = connection.queue().to_owned();
        let Some(session) = connection.session() else { return false };
        let outcome = session.execute(&unknown_targets(&queue, received)).await;
        let results = match outcome {
            Ok(results) => results,
            Err(error) => {
                tracing::debug!(queue, %error, "cannot check whether the queue is separate by default");
                if !session.is_clean() {
                    connection.lose(&error);
                }
                return false;
            }
        };

        let rows = results.sets().iter().flat_map(ResultSet::rows);
        let services: Vec<Option<String>> = rows.filter_map(|row| row.get("service").ok()).collect();
        self.warn(&queue, services.iter().flatten());
        services.contains(&None)
    }

    fn warn<'a>(&self, queue: &str, services: impl Iterator<Item = &'a String>) {
        let mut reported = self.reported.lock().unwrap_or_else(PoisonError::into_inner);
        let services: Vec<&String> = services.filter(|service| reported.insert((*service).clone())).collect();
        let Some(first) = services.first() else { return };

        tracing::warn!(
            queue,
            ?services,
            "the queue is separate by default, so ssbroker sends each message to it on its own dialog, and a batch \
             holds only one. Choose a setting for each service. Only if its readers never end conversations, other than \
             with `end_if_finished` or `execute_and_commit`, run `ssbroker.set_target {}, N'shared'` in the database. \
             Otherwise choose N'separate', because ending a shared dialog deletes its unread messages",
            quoted_text(first)
        );
    }
}
