//! Reads a number, date, time or GUID as text, without loss and without an error. Pure.
//!
//! A migration can give the column another type, and a failed conversion would doom the writer's transaction.
//! TRY_CONVERT is no help, because it does not exist at compatibility level 100.

/// The text of a column that has this type today. It is NULL if a later type does not fit.
pub(super) fn exact_text(column: &str, type_name: &str) -> String {
    let plain = format!("TRY_CAST({column} AS nvarchar(60))");
    let is_number = format!("TRY_CAST({plain} AS float) IS NOT NULL");
    // The plain text of these types is rounded. CONVERT has no such loss, but rejects its style for other types.
    let (fits, style) = match type_name {
        "float" | "real" => (is_number, 3),
        "money" | "smallmoney" => (is_number, 2),
        "datetime" | "smalldatetime" => (format!("{plain} LIKE N'%:%'"), 126),
        _ => return plain,
    };
    format!("CASE WHEN {fits} THEN CONVERT(nvarchar(60), {column}, {style}) END")
}
