//! Exchanges PRELOGIN and negotiates TLS before the driver starts, so that TLS is below the driver.  Every kind of
//! login therefore checks certificates by the same rules, and `direct` can share the connection.
//!
//! ```text
//! driver  --- what it would say --->  rehearsal: its PRELOGIN and LOGIN7, kept
//! here    --- PRELOGIN, TLS --->  server
//! driver  <--- the answer to PRELOGIN, read out by `stream` ---  here
//! driver  --- LOGIN7 --->  server
//! ```
//!
//! The driver cannot log in with a Kerberos ticket, so that LOGIN7 is sent from here too.

pub(super) mod federated;
mod first_packet;
pub(super) mod messages;
pub(super) mod packets;
mod tls;
mod trust;
mod tunnel;

use std::io;
use std::sync::LazyLock;

use futures_util::future::BoxFuture;
use tiberius::{Client, Config};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio_util::compat::{Compat, TokioAsyncWriteCompatExt};
use tracing::Dispatch;
use tracing::instrument::WithSubscriber;
use tracing::subscriber::NoSubscriber;

use super::super::options::{BrokerOptions, Encryption};
use super::Driver;
use super::stream::{Carrier, Stream};
use crate::client::connect::transport::Socket;
use crate::client::error::{Error, ErrorKind, Result};
use messages::{Encryption as OnTheWire, PRELOGIN_WITHOUT_ENCRYPTION};
use packets::{ANSWER, LOGIN, LONGEST_MESSAGE, PRELOGIN, packets, read_message};

pub(super) use first_packet::FirstPacketTls;
pub(super) use tunnel::Tunnel;

/// The buffer size for everything that the driver writes before it waits for the login response.
const REHEARSAL: usize = 256 * 1024;

/// The server to log in to, and the encryption settings for the connection.
pub(super) struct Target<'a> {
    pub(super) options: &'a BrokerOptions,
    pub(super) host: &'a str,
    /// `None` for a pipe.
    pub(super) port: Option<u16>,
    pub(super) encryption: Encryption,
    pub(super) trusts_anybody: bool,
}

/// Exchanges PRELOGIN and sets up TLS. The returned stream replays the server's PRELOGIN response to the driver.
pub(super) async fn prepare(target: &Target<'_>, config: Config, socket: Socket) -> Result<Stream> {
    let (prelogin, _) = rehearse(config).await.map_err(broken)?;
    let (carrier, greeting) = Box::pin(greet(target, socket, prelogin)).await?;
    let stream = Stream::new(carrier);
    stream.replay(packets(ANSWER, &messages::greeting_for_driver(&greeting)));
    Ok(stream)
}

/// Exchanges PRELOGIN, sets up TLS and sends the driver's LOGIN7. `amend` gets that message and the server's PRELOGIN
/// response, and may change the message.
pub(super) async fn send_login(
    target: &Target<'_>,
    config: Config,
    socket: Socket,
    amend: impl FnOnce(Vec<u8>, &[u8]) -> Result<Vec<u8>>,
) -> Result<Carrier> {
    let (prelogin, login) = rehearse(config).await.map_err(broken)?;
    let (mut carrier, greeting) = Box::pin(greet(target, socket, prelogin)).await?;
    send(&mut carrier, LOGIN, &amend(login, &greeting)?).await?;
    Ok(carrier)
}

/// Builds a stream that replays the server's final login response to the driver.
pub(super) fn decided(carrier: Carrier, decision: &[u8]) -> Stream {
    let stream = Stream::new(carrier);
    stream.replay([packets(ANSWER, &PRELOGIN_WITHOUT_ENCRYPTION), packets(ANSWER, decision)].concat());
    stream
}

/// Discards the driver's log of a login. Logins share it, because each new `Dispatch` makes `tracing` visit every log
/// statement of the process.
static SILENT: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(NoSubscriber::default()));

/// Runs the driver's login on a prepared stream. An error is the server's rejection or redirect.
pub(super) async fn hand_over(stream: Stream, config: Config) -> tiberius::Result<Driver> {
    // Without a limit, the driver would buffer an endless response in memory.
    stream.allow(Some(LONGEST_MESSAGE));
    let driver = driver_login(config, stream.clone()).await;
    stream.allow(None);
    driver
}

/// The driver's login, without its log.
///
/// This future is large, and an unoptimised build would keep several copies of it in the frame of each caller. Those
/// would fill most of the 1 MiB of stack that Windows gives the main thread.
fn driver_login<S>(config: Config, stream: S) -> BoxFuture<'static, tiberius::Result<Client<Compat<S>>>>
where
    S: AsyncRead + AsyncWrite + Unpin + Send + 'static,
{
    Box::pin(Client::connect(config, stream.compat_write()).with_subscriber(SILENT.clone()))
}

