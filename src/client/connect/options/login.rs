//! The identity that logs in: a SQL login, a Windows account, or the bearer of an access token.
//!
//! Secrets are never printed. This module does not request tokens; `session` does, for each connection.

use std::fmt;
use std::future::Future;

use super::authentication::{Authentication, EntraMethod, Identity};
use super::token_source::TokenSource;
use crate::client::error::{Error, Result};

/// A password, which `Debug` hides.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Secret(String);

impl Secret {
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    pub(crate) fn expose(&self) -> &str {
        &self.0
    }

    pub(crate) fn ends_with_space(&self) -> bool {
        self.0.ends_with(char::is_whitespace)
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

/// Provides access tokens from Microsoft Entra ID (Azure Active Directory) for the resource
/// `https://database.windows.net/`.
///
/// It is asked once for each new connection, within the connect timeout, so it should keep a token until
/// shortly before that expires. An error of any kind ends that attempt to connect. The first connection
/// reports it; later the pool, receivers and workers try again.
///
/// # Cancellation
/// The future is dropped when the connect timeout passes or the connecting call is cancelled.
///
/// ```
/// use ssbroker::client::connection::TokenProvider;
/// use ssbroker::{BrokerOptions, Result};
///
/// struct Fixed(String);
///
/// impl TokenProvider for Fixed {
///     async fn token(&self) -> Result<String> {
///         Ok(self.0.clone())
///     }
/// }
///
/// let options: BrokerOptions = "Server=shop.database.windows.net;Authentication=AccessToken".parse()?;
/// let options = options.with_token_provider(Fixed("eyJ0eXAi...".to_owned()));
/// # Ok::<(), ssbroker::Error>(())
/// ```
pub trait TokenProvider: Send + Sync + 'static {
    /// A token that is valid now.
    fn token(&self) -> impl Future<Output = Result<String>> + Send;
}

/// How a connection logs in.
#[derive(Clone, Debug)]
pub(crate) enum Login {
    /// A SQL login.
    Sql { user: String, password: Secret },
    /// A Windows account with its password.
    #[cfg(feature = "ntlm")]
    Windows { user: String, password: Secret },
    /// The account whose Kerberos ticket this process has; on Windows the one it runs under.
    Integrated,
    /// The bearer of a token; `None` until a provider is given.
    Token(Option<TokenSource>),
}

impl Login {
    pub(crate) fn is_integrated(&self) -> bool {
        matches!(self, Self::Integrated)
    }

    /// Whether the login has the name and password of a Windows account.
    pub(crate) fn names_windows_account(&self) -> bool {
        match self {
            #[cfg(feature = "ntlm")]
            Self::Windows { .. } => true,
            Self::Sql { .. } | Self::Token(_) | Self::Integrated => false,
        }
    }
}

/// The parts of a connection string that say who logs in.
#[derive(Debug, Default)]
pub(super) struct LoginWords {
    pub(super) user: String,
    pub(super) password: Secret,
    pub(super) integrated: bool,
    pub(super) authentication: Authentication,
    /// The value of `Access Token`.
    pub(super) token: Option<TokenSource>,
}

impl LoginWords {
    /// Whether the string names a user that is ignored. As in ADO.NET, the Kerberos ticket determines the account.
    pub(super) fn has_idle_user(&self) -> bool {
        self.integrated && !self.user.is_empty() && cfg!(not(feature = "ntlm"))
    }

    /// Builds the login that these settings describe, for the given server.
    ///
    /// # Errors
    /// `Config` when they contradict each other or name no identity.
    pub(super) fn login(self, server: &str) -> Result<Login> {
        let token_keyword = match (self.authentication, &self.token) {
            (Authentication::SqlPassword, None) => return self.without_token(),
            (Authentication::Entra(_), _) => "Authentication=Active Directory ..",
            (_, Some(_)) => "Access Token",
            (Authentication::AccessToken, None) => "Authentication=AccessToken",
        };
        let excluded = |other| Err(fault(&format!("'{other}' and '{token_keyword}' exclude each other")));
        match self.authentication {
            _ if self.integrated => excluded("Integrated Security"),
            Authentication::Entra(_) if self.token.is_some() => excluded("Access Token"),
            Authentication::Entra(method) => {
                Ok(Login::Token(Some(TokenSource::of_identity(self.identity(method)?, server)?)))
            }
            _ if !self.user.is_empty() => excluded("User ID"),
            _ => Ok(Login::Token(self.token)),
        }
    }

    fn without_token(self) -> Result<Login> {
        let Self { user, password, integrated, .. } = self;
        match (integrated, !user.is_empty()) {
            #[cfg(feature = "ntlm")]
            (true, true) => Ok(Login::Windows { user, password }),
            (true, _) => Ok(Login::Integrated),
            (false, true) => Ok(Login::Sql { user, password }),
            (false, false) => Err(fault(
                "'User ID' is missing (or 'Integrated Security=true', or 'Authentication=Active Directory \
                 Default')",
            )),
        }
    }

    fn identity(self, method: EntraMethod) -> Result<Identity> {
        let client_id = Some(self.user).filter(|user| !user.is_empty());
        let has_secret = !self.password.expose().is_empty();
        match method {
            EntraMethod::ServicePrincipal if client_id.is_none() || !has_secret => Err(fault(
                "a service principal needs its client id in 'User ID' and its client secret in 'Password'",
            )),
            _ if has_secret && method != EntraMethod::ServicePrincipal => Err(fault(
                "this 'Authentication' takes no 'Password'; remove it, or write 'Active Directory Service \
                 Principal'",
            )),
            _ => Ok(Identity { method, client_id, secret: self.password }),
        }
    }
}

fn fault(text: &str) -> Error {
    Error::config(format!("connection string: {text}"))
}
