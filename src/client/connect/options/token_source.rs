//! Where the access token of a connection comes from: the caller's provider, the connection string, a file, or
//! Microsoft Entra ID.

use std::fmt;
use std::fs::File;
use std::future::Future;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

#[cfg(feature = "entra")]
use super::super::entra::EntraLogin;
use super::authentication::Identity;
use super::login::{Secret, TokenProvider};
use crate::client::error::{Error, ErrorKind, Result};

/// The longest token in characters. Real ones have a few thousand, and a login message has room for twice this.
const LONGEST_TOKEN: usize = 32 * 1024;
/// Room for the longest token in UTF-16, and for white space around it.
const LARGEST_FILE: u64 = 128 * 1024;

/// The source of a connection's access token.
#[derive(Clone, Debug)]
pub(crate) enum TokenSource {
    Provider(Arc<dyn AnyProvider>),
    Fixed(Secret),
    /// Read for each new connection.
    File(PathBuf),
    #[cfg(feature = "entra")]
    Entra(Arc<EntraLogin>),
}

impl TokenSource {
    /// The source that the value of `Access Token` names.
    pub(super) fn of_keyword(value: &str) -> Result<Self> {
        let invalid = |problem| {
            Error::config(format!(
                "connection string: the value of 'Access Token' is not valid ({problem}); expected ${{file:PATH}} \
                 or a token"
            ))
        };
        match value.strip_prefix("${file:").and_then(|rest| rest.strip_suffix('}')) {
            Some(path) if !path.is_empty() => Ok(Self::File(path.into())),
            _ if value.starts_with("${") => Err(invalid("the reference is not understood")),
            _ => check_token(value).map(Self::Fixed).map_err(invalid),
        }
    }

    #[cfg(feature = "entra")]
    pub(super) fn of_identity(identity: Identity, server: &str) -> Result<Self> {
        Ok(Self::Entra(EntraLogin::shared(identity, server)))
    }

    #[cfg(not(feature = "entra"))]
    pub(super) fn of_identity(_identity: Identity, _server: &str) -> Result<Self> {
        Err(Error::config(
            "connection string: 'Authentication=Active Directory ..' needs the Cargo feature `entra` of \
             ssbroker; enable it, or write 'Access Token=${file:PATH}'",
        ))
    }

    /// The workflow to announce if the server has to name its tenant first (MS-TDS 2.2.6.4), with the values
    /// that SqlClient sends.
    pub(crate) fn inquiry(&self) -> Result<Option<u8>> {
        match self {
            #[cfg(feature = "entra")]
            Self::Entra(login) if login.needs_tenant()? => {
                Ok(Some(if login.method() == super::authentication::EntraMethod::ServicePrincipal {
                    1
                } else {
                    3
                }))
            }
            _ => Ok(None),
        }
    }

    /// A token for a new connection. `named_authority` is the server's answer to an inquiry.
    #[cfg_attr(not(feature = "entra"), allow(unused_variables, reason = "only Entra ID needs them"))]
    pub(crate) async fn token(
        &self,
        named_authority: Option<&str>,
        connect_timeout: Duration,
    ) -> Result<Secret> {
        match self {
            Self::Provider(provider) => provider
                .token()
                .await
                .map(Secret::new)
                .map_err(|error| error.during("requesting an access token")),
            Self::Fixed(token) => Ok(token.clone()),
            Self::File(path) => read_token(path).await,
            // Use less than the whole connect timeout, so that the error can name the cause and the login still has
            // time.
            #[cfg(feature = "entra")]
            Self::Entra(login) => login.token(named_authority, connect_timeout / 5 * 4).await,
        }
    }

    /// Notes that the server has rejected the token of a login that began at `began`.
    #[cfg_attr(not(feature = "entra"), allow(unused_variables, reason = "only Entra ID keeps tokens"))]
    pub(crate) fn discard_token(&self, began: SystemTime) {
        #[cfg(feature = "entra")]
        if let Self::Entra(login) = self {
            login.discard_token(began);
        }
    }

    /// The environment variables that hold the credentials, with their values.
    pub(crate) fn secret_variables(&self) -> Vec<(&'static str, &str)> {
        match self {
            #[cfg(feature = "entra")]
            Self::Entra(login) => login.secret_variables(),
            _ => Vec::new(),
        }
    }
}

/// Returns the token without the white space around it, or says why the text is not a token.
pub(crate) fn check_token(text: &str) -> Result<Secret, &'static str> {
    match text.trim() {
        "" => Err("the token is empty"),
        token if token.len() > LONGEST_TOKEN => Err("the token is longer than 32 KiB"),
        token if token.bytes().all(|byte| byte.is_ascii_graphic()) => Ok(Secret::new(token)),
        _ => Err("a token is one line of ASCII without spaces"),
    }
}

/// The error can be retried, because another program may be replacing the file.
async fn read_token(path: &Path) -> Result<Secret> {
    let owned = path.to_owned();
    let reading = tokio::task::spawn_blocking(move || read_file(&owned));
    reading.await.unwrap_or_else(|stopped| Err(stopped.into())).map_err(|error| {
        Error::new(
            ErrorKind::Connect,
            format!("cannot read the access token from {}: {error}", path.display()),
        )
    })
}

fn read_file(path: &Path) -> io::Result<Secret> {
    // Opening a pipe would wait for a writer.
    if !std::fs::metadata(path)?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    let mut bytes = Vec::new();
    File::open(path)?.take(LARGEST_FILE).read_to_end(&mut bytes)?;
    // Follows a byte order mark: Windows PowerShell writes UTF-16.
    let (text, ..) = encoding_rs::UTF_8.decode(&bytes);
    check_token(&text).map_err(io::Error::other)
}

/// A type-erased `TokenProvider`.
pub(crate) trait AnyProvider: Send + Sync {
    fn token(&self) -> Pin<Box<dyn Future<Output = Result<String>> + Send + '_>>;
}

impl<P: TokenProvider> AnyProvider for P {
    fn token(&self) -> Pin<Box<dyn Future<Output = Result<String>> + Send + '_>> {
        Box::pin(TokenProvider::token(self))
    }
}

impl fmt::Debug for dyn AnyProvider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("token provider")
    }
}
