//! TOP with ORDER BY on one table: finds the first rows without reading the others.
//!
//! Rows are returned as [`scan`](super::rows::scan) returns them. `None` means that the caller must read all rows.

use super::access::{Seek, is_ordered_in_index, restrictions};
use super::order::SortColumn;
use super::rows::{KeyRange, Reading, matching_rows, satisfies, with_row_id};
use super::source::Source;
use crate::engine::{Access, Op, ReadHint};
use crate::relational::environment::Context;
use crate::relational::expression::Predicate;
use crate::relational::expression::scope::Frame;
use crate::relational::operators::compare::compare;
use crate::value::Value;

/// How many times more entries of an index are read after too few of them matched.
const GROWTH: usize = 4;

/// The first `count` rows in the order of `sorted_by`, a column of the table.
///
/// It applies if the table is stored in that order, no index narrows the rows down, and the reader neither waits for
/// locks nor takes any.
pub(super) fn in_stored_order(
    source: &Source,
    filter: Option<&Predicate>,
    sorted_by: SortColumn,
    count: usize,
    outer: Option<&Frame<'_>>,
    ctx: &mut Context<'_, '_>,
) -> Op<Option<Vec<Vec<Value>>>> {
    let Source::Table { key, options, table_lock: None, recomputed, policy: None, .. } = source else {
        return Ok(None);
    };
    let only_looks = matches!(options.hint, ReadHint::NoLock | ReadHint::ReadPast) && options.lock.is_none();
    let has_index =
        ctx.tx.table_def(*key).and_then(|table| Seek::best(table, &restrictions(filter))).is_some();
    if !only_looks
        || has_index
        || !recomputed.is_empty()
        || !ctx.tx.is_sorted_by(*key, sorted_by.index, *options)?
    {
        return Ok(None);
    }
    let (mut taken, mut last) = (Vec::new(), None);
    while taken.len() < count
        && let Some(id) = ctx.tx.row_after(*key, last, sorted_by.descending)
    {
        last = Some(id);
        ctx.env.note_work()?;
        let Some(row) = ctx.tx.read_row(*key, id, *options)? else { continue };
        let row = with_row_id(&row);
        if satisfies(filter, &row, outer, ctx)? {
            taken.push(row);
        }
    }
    Ok(Some(taken))
}

/// At least `count` rows, unsorted, which are all rows up to some value of `sorted_by`, a column of the table. Further
/// sort columns therefore need no other row.
///
/// It applies if the order is ascending and the filter fixes the columns before that one in an index.
pub(super) fn in_index_order(
    source: &Source,
    filter: Option<&Predicate>,
    sorted_by: SortColumn,
    count: usize,
    outer: Option<&Frame<'_>>,
    ctx: &mut Context<'_, '_>,
) -> Op<Option<Vec<Vec<Value>>>> {
    let Source::Table { key, options, table_lock: None, recomputed, .. } = source else { return Ok(None) };
    let column = sorted_by.index;
    let ty = ctx.tx.table_def(*key).and_then(|table| table.columns.get(column)).map(|it| it.column.ty);
    if sorted_by.descending || !recomputed.is_empty() || !ty.is_some_and(is_ordered_in_index) {
        return Ok(None);
    }
    let range = KeyRange::of(*key, &Reading::new(filter, outer), ctx)?;
    let Some(KeyRange { index, prefix, limit, .. }) = range.filter(|it| it.next_column == Some(column))
    else {
        return Ok(None);
    };
    let mut entries = count.max(1);
    while let Some(last) = ctx.tx.value_in_index(*key, (&index, &prefix, limit.as_ref()), entries - 1) {
        let ids = ctx.tx.row_ids(*key, Access::KeyUpTo(&index, &prefix, &last), *options)?;
        let mut rows = matching_rows(source, ids, filter, None, outer, ctx)?;
        // An index also lists a row under the value that it had before an uncommitted update.
        rows.retain(|row| compare(&row[column], &last, sorted_by.collation).is_le());
        if rows.len() >= count {
            return Ok(Some(rows));
        }
        entries = entries.saturating_mul(GROWTH);
    }
    Ok(None)
}
