//! The tables that a program can ask for, and the comparison of their columns with those in the scripts. Pure.

use std::collections::BTreeMap;

use super::parts::Part;
use super::verification::{Finding, Verification};
use crate::client::error::Result;
use crate::client::statements::setup_tables as texts;
use crate::client::values::Results;

/// The tables that optional features of the library need. Plain sending and receiving needs none of them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Table {
    /// `ssbroker.attempts` and `ssbroker.dead_letters` (`sql/05-dead-letters.sql`): for workers that
    /// dead-letter poison messages.
    DeadLetters,
    /// `ssbroker.unsent`, `ssbroker.sent_messages` and procedures (`sql/07-sending.sql`): for repairing
    /// dialogs and for sends under an identifier.
    Sending,
    /// `ssbroker.delayed_messages` (`sql/08-delayed-messages.sql`): for sending later.
    DelayedMessages,
    /// `ssbroker.waiters` and `ssbroker.waiter_messages` (`sql/09-waiters.sql`): for requests that are
    /// remembered beyond a restart.
    Waiters,
    /// `ssbroker.retries` (`sql/10-retries.sql`): for workers with a retry schedule.
    Retries,
    /// `ssbroker.work_items` (`sql/11-work-items.sql`): for jobs and for the long worker. A member of `db_owner` also
    /// gets the settings and the history of jobs (`sql/12-job-control.sql`).
    WorkItems,
    /// `ssbroker.handled_messages` (`sql/12-handled-messages.sql`): for workers that skip messages they have
    /// handled before.
    HandledMessages,
    /// `ssbroker.runs` (`sql/13-runs.sql`): for the activator's run history.
    Runs,
    /// `ssbroker.leases` (`sql/14-leases.sql`): for an active/standby pair of activators.
    Leases,
    /// The procedures `ssbroker.send` and `ssbroker.schedule` and their pump (`sql/15-pump.sql`, `sql/16-send.sql`,
    /// `sql/17-schedules.sql`): for sending from T-SQL, for schedules, and for delayed messages without a running
    /// program. It includes `Sending` and `DelayedMessages`.
    SendProcedure,
}

/// A table in the schema `ssbroker`: its name and its columns, each with its declared type.
#[derive(Debug)]
struct Shape {
    name: &'static str,
    columns: Vec<(&'static str, String)>,
}

impl Table {
    /// The tables for senders, workers and a single activator.
    pub(crate) const WITHOUT_PUMP: [Table; 8] = [
        Table::DeadLetters,
        Table::Sending,
        Table::DelayedMessages,
        Table::Waiters,
        Table::Retries,
        Table::WorkItems,
        Table::HandledMessages,
        Table::Runs,
    ];

    /// The script that creates or upgrades all tables and procedures, and keeps their rows.
    pub(crate) fn script_of_all() -> String {
        Part::script_of(Part::all())
    }

    /// The part that gives a program all of this, together with the parts that it needs.
    pub(super) fn part(self) -> Part {
        match self {
            Table::DeadLetters => Part::DeadLetters,
            Table::Sending => Part::Sending,
            Table::DelayedMessages => Part::DelayedMessages,
            Table::Waiters => Part::Waiters,
            Table::Retries => Part::Retries,
            Table::WorkItems => Part::JobControl,
            Table::HandledMessages => Part::HandledMessages,
            Table::Runs => Part::Runs,
            Table::Leases => Part::Leases,
            Table::SendProcedure => Part::Schedules,
        }
    }
}

/// The tables that a script makes, as their first version had them. Our scripts give every column a line of its own.
fn shapes(part: Part) -> impl Iterator<Item = Shape> {
    part.own_script().split("CREATE TABLE [ssbroker].[").skip(1).filter_map(|rest| {
        let (name, body) = rest.split_once("] (\n")?;
        let lines = body.lines().take_while(|line| line.trim() != ");");
        Some(Shape { name, columns: lines.filter_map(column).collect() })
    })
}

/// Parses the line of a column. Returns `None` for constraints and indexes, whose lines begin with a capital letter.
fn column(line: &'static str) -> Option<(&'static str, String)> {
    let (name, rest) = line.trim().split_once(' ')?;
    if !name.starts_with(|first: char| first.is_ascii_lowercase()) {
        return None;
    }
    let ends = [" IDENTITY", " COLLATE", " NOT NULL", " NULL"];
    let end = ends.iter().filter_map(|end| rest.find(end)).min().unwrap_or(rest.len());
    Some((name, texts::column_type(&rest[..end], !rest.contains(" NOT NULL"))))
}

/// The columns of the tables in the schema `ssbroker`, by table and name, each with its type as a declaration would
/// write it.
#[derive(Debug, Default)]
pub(super) struct Columns(BTreeMap<String, BTreeMap<String, String>>);

impl Columns {
    pub(super) fn read(results: Results) -> Result<Self> {
        let mut columns = Self::default();
        for row in results.into_rows() {
            let name: String = row.get("type_name")?;
            let ty = full_type(&name, row.get("max_length")?, row.get("scale")?);
            let ty = texts::column_type(&ty, row.get("is_nullable")?);
            columns.0.entry(row.get("table_name")?).or_default().insert(row.get("column_name")?, ty);
        }
        Ok(columns)
    }

