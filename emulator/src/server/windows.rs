//! The login of a Windows account: the Kerberos ticket that came with LOGIN7 is checked with the server's
//! keytab.
//!
//! This module does not check the account's permissions.

use bytes::Bytes;
use ssbroker_kerberos::{Acceptor, Cause, Failure, Keytab};
use tokio::io::{AsyncRead, AsyncWrite};

use super::phase::Phase;
use crate::error::SqlError;
use crate::tds::buffer::OutputBuffer;
use crate::tds::packet::{MessageReader, MessageWriter, PacketType, ReadError};
use crate::tds::token::write_authentication;

/// The most tokens accepted after the first. Kerberos needs none, and its negotiation needs one or two.
const FURTHER_TOKENS: usize = 4;

/// An account whose ticket is valid.
pub(super) struct Account {
    /// Its principal, `user@REALM`.
    pub(super) name: String,
    /// The server's own token, which proves to the client that this is the server it asked for.
    pub(super) answer: Vec<u8>,
}

/// Checks a client's token. The caller must send the inner error to the client.
pub(super) async fn check<S>(
    stream: &mut S,
    keytab: Option<Keytab>,
    token: Bytes,
) -> Result<Result<Account, SqlError>, ReadError>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    let opening = move || {
        let keytab = keytab.map_or_else(|| Keytab::open(None), Ok)?;
        keytab.accept(&token)
    };
    let mut step = in_background(opening).await;
    for _ in 0..=FURTHER_TOKENS {
        let (mut acceptor, answer) = match step {
            Ok(step) => step,
            Err(error) => return Ok(Err(error)),
        };
        if let Some(name) = acceptor.client_name() {
            return Ok(Ok(Account { name: name.to_owned(), answer }));
        }
        ask_on(stream, &answer).await?;
        let next = MessageReader::new(&mut *stream).read(Phase::Token.max_message()).await?;
        let Some(next) = next else { return Ok(Err(refusal("the client left"))) };
        Phase::Token.check(next.kind)?;
        step = in_background(move || {
            let answer = acceptor.go_on(&next.payload)?;
            Ok((acceptor, answer))
        })
        .await;
    }
    Ok(Err(refusal("the client and the server do not come to an end")))
}

/// A response that contains only a token asks the client for another token.
async fn ask_on<S: AsyncWrite + Unpin>(stream: &mut S, token: &[u8]) -> std::io::Result<()> {
    let mut bytes = OutputBuffer::default();
    write_authentication(bytes.tail(), token);
    MessageWriter::new(stream).write_end(PacketType::TabularResult, &mut bytes).await
}

/// The library reads files, and keeps a record of the tickets it has seen.
async fn in_background(
    work: impl FnOnce() -> Result<(Acceptor, Vec<u8>), Failure> + Send + 'static,
) -> Result<(Acceptor, Vec<u8>), SqlError> {
    match tokio::task::spawn_blocking(work).await {
        Ok(done) => done.map_err(|failure| refusal(reason(&failure))),
        Err(_stopped) => Err(refusal("the server is stopping")),
    }
}

/// The emulator runs on its user's own machine, so it gives more detail than a server would.
fn reason(failure: &Failure) -> String {
    let hint = match failure.cause() {
        Cause::NoServiceKey => {
            "; the keytab must hold the key of MSSQLSvc/host:port as the client asks for it ('klist -k \
             FILE'), and is named by the option --keytab or the variable KRB5_KTNAME"
        }
        Cause::ClockSkew => "; set both clocks by NTP",
        Cause::LibraryMissing => "; install the package libgssapi-krb5-2 (Debian) or krb5-libs (Red Hat)",
        _ => "",
    };
    format!("{}{hint}", failure.words())
}

/// 18452: the login comes from a domain that the server does not trust.
pub(super) fn refusal(reason: impl std::fmt::Display) -> SqlError {
    SqlError::with_severity(18452, 14, format!("login failed: the Kerberos ticket is not accepted: {reason}"))
}
