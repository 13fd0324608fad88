//! The transport for `Encrypt=false`, which encrypts only the first packet of the login (MS-TDS 3.2.5.3).

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use tokio::io::AsyncWrite;
use tokio_rustls::client::TlsStream;

use super::Tunnel;
use crate::client::connect::transport::Socket;

/// Writes one packet under TLS, and everything after it in plain text.
#[derive(Debug)]
pub(in super::super) struct FirstPacketTls {
    tls: TlsStream<Tunnel<Socket>>,
    /// How many bytes of that packet are still to be written; `None` before its header.
    left: Option<usize>,
}

impl FirstPacketTls {
    pub(super) fn new(tls: TlsStream<Tunnel<Socket>>) -> Self {
        Self { tls, left: None }
    }

    /// The stream below TLS, on which all responses arrive.
    pub(in super::super) fn plain(&mut self) -> Pin<&mut Tunnel<Socket>> {
        Pin::new(self.tls.get_mut().0)
    }
}

impl AsyncWrite for FirstPacketTls {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        let left = match (this.left, bytes) {
            (Some(left), _) => left,
            (None, [_, _, high, low, ..]) => usize::from(u16::from_be_bytes([*high, *low])),
            (None, _) => return Poll::Ready(Err(io::Error::other("the login has no packet header"))),
        };

        if left == 0 {
            // Plain text must not overtake a record that is still buffered.
            if this.tls.get_ref().1.wants_write() {
                ready!(Pin::new(&mut this.tls).poll_flush(cx))?;
            }
            return this.plain().poll_write(cx, bytes);
        }

        let written = ready!(Pin::new(&mut this.tls).poll_write(cx, &bytes[..left.min(bytes.len())]))?;
        this.left = Some(left - written);
        Poll::Ready(Ok(written))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.get_mut().tls).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().plain().poll_shutdown(cx)
    }
}
