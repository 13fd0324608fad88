//! Certificates.
//!
//! There is no real cryptography: the engine only checks who has the private key. Nothing is signed or encrypted.

use std::sync::Arc;

use super::Secret;
use crate::engine::state::ids::{CertificateId, PrincipalId};
use crate::value::Timestamp;

/// The fields of an X.509 certificate, and its encoded bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct X509 {
    /// The whole certificate, DER.
    pub encoded: Arc<[u8]>,
    /// `subject`
    pub subject: Arc<str>,
    /// `issuer_name`
    pub issuer: Arc<str>,
    /// Serial number, highest byte first.
    pub serial: Arc<[u8]>,
    /// SHA-1 of the whole certificate.
    pub thumbprint: Arc<[u8]>,
    /// `start_date`
    pub starts: Timestamp,
    /// `expiry_date`
    pub expires: Timestamp,
}

/// Whether the private key is here, and what protects it.
#[derive(Debug, Clone)]
pub(crate) enum PrivateKey {
    /// The private key is not stored here.
    Absent,
    /// Protected by the database master key, so the broker can use it.
    ByMasterKey,
    /// Protected by a password, which the broker does not have.
    ByPassword(Secret),
}

/// A certificate of a database (`sys.certificates`).
#[derive(Debug, Clone)]
pub(crate) struct Certificate {
    /// `certificate_id`
    pub id: CertificateId,
    /// Name, compared by the default collation.
    pub name: Arc<str>,
    /// The owner, which is the principal that the certificate represents.
    pub owner: PrincipalId,
    /// Its X.509 fields.
    pub x509: X509,
    /// Its private key.
    pub key: PrivateKey,
    /// ACTIVE FOR BEGIN_DIALOG
    pub active: bool,
    /// `pvt_key_last_backup_date`
    pub key_backed_up: Option<Timestamp>,
}
