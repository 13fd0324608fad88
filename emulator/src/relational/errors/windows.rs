//! Window functions.

use crate::error::SqlError;

/// 4108: a window function outside select list and ORDER BY.
pub(crate) fn misplaced_window() -> SqlError {
    let text = "a window function may only stand in the select list or ORDER BY of a SELECT";
    SqlError::with_severity(4108, 15, text)
}

/// 4109: a window function inside another one, or inside an aggregate.
pub(crate) fn nested_window() -> SqlError {
    let text = "a window function may not stand inside another window function or an aggregate";
    SqlError::with_severity(4109, 15, text)
}

/// 4112: a function that needs an order has none.
pub(crate) fn window_without_order(function: &str) -> SqlError {
    SqlError::with_severity(4112, 15, format!("the OVER clause of {function} needs ORDER BY"))
}

/// 4113: OVER after a function that takes none.
pub(crate) fn not_a_window_function(function: &str) -> SqlError {
    SqlError::with_severity(4113, 15, format!("the function {function} does not take an OVER clause"))
}

/// 4116: a number of tiles that is not a positive integer.
pub(crate) fn tile_count() -> SqlError {
    SqlError::with_severity(4116, 15, "the number of tiles of NTILE must be a positive int or bigint")
}

/// 4193: a frame that ends before it begins.
pub(crate) fn backward_frame() -> SqlError {
    SqlError::new(4193, "a window frame may not end before it begins")
}

/// 4194: RANGE by a number of rows.
pub(crate) fn range_by_number() -> SqlError {
    SqlError::new(4194, "RANGE takes UNBOUNDED and CURRENT ROW only; use ROWS for a number of rows")
}

/// 5308: a position in ORDER BY of a window.
pub(crate) fn window_order_position() -> SqlError {
    SqlError::new(5308, "ORDER BY in an OVER clause takes expressions, not positions of the select list")
}

/// 5309: a constant in ORDER BY of a window.
pub(crate) fn window_order_constant() -> SqlError {
    SqlError::new(5309, "ORDER BY in an OVER clause takes no constants; (SELECT NULL) stands for no order")
}

/// 8730: LAG and LEAD by a negative number of rows.
pub(crate) fn negative_distance() -> SqlError {
    SqlError::new(8730, "LAG and LEAD do not take a negative number of rows")
}

/// 10752: a frame for a function that takes none.
pub(crate) fn frame_not_taken(function: &str) -> SqlError {
    SqlError::with_severity(10752, 15, format!("the OVER clause of {function} takes neither ROWS nor RANGE"))
}

/// 10753: a function that needs an OVER clause has none.
pub(crate) fn window_missing(function: &str) -> SqlError {
    SqlError::with_severity(10753, 15, format!("the function {function} needs an OVER clause"))
}

/// 10755: LAG and LEAD with a wrong number of arguments.
pub(crate) fn shift_arguments(function: &str) -> SqlError {
    SqlError::with_severity(10755, 15, format!("{function} takes between 1 and 3 arguments"))
}

/// 10756: a frame without an order.
pub(crate) fn frame_without_order() -> SqlError {
    SqlError::with_severity(10756, 15, "ROWS and RANGE in an OVER clause need ORDER BY")
}

/// 10757: WITHIN GROUP after a function that does not accept it.
pub(crate) fn no_within_group(function: &str) -> SqlError {
    SqlError::with_severity(10757, 15, format!("the function {function} takes no WITHIN GROUP"))
}

/// 10758: ORDER BY in the OVER clause of a function that takes its order from WITHIN GROUP.
pub(crate) fn order_in_window(function: &str) -> SqlError {
    let text = format!("the OVER clause of {function} takes no ORDER BY; its order belongs in WITHIN GROUP");
    SqlError::with_severity(10758, 15, text)
}

/// 10759: DISTINCT in an aggregate with an OVER clause.
pub(crate) fn distinct_window() -> SqlError {
    SqlError::with_severity(10759, 15, "an aggregate with an OVER clause takes no DISTINCT")
}
