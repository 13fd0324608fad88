//! Application locks (`sp_getapplock`): named locks of a transaction or a session.
//!
//! The running transaction always requests the lock, so waits and deadlocks work as for any other lock. A session-owned
//! lock is transferred to the session once it is granted. Each granted request is counted and needs its own release.

use std::sync::Arc;

use super::core::Core;
use super::locks::{LockDuration, LockMode, Resource};
use super::tx::{Op, Tx};
use crate::engine::errors;
use crate::engine::state::ids::{SessionId, TxnId};

/// The owner of an application lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LockOwner {
    /// The transaction. The lock is released when the transaction ends.
    Transaction,
    /// The session. The lock is held until the session closes, is reset or releases it.
    Session,
}

impl Tx<'_> {
    /// Acquires an application lock, or blocks until it is available. If the lock is already held, its count is
    /// incremented.
    ///
    /// # Errors
    /// 1205, 1222 as for any lock; 40510 if a session requests a stronger mode than it holds while others also hold the
    /// lock.
    pub(crate) fn lock_application(&mut self, name: &str, mode: LockMode, owner: LockOwner) -> Op<()> {
        let resource = self.application(name);
        let transaction = self.transaction();
        if owner == LockOwner::Transaction {
            self.lock(resource.clone(), mode, LockDuration::Transaction)?;
            self.core.locks.count(transaction, &resource);
            return Ok(());
        }
        let own = self.lock_owner();
        if self.core.locks.held(own, &resource).is_some() {
            if !self.core.locks.try_acquire(own, &resource, mode, LockDuration::Transaction) {
                return Err(errors::session_lock_conversion(name).into());
            }
        } else {
            self.lock(resource.clone(), mode, LockDuration::Transaction)?;
            self.core.locks.hand_over(transaction, own, &resource);
        }
        self.core.locks.count(own, &resource);
        Ok(())
    }

    /// Releases one request for an application lock. Returns `false` if the lock is not held.
    pub(crate) fn unlock_application(&mut self, name: &str, owner: LockOwner) -> bool {
        let resource = self.application(name);
        let own = self.owner_of(owner);
        self.core.locks.give_up(own, &resource)
    }

    /// The mode in which an application lock is held.
    pub(crate) fn application_lock(&mut self, name: &str, owner: LockOwner) -> Option<LockMode> {
        let resource = self.application(name);
        let own = self.owner_of(owner);
        self.core.locks.held(own, &resource)
    }

    /// Whether an application lock could be granted immediately.
    pub(crate) fn can_lock_application(&mut self, name: &str, mode: LockMode, owner: LockOwner) -> bool {
        let resource = self.application(name);
        let own = self.owner_of(owner);
        self.core.locks.could_acquire(own, &resource, mode)
    }

    /// Whether an explicit transaction is open. Only an explicit transaction can own an application lock.
    pub(crate) fn is_in_transaction(&self) -> bool {
        self.transaction.explicit
    }

    fn application(&self, name: &str) -> Resource {
        Resource::Application(self.database(), Arc::from(name))
    }

    fn owner_of(&mut self, owner: LockOwner) -> TxnId {
        match owner {
            LockOwner::Transaction => self.transaction(),
            LockOwner::Session => self.lock_owner(),
        }
    }

    /// The owner id for the locks that the session itself holds.
    fn lock_owner(&mut self) -> TxnId {
        let session = self.call().session;
        if let Some(owner) = self.core.session_mut(session).lock_owner {
            return owner;
        }
        let owner = self.core.new_lock_owner();
        self.core.session_mut(session).lock_owner = Some(owner);
        owner
    }
}

impl Core {
    /// Releases the locks that a session itself owns.
    pub(super) fn release_session_locks(&mut self, session: SessionId) {
        if let Some(owner) = self.sessions.get_mut(&session).and_then(|it| it.lock_owner.take()) {
            self.locks.release_all(owner);
        }
    }
}