    /// Compares them with the tables of a part. Columns beyond those known are left alone.
    pub(super) fn compare(&self, part: Part, verification: &mut Verification) {
        for Shape { name: table, columns } in shapes(part) {
            let object = format!("table ssbroker.{table}");
            let Some(existing) = self.0.get(table) else {
                verification.missing.push(Finding::absent(&object, part));
                continue;
            };
            for (column, declared) in columns {
                let (problem, statement) = match existing.get(column) {
                    Some(existing) if *existing == declared => continue,
                    Some(existing) => (
                        format!("its column {column} is {existing}, not {declared}"),
                        texts::alter_column(table, column, &declared),
                    ),
                    None => {
                        (format!("it lacks the column {column}"), texts::add_column(table, column, &declared))
                    }
                };
                verification.different.push(Finding { object: object.clone(), problem, statement });
            }
        }
    }

    /// Whether a table of the part exists without a column that no script would add.
    pub(super) fn lack_any_of(&self, part: Part) -> bool {
        shapes(part).any(|shape| {
            let existing = self.0.get(shape.name);
            existing.is_some_and(|it| shape.columns.iter().any(|(column, _)| !it.contains_key(*column)))
        })
    }
}

/// A type with its length or scale, as declared. Lengths of Unicode text count bytes in the catalog.
fn full_type(name: &str, max_length: i32, scale: i32) -> String {
    match name {
        "nvarchar" | "nchar" if max_length > 0 => format!("{name}({})", max_length / 2),
        "varchar" | "char" | "varbinary" | "binary" if max_length > 0 => format!("{name}({max_length})"),
        "nvarchar" | "varchar" | "varbinary" => format!("{name}(max)"),
        "datetime2" | "datetimeoffset" | "time" => format!("{name}({scale})"),
        _ => name.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn types_are_written_as_they_are_declared() {
        assert_eq!(full_type("nvarchar", 512, 0), "nvarchar(256)");
        assert_eq!(full_type("varbinary", -1, 0), "varbinary(max)");
        assert_eq!(full_type("datetime2", 7, 3), "datetime2(3)");
        assert_eq!(full_type("bigint", 8, 0), "bigint");
    }

    #[test]
    fn columns_are_read_from_the_scripts() {
        let shapes: Vec<Shape> =
            Part::all().filter(|part| *part != Part::JobControl).flat_map(shapes).collect();
        let counts: Vec<_> = shapes.iter().map(|shape| (shape.name, shape.columns.len())).collect();
        assert_eq!(
            counts,
            [
                ("attempts", 5),
                ("dead_letters", 13),
                ("unsent", 11),
                ("sent_messages", 3),
                ("delayed_messages", 9),
                ("waiters", 9),
                ("waiter_messages", 4),
                ("retries", 16),
                ("work_items", 18),
                ("handled_messages", 3),
                ("runs", 9),
                ("leases", 6),
            ]
        );
        assert_eq!(shapes[0].columns[0], ("conversation_handle", "uniqueidentifier NOT NULL".to_owned()));
        assert_eq!(shapes[0].columns[3], ("last_reason", "nvarchar(2000) NULL".to_owned()));
    }

    #[test]
    fn a_missing_column_and_a_different_one_are_named_with_their_statements() {
        let mut found = Columns::default();
        for table in shapes(Part::DeadLetters) {
            let all = table.columns.into_iter().map(|(name, declared)| (name.to_owned(), declared));
            found.0.insert(table.name.to_owned(), all.collect());
        }
        let mut verification = Verification::default();
        found.compare(Part::DeadLetters, &mut verification);
        assert!(verification.is_complete(), "{verification}");
        let letters = found.0.get_mut("dead_letters").unwrap();
        letters.remove("reason");
        letters.insert("attempts".to_owned(), "smallint NOT NULL".to_owned());
        found.0.remove("attempts");
        found.compare(Part::DeadLetters, &mut verification);
        assert_eq!(verification.missing()[0].object, "table ssbroker.attempts");
        let statements: Vec<&str> =
            verification.different().iter().map(|finding| finding.statement.as_str()).collect();
        assert_eq!(
            statements,
            [
                "EXEC (N'SET LOCK_TIMEOUT 5000; ALTER TABLE [ssbroker].[dead_letters] ALTER COLUMN [attempts] int NOT NULL;');",
                "EXEC (N'SET LOCK_TIMEOUT 5000; ALTER TABLE [ssbroker].[dead_letters] ADD [reason] nvarchar(2000) NOT NULL;');",
            ]
        );
    }
}
