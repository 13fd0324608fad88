//! Procedures of the server that are written in T-SQL: `system.sql` and `reflection.sql`.
//!
//! They run like user-defined procedures, with the caller's permissions.

use std::sync::{Arc, LazyLock};

use crate::engine::same_name;

/// The prefix of every procedure's text.
const BEGINNING: &str = "CREATE PROCEDURE sys.";

static ALL: LazyLock<Vec<(&'static str, Arc<str>)>> = LazyLock::new(|| {
    let texts = [include_str!("system.sql"), include_str!("reflection.sql")]
        .into_iter()
        .flat_map(|it| it.split("\nGO\n"));
    let named = |text: &'static str| {
        let text = &text[text.find(BEGINNING)?..];
        let name = text[BEGINNING.len()..].split_whitespace().next()?;
        Some((name, text.into()))
    };
    texts.filter_map(named).collect()
});

/// Returns the text of the procedure with this name. Names such as `sp_columns_100` are the variants of later versions.
pub(super) fn text(schema: Option<&str>, name: &str) -> Option<&'static Arc<str>> {
    if !schema.is_none_or(|schema| same_name(schema, "sys") || same_name(schema, "dbo")) {
        return None;
    }
    let find = |name: &str| ALL.iter().find(|(known, _)| same_name(known, name)).map(|(_, text)| text);
    find(name).or_else(|| find(name.strip_suffix("_100").or(name.strip_suffix("_90"))?))
}
