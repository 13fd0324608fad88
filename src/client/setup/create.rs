//! The requests of set-up: read the catalog, or create what is missing in one transaction under an
//! application lock.

use super::catalog::Catalog;
use super::compare::compare;
use super::declaration::Topology;
use super::tables::{Columns, Definition, Table};
use super::verification::{Finding, Verification};
use crate::client::connect::Session;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements::{setup_objects, setup_tables as texts};

const SEND_PROCEDURE: &str = "procedure ssbroker.send";

/// Creates the missing objects in one transaction, and verifies the others.
pub(crate) async fn ensure_objects(session: &mut Session, topology: &Topology) -> Result<Verification> {
    begin_locked(session).await?;
    let outcome = create_objects(session, topology).await;
    finish(session, outcome).await
}

/// Creates the missing tables in one transaction, and verifies the others.
pub(crate) async fn ensure_tables(session: &mut Session, tables: &[Table]) -> Result<Verification> {
    begin_locked(session).await?;
    let outcome = create_tables(session, tables).await;
    finish(session, outcome).await
}

/// Compares the database with a declaration.
pub(crate) async fn verify_objects(session: &mut Session, topology: &Topology) -> Result<Verification> {
    let results =
        session.batch(setup_objects::CATALOG).await.map_err(|error| error.during("reading the catalog"))?;
    Ok(compare(topology, &Catalog::read(results)?))
}

async fn create_objects(session: &mut Session, topology: &Topology) -> Result<Verification> {
    let before = verify_objects(session, topology).await?;
    for Finding { object, statement, .. } in before.missing() {
        session.batch(statement).await.map_err(|error| error.during(format_args!("creating {object}")))?;
    }
    let mut after = verify_objects(session, topology).await?;
    after.created = before.missing.into_iter().map(|finding| finding.object).collect();
    Ok(after)
}

/// Compares the library's tables with what this version needs.
pub(crate) async fn verify_tables(session: &mut Session, tables: &[Table]) -> Result<Verification> {
    let results = session.batch(texts::COLUMNS).await.map_err(|error| error.during("reading the catalog"))?;
    let columns = Columns::read(results)?;
    let mut verification = Verification::default();
    let tables = Table::with_prerequisites(tables);
    for table in &tables {
        table.definition().compare(&columns, &mut verification);
    }
    if tables.contains(&Table::SendProcedure) && !is_present(session, texts::SEND_PROCEDURE).await? {
        verification.missing.push(Finding {
            object: SEND_PROCEDURE.to_owned(),
            problem: "it does not exist".to_owned(),
            statement: texts::run_script(Table::SendProcedure.definition().file),
        });
    }
    if tables.contains(&Table::Sending) && Procedures::read(session).await?.miss_pending_messages {
        verification.different.push(Finding {
            object: "procedures ssbroker.pending_messages and ssbroker.count_pending".to_owned(),
            problem: "they execute as an owner outside db_owner, who sees no pending messages".to_owned(),
            statement: texts::run_script(Table::Sending.definition().file),
        });
    }
    Ok(verification)
}

async fn is_present(session: &mut Session, query: &str) -> Result<bool> {
    let results = session.batch(query).await.map_err(|error| error.during("reading the catalog"))?;
    results.first_row().map_or(Ok(false), |row| row.get("is_present"))
}

/// The state of the procedures that an earlier version of `sql/07-sending.sql` has created.
struct Procedures {
    miss_pending_messages: bool,
    can_be_upgraded: bool,
}

impl Procedures {
    async fn read(session: &mut Session) -> Result<Self> {
        let results = session.batch(texts::OUTDATED_PROCEDURES).await;
        let results = results.map_err(|error| error.during("reading the catalog"))?;
        let row =
            results.first_row().ok_or_else(|| Error::new(ErrorKind::Protocol, "a count returned no row"))?;
        let is = |column: &str| row.get::<Option<i32>>(column).map(|value| value.is_some_and(|it| it > 0));
        Ok(Self {
            miss_pending_messages: is("outdated")? && !is("sees_pending")?,
            can_be_upgraded: is("outdated")? && is("may_upgrade")?,
        })
    }
}

async fn create_tables(session: &mut Session, tables: &[Table]) -> Result<Verification> {
    let before = verify_tables(session, tables).await?;
    let lacks = |name: &str| before.missing().iter().any(|finding| finding.object == name);
    // Programs of earlier versions do not need schedules, so a verification does not miss them.
    let adds_schedules =
        tables.contains(&Table::SendProcedure) && is_present(session, texts::MISSING_SCHEDULES).await?;
    for table in Table::with_prerequisites(tables) {
        let definition = table.definition();
        if !(definition.names().any(|name| lacks(&name))
            || (table == Table::SendProcedure && (lacks(SEND_PROCEDURE) || adds_schedules))
            || (table == Table::WorkItems && is_present(session, texts::OUTDATED_WORK_ITEMS).await?)
            || (table == Table::Sending && Procedures::read(session).await?.can_be_upgraded))
        {
            continue;
        }
        run(session, definition).await?;
    }
    // Jobs run without their settings and their history, so a verification does not miss those either.
    let adds_job_control =
        tables.contains(&Table::WorkItems) && is_present(session, texts::MISSING_JOB_CONTROL).await?;
    if adds_job_control {
        run(session, Definition::JOB_CONTROL).await?;
    }
    // The roles have permissions on single objects, so they need them on the new ones.
    if (adds_schedules || adds_job_control || !before.missing().is_empty())
        && is_present(session, texts::ROLES).await?
    {
        run(session, Definition::ROLES).await?;
    }
    let mut after = verify_tables(session, tables).await?;
    after.created = before.missing.into_iter().map(|finding| finding.object).collect();
    Ok(after)
}

async fn run(session: &mut Session, definition: Definition) -> Result<()> {
    for batch in definition.batches() {
        if let Err(error) = session.batch(batch).await {
            // The script has set a lock timeout, which only its last batch resets.
            session.mark_altered();
            return Err(error.in_script(format_args!("sql/{}", definition.file)));
        }
    }
    Ok(())
}

/// Begins a transaction and takes the application lock, which is released when the transaction ends.
async fn begin_locked(session: &mut Session) -> Result<()> {
    session.begin().await?;
    let locked = match session.batch(&setup_objects::lock()).await {
        Ok(results) => match results.first_row().map(|row| row.get::<i32>("outcome")).transpose()? {
            Some(0 | 1) => Ok(()),
            Some(-1 | -3) => {
                Err(Error::new(ErrorKind::Transient, "another program is creating the objects; try again"))
            }
            other => {
                Err(Error::new(ErrorKind::Statement, format!("the application lock was denied: {other:?}")))
            }
        },
        Err(error) => Err(error.during("taking the application lock of set-up")),
    };
    finish_failed(session, locked).await
}

/// Commits a success, rolls a failure back.
async fn finish(session: &mut Session, outcome: Result<Verification>) -> Result<Verification> {
    let verification = finish_failed(session, outcome).await?;
    session.commit().await?;
    Ok(verification)
}

/// A session that is not clean is discarded, which rolls back as well; so the first error is the one to
/// report.
async fn finish_failed<T>(session: &mut Session, outcome: Result<T>) -> Result<T> {
    if outcome.is_err() && session.is_clean() {
        session.rollback_if_open().await?;
    }
    outcome
}
