//! `watch refresh`, `watch reload` and the watches' part of `setup upgrade`. They recreate a stored watch for the
//! current definition of its table.

use super::change::{self, Changed, warnings};
use super::definition::{Backfill, Capture, Repair, Watch, typed};
use super::script::{self, Plan};
use super::shape::Shape;
use super::stored::Stored;
use super::target::{Target, no_watch};
use super::{Common, Named, cascades, catalog};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::terminal;
use crate::client::Broker;
use crate::printable::shell_option;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Arguments {
    /// Name of the watch
    #[arg(required_unless_present = "all")]
    name: Option<String>,
    /// Refresh every watch of the database
    #[arg(long, conflicts_with = "name")]
    all: bool,
    /// Also send the existing rows again
    #[arg(long)]
    backfill: bool,
    /// Do not send the table again although the watch is stale; copies stay as they are, and hidden
    /// rows are accepted
    #[arg(long)]
    no_reload: bool,
    #[command(flatten)]
    common: Common,
}

pub(super) async fn refresh(
    arguments: &Arguments,
    environment: &Environment,
) -> Result<ExitStatus, CliError> {
    let repair = if arguments.no_reload { Repair::Never } else { Repair::Auto };
    let backfill = if arguments.backfill { Backfill::Again } else { Backfill::Never };
    let target = Target::connect(&arguments.common, environment).await?;
    match &arguments.name {
        Some(name) => rewrite_one(target, name, repair, backfill).await,
        None => rewrite_all(target, repair, backfill).await,
    }
}

pub(super) async fn reload(arguments: &Named, environment: &Environment) -> Result<ExitStatus, CliError> {
    let target = Target::connect(&arguments.common, environment).await?;
    rewrite_one(target, &arguments.name, Repair::Force, Backfill::Never).await
}

async fn rewrite_one(
    mut target: Target<'_>,
    name: &str,
    repair: Repair,
    backfill: Backfill,
) -> Result<ExitStatus, CliError> {
    let changed = rewrite(&mut target, name, repair, backfill).await?;
    target.finish().await;
    if let Some(changed) = changed {
        changed.follow(&target).await?;
    }
    Ok(ExitStatus::Done)
}

/// Refreshes every watch. A failure of one does not stop the others.
async fn rewrite_all(
    mut target: Target<'_>,
    repair: Repair,
    backfill: Backfill,
) -> Result<ExitStatus, CliError> {
    let names = if target.database.has_watches { catalog::names(&target.broker).await? } else { Vec::new() };
    if names.is_empty() {
        terminal::remark("this database has no watch");
    }

    let mut changed = Vec::new();
    let mut failed = Vec::new();
    let mut fail = |name: &str, error: CliError| {
        terminal::remark(format_args!("cannot refresh the watch {name}"));
        terminal::complain(&error);
        failed.push(name.to_owned());
    };

    for name in &names {
        match rewrite(&mut target, name, repair, backfill).await {
            Ok(outcome) => changed.extend(outcome.map(|it| (name, it))),
            Err(error) => fail(name, error),
        }
    }
    target.finish().await;

    for (name, changed) in changed {
        if let Err(error) = changed.follow(&target).await {
            fail(name, error);
        }
    }

    match failed.is_empty() {
        true => Ok(ExitStatus::Done),
        false => Err(CliError::failed(format!("the refresh has failed for {}", failed.join(", ")))),
    }
}

async fn rewrite(
    target: &mut Target<'_>,
    name: &str,
    repair: Repair,
    backfill: Backfill,
) -> Result<Option<Changed>, CliError> {
    let stored = target.stored(name).await?;
    let (watch, shape, gone) = continued(&target.broker, &stored).await?;
    if stored.is_renamed {
        terminal::remark(format_args!(
            "the watch follows its table, which is now {}",
            typed(&watch.schema, &watch.table)
        ));
    }
    for name in gone {
        terminal::remark(format_args!("the column {name} no longer exists and is left out"));
    }
    let plan = Plan { repair, backfill, has_all_columns: watch.columns.is_none() };
    change::apply(target, watch, &shape, plan).await
}

/// Returns the stored watch adapted to its current table, that table, and the chosen columns that no longer exist.
pub(super) async fn continued(
    broker: &Broker,
    stored: &Stored,
) -> Result<(Watch, Shape, Vec<String>), CliError> {
    let Watch { name, schema, table, capture, .. } = &stored.watch;
    let add = format!("ssbroker watch add TABLE {} --capture {}", shell_option("as", name), capture.word());
    let shape = catalog::shape(broker, &stored.watch.quoted_table(), name).await?.ok_or_else(|| {
        let table = typed(schema, table);
        CliError::failed(format!(
            "the table {table} no longer exists; `{add}` continues the watch on another one"
        ))
    })?;
    let (watch, gone) = stored.on(&shape);
    if let Err(reason) = shape.select(&watch) {
        return Err(CliError::failed(format!("{reason}. `{add}` changes the options of the watch")));
    }
    Ok((watch, shape, gone))
}

/// The script that brings a watch to the current version without changing its events, or why the watch needs a
/// refresh instead.
pub(in crate::cli) async fn upgrade(broker: &Broker, name: &str) -> Result<Result<String, String>, CliError> {
    let database = catalog::database(broker).await?;
    let Some(mut stored) = catalog::watch(broker, &database, name).await? else {
        return Ok(Err(no_watch(broker, name).await.to_string()));
    };
    let shape = catalog::shape(broker, &stored.watch.quoted_table(), name).await?;
    let Some(shape) = shape.filter(|_| is_capturing(&stored)) else {
        return Ok(Err("its table or its trigger is missing or was replaced".to_owned()));
    };
    let has_all_columns = stored.watch.columns.replace(stored.sent.clone()).is_none();
    let (watch, _) = stored.on(&shape);
    let unguarded = cascades::unguarded_tables(broker, &watch).await?;
    let of_cascades = (!unguarded.is_empty()).then(|| cascades::upgrade_warning(&watch, &unguarded));
    for warning in warnings(&watch, &shape, &database).into_iter().chain(of_cascades) {
        terminal::remark(format_args!("warning: watch {name}: {warning}"));
    }
    let plan = Plan { repair: Repair::Later, backfill: Backfill::Never, has_all_columns };
    match shape.select(&watch) {
        Ok(selection) => script::add(&watch, &selection, plan).map(Ok),
        Err(reason) => Ok(Err(reason)),
    }
}

/// An upgrade must not put a trigger on a table that has none.
fn is_capturing(stored: &Stored) -> bool {
    stored.watch.capture == Capture::Tracking
        || stored.has_trigger && stored.captured_table() == Some(stored.watch.quoted_table())
}
