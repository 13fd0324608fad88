//! Checks that ssbroker's own statements return text only as Unicode. The driver cannot read `varchar` or `char` in code
//! page 850 or 437, and variables and literals have the code page of the user's database.

use std::collections::BTreeSet;
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::task::AbortOnDropHandle;

/// The length of a packet's header, and the flag in it that marks the last packet of a message (MS-TDS 2.2.3.1).
const HEADER: usize = 8;
const END_OF_MESSAGE: u8 = 1;

const VARCHAR: u8 = 0xA7;
const CHAR: u8 = 0xAF;
const NVARCHAR: u8 = 0xE7;

/// A proxy that notes the text columns in the emulator's responses. A test's own SQL must bypass it.
pub(crate) struct ResultTypes {
    address: SocketAddr,
    seen: Arc<Mutex<Seen>>,
    _accepting: AbortOnDropHandle<()>,
}

#[derive(Default)]
struct Seen {
    has_unicode: bool,
    /// The name of each other text column, with the end of its request.
    in_code_page: BTreeSet<(String, String)>,
}

impl ResultTypes {
    pub(crate) async fn of(server: SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, seen) = (listener.local_addr().unwrap(), Arc::default());

        let shared = Arc::clone(&seen);
        let accepting = tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(forward(client, server, Arc::clone(&shared)));
            }
        });
        Self { address, seen, _accepting: AbortOnDropHandle::new(accepting) }
    }

    /// Makes a connection string lead through this proxy, without encryption.
    pub(crate) fn route(&self, connection_string: &str) -> String {
        format!("{connection_string};Server=tcp:{},{};Encrypt=false", self.address.ip(), self.address.port())
    }

    pub(crate) fn assert_only_unicode(&self) {
        let seen = self.seen.lock().unwrap();
        assert!(seen.in_code_page.is_empty(), "cast these columns to nvarchar: {:#?}", seen.in_code_page);
        assert!(seen.has_unicode, "the proxy has recognised no text column");
    }
}

impl Seen {
    /// Finds the descriptions of text columns (MS-TDS 2.2.7.4). Each has a user type of zero, two bytes of flags, the
    /// type, its length, a collation with the locale 0x409, and the name.
    fn note(&mut self, request: &[u8], response: &[u8]) {
        for start in 0..response.len() {
            let [0, 0, 0, 0, _, _, kind, _, _, 0x09, 0x04, _, _, _, length, rest @ ..] = &response[start..]
            else {
                continue;
            };
            self.has_unicode |= *kind == NVARCHAR;
            if let (VARCHAR | CHAR, Some(name)) = (*kind, rest.get(..2 * usize::from(*length))) {
                let end_of_request = &request[request.len().saturating_sub(600)..];
                self.in_code_page.insert((readable(name), readable(end_of_request)));
            }
        }
    }
}

/// The printable ASCII characters of UTF-16 text.
fn readable(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| char::from(*byte)).filter(|it| matches!(it, ' '..='~')).collect()
}

async fn forward(mut client: TcpStream, server: SocketAddr, seen: Arc<Mutex<Seen>>) -> io::Result<()> {
    let mut server = TcpStream::connect(server).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;

    let ((from_client, to_client), (from_server, to_server)) = (client.split(), server.split());
    let request = Mutex::new(Vec::new());
    let note = |response: &[u8]| seen.lock().unwrap().note(&request.lock().unwrap(), response);
    tokio::select! {
        biased;
        ended = forward_requests(from_client, to_server, &request) => ended,
        ended = forward_responses(from_server, to_client, note) => ended,
    }
}

/// Keeps the bytes that were read last. It ignores packets, because the login is encrypted.
async fn forward_requests(
    mut client: impl AsyncRead + Unpin,
    mut server: impl AsyncWrite + Unpin,
    latest: &Mutex<Vec<u8>>,
) -> io::Result<()> {
    let mut buffer = Vec::with_capacity(64 << 10);
    while client.read_buf(&mut buffer).await? > 0 {
        latest.lock().unwrap().clone_from(&buffer);
        server.write_all(&buffer).await?;
        buffer.clear();
    }
    Ok(())
}

/// Passes each whole response to `note`, before the client gets its last packet.
async fn forward_responses(
    mut server: impl AsyncRead + Unpin,
    mut client: impl AsyncWrite + Unpin,
    note: impl Fn(&[u8]),
) -> io::Result<()> {
    let mut response = Vec::new();
    loop {
        let mut packet = vec![0; HEADER];
        server.read_exact(&mut packet).await?;
        packet.resize(u16::from_be_bytes([packet[2], packet[3]]).into(), 0);
        server.read_exact(&mut packet[HEADER..]).await?;

        response.extend_from_slice(&packet[HEADER..]);
        if packet[1] & END_OF_MESSAGE != 0 {
            note(&std::mem::take(&mut response));
        }
        client.write_all(&packet).await?;
    }
}
