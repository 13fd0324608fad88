//! A writer of a watched table, and a caller of `ssbroker.send`, notice nothing: the server's responses are the same
//! byte for byte.

use std::sync::Arc;

use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};

use super::stage::Stage;
use crate::support::{Embedded, InDatabase};

/// A table, a query of the session's state, and the writes. `ssbroker verify` runs them too.
const SCRIPT: &str = include_str!("../../src/cli/verify/checks/writes.sql");
const SETTINGS: [&str; 5] = [
    "SET NOCOUNT OFF;",
    "SET NOCOUNT ON;",
    "SET NOCOUNT OFF; SET XACT_ABORT ON; SET TRANSACTION ISOLATION LEVEL SERIALIZABLE; SET LOCK_TIMEOUT 30000;",
    "SET XACT_ABORT OFF; SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET ANSI_WARNINGS OFF; SET DATEFORMAT dmy;",
    "SET ANSI_WARNINGS ON; SET IMPLICIT_TRANSACTIONS ON;",
];

fn script() -> Vec<&'static str> {
    SCRIPT.lines().filter(|line| !line.starts_with("--")).collect()
}

/// A client that returns the tokens of a response as they are.
struct Wire {
    stream: DuplexStream,
    transaction: [u8; 8],
}

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

impl Wire {
    async fn log_in(server: &Embedded) -> Self {
        let mut wire = Self { stream: server.emulator.connect(), transaction: [0; 8] };
        wire.request(18, &[0, 0, 11, 0, 6, 1, 0, 17, 0, 1, 255, 16, 0, 0, 0, 0, 0, 2]).await;
        let mut fields = ["", "sa", server.emulator.password(), "", "", "", "", "", "Shop"].map(utf16);
        fields[2].iter_mut().for_each(|byte| *byte = byte.rotate_left(4) ^ 0xA5);
        let (mut offsets, mut end) = (Vec::new(), 94);
        for field in &fields {
            offsets
                .extend([end, field.len() / 2].into_iter().flat_map(|number| (number as u16).to_le_bytes()));
            end += field.len();
        }
        let head = [end as u32, 0x7400_0004, 4096, 0, 0, 0, 0x03E0, 0, 0x409].map(u32::to_le_bytes).concat();
        wire.request(16, &[head, offsets, vec![0; 22], fields.concat()].concat()).await;
        wire
    }

    async fn request(&mut self, kind: u8, data: &[u8]) -> Vec<u8> {
        let [high, low] = (data.len() as u16 + 8).to_be_bytes();
        self.stream.write_all(&[&[kind, 1, high, low, 0, 0, 0, 0], data].concat()).await.unwrap();
        let (mut response, mut header) = (Vec::new(), [0; 8]);
        while header[1] & 1 == 0 {
            self.stream.read_exact(&mut header).await.unwrap();
            let mut packet = vec![0; usize::from(u16::from_be_bytes([header[2], header[3]])) - 8];
            self.stream.read_exact(&mut packet).await.unwrap();
            response.extend(packet);
        }
        response
    }

    /// The response in hexadecimal, with zeros for the ids of transactions.
    async fn batch(&mut self, sql: &str) -> String {
        let headers = [&[22, 0, 0, 0, 18, 0, 0, 0, 2, 0][..], &self.transaction, &[1, 0, 0, 0]].concat();
        let mut response = self.request(1, &[headers, utf16(sql)].concat()).await;
        for at in 0..response.len() {
            match response[at..] {
                [0xE3, 11, 0, 8, 8, ..] => self.transaction = response[at + 5..at + 13].try_into().unwrap(),
                [0xE3, 11, 0, 9 | 10, 0, 8, ..] => self.transaction = [0; 8],
                _ => continue,
            }
            response[at + 4..at + 14].fill(0);
        }
        response.iter().map(|byte| format!("{byte:02x}")).collect()
    }
}

async fn shop() -> (Stage, Wire) {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let stage = Stage::on(Arc::clone(&server) as _).await;
    stage
        .sql(&format!("{} CREATE TABLE dbo.Log (n int); INSERT INTO dbo.Log VALUES (0);", script()[0]))
        .await;
    (stage, Wire::log_in(&server.embedded).await)
}

/// Runs each statement under each of the settings in both sessions.
async fn assert_same_responses(sessions: &mut [Wire; 2], statements: &[&str], state: &str) {
    for settings in SETTINGS {
        for statement in statements {
            let batch = format!("{settings} {statement} {state} WHILE @@TRANCOUNT > 0 COMMIT;");
            let expected = sessions[0].batch(&batch).await;
            assert_eq!(sessions[1].batch(&batch).await, expected, "{settings} {statement}");
        }
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow"]
async fn a_writer_gets_the_same_responses_with_and_without_a_watch() {
    for options in ["trigger", "trigger --where n>1 --changed version", "tracking"] {
        let ((_plain, without), (stage, with)) = (shop().await, shop().await);
        let add = ["watch", "add", "dbo.Orders", "--yes", "--capture"].into_iter().chain(options.split(' '));
        stage.succeed(&add.collect::<Vec<_>>()).await;
        let mut sessions = [without, with];
        assert_same_responses(&mut sessions, &script()[2..], script()[1]).await;
        for session in &mut sessions {
            session.batch("INSERT INTO dbo.Orders (n) VALUES (9); COMMIT;").await;
        }
        let events = stage.receive("ssbroker_watch.Orders", 1).await;
        assert!(events[0].contains("\"table\":\"Orders\""), "{events:?}");
        assert!(stage.succeed(&["watch", "list", "--json"]).await.contains("\"stale\":false"), "{options}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_caller_of_send_gets_the_same_responses_as_from_a_procedure_that_updates_a_row() {
    let ((plain, without), (stage, with)) = (shop().await, shop().await);
    plain
        .sql(
            "ALTER PROCEDURE ssbroker.send @from sysname, @to sysname, @key sysname = NULL, @after_seconds int = NULL AS
             SET NOCOUNT ON; DECLARE @n int = (SELECT n FROM dbo.Log); BEGIN TRANSACTION; UPDATE dbo.Log SET n += 1; COMMIT;",
        )
        .await;
    let calls = ["", ", @key = N'k'", ", @after_seconds = 1"]
        .map(|more| format!("EXEC ssbroker.send N'web', N'orders'{more};"));
    let after_insert = calls.clone().map(|call| format!("BEGIN TRANSACTION; {} {call}", script()[2]));
    let statements: Vec<&str> = calls.iter().chain(&after_insert).map(String::as_str).collect();
    // The procedure inserts a row, which clears @@IDENTITY.
    assert_same_responses(&mut [without, with], &statements, &script()[1].replace("@@IDENTITY, ", "")).await;
    stage.has(statements.len() * SETTINGS.len(), "dbo.Inbox").await;
}
