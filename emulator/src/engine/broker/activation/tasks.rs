//! Activated procedures: which ones run for each queue, how they are started, and what happens when they end (spec
//! 5.4).
//!
//! A task counts from the moment it is requested, so running and pending tasks never exceed MAX_QUEUE_READERS.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::CompletedReceive;
use crate::engine::instance::core::Core;
use crate::engine::instance::tx::Principal;
use crate::engine::security::principals;
use crate::engine::state::State;
use crate::engine::state::definitions::{Activation, ActivationUser, Object, User};
use crate::engine::state::ids::{PrincipalId, QueueKey, SessionId};
use crate::value::Timestamp;

/// How long a queue waits before retrying a procedure that failed (M112).
const RETRY: Duration = Duration::from_secs(5);

/// A procedure to start for a queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ActivationRequest {
    /// The task; its end is reported under this number.
    pub task: u64,
    /// The queue.
    pub queue: QueueKey,
    /// Name of the queue's database.
    pub database: Arc<str>,
    /// Schema and name of the queue.
    pub queue_title: String,
    /// The procedure, each part in brackets.
    pub procedure: String,
    /// The principal that the procedure runs as.
    pub principal: Principal,
}

impl ActivationRequest {
    /// The queue as the log names it: `database.schema.queue`.
    pub(crate) fn title(&self) -> String {
        format!("{}.{}", self.database, self.queue_title)
    }
}

/// How an activated procedure ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TaskEnd {
    /// It ran without an error.
    Ran,
    /// It could not be started, or reported an error.
    NotStarted,
}

/// A row of `sys.dm_broker_activated_tasks`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TaskRow {
    /// `spid`
    pub spid: i16,
    /// The queue.
    pub queue: QueueKey,
    /// `procedure_name`
    pub procedure: String,
    /// `execute_as`
    pub execute_as: i32,
}

#[derive(Debug)]
struct Task {
    queue: QueueKey,
    procedure: String,
    execute_as: i32,
    /// Its session, once it has one.
    session: Option<SessionId>,
    /// Whether it has issued a RECEIVE on its queue.
    received: bool,
}

/// The tasks of all queues.
#[derive(Debug, Default)]
pub(crate) struct Tasks {
    last: u64,
    running: BTreeMap<u64, Task>,
    /// Requests that the caller has not yet collected to start.
    requested: Vec<ActivationRequest>,
    /// Queues whose procedure has failed, and when it is tried again.
    retries: BTreeMap<QueueKey, Timestamp>,
}

impl Tasks {
    /// Whether a procedure runs for the queue, or is about to.
    pub(super) fn is_running_for(&self, queue: QueueKey) -> bool {
        self.running.values().any(|task| task.queue == queue)
    }
}

impl Core {
    /// Returns the procedures to start, each only once. The caller starts them and reports when they end.
    pub(crate) fn take_activations(&mut self) -> Vec<ActivationRequest> {
        std::mem::take(&mut self.broker.tasks.requested)
    }

    /// Records the session of a task.
    pub(crate) fn task_started(&mut self, task: u64, session: SessionId) {
        if let Some(task) = self.broker.tasks.running.get_mut(&task) {
            task.session = Some(session);
        }
    }

    /// Records that a task has ended. If messages remain, another task is requested: immediately if this one had issued
    /// a RECEIVE, or after a delay if it failed before doing so (M111, M112).
    pub(crate) fn task_ended(&mut self, task: u64, end: TaskEnd, now: Timestamp) {
        let Some(ended) = self.broker.tasks.running.remove(&task) else { return };
        if ended.received {
            self.activate_again(ended.queue);
        } else if end == TaskEnd::NotStarted {
            self.broker.tasks.retries.insert(ended.queue, now.plus(RETRY));
        }
    }

