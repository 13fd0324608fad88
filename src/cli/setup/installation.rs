//! Which of ssbroker's scripts have run in a database, in which version, and which have to run again.

use crate::cli::exit::CliError;
use crate::client::inspect::snapshot::Installed;
use crate::client::{
    Broker, JOB_CONTROL_SCRIPT, MISSING_JOB_CONTROL, OUTDATED_WORK_ITEMS, ROLES_SCRIPT, SCHEMA_VERSION,
    Table, WATCHES_SCRIPT,
};
use crate::diagnosis::damaged_indexes;

/// The name prefix of a watch's reader procedure, which carries the watch's version. The watch's name follows it.
const READER: &str = "ssbroker_internal.read:";
const SENDING: &str = "ssbroker.count_pending";
const PUMP: &str = "ssbroker_internal.relay";
const SCHEDULES: &str = "ssbroker.schedule";
const WATCHES: &str = "ssbroker_internal.read_watches";
const JOB_CONTROL: &str = "ssbroker.set_jobs";
const HAS_ROLES: &str = "SELECT CAST(CASE WHEN DATABASE_PRINCIPAL_ID(N'ssbroker_monitor') IS NULL THEN 0 ELSE 1 END AS bit) AS is_present;";
/// The roles get their permissions in one transaction, so those on the newest objects stand for all.
const LACKS_GRANTS: &str = "SELECT CAST(COUNT(*) AS bit) AS is_present
    FROM (VALUES (OBJECT_ID(N'ssbroker.schedules')), (OBJECT_ID(N'ssbroker.job_counts')),
        (OBJECT_ID(N'ssbroker_internal.target_state'))) AS newest (id)
    WHERE id IS NOT NULL AND NOT EXISTS (SELECT 1 FROM sys.database_permissions
        WHERE grantee_principal_id = DATABASE_PRINCIPAL_ID(N'ssbroker_monitor') AND major_id = newest.id);";
/// A disabled queue or activation is no damage, because an administrator may have stopped the pump on purpose.
const HAS_DAMAGED_PUMP: &str = "IF OBJECT_ID(N'ssbroker_internal.pump_obstacle', N'FN') IS NOT NULL
    EXEC (N'SELECT CAST(1 AS bit) AS is_present WHERE [ssbroker_internal].[pump_obstacle]() IN (N''role'', N''objects'');');";
/// The server may have stopped activating a pump that could not run (M111), and a dropped service takes the timer along.
const RESTART_PUMP: &str = "ALTER QUEUE [ssbroker_internal].[pump_queue] WITH ACTIVATION (STATUS = ON);
EXEC [ssbroker].[wake_pump];";

/// The last step of the roles' script creates this procedure, where the tables of jobs have that script's policies.
const LACKS_CHANGE_LEASE: &str =
    "SELECT CAST(CASE WHEN COUNT(*) = 3 AND OBJECT_ID(N'ssbroker.change_lease') IS NULL
        THEN 1 ELSE 0 END AS bit) AS is_present
    FROM sys.security_policies WHERE schema_id = SCHEMA_ID(N'ssbroker')
        AND name IN (N'work_items_by_queue', N'job_queues_by_queue', N'finished_jobs_by_queue');";

