//! The two ends of a login: the client with a ticket, and the server with a keytab.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use super::client::{self, Name};
use super::failure::Failure;
use super::gss::{Context, ServiceKeys, keytab_name};

/// The service that a client logs in to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServiceName(Written);

#[derive(Debug, Clone, PartialEq, Eq)]
enum Written {
    HostBased(String),
    /// Like `HostBased`, for a host that is this Windows machine.
    Local(String),
    Principal(String),
}

impl ServiceName {
    /// A service on a port of a host. The host's name is completed, and its realm found, as `krb5.conf` says. On
    /// Windows, DNS completes the name.
    #[must_use]
    pub fn of_host(service: &str, host: &str, port: u16) -> Self {
        Self(Written::HostBased(format!("{service}@{host}:{port}")))
    }

    /// A service that is reached without a port: `service/host`, or `service/host:instance`.
    #[doc(hidden)]
    #[must_use]
    pub fn of_instance(service: &str, host: &str, instance: Option<&str>) -> Self {
        let suffix = instance.map(|instance| format!(":{instance}")).unwrap_or_default();
        Self(Written::HostBased(format!("{service}@{host}{suffix}")))
    }

    /// `service/host:port` or `service/host:port@REALM`, taken as it is.
    #[must_use]
    pub fn exactly(principal: &str) -> Self {
        Self(Written::Principal(principal.to_owned()))
    }

    /// Marks the host as this machine. If SSPI then fails with the service's name, it tries without a name, as
    /// Microsoft's driver does. This does not apply to an exact name, or to other systems.
    #[doc(hidden)]
    #[must_use]
    pub fn on_this_machine(self) -> Self {
        match self.0 {
            Written::HostBased(text) if cfg!(windows) => Self(Written::Local(text)),
            written => Self(written),
        }
    }

    fn name(&self) -> Result<Name, Failure> {
        match &self.0 {
            Written::HostBased(text) | Written::Local(text) => Name::host_based(text),
            Written::Principal(text) => Name::principal(text),
        }
    }
}

/// The client side of a login in progress.
pub struct Initiator {
    service: Name,
    /// Whether a failed step is repeated with an empty name.
    is_local: bool,
    context: client::Context,
    is_complete: bool,
}

impl Initiator {
    /// Begins a login, and returns the first token for the server. The token is made from the ticket in the ticket
    /// cache, or from a ticket that the library gets with the client's keytab (`KRB5_CLIENT_KTNAME`). On Windows it is
    /// for the account of this process.
    ///
    /// # Errors
    /// When there is no ticket and none can be obtained; [`Failure::cause`] says why.
    pub fn begin(service: &ServiceName) -> Result<(Self, Vec<u8>), Failure> {
        Self::begin_in(client::Context::new()?, service)
    }

    /// Like [`begin`](Self::begin), for another account: `DOMAIN\user` or `user@domain`.
    #[cfg(windows)]
    #[doc(hidden)]
    pub fn begin_as(
        service: &ServiceName,
        account: &str,
        password: &str,
    ) -> Result<(Self, Vec<u8>), Failure> {
        Self::begin_in(client::Context::of_account(account, password)?, service)
    }

    fn begin_in(context: client::Context, service: &ServiceName) -> Result<(Self, Vec<u8>), Failure> {
        let is_local = matches!(service.0, Written::Local(_));
        let mut login = Self { service: service.name()?, is_local, context, is_complete: false };
        let token = login.go_on(&[]).map_err(|failure| {
            let asked_for = login.service.canonical().ok();
            failure.about(asked_for.map(|name| name.split('@').next().unwrap_or_default().to_owned()))
        })?;
        Ok((login, token))
    }

    /// Processes a response from the server, and returns the next token to send, which is usually empty.
    ///
    /// # Errors
    /// When the server does not prove that it is the service that was asked for.
    pub fn go_on(&mut self, answer: &[u8]) -> Result<Vec<u8>, Failure> {
        let step = match self.context.initiate(&self.service, answer) {
            // The first error is the one that names the service.
            Err(failure) if self.is_local => {
                self.context.initiate(&Name::principal("")?, answer).or(Err(failure))?
            }
            step => step?,
        };
        self.is_complete = !step.goes_on;
        Ok(step.token)
    }

    /// Whether both sides have authenticated each other.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.is_complete
    }
}

impl fmt::Debug for Initiator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Initiator").field("is_complete", &self.is_complete).finish_non_exhaustive()
    }
}

/// The keys with which a service decrypts tickets. Clones share them.
#[derive(Clone)]
pub struct Keytab(Arc<ServiceKeys>);

impl Keytab {
    /// Opens the keytab in this file. `None` selects the keytab that `KRB5_KTNAME` names, or else the system's.
    ///
    /// # Errors
    /// When it cannot be read or holds no key.
    pub fn open(file: Option<&Path>) -> Result<Self, Failure> {
        let name = file.map(keytab_name).transpose()?;
        Ok(Self(Arc::new(ServiceKeys::of(name.as_deref())?)))
    }

    /// Accepts a client's first token. The second value is the response to send to the client.
    ///
    /// # Errors
    /// When the token is not for this service, has expired, was sent before, or is not a token.
    pub fn accept(&self, token: &[u8]) -> Result<(Acceptor, Vec<u8>), Failure> {
        let mut acceptor = Acceptor { keytab: self.clone(), context: Context::new()?, client: None };
        let answer = acceptor.go_on(token)?;
        Ok((acceptor, answer))
    }
}

impl fmt::Debug for Keytab {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Keytab(hidden)")
    }
}

/// The server side of a login in progress.
pub struct Acceptor {
    keytab: Keytab,
    context: Context,
    client: Option<String>,
}

impl Acceptor {
    /// The client's principal, `user@REALM`, once it is authenticated; `None` while the client has to send another
    /// token.
    #[must_use]
    pub fn client_name(&self) -> Option<&str> {
        self.client.as_deref()
    }

    /// Takes the client's next token, and returns the answer.
    ///
    /// # Errors
    /// As [`Keytab::accept`].
    pub fn go_on(&mut self, token: &[u8]) -> Result<Vec<u8>, Failure> {
        let (step, client) = self.context.accept(&self.keytab.0, token)?;
        self.client = client;
        Ok(step.token)
    }
}

impl fmt::Debug for Acceptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Acceptor").field("client", &self.client).finish_non_exhaustive()
    }
}
