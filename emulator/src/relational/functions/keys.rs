//! Functions for symmetric keys: key lookup, encryption and decryption.

use std::sync::Arc;

use super::{Call, Function, Nulls, Parameter, int, of_session, sysname};
use crate::cipher;
use crate::engine::{FoldedName, Op, SymmetricKey, Tx};
use crate::relational::environment::Context;
use crate::value::{Length, SqlType, Value};

/// Longest result in bytes.
const LONGEST: usize = 8000;

/// The functions of this file.
pub(super) const FUNCTIONS: &[Function] = &[
    of_session("KEY_ID", &[Parameter::Unicode], int, key_id).requiring(1),
    of_session("KEY_GUID", &[Parameter::Unicode], |_| SqlType::UniqueIdentifier, key_guid).requiring(1),
    of_session("KEY_NAME", &[Parameter::Uuid], sysname, key_name).requiring(1),
    null_to_null(of_session(
        "ENCRYPTBYKEY",
        &[Parameter::Uuid, Parameter::TextOrBinary, Parameter::Int, Parameter::TextOrBinary],
        bytes,
        encrypt,
    )),
    null_to_null(of_session(
        "DECRYPTBYKEY",
        &[Parameter::Binary, Parameter::Int, Parameter::TextOrBinary],
        bytes,
        decrypt,
    )),
];

const fn null_to_null(function: Function) -> Function {
    Function { nulls: Nulls::AnyIsNull, required: 1, ..function }
}

fn bytes(_: &[SqlType]) -> SqlType {
    SqlType::VarBinary(Length::Limited(8000))
}

fn named<'t>(call: &Call<'_>, tx: &'t Tx<'_>) -> Option<&'t Arc<SymmetricKey>> {
    let database = tx.state().database(tx.database())?;
    database.symmetric_keys.find(&FoldedName::new(&call.string(0)))
}

fn key_id(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    Ok(named(call, ctx.tx).map_or(Value::Null, |key| key.id.0.into()))
}

fn key_guid(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    Ok(named(call, ctx.tx).map_or(Value::Null, |key| key.guid.into()))
}

fn key_name(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let Some(Value::Uuid(guid)) = call.arguments.first() else { return Ok(Value::Null) };
    let database = ctx.tx.state().database(ctx.tx.database());
    let found = database.and_then(|it| it.symmetric_keys.iter().find(|key| key.guid == *guid));
    Ok(found.map_or(Value::Null, |key| Value::nvarchar(&key.name)))
}

/// NULL when the key is not open, as documented.
fn encrypt(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let (Some(Value::Uuid(guid)), Some(text)) = (call.arguments.first(), bytes_of(call.arguments.get(1)))
    else {
        return Ok(Value::Null);
    };
    let Some(key) = open_key(*guid, ctx) else { return Ok(Value::Null) };
    let vector = ctx.tx.new_uuid().into_bytes();
    let authenticator = authenticator(call, 2);
    let encrypted = cipher::encrypt(&key.bytes.0, *guid, vector, &text, authenticator.as_deref());
    Ok(value(encrypted))
}

/// Returns NULL if the key is not open or the value was not encrypted with it.
fn decrypt(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let Some(encrypted) = bytes_of(call.arguments.first()) else { return Ok(Value::Null) };
    let key = cipher::key_of(&encrypted).and_then(|guid| open_key(guid, ctx));
    let authenticator = authenticator(call, 1);
    Ok(value(key.and_then(|key| cipher::decrypt(&key.bytes.0, &encrypted, authenticator.as_deref()))))
}

fn open_key(guid: uuid::Uuid, ctx: &Context<'_, '_>) -> Option<Arc<SymmetricKey>> {
    ctx.tx.open_symmetric_keys().into_iter().find(|key| key.guid == guid)
}

/// The authenticator, if the argument at that place asks for one.
fn authenticator(call: &Call<'_>, place: usize) -> Option<Vec<u8>> {
    let asked = matches!(call.arguments.get(place), Some(Value::Int(1)));
    bytes_of(call.arguments.get(place + 1)).filter(|_| asked)
}

fn bytes_of(value: Option<&Value>) -> Option<Vec<u8>> {
    match value? {
        Value::Text(text) => Some(text.bytes()),
        Value::Binary(bytes) => Some(bytes.to_vec()),
        _ => None,
    }
}

fn value(bytes: Option<Vec<u8>>) -> Value {
    bytes.filter(|bytes| bytes.len() <= LONGEST).map_or(Value::Null, |bytes| Value::Binary(bytes.into()))
}
