//! Commits a caller's transaction together with its messages: in one request if possible, and otherwise step by step.

use super::connection::TransactionConnection;
use crate::client::error::{ErrorKind, Result};
use crate::client::send::dialog_pool::{NotSent, TransactionSession as _, UntrackedSend, commit_with};
use crate::client::send::staged::{self, Staged};
use crate::client::send::store_delayed::{Delayed, delay_steps, note_stored};

/// # Errors
/// `CommitUnknown` if the response was lost. After any other error nothing is committed.
pub(super) async fn commit(connection: &mut TransactionConnection, staged: &[&Staged]) -> Result<()> {
    while let Err(NotSent { error, .. }) = attempt(connection, staged).await {
        connection.replace_or_fail(error).await?;
    }
    Ok(())
}

async fn attempt(connection: &mut TransactionConnection, staged: &[&Staged]) -> Result<(), NotSent> {
    if staged.is_empty() && !connection.has_deferred() {
        if connection.has_begun() {
            connection.session().commit().await?;
        }
        return Ok(());
    }
    if staged::fit_into_commit(staged.iter().copied()) && Box::pin(in_one_request(connection, staged)).await?
    {
        return Ok(());
    }

    connection.catch_up().await?;
    let positions = staged::store_all_delayed(connection.session(), staged).await?;
    let holds = Box::pin(staged::send_without_commit(connection, staged, positions, &[])).await?;
    connection.session().commit().await?;
    holds.committed();
    Ok(())
}

/// Returns false if no message is sent or stored, and the transaction is not committed.
async fn in_one_request(connection: &mut TransactionConnection, staged: &[&Staged]) -> Result<bool, NotSent> {
    let session = connection.session();
    let delayed: Vec<Delayed<'_>> = staged.iter().filter_map(|each| each.as_delayed()).collect();
    let mut steps = delay_steps(session, &delayed).await?;

    let (shared, separate) =
        staged::shared_and_separate(session, staged, staged::undelayed(staged), true).await?;
    let mut separate_sends: Vec<(&Staged, UntrackedSend)> = Vec::new();
    for (first, indexes) in staged::by_dialog(staged, &separate).into_values() {
        let messages = indexes.iter().map(|index| &staged[*index].message).collect();
        let prepared = first.pool.separate_step(session, &first.destination, messages).await;
        let (step, send) = prepared.map_err(|error| staged::not_sent(staged, indexes[0], error))?;
        steps.push(step);
        separate_sends.push((first, send));
    }

    let committed = commit_with(connection, &steps, staged::by_slot(staged, &shared), false).await;
    let may_have_sent = match &committed {
        Ok(is_committed) => *is_committed,
        Err(not_sent) => not_sent.error.kind() == ErrorKind::CommitUnknown,
    };
    if !may_have_sent {
        for (_, send) in &mut separate_sends {
            send.note_nothing_sent();
        }
    }
    if !committed? {
        return Ok(false);
    }

    for ((first, _), row) in separate_sends.iter().zip(connection.take_step_rows()) {
        first.pool.note_separate_step(&first.destination, &row);
    }
    if let Err(NotSent { error, .. }) = note_stored(connection.session(), &delayed).await {
        tracing::debug!(%error, "cannot tell whether the database has a pump for the delayed messages");
    }
    Ok(true)
}
