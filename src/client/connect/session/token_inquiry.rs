//! Logs in with an access token whose tenant the server names during the login, which the driver cannot do.
//!
//! This module is independent of sessions and of where a token comes from.

use tiberius::{AuthMethod, Config};

use super::super::options::TokenSource;
use super::handshake::packets::{ACCESS_TOKEN, read_message};
use super::handshake::{self, Target, broken, federated, send};
use super::stream::Stream;
use crate::client::connect::transport::Socket;
use crate::client::error::{Error, Result};

/// Logs in over the socket. The stream replays the server's final login response to the driver.
pub(super) async fn log_in(
    target: &Target<'_>,
    mut config: Config,
    socket: Socket,
    source: &TokenSource,
    workflow: u8,
) -> Result<Stream> {
    // Makes the driver write the PRELOGIN and LOGIN7 of a token login.
    config.authentication(AuthMethod::aad_token(""));
    let amend = |login, greeting: &[u8]| federated::with_inquiry(login, workflow, greeting);
    let mut carrier = handshake::send_login(target, config, socket, amend).await?;
    let (_, mut answer) = read_message(&mut carrier).await.map_err(broken)?;
    if let Some(authority) = federated::named_authority(&answer) {
        let token = source.token(Some(&authority), target.options.connect_timeout).await;
        let token = token.map_err(Error::connecting_may_succeed_later)?;
        send(&mut carrier, ACCESS_TOKEN, &federated::token_message(token.expose())).await?;
        (_, answer) = read_message(&mut carrier).await.map_err(broken)?;
    }
    Ok(handshake::decided(carrier, &answer))
}
