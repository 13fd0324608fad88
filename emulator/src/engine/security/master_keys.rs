//! CREATE, ALTER, DROP, OPEN, CLOSE, BACKUP and RESTORE MASTER KEY.
//!
//! Changes to keys and their protection are undone with the transaction; a session's open keys and the backups are not
//! (measured). Backups stay in the instance's memory under the file's name. No file system is touched.

use std::collections::BTreeMap;
use std::sync::Arc;

use uuid::Uuid;

use super::master_key_errors;
use crate::engine::errors;
use crate::engine::instance::statement::Op;
use crate::engine::instance::tx::Tx;
use crate::engine::state::State;
use crate::engine::state::definitions::{MasterKey, Permission, Secret, Securable};
use crate::engine::state::ids::DatabaseId;
use crate::error::SqlError;

/// How many backups of keys an instance keeps.
const MOST_BACKUPS: usize = 100;
/// Shortest password that the policy lets through, in characters.
const SHORTEST_PASSWORD: usize = 8;
/// How many of upper case, lower case, digits and other characters a password needs.
const PASSWORD_KINDS: usize = 3;

/// ALTER MASTER KEY. It holds passwords in plain text, so it is not printed.
#[derive(Clone, Copy)]
pub(crate) enum MasterKeyChange<'a> {
    /// REGENERATE WITH ENCRYPTION BY PASSWORD; with FORCE also when the old key cannot be used.
    Regenerate(&'a str, bool),
    /// ADD ENCRYPTION BY PASSWORD
    AddPassword(&'a str),
    /// DROP ENCRYPTION BY PASSWORD
    DropPassword(&'a str),
    /// ADD ENCRYPTION BY SERVICE MASTER KEY
    AddServer,
    /// DROP ENCRYPTION BY SERVICE MASTER KEY
    DropServer,
}

/// A key as BACKUP MASTER KEY left it.
#[derive(Debug, Clone)]
pub(in crate::engine) struct KeyBackup {
    guid: Uuid,
    password: Secret,
}

/// Backups of keys by the name of their file.
pub(in crate::engine) type KeyBackups = BTreeMap<String, KeyBackup>;

impl State {
    /// The master key of a database.
    pub(crate) fn master_key(&self, database: DatabaseId) -> Option<&Arc<MasterKey>> {
        self.database(database)?.master_keys.get(MasterKey::ID)
    }

    /// Whether the broker can use the master key of a database. That needs the service master key's protection, because
    /// no session opens the key for the broker.
    pub(crate) fn has_server_key(&self, database: DatabaseId) -> bool {
        self.master_key(database).is_some_and(|key| key.by_server)
    }
}

impl Tx<'_> {
    /// CREATE MASTER KEY ENCRYPTION BY PASSWORD; the service master key protects it too. Errors: 15247,
    /// 15578, 33062, 33064.
    pub(crate) fn create_master_key(&mut self, password: &str) -> Op<()> {
        self.require_writable()?;
        if !self.may_use_master_key() {
            return Err(errors::action_denied().into());
        }
        if self.state().master_key(self.database()).is_some() {
            return Err(master_key_errors::exists().into());
        }
        check_policy(password)?;
        let guid = self.new_uuid();
        self.put_master_key(guid, password, true);
        Ok(())
    }

    /// DROP MASTER KEY. Errors: 15151.
    pub(crate) fn drop_master_key(&mut self) -> Op<()> {
        self.require_writable()?;
        self.own_master_key("drop")?;
        self.drop_definition::<MasterKey>(MasterKey::ID);
        Ok(())
    }

    /// ALTER MASTER KEY. Errors: 15151, 33062, 33064, 15581 when the key is not open, 15558, 15579.
    pub(crate) fn alter_master_key(&mut self, change: MasterKeyChange<'_>) -> Op<()> {
        self.require_writable()?;
        let old = self.own_master_key("alter")?;
        if let MasterKeyChange::Regenerate(password, _) | MasterKeyChange::AddPassword(password) = change {
            check_policy(password)?;
        }
        let forced = matches!(change, MasterKeyChange::Regenerate(_, true));
        if !forced {
            self.require_open(&old)?;
        }

        let mut changed = MasterKey { modified: self.now(), ..MasterKey::clone(&old) };
        match change {
            MasterKeyChange::Regenerate(password, _) => {
                changed.guid = self.new_uuid();
                changed.passwords = [Secret::new(password)].into();
            }
            MasterKeyChange::AddPassword(password) => changed.passwords = with_password(&old, password)?,
            MasterKeyChange::DropPassword(password) => changed.passwords = without_password(&old, password)?,
            // Assumed: adding this protection succeeds if it already exists. Scripts run it unconditionally after every
            // restore.
            MasterKeyChange::AddServer => changed.by_server = true,
            MasterKeyChange::DropServer if !old.by_server => {
                return Err(master_key_errors::encryption_not_dropped("the service master key").into());
            }
            MasterKeyChange::DropServer => changed.by_server = false,
        }

        self.put_definition(old.id, changed);
        Ok(())
    }

    /// OPEN MASTER KEY: the session may use the key until it closes it or ends. Errors: 15151, 15313.
    pub(crate) fn open_master_key(&mut self, password: &str) -> Op<()> {
        let key = self.own_master_key("find")?;
        if !key.opens_with(password) {
            return Err(master_key_errors::wrong_decryptor().into());
        }
        if let Some(session) = self.core.sessions.get_mut(&self.call().session) {
            session.open_keys.insert(key.guid);
        }
        Ok(())
    }

    /// CLOSE MASTER KEY. Errors: 15151, 15315 when the session has not opened it.
    pub(crate) fn close_master_key(&mut self) -> Op<()> {
        let key = self.state().master_key(self.database()).cloned();
        let key = key.ok_or_else(|| master_key_errors::missing("find"))?;
        let session = self.core.sessions.get_mut(&self.call().session);
        if session.is_some_and(|session| session.open_keys.remove(&key.guid)) {
            return Ok(());
        }
        Err(master_key_errors::not_open().into())
    }

    /// BACKUP MASTER KEY TO FILE. Errors: 15151, 33062, 33064, 15581, 15240 for a name that is taken or one
    /// backup too many.
    pub(crate) fn back_up_master_key(&mut self, file: &str, password: &str) -> Op<()> {
        let key = self.own_master_key("find")?;
        check_policy(password)?;
        self.require_open(&key)?;
        let backups = &mut self.core.key_backups;
        if backups.contains_key(file) || backups.len() >= MOST_BACKUPS {
            return Err(master_key_errors::backup_not_written(file, MOST_BACKUPS).into());
        }
        backups.insert(file.to_owned(), KeyBackup { guid: key.guid, password: Secret::new(password) });
        Ok(())
    }

    /// RESTORE MASTER KEY FROM FILE. A database that had no key gets one that the service master key does not
    /// protect. Errors: 15247, 15317, 15466 for a wrong password, 33062, 33064, 15329 when the present key
    /// cannot be used.
    pub(crate) fn restore_master_key(
        &mut self,
        file: &str,
        decryption: &str,
        encryption: &str,
        force: bool,
    ) -> Op<()> {
        self.require_writable()?;
        if !self.may_use_master_key() {
            return Err(errors::action_denied().into());
        }

        let backup =
            self.core.key_backups.get(file).ok_or_else(|| master_key_errors::backup_missing(file))?;
        if !backup.password.matches(decryption) {
            return Err(master_key_errors::decryption_failed().into());
        }
        let guid = backup.guid;

        check_policy(encryption)?;
        let old = self.state().master_key(self.database()).cloned();
        if !force && old.as_ref().is_some_and(|old| self.require_open(old).is_err()) {
            return Err(master_key_errors::present_key_closed().into());
        }

        self.put_master_key(guid, encryption, old.is_some_and(|old| old.by_server));
        Ok(())
    }

    /// Fails with 15581 unless a master key exists and can be used to protect new data.
    pub(super) fn require_open_master_key(&self) -> Result<(), SqlError> {
        let key = self.state().master_key(self.database());
        key.map_or_else(|| Err(master_key_errors::closed()), |key| self.require_open(key))
    }

    fn put_master_key(&mut self, guid: Uuid, password: &str, by_server: bool) {
        let now = self.now();
        let key = MasterKey {
            id: MasterKey::ID,
            guid,
            passwords: [Secret::new(password)].into(),
            by_server,
            created: now,
            modified: now,
        };
        self.put_definition(MasterKey::ID, key);
    }

    fn may_use_master_key(&self) -> bool {
        self.has_permission(Permission::Control, Securable::Database(self.database()))
    }

    /// The current database's master key, if the principal may use it.
    fn own_master_key(&self, action: &str) -> Result<Arc<MasterKey>, SqlError> {
        let key = self.state().master_key(self.database()).filter(|_| self.may_use_master_key());
        key.cloned().ok_or_else(|| master_key_errors::missing(action))
    }

    fn require_open(&self, key: &MasterKey) -> Result<(), SqlError> {
        let opened = self.session().is_some_and(|session| session.open_keys.contains(&key.guid));
        if key.by_server || opened { Ok(()) } else { Err(master_key_errors::closed()) }
    }
}

fn with_password(key: &MasterKey, password: &str) -> Result<Arc<[Secret]>, SqlError> {
    if key.opens_with(password) {
        return Err(master_key_errors::encryption_exists());
    }
    Ok(key.passwords.iter().cloned().chain([Secret::new(password)]).collect())
}

/// A key keeps at least one password.
fn without_password(key: &MasterKey, password: &str) -> Result<Arc<[Secret]>, SqlError> {
    let rest: Arc<[Secret]> =
        key.passwords.iter().filter(|known| !known.matches(password)).cloned().collect();
    if rest.is_empty() || rest.len() == key.passwords.len() {
        return Err(master_key_errors::encryption_not_dropped("that password"));
    }
    Ok(rest)
}

/// The rules of the password policy (measured: 33062 comes before 33064).
pub(super) fn check_policy(password: &str) -> Result<(), SqlError> {
    if password.chars().count() < SHORTEST_PASSWORD {
        return Err(master_key_errors::password_too_short(SHORTEST_PASSWORD));
    }
    let kinds: [fn(char) -> bool; 4] =
        [char::is_uppercase, char::is_lowercase, char::is_numeric, |c| !c.is_alphanumeric()];
    if kinds.iter().filter(|kind| password.chars().any(**kind)).count() < PASSWORD_KINDS {
        return Err(master_key_errors::password_too_simple(PASSWORD_KINDS));
    }
    Ok(())
}
