//! Connections through a named pipe on Windows, which is the only way to a server whose TCP is disabled.

use std::collections::BTreeMap;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf, BytesMut};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use super::super::options::Protocol;
use super::super::transport::Socket;
use super::platform::{self, is_this_machine};
use crate::client::error::{Error, Result};

/// The pipe by which an address can be reached, if there is one.
pub(super) fn path(protocol: &Protocol, host: &str, instance: Option<&str>) -> Option<String> {
    match (protocol, is_this_machine(host)) {
        (Protocol::Any | Protocol::SharedMemory, true) => {
            Some(format!(r"\\.\pipe\SQLLocal\{}", instance.unwrap_or("MSSQLSERVER")))
        }
        // Any other name for this machine would go through file sharing.
        (Protocol::Pipe(name), true) => Some(format!(r"\\.\pipe\{name}")),
        (Protocol::Pipe(name), false) => Some(format!(r"\\{host}\pipe\{name}")),
        _ => None,
    }
}

/// The protocol for a login that names a Windows account. Through a pipe, the server would ignore that account, and use
/// the one that opened the pipe.
pub(super) fn for_named_account(asked: &Protocol) -> Result<Protocol> {
    if asked.is_pipe() {
        return Err(Error::config(
            "a Windows login with a password needs TCP, because a pipe logs in as the account of this process; \
             remove lpc: or np: from 'Server'",
        ));
    }
    Ok(Protocol::Tcp)
}

/// The protocol of the first login to each host whose address names no protocol, port or instance. Pure.
///
/// Such an address leads to port 1433 or to the default instance's pipe, which can belong to different servers. A
/// process that changed between them would send some of its messages to each.
#[derive(Debug)]
pub(super) struct FirstLogins(BTreeMap<String, Protocol>);

impl FirstLogins {
    pub(super) const fn new() -> Self {
        Self(BTreeMap::new())
    }

    /// The protocol that the next connection to an address has to use.
    pub(super) fn protocol(&self, asked: &Protocol, host: &str, instance: Option<&str>) -> Protocol {
        let first = ambiguous_host(asked, host, instance).and_then(|host| self.0.get(&host));
        first.unwrap_or(asked).clone()
    }

    /// Records a login. Returns `false` if a concurrent login has succeeded first, by the other protocol.
    pub(super) fn record(
        &mut self,
        asked: &Protocol,
        host: &str,
        instance: Option<&str>,
        is_tcp: bool,
    ) -> bool {
        let used = if is_tcp { Protocol::Tcp } else { Protocol::SharedMemory };
        ambiguous_host(asked, host, instance)
            .is_none_or(|host| *self.0.entry(host).or_insert(used.clone()) == used)
    }
}

/// A named instance is not ambiguous, because both its port and its pipe are found by its name.
fn ambiguous_host(asked: &Protocol, host: &str, instance: Option<&str>) -> Option<String> {
    (*asked == Protocol::Any && instance.is_none()).then(|| host.to_ascii_lowercase())
}

pub(super) async fn open(path: &str) -> io::Result<Socket> {
    Ok(Box::new(WholePackets { pipe: platform::open_pipe(path).await?, pending: BytesMut::new() }))
}

/// Writes each TDS packet or TLS record with a call of its own.
///
/// Unlike a socket, SQL Server's pipe keeps the boundaries of writes. We assume that the server expects one packet in
/// each, and the layers above may join or split packets.
#[derive(Debug)]
struct WholePackets<P> {
    pipe: P,
    pending: BytesMut,
}

/// The length of the packet or record at the start of `bytes`, if all of it is there.
fn first_length(bytes: &[u8]) -> Option<usize> {
    const RECORD_HEADER: usize = 5;
    let length = match *bytes {
        // The content types of TLS are above all packet types of TDS.
        [20..=23, _, _, high, low, ..] => RECORD_HEADER + usize::from(u16::from_be_bytes([high, low])),
        [_, _, high, low, _, ..] => usize::from(u16::from_be_bytes([high, low])),
        _ => return None,
    };
    (length <= bytes.len()).then_some(length)
}

