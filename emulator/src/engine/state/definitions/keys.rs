//! Database master keys and symmetric keys.
//!
//! Master keys use no real cryptography: a master key is only a record of what protects it. The engine checks who may
//! use it and encrypts nothing. Symmetric keys do encrypt values.

use std::sync::Arc;

use uuid::Uuid;

use super::Secret;
use crate::engine::state::ids::{CertificateId, KeyId, PrincipalId};
use crate::value::Timestamp;

/// The master key of a database (a row of `sys.symmetric_keys`).
#[derive(Debug, Clone)]
pub(crate) struct MasterKey {
    /// `symmetric_key_id`
    pub id: KeyId,
    /// `key_guid`; a regenerated key has a new one.
    pub guid: Uuid,
    /// Passwords that open it; there is at least one.
    pub passwords: Arc<[Secret]>,
    /// Whether the service master key also protects it, so that any session and the broker can use it without opening
    /// it.
    pub by_server: bool,
    /// `create_date`
    pub created: Timestamp,
    /// `modify_date`
    pub modified: Timestamp,
}

impl MasterKey {
    /// Its id in every database.
    pub(crate) const ID: KeyId = KeyId(101);
    /// Its name in every database.
    pub(crate) const NAME: &'static str = "##MS_DatabaseMasterKey##";

    /// Whether a password opens it.
    pub(crate) fn opens_with(&self, password: &str) -> bool {
        self.passwords.iter().any(|known| known.matches(password))
    }
}

/// A symmetric key that a user has made (a row of `sys.symmetric_keys`).
#[derive(Debug, Clone)]
pub(crate) struct SymmetricKey {
    /// `symmetric_key_id`
    pub id: KeyId,
    /// `name`
    pub name: Arc<str>,
    /// `key_guid`
    pub guid: Uuid,
    /// `principal_id`
    pub owner: PrincipalId,
    /// The key itself: 16, 24 or 32 bytes.
    pub bytes: KeyBytes,
    /// The ways to open it; there is at least one.
    pub protections: Arc<[KeyProtection]>,
    /// `create_date`
    pub created: Timestamp,
}

/// Bytes of a key, which are not printed.
#[derive(Clone)]
pub(crate) struct KeyBytes(pub Arc<[u8]>);

impl std::fmt::Debug for KeyBytes {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("KeyBytes")
    }
}

/// A way to open a symmetric key.
#[derive(Debug, Clone)]
pub(crate) enum KeyProtection {
    /// A password.
    Password(Secret),
    /// A certificate. Any principal that can use its private key can open the key.
    Certificate(CertificateId),
    /// Another symmetric key that is open.
    Key(KeyId),
}
