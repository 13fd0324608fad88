//! The condition that a message body contains a text.

use crate::client::statements::template::template;
use crate::client::statements::{Argument, Statement};
use crate::client::values::SqlValue;

/// The most bytes of UTF-8 that a searched text may have. CHARINDEX finds no text of more than 8,000 bytes.
pub(crate) const MAX_SEARCHED_BYTES: usize = 1_000;

/// A condition that holds if the body in `column` contains the text of [`Statement::bind_searched`], in UTF-16 or UTF-8.
/// The text has no wildcards, and its case matters. The headers of an envelope are not searched.
pub(crate) fn contains(column: &str) -> String {
    let content = template!("sql/envelope_content.sql").fill(&[("body", column)]);
    template!("sql/containing.sql").fill(&[("content", &content)])
}

impl Statement<'_> {
    /// Adds `@searched` and `@searched_utf8` for [`contains`]. The text must have 1 to [`MAX_SEARCHED_BYTES`] bytes.
    pub(crate) fn bind_searched(self, text: &str) -> Self {
        self.bind("@searched", "nvarchar(1000)", Argument::Value(SqlValue::from(text))).bind(
            "@searched_utf8",
            "varbinary(1000)",
            Argument::Value(SqlValue::from(text.as_bytes())),
        )
    }
}
