//! The scripts of `sql/`: each runs twice, the tear-down leaves nothing, and Microsoft's parser accepts them.

use std::path::{Path, PathBuf};
use std::process::Command;

use ssbroker::client::Broker;

use crate::support::{Backend, Embedded, run_script};

fn scripts() -> Vec<PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("sql");
    let entries = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let mut scripts: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|e| e == "sql")).collect();
    scripts.sort();
    scripts
}

async fn objects(broker: &Broker) -> Vec<String> {
    let sql = "SELECT name FROM sys.services WHERE service_id > 65535 UNION ALL \
               SELECT name FROM sys.service_queues WHERE is_ms_shipped = 0 UNION ALL \
               SELECT name FROM sys.service_contracts WHERE service_contract_id > 65535 UNION ALL \
               SELECT name FROM sys.service_message_types WHERE message_type_id > 65535 UNION ALL \
               SELECT name FROM sys.event_notifications UNION ALL SELECT name FROM sys.tables";
    let rows = broker.batch(sql).await.unwrap().into_rows();
    rows.iter().map(|row| row.get("name").unwrap()).collect()
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn every_script_runs_twice_and_the_tear_down_leaves_nothing() {
    let embedded = Embedded::start().await;
    let broker = Broker::connect(&embedded.connection_string()).await.unwrap();
    broker.batch("CREATE DATABASE scripts").await.unwrap();
    let broker = Broker::connect(&embedded.emulator.connection_string("scripts")).await.unwrap();
    let scripts = scripts();
    assert_eq!(scripts.len(), 21);
    let mut most = 0;
    for script in &scripts {
        let text = std::fs::read_to_string(script).unwrap();
        run_script(&broker, &text).await;
        run_script(&broker, &text).await;
        most = most.max(objects(&broker).await.len());
    }
    assert_eq!(most, 52);
    assert_eq!(objects(&broker).await, [] as [&str; 0]);
}

#[tokio::test]
async fn the_tear_down_deletes_messages_only_when_told_to() {
    let server = super::at_server::AtServer::start(include_str!("../../sql/02-objects.sql")).await;
    run_script(&server.owner, include_str!("../../sql/07-sending.sql")).await;
    let messages = "DECLARE @h uniqueidentifier;
        BEGIN DIALOG @h FROM SERVICE [//ssbroker/digest/Client] TO SERVICE '//ssbroker/digest/Service'
            ON CONTRACT [//ssbroker/digest/Contract] WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @h MESSAGE TYPE [//ssbroker/digest/Request] (0x01);
        ALTER QUEUE dbo.DigestQueue WITH STATUS = OFF;
        SEND ON CONVERSATION @h MESSAGE TYPE [//ssbroker/digest/Request] (0x02);
        INSERT INTO ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason)
            VALUES (SYSUTCDATETIME(), N'a', N'b', N'c', N'd', N'e');";
    server.batch(messages).await;
    let before = objects(&server.owner).await;
    let script = include_str!("../../sql/99-teardown.sql");
    let stopped = server.run_with(&["setup", "run", "-"], script.as_bytes()).await;
    assert!(stopped.err.contains("would delete 3 messages"), "{stopped:?}");
    assert_eq!(objects(&server.owner).await, before);
    run_script(&server.owner, &script.replace("@delete_messages bit = 0", "@delete_messages bit = 1")).await;
    assert_eq!(objects(&server.owner).await, [] as [&str; 0]);
}

/// Tables that an earlier version of the scripts made get the indexes too.
#[tokio::test]
async fn a_script_adds_the_indexes_that_are_missing() {
    let embedded = Embedded::start().await;
    let broker = Broker::connect(&embedded.connection_string()).await.unwrap();
    broker.batch("CREATE DATABASE scripts").await.unwrap();
    let broker = Broker::connect(&embedded.emulator.connection_string("scripts")).await.unwrap();
    let indexes = [
        ("05-dead-letters", "attempts", "ix_attempts_last_attempt"),
        ("05-dead-letters", "dead_letters", "ix_dead_letters_parked"),
        ("07-sending", "unsent", "ix_unsent_noted"),
        ("07-sending", "sent_messages", "ix_sent_messages_sent"),
        ("09-waiters", "waiters", "ix_waiters_requester"),
        ("09-waiters", "waiters", "ix_waiters_deadline"),
        ("10-retries", "retries", "ix_retries_message"),
    ];
    for (script, table, index) in indexes {
        let path = format!("{}/sql/{script}.sql", env!("CARGO_MANIFEST_DIR"));
        let text = std::fs::read_to_string(path).unwrap();
        let count = format!(
            "SELECT COUNT(*) AS n FROM sys.indexes WHERE name = N'{index}' AND object_id = OBJECT_ID(N'ssbroker.{table}')"
        );
        for found in [0, 1, 1] {
            if found == 0 {
                run_script(&broker, &text).await;
                broker.batch(&format!("DROP INDEX [{index}] ON [ssbroker].[{table}]")).await.unwrap();
            } else {
                run_script(&broker, &text).await;
            }
            let results = broker.batch(&count).await.unwrap();
            assert_eq!(results.first_row().unwrap().get::<i32>("n").unwrap(), found, "{index}");
        }
    }
}

/// Returns the path of `tsql-check`, or reports that the test is skipped.
#[cfg(unix)]
fn microsofts_parser() -> Option<PathBuf> {
    crate::support::set_deadline();
    let tool = Path::new(env!("CARGO_MANIFEST_DIR")).join("tools/tsql-check");
    let is_installed = Command::new(&tool).arg("--installed").status().is_ok_and(|status| status.success());
    if !is_installed {
        crate::support::skip("Microsoft's parser is not installed; run `.ci/install parser`");
    }
    is_installed.then_some(tool)
}

#[cfg(unix)]
#[test]
fn every_script_passes_microsofts_parser() {
    let Some(tool) = microsofts_parser() else { return };
    let output = Command::new(tool).arg("--sql-2016").args(scripts()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

/// Fails unless Microsoft's parser accepts the script as SQL Server 2016.
#[cfg(unix)]
pub(crate) fn assert_sql_2016(text: &str) {
    let Some(tool) = microsofts_parser() else { return };
    let script = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(script.path(), text).unwrap();
    let output = Command::new(tool).arg("--sql-2016").arg(script.path()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
}

#[cfg(unix)]
#[test]
fn the_t_sql_of_the_recipes_passes_microsofts_parser() {
    let page = include_str!("../../samples/recipes.md");
    let mut texts: Vec<&str> =
        page.split("```sql\n").skip(1).map(|rest| rest.split("```").next().unwrap()).collect();
    assert!(!texts.is_empty());
    texts.extend([
        include_str!("../../samples/warehouse/shop.sql"),
        include_str!("../../samples/warehouse/load.sql"),
    ]);
    assert_sql_2016(&texts.join("\nGO\n"));
}

#[tokio::test]
async fn a_script_that_leaves_its_transaction_open_fails() {
    let server = super::at_server::AtServer::start("CREATE TABLE dbo.Notes (n int)").await;
    let script = "BEGIN TRANSACTION\nGO\nINSERT INTO dbo.Notes VALUES (1)\nGO\n";
    let open = server.run_with(&["setup", "run", "-"], script.as_bytes()).await;
    assert!(open.err.contains("has left a transaction open"), "{open:?}");
    server.run_with(&["setup", "run", "-"], format!("{script}COMMIT").as_bytes()).await;
    assert_eq!(server.batch("SELECT n FROM dbo.Notes").await.into_rows().len(), 1);
}
