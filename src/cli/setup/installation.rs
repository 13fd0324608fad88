//! Reads a database for a command that upgrades it, and turns the library's plan into named scripts.

use crate::cli::exit::CliError;
use crate::cli::terminal;
use crate::client::setup::{describe_loss, kept_targets};
use crate::client::statements::setup_tables::with_lock_timeout;
use crate::client::{Broker, Inventory, Part, SCHEMA_VERSION};
use crate::diagnosis::damaged_indexes;

pub(in crate::cli) struct Installation {
    pub(super) inventory: Inventory,
    /// The statements that create or rebuild damaged indexes.
    index_repairs: Vec<String>,
}

impl Installation {
    /// Fails for objects of a later version, which this program would downgrade.
    pub(in crate::cli) async fn read(broker: &Broker) -> Result<Self, CliError> {
        let seen = broker.look_at(&["installed"]).await?;
        if !seen.server.is_owner {
            return Err(CliError::refused(
                "an upgrade needs membership in the role db_owner of this database",
            ));
        }
        if let Some(unread) = seen.unread.first() {
            return Err(CliError::failed(format!(
                "cannot read the versions of ssbroker's objects: {}",
                unread.reason
            )));
        }

        let inventory = Inventory::of(&seen);
        if let Some((name, version)) = inventory.later_version() {
            return Err(CliError::failed(format!(
                "{name} has version {version}, and this program installs version {SCHEMA_VERSION}; use a newer ssbroker"
            )));
        }

        let damaged = damaged_indexes(&seen).into_iter().filter(|it| !it.is_left_to_script);
        Ok(Self { inventory, index_repairs: damaged.map(|it| it.repair).collect() })
    }

    /// Whether the objects that all watches share exist in the current version.
    pub(in crate::cli) fn is_current_for_watches(&self) -> bool {
        [Part::Pump, Part::Watches].into_iter().all(|part| {
            self.inventory.version(part) == Some(SCHEMA_VERSION)
                && self.inventory.dropped_objects(part).is_empty()
        })
    }

    /// The script that a watch needs in this database before its own. It is empty if the shared objects are current.
    pub(in crate::cli) fn script_for_watches(&self) -> String {
        // The first watch installs everything, because its consumers need the other tables.
        let installs_all = !self.inventory.is_installed(Part::Watches);
        self.scripts(installs_all).into_iter().map(|(_, script)| script).collect()
    }

    /// The title and the script of each step, in order. Without `installs_all`, they cover only the installed features.
    pub(super) fn scripts(&self, installs_all: bool) -> Vec<(&'static str, String)> {
        let mut scripts = Vec::new();
        if !self.index_repairs.is_empty() {
            scripts.push((
                "the missing or disabled indexes",
                with_lock_timeout(&self.index_repairs.join("\nGO\n")),
            ));
        }

        let steps =
            if installs_all { self.inventory.plan(Part::all()) } else { self.inventory.plan_upgrade() };
        for group in steps.chunk_by(|left, right| left.part.title() == right.part.title()) {
            scripts.push((group[0].part.title(), group.iter().map(|step| step.script()).collect()));
        }
        scripts
    }

    /// The names of the tables that are gone with their rows.
    pub(super) fn lost_tables(&self) -> Vec<&str> {
        let lost = Part::all().flat_map(|part| self.inventory.lost_tables(part));
        let mut names: Vec<&str> = lost.map(|table| table.trim_start_matches("table ")).collect();
        names.extend(self.inventory.lost_watch_tables());
        names
    }

    /// Names the dropped objects. Call it before the scripts run, because nothing shows a loss afterwards.
    pub(in crate::cli) fn report_damage(&self) {
        if !self.inventory.sees_all() {
            terminal::remark(
                "warning: a DENY hides objects from this login, so it cannot tell whether any are missing",
            );
        }
        for table in self.inventory.lost_watch_tables() {
            terminal::remark(format_args!(
                "warning: the table {table} was lost; `ssbroker watch list` shows whether its watch needs a refresh"
            ));
        }
        for part in Part::all() {
            let lost = self.inventory.lost_tables(part);
            for table in &lost {
                terminal::remark(format_args!("warning: {}", describe_loss(table)));
            }

            let mut others = self.inventory.dropped_objects(part);
            others.retain(|object| !lost.contains(object));
            if !others.is_empty() {
                terminal::remark(format_args!(
                    "missing: {}; only ssbroker's roles get their permissions back",
                    others.join(", ")
                ));
            }
        }
    }

    /// Lists the targets that the upgrade has left shared.
    pub(in crate::cli) async fn list_targets(&self, broker: &Broker) -> Result<(), CliError> {
        if self.inventory.shares_by_default() {
            let mut session = broker.sessions().get().await?;
            kept_targets(&mut session).await?.into_iter().for_each(terminal::remark);
        }
        Ok(())
    }
}
