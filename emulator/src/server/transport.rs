//! The stream of a connection after PRELOGIN: plain or under TLS.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};
use tokio_rustls::server::TlsStream;

use super::tunnel::Tunnel;
use crate::tds::packet::{HEADER_LEN, PacketHeader, PacketType, ReadError, Status};
use crate::tls::ServerTls;

/// Plain or encrypted.
#[derive(Debug)]
pub(super) enum Transport<S> {
    /// Plain text.
    Plain(S),
    /// TLS.
    Tls(Box<TlsStream<Tunnel<S>>>),
}

impl<S: AsyncRead + AsyncWrite + Unpin> Transport<S> {
    /// Does the TLS handshake as the server.
    pub(super) async fn accept(stream: S, tls: &ServerTls) -> io::Result<Transport<S>> {
        let mut stream = tls.acceptor().accept(Tunnel::new(stream)).await?;
        stream.get_mut().0.handshake_done();
        Ok(Transport::Tls(Box::new(stream)))
    }

    /// Does the TLS handshake for a connection on which only the login's first packet is encrypted (MS-TDS 3.2.5.3).
    /// Returns the transport of the rest of the login, and the bytes of the login that have been read.
    ///
    /// ssbroker 0.5 and tiberius encrypt all packets of the login, so that is accepted too.
    pub(super) async fn accept_for_login(
        stream: S,
        tls: &ServerTls,
    ) -> Result<(Transport<S>, Vec<u8>), ReadError> {
        let mut transport = Transport::accept(stream, tls).await?;
        let mut header = [0; HEADER_LEN];
        transport.read_exact(&mut header).await?;
        let first = PacketHeader::decode(&header)?;

        let mut login = header.to_vec();
        login.resize(first.length.into(), 0);
        transport.read_exact(&mut login[HEADER_LEN..]).await?;

        if first.status.contains(Status::END_OF_MESSAGE) || !transport.take_plain_login_type().await? {
            return Ok((transport, login));
        }
        login.push(PacketType::Login7 as u8);
        Ok((transport.into_plain(), login))
    }

    /// Consumes the next byte below TLS if it begins a plain login packet. No TLS record begins with that byte.
    async fn take_plain_login_type(&mut self) -> io::Result<bool> {
        let Transport::Tls(stream) = self else { return Ok(false) };
        let (tunnel, tls) = stream.get_mut();
        if !tls.wants_read() {
            // The last record held more than one packet.
            return Ok(false);
        }

        let next = tunnel.read_u8().await?;
        if next == PacketType::Login7 as u8 {
            return Ok(true);
        }
        tls.read_tls(&mut [next].as_slice())?;
        Ok(false)
    }

    /// Goes back to plain text, after an encrypted login.
    pub(super) fn into_plain(self) -> Transport<S> {
        match self {
            Transport::Plain(stream) => Transport::Plain(stream),
            Transport::Tls(stream) => Transport::Plain(stream.into_inner().0.into_inner()),
        }
    }

    /// Keeps the current transport after the login.
    pub(super) fn stay(&mut self) {
        if let Transport::Tls(stream) = self {
            stream.get_mut().0.login_done();
        }
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncRead for Transport<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        target: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Transport::Plain(stream) => Pin::new(stream).poll_read(cx, target),
            Transport::Tls(stream) => Pin::new(stream).poll_read(cx, target),
        }
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin> AsyncWrite for Transport<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Transport::Plain(stream) => Pin::new(stream).poll_write(cx, bytes),
            Transport::Tls(stream) => Pin::new(stream).poll_write(cx, bytes),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Transport::Plain(stream) => Pin::new(stream).poll_flush(cx),
            Transport::Tls(stream) => Pin::new(stream).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Transport::Plain(stream) => Pin::new(stream).poll_shutdown(cx),
            Transport::Tls(stream) => Pin::new(stream).poll_shutdown(cx),
        }
    }
}
