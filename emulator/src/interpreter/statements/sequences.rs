//! CREATE and ALTER SEQUENCE.

use crate::engine::SequenceDef;
use crate::error::SqlError;
use crate::interpreter::errors;
use crate::interpreter::names::object_name;
use crate::interpreter::run::execution::{Done, Execution, Stop};
use crate::interpreter::run::frame::Frame;
use crate::relational::{DatabaseTypes, Types};
use crate::tsql::ast::ddl::SequenceDefinition;
use crate::value::SqlType;

/// `CREATE | ALTER SEQUENCE name ..`
pub(super) async fn define(
    execution: &mut Execution<'_>,
    frame: &mut Frame,
    written: &SequenceDefinition,
) -> Result<Done, Stop> {
    execution
        .operate(frame, |tx, _| {
            let name = object_name(&written.name)?;
            if written.create {
                return tx.create_sequence(&name, created(written, &DatabaseTypes::current(tx))?);
            }
            let (key, old) = tx.resolve_sequence(&name)?;
            tx.alter_sequence(key, altered(old, written)?, written.restart)
        })
        .await?;
    Ok(Done::PLAIN)
}

/// Builds a new sequence. Without a start value, it starts at its minimum if ascending and its maximum if descending.
fn created(written: &SequenceDefinition, types: &dyn Types) -> Result<SequenceDef, SqlError> {
    let ty = written.data_type.as_ref().map_or(Ok(SqlType::BigInt), |it| types.declared(it)?.scalar())?;
    let (minimum, maximum) = limits(ty).ok_or_else(errors::sequence_type)?;
    let increment = written.increment.unwrap_or(1);
    let plain = SequenceDef {
        ty,
        start: if increment < 0 { maximum } else { minimum },
        increment,
        minimum,
        maximum,
        cycles: false,
        cache: Some(50),
    };
    let limited = altered(plain, written)?;
    let start = if increment < 0 { limited.maximum } else { limited.minimum };
    checked(SequenceDef { start: written.start.unwrap_or(start), ..limited })
}

fn altered(old: SequenceDef, written: &SequenceDefinition) -> Result<SequenceDef, SqlError> {
    let (least, greatest) = limits(old.ty).ok_or_else(errors::sequence_type)?;
    let new = SequenceDef {
        start: written.start.unwrap_or(old.start),
        increment: written.increment.unwrap_or(old.increment),
        minimum: written.minimum.map_or(old.minimum, |minimum| minimum.unwrap_or(least)),
        maximum: written.maximum.map_or(old.maximum, |maximum| maximum.unwrap_or(greatest)),
        cycles: written.cycles.unwrap_or(old.cycles),
        cache: written.cache.map_or(old.cache, |cache| cache.and_then(|size| i32::try_from(size).ok())),
        ..old
    };
    if written.create { Ok(new) } else { checked(new) }
}

fn checked(def: SequenceDef) -> Result<SequenceDef, SqlError> {
    if def.increment == 0 {
        return Err(errors::sequence_without_increment());
    }
    if def.minimum >= def.maximum {
        return Err(errors::sequence_limits());
    }
    match (def.minimum..=def.maximum).contains(&def.start) {
        true => Ok(def),
        false => Err(errors::sequence_start()),
    }
}

/// The smallest and the greatest value of a type.
fn limits(ty: SqlType) -> Option<(i64, i64)> {
    Some(match ty {
        SqlType::TinyInt => (0, 255),
        SqlType::SmallInt => (i16::MIN.into(), i16::MAX.into()),
        SqlType::Int => (i32::MIN.into(), i32::MAX.into()),
        SqlType::BigInt => (i64::MIN, i64::MAX),
        SqlType::Decimal { precision, scale: 0 } => {
            let end = 10_i64.checked_pow(precision.into()).map_or(i64::MAX, |end| end - 1);
            (-end, end)
        }
        _ => return None,
    })
}
