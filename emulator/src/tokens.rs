//! The access tokens that the emulator accepts in place of tokens from Microsoft Entra ID.
//!
//! A token is an opaque string that represents a login until it expires. No signature is checked, so a token that was
//! not registered here is rejected. Tokens are never printed.

use std::collections::HashMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rand::RngExt;

use crate::clock::Clock;
use crate::error::SqlError;
use crate::value::Timestamp;

/// Length of an issued token. Real tokens have between one and two thousand characters.
const TOKEN_LENGTH: usize = 1200;
/// How long an expired token is remembered, so that the error can say that it has expired.
const REMEMBERED: Duration = Duration::from_secs(3600);

/// The access tokens that an [`Emulator`](crate::Emulator) accepts. Clones share the same tokens.
///
/// A token is checked at login only: an open session outlives its token.
///
/// ```
/// # #[tokio::main] async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let emulator = ssbroker_emulator::Emulator::start().await?;
/// let token = emulator.access_tokens().issue("sa", std::time::Duration::from_secs(60));
/// emulator.access_tokens().revoke(&token);
/// # Ok(()) }
/// ```
#[derive(Clone)]
pub struct AccessTokens {
    clock: Clock,
    grants: Arc<Mutex<HashMap<String, Grant>>>,
}

struct Grant {
    login: String,
    expires: Timestamp,
}

impl AccessTokens {
    pub(crate) fn new(clock: Clock) -> AccessTokens {
        AccessTokens { clock, grants: Arc::default() }
    }

    /// Returns a new random token that logs in as `login` for `lifetime` on the emulator's clock.
    pub fn issue(&self, login: &str, lifetime: Duration) -> String {
        let mut random = rand::rng();
        let token: String =
            (0..TOKEN_LENGTH).map(|_| char::from(random.sample(rand::distr::Alphanumeric))).collect();
        self.accept(&token, login, lifetime);
        token
    }

    /// Accepts `token` as `login` for `lifetime` on the emulator's clock. The login can be of any kind, and
    /// has to exist only when the token is used.
    pub fn accept(&self, token: &str, login: &str, lifetime: Duration) {
        let now = self.clock.now();
        let mut grants = self.grants();
        grants.retain(|_, grant| now < grant.expires.plus(REMEMBERED));
        grants.insert(token.to_owned(), Grant { login: login.to_owned(), expires: now.plus(lifetime) });
    }

    /// Rejects `token` from now on.
    pub fn revoke(&self, token: &str) {
        self.grants().remove(token);
    }

    /// The name of the login that `token` represents, or error 18456.
    pub(crate) fn login_of(&self, token: &str) -> Result<String, SqlError> {
        match self.grants().get(token) {
            Some(grant) if self.clock.now() < grant.expires => Ok(grant.login.clone()),
            Some(_) => Err(rejection("the token is expired")),
            None => Err(rejection("the emulator does not know this token")),
        }
    }

    fn grants(&self) -> MutexGuard<'_, HashMap<String, Grant>> {
        self.grants.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for AccessTokens {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AccessTokens").finish_non_exhaustive()
    }
}

/// Error 18456 for a token login. SQL Server names the user with the same placeholder.
pub(crate) fn rejection(reason: &str) -> SqlError {
    let message = format!("login failed for user '<token-identified principal>': {reason}");
    SqlError::with_severity(18456, 14, message)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_stands_for_its_login_until_it_expires_or_is_revoked() {
        let (clock, hands) = Clock::manual(Timestamp::from_unix_ticks(0));
        let tokens = AccessTokens::new(clock);
        let minute = Duration::from_secs(60);
        let (short, long) = (tokens.issue("orders", minute), tokens.issue("billing", minute * 2));
        assert_eq!(tokens.login_of(&short).unwrap(), "orders");
        assert!(!format!("{tokens:?}").contains(&short));

        hands.advance(minute);
        assert!(tokens.login_of(&short).unwrap_err().message.ends_with("the token is expired"));
        assert_eq!(tokens.login_of(&long).unwrap(), "billing");

        tokens.revoke(&long);
        assert!(tokens.login_of(&long).unwrap_err().message.contains("does not know"));
    }
}
