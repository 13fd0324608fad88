//! Formats tables and paragraphs as plain text. Pure.

use std::fmt::Write;

use console::{Alignment, measure_text_width, pad_str, truncate_str};

use crate::printable;

/// The maximum line width, in columns.
const WIDTH: usize = 100;
/// The number of spaces between columns.
const GAP: usize = 2;

/// Formats rows so that each column is as wide as its widest cell. The last column is not padded.
pub(super) fn table<const N: usize>(rows: &[[String; N]]) -> String {
    let mut rows = rows.to_vec();
    escape(&mut rows);
    let width =
        |column: usize| rows.iter().map(|row| measure_text_width(&row[column])).max().unwrap_or_default();
    let widths: [usize; N] = std::array::from_fn(width);
    let mut text = String::new();
    for row in &rows {
        let cells: Vec<_> =
            row.iter().zip(widths).map(|(cell, width)| pad_str(cell, width, Alignment::Left, None)).collect();
        writeln!(text, "{}", cells.join("  ").trim_end()).expect("writing to a string does not fail");
    }
    text
}

/// Shortens the widest cells until the rows fit a terminal. A name keeps both ends, and a sentence its beginning.
pub(super) fn narrow<const N: usize>(rows: &mut [[String; N]]) {
    escape(rows);
    let width =
        |column: usize| rows.iter().map(|row| measure_text_width(&row[column])).max().unwrap_or_default();
    let mut limits: [usize; N] = std::array::from_fn(width);
    while limits.iter().sum::<usize>() + GAP * (N - 1) > WIDTH {
        let Some(widest) = limits.iter_mut().max() else { return };
        *widest -= 1;
    }
    for (cell, limit) in rows.iter_mut().flat_map(|row| row.iter_mut().zip(limits)) {
        if measure_text_width(cell) > limit {
            *cell = shortened(cell, limit);
        }
    }
}

fn shortened(cell: &str, width: usize) -> String {
    if cell.contains(' ') {
        return truncate_str(cell, width, "…").into_owned();
    }
    let head = truncate_str(cell, (width - 1) / 2, "");
    let fits = |tail: &&str| measure_text_width(tail) <= width / 2;
    let tail = cell.char_indices().rev().map(|(at, _)| &cell[at..]).take_while(fits).last();
    format!("{head}…{}", tail.unwrap_or_default())
}

/// Keeps every cell on its line. Escapes count towards the width, so this comes first.
fn escape<const N: usize>(rows: &mut [[String; N]]) {
    for cell in rows.iter_mut().flatten() {
        *cell = printable::line(cell).into_owned();
    }
}

/// Wraps text to 100 columns, with `indent` before each line. A longer word is not split.
pub(super) fn paragraph(text: &str, indent: &str) -> String {
    let mut lines = String::new();
    let mut line = String::new();
    for word in text.split_whitespace().map(printable::line) {
        let is_full = indent.len() + line.chars().count() + 1 + word.chars().count() > WIDTH;
        if is_full && !line.is_empty() {
            writeln!(lines, "{indent}{line}").expect("writing to a string does not fail");
            line.clear();
        }
        if !line.is_empty() {
            line.push(' ');
        }
        line.push_str(&word);
    }
    writeln!(lines, "{indent}{line}").expect("writing to a string does not fail");
    lines
}

#[cfg(test)]
mod tests {
    use super::{WIDTH, narrow, paragraph, table};

    #[test]
    fn a_table_fits_a_page_and_long_names_keep_both_ends() {
        let name = format!("//shop/{}/orders", "x".repeat(150));
        let mut rows =
            [[name.clone(), "7".to_owned(), name], ["short".to_owned(), "12".to_owned(), String::new()]];
        narrow(&mut rows);
        let text = table(&rows);
        assert!(text.lines().all(|line| line.chars().count() <= WIDTH), "{text}");
        assert!(rows[0][0].starts_with("//shop/") && rows[0][0].ends_with("/orders"), "{text}");
        assert_eq!((rows[0][1].as_str(), rows[1][0].as_str()), ("7", "short"));
    }

    #[test]
    fn a_long_sentence_keeps_its_beginning() {
        let mut rows = [["7".to_owned(), format!("the queue is disabled{}", ", and more".repeat(20))]];
        narrow(&mut rows);
        assert!(
            rows[0][1].starts_with("the queue is disabled, and") && rows[0][1].ends_with('…'),
            "{rows:?}"
        );
    }

    #[test]
    fn wide_characters_take_two_columns() {
        let rows = [["注文", "1"], ["orders", "2"]].map(|row| row.map(str::to_owned));
        assert_eq!(table(&rows), "注文    1\norders  2\n");
    }

    #[test]
    fn a_paragraph_is_broken_between_words() {
        let text = paragraph(&"word ".repeat(50), "  ");
        assert!(text.lines().all(|line| line.starts_with("  word") && line.len() <= WIDTH), "{text}");
        assert_eq!(text.split_whitespace().count(), 50);
    }
}