/// Captures the driver's PRELOGIN and LOGIN7 messages by running its login against an in-memory stream.
async fn rehearse(config: Config) -> io::Result<(Vec<u8>, Vec<u8>)> {
    let (driver, mut server) = tokio::io::duplex(REHEARSAL);
    server.write_all(&packets(ANSWER, &PRELOGIN_WITHOUT_ENCRYPTION).concat()).await?;
    server.shutdown().await?;
    // It fails, since its login gets no response. The error matters only if it has not written the login.
    let failure = driver_login(config, driver).await.err();
    let (_, prelogin) = read_message(&mut server).await?;
    let (_, login) = read_message(&mut server).await.map_err(|end| failure.map_or(end, io::Error::other))?;
    Ok((prelogin, login))
}

/// Agrees on encryption, and does the TLS handshake. The second value is the server's answer to PRELOGIN.
async fn greet(target: &Target<'_>, socket: Socket, prelogin: Vec<u8>) -> Result<(Carrier, Vec<u8>)> {
    let wanted = target.encryption;
    let wish = tls::Wish {
        host: target.options.host_name_in_certificate.as_deref().unwrap_or(target.host),
        trusts_anybody: target.trusts_anybody,
        is_host_explicit: target.options.host_name_in_certificate.is_some(),
        file: target.options.certificate_authority.as_deref(),
        is_strict: wanted == Encryption::Strict,
    };
    let mut carrier = match wanted {
        Encryption::Strict => Carrier::Tls(Box::new(tls::encrypt(socket, &wish).await?)),
        _ => Carrier::Plain(socket),
    };

    let asked = match wanted {
        Encryption::Never => OnTheWire::NotSupported,
        Encryption::LoginOnly => OnTheWire::Off,
        Encryption::Required => OnTheWire::On,
        Encryption::Strict => OnTheWire::Required,
    };
    send(&mut carrier, PRELOGIN, &messages::asking_for(prelogin, asked)).await?;
    let (_, answer) = read_message(&mut carrier).await.map_err(|error| unanswered(error, wanted))?;
    let answered = messages::encryption_in(&answer)?;

    let carrier = match carrier {
        Carrier::Plain(socket) if is_encrypted(asked, answered)? => {
            let tls = tls::encrypt(socket, &wish).await?;
            match answered {
                OnTheWire::Off => Carrier::LoginOnly(Box::new(FirstPacketTls::new(tls))),
                _ => Carrier::Tls(Box::new(tls)),
            }
        }
        carrier => carrier,
    };
    Ok((carrier, answer))
}

/// Whether a TLS handshake follows, given the encryption options of the client and the server.
fn is_encrypted(asked: OnTheWire, answered: OnTheWire) -> Result<bool> {
    match (asked, answered) {
        (OnTheWire::NotSupported, OnTheWire::On | OnTheWire::Required) => {
            Err(Error::new(ErrorKind::Tls, "the server requires encryption: write 'Encrypt=true'"))
        }
        (OnTheWire::NotSupported, _) | (OnTheWire::Off, OnTheWire::NotSupported) => Ok(false),
        (OnTheWire::On, OnTheWire::Off | OnTheWire::NotSupported) => {
            Err(Error::new(ErrorKind::Tls, "the server offers no encryption, and 'Encrypt=true' requires it"))
        }
        _ => Ok(true),
    }
}

/// Sends a message of the login.
pub(super) async fn send(stream: &mut (impl AsyncWrite + Unpin), kind: u8, message: &[u8]) -> Result<()> {
    let sending = async {
        for packet in packets(kind, message) {
            stream.write_all(&packet).await?;
        }
        stream.flush().await
    };
    sending.await.map_err(broken)
}

/// The error of a socket before the answer to PRELOGIN. A server that forces strict encryption expects TLS first, and
/// closes the connection at this point.
fn unanswered(error: io::Error, wanted: Encryption) -> Error {
    use io::ErrorKind::{ConnectionAborted, ConnectionReset, UnexpectedEof};

    let is_closed = matches!(error.kind(), UnexpectedEof | ConnectionReset | ConnectionAborted);
    if wanted == Encryption::Strict || !is_closed {
        return broken(error);
    }
    let setting = "it may force strict encryption (SQL Server 2022 and later), which needs 'Encrypt=strict'";
    broken(error).suspecting(setting.to_owned())
}

/// The error of a socket during the login.
pub(super) fn broken(error: io::Error) -> Error {
    Error::new(ErrorKind::Connect, "the connection broke during the login").with_cause(error)
}
