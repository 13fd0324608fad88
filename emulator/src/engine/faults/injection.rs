//! Faults that the engine injects on request: deadlock victims, killed sessions, new broker guids and disabled queues.
//! Dropped and delayed events are in `broker/held_events.rs`.

use std::sync::Arc;

use crate::engine::ddl::broker_options::BrokerOption;
use crate::engine::ddl::databases::Termination;
use crate::engine::ddl::objects::ObjectName;
use crate::engine::errors;
use crate::engine::instance::core::Core;
use crate::engine::instance::statement::Call;
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::definitions::{Database, Effect, ObjectKind, QueueDef};
use crate::engine::state::ids::{DatabaseId, LoginId, SessionId};
use crate::error::SqlError;
use crate::value::Timestamp;

impl Core {
    /// Rolls back the session's transaction as a deadlock victim, and returns the error to report.
    pub(crate) fn make_victim(&mut self, call: &Call) -> SqlError {
        let session = self.session_mut(call.session);
        session.lost_trancount = session.trancount;
        let spid = session.info.spid;
        self.abandon_transaction(call);
        self.collect_wakes();
        errors::deadlock_victim(spid)
    }

    /// Ends all sessions and rolls back their open transactions.
    pub(crate) fn kill_all(&mut self, now: Timestamp) {
        let sessions: Vec<SessionId> = self.sessions().map(|(id, _)| id).collect();
        sessions.into_iter().for_each(|session| self.kill_session(session, now));
        self.collect_wakes();
    }

    /// Ends the sessions that have a transaction open, and rolls it back.
    pub(crate) fn kill_transactions(&mut self, now: Timestamp) {
        let sessions: Vec<SessionId> =
            self.sessions().map(|(id, _)| id).filter(|id| self.trancount(*id) > 0).collect();
        sessions.into_iter().for_each(|session| self.kill_session(session, now));
        self.collect_wakes();
    }

    /// Gives a database a new broker guid.
    ///
    /// # Errors
    /// 911
    pub(crate) fn renew_broker(&mut self, database: &str, now: Timestamp) -> Result<(), SqlError> {
        let id = self.database_of_name(database)?;
        self.background(id, now, |tx| {
            tx.alter_database_broker(database, BrokerOption::New, Termination::RollbackImmediate)
        })
    }

    /// Enables or disables a queue.
    ///
    /// # Errors
    /// 911, 15151
    pub(crate) fn set_queue_status(
        &mut self,
        database: &str,
        queue: &str,
        on: bool,
        now: Timestamp,
    ) -> Result<(), SqlError> {
        let id = self.database_of_name(database)?;
        let name = match queue.split_once('.') {
            Some((schema, name)) => ObjectName { schema: Some(schema.to_owned()), ..ObjectName::plain(name) },
            None => ObjectName { schema: Some("dbo".to_owned()), ..ObjectName::plain(queue) },
        };
        self.background(id, now, |tx| tx.force_queue_status(&name, on))
    }

    /// Makes a database unreadable, or readable again.
    ///
    /// # Errors
    /// 911
    pub(crate) fn set_unreadable(
        &mut self,
        name: &str,
        is_unreadable: bool,
        now: Timestamp,
    ) -> Result<(), SqlError> {
        let id = self.database_of_name(name)?;
        if is_unreadable {
            self.conditions.unreadable.insert(id);
        } else {
            self.conditions.unreadable.remove(&id);
        }
        // A change of the catalog makes compiled statements bind their names again.
        self.change_database(id, now, |database| database)
    }

    /// Gives a database an owner that is not a login.
    ///
    /// # Errors
    /// 911
    pub(crate) fn orphan_database(&mut self, name: &str, now: Timestamp) -> Result<(), SqlError> {
        let id = self.database_of_name(name)?;
        self.change_database(id, now, |database| Database { owner: LoginId(-1), ..database })
    }

    fn change_database(
        &mut self,
        id: DatabaseId,
        now: Timestamp,
        change: impl FnOnce(Database) -> Database,
    ) -> Result<(), SqlError> {
        self.background(id, now, |tx| {
            let changed = change(Database::clone(&tx.database_state(id).def));
            tx.put_database(id, Some(Arc::new(changed)));
            Ok(())
        })
    }

    fn database_of_name(&self, name: &str) -> Result<DatabaseId, SqlError> {
        let found = self.state.database_by_name(name).map(|database| database.def.id);
        found.ok_or_else(|| errors::no_database(name))
    }
}

impl Tx<'_> {
    /// Enables or disables a queue without waiting for the sessions that use it.
    fn force_queue_status(&mut self, name: &ObjectName, on: bool) -> Op<()> {
        let (queue, _, old) = self.own_queue(name)?;
        let def = QueueDef { receive_enabled: on, enqueue_enabled: on, ..old };
        self.change_object(queue, ObjectKind::Queue(def));
        self.push_effect(Effect::CatalogChanged);
        Ok(())
    }
}
