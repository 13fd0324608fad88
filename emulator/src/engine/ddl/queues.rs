//! CREATE, ALTER and DROP QUEUE, and reading a queue as a table (spec 1.4, 8).

use std::sync::Arc;

use uuid::Uuid;

use super::message_types::FIRST_USER_ID;
use super::objects::ObjectName;
use crate::engine::broker::error_numbers;
use crate::engine::broker::event_notifications::QUEUE_ACTIVATION;
use crate::engine::broker::select::BrokerRows;
use crate::engine::errors;
use crate::engine::instance::locks::{LockDuration, LockMode};
use crate::engine::instance::statement::Op;
use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::{
    Activation, ActivationUser, Effect, ModuleKind, Object, ObjectKind, Permission, QueueDef, QueuedMessage,
    Securable, Service, StoredMessage,
};
use crate::engine::state::ids::QueueKey;
use crate::engine::state::queue::QueueState;
use crate::engine::tables::rows::ReadHint;
use crate::error::SqlError;
use crate::value::uuid_order;

/// The maximum number of readers of a queue.
const MOST_READERS: u16 = 32_767;

/// EXECUTE AS of an ACTIVATION clause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ExecuteAs {
    /// SELF: the user who runs the statement.
    Caller,
    /// A named user; IMPERSONATE on it is needed.
    User(String),
    /// OWNER: the queue's owner.
    Owner,
}

/// An ACTIVATION clause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum ActivationClause {
    /// ACTIVATION (DROP)
    Drop,
    /// The options to set; `None` keeps the current value.
    Set {
        /// STATUS
        status: Option<bool>,
        /// PROCEDURE_NAME
        procedure: Option<ObjectName>,
        /// MAX_QUEUE_READERS
        max_readers: Option<i64>,
        /// EXECUTE AS
        execute_as: Option<ExecuteAs>,
    },
}

/// Options of CREATE and ALTER QUEUE. `None` keeps the current value or uses the default.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct QueueOptions {
    /// STATUS
    pub status: Option<bool>,
    /// RETENTION
    pub retention: Option<bool>,
    /// POISON_MESSAGE_HANDLING (STATUS)
    pub poison_handling: Option<bool>,
    /// ACTIVATION
    pub activation: Option<ActivationClause>,
}

/// Which rows of a queue a query reads, and in which order.
#[derive(Debug, Clone, Copy)]
pub(crate) enum MessageSelection {
    /// All, as SELECT lists them.
    Listed,
    /// All, by age.
    Oldest,
    /// Those of one conversation, as SELECT lists them.
    Conversation(Uuid),
}