pub(in crate::cli) struct Installation {
    installed: Vec<Installed>,
    has_roles: bool,
    lacks_grants: bool,
    /// Whether the table of work items exists without a column or index of this version.
    has_old_work_items: bool,
    lacks_job_control: bool,
    has_damaged_pump: bool,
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
            return Err(CliError::not_well(format!(
                "cannot read the versions of ssbroker's objects: {}",
                unread.reason
            )));
        }
        if let Some(newer) = seen.installed.iter().find(|it| it.version > SCHEMA_VERSION) {
            return Err(CliError::not_well(format!(
                "{} has version {}, and this program installs version {SCHEMA_VERSION}; use a newer ssbroker",
                newer.name, newer.version
            )));
        }
        Ok(Self {
            index_repairs: damaged_indexes(&seen).into_iter().map(|it| it.repair).collect(),
            installed: seen.installed,
            has_damaged_pump: is_present(broker, HAS_DAMAGED_PUMP).await?,
            has_roles: is_present(broker, HAS_ROLES).await?,
            lacks_grants: is_present(broker, LACKS_GRANTS).await?
                || is_present(broker, LACKS_CHANGE_LEASE).await?,
            has_old_work_items: is_present(broker, OUTDATED_WORK_ITEMS).await?,
            lacks_job_control: is_present(broker, MISSING_JOB_CONTROL).await?,
        })
    }

    /// Whether the objects that all watches share exist in the current version.
    pub(in crate::cli) fn is_current_for_watches(&self) -> bool {
        self.has(WATCHES) && self.outdated().all(|name| ![PUMP, WATCHES].contains(&name))
    }

    /// The script that a watch needs in this database before its own. It is empty if the shared objects are current.
    pub(in crate::cli) fn script_for_watches(&self) -> String {
        if self.has(WATCHES) {
            self.upgrades().into_iter().map(|(_, script)| script).collect()
        } else {
            Table::script_of_all()
        }
    }

    /// The name and the script of each shared part that exists and is outdated or damaged, in the order in which they
    /// must run.
    pub(super) fn upgrades(&self) -> Vec<(&'static str, String)> {
        let is_outdated = |names: &[&str]| self.outdated().any(|name| names.contains(&name));
        let mut parts = Vec::new();
        if !self.index_repairs.is_empty() {
            parts.push((
                "the missing or disabled indexes",
                with_lock_timeout(&self.index_repairs.join("\nGO\n")),
            ));
        }
        if self.has_damaged_pump {
            // The script also checks that no other user could run code in the role that it grants.
            parts.push((
                "the pump and ssbroker.send",
                Table::SendProcedure.script() + &with_lock_timeout(RESTART_PUMP),
            ));
        } else if is_outdated(&[PUMP, "ssbroker_internal.pump", "ssbroker.send", SCHEDULES])
            // An older script of the watches has replaced resume_watches.
            || is_outdated(&[WATCHES])
            || self.has(PUMP) && !self.has(SCHEDULES)
        {
            parts.push(("the pump and ssbroker.send", Table::SendProcedure.script()));
        } else if is_outdated(&[SENDING]) {
            parts.push(("the procedures for pending messages", Table::Sending.script()));
        }
        if is_outdated(&[WATCHES]) {
            parts.push(("the objects that all watches share", WATCHES_SCRIPT.to_owned()));
        }
        if self.has_old_work_items {
            parts.push(("the table of work items", Table::WorkItems.script()));
        }
        if self.lacks_job_control || is_outdated(&[JOB_CONTROL]) {
            parts.push(("the settings and the history of jobs", JOB_CONTROL_SCRIPT.to_owned()));
        }
        if (self.has(PUMP) || self.has_roles) && (self.lacks_grants || !parts.is_empty()) {
            parts.push(("the roles", ROLES_SCRIPT.to_owned()));
        }
        parts
    }

    /// Whether the pump is older than version 5, and so shares the dialogs to every target.
    pub(super) fn shares_all_dialogs(&self) -> bool {
        self.installed.iter().any(|it| it.name == "ssbroker.send" && it.version < 5)
    }

    pub(super) fn outdated_watches(&self) -> impl Iterator<Item = &str> {
        self.outdated().filter_map(|name| name.strip_prefix(READER))
    }

    fn outdated(&self) -> impl Iterator<Item = &str> {
        self.installed.iter().filter(|it| it.version < SCHEMA_VERSION).map(|it| it.name.as_str())
    }

    fn has(&self, name: &str) -> bool {
        self.installed.iter().any(|it| it.name == name)
    }
}

/// Other statements queue up behind a change that waits, so it waits as briefly as the scripts do.
fn with_lock_timeout(statements: &str) -> String {
    format!("SET LOCK_TIMEOUT 5000;\n{statements}\nGO\nSET LOCK_TIMEOUT -1;\nGO\n")
}

async fn is_present(broker: &Broker, query: &str) -> Result<bool, CliError> {
    Ok(broker.execute(query, &[]).await?.first_row().map_or(Ok(false), |row| row.get("is_present"))?)
}
