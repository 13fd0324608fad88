//! The security of a dialog that leaves its database (spec 1.7): which certificates it needs, and as whom the
//! initiating service acts in the target's database.
//!
//! Judged when the first message is delivered; later messages and replies follow it. Reading only; what is
//! missing becomes the status of the message that waits. The rules are those that Microsoft's pages on dialog
//! security and certificates give for dialogs between instances; that they hold between two databases of one
//! instance, too, is assumed from the page on BEGIN DIALOG. This file must not know messages or queues.

use std::sync::Arc;

use super::failure_texts::{Held, SecurityFault};
use crate::engine::instance::tx::{Principal, Tx};
use crate::engine::security::permission_rule::has_permission;
use crate::engine::security::principals;
use crate::engine::state::definitions::{
    Certificate, Endpoint, Permission, PrivateKey, RemoteServiceBinding, Securable, Service, User,
};
use crate::engine::state::ids::{DatabaseId, PrincipalId};
use crate::value::Timestamp;

/// As whom the initiating service acts in the target's database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Initiator {
    /// Its own owner: there is no dialog security.
    Owner,
    /// The dialog is secured.
    Secured {
        /// The user at the target: the owner of the initiator's certificate, or `public`.
        user: PrincipalId,
        /// The user of the remote service binding, in the initiator's database.
        target: PrincipalId,
    },
}

impl Tx<'_> {
    /// Who the initiator of a new dialog is at the target; otherwise why its first message waits.
    pub(super) fn identify(
        &self,
        sender: &Endpoint,
        database: DatabaseId,
        service: &Service,
    ) -> Result<Initiator, Arc<str>> {
        let has_owner = |id| self.state().logins.get(self.database_state(id).def.owner).is_some();
        if !has_owner(sender.database) || !has_owner(database) {
            return Err(Held::OwnerUnknown.status().into());
        }
        let binding = self.binding_of(sender).filter(|_| sender.database != database && !sender.is_system);
        if let Some(binding) = binding {
            return self.authenticate(sender, &binding, database, service);
        }
        if sender.encryption && sender.database != database {
            return Err(SecurityFault::NoBinding.status().into());
        }
        if self.is_trusted_in(sender, database) {
            return Ok(Initiator::Owner);
        }
        Err(Held::SenderNotTrusted.status().into())
    }

    /// Whether the initiator may send to the target service; the broker itself always may.
    pub(super) fn may_send(
        &self,
        sender: &Endpoint,
        initiator: Initiator,
        database: DatabaseId,
        service: &Service,
    ) -> bool {
        let principal = match initiator {
            Initiator::Secured { user, .. } => local(database, user),
            Initiator::Owner if sender.is_system => return true,
            Initiator::Owner => {
                let own = self.state().entry::<Service>(sender.database, sender.service);
                let Some(user) = own.map(|own| own.owner) else { return false };
                let login = principals::login_of(self.state(), sender.database, user);
                Principal { login, database: sender.database, user, confined: false }
            }
        };
        has_permission(self.state(), &principal, Permission::Send, Securable::Service(database, service.id))
    }

    fn binding_of(&self, sender: &Endpoint) -> Option<Arc<RemoteServiceBinding>> {
        let bindings = &self.state().database(sender.database)?.bindings;
        bindings.iter().find(|it| it.remote_service == sender.far_service).cloned()
    }

    fn authenticate(
        &self,
        sender: &Endpoint,
        binding: &RemoteServiceBinding,
        database: DatabaseId,
        service: &Service,
    ) -> Result<Initiator, Arc<str>> {
        if !self.state().has_server_key(sender.database) {
            return Err(Held::NoMasterKey.status().into());
        }
        let own = match self.state().entry::<Service>(sender.database, sender.service) {
            Some(service) if !binding.anonymous => {
                Some(self.certificate_of(sender.database, service.owner, true)?)
            }
            _ => None,
        };
        let far = self.certificate_of(sender.database, binding.user, false)?;
        if !self.state().has_server_key(database) {
            let name = self.database_state(database).def.name.to_string();
            return Err(SecurityFault::TargetWithoutMasterKey(name).status().into());
        }
        // What is encrypted for the target has to be meant for this service.
        let known = self.same_certificate(database, &far);
        let known = known.filter(|it| matches!(it.key, PrivateKey::ByMasterKey)).ok_or_else(unknown)?;
        let service_id = Securable::Service(database, service.id);
        if !has_permission(self.state(), &local(database, known.owner), Permission::Control, service_id) {
            let fault = SecurityFault::NoControl(known.owner, database, service.name.to_string());
            return Err(fault.status().into());
        }
        let Some(own) = own else {
            return Ok(Initiator::Secured { user: User::PUBLIC, target: binding.user });
        };
        let user = self.same_certificate(database, &own).ok_or_else(unknown)?.owner;
        let whole = Securable::Database(database);
        if !has_permission(self.state(), &local(database, user), Permission::Connect, whole) {
            return Err(Held::SenderNotTrusted.status().into());
        }
        Ok(Initiator::Secured { user, target: binding.user })
    }

    fn same_certificate(&self, database: DatabaseId, wanted: &Certificate) -> Option<Arc<Certificate>> {
        let certificates = &self.state().database(database)?.certificates;
        certificates.iter().find(|it| it.x509.thumbprint == wanted.x509.thumbprint).cloned()
    }

    /// The certificate that stands for a user: of those that can be used the one that expires last.
    fn certificate_of(
        &self,
        database: DatabaseId,
        user: PrincipalId,
        with_key: bool,
    ) -> Result<Arc<Certificate>, Arc<str>> {
        let mut owned: Vec<&Arc<Certificate>> =
            self.database_state(database).certificates.iter().filter(|it| it.owner == user).collect();
        owned.sort_by_key(|it| it.x509.expires);
        let usable = owned.iter().rev().find(|it| fault_of(it, self.now(), with_key).is_none());
        usable.map(|it| Arc::clone(it)).ok_or_else(|| {
            let fault = owned.last().and_then(|it| fault_of(it, self.now(), with_key));
            fault.unwrap_or(SecurityFault::NoCertificate(user)).status().into()
        })
    }
}

/// Why a certificate cannot be used for a new dialog.
fn fault_of(certificate: &Certificate, now: Timestamp, with_key: bool) -> Option<SecurityFault> {
    let owner = certificate.owner;
    match certificate.key {
        PrivateKey::Absent if with_key => return Some(SecurityFault::NoPrivateKey(owner)),
        PrivateKey::ByPassword(_) if with_key => return Some(SecurityFault::KeyByPassword(owner)),
        _ => {}
    }
    if !certificate.active {
        return Some(SecurityFault::Inactive(owner));
    }
    if now < certificate.x509.starts {
        return Some(SecurityFault::NotYetValid(owner));
    }
    (certificate.x509.expires <= now).then_some(SecurityFault::Expired(owner))
}

/// The target knows no such certificate, or has not its key. Between instances the target could not even tell:
/// the message would be dropped and sent again, with a blank status.
fn unknown() -> Arc<str> {
    SecurityFault::UnknownAtTarget.status().into()
}

/// A user of a database by whose certificate somebody is known there.
fn local(database: DatabaseId, user: PrincipalId) -> Principal {
    Principal { login: None, database, user, confined: true }
}
