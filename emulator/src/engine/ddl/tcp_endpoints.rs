//! CREATE, ALTER and DROP ENDPOINT FOR SERVICE_BROKER.
//!
//! No socket is opened for an endpoint's port.

use std::sync::Arc;

use crate::engine::errors;
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::definitions::{Certificate, Login, Permission, PrivateKey, Securable, TcpEndpoint};
use crate::engine::state::ids::{CertificateId, DatabaseId, FoldedName};
use crate::error::SqlError;

/// Where endpoints and their certificates are kept.
const MASTER: DatabaseId = DatabaseId(1);

/// Options of CREATE and ALTER ENDPOINT. `None` means that the option was omitted, so ALTER keeps the current value.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct TcpEndpointOptions {
    /// STATE
    pub state: Option<u8>,
    /// LISTENER_PORT
    pub port: Option<u16>,
    /// LISTENER_IP; the inner `None` is ALL.
    pub address: Option<Option<String>>,
    /// AUTHENTICATION, with the name of the certificate if it needs one.
    pub authentication: Option<(u8, Option<String>)>,
    /// ENCRYPTION
    pub encryption: Option<u8>,
    /// MESSAGE_FORWARDING
    pub forwards: Option<bool>,
    /// MESSAGE_FORWARD_SIZE
    pub forward_size: Option<i32>,
}

impl Tx<'_> {
    /// CREATE ENDPOINT. `blank` has the defaults. Errors: 226 in a transaction, 297, 7862 for a second one,
    /// 15151, 15530 for a taken name, 28055 for a certificate that cannot be used.
    pub(crate) fn create_tcp_endpoint(
        &mut self,
        name: &str,
        owner: Option<&str>,
        blank: TcpEndpoint,
        options: &TcpEndpointOptions,
    ) -> Op<()> {
        self.require_no_transaction("CREATE ENDPOINT")?;
        self.require(Permission::CreateEndpoint, Securable::Server)?;

        let others = &self.database_state(MASTER).tcp_endpoints;
        if others.find(&FoldedName::new(name)).is_some() {
            return Err(errors::endpoint_exists(name).into());
        }
        if !others.is_empty() {
            return Err(errors::second_endpoint().into());
        }

        let owner = match owner {
            None => self.principal().login.unwrap_or(Login::SA),
            Some(owner) => {
                let login = self.state().logins.find(&FoldedName::new(owner));
                login.ok_or_else(|| errors::not_found_or_denied("find", "login", owner))?.id
            }
        };

        let id = self.allocate::<TcpEndpoint>(MASTER);
        let endpoint =
            self.changed_endpoint(TcpEndpoint { id, name: name.into(), owner, ..blank }, options)?;
        self.put(MASTER, id, Some(Arc::new(endpoint)));
        Ok(())
    }

    /// ALTER ENDPOINT. Errors: 226, 7863 when nothing is given, 15151, 28055.
    pub(crate) fn alter_tcp_endpoint(&mut self, name: &str, options: &TcpEndpointOptions) -> Op<()> {
        self.require_no_transaction("ALTER ENDPOINT")?;
        let old = self.own_endpoint(name, "alter")?;
        if *options == TcpEndpointOptions::default() {
            return Err(errors::endpoint_not_changed().into());
        }
        let changed = self.changed_endpoint(TcpEndpoint::clone(&old), options)?;
        self.put(MASTER, old.id, Some(Arc::new(changed)));
        Ok(())
    }

    /// DROP ENDPOINT. Errors: 226, 15151.
    pub(crate) fn drop_tcp_endpoint(&mut self, name: &str) -> Op<()> {
        self.require_no_transaction("DROP ENDPOINT")?;
        let old = self.own_endpoint(name, "drop")?;
        self.drop_permissions_on(Securable::Endpoint(old.id));
        self.put::<TcpEndpoint>(MASTER, old.id, None);
        Ok(())
    }

    fn own_endpoint(&self, name: &str, action: &str) -> Result<Arc<TcpEndpoint>, SqlError> {
        let missing = || errors::not_found_or_denied(action, "endpoint", name);
        let found = self.database_state(MASTER).tcp_endpoints.find(&FoldedName::new(name)).cloned();
        let found = found.ok_or_else(missing)?;
        let own = self.principal().login == Some(found.owner)
            || self.has_permission(Permission::Alter, Securable::Endpoint(found.id))
            || self.has_permission(Permission::AlterAnyEndpoint, Securable::Server);
        if own { Ok(found) } else { Err(missing()) }
    }

    fn changed_endpoint(
        &self,
        old: TcpEndpoint,
        options: &TcpEndpointOptions,
    ) -> Result<TcpEndpoint, SqlError> {
        let (authentication, certificate) = match &options.authentication {
            None => (old.authentication, old.certificate),
            Some((kind, name)) => {
                (*kind, name.as_deref().map(|name| self.endpoint_certificate(name)).transpose()?)
            }
        };
        Ok(TcpEndpoint {
            state: options.state.unwrap_or(old.state),
            port: options.port.unwrap_or(old.port),
            address: match &options.address {
                None => old.address,
                Some(address) => address.as_deref().map(Into::into),
            },
            authentication,
            certificate,
            encryption: options.encryption.unwrap_or(old.encryption),
            forwards: options.forwards.unwrap_or(old.forwards),
            forward_size: options.forward_size.unwrap_or(old.forward_size),
            ..old
        })
    }

    /// A certificate in master that authenticates this instance.
    fn endpoint_certificate(&self, name: &str) -> Result<CertificateId, SqlError> {
        let found = self.database_state(MASTER).certificates.find(&FoldedName::new(name));
        let found = found.ok_or_else(|| errors::not_found_or_denied("find", "certificate", name))?;
        let Certificate { x509, key, id, .. } = &**found;
        let valid = x509.starts <= self.now() && self.now() < x509.expires;
        if valid && matches!(key, PrivateKey::ByMasterKey) {
            return Ok(*id);
        }
        Err(errors::endpoint_certificate_invalid(name))
    }
}
