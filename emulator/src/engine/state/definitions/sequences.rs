//! The definition of a sequence, without its current value.

use crate::value::SqlType;

/// A sequence.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SequenceDef {
    /// Type of its values.
    pub ty: SqlType,
    /// The value that it starts and restarts with.
    pub start: i64,
    /// How far one value is from the next.
    pub increment: i64,
    /// The smallest value.
    pub minimum: i64,
    /// The greatest value.
    pub maximum: i64,
    /// Whether it wraps around to its other end.
    pub cycles: bool,
    /// CACHE; `None` for NO CACHE. It is only displayed and has no effect.
    pub cache: Option<i32>,
}

/// Consecutive values of a sequence.
#[derive(Debug, Clone, Copy)]
pub(crate) struct SequenceRange {
    pub(crate) first: i64,
    pub(crate) last: i64,
    /// How many times the sequence has wrapped around.
    pub(crate) cycles: i64,
}

impl SequenceDef {
    /// The `size` values that follow `last`. `None` if they pass the end of a sequence that does not cycle.
    pub(crate) fn range_after(&self, last: Option<i64>, size: i64) -> Option<SequenceRange> {
        let step = i128::from(self.increment);
        let (again, end) = if step > 0 { (self.minimum, self.maximum) } else { (self.maximum, self.minimum) };
        let again = i128::from(again);
        let end = i128::from(end);

        let count_from = |first: i128| ((end - first) * step.signum()).div_euclid(step.abs()) + 1;
        let next = last.map_or(self.start.into(), |last| i128::from(last) + step);
        let left = count_from(next).max(0);
        let per_cycle = count_from(again);
        let nth = |index: i128| match index - left {
            ..0 => (next + index * step, 0),
            beyond => (again + beyond % per_cycle * step, beyond / per_cycle + 1),
        };

        let (first, _) = nth(0);
        let (last, cycles) = nth(i128::from(size) - 1);
        (self.cycles || cycles == 0).then_some(SequenceRange {
            first: first as i64,
            last: last as i64,
            cycles: cycles as i64,
        })
    }
}
