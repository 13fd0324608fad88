//! CREATE, DROP, OPEN and CLOSE SYMMETRIC KEY.
//!
//! Changes to keys are undone with the transaction; a session's open keys are not.

use std::sync::Arc;

use uuid::Uuid;

use super::master_key_errors as key_errors;
use super::master_keys::check_policy;
use crate::cipher;
use crate::engine::errors;
use crate::engine::instance::statement::Op;
use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::{
    KeyBytes, KeyProtection, Permission, Secret, Securable, SymmetricKey,
};
use crate::engine::state::ids::FoldedName;
use crate::error::SqlError;

/// CREATE SYMMETRIC KEY.
pub(crate) struct NewSymmetricKey<'a> {
    /// Its name.
    pub name: &'a str,
    /// AUTHORIZATION
    pub owner: Option<&'a str>,
    /// Bits of ALGORITHM = AES_n.
    pub bits: usize,
    /// KEY_SOURCE, from which the key is derived. Without it, the key is random.
    pub source: Option<&'a str>,
    /// IDENTITY_VALUE, from which the guid is derived. Without it, the guid is random.
    pub identity: Option<&'a str>,
    /// ENCRYPTION BY
    pub protectors: Vec<Protector<'a>>,
}

/// A means of encrypting or decrypting a symmetric key. Passwords are in plain text.
#[derive(Clone, Copy)]
pub(crate) enum Protector<'a> {
    /// PASSWORD
    Password(&'a str),
    /// CERTIFICATE, and the password of its private key.
    Certificate(&'a str, Option<&'a str>),
    /// SYMMETRIC KEY
    Key(&'a str),
}

impl Tx<'_> {
    /// CREATE SYMMETRIC KEY. Errors: 15151 for a missing protector, 15247, 15282 for a name or guid that is taken,
    /// 15315 when the key that encrypts it is not open, 33062, 33064.
    pub(crate) fn create_symmetric_key(&mut self, new: &NewSymmetricKey<'_>) -> Op<()> {
        self.require_writable()?;
        let database = self.database();
        if !self.has_permission(Permission::Control, Securable::Database(database)) {
            return Err(errors::action_denied().into());
        }

        let guid = match new.identity {
            Some(text) => Uuid::from_slice(&cipher::derived(text.as_bytes())[..16]).unwrap_or_default(),
            None => self.new_uuid(),
        };
        let known = &self.database_state(database).symmetric_keys;
        if known.find(&FoldedName::new(new.name)).is_some() || known.iter().any(|key| key.guid == guid) {
            return Err(key_errors::key_exists(new.name).into());
        }

        let owner = self.new_owner(new.owner)?;
        let protections = new.protectors.iter().map(|it| self.protection(*it)).collect::<Result<_, _>>()?;
        let random = [self.new_uuid().into_bytes(), self.new_uuid().into_bytes()].concat();
        let source = new.source.map_or(&random[..], str::as_bytes);
        let bytes = KeyBytes(cipher::derived(source)[..new.bits / 8].into());

        let id = self.allocate::<SymmetricKey>(database);
        let name = new.name.into();
        let created = self.now();
        self.put_definition(id, SymmetricKey { id, name, guid, owner, bytes, protections, created });
        Ok(())
    }

    /// DROP SYMMETRIC KEY. Errors: 15151.
    pub(crate) fn drop_symmetric_key(&mut self, name: &str) -> Op<()> {
        self.require_writable()?;
        let key = self.own_symmetric_key(name, "drop")?;
        self.drop_definition::<SymmetricKey>(key.id);
        Ok(())
    }

    /// OPEN SYMMETRIC KEY, for this session. Errors: 15151, 15313 if `by` does not open the key, 15315, 15581.
    pub(crate) fn open_symmetric_key(&mut self, name: &str, by: Protector<'_>) -> Op<()> {
        let key = self.own_symmetric_key(name, "find")?;
        let opens = match (by, self.protection_known(by)?) {
            (Protector::Password(password), _) => key.protections.iter().any(|it| match it {
                KeyProtection::Password(secret) => secret.matches(password),
                _ => false,
            }),
            (_, Some(KeyProtection::Certificate(id))) => key
                .protections
                .iter()
                .any(|it| matches!(it, KeyProtection::Certificate(known) if *known == id)),
            (_, Some(KeyProtection::Key(id))) => {
                key.protections.iter().any(|it| matches!(it, KeyProtection::Key(known) if *known == id))
            }
            _ => false,
        };
        if !opens {
            return Err(key_errors::wrong_decryptor().into());
        }
        if let Some(session) = self.core.sessions.get_mut(&self.call().session) {
            session.open_keys.insert(key.guid);
        }
        Ok(())
    }

    /// CLOSE SYMMETRIC KEY, or CLOSE ALL SYMMETRIC KEYS without a name. Errors: 15151, 15315.
    pub(crate) fn close_symmetric_key(&mut self, name: Option<&str>) -> Op<()> {
        let Some(name) = name else {
            let all: Vec<Uuid> = self.open_symmetric_keys().iter().map(|key| key.guid).collect();
            if let Some(session) = self.core.sessions.get_mut(&self.call().session) {
                session.open_keys.retain(|guid| !all.contains(guid));
            }
            return Ok(());
        };
        let key = self.own_symmetric_key(name, "find")?;
        let session = self.core.sessions.get_mut(&self.call().session);
        if session.is_some_and(|session| session.open_keys.remove(&key.guid)) {
            return Ok(());
        }
        Err(key_errors::key_not_open(name).into())
    }

    /// The keys of the current database that the session has open.
    pub(crate) fn open_symmetric_keys(&self) -> Vec<Arc<SymmetricKey>> {
        let all = self.database_state(self.database()).symmetric_keys.iter();
        let is_open = |guid: &Uuid| self.session().is_some_and(|session| session.open_keys.contains(guid));
        all.filter(|key| is_open(&key.guid)).cloned().collect()
    }

    fn protection(&self, by: Protector<'_>) -> Result<KeyProtection, SqlError> {
        if let Protector::Password(password) = by {
            check_policy(password)?;
            return Ok(KeyProtection::Password(Secret::new(password)));
        }
        let known = self.protection_known(by)?;
        known.ok_or_else(key_errors::wrong_decryptor)
    }

    /// The named certificate or open key, if the principal can use it.
    fn protection_known(&self, by: Protector<'_>) -> Result<Option<KeyProtection>, SqlError> {
        Ok(match by {
            Protector::Password(_) => None,
            Protector::Certificate(name, password) => {
                Some(KeyProtection::Certificate(self.usable_certificate(name, password)?))
            }
            Protector::Key(name) => {
                let key = self.own_symmetric_key(name, "find")?;
                if !self.open_symmetric_keys().iter().any(|open| open.id == key.id) {
                    return Err(key_errors::key_not_open(name));
                }
                Some(KeyProtection::Key(key.id))
            }
        })
    }

    fn own_symmetric_key(&self, name: &str, action: &str) -> Result<Arc<SymmetricKey>, SqlError> {
        let database = self.database();
        let found = self.database_state(database).symmetric_keys.find(&FoldedName::new(name));
        let may = |key: &&Arc<SymmetricKey>| {
            self.is_member(key.owner)
                || self.has_permission(Permission::Control, Securable::Database(database))
        };
        let missing = || errors::not_found_or_denied(action, "symmetric key", name);
        found.filter(may).cloned().ok_or_else(missing)
    }
}
