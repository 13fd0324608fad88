//! Compares the direct path with the driver: both must write the same requests, read the same responses and use the
//! same transaction.

use super::super::Session;
use super::super::testing::ScriptedServer;
use super::answer::{self, NOTHING, telling};
use super::{ANSWER, LONGEST_ANSWER, Request, packets};
use crate::client::statements::{Argument, RECEIVE_COLUMNS, Statement};
use crate::client::values::{Message, SqlValue};

const COMMITTED: [u8; 14] = [0xE3, 11, 0, 9, 0, 8, 7, 7, 7, 7, 7, 7, 7, 7];

fn wide(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// The answer to a RECEIVE in forms that the emulator does not use: ORDER, a body in chunks whose
/// length is not stated, a row that leaves its NULLs out.
fn received(body: &[u8]) -> Vec<u8> {
    let name = &[0xE7, 0, 1, 9, 4, 0xD0, 0, 0x34][..];
    let types = [
        &[0x24, 16][..],
        &[0x24, 16],
        &[0x7F],
        name,
        name,
        name,
        name,
        &[0x6F, 8],
        &[0x30],
        &[0xA5, 255, 255],
    ];
    let mut tokens = vec![0x81, 10, 0];
    for (column, ty) in RECEIVE_COLUMNS.split(", ").zip(types) {
        tokens.extend([&[0, 0, 0, 0, 1, 0], ty, &[column.len() as u8], &wide(column)].concat());
    }
    let mut start: Vec<u8> = (16..33).chain((0..17).rev()).chain((-2_i64).to_le_bytes()).collect();
    for text in ["//größe/🚚", "", "//type", "N "].map(wide) {
        start.extend([&[text.len() as u8, 0][..], &text].concat());
    }
    tokens.extend([&[0xA9, 2, 0, 1, 0, 0xD1][..], &start, &[8, 1, 180, 0, 0, 5, 6, 7, 0, 200]].concat());
    tokens.extend((u64::MAX - 1).to_le_bytes());
    for chunk in body.chunks(body.len() / 3 + 1).chain([&[][..]]) {
        tokens.extend([&(chunk.len() as u32).to_le_bytes(), chunk].concat());
    }
    [&tokens[..], &[0xD2, 0x80, 0x02], &start, &[5], &NOTHING].concat()
}

fn in_packets(tokens: &[u8], size: usize) -> Vec<u8> {
    tokens.chunks(size).flat_map(|part| packets(ANSWER, part).concat()).collect()
}

async fn by_driver(server: &ScriptedServer, session: &mut Session, tokens: &[u8]) -> Vec<Message> {
    server.answer_next(tokens);
    let rows = session.batch("").await.unwrap().into_rows();
    rows.into_iter().map(|row| Message::from_row(row).unwrap()).collect()
}

#[tokio::test]
async fn requests_are_those_of_the_driver_in_packets_of_the_agreed_size() {
    let server = ScriptedServer::start().await;
    let mut session = server.session().await;
    server.answer_next(
        &[&[0xE3, 15, 0, 4, 3][..], &wide("601"), &[3], &wide("800"), &telling([7; 8])].concat(),
    );
    session.batch("").await.unwrap();
    for length in (0..600).chain([3_999, 4_000, 4_001, 8_000, 8_001, 70_000]) {
        let (bytes, text) =
            (vec![length as u8; length], ["a", "ö🚚"][usize::from(length == 3_999)].repeat(length));
        let statement = Statement::new("größe")
            .bind("@b", "b", Argument::Bytes(&bytes))
            .bind("@t", "t", Argument::Text(&text))
            .bind("@n", "n", Argument::NoBytes)
            .bind("@o", "o", Argument::Value(SqlValue::from(text.as_str())))
            .bind("@f", "f", Argument::Value(SqlValue::Bool(length % 2 == 0)))
            .bind("@l", "l", Argument::Value(SqlValue::I64(-5 << 40)))
            .bind_int("@i", -5)
            .bind_handle("@h", uuid::Uuid::new_v4().into());
        assert!(Request::Statement(&statement).write([0; 8], 601, &mut Vec::new()).is_some());
        session.execute(&statement).await.unwrap();
        let call = server.last_request();
        session.execute_directly(&statement).await.unwrap();
        assert_eq!(server.last_request(), call, "{length}");
        session.batch_directly(&text).await.unwrap();
        let batch = server.last_request();
        session.batch(&text).await.unwrap();
        assert_eq!(server.last_request(), batch, "{length}");
    }
    assert_eq!(server.last_request()[0].len(), 601);
}

#[tokio::test]
async fn messages_are_those_of_the_driver_wherever_packets_end() {
    let server = ScriptedServer::start().await;
    let (mut session, tokens) = (server.session().await, received(b"a body in three chunks"));
    let expected = by_driver(&server, &mut session, &tokens).await;
    let mut spent = by_driver(&server, &mut session, &received(&[9; 500])).await;
    assert_eq!(expected[0].body.as_bytes(), b"a body in three chunks");
    for size in 1..=tokens.len() {
        spent = answer::read(&in_packets(&tokens, size), [0; 8], spent)
            .unwrap()
            .into_response()
            .messages
            .unwrap();
        assert_eq!(spent, expected, "{size}");
    }
}

#[tokio::test]
async fn other_rows_are_those_of_the_driver() {
    let server = ScriptedServer::start().await;
    let (mut session, mut tokens) = (server.session().await, received(b"body"));
    let first_letter_of_first_column = 12;
    tokens[first_letter_of_first_column] = b'x';
    server.answer_next(&tokens);
    let read = answer::read(&in_packets(&tokens, 100), [0; 8], Vec::new()).unwrap().into_response();
    assert_eq!(read.results, session.batch("").await.unwrap());
}

#[tokio::test]
async fn a_datetime2_of_any_scale_is_that_of_the_driver() {
    let server = ScriptedServer::start().await;
    let mut session = server.session().await;
    for (scale, length) in (0..).zip([3, 3, 3, 4, 4, 5, 5, 5]) {
        let last_tick = (86_400 * 10_u64.pow(scale) - 1).to_le_bytes();
        let column = [0x81, 1, 0, 0, 0, 0, 0, 1, 0, 0x2A, scale as u8, 0];
        let row = [&[0xD1, length as u8 + 3][..], &last_tick[..length], &[0xB8, 0x46, 0x0B]].concat();
        let row_with_null = [0xD1, 0];
        let tokens = [&column[..], &row, &row_with_null, &NOTHING].concat();

        server.answer_next(&tokens);
        let read = answer::read(&in_packets(&tokens, 5), [0; 8], Vec::new()).unwrap().into_response();
        assert_eq!(read.results, session.batch("").await.unwrap(), "{scale}");
    }
}

#[test]
fn an_answer_that_is_cut_is_not_read_and_none_that_is_damaged_panics() {
    let tokens = received(b"body");
    for at in 0..tokens.len() {
        assert!(answer::read(&in_packets(&tokens[..at], 64), [0; 8], Vec::new()).is_none(), "{at}");
        for byte in [0, 1, 0x7F, 0xD1, 0xFF] {
            let damaged = [&tokens[..at], &[byte], &tokens[at + 1..]].concat();
            answer::read(&in_packets(&damaged, 64), [0; 8], Vec::new());
        }
    }
}

#[tokio::test]
async fn errors_unknown_types_and_long_answers_are_left_to_the_driver() {
    let server = ScriptedServer::start().await;
    let mut session = server.session().await;
    let refused = session.batch_directly("ERROR 9617 16").await.unwrap();
    assert_eq!(refused.error.unwrap().server_number(), Some(9617));
    server.answer_next(&[&[0x81, 1, 0, 0, 0, 0, 0, 0, 0, 0x32, 0, 0xD1, 1][..], &NOTHING].concat());
    let flag = session.batch_directly("").await.unwrap().results.into_rows();
    assert_eq!(flag[0].values(), [SqlValue::Bool(true)]);
    let body = vec![3; 2 * LONGEST_ANSWER + 1];
    server.answer_next(&received(&body));
    let rows = session.batch_directly("").await.unwrap().results.into_rows();
    assert!(rows[0].get::<Vec<u8>>("message_body").unwrap() == body);
    server.answer_next(&received(b"short"));
    assert_eq!(session.batch_directly("").await.unwrap().messages.unwrap().len(), 2);
    assert!(session.batch_directly("CLOSE").await.unwrap_err().is_connection_lost());
}

#[tokio::test]
async fn every_request_names_the_open_transaction_whoever_has_heard_of_it() {
    let server = ScriptedServer::start().await;
    let (mut session, mut open) = (server.session().await, [0; 8]);
    let only_for_driver = Statement::with_values("", &[SqlValue::F64(0.5)]);
    let mut random = fastrand::Rng::with_seed(1);
    for step in 1..=255 {
        let failed_done = [&[0xFD, 2][..], &NOTHING[2..]].concat();
        let (tokens, next) = match random.u8(..5) {
            0 => (telling([step; 8]), [step; 8]),
            1 => ([&COMMITTED[..], &NOTHING].concat(), [0; 8]),
            2 => ([&telling([step; 8])[..14], &failed_done].concat(), [step; 8]),
            3 => (failed_done, open),
            _ => (NOTHING.to_vec(), open),
        };
        server.answer_next(&tokens);
        match random.u8(..6) {
            0 => drop(session.batch("").await.unwrap()),
            1 => session.begin().await.unwrap(),
            2 => drop(session.execute_directly(&only_for_driver).await.unwrap()),
            _ => drop(session.batch_directly("").await.unwrap()),
        }
        assert_eq!(server.last_request()[0][18..26], open, "{step}");
        open = next;
        assert_eq!(session.transaction().unwrap_or_default(), open, "{step}");
    }
}

#[test]
fn a_request_takes_little_more_memory_than_its_large_value() {
    let body = vec![7; 3_000_000];
    let statement = Statement::new("SELECT @body, @last")
        .bind("@body", "varbinary(max)", Argument::Bytes(&body))
        .bind("@last", "nvarchar(32)", Argument::Text("after it"));

    let mut request = Vec::new();
    Request::Statement(&statement).write(Default::default(), 4096, &mut request).unwrap();
    assert!((body.len()..3_100_000).contains(&request.capacity()), "{}", request.capacity());
}
