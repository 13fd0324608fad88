//! The requests for a program's own objects: read the catalog, or create what is missing in one transaction under an
//! application lock.

use super::catalog::Catalog;
use super::compare::compare;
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
