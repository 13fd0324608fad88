//! Names the tables whose deletes cascade to a watched table.
//!
//! A cascade fires no trigger if its DELETE has OUTPUT without INTO. So a trigger watch puts a guard on those tables:
//! an empty trigger, for which SQL Server rejects such a DELETE. `ssbroker_internal.update_guards` creates the guards.

use super::catalog::rows;
use super::definition::{Capture, Watch, typed};
use crate::cli::exit::CliError;
use crate::client::{Broker, Part};
use crate::printable::shell_command;

const GUARDED_TABLES: &str = include_str!("queries/guarded_tables.sql");

/// The query of the function `ssbroker_internal.cascading_tables`, which a dry run may not find in the database.
fn query_of_cascading_tables() -> Option<&'static str> {
    let (_, function) =
        Part::Watches.script().split_once("FUNCTION [ssbroker_internal].[cascading_tables]")?;
    let query = &function[function.find("WITH ")?..];
    query.split_inclusive(';').next()
}

/// The sorted names of the tables on which the watch needs a guard, and has none yet.
pub(super) async fn unguarded_tables(broker: &Broker, watch: &Watch) -> Result<Vec<String>, CliError> {
    if watch.capture != Capture::Trigger {
        return Ok(Vec::new());
    }

    let cascading = query_of_cascading_tables()
        .ok_or_else(|| CliError::failed("the script of the watches lacks the function cascading_tables"))?;
    let sql = format!(
        "DECLARE @table int = OBJECT_ID(@P2), @operations nvarchar(3) = @P3;\n{cascading}\n{GUARDED_TABLES}"
    );
    let values = [watch.name.as_str().into(), watch.quoted_table().into(), watch.operation_letters().into()];
    let results = broker.execute(&sql, &values).await?;

    let guarded = rows(&results, 1).iter().map(|row| row.get(0)).collect::<Result<Vec<i32>, _>>()?;
    let mut tables = Vec::new();
    for row in rows(&results, 0) {
        if !guarded.contains(&row.get::<i32>("table_id")?) {
            tables.push(typed(&row.get::<String>("schema_name")?, &row.get::<String>("table_name")?));
        }
    }
    tables.sort();
    Ok(tables)
}

/// What a script that puts guards on these tables means for their writers.
pub(super) fn note(tables: &[String]) -> String {
    format!(
        "note: the watch puts an empty trigger on each table whose deletes cascade to the watched one: {}. A DELETE \
         with OUTPUT without INTO then fails there with error 334, because the watch would miss its cascade. \
         In EF Core 7 and later, declare a trigger with HasTrigger there too",
        tables.join(", ")
    )
}

/// An upgrade adds no guard, because that can break the application's deletes.
pub(super) fn upgrade_warning(watch: &Watch, tables: &[String]) -> String {
    format!(
        "it misses the cascade of a DELETE with OUTPUT without INTO on {}, and is stale until you run `{}`. \
         Such a DELETE then fails with error 334, so in EF Core 7 and later, first declare a trigger with \
         HasTrigger there",
        tables.join(", "),
        shell_command("watch refresh", &[&watch.name], "--yes")
    )
}