    /// The activated procedures that are running.
    pub(crate) fn activated_tasks(&self) -> Vec<TaskRow> {
        let running = self.broker.tasks.running.values();
        let row = |task: &Task| {
            let spid = self.sessions.get(&task.session?)?.info.spid;
            let queue = task.queue;
            let execute_as = task.execute_as;
            Some(TaskRow { spid, queue, procedure: task.procedure.clone(), execute_as })
        };
        running.filter_map(row).collect()
    }

    /// Requests another reader, unless the queue already has its maximum number.
    pub(super) fn call_for_task(&mut self, queue: QueueKey, activation: &Activation) {
        let running = self.broker.tasks.running.values().filter(|task| task.queue == queue).count();
        if running >= usize::from(activation.max_readers) {
            return;
        }

        let Some((object, database)) = self.queue_and_database(queue) else { return };
        let principal = principal_of(&self.state, queue, &object, activation.execute_as);
        let queue_title = self.state.queue_title(queue);

        let tasks = &mut self.broker.tasks;
        tasks.last += 1;
        let procedure = bracketed(activation);
        let request = ActivationRequest {
            task: tasks.last,
            queue,
            database,
            queue_title,
            procedure: procedure.clone(),
            principal,
        };

        let execute_as = activation.execute_as.catalog_value();
        let task = Task { queue, procedure, execute_as, session: None, received: false };
        tasks.running.insert(tasks.last, task);
        tasks.requested.push(request);
    }

    /// Records a session's receives, which show that its task reads the queue.
    pub(in crate::engine) fn note_task_receives(
        &mut self,
        session: SessionId,
        receives: &[(QueueKey, CompletedReceive)],
    ) {
        let own = self.broker.tasks.running.values_mut().filter(|task| task.session == Some(session));
        for task in own {
            task.received |= receives.iter().any(|(queue, _)| *queue == task.queue);
        }
    }

    /// When a procedure that has failed is tried again.
    pub(in crate::engine) fn task_deadline(&self) -> Option<Timestamp> {
        self.broker.tasks.retries.values().min().copied()
    }

    /// Restarts the failed procedures whose retry is due.
    pub(in crate::engine) fn retry_tasks(&mut self, now: Timestamp) {
        let due: Vec<QueueKey> =
            self.broker.tasks.retries.iter().filter(|(_, at)| **at <= now).map(|(queue, _)| *queue).collect();
        for queue in due {
            self.broker.tasks.retries.remove(&queue);
            self.activate_again(queue);
        }
    }

    fn activate_again(&mut self, queue: QueueKey) {
        let view = self.queue_view(queue);
        let monitored = self.broker.monitors.contains_key(&queue);
        let activation = self.state.queue_def(queue).and_then(|def| def.activation.clone());
        if let Some(activation) = activation.filter(|it| it.enabled && monitored && view.wants_reader()) {
            self.call_for_task(queue, &activation);
        }
    }

    fn queue_and_database(&self, queue: QueueKey) -> Option<(Arc<Object>, Arc<str>)> {
        let object = Arc::clone(self.state.object(queue)?);
        Some((object, Arc::clone(&self.state.database(queue.database)?.def.name)))
    }
}

/// The principal that the procedure runs as. OWNER means the queue's current owner.
fn principal_of(state: &State, queue: QueueKey, object: &Object, execute_as: ActivationUser) -> Principal {
    let user = match execute_as {
        ActivationUser::User(user) => user,
        ActivationUser::Owner => owner_of(state, queue, object),
    };
    principals::impersonated(state, queue.database, user)
}

fn owner_of(state: &State, queue: QueueKey, object: &Object) -> PrincipalId {
    let schema = state.database(queue.database).and_then(|database| database.schemas.get(object.schema));
    object.owner.or(schema.map(|schema| schema.owner)).unwrap_or(User::DBO)
}

/// Two bracketed parts, three when the procedure is in another database.
fn bracketed(activation: &Activation) -> String {
    let parts = activation.database.iter().chain([&activation.schema, &activation.procedure]);
    parts.map(|part| format!("[{}]", part.replace(']', "]]"))).collect::<Vec<_>>().join(".")
}
