//! The recorded files of a release, and an emulator that has its objects.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use ssbroker::client::Broker;
use tempfile::TempDir;

use super::database::{UPGRADE, restore};
use crate::pump::stage::Stage;
use crate::released::v0_1_0_ab172c2::SCRIPTS as FIRST;
use crate::support::{Backend, Embedded, InDatabase, recorded, run_script, without_server, written_by};

/// The user's tables, queues and services, to which the recordings refer.
pub(in crate::released) const OBJECTS: &str = include_str!("../objects.sql");

/// A row of the table in `releases.rs`.
#[derive(Clone, Copy)]
pub(in crate::released) struct Release {
    pub(in crate::released) folder: &'static str,
    /// The schema version, or 0 for a release that had none.
    pub(in crate::released) schema: u32,
}

impl Release {
    /// The path of a file that the release wrote, and that is in the working tree.
    pub(in crate::released) fn written(self, name: &str) -> PathBuf {
        let folder = format!("tests/released/{}/written", self.folder);
        Path::new(env!("CARGO_MANIFEST_DIR")).join(folder).join(name)
    }

    pub(in crate::released) fn read(self, name: &str) -> String {
        written_by(self.folder, name)
    }

    /// The script of the shared objects.
    pub(in crate::released) fn tables(self) -> String {
        if self.schema > 0 {
            return self.script("tables.sql");
        }

        // A script creates only the objects that are missing, so those that differ from the first release's run first.
        [self.script("07-sending.sql"), self.script("14-leases.sql"), FIRST.concat()].concat()
    }

    /// The scripts of the user's objects, the shared objects, a trigger watch on `dbo.Orders` and a tracking watch on
    /// `dbo.Prices`. From schema version 2 on, the trigger watch has the subscriber `search`.
    pub(in crate::released) fn scripts(self) -> Vec<String> {
        let watches: &[&str] = match self.schema {
            0 => &[],
            1 => &["watch-orders.sql", "watch-prices.sql"],
            _ => &["watch-orders.sql", "subscribe-search.sql", "watch-prices.sql"],
        };
        let mut scripts = vec![OBJECTS.to_owned(), self.tables()];
        scripts.extend(watches.iter().map(|name| self.script(name)));
        scripts
    }

    /// Restores the database without its watches, and runs these scripts in it. A tracking watch would poll four times in
    /// each second that a test waits.
    pub(in crate::released) async fn restore_with(self, rows: &[&str]) -> Stage {
        restore([OBJECTS, &self.tables()].iter().chain(rows)).await
    }

    /// Upgrades the database, and then runs the release's own script again, which must not undo that.
    pub(in crate::released) async fn upgrade_and_repeat_script(self, stage: &Stage) {
        stage.succeed(&UPGRADE).await;
        let repeated = stage.run_with(&["setup", "run", "-"], &self.tables()).await;
        assert!(repeated.status.success(), "{repeated:?}");
    }

    fn script(self, name: &str) -> String {
        match (self.schema, name) {
            (1 | 10, "tables.sql" | "watch-orders.sql") | (10, "subscribe-search.sql") => {
                recorded(&format!("src/cli/verify/checks/schema_{}/{name}", self.schema))
            }
            (8, "subscribe-search.sql") => written_by("v0_6_0", "sql/subscribe-search.sql"),
            _ => self.read(&format!("sql/{name}")),
        }
    }
}

/// An emulator with the upgraded objects of a release, and an empty working directory for the program.
pub(in crate::released) struct Restored {
    server: Arc<InDatabase>,
    pub(in crate::released) broker: Broker,
    pub(in crate::released) folder: TempDir,
}

impl Restored {
    pub(in crate::released) async fn start(scripts: &[&str]) -> Self {
        let server = InDatabase::create(Embedded::start().await, "Sales").await;
        let broker = Broker::connect(&server.connection_string()).await.unwrap();
        for script in scripts {
            run_script(&broker, script).await;
        }

        let restored = Self { server, broker, folder: TempDir::new().unwrap() };
        let upgrade = restored.command("setup upgrade --yes").output().await.unwrap();
        assert!(upgrade.status.success(), "{upgrade:?}");
        restored
    }

    pub(in crate::released) fn command(&self, line: &str) -> tokio::process::Command {
        let mut command = without_server(&[]);
        command.args(line.split_ascii_whitespace()).current_dir(self.folder.path());
        command.env("SSBROKER_CONNECTION", self.server.connection_string());
        command
    }

    pub(in crate::released) async fn count(&self, rows: &str) -> i32 {
        let results = self.broker.batch(&format!("SELECT COUNT(*) AS n FROM {rows}")).await.unwrap();
        results.first_row().unwrap().get("n").unwrap()
    }
}