impl<P: AsyncWrite + Unpin> AsyncWrite for WholePackets<P> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        ready!(self.as_mut().poll_flush(cx))?;
        self.pending.extend_from_slice(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let Self { pipe, pending } = self.get_mut();
        while let Some(length) = first_length(pending) {
            // A pipe takes a message whole or not at all.
            let written = ready!(Pin::new(&mut *pipe).poll_write(cx, &pending[..length]))?;
            if written == 0 || written < length {
                return Poll::Ready(Err(io::ErrorKind::WriteZero.into()));
            }
            pending.advance(length);
        }
        Pin::new(pipe).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.as_mut().poll_flush(cx))?;
        Pin::new(&mut self.pipe).poll_shutdown(cx)
    }
}

impl<P: AsyncRead + Unpin> AsyncRead for WholePackets<P> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        target: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.pipe).poll_read(cx, target)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncWriteExt;

    use super::*;

    #[test]
    fn only_a_local_name_without_a_port_has_a_pipe_by_default() {
        let named = Protocol::Pipe(r"sql\query".to_owned());
        for (protocol, host, instance, expected) in [
            (&Protocol::Any, "LocalHost", None, Some(r"\\.\pipe\SQLLocal\MSSQLSERVER")),
            (&Protocol::SharedMemory, "::1", Some("X"), Some(r"\\.\pipe\SQLLocal\X")),
            (&Protocol::Tcp, "localhost", None, None),
            (&Protocol::Any, "localhost.example", None, None),
            (&Protocol::SharedMemory, "db.example", None, None),
            (&named, "127.0.0.1", None, Some(r"\\.\pipe\sql\query")),
            (&named, "db.example", None, Some(r"\\db.example\pipe\sql\query")),
        ] {
            assert_eq!(path(protocol, host, instance).as_deref(), expected, "{protocol:?} {host}");
        }
    }

    #[test]
    fn a_named_windows_account_uses_no_pipe() {
        assert_eq!(path(&for_named_account(&Protocol::Any).unwrap(), "localhost", None), None);
        for asked in [Protocol::SharedMemory, Protocol::Pipe("query".to_owned())] {
            assert!(for_named_account(&asked).unwrap_err().to_string().contains("needs TCP"));
        }
    }

    #[test]
    fn a_name_without_an_instance_keeps_the_protocol_of_its_first_login() {
        for (is_tcp, kept) in [(true, Protocol::Tcp), (false, Protocol::SharedMemory)] {
            let mut logins = FirstLogins::new();
            assert_eq!(logins.protocol(&Protocol::Any, "localhost", None), Protocol::Any);
            assert!(logins.record(&Protocol::Any, "localhost", None, is_tcp));
            assert!(!logins.record(&Protocol::Any, "localhost", None, !is_tcp));
            assert!(logins.record(&Protocol::Any, "localhost", None, is_tcp));

            let next = logins.protocol(&Protocol::Any, "LocalHost", None);
            assert_eq!(path(&next, "localhost", None).is_none(), is_tcp);
            assert_eq!(next, kept);
        }
    }

    #[test]
    fn an_instance_or_a_protocol_in_the_address_ignores_earlier_logins() {
        let mut logins = FirstLogins::new();
        assert!(logins.record(&Protocol::Any, "localhost", None, false));
        for (asked, instance) in [(Protocol::Any, Some("X")), (Protocol::Tcp, None)] {
            assert!(logins.record(&asked, "localhost", instance, true));
            assert_eq!(logins.protocol(&asked, "localhost", instance), asked);
        }
    }

    #[tokio::test]
    async fn a_packet_or_record_is_written_once_it_is_complete() {
        let bytes = [&[0x12, 1, 0, 9, 0, 0, 0, 0, 7][..], &[23, 3, 3, 0, 2, 7, 7]].concat();
        assert_eq!(first_length(&bytes), Some(9));

        let mut stream = WholePackets { pipe: Vec::<u8>::new(), pending: BytesMut::new() };
        let mut lengths = Vec::new();
        for byte in &bytes {
            stream.write_u8(*byte).await.unwrap();
            stream.flush().await.unwrap();
            lengths.push(stream.pipe.len());
        }
        lengths.dedup();
        assert_eq!((lengths, stream.pipe), (vec![0, 9, 16], bytes));
    }
}
