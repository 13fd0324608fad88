//! The requests for a program's own objects: read the catalog, or create what is missing in one transaction under an
//! application lock.

use super::catalog::Catalog;
use super::compare::{compare, has_any_queue};
use super::declaration::Topology;
use super::verification::{Finding, Verification};
use crate::client::connect::Session;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements::setup_objects;

/// Creates the missing objects in one transaction, and verifies the others.
pub(crate) async fn ensure_objects(session: &mut Session, topology: &Topology) -> Result<Verification> {
    begin_locked(session).await?;
    let outcome = create_objects(session, topology).await;
    finish(session, outcome).await
}

/// Compares the database with a declaration.
pub(crate) async fn verify_objects(session: &mut Session, topology: &Topology) -> Result<Verification> {
    Ok(compare(topology, &read_catalog(session).await?))
}

async fn read_catalog(session: &mut Session) -> Result<Catalog> {
    let results =
        session.batch(setup_objects::CATALOG).await.map_err(|error| error.during("reading the catalog"))?;
    Catalog::read(results)
}

/// Whether this login can neither create a queue nor tell a missing object from a hidden one.
async fn is_restricted(session: &mut Session) -> Result<bool> {
    Ok(session.batch(setup_objects::IS_RESTRICTED).await?.first_row().is_some())
}

async fn create_objects(session: &mut Session, topology: &Topology) -> Result<Verification> {
    let catalog = read_catalog(session).await?;
    let mut before = compare(topology, &catalog);

    // A sender sees only one of the two queues of a job queue, and a consumer only the other.
    if topology.allows_changes
        && !before.missing.is_empty()
        && has_any_queue(topology, &catalog)
        && is_restricted(session).await?
    {
        let hidden: Vec<_> = before.missing.drain(..).map(|finding| finding.object).collect();
        before.warnings.push(format!(
            "this login can neither see nor create {}, so they are assumed to exist; to have them checked, grant it \
             VIEW DEFINITION on the database",
            hidden.join(", ")
        ));
        return Ok(before.logged());
    }

    for Finding { object, statement, .. } in before.missing() {
        session.batch(statement).await.map_err(|error| error.during(format_args!("creating {object}")))?;
    }
    let mut after = verify_objects(session, topology).await?;
    after.created = before.missing.into_iter().map(|finding| finding.object).collect();
    Ok(after.logged())
}

/// Begins a transaction and takes the application lock, which is released when the transaction ends.
pub(super) async fn begin_locked(session: &mut Session) -> Result<()> {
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
pub(super) async fn finish(session: &mut Session, outcome: Result<Verification>) -> Result<Verification> {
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
