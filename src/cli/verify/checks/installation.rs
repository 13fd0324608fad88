//! The scripts install, upgrade and remove ssbroker's objects.

use super::super::problem::{Outcome, Problem, same};
use super::super::scratch::Scratch;
use super::watches::Events;
use crate::client::Table;

const EXAMPLE: [(&str, &str); 2] = [
    ("sql/02-objects.sql", include_str!("../../../../sql/02-objects.sql")),
    ("sql/03-external-activation.sql", include_str!("../../../../sql/03-external-activation.sql")),
];
const TEARDOWN: &str = include_str!("../../../../sql/99-teardown.sql");
/// The scripts of schema version 1: its shared objects, and a trigger watch on `dbo.Orders`.
const SCHEMA_1: [&str; 2] = [include_str!("schema_1/tables.sql"), include_str!("schema_1/watch-orders.sql")];

const OBJECTS: &str =
    "SELECT (SELECT COUNT(*) FROM sys.objects WHERE is_ms_shipped = 0), (SELECT COUNT(*) FROM sys.schemas),
    (SELECT COUNT(*) FROM sys.database_principals), (SELECT COUNT(*) FROM sys.services),
    (SELECT COUNT(*) FROM sys.service_contracts), (SELECT COUNT(*) FROM sys.service_message_types),
    (SELECT COUNT(*) FROM sys.change_tracking_databases WHERE database_id = DB_ID());";

pub(super) async fn twice_and_removed(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE TABLE dbo.Orders (id int NOT NULL PRIMARY KEY);").await?;
    let before = scratch.run(OBJECTS).await?;

    for is_first in [true, false] {
        // Unlike a script, this creates the table types and the procedures that use them in one transaction.
        if is_first {
            let installed = scratch.broker.install().await.and_then(|it| it.into_result());
            require_installed(scratch, installed.map_err(Problem::from)).await?;
        } else {
            scratch.script("ssbroker's tables", &Table::script_of_all()).await?;
        }
        for (name, script) in EXAMPLE {
            scratch.script(name, script).await?;
        }
        for mode in ["trigger", "tracking"] {
            scratch.command(&format!("watch add dbo.Orders --capture {mode} --as {mode} --yes")).await?;
        }
    }
    same("the script of an upgrade", &scratch.command("setup upgrade").await?, &"")?;

    for mode in ["trigger", "tracking"] {
        scratch.command(&format!("watch remove {mode} --yes")).await?;
    }
    scratch.script("sql/99-teardown.sql", TEARDOWN).await?;
    scratch.expect(OBJECTS, &before).await?;
    Ok("Broker::install works, every script can run again, and the teardown leaves nothing".to_owned())
}

/// Upgrades between two changes of a watched table, and expects both events.
pub(super) async fn upgrade(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE TABLE dbo.Orders (id int NOT NULL PRIMARY KEY, n int NULL);").await?;
    for script in SCHEMA_1 {
        scratch.script("a script of an earlier version", script).await?;
    }
    scratch.run("INSERT INTO dbo.Orders VALUES (1, 1);").await?;

    require_installed(scratch, scratch.command("setup upgrade --yes").await).await?;
    same("the script of a second upgrade", &scratch.command("setup upgrade").await?, &"")?;

    let update = scratch.statement("UPDATE dbo.Orders SET n = 2;");
    let results = scratch.broker.execute(&update, &[]).await?;
    same("the row counts of an update", &results.row_counts(), &[1])?;
    let events = Events::open(scratch, "Orders").await?.take(2).await?;
    same(
        "the values in the events",
        &events.iter().map(|it| &it["after"]["n"]).collect::<Vec<_>>(),
        &[1, 2],
    )?;
    Ok("a watch of version 1 is upgraded, and its unread event arrives first".to_owned())
}

async fn require_installed<T>(scratch: &Scratch, installed: Outcome<T>) -> Outcome {
    let completed =
        scratch.complete_if_failed(&installed, "ssbroker's tables", &Table::script_of_all()).await;
    installed.and(completed)
}
