//! The files of `activator init` in several environments, and what their script installs.

use std::fs;
use std::process::Stdio;

use ssbroker::Broker;
use tempfile::TempDir;

use super::init::Newcomer;
use super::stage::{ssbroker, stop, succeed};
use crate::activator::endpoint::{Answer, Endpoint};
use crate::activator::site;
use crate::support;

const OBJECTS: &str = "sys.objects WHERE is_ms_shipped = 0";

async fn count(broker: &Broker, rows: &str) -> i32 {
    broker.batch(&format!("SELECT COUNT(*) FROM {rows}")).await.unwrap().first_row().unwrap().get(0).unwrap()
}

impl Newcomer {
    fn file(&self, name: &str) -> String {
        fs::read_to_string(self.folder.path().join(name)).unwrap_or_default()
    }

    fn connection(&self, database: &str) -> String {
        self.server.embedded.emulator.connection_string(database)
    }

    /// Runs a script with a connection to this database, and returns what it has written to stderr.
    async fn run_script_in(&self, database: &str, script: &str) -> String {
        let mut command = ssbroker(self.folder.path(), &self.connection(database));
        String::from_utf8(command.args(["setup", "run", script]).output().await.unwrap().stderr).unwrap()
    }
}

#[tokio::test]
async fn one_set_of_files_serves_two_databases_and_each_activator_handles_its_own_jobs() {
    let user = Newcomer::new().await;
    user.server.embedded.create_database("Staging").await;
    user.run("activator init mail --jobs --url '${env:HOOK}'").await;
    assert_eq!(user.run_script_in("Staging", "setup.sql").await, "");
    assert_eq!(count(&user.owner, OBJECTS).await, 0);
    user.run("setup run setup.sql").await;
    for database in ["Staging", "Shop"] {
        let send = "DECLARE @name sysname = DB_NAME();".to_owned()
            + &"EXEC ssbroker.send @from = N'//mail/client', @to = N'//mail/service', @text = @name;"
                .repeat(5);
        Broker::connect(&user.connection(database)).await.unwrap().batch(&send).await.unwrap();
    }
    let mut environments = Vec::new();
    for database in ["Staging", "Shop"] {
        let folder = TempDir::new().unwrap();
        for name in ["activator.toml", "webhook.secret"] {
            fs::copy(user.folder.path().join(name), folder.path().join(name)).unwrap();
        }
        let endpoint = Endpoint::start(|_| Answer::status(204));
        let mut command = ssbroker(folder.path(), &user.connection(database));
        command.args(["activator", "run", "--config", "activator.toml"]).env("HOOK", endpoint.url());
        let activator = command.stderr(Stdio::null()).spawn().unwrap();
        endpoint.requests(5).await;
        environments.push((database, endpoint, activator, folder));
    }
    for (database, endpoint, activator, _folder) in environments {
        stop(activator).await;
        assert_eq!(endpoint.texts(), [database; 5]);
    }
}

#[tokio::test]
async fn nothing_is_installed_into_master_even_if_the_client_continues_after_errors() {
    let user = Newcomer::new().await;
    user.run("activator init mail --jobs --login ea -- true").await;
    fs::write(user.folder.path().join("ssms.sql"), ":on error ignore\n:r setup.sql\n").unwrap();
    let master = Broker::connect(&user.connection("master")).await.unwrap();
    for script in ["setup.sql", "ssms.sql"] {
        assert!(user.run_script_in("master", script).await.contains("Database=NAME"));
        assert_eq!(count(&master, OBJECTS).await, 0);
        assert_eq!(count(&master, "sys.database_principals WHERE name LIKE N'ssbroker%'").await, 0);
    }
}

#[tokio::test]
async fn a_named_database_pins_both_files_and_leaving_the_connections_database_is_reported() {
    let user = Newcomer::new().await;
    let staging = user.server.embedded.create_database("Staging").await;
    user.run("activator init mail --minimal --database Shop -- true").await;
    user.run("activator init bills --add -- true").await;
    assert_eq!(user.file("activator.toml").matches("database = \"Shop\"").count(), 2);
    let warning =
        "warning: the connection names the database Staging, but the script changes to Shop with USE";
    assert!(user.run_script_in("Staging", "setup.sql").await.contains(warning));
    assert_eq!(count(&staging, OBJECTS).await, 0);
    assert_eq!(user.run_script_in("shop", "setup.sql").await, "");
    fs::write(user.folder.path().join("visit.sql"), "USE Shop; USE Staging;\nGO 2\n-- USE master\n").unwrap();
    let said = user.run_script_in("Staging", "visit.sql").await;
    assert!(said.contains(warning) && said.lines().count() == 1, "{said}");
}

#[tokio::test]
async fn a_script_without_alter_database_runs_in_a_transaction_and_has_no_objects_of_watches() {
    let user = Newcomer::new().await;
    user.run("activator init mail --jobs --no-enable-broker -- true").await;
    assert!(!user.file("setup.sql").contains("ALTER DATABASE"));
    fs::write(user.folder.path().join("migration.sql"), "BEGIN TRANSACTION\nGO\n:r setup.sql\nCOMMIT\n")
        .unwrap();
    user.run("setup run migration.sql").await;
    assert_eq!(count(&user.owner, "sys.procedures WHERE name = N'send'").await, 1);
    assert_eq!(count(&user.owner, "sys.schemas WHERE name = N'ssbroker_watch'").await, 0);
    assert_eq!(user.run("setup upgrade").await, "");
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_minimal_installation_delivers_without_a_pump_and_without_a_warning() {
    let endpoint = Endpoint::start(|_| Answer::status(204));
    let launch = format!("--kind launch -- {} receive orders_queue --wait 100ms", support::quoted_program());
    for handler in ["--language shell", &format!("--jobs --url {}", endpoint.url()), &launch] {
        let user = Newcomer::new().await;
        if handler == launch {
            // A member of db_owner cannot grant this, so no script of `init` does.
            let master = Broker::connect(&user.connection("master")).await.unwrap();
            master.batch("GRANT VIEW SERVER STATE TO ea").await.unwrap();
        }
        let (mut programs, _) = user.follow_all(&format!("--minimal --login ea {handler}")).await;
        support::until_number(&user.owner, "SELECT COUNT(*) FROM dbo.orders_queue", |left| left == 0).await;
        let checked = succeed(&mut user.limited("activator check --live activator.toml")).await;
        assert!(!checked.contains("warning"), "{handler}: {checked}");
        let warnings =
            site::until(&user.folder.path().join("state"), "orders", |app| Some(app.warnings.clone())).await;
        assert!(warnings.is_empty(), "{handler}: {warnings:?}");
        stop(programs.remove(0)).await;
        let owners = "sys.database_role_members WHERE USER_NAME(role_principal_id) = N'db_owner' AND member_principal_id > 1";
        assert_eq!(count(&user.owner, owners).await, 0);
        assert_eq!(
            count(&user.owner, "sys.schemas WHERE name LIKE N'ssbroker%'").await,
            i32::from(handler != launch)
        );
        assert_eq!(user.run("setup upgrade").await, "");
        let printed = user.run(&format!("activator init orders --force --minimal {handler}")).await;
        assert!(printed.contains("no ssbroker.send"), "{printed}");
    }
    assert_eq!(endpoint.texts(), ["hello"]);
}
