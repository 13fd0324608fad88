//! Writes the T-SQL expressions that turn a row into JSON. Pure.

use super::column_text::exact_text;
use super::shape::Column;
use crate::client::quote;
use crate::client::quoted_text;

/// Types that FOR JSON writes without loss.
const JSON_TYPES: &str = "bit tinyint smallint int date time smalldatetime datetime datetime2 datetimeoffset \
     char varchar nchar nvarchar binary varbinary timestamp uniqueidentifier xml json";
/// CONCAT accepts at most 254 arguments.
const MAX_ARGUMENTS: usize = 250;
const AS_OBJECT: &str = "FOR JSON PATH, WITHOUT_ARRAY_WRAPPER, INCLUDE_NULL_VALUES";

/// The columns as a JSON object. Each comes with the expression that reads it.
///
/// Names and values that FOR JSON cannot write get a placeholder that is replaced afterwards. A placeholder cannot
/// match inside a value, where quotes are escaped.
pub(super) fn object(columns: &[(&Column, String)]) -> String {
    let mut fields = Vec::new();
    let mut replacements = Vec::new();
    let mut numbers = Vec::new();
    for (column, value) in columns {
        let label = format!("{}:", json_text(&column.name));
        if let Some(number) = exact_float(value, &column.type_name) {
            let separator = if numbers.is_empty() { "" } else { "," };
            fields.extend(numbers.is_empty().then(|| "0 AS [ssbroker numbers]".to_owned()));
            numbers.extend([quoted_text(&format!("{separator}{label}")), number]);
            continue;
        }

        // FOR JSON PATH reads a dot as nesting.
        let mut alias = column.name.clone();
        if alias.contains('.') {
            alias = format!("ssbroker column {}", replacements.len());
            replacements.push((format!("\"{alias}\":"), quoted_text(&label)));
        }
        fields.push(format!("{} AS {}", json_value(value, &column.type_name), quote(&alias)));
    }

    replacements
        .extend((!numbers.is_empty()).then(|| ("\"ssbroker numbers\":0".to_owned(), concat(&numbers))));
    let json = format!("(SELECT {} {AS_OBJECT})", fields.join(", "));
    if replacements.is_empty() {
        return json;
    }

    // The result of REPLACE keeps the collation, and one COLLATE directly after another is a syntax error.
    let replaced = replacements
        .iter()
        .fold(format!("{json} COLLATE Latin1_General_BIN2"), |json, (placeholder, text)| {
            format!("REPLACE({json}, {}, {text})", quoted_text(placeholder))
        });
    format!("{replaced} COLLATE DATABASE_DEFAULT")
}

/// The field `changed` of an update, with a comma before it. Each column comes with the condition that it has changed.
pub(super) fn changed_field(columns: &[(&Column, String)]) -> String {
    let name = |(column, differs): &(&Column, String)| {
        format!("CASE WHEN {differs} THEN {} END", quoted_text(&format!(",{}", json_text(&column.name))))
    };
    let names: Vec<String> = columns.iter().map(name).collect();
    if names.is_empty() {
        return "N',\"changed\":[]'".to_owned();
    }
    format!("CONCAT(N',\"changed\":[', STUFF({}, 1, 1, N''), N']')", concat(&names))
}

pub(super) fn json_text(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

/// Joins any number of texts without truncating them.
fn concat(parts: &[String]) -> String {
    let chunk = |parts: &[String]| format!("CONCAT(CAST(N'' AS nvarchar(max)), {})", parts.join(", "));
    parts.chunks(MAX_ARGUMENTS).map(chunk).collect::<Vec<_>>().join(" + ")
}

/// Exact numbers become strings, which JavaScript does not round. So do the types that FOR JSON rejects.
fn json_value(column: &str, type_name: &str) -> String {
    match type_name {
        "money" | "smallmoney" => format!("CONVERT(nvarchar(50), {column}, 2)"),
        "bigint" | "decimal" | "numeric" => format!("CAST({column} AS nvarchar(50))"),
        "image" => format!("CAST({column} AS varbinary(max))"),
        _ if JSON_TYPES.split_whitespace().any(|known| known == type_name) => column.to_owned(),
        _ => format!("CAST({column} AS nvarchar(max))"),
    }
}

/// The JSON of a column that can hold a float. FOR JSON writes 16 digits, and a float needs 17.
fn exact_float(column: &str, type_name: &str) -> Option<String> {
    let digits = |float: String| format!("CONVERT(nvarchar(30), {float}, 3)");
    match type_name {
        // The detour through text keeps the JSON valid if a migration changes the type.
        "float" | "real" => {
            let float = format!("TRY_CAST({} AS float)", exact_text(column, type_name));
            Some(format!("ISNULL({}, N'null')", digits(float)))
        }
        "sql_variant" => {
            let is = |types: &str| {
                format!("CAST(SQL_VARIANT_PROPERTY({column}, 'BaseType') AS sysname) IN ({types})")
            };
            let string = |value: String| format!("CONCAT(N'\"', {value}, N'\"')");
            Some(format!(
                "CASE WHEN {} THEN {} WHEN {} THEN {} WHEN {} THEN {} ELSE STUFF(REPLACE((SELECT {column} AS v, 0 AS \
                 [ssbroker end] {AS_OBJECT}) COLLATE Latin1_General_BIN2, N',\"ssbroker end\":0}}', N''), 1, 5, N'') END",
                is("N'float', N'real'"),
                digits(format!("CAST({column} AS float)")),
                is("N'money', N'smallmoney'"),
                string(json_value(&format!("CAST({column} AS money)"), "money")),
                is("N'bigint', N'decimal', N'numeric'"),
                string(json_value(column, "decimal")),
            ))
        }
        _ => None,
    }
}
