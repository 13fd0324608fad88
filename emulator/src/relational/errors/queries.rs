//! SELECT: lists, subqueries, groups, order, views.

use crate::error::SqlError;

/// 116: a scalar subquery has several columns.
pub(crate) fn subquery_columns() -> SqlError {
    SqlError::new(
        116,
        "A subquery not introduced with EXISTS must have exactly one expression in its select list.",
    )
}

/// 141: assignment and data retrieval mixed in one SELECT.
pub(crate) fn mixed_assignment() -> SqlError {
    SqlError::with_severity(141, 15, "A SELECT that assigns to variables must not return columns as well.")
}

/// 130: an aggregate or a subquery in the argument of an aggregate.
pub(crate) fn nested_in_aggregate() -> SqlError {
    SqlError::with_severity(
        130,
        15,
        "The argument of an aggregate may not contain an aggregate or a subquery.",
    )
}

/// 144 and 147: an aggregate in a place where it is not allowed.
pub(crate) fn misplaced_aggregate(place: &str) -> SqlError {
    SqlError::with_severity(147, 15, format!("An aggregate may not appear in {place}."))
}

/// 205: UNION and the like over different numbers of columns.
pub(crate) fn set_operation_width() -> SqlError {
    SqlError::new(
        205,
        "All queries combined using a UNION, INTERSECT or EXCEPT operator must have an equal number of \
         expressions in their target lists.",
    )
}

/// 512: a scalar subquery with several rows.
pub(crate) fn subquery_rows() -> SqlError {
    SqlError::new(
        512,
        "Subquery returned more than 1 value. This is not permitted where one value is expected.",
    )
}

/// 408: ORDER BY a constant.
pub(crate) fn order_by_constant(position: usize) -> SqlError {
    SqlError::with_severity(
        408,
        16,
        format!("A constant expression was encountered in the ORDER BY list, position {position}."),
    )
}

/// 1008: ORDER BY a variable.
pub(crate) fn order_by_variable(position: usize) -> SqlError {
    let text = format!("item {position} of ORDER BY is a variable, which cannot name a column");
    SqlError::new(1008, text)
}

/// 8161: GROUPING of something that the query does not group by.
pub(crate) fn not_a_grouping_key() -> SqlError {
    SqlError::new(8161, "the argument of GROUPING is none of the expressions in GROUP BY")
}

/// 8167: UNPIVOT of columns of different types.
pub(crate) fn unpivot_type(column: &str) -> SqlError {
    let text = format!("the type of the column '{column}' differs from that of the others in UNPIVOT");
    SqlError::new(8167, text)
}

/// 8120: a plain column in a grouped query.
pub(crate) fn not_grouped(column: &str) -> SqlError {
    SqlError::new(
        8120,
        format!(
            "Column '{column}' is invalid in the select list because it is contained in neither an aggregate \
             function nor the GROUP BY clause."
        ),
    )
}

/// 8155: a derived table with an unnamed column.
pub(crate) fn unnamed_column(position: usize, table: &str) -> SqlError {
    SqlError::new(8155, format!("No column name was specified for column {position} of '{table}'."))
}

/// 8156: a derived table with one column name twice.
pub(crate) fn duplicate_column(column: &str, table: &str) -> SqlError {
    SqlError::new(8156, format!("The column '{column}' was specified multiple times for '{table}'."))
}

/// 8158, 8159: a list of column aliases of the wrong length.
pub(crate) fn alias_count(table: &str, too_many_aliases: bool) -> SqlError {
    let (number, word) = if too_many_aliases { (8159, "fewer") } else { (8158, "more") };
    SqlError::new(number, format!("'{table}' has {word} columns than were specified in the column list."))
}

/// 8127-like 108: ORDER BY a position that does not exist.
pub(crate) fn order_position(position: i64) -> SqlError {
    SqlError::with_severity(
        108,
        15,
        format!(
            "The ORDER BY position number {position} is out of range of the number of items in the select \
             list."
        ),
    )
}

/// 104: ORDER BY over a UNION by something that is not in the select list.
pub(crate) fn order_not_in_list() -> SqlError {
    SqlError::with_severity(
        104,
        15,
        "ORDER BY items must appear in the select list if the statement contains a UNION, INTERSECT or \
         EXCEPT operator.",
    )
}

/// 145: ORDER BY something that SELECT DISTINCT has dropped.
pub(crate) fn order_not_distinct() -> SqlError {
    SqlError::with_severity(
        145,
        15,
        "ORDER BY items must appear in the select list if SELECT DISTINCT is specified.",
    )
}

/// 127: a row count of TOP that is negative.
pub(crate) fn negative_row_count() -> SqlError {
    SqlError::with_severity(127, 15, "A TOP or FETCH clause cannot ask for a negative number of rows.")
}

/// 1060: a row count of TOP, OFFSET or FETCH that is not a valid number.
pub(crate) fn bad_row_count() -> SqlError {
    SqlError::with_severity(
        1060,
        15,
        "The number of rows for a TOP, OFFSET or FETCH clause must be an integer that is not negative.",
    )
}

/// 217: views that are nested too deeply or refer to themselves.
pub(crate) fn views_nested_too_deeply() -> SqlError {
    SqlError::new(217, "views nest at most 32 levels deep")
}

/// 4506: a view with one column name twice.
pub(crate) fn view_column_twice(column: &str, view: &str) -> SqlError {
    SqlError::new(4506, format!("the view '{view}' has the column name '{column}' more than once"))
}

/// 4511: a column of a view without a name.
pub(crate) fn unnamed_view_column(position: usize) -> SqlError {
    SqlError::new(4511, format!("column {position} of the view has no name"))
}

/// 11719
pub(crate) fn sequence_in_subquery() -> SqlError {
    SqlError::with_severity(
        11719,
        15,
        "NEXT VALUE FOR function is not allowed in subqueries or derived tables.",
    )
}

/// 11720
pub(crate) fn sequence_in_clause() -> SqlError {
    SqlError::with_severity(
        11720,
        15,
        "NEXT VALUE FOR function is not allowed in the WHERE or GROUP BY clause.",
    )
}

/// 11721
pub(crate) fn sequence_in_distinct() -> SqlError {
    SqlError::with_severity(
        11721,
        15,
        "NEXT VALUE FOR function cannot be used with DISTINCT or a set operator.",
    )
}

/// 11723
pub(crate) fn sequence_with_order() -> SqlError {
    SqlError::with_severity(
        11723,
        15,
        "NEXT VALUE FOR function cannot be used with ORDER BY, unless it has OVER.",
    )
}

/// 11741
pub(crate) fn sequence_in_case() -> SqlError {
    SqlError::with_severity(
        11741,
        15,
        "NEXT VALUE FOR function cannot be used within CASE, CHOOSE, COALESCE, IIF, ISNULL or NULLIF.",
    )
}

/// 11739
pub(crate) fn sequence_with_top() -> SqlError {
    SqlError::with_severity(11739, 15, "NEXT VALUE FOR function cannot be used with TOP.")
}
