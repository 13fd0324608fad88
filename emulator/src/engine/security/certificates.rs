//! CREATE, ALTER, DROP and BACKUP CERTIFICATE.
//!
//! As with master keys, the output of BACKUP stays in the instance's memory under the file's name. No file system is
//! touched.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::certificate_errors;
use super::master_keys::check_policy;
use crate::engine::errors;
use crate::engine::instance::statement::Op;
use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::{
    Certificate, Permission, PrivateKey, Secret, Securable, User, UserKind, X509,
};
use crate::engine::state::ids::{CertificateId, FoldedName, PrincipalId};
use crate::error::SqlError;

/// How many files with certificates and keys an instance keeps.
const MOST_FILES: usize = 1000;

/// The source of a certificate's private key and its future protection. Passwords are in plain text and are not
/// printed.
#[derive(Clone, Copy)]
pub(crate) enum KeySource<'a> {
    /// There is none.
    None,
    /// It was made together with the certificate.
    New,
    /// BACKUP CERTIFICATE has written it, encrypted by the password.
    File(&'a str, Option<&'a str>),
}

/// CREATE CERTIFICATE.
pub(crate) struct NewCertificate<'a> {
    /// Its name.
    pub name: &'a str,
    /// AUTHORIZATION
    pub owner: Option<&'a str>,
    /// Its X.509 fields.
    pub x509: X509,
    /// Its private key.
    pub key: KeySource<'a>,
    /// ENCRYPTION BY PASSWORD; without one the master key protects the private key.
    pub password: Option<&'a str>,
    /// ACTIVE FOR BEGIN_DIALOG
    pub active: bool,
}

/// ALTER CERTIFICATE. It holds passwords in plain text, so it is not printed.
#[derive(Clone, Copy)]
pub(crate) enum CertificateChange<'a> {
    /// ACTIVE FOR BEGIN_DIALOG
    Active(bool),
    /// REMOVE PRIVATE KEY
    RemoveKey,
    /// WITH PRIVATE KEY (FILE ..)
    AddKey {
        /// The file and the password it is encrypted by.
        file: (&'a str, Option<&'a str>),
        /// ENCRYPTION BY PASSWORD
        password: Option<&'a str>,
    },
    /// WITH PRIVATE KEY without a file: changes how the key is protected.
    ProtectKey {
        /// DECRYPTION BY PASSWORD
        old: Option<&'a str>,
        /// ENCRYPTION BY PASSWORD
        new: Option<&'a str>,
    },
}

/// A file as BACKUP CERTIFICATE left it.
#[derive(Debug, Clone)]
pub(in crate::engine) enum CertificateFile {
    /// The certificate.
    Certificate(X509),
    /// The private key of the certificate with that thumbprint.
    PrivateKey(Arc<[u8]>, Secret),
}

/// Files with certificates and keys by name.
pub(in crate::engine) type CertificateFiles = BTreeMap<String, CertificateFile>;

