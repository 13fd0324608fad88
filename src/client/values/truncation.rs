//! Truncates text to the length of an `nvarchar` column.

/// The longest prefix of `text` with at most `units` UTF-16 units. It never splits a surrogate pair.
pub(crate) fn truncate_utf16(text: &str, units: usize) -> &str {
    let mut used = 0;
    let first_excluded = text.char_indices().find(|(_, character)| {
        used += character.len_utf16();
        used > units
    });
    first_excluded.map_or(text, |(end, _)| &text[..end])
}

#[cfg(test)]
mod tests {
    use super::truncate_utf16;

    #[test]
    fn length_is_counted_as_sql_server_counts_it() {
        assert_eq!(truncate_utf16("short", 9), "short");
        assert_eq!(truncate_utf16("日本語", 3), "日本語");
        assert_eq!(truncate_utf16("ééé", 2), "éé");
        assert_eq!(truncate_utf16("x😀😀", 4), "x😀");
    }
}
