//! SQL Server encodes the same response differently from the emulator. A proxy rewrites every response into those
//! forms: rows with a NULL bitmap, ORDER, long values in chunks of unknown total length, extra tokens, and other packet
//! sizes.

use std::net::SocketAddr;

use ssbroker::client::{Broker, QueueName};
use ssbroker_emulator::Emulator;
use tokio::io::AsyncWriteExt;
use tokio::net::{TcpListener, TcpStream};

use crate::client::fixtures::fake_server::{LARGEST, read_message};

/// Tokens that may come before the last DONE: none, INFO 3621, SESSIONSTATE, and the ENVCHANGE of a reset.
const EXTRAS: [&[u8]; 4] = [
    &[],
    &[0xAB, 14, 0, 0x25, 0x0E, 0, 0, 1, 0, 0, 0, 0, 0, 1, 0, 0, 0],
    &[0xE4, 8, 0, 0, 0, 1, 0, 0, 0, 1, 0, 1, 0],
    &[0xE3, 3, 0, 0x12, 0, 0],
];
/// The declared size of a `(max)` column.
const UNLIMITED: usize = 0xFFFF;

struct Reader<'a>(&'a [u8]);

impl<'a> Reader<'a> {
    fn take(&mut self, count: usize) -> &'a [u8] {
        self.0.split_off(..count).unwrap()
    }

    fn number(&mut self, bytes: usize) -> usize {
        self.take(bytes).iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte))
    }

    fn skip_counted(&mut self, bytes_of_count: usize, unit: usize) {
        let count = self.number(bytes_of_count);
        self.take(count * unit);
    }

    /// The bytes that were consumed since the unread input was `earlier`.
    fn since(&self, earlier: &'a [u8]) -> &'a [u8] {
        &earlier[..earlier.len() - self.0.len()]
    }

    /// The type and size of a column.
    fn column(&mut self) -> (u8, usize) {
        let ty = self.take(7)[6];
        let size = fixed_size(ty).unwrap_or_else(|| self.number(if ty > 0xA0 { 2 } else { 1 }));
        self.take(if matches!(ty, 0xA7 | 0xAF | 0xE7 | 0xEF) { 5 } else { 0 });
        self.skip_counted(1, 2);
        (ty, size)
    }

    /// A cell in its new form; `None` for NULL.
    fn cell(&mut self, (ty, size): (u8, usize)) -> Option<Vec<u8>> {
        let start = self.0;
        if size != UNLIMITED {
            let length = fixed_size(ty).unwrap_or_else(|| self.number(if ty > 0xA0 { 2 } else { 1 }));
            self.take(Some(length).filter(|length| *length != if ty > 0xA0 { 0xFFFF } else { 0 })?);
            return Some(self.since(start).to_vec());
        }
        if self.take(8) == [0xFF; 8] {
            return None;
        }
        let mut cell = (u64::MAX - 1).to_le_bytes().to_vec();
        while let length @ 1.. = self.number(4) {
            for chunk in self.take(length).chunks(777) {
                cell.extend([&(chunk.len() as u32).to_le_bytes(), chunk].concat());
            }
        }
        Some([cell, vec![0; 4]].concat())
    }
}

fn fixed_size(ty: u8) -> Option<usize> {
    match ty {
        0x30 | 0x32 => Some(1),
        0x34 => Some(2),
        0x38 => Some(4),
        0x3D | 0x7F => Some(8),
        _ => None,
    }
}

fn rewritten(answer: &[u8], extra: &[u8]) -> Vec<u8> {
    let (mut reader, mut out, mut columns) = (Reader(answer), Vec::new(), Vec::new());
    while !reader.0.is_empty() {
        let start = reader.0;
        match reader.take(1)[0] {
            0x81 => {
                columns = (0..reader.number(2)).map(|_| reader.column()).collect();
                out.extend([reader.since(start), &[0xA9, 2, 0, 1, 0]].concat());
                continue;
            }
            token @ (0xD1 | 0xD2) => {
                let bytes = columns.len().div_ceil(8);
                let mut nulls = if token == 0xD2 { reader.take(bytes).to_vec() } else { vec![0; bytes] };
                let mut cells = Vec::new();
                for (at, column) in columns.iter().enumerate() {
                    match (nulls[at / 8] >> (at % 8) & 1 == 0).then(|| reader.cell(*column)).flatten() {
                        Some(cell) => cells.extend(cell),
                        None => nulls[at / 8] |= 1 << (at % 8),
                    }
                }
                out.extend([vec![0xD2], nulls, cells].concat());
                continue;
            }
            0xFD.. => _ = reader.take(12),
            0x79 => _ = reader.take(4),
            _ => reader.skip_counted(2, 1),
        }
        out.extend([if reader.0.is_empty() { extra } else { &[] }, reader.since(start)].concat());
    }
    out
}

/// Serves one connection, and cuts the answers to requests into packets of `room` bytes.
async fn rewrite(mut client: TcpStream, server: SocketAddr, extra: &[u8], room: usize) -> Option<()> {
    let mut server = TcpStream::connect(server).await.ok()?;
    for number in 0.. {
        let mut request = read_message(&mut client).await?;
        if number == 2 {
            // The first batch finds settings that the server's `user options` have made.
            let text = "SET NOCOUNT, XACT_ABORT ON; ".encode_utf16().flat_map(u16::to_le_bytes);
            let after_headers = usize::from(request.content[0]);
            request.content.splice(after_headers..after_headers, text);
        }
        server.write_all(&request.in_packets(LARGEST)).await.ok()?;
        let answer = read_message(&mut server).await?;
        let packets = match number {
            0 | 1 => answer.in_packets(LARGEST),
            _ => answer.with(rewritten(&answer.content, extra)).in_packets(room),
        };
        client.write_all(&packets).await.ok()?;
    }
    None
}

#[tokio::test]
async fn messages_survive_every_form_of_an_answer() {
    let emulator = Emulator::start().await.unwrap();
    let (server, direct) = (emulator.address(), emulator.connection_string("msdb"));
    let objects =
        "CREATE QUEUE dbo.Replies; CREATE QUEUE dbo.Orders; CREATE SERVICE web ON QUEUE dbo.Replies;
        CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]);";
    Broker::connect(&direct).await.unwrap().batch(objects).await.unwrap();
    let bodies = ["größe ".repeat(2_000).into_bytes(), b"x".to_vec(), Vec::new()];
    for (extra, (room, size)) in EXTRAS.into_iter().flat_map(|it| [(it, (13, 512)), (it, (4088, 32_768))]) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(rewrite(client, server, extra, room));
            }
        });
        let text = format!("{direct};Server=127.0.0.1,{port};Encrypt=danger_plaintext;Packet Size={size}");
        let broker = crate::support::sharing(Broker::connect(&text).await.unwrap(), &["orders"]);
        let sent =
            broker.sender("web", "orders").send_all(bodies.clone().map(|body| ("DEFAULT", body))).await;
        assert!(sent.unwrap().iter().all(|outcome| outcome.is_sent()));
        let mut receiver = broker.receive(QueueName::new("Orders").unwrap()).open().await.unwrap();
        let mut batch = receiver.next().await.unwrap();
        let messages = batch.take_messages();
        let received: Vec<&[u8]> = messages.iter().map(|message| message.body.as_bytes()).collect();
        assert!(received == bodies, "{extra:02x?} in packets of {room}");
        batch.commit().await.unwrap();
    }
}
