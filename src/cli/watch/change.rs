//! Creates or rewrites a watch, for `watch add`, `refresh` and `reload`. A dry run reports what that would send.

use super::backfill::{self, Outcome};
use super::catalog::{self, Database};
use super::definition::{Backfill, Capture, Repair, Watch, typed};
use super::script::{self, Plan};
use super::shape::{Selection, Shape};
use super::target::Target;
use super::{cascades, dropped, missed, row_security};
use crate::cli::exit::CliError;
use crate::cli::setup::Installation;
use crate::cli::terminal;
use crate::client::counted;
use crate::printable::shell_command;

const OUTPUT_NOTE: &str = "note: SQL Server rejects OUTPUT without INTO (error 334) on a table with a trigger, and \
     OUTPUT INTO that table (error 331). In EF Core 7 and later, declare the trigger with HasTrigger. \
     If you cannot change the writers, use --capture tracking";

/// A watch whose script has run.
pub(super) struct Changed {
    watch: Watch,
    plan: Plan,
    outcome: Outcome,
}

/// Runs or prints the script of a watch. Returns `None` after a dry run.
pub(super) async fn apply(
    target: &mut Target<'_>,
    watch: Watch,
    shape: &Shape,
    plan: Plan,
) -> Result<Option<Changed>, CliError> {
    let selection = shape.select(&watch).map_err(CliError::failed)?;
    let before = target.find(&watch.name).await?;
    let dropped_events = match &before {
        Some(stored) if stored.watch.has_queue && !watch.has_queue => Some((
            counted(catalog::unread_events(&target.broker, &watch.names()).await?, "unread event"),
            dropped::with_queue(&target.broker, &watch.names()).await?,
        )),
        _ => None,
    };
    let unneeded_tracking = match &before {
        Some(stored) => dropped::unneeded_tracking(&target.broker, stored, &watch).await?,
        None => Vec::new(),
    };
    let unguarded = cascades::unguarded_tables(&target.broker, &watch).await?;

    let has_run = target.install_or_print(&script::add(&watch, &selection, plan)?).await?;
    let old_capture = before.as_ref().map(|stored| stored.watch.capture);
    if let Some(old) = old_capture.filter(|old| *old != watch.capture) {
        let verb = if has_run { "has changed" } else { "would change" };
        let old = old.word();
        let new = watch.capture.word();
        terminal::remark(format_args!(
            "the capture mode of the watch {} {verb} from {old} to {new}",
            watch.name
        ));
    }
    if !unneeded_tracking.is_empty() {
        terminal::remark(format_args!(
            "change tracking stays enabled where the watch no longer needs it, because another program may read it. If \
             none does, run this after the change: {}",
            unneeded_tracking.join(" ")
        ));
    }
    if watch.capture == Capture::Trigger && old_capture != Some(Capture::Trigger) {
        terminal::remark(OUTPUT_NOTE);
    }
    if !unguarded.is_empty() {
        terminal::remark(cascades::note(&unguarded));
    }
    for warning in warnings(&watch, shape, &target.database) {
        terminal::remark(format_args!("warning: {warning}"));
    }
    if let Some((events, objects)) = dropped_events {
        let verb = if has_run { "has deleted" } else { "would delete" };
        terminal::remark(format_args!("dropping the queue of the watch {} {verb} {events}", watch.name));
        dropped::report(&objects, has_run);
    }

    if !has_run {
        terminal::remark(forecast(target, &watch, shape, &selection, plan, before.is_some()).await?);
        return Ok(None);
    }
    if watch.has_queue && before.is_some_and(|stored| !stored.watch.has_queue) {
        terminal::remark(dropped::GRANT_AGAIN);
    }
    if shape.has_row_security {
        row_security::report(&target.broker, &watch).await?;
    }
    let outcome = backfill::outcome(&target.broker, &watch).await?;
    Ok(Some(Changed { watch, plan, outcome }))
}

impl Changed {
    /// Waits for the rows that the script sends, and says where the events arrive.
    pub(super) async fn follow(&self, target: &Target<'_>) -> Result<(), CliError> {
        let Self { watch, plan, outcome } = self;
        let can_run = target.database.is_broker_enabled && !watch.queues().is_empty();
        backfill::follow(&target.broker, watch, *plan, *outcome, can_run).await?;
        missed::report(&target.broker, &watch.name).await?;
        let changes = format!("the changes of {}", typed(&watch.schema, &watch.table));
        if watch.has_queue {
            target.report_queue(&watch.name, &watch.name, &changes);
        } else {
            let add = shell_command("watch subscribe", &[&watch.name, "SUBSCRIBER"], "--yes");
            target.report(
                &watch.name,
                None,
                &format!("{changes} go to the subscribers only; `{add}` adds one"),
            );
        }
        Ok(())
    }
}

