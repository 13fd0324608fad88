//! Finds the queue of the sending service, which must be checked for unread messages before a dialog is ended.

use super::in_use::SlotInUse;
use crate::client::conversation;
use crate::client::conversation::hidden_queue::PossibleQueues;
use crate::client::error::{ErrorKind, Result};
use crate::client::runtime::HashMap;
use crate::client::values::{ConversationHandle, QueueName, ServiceName};

/// What one call has found out about the services that this login cannot see. The pool does not keep it, so that a new
/// grant takes effect at the next call.
pub(crate) type HiddenServices = HashMap<ServiceName, PossibleQueues>;

impl SlotInUse<'_> {
    /// The queue from which to receive the messages of our side of a dialog.
    pub(crate) async fn queue_of(&mut self, dialog: ConversationHandle) -> Result<QueueName> {
        self.possible_queues(dialog).await?.choose(self.session, dialog).await
    }

    /// The queue of the sending service if this login can see it, or else all queues that it may be.
    pub(crate) async fn possible_queues(&mut self, dialog: ConversationHandle) -> Result<PossibleQueues> {
        let service = &self.spec.from;
        if let Some(queue) = self.pool.state().queues.get(service) {
            return Ok(PossibleQueues::only(queue.clone()));
        }
        if let Some(queues) = self.hidden_services.as_ref().and_then(|hidden| hidden.get(service)) {
            return Ok(queues.clone());
        }

        match conversation::queue_of(self.session, service).await {
            Ok(queue) => {
                self.pool.state().queues.insert(service.clone(), queue.clone());
                Ok(PossibleQueues::only(queue))
            }
            Err(error) if error.kind() == ErrorKind::ObjectMissing => {
                let queues = PossibleQueues::read(self.session, dialog).await?;
                if let Some(hidden) = &mut self.hidden_services {
                    hidden.insert(service.clone(), queues.clone());
                }
                Ok(queues)
            }
            Err(error) => Err(error),
        }
    }
}
