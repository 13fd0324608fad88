//! Logs in as a Windows account with a Kerberos ticket, which the driver does not support.
//!
//! `ssbroker-kerberos` loads the system's library and gets the ticket.

mod errors;

use ssbroker_kerberos::{Failure, Initiator, ServiceName};
use tiberius::Config;
use tokio::sync::oneshot;

use super::handshake::packets::{TOKEN, read_message};
use super::handshake::{self, Target, broken, messages, send};
use super::stream::{Carrier, Stream};
use crate::client::connect::transport::Socket;
use crate::client::error::{Error, ErrorKind, Result};

pub(super) use errors::refused_by_server;

/// How many more tokens a server may ask for after the first. Kerberos itself needs none, and its negotiation needs one
/// or two.
const FURTHER_TOKENS: usize = 4;

/// Logs in over the socket. The stream replays the server's final login response to the driver.
pub(super) async fn log_in(target: &Target<'_>, config: Config, socket: Socket) -> Result<Stream> {
    let (client, token) = ticket(target).await?;
    let with_token = |login, _: &[u8]| messages::with_token(login, &token);
    let mut carrier = handshake::send_login(target, config, socket, with_token).await?;
    let decision = negotiate(&mut carrier, client).await?;
    Ok(handshake::decided(carrier, &decision))
}

/// Gets the token for the server. The Kerberos library may keep waiting for the network after the caller has timed out.
async fn ticket(target: &Target<'_>) -> Result<(Initiator, Vec<u8>)> {
    let service = match &target.options.server_spn {
        Some(written) => ServiceName::exactly(written),
        None => ServiceName::of_host("MSSQLSvc", target.host, target.port),
    };
    // Use a little less than the connect timeout, so that the error names the cause and not only the timeout.
    let limit = target.options.connect_timeout.mul_f32(0.9);
    let asking = in_background(move || Initiator::begin(&service));
    match tokio::time::timeout(limit, asking).await {
        Ok(begun) => begun?.map_err(errors::no_ticket_for_the_server),
        Err(_elapsed) => Err(errors::silent_domain()),
    }
}

/// Runs `work` on a thread of its own. With a blocking task, a runtime that shuts down would have to wait for as long
/// as the library waits for the network.
async fn in_background<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Failure> + Send + 'static,
) -> Result<Result<T, Failure>> {
    let (sender, receiver) = oneshot::channel();
    let working = move || {
        // The caller may have stopped waiting.
        let _ = sender.send(work());
    };
    std::thread::Builder::new().name("kerberos".to_owned()).spawn(working).map_err(|error| {
        Error::new(ErrorKind::Connect, "no thread can be started for the login").with_cause(error)
    })?;
    receiver.await.map_err(|_| Error::new(ErrorKind::Connect, "Kerberos' library has failed"))
}

/// Reads the server's responses until the login is decided, and returns the last one. Checks the token with which the
/// server proves its identity. As with other clients, a server that sends none is not rejected.
async fn negotiate(carrier: &mut Carrier, mut client: Initiator) -> Result<Vec<u8>> {
    for _ in 0..FURTHER_TOKENS {
        let (_, message) = read_message(carrier).await.map_err(broken)?;
        let answer = messages::answer(&message);
        let mut next = Vec::new();
        if let Some(token) = answer.token.map(<[u8]>::to_vec)
            && !client.is_complete()
        {
            let went_on = in_background(move || client.go_on(&token).map(|next| (client, next))).await?;
            (client, next) = went_on.map_err(errors::not_the_server)?;
        }
        if answer.is_final {
            return Ok(message);
        }
        send(carrier, TOKEN, &next).await?;
    }
    Err(Error::new(ErrorKind::Protocol, "the server keeps asking for another token"))
}