/// Says what the script would send in this database.
async fn forecast(
    target: &Target<'_>,
    watch: &Watch,
    shape: &Shape,
    selection: &Selection<'_>,
    plan: Plan,
    exists: bool,
) -> Result<String, CliError> {
    let broker = &target.broker;
    let name = &watch.name;
    let filter = selection.filter.as_deref();
    let visible =
        if shape.has_row_security { row_security::preview(broker, watch, filter).await? } else { None };
    let rows = async || {
        Ok::<_, CliError>(match visible {
            Some(count) => counted(count, "row"),
            None if shape.has_row_security => "the rows that it can see".to_owned(),
            None => counted(catalog::row_count(broker, &watch.quoted_table(), filter).await?, "row"),
        })
    };

    let (repair, reason) = if Installation::read(broker).await?.is_current_for_watches() {
        let results = broker.batch(&script::dry_run(watch, selection, plan)?).await?;
        let row = results.first_row().ok_or_else(|| CliError::failed("the dry run has returned no row"))?;
        if row.get::<bool>("is_intact")? {
            return Ok(format!("the watch {name} is up to date, so the script would leave it as it is"));
        }
        (row.get::<i32>("repair")?, row.get::<Option<String>>("reason")?)
    } else if exists && plan.repair != Repair::Force {
        return Ok(format!(
            "the watch {name} may send {} again. This database has older objects, so that is not known before \
             `ssbroker setup upgrade --yes`",
            rows().await?
        ));
    } else if plan.repair == Repair::Force {
        (2, None)
    } else {
        (i32::from(plan.backfill != Backfill::Never), None)
    };
    let first = match repair {
        0 => return Ok(format!("the watch {name} would send no existing row")),
        1 => "",
        _ => "the event `t`, which empties the copies, and then ",
    };
    let reason = reason.filter(|_| plan.repair == Repair::Auto);
    let why =
        reason.map(|reason| format!(", because {reason}; --no-reload prevents that")).unwrap_or_default();
    Ok(format!("the watch {name} would send {first}{} to each of its queues{why}", rows().await?))
}

/// Warnings about anything that can keep a watch from capturing every change in order.
pub(super) fn warnings(watch: &Watch, shape: &Shape, database: &Database) -> Vec<String> {
    let is_trigger = watch.capture == Capture::Trigger;
    let earlier = shape.earlier_triggers.iter().filter(|_| is_trigger).map(|trigger| {
        format!(
            "the trigger {trigger} can run before the watch's trigger. If it changes this table, its events come too \
             early and the watch becomes stale; make it the last trigger with sp_settriggerorder, or use --capture tracking"
        )
    });

    let key = shape.key(watch.capture).unwrap_or_default();
    let spellings = key.iter().filter(|(column, _)| !is_trigger && column.has_spellings()).map(|(column, _)| {
        let name = &column.name;
        let type_name = &column.type_name;
        let (kind, difference) = match &column.collation {
            Some(collation) => (format!("the collation {collation}"), ", such as its case or trailing spaces,"),
            None => (format!("the type {type_name}"), ""),
        };
        format!(
            "the key column {name} has {kind}, so one key can have several spellings. Change tracking reports a new \
             spelling{difference} as an update without the old one. A copy must compare keys as the table does, or it \
             keeps both rows; otherwise use --capture trigger"
        )
    });

    let used = shape.select(watch).map(|selection| selection.used).unwrap_or_default();
    let volatile = used.iter().filter(|column| column.is_volatile).map(|column| {
        format!(
            "the computed column {} is not deterministic or reads a table, so its value can change without a write. \
             That sends no event, and a copy keeps the old value. Leave the column out of --columns, --where and --changed",
            column.name
        )
    });

    let partitioning = match is_trigger {
        true => {
            "the table is partitioned. A SWITCH or the TRUNCATE of a partition fires no trigger, and makes the watch stale"
        }
        false => {
            "the table is partitioned. SQL Server rejects ALTER TABLE .. SWITCH on a table with change tracking"
        }
    };
    let others = [
        (shape.is_partitioned, partitioning),
        (
            is_trigger && database.lacks_nested_triggers,
            "the server option `nested triggers` is off, so the watch misses the changes that other triggers make",
        ),
        (
            !database.is_broker_enabled,
            "Service Broker is disabled in this database, so events wait until you enable it; see `ssbroker setup print enable`",
        ),
    ];

    earlier
        .chain(spellings)
        .chain(volatile)
        .chain(others.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned()))
        .collect()
}
