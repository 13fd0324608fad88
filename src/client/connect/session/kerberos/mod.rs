//! Logs in as a Windows account with a Kerberos ticket, which the driver does not support.
//!
//! `ssbroker-kerberos` loads the system's library and gets the ticket. On Windows it uses SSPI, which can fall back
//! to NTLM. The exchange with the server is the same.

mod errors;

use ssbroker_kerberos::{Failure, Initiator, ServiceName};
use tiberius::Config;
use tokio::sync::oneshot;

use super::handshake::packets::{TOKEN, read_message};
use super::handshake::{self, Target, broken, messages, send};
use super::platform;
use super::stream::{Carrier, Stream};
use crate::client::connect::transport::Socket;
use crate::client::error::{Error, ErrorKind, Result};

pub(super) use errors::refused_by_server;

/// The most responses in one login. Kerberos needs one or two, and a negotiation that ends in NTLM up to four.
const MAX_RESPONSES: usize = 8;

/// Logs in over the socket. The stream replays the server's final login response to the driver.
pub(super) async fn log_in(target: &Target<'_>, config: Config, socket: Socket) -> Result<Stream> {
    let (client, token) = ticket(target).await?;
    let with_token = |login, _: &[u8]| messages::with_token(login, &token);
    let mut carrier = handshake::send_login(target, config, socket, with_token).await?;
    let decision = negotiate(&mut carrier, client, next_token).await?;
    Ok(handshake::decided(carrier, &decision))
}

/// Gets the token for the server. The Kerberos library may keep waiting for the network after the caller has timed out.
async fn ticket(target: &Target<'_>) -> Result<(Initiator, Vec<u8>)> {
    let service = match (&target.options.server_spn, target.port) {
        (Some(written), _) => ServiceName::exactly(written),
        (None, Some(port)) => ServiceName::of_host("MSSQLSvc", target.host, port),
        (None, None) => ServiceName::of_instance("MSSQLSvc", target.host, target.options.instance()),
    };
    let service = if platform::is_this_machine(target.host) { service.on_this_machine() } else { service };
    let login = target.options.login.clone();

    // Use a little less than the connect timeout, so that the error names the cause and not only the timeout.
    let limit = target.options.connect_timeout.mul_f32(0.9);
    let asking = in_background(move || platform::begin_login(&service, &login));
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
async fn negotiate<C: Send + 'static>(
    carrier: &mut Carrier,
    mut client: C,
    step: fn(&mut C, &[u8]) -> Result<Vec<u8>, Failure>,
) -> Result<Vec<u8>> {
    for _ in 0..MAX_RESPONSES {
        let (_, message) = read_message(carrier).await.map_err(broken)?;
        let answer = messages::answer(&message);
        let mut next = Vec::new();
        if let Some(token) = answer.token.map(<[u8]>::to_vec) {
            let went_on = in_background(move || step(&mut client, &token).map(|next| (client, next))).await?;
            (client, next) = went_on.map_err(errors::not_the_server)?;
        }
        if answer.is_final {
            return Ok(message);
        }
        // After the server's last token, its decision follows unasked. It would take an empty token for a request.
        if !next.is_empty() {
            send(carrier, TOKEN, &next).await?;
        }
    }
    Err(Error::new(ErrorKind::Protocol, "the server keeps asking for another token"))
}

fn next_token(client: &mut Initiator, token: &[u8]) -> Result<Vec<u8>, Failure> {
    if client.is_complete() { Ok(Vec::new()) } else { client.go_on(token) }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    use super::super::handshake::packets::{ANSWER, packets};
    use super::*;

    /// As with NTLM: a challenge, a last token that needs no answer, and the decision in a message of its own.
    #[tokio::test]
    async fn a_challenge_is_answered_and_no_empty_token_is_sent() {
        let (ours, mut server) = tokio::io::duplex(1024);
        let decision = [0xad, 1, 0, 0];
        for message in [[0xed, 1, 0, 1], [0xed, 1, 0, 2], decision] {
            server.write_all(&packets(ANSWER, &message).concat()).await.unwrap();
        }

        let mut carrier = Carrier::Plain(Box::new(ours));
        let outcome =
            negotiate(&mut carrier, (), |_, token| Ok(if token[0] == 1 { vec![7] } else { Vec::new() }));
        assert_eq!(outcome.await.unwrap(), decision);

        drop(carrier);
        let mut sent = Vec::new();
        server.read_to_end(&mut sent).await.unwrap();
        assert_eq!(sent, packets(TOKEN, &[7]).concat());
    }
}
