//! Carries a TLS handshake inside PRELOGIN packets, and then passes bytes through unchanged (MS-TDS 3.2.5.2).

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::packets::{PRELOGIN, packets};

const HEADER: usize = 8;

/// A stream under TLS.
#[derive(Debug)]
pub(in super::super) struct Tunnel<S> {
    stream: S,
    /// Whether the handshake is still in progress. Its bytes travel in packets.
    in_packets: bool,
    /// The header being read, and how much of it is there.
    header: [u8; HEADER],
    header_length: usize,
    /// Bytes left of the packet whose header was read.
    left: usize,
    /// Handshake bytes that are not in a packet yet. `outgoing` holds the packets that are being written.
    collected: Vec<u8>,
    outgoing: BytesMut,
}

impl<S> Tunnel<S> {
    /// Wraps a stream. `in_packets` is true for TDS 7, which sends the handshake in packets, and false for TDS 8.
    pub(in super::super) fn new(stream: S, in_packets: bool) -> Self {
        Self {
            stream,
            in_packets,
            header: [0; HEADER],
            header_length: 0,
            left: 0,
            collected: Vec::new(),
            outgoing: BytesMut::new(),
        }
    }

    /// Ends the handshake. From now on, bytes pass through unchanged.
    pub(in super::super) fn handshake_done(&mut self) {
        self.in_packets = false;
    }
}

impl<S: AsyncRead + Unpin> Tunnel<S> {
    /// Reads the header of the next packet. `false` means the end of the stream.
    fn poll_header(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<bool>> {
        while self.header_length < HEADER {
            let mut part = ReadBuf::new(&mut self.header[self.header_length..]);
            ready!(Pin::new(&mut self.stream).poll_read(cx, &mut part))?;
            match part.filled().len() {
                0 => return Poll::Ready(Ok(false)),
                read => self.header_length += read,
            }
        }
        self.header_length = 0;
        let length = usize::from(u16::from_be_bytes([self.header[2], self.header[3]]));
        if self.header[0] != PRELOGIN || length < HEADER {
            let text = "the server does not answer the TLS handshake as SQL Server does";
            return Poll::Ready(Err(io::Error::new(io::ErrorKind::InvalidData, text)));
        }
        self.left = length - HEADER;
        Poll::Ready(Ok(true))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Tunnel<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        target: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if !this.in_packets {
            return Pin::new(&mut this.stream).poll_read(cx, target);
        }
        while this.left == 0 {
            if !ready!(this.poll_header(cx))? {
                return Poll::Ready(Ok(()));
            }
        }
        let room = this.left.min(target.remaining());
        let mut part = ReadBuf::new(target.initialize_unfilled_to(room));
        ready!(Pin::new(&mut this.stream).poll_read(cx, &mut part))?;
        let read = part.filled().len();
        target.advance(read);
        this.left -= read;
        Poll::Ready(Ok(()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Tunnel<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        if !this.in_packets {
            return Pin::new(&mut this.stream).poll_write(cx, bytes);
        }
        // Collect the bytes. A flush sends them as one message.
        this.collected.extend_from_slice(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        if !this.collected.is_empty() {
            packets(PRELOGIN, &this.collected)
                .iter()
                .for_each(|packet| this.outgoing.extend_from_slice(packet));
            this.collected.clear();
        }
        while !this.outgoing.is_empty() {
            match ready!(Pin::new(&mut this.stream).poll_write(cx, &this.outgoing))? {
                0 => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
                written => this.outgoing.advance(written),
            }
        }
        Pin::new(&mut this.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.as_mut().poll_flush(cx))?;
        Pin::new(&mut self.get_mut().stream).poll_shutdown(cx)
    }
}
