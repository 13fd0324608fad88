//! Window functions that take a value from another row of the partition: LAG, LEAD, FIRST_VALUE, LAST_VALUE.

use super::window::{Extent, Partition, Position, positions};
use crate::engine::Op;
use crate::relational::environment::Context;
use crate::relational::errors;
use crate::relational::expression::scope::Frame;
use crate::relational::expression::{Bound, value};
use crate::value::Value;

/// A value and the row it is taken from.
#[derive(Debug, PartialEq)]
pub(crate) struct OtherRow {
    /// What is taken from that row.
    pub(crate) value: Bound,
    /// Which row that is.
    pub(crate) which: Which,
    /// IGNORE NULLS: rows where the value is NULL do not count.
    pub(crate) ignores_nulls: bool,
}

/// Selects a row of the partition relative to the current row.
#[derive(Debug, PartialEq)]
pub(crate) enum Which {
    /// The first row of the window frame.
    First(Extent),
    /// The last row of the window frame.
    Last(Extent),
    /// `LAG` and `LEAD`
    Away {
        /// How many rows away it is; 1 when left out.
        distance: Option<Bound>,
        /// The default if there is no such row, converted to the value's type.
        otherwise: Option<Bound>,
        /// `LEAD`
        ahead: bool,
    },
}

impl OtherRow {
    /// Gives each row of a partition its value.
    ///
    /// # Errors
    /// Errors from expressions; 8730 for a negative distance.
    pub(super) fn values(
        &self,
        partition: &Partition,
        rows: &[Vec<Value>],
        outer: Option<&Frame<'_>>,
        values: &mut [Value],
        ctx: &mut Context<'_, '_>,
    ) -> Op<()> {
        let mut own = Vec::new();
        for place in partition.iter().flatten() {
            own.push(value(&self.value, &Frame::new(&rows[*place], outer), ctx)?);
        }
        for (place, position) in positions(partition) {
            let frame = Frame::new(&rows[place], outer);
            values[place] = match self.taken_by(&position, &own, &frame, ctx)? {
                Some(taken) => taken,
                None => self.otherwise(&frame, ctx)?,
            };
        }
        Ok(())
    }

    /// The value of the other row; `None` when there is no such row.
    fn taken_by(
        &self,
        position: &Position,
        own: &[Value],
        frame: &Frame<'_>,
        ctx: &mut Context<'_, '_>,
    ) -> Op<Option<Value>> {
        let counts = |value: &&Value| !self.ignores_nulls || !value.is_null();
        Ok(match &self.which {
            Which::First(extent) => own[extent.seen_from(position)].iter().find(counts).cloned(),
            Which::Last(extent) => own[extent.seen_from(position)].iter().rev().find(counts).cloned(),
            Which::Away { distance, ahead, .. } => {
                let Some(distance) = steps(distance.as_ref(), frame, ctx)? else { return Ok(None) };
                let Some(before) = distance.checked_sub(1) else {
                    return Ok(Some(own[position.own].clone()));
                };
                match ahead {
                    true => own[position.own + 1..].iter().filter(counts).nth(before).cloned(),
                    false => own[..position.own].iter().rev().filter(counts).nth(before).cloned(),
                }
            }
        })
    }

    fn otherwise(&self, frame: &Frame<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
        match &self.which {
            Which::Away { otherwise: Some(otherwise), .. } => value(otherwise, frame, ctx),
            _ => Ok(Value::Null),
        }
    }
}

/// How many rows away LAG and LEAD look; `None` for NULL.
fn steps(distance: Option<&Bound>, frame: &Frame<'_>, ctx: &mut Context<'_, '_>) -> Op<Option<usize>> {
    let Some(distance) = distance else { return Ok(Some(1)) };
    match value(distance, frame, ctx)? {
        Value::BigInt(distance) => {
            Ok(Some(usize::try_from(distance).map_err(|_| errors::negative_distance())?))
        }
        _ => Ok(None),
    }
}
