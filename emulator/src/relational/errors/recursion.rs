//! Recursive common table expressions.

use crate::error::SqlError;

/// 240: a column has a different type in the recursive part.
pub(crate) fn recursive_type(column: &str, table: &str) -> SqlError {
    let text = format!(
        "the column '{column}' of the recursive query '{table}' has another type in its recursive part; CAST both to one"
    );
    SqlError::new(240, text)
}

/// 246: a recursive query without an anchor member.
pub(crate) fn recursive_without_start(table: &str) -> SqlError {
    SqlError::new(246, format!("the recursive query '{table}' has no part to begin with"))
}

/// 252: recursion without UNION ALL.
pub(crate) fn recursive_without_union_all(table: &str) -> SqlError {
    SqlError::new(252, format!("the recursive query '{table}' needs UNION ALL before its recursive part"))
}

/// 253: the recursive part names the expression several times.
pub(crate) fn recursive_twice(table: &str) -> SqlError {
    SqlError::new(253, format!("a recursive part of '{table}' names it more than once"))
}

/// 460: DISTINCT in the recursive part.
pub(crate) fn recursive_distinct(table: &str) -> SqlError {
    SqlError::new(460, format!("the recursive part of '{table}' may not have DISTINCT"))
}

/// 461: TOP in the recursive part.
pub(crate) fn recursive_top(table: &str) -> SqlError {
    SqlError::new(461, format!("the recursive part of '{table}' may not have TOP or OFFSET"))
}

/// 462: an outer join in the recursive part.
pub(crate) fn recursive_outer_join(table: &str) -> SqlError {
    SqlError::new(462, format!("the recursive part of '{table}' may not have an outer join"))
}

/// 465: the recursive part names the expression in a subquery.
pub(crate) fn recursive_subquery(table: &str) -> SqlError {
    SqlError::new(465, format!("'{table}' may not be read in a subquery of its own definition"))
}

/// 467: groups in the recursive part.
pub(crate) fn recursive_aggregate(table: &str) -> SqlError {
    let text = format!("the recursive part of '{table}' may not have GROUP BY, HAVING or aggregates");
    SqlError::new(467, text)
}

/// 530: MAXRECURSION.
pub(crate) fn recursion_too_deep(most: u32) -> SqlError {
    let text = format!(
        "the maximum recursion {most} has been exhausted before the statement was complete; see OPTION (MAXRECURSION n)"
    );
    SqlError::new(530, text)
}
