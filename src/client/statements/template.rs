//! Statements that are kept in `.sql` files, so that they can be read without Rust.
//!
//! A file marks the parts that vary as sqlcmd does, with `$(name)`. The server gets one line without comments.

/// Embeds a file as a [`Template`], which is prepared at its first use. The path is relative to the calling file.
macro_rules! template {
    ($path:literal) => {{
        use $crate::client::statements::template::Template;
        static TEMPLATE: std::sync::LazyLock<Template> =
            std::sync::LazyLock::new(|| Template::new(include_str!($path)));
        &*TEMPLATE
    }};
}
pub(super) use template;

/// The text of a file, without comments and indentation.
pub(super) struct Template(String);

impl Template {
    /// The file may have `--` comments, but no string literal that spans lines.
    pub(super) fn new(source: &str) -> Self {
        let mut text = String::with_capacity(source.len());
        for line in source.lines().map(|line| without_comment(line).trim()).filter(|line| !line.is_empty()) {
            if !(text.is_empty() || text.ends_with('(') || line.starts_with(')')) {
                text.push(' ');
            }
            text.push_str(line);
        }
        Self(text)
    }

    /// The text of a file without placeholders.
    pub(super) fn text(&self) -> &str {
        &self.0
    }

    /// Replaces each placeholder by its value. Values are not searched again, so a queue's name may look like one.
    pub(super) fn fill(&self, values: &[(&str, &str)]) -> String {
        let mut text =
            String::with_capacity(self.0.len() + values.iter().map(|(_, value)| value.len()).sum::<usize>());
        let mut parts = self.0.split("$(");
        text.extend(parts.next());
        for (name, rest) in parts.filter_map(|part| part.split_once(')')) {
            let value = values.iter().find(|(known, _)| *known == name);
            text.extend([value.expect("every placeholder of a statement has a value").1, rest]);
        }
        text
    }
}

fn without_comment(line: &str) -> &str {
    let is_outside_string = |at: &usize| line[..*at].matches('\'').count().is_multiple_of(2);
    line.match_indices("--").map(|(at, _)| at).find(is_outside_string).map_or(line, |at| &line[..at])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_and_indentation_are_dropped_and_values_stay_text() {
        let source =
            "-- it's a comment\r\nSELECT N'a -- b' -- $(none)\r\n\r\nFROM (\n    $(one)\n) AS $(two);\n";
        let text = Template::new(source).fill(&[("one", "[$(two) -- x]"), ("two", "t")]);
        assert_eq!(text, "SELECT N'a -- b' FROM ([$(two) -- x]) AS t;");
    }
}