impl Tx<'_> {
    /// CREATE QUEUE. Returns the notice 9648 when activation has no readers (U-05). Errors: 262, 2714, 2760,
    /// 2812, 8402, 9613, 9620, 9653, 9742, 911, 916.
    pub(crate) fn create_queue(&mut self, name: &ObjectName, options: &QueueOptions) -> Op<Option<SqlError>> {
        self.require_writable()?;
        if name.name.starts_with('#') {
            return Err(error_numbers::clause_value("the queue name", "a queue cannot be temporary").into());
        }
        let def = self.changed_def(QueueDef::default(), options)?;
        let notice = readers_notice(&name.name, &def);
        self.create_object(name, Permission::CreateQueue, ObjectKind::Queue(def))?;
        self.push_effect(Effect::CatalogChanged);
        Ok(notice)
    }

    /// ALTER QUEUE. Returns the notice 9648. Errors: 9663, 9717, 15151, and the same activation errors as CREATE. Waits
    /// until no open transaction has received from the queue.
    pub(crate) fn alter_queue(&mut self, name: &ObjectName, options: &QueueOptions) -> Op<Option<SqlError>> {
        self.require_writable()?;
        let (queue, object, old) = self.own_queue(name)?;
        self.lock_object(queue, LockMode::X, LockDuration::Transaction)?;
        if self.is_broker_queue(queue) {
            return Err(error_numbers::system_object("queue", &object.name).state(3).into());
        }
        let def = self.changed_def(old, options)?;
        if def.activation.is_some() && self.is_notified(queue) {
            return Err(error_numbers::notification_exists(&self.state().queue_title(queue)).into());
        }
        let notice = readers_notice(&object.name, &def);
        self.change_object(queue, ObjectKind::Queue(def));
        self.push_effect(Effect::CatalogChanged);
        Ok(notice)
    }

    /// ALTER QUEUE ... REBUILD, REORGANIZE or MOVE TO: there is nothing to do for the emulator's storage, but
    /// the queue has to exist. Errors: 15151.
    pub(crate) fn maintain_queue(&mut self, name: &ObjectName) -> Op<()> {
        self.own_queue(name).map(|_| ())
    }

    /// DROP QUEUE with its event notifications. Errors: 3716 while a service uses it, 15151.
    pub(crate) fn drop_queue(&mut self, name: &ObjectName) -> Op<()> {
        self.require_writable()?;
        let refused = |_| errors::not_found_or_denied("drop", "queue", &name.to_string());
        let queue =
            self.droppable(name, "queue", |kind| matches!(kind, ObjectKind::Queue(_))).map_err(refused)?;
        self.lock_object(queue, LockMode::X, LockDuration::Transaction)?;
        let uses = |service: &Arc<Service>| service.queue == queue.object;
        if self.database_state(queue.database).services.iter().any(uses) {
            return Err(errors::bound_to_others("queue", &name.to_string()).state(14).into());
        }
        self.drop_notifications_on(queue);
        self.remove_object(queue);
        self.push_effect(Effect::CatalogChanged);
        Ok(())
    }

    /// The queue of that name. Errors: 208, 911, 916.
    pub(crate) fn resolve_queue(&self, name: &ObjectName) -> Op<QueueKey> {
        match self.find_object(name)? {
            Some((queue, object)) if matches!(object.kind, ObjectKind::Queue(_)) => Ok(queue),
            _ => Err(errors::invalid_object(&name.to_string()).into()),
        }
    }

    /// The rows of a queue for SELECT, oldest first, in any status. Errors: 229 (U-11: it needs SELECT, RECEIVE or
    /// CONTROL on the queue; the manual's page on GRANT lists SELECT for queues). Depending on the hint, waits for
    /// transactions that have sent to the queue or received from it.
    pub(crate) fn queue_rows(&mut self, queue: QueueKey, hint: ReadHint) -> Op<Vec<QueuedMessage>> {
        self.read_queue(queue, hint, |tx| {
            let messages = tx.state().queues.get(&queue).into_iter().flat_map(QueueState::messages);
            messages.filter_map(|message| tx.state().queue_row(message)).collect()
        })
    }

    /// The queuing orders of the first `limit` selected rows.
    pub(crate) fn queuing_orders(
        &mut self,
        queue: QueueKey,
        hint: ReadHint,
        selection: MessageSelection,
        limit: usize,
    ) -> Op<Vec<i64>> {
        self.read_queue(queue, hint, |tx| {
            let Some(rows) = tx.state().queues.get(&queue) else { return Vec::new() };
            match selection {
                MessageSelection::Oldest => rows.messages().take(limit).map(|it| it.queuing_order).collect(),
                MessageSelection::Listed => {
                    let first = rows.first(limit, |message| tx.listed_place(message, uuid_order));
                    first.into_iter().map(|it| it.queuing_order).collect()
                }
                MessageSelection::Conversation(handle) => {
                    let mut orders = rows.orders_of(handle);
                    orders.sort_by_key(|order| rows.message(*order).map(|it| it.status.code()));
                    orders.truncate(limit);
                    orders
                }
            }
        })
    }

    /// The rows with these queuing orders.
    pub(crate) fn queue_rows_at(
        &mut self,
        queue: QueueKey,
        hint: ReadHint,
        orders: &[i64],
    ) -> Op<Vec<QueuedMessage>> {
        self.read_queue(queue, hint, |tx| {
            let rows = tx.state().queues.get(&queue);
            orders.iter().filter_map(|order| tx.state().queue_row(rows?.message(*order)?)).collect()
        })
    }

    /// The key by which SELECT sorts the conversations of a queue.
    fn listed_place(&self, message: &StoredMessage, order: fn(&Uuid) -> [u8; 16]) -> impl Ord + use<> {
        let endpoint = self.state().endpoints.get(message.handle);
        (endpoint.map(|it| order(&it.group)), message.priority, order(&message.handle))
    }

    fn read_queue<T>(
        &mut self,
        queue: QueueKey,
        hint: ReadHint,
        read: impl FnOnce(&mut Tx<'_>) -> T,
    ) -> Op<T> {
        let securable = Securable::Object(queue.database, queue.object);
        if !self.has_permission(Permission::Receive, securable) {
            self.require(Permission::Select, securable)?;
        }
        if hint != ReadHint::NoLock {
            self.lock_object(queue, LockMode::IS, LockDuration::Statement)?;
        }
        self.read_broker(BrokerRows::Queue(queue), hint, |tx| Ok(read(tx)))
    }

    pub(in crate::engine) fn own_queue(&self, name: &ObjectName) -> Op<(QueueKey, Arc<Object>, QueueDef)> {
        let refused = || errors::not_found_or_denied("alter", "queue", &name.to_string());
        let (queue, _) = self.find_object(name)?.ok_or_else(refused)?;
        let (object, def) = self.queue_object(queue).ok_or_else(refused)?;
        let securable = Securable::Object(queue.database, queue.object);
        self.require_for_ddl(&[Permission::Alter], securable, "alter", "queue", &name.to_string())?;
        Ok((queue, object, def))
    }

    fn changed_def(&self, old: QueueDef, options: &QueueOptions) -> Op<QueueDef> {
        let activation = match &options.activation {
            None => old.activation.clone(),
            Some(ActivationClause::Drop) => None,
            Some(clause) => Some(self.changed_activation(old.activation.as_ref(), clause)?),
        };
        Ok(QueueDef {
            receive_enabled: options.status.unwrap_or(old.receive_enabled),
            enqueue_enabled: options.status.unwrap_or(old.enqueue_enabled),
            retention: options.retention.unwrap_or(old.retention),
            poison_handling: options.poison_handling.unwrap_or(old.poison_handling),
            activation,
        })
    }

    fn changed_activation(&self, old: Option<&Activation>, clause: &ActivationClause) -> Op<Activation> {
        let ActivationClause::Set { status, procedure, max_readers, execute_as } = clause else {
            return Err(error_numbers::activation_procedure_invalid("").into());
        };
        let (database, schema, procedure) = match (procedure, old) {
            (Some(procedure), _) => self.activation_procedure(procedure)?,
            (None, Some(old)) => (old.database.clone(), Arc::clone(&old.schema), Arc::clone(&old.procedure)),
            (None, None) => return Err(error_numbers::activation_procedure_invalid("").into()),
        };
        let max_readers = match max_readers {
            Some(readers) => number_of_readers(*readers)?,
            None => old.map_or(0, |old| old.max_readers),
        };
        let execute_as = match (execute_as, old) {
            (Some(user), _) => self.activation_user(user)?,
            (None, Some(old)) => old.execute_as,
            (None, None) => return Err(error_numbers::activation_user_missing().into()),
        };
        let enabled = status.unwrap_or_else(|| old.is_none_or(|old| old.enabled));
        Ok(Activation { enabled, database, schema, procedure, max_readers, execute_as })
    }

    /// The procedure has to exist when the queue names it (M015), and must have no parameters.
    fn activation_procedure(&self, name: &ObjectName) -> Op<ProcedureName> {
        let title = name.to_string();
        if name.name.starts_with('#') {
            return Err(error_numbers::activation_procedure_temporary(&title).into());
        }

        let missing = || errors::no_procedure(&title).state(64);
        let (key, object) = self.find_object(name)?.ok_or_else(missing)?;
        let ObjectKind::Procedure(module) = &object.kind else { return Err(missing().into()) };
        match module.kind {
            ModuleKind::Procedure if module.parameters == 0 => {}
            ModuleKind::Procedure => {
                return Err(error_numbers::activation_procedure_has_parameters(&title).into());
            }
            ModuleKind::ScalarFunction | ModuleKind::TableFunction | ModuleKind::MultiStatementFunction => {
                return Err(error_numbers::activation_function(&title).into());
            }
            ModuleKind::View | ModuleKind::Trigger => return Err(missing().into()),
        }

        let home = self.database_state(key.database);
        let schema =
            home.schemas.get(object.schema).map(|schema| Arc::clone(&schema.name)).unwrap_or_default();
        let elsewhere = (key.database != self.database()).then(|| Arc::clone(&home.def.name));
        Ok((elsewhere, schema, Arc::clone(&object.name)))
    }

    fn activation_user(&self, user: &ExecuteAs) -> Op<ActivationUser> {
        match user {
            ExecuteAs::Owner => Ok(ActivationUser::Owner),
            ExecuteAs::Caller => Ok(ActivationUser::User(self.principal().user)),
            ExecuteAs::User(name) => {
                let user = self.resolve_principal(name)?;
                let securable = Securable::User(self.database(), user);
                if user != self.principal().user && !self.has_permission(Permission::Impersonate, securable) {
                    return Err(errors::not_found_or_denied("execute as", "user", name).into());
                }
                Ok(ActivationUser::User(user))
            }
        }
    }

    /// Whether a queue belongs to one of the broker's own services, and so cannot be changed (M006). Others
    /// that come with msdb can.
    fn is_broker_queue(&self, queue: QueueKey) -> bool {
        let mut services = self.database_state(queue.database).services.iter();
        services.any(|service| service.id.0 < FIRST_USER_ID && service.queue == queue.object)
    }

    fn is_notified(&self, queue: QueueKey) -> bool {
        let scope = crate::engine::state::definitions::NotificationScope::Queue(queue.object);
        let mut all = self.database_state(queue.database).event_notifications.iter();
        all.any(|it| it.scope == scope && it.events.iter().any(|event| **event == *QUEUE_ACTIVATION))
    }
}

fn number_of_readers(readers: i64) -> Result<u16, SqlError> {
    let readers = u16::try_from(readers).ok().filter(|readers| *readers <= MOST_READERS);
    readers.ok_or_else(|| error_numbers::clause_value("MAX_QUEUE_READERS", "it must be from 0 to 32767"))
}

/// Database (if another one), schema and name of an activation procedure.
type ProcedureName = (Option<Arc<str>>, Arc<str>, Arc<str>);

fn readers_notice(queue: &str, def: &QueueDef) -> Option<SqlError> {
    let activation = def.activation.as_ref()?;
    (activation.enabled && activation.max_readers == 0).then(|| error_numbers::no_queue_readers(queue))
}
