//! The requests that verify, install, upgrade and repair ssbroker's own objects for a program.

use super::create::{begin_locked, finish};
use super::inventory::Inventory;
use super::parts::Part;
use super::plan::{Reason, Step};
use super::tables::{Columns, Table};
use super::verification::{Finding, Verification};
use crate::client::connect::Session;
use crate::client::error::{CREATE_TABLES, Error, ErrorKind, Result};
use crate::client::statements::{quoted_text, setup_tables as texts};
use crate::client::values::Results;

const SEND_PROCEDURE: &str = "procedure ssbroker.send";
const UPGRADE: &str = "`ssbroker setup upgrade --yes`";

/// What a program asks for.
#[derive(Clone, Copy)]
pub(crate) enum Wanted<'a> {
    Everything,
    Tables(&'a [Table]),
}

/// Compares ssbroker's objects with what this version needs.
pub(crate) async fn verify(session: &mut Session, wanted: Wanted<'_>) -> Result<Verification> {
    Ok(Found::read(session, wanted).await?.verification().logged())
}

/// Runs the scripts that are needed and that the login may run, in one transaction.
pub(crate) async fn ensure(session: &mut Session, wanted: Wanted<'_>) -> Result<Verification> {
    begin_locked(session).await?;
    let outcome = run_steps(session, wanted).await;
    finish(session, outcome).await.map(Verification::logged)
}

async fn run_steps(session: &mut Session, wanted: Wanted<'_>) -> Result<Verification> {
    let before = Found::read(session, wanted).await?;
    let is_owner = before.inventory.is_owner();
    let alterable = if is_owner { Vec::new() } else { read_names(session, texts::ALTERABLE_TABLES).await? };
    let may_run = |part: Part| {
        let may_alter = |table: &str| alterable.iter().any(|it| it == table);
        is_owner || part.has_only_tables() && part.contents().tables().all(may_alter)
    };

    // No role sees every table. But a login that sees nothing at all can use nothing either.
    let sees_any = Part::all().any(|part| before.inventory.is_installed(part));
    if matches!(wanted, Wanted::Everything) && !is_owner && !sees_any {
        return Err(Error::new(
            ErrorKind::PermissionDenied,
            format!(
                "this login sees none of ssbroker's objects, and installing them needs a member of db_owner; ask an \
                 administrator to run {CREATE_TABLES}, and to add the login's user to ssbroker's roles"
            ),
        ));
    }

    let mut has_run = false;
    let mut losses = Vec::new();
    for part in Part::all() {
        let step = before.steps.iter().copied().find(|step| step.part == part);
        // A program cannot do without a table that it has named. So its script runs for any login, and the server says
        // which permission is missing.
        let is_demanded = matches!(wanted, Wanted::Tables(_)) && before.misses_table_of(part);
        // A script would fail on a table that was replaced with another. The verification names its columns.
        let is_possible = step.is_some() && may_run(part) && !before.columns.lack_any_of(part);
        if is_demanded || is_possible {
            let script = step.map_or_else(|| part.script().to_owned(), Step::script);
            let ran = run(session, part, &script).await;
            ran.map_err(|error| if is_possible { error } else { explain_hidden(error, part) })?;
            has_run = true;
            losses.extend(before.inventory.lost_tables(part));
            if part == Part::Pump && before.inventory.shares_by_default() {
                for notice in kept_targets(session).await? {
                    tracing::info!("{notice}");
                }
            }
        }
    }
    if !has_run {
        return Ok(before.verification());
    }

    let mut after = Found::read(session, wanted).await?.verification();
    let missed = before.verification().missing.into_iter();
    after.created = missed.filter(|it| !after.missing.contains(it)).map(|it| it.object).collect();
    after.warnings.extend(losses.into_iter().map(describe_loss));
    Ok(after)
}

/// A notice for each target that an upgrade has left shared, with the statement that makes it separate.
pub(crate) async fn kept_targets(session: &mut Session) -> Result<Vec<String>> {
    let mut notices = Vec::new();
    for row in read_catalog(session, texts::KEPT_TARGETS).await?.into_rows() {
        let service: String = row.get("name")?;
        let state = if row.get("keeps_only_keys")? {
            "stays shared for the keys of Rust senders"
        } else {
            "stays shared"
        };
        notices.push(format!(
            "the service {service} {state}; if its reader ends conversations, run: EXEC ssbroker.set_target {}, \
             N'separate';",
            quoted_text(&service)
        ));
    }
    Ok(notices)
}

/// A login that may not create a table often lacks only the role that would show it.
fn explain_hidden(error: Error, part: Part) -> Error {
    if error.kind() != ErrorKind::PermissionDenied {
        return error;
    }

    error.with_advice(format!(
        "the objects of sql/{} are missing or hidden from this login, and it may not create them; ask an administrator \
         to run {CREATE_TABLES}, and to add the login's user to the role ssbroker_consumer or ssbroker_sender",
        part.file()
    ))
}

/// The warning for a table that has to be created again.
pub(crate) fn describe_loss(table: &str) -> String {
    format!(
        "the {table} was lost with its rows and permissions; its replacement is empty, so restore them from a backup"
    )
}

