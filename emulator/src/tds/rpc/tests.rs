//! Calls as clients send them.

use bytes::{BufMut, BytesMut};

use super::*;
use crate::tds::buffer::OutputBuffer;
use crate::value::{Length, SqlType, Value};

fn parameter(name: &str, ty: SqlType, value: Value) -> CallParameter {
    CallParameter { name: name.into(), output: false, default: false, ty, value }
}

fn bytes_of(calls: &[ProcedureCall]) -> BytesMut {
    let mut buffer = OutputBuffer::default();
    encode(calls, &mut buffer);
    let mut bytes = BytesMut::new();
    buffer.move_to(usize::MAX, &mut bytes);
    bytes
}

fn calls_in(bytes: BytesMut) -> Vec<ProcedureCall> {
    decode(bytes.freeze()).unwrap().0.into_iter().map(|(call, _)| call).collect()
}

fn sample_calls() -> Vec<ProcedureCall> {
    let max = SqlType::NVarChar(Length::Max);
    let handle = CallParameter { output: true, ..parameter("", SqlType::Int, Value::Null) };
    let default = CallParameter { default: true, ..parameter("@d", SqlType::Int, Value::Null) };
    vec![
        ProcedureCall {
            procedure: ProcedureName::Number(13),
            parameters: vec![
                handle,
                parameter("", max, Value::nvarchar("@P1 int")),
                parameter("@P1", SqlType::Int, Value::Int(-5)),
            ],
        },
        ProcedureCall { procedure: ProcedureName::Name("[dbo].[p]".into()), parameters: vec![default] },
    ]
}

#[test]
fn several_calls_of_a_message_survive_a_round_trip() {
    assert_eq!(calls_in(bytes_of(&sample_calls())), sample_calls());
}

#[test]
fn the_old_separator_and_one_at_the_end_are_taken() {
    let call = ProcedureCall { procedure: ProcedureName::Name("p".into()), parameters: vec![] };
    let mut bytes = bytes_of(std::slice::from_ref(&call));
    bytes.put_u8(0x80);
    assert_eq!(calls_in(bytes.clone()), std::slice::from_ref(&call));
    bytes.put_slice(&[1, 0, b'p', 0, 0, 0]);
    assert_eq!(calls_in(bytes), [call.clone(), call]);
}

#[test]
fn what_the_emulator_lacks_is_refused_by_name() {
    let refused = |tail: &[u8]| {
        let call = ProcedureCall { procedure: ProcedureName::Name("p".into()), parameters: vec![] };
        let mut bytes = bytes_of(&[call]);
        bytes.put_slice(tail);
        decode(bytes.freeze()).unwrap_err().to_string()
    };
    assert!(refused(&[0, 0x08, 0x38]).contains("Always Encrypted"));
    assert!(refused(&[0xFE]).contains("not to be executed"));
    assert!(refused(&[0, 0, 0xF0]).contains("CLR types"));
}

#[test]
fn a_cut_message_is_an_error_wherever_it_is_cut() {
    let whole = bytes_of(&sample_calls()[..1]).freeze();
    let complete: Vec<usize> = (0..whole.len()).filter(|cut| decode(whole.slice(..*cut)).is_ok()).collect();
    // A truncated message is complete only if it ends at a parameter boundary: before each of the three parameters.
    assert_eq!(complete.len(), 3, "{complete:?}");
}

#[test]
fn a_table_has_defaults_and_values_in_the_order_it_announces() {
    let mut bytes = bytes_of(&[ProcedureCall { procedure: ProcedureName::Number(10), parameters: vec![] }]);
    let start = bytes.len();
    bytes.put_slice(&[0, 0, 0xF3, 0, 0, 1, b't', 0, 3, 0]);
    for is_default in [0, 2, 0] {
        bytes.put_slice(&[0, 0, 0, 0, 0, is_default, 0x26, 1, 0]);
    }
    bytes.put_slice(&[0x10, 1, 0, 1, 0, 1, 0x11, 3, 0, 3, 0, 2, 0, 1, 0, 0]);
    bytes.put_slice(&[1, 1, 7, 0, 0]);
    let bytes = bytes.freeze();
    let rows = vec![vec![Some(Value::Null), None, Some(Value::TinyInt(7))]];
    assert_eq!(
        decode(bytes.clone()).unwrap().0[0].1,
        [TableParameter { position: 0, type_name: "t".into(), rows }]
    );
    assert!((start + 1..bytes.len()).all(|cut| decode(bytes.slice(..cut)).is_err()));
}
