//! Who logs in: a SQL login, a Windows account, or the bearer of an access token.
//!
//! Secrets never print. Nothing here asks for a token; `session` does, for each connection.

use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;

use crate::client::error::{Error, Result};

/// A password. It does not print.
#[derive(Clone, Default, PartialEq, Eq)]
pub(crate) struct Secret(String);

impl Secret {
    pub(crate) fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    pub(crate) fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("***")
    }
}

/// Gives access tokens of Microsoft Entra ID (Azure Active Directory) for the resource
/// `https://database.windows.net/`.
///
/// It is asked once for each new connection, within the connect timeout, so it should keep a token until
/// shortly before that expires. An error of any kind ends that attempt to connect. The first connection
/// reports it; later the pool, receivers and workers try again.
///
/// # Cancellation
/// The future is dropped when the connect timeout passes or the connecting call is given up.
///
/// ```
/// use ssbroker::client::{BrokerOptions, Result, TokenProvider};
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
/// # Ok::<(), ssbroker::client::Error>(())
/// ```
pub trait TokenProvider: Send + Sync + 'static {
    /// A token that is valid now.
    fn token(&self) -> impl Future<Output = Result<String>> + Send;
}

/// A provider whose type is forgotten.
#[derive(Clone)]
pub(crate) struct TokenSource(Arc<dyn AnyProvider>);

impl TokenSource {
    pub(super) fn new(provider: impl TokenProvider) -> Self {
        Self(Arc::new(provider))
    }

    pub(crate) async fn token(&self) -> Result<Secret> {
        let token = self.0.token().await.map_err(|error| error.during("asking for an access token"))?;
        Ok(Secret(token))
    }
}

impl fmt::Debug for TokenSource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("token provider")
    }
}

trait AnyProvider: Send + Sync {
    fn token(&self) -> Pin<Box<dyn Future<Output = Result<String>> + Send + '_>>;
}

impl<P: TokenProvider> AnyProvider for P {
    fn token(&self) -> Pin<Box<dyn Future<Output = Result<String>> + Send + '_>> {
        Box::pin(TokenProvider::token(self))
    }
}

/// How a connection logs in.
#[derive(Clone, Debug)]
pub(crate) enum Login {
    /// A SQL login.
    Sql { user: String, password: Secret },
    /// A Windows account by NTLM.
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
}

/// The parts of a connection string that say who logs in.
#[derive(Debug, Default)]
pub(super) struct LoginWords {
    pub(super) user: String,
    pub(super) password: Secret,
    pub(super) integrated: bool,
    pub(super) token: bool,
}

impl LoginWords {
    /// Whether a user is named that does not count, as in ADO.NET: the ticket says who logs in.
    pub(super) fn has_idle_user(&self) -> bool {
        self.integrated && !self.token && !self.user.is_empty() && cfg!(not(feature = "ntlm"))
    }

    /// The login they mean.
    ///
    /// # Errors
    /// `Config` when they contradict each other or name nobody.
    pub(super) fn login(self) -> Result<Login> {
        let Self { user, password, integrated, token } = self;
        let named = !user.is_empty();
        match (integrated, token) {
            (true, true) => {
                Err(fault("'Integrated Security' and 'Authentication=AccessToken' exclude each other"))
            }
            (false, true) if named => {
                Err(fault("'User ID' and 'Authentication=AccessToken' exclude each other"))
            }
            (false, true) => Ok(Login::Token(None)),
            #[cfg(feature = "ntlm")]
            (true, false) if named => Ok(Login::Windows { user, password }),
            (true, false) => Ok(Login::Integrated),
            (false, false) if named => Ok(Login::Sql { user, password }),
            (false, false) => Err(fault(
                "'User ID' is missing (or 'Integrated Security=true', or 'Authentication=AccessToken')",
            )),
        }
    }
}

fn fault(text: &str) -> Error {
    Error::config(format!("connection string: {text}"))
}