impl Tx<'_> {
    /// CREATE CERTIFICATE. Errors: 262, 15151, 15208 and 15465 about a key's file, 15232 when the name is
    /// taken or the certificate is here already, 15353 for an owner that cannot own one, 15474, 15581, 33062,
    /// 33064.
    pub(crate) fn create_certificate(&mut self, new: NewCertificate<'_>) -> Op<()> {
        self.require_writable()?;
        let database = self.database();
        self.require(Permission::CreateCertificate, Securable::Database(database))?;

        let known = &self.database_state(database).certificates;
        let is_known = |it: &Arc<Certificate>| it.x509.thumbprint == new.x509.thumbprint;
        if known.find(&FoldedName::new(new.name)).is_some() || known.iter().any(is_known) {
            return Err(certificate_errors::exists(new.name).into());
        }

        let owner = self.certificate_owner(new.owner)?;
        let key = match new.key {
            KeySource::None => PrivateKey::Absent,
            KeySource::New => self.protected(new.password)?,
            KeySource::File(file, password) => {
                self.check_key_file(file, password, &new.x509)?;
                self.protected(new.password)?
            }
        };

        let id = self.allocate::<Certificate>(database);
        let name = new.name.into();
        let x509 = new.x509;
        let active = new.active;
        self.put_definition(id, Certificate { id, name, owner, x509, key, active, key_backed_up: None });
        Ok(())
    }

    /// ALTER CERTIFICATE. Errors: 15151, 15208, 15332 when there is a private key already, 15465, 15474, 15563
    /// when there is none, 15581, 33062, 33064.
    pub(crate) fn alter_certificate(&mut self, name: &str, change: CertificateChange<'_>) -> Op<()> {
        self.require_writable()?;
        let old = self.own_certificate(name, Permission::Alter, "alter")?;
        let mut changed = Certificate::clone(&old);
        match change {
            CertificateChange::Active(active) => changed.active = active,
            CertificateChange::RemoveKey => changed.key = PrivateKey::Absent,
            CertificateChange::AddKey { file: (file, password), password: new } => {
                if !matches!(old.key, PrivateKey::Absent) {
                    return Err(certificate_errors::key_is_set().into());
                }
                self.check_key_file(file, password, &old.x509)?;
                changed.key = self.protected(new)?;
            }
            CertificateChange::ProtectKey { old: given, new } => {
                self.require_usable(&old, given)?;
                changed.key = self.protected(new)?;
            }
        }
        self.put_definition(old.id, changed);
        Ok(())
    }

    /// DROP CERTIFICATE. Errors: 15151.
    pub(crate) fn drop_certificate(&mut self, name: &str) -> Op<()> {
        self.require_writable()?;
        let old = self.own_certificate(name, Permission::Control, "drop")?;
        self.drop_permissions_on(Securable::Certificate(self.database(), old.id));
        self.drop_definition::<Certificate>(old.id);
        Ok(())
    }

    /// BACKUP CERTIFICATE TO FILE. `key` holds the file for the private key, the password to encrypt it with, and the
    /// password that currently protects the key. Errors: 15151, 15240 for a name that is taken or too many files, 15246
    /// without a private key, 15465, 15581, 33062, 33064.
    pub(crate) fn back_up_certificate(
        &mut self,
        name: &str,
        file: &str,
        key: Option<(&str, &str, Option<&str>)>,
    ) -> Op<()> {
        let old = self.own_certificate(name, Permission::Control, "find")?;

        let is_free = |files: &CertificateFiles, file: &str| !files.contains_key(file);
        let files = &self.core.certificate_files;
        let room = files.len() + 1 + usize::from(key.is_some()) <= MOST_FILES;
        let fault = (!room || !is_free(files, file)).then_some(file);
        let fault = fault.or(key.map(|(key, ..)| key).filter(|key| *key == file || !is_free(files, key)));
        if let Some(file) = fault {
            return Err(certificate_errors::file_not_written(file, MOST_FILES).into());
        }

        if let Some((key_file, password, protection)) = key {
            if matches!(old.key, PrivateKey::Absent) {
                return Err(certificate_errors::no_key_to_back_up(name).into());
            }
            check_policy(password)?;
            self.require_usable(&old, protection)?;

            let copy = CertificateFile::PrivateKey(Arc::clone(&old.x509.thumbprint), Secret::new(password));
            self.core.certificate_files.insert(key_file.to_owned(), copy);
            let key_backed_up = Some(self.now());
            self.put_definition(old.id, Certificate { key_backed_up, ..Certificate::clone(&old) });
        }

        let copy = CertificateFile::Certificate(old.x509.clone());
        self.core.certificate_files.insert(file.to_owned(), copy);
        Ok(())
    }

    /// The certificate in a file that BACKUP CERTIFICATE has written.
    ///
    /// # Errors
    /// 15208
    pub(crate) fn certificate_in_file(&self, file: &str) -> Result<X509, SqlError> {
        match self.core.certificate_files.get(file) {
            Some(CertificateFile::Certificate(found)) => Ok(found.clone()),
            _ => Err(certificate_errors::no_file(file)),
        }
    }

    /// The owner of a new certificate. It must be a user, because a role's certificate would not identify anyone.
    fn certificate_owner(&self, authorization: Option<&str>) -> Result<PrincipalId, SqlError> {
        let owner = self.new_owner(authorization)?;
        let user = self.state().entry::<User>(self.database(), owner);
        if user.is_some_and(|user| user.kind == UserKind::Role) {
            return Err(certificate_errors::owned_by_role());
        }
        Ok(owner)
    }

    /// A private key with its new protection: a password, or the master key.
    fn protected(&self, password: Option<&str>) -> Result<PrivateKey, SqlError> {
        let Some(password) = password else {
            self.require_open_master_key()?;
            return Ok(PrivateKey::ByMasterKey);
        };
        check_policy(password)?;
        Ok(PrivateKey::ByPassword(Secret::new(password)))
    }

    fn check_key_file(&self, file: &str, password: Option<&str>, x509: &X509) -> Result<(), SqlError> {
        let Some(CertificateFile::PrivateKey(of, secret)) = self.core.certificate_files.get(file) else {
            return Err(certificate_errors::no_file(file));
        };
        if !password.is_some_and(|password| secret.matches(password)) {
            return Err(certificate_errors::wrong_password());
        }
        if *of == x509.thumbprint { Ok(()) } else { Err(certificate_errors::other_key()) }
    }

    /// Whether the private key can be used with that password, or without one by the master key.
    fn require_usable(&self, certificate: &Certificate, password: Option<&str>) -> Result<(), SqlError> {
        match (&certificate.key, password) {
            (PrivateKey::Absent, _) => Err(certificate_errors::no_key()),
            (PrivateKey::ByMasterKey, None) => self.require_open_master_key(),
            (PrivateKey::ByPassword(secret), Some(password)) if secret.matches(password) => Ok(()),
            _ => Err(certificate_errors::wrong_password()),
        }
    }

    /// A certificate whose private key can be used.
    ///
    /// # Errors
    /// 15151, 15465, 15563, 15581
    pub(super) fn usable_certificate(
        &self,
        name: &str,
        password: Option<&str>,
    ) -> Result<CertificateId, SqlError> {
        let found = self.own_certificate(name, Permission::Control, "find")?;
        self.require_usable(&found, password)?;
        Ok(found.id)
    }

    fn own_certificate(
        &self,
        name: &str,
        permission: Permission,
        action: &str,
    ) -> Result<Arc<Certificate>, SqlError> {
        let database = self.database();
        let found = self.database_state(database).certificates.find(&FoldedName::new(name)).cloned();
        let found = found.ok_or_else(|| errors::not_found_or_denied(action, "certificate", name))?;
        let securable = Securable::Certificate(database, found.id);
        self.require_for_ddl(&[permission], securable, action, "certificate", name)?;
        Ok(found)
    }
}