async fn run(session: &mut Session, part: Part, script: &str) -> Result<()> {
    for batch in script.split("\nGO\n").map(str::trim).filter(|batch| !batch.is_empty()) {
        if let Err(error) = session.batch(batch).await {
            // The server would skip the rollback too. If this fails, the session is discarded with its transaction.
            if session.is_clean() {
                session.batch(texts::END_SKIPPING).await.ok();
            }
            // The script has set a lock timeout, which only its last batch resets.
            session.mark_altered();
            return Err(error.in_script(format_args!("sql/{}", part.file())));
        }
    }
    Ok(())
}

async fn read_catalog(session: &mut Session, query: &str) -> Result<Results> {
    session.batch(query).await.map_err(|error| error.during("reading the catalog"))
}

async fn read_names(session: &mut Session, query: &str) -> Result<Vec<String>> {
    read_catalog(session, query).await?.into_rows().iter().map(|row| row.get("name")).collect()
}

/// What a database has of the parts that a program asks for.
struct Found {
    parts: Vec<Part>,
    inventory: Inventory,
    columns: Columns,
    steps: Vec<Step>,
    /// Whether a table that the login cannot see is only a warning.
    accepts_hidden: bool,
}

impl Found {
    async fn read(session: &mut Session, wanted: Wanted<'_>) -> Result<Self> {
        let columns = Columns::read(read_catalog(session, texts::COLUMNS).await?)?;
        let items = read_names(session, texts::INVENTORY.text()).await?.into_iter().collect();
        let mut versions = Vec::new();
        for row in read_catalog(session, &texts::installed_versions(None)).await?.into_rows() {
            versions.push((row.get("name")?, row.get("version")?));
        }
        let inventory = Inventory { items, versions };

        let parts = match wanted {
            Wanted::Everything => Part::all().collect(),
            Wanted::Tables(tables) => Part::with_needs(tables.iter().map(|table| table.part())),
        };
        let accepts_hidden = matches!(wanted, Wanted::Everything) && !inventory.sees_all();
        Ok(Self { steps: inventory.plan(parts.iter().copied()), parts, inventory, columns, accepts_hidden })
    }

    /// Compares what a program cannot do without: the tables in the schema `ssbroker`, and `ssbroker.send`.
    fn compare(&self, part: Part, verification: &mut Verification) {
        match part {
            // Jobs run without their settings and their history.
            Part::JobControl => {}
            Part::Send if !self.inventory.has(SEND_PROCEDURE) => {
                verification.missing.push(Finding::absent(SEND_PROCEDURE, part));
            }
            _ => self.columns.compare(part, verification),
        }
    }

    fn misses_table_of(&self, part: Part) -> bool {
        let mut verification = Verification::default();
        self.compare(part, &mut verification);
        self.parts.contains(&part) && !verification.missing.is_empty()
    }

    fn verification(&self) -> Verification {
        let mut verification = Verification::default();
        for &part in &self.parts {
            self.compare(part, &mut verification);
            // For any other login these are a warning, so that its program still starts.
            if self.inventory.is_owner() {
                let mut dropped = self.inventory.dropped_objects(part);
                dropped.retain(|object| verification.missing.iter().all(|it| it.object != *object));
                verification.missing.extend(dropped.into_iter().map(|object| Finding::absent(object, part)));
            }
        }
        if self.parts.contains(&Part::Sending) && self.inventory.has_blind_procedures() {
            verification.different.push(Finding {
                object: "procedures ssbroker.pending_messages and ssbroker.count_pending".to_owned(),
                problem: "they execute as an owner outside db_owner, who sees no pending messages".to_owned(),
                statement: texts::run_script(Part::Sending.file()),
            });
        }

        verification.warnings = self.warnings();
        if self.accepts_hidden {
            verification.missing.clear();
            verification.warnings.push(
                "this login cannot see all of ssbroker's objects, so some may be missing or outdated; grant it VIEW \
                 DEFINITION on the database, or name the tables that it needs with ensure_tables"
                    .to_owned(),
            );
        }
        verification
    }

    /// What is left to do, beyond the tables that are reported as missing.
    fn warnings(&self) -> Vec<String> {
        let mut warnings = Vec::new();
        for (reason, state, fix) in [
            (Reason::Missing, "missing", CREATE_TABLES),
            (Reason::Outdated, "outdated", UPGRADE),
            (Reason::Incomplete, "incomplete", UPGRADE),
        ] {
            let steps = self.steps.iter().filter(|it| it.reason == reason && !self.misses_table_of(it.part));
            let files: Vec<String> = steps.map(|it| format!("sql/{}", it.part.file())).collect();
            if !files.is_empty() {
                let files = files.join(", ");
                warnings
                    .push(format!("the objects of {files} are {state}; run {fix} as a member of db_owner"));
            }
        }

        let watches = self.inventory.watches_to_upgrade();
        if self.parts.contains(&Part::Pump) && !watches.is_empty() {
            let watches = watches.join(", ");
            warnings
                .push(format!("these watches are outdated or incomplete until you run {UPGRADE}: {watches}"));
        }
        warnings
    }
}
