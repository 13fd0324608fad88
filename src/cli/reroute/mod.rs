//! `reroute`: makes the senders of a database follow a service that has moved.
//!
//! A dialog stays with the broker instance that has acknowledged it, and pooled dialogs never end by themselves.
//! `plan` chooses those to replace. The T-SQL for that is shared with the script `routes`.

mod plan;

use minijinja::context;
use uuid::Uuid;

use super::environment::Environment;
use super::exit::{CliError, ExitStatus};
use super::server::ServerArguments;
use super::setup::render_batch;
use super::table::table;
use super::terminal;
use crate::client::inspect::Snapshot;
use crate::client::sql::{Row, SqlValue};
use crate::client::{Broker, ContractName, ConversationHandle, DialogOptions, ServiceName, counted};
use crate::diagnosis::{RouteEnd, explain_route};
use plan::{Decision, PooledDialog};

const HELP: &str = "Examples:
  ssbroker reroute //shop/orders
  ssbroker reroute //shop/orders --yes

Run it in the sender's database after the routes have changed, or after the target's database got
NEW_BROKER. It replaces the dialogs of ssbroker.send, of schedules and of the library's senders, and
sends their pending messages again in order. It needs membership in db_owner.";

const WARNING: &str = "warning: a message whose acknowledgement was lost can arrive twice, with a new webhook-id. \
    Running library senders can overtake the resent messages, and a reply that is still to come can fail";

#[derive(Debug, clap::Args)]
#[command(after_help = HELP)]
pub(super) struct Arguments {
    /// The target service
    #[arg(value_name = "SERVICE")]
    service: String,
    /// Confirm; without it, the command lists the dialogs and counts their pending messages
    #[arg(long)]
    yes: bool,
    #[command(flatten)]
    server: ServerArguments,
}

pub(super) async fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let service = ServiceName::new(&arguments.service)?;
    let broker = arguments.server.connect(environment).await?;
    let seen = broker.snapshot(None).await?;
    if !seen.server.is_owner {
        return Err(CliError::refused(format!(
            "reroute needs membership in db_owner of database {}, because only that role sees pending messages",
            seen.database()
        )));
    }
    let dialogs = list(&broker, &seen, &service).await?;
    if dialogs.is_empty() {
        return report_nothing(&seen, service.as_str());
    }
    let decided: Vec<_> = dialogs.iter().map(|it| (it, plan::decide(&seen, service.as_str(), it))).collect();
    if arguments.yes {
        return retire_all(&broker, &decided).await;
    }
    preview(&decided);
    Ok(ExitStatus::Done)
}

fn statement(template: &str) -> Result<String, CliError> {
    render_batch(template, context! {})
        .map_err(|error| CliError::usage("cannot write the T-SQL").because(error))
}

/// The pooled dialogs to a service. It leaves out those that are retired and only wait for replies.
async fn list(
    broker: &Broker,
    seen: &Snapshot,
    service: &ServiceName,
) -> Result<Vec<PooledDialog>, CliError> {
    let name = [SqlValue::Text(service.as_str().to_owned())];
    let rows = broker.execute(&statement(include_str!("list.sql"))?, &name).await?.into_rows();
    let open = seen.conversations.iter().filter(|it| it.is_initiator && matches!(&*it.state, "SO" | "CO"));
    let all: i64 = open.filter(|it| it.far_service == service.as_str()).map(|it| it.count).sum();
    if let others @ 1.. = all - rows.len() as i64 {
        terminal::remark(format_args!(
            "left alone: {} to {service} that no pool has begun; `ssbroker doctor` checks them",
            counted(others, "dialog")
        ));
    }
    let mut dialogs = Vec::new();
    for row in &rows {
        let dialog = read(row, service)?;
        if dialog.pending > 0 || !row.get::<bool>("is_retired")? || row.get::<bool>("is_long_unused")? {
            dialogs.push(dialog);
        }
    }
    Ok(dialogs)
}

fn read(row: &Row, to: &ServiceName) -> Result<PooledDialog, CliError> {
    let from_service: String = row.get("from_service")?;
    let broker: Option<String> = row.get("broker")?;
    // Only the pump records this.
    let names_broker: Option<bool> = row.get("names_broker")?;
    let options = match names_broker {
        Some(names_broker) => Some(DialogOptions { names_broker, encrypts: false }),
        None => DialogOptions::of_group(
            row.get::<Uuid>("conversation_group")?.into(),
            &ServiceName::new(&from_service)?,
            to,
            &ContractName::new(row.get::<String>("contract")?)?,
            broker.as_deref(),
        ),
    };
    Ok(PooledDialog {
        handle: ConversationHandle::from_uuid(row.get("handle")?),
        from_service,
        is_of_pump: names_broker.is_some(),
        broker,
        options,
        pending: row.get("pending")?,
    })
}

/// A misspelt name must not look like a success.
fn report_nothing(seen: &Snapshot, service: &str) -> Result<ExitStatus, CliError> {
    let nothing = format!("no pooled dialog in database {} leads to {service}", seen.database());
    if explain_route(seen, service, None).choices.iter().all(|it| matches!(it.end, RouteEnd::Waits(_))) {
        return Err(CliError::failed(format!(
            "{nothing}, and neither does a route; check the database and the name, which is case-sensitive"
        )));
    }
    terminal::remark(nothing);
    Ok(ExitStatus::Done)
}

fn preview(decided: &[(&PooledDialog, Decision)]) {
    let mut rows = vec![["DIALOG", "FROM", "SENDER", "BROKER", "PENDING", "ACTION"].map(str::to_owned)];
    rows.extend(decided.iter().map(|(dialog, decision)| {
        [
            dialog.handle.to_string(),
            dialog.from_service.clone(),
            if dialog.is_of_pump { "pump" } else { "library" }.to_owned(),
            dialog.broker.clone().unwrap_or_else(|| "-".to_owned()),
            dialog.pending.to_string(),
            decision.words().to_owned(),
        ]
    }));
    terminal::say(table(&rows).trim_end());
    let chosen = || decided.iter().filter(|(_, decision)| *decision == Decision::Retire);
    if chosen().next().is_some() {
        terminal::remark(WARNING);
    }
    terminal::remark(format_args!(
        "would retire {} and resend {}; add --yes to confirm",
        counted(chosen().count(), "dialog"),
        counted(chosen().map(|(dialog, _)| dialog.pending).sum::<i64>(), "pending message")
    ));
}

/// Each dialog has a transaction of its own, so the command can be interrupted and run again.
async fn retire_all(broker: &Broker, decided: &[(&PooledDialog, Decision)]) -> Result<ExitStatus, CliError> {
    let sql = statement(include_str!("retire.sql"))?;
    let mut retired = 0_u64;
    let mut resent = 0_i64;
    let mut status = ExitStatus::Done;
    let mut keep = |dialog: &PooledDialog, why: &str| {
        status = ExitStatus::NotWell;
        let pending = counted(dialog.pending, "pending message");
        terminal::remark(format_args!(
            "kept dialog {} of {} with {pending}: {why}",
            dialog.handle, dialog.from_service
        ));
    };

    for (dialog, decision) in decided {
        if *decision != Decision::Retire {
            if dialog.pending > 0 {
                keep(dialog, "a new dialog would go the same way; `ssbroker doctor` shows why they wait");
            }
            continue;
        }

        let encrypts = dialog.options.is_some_and(|options| options.encrypts);
        let values = [SqlValue::Uuid(dialog.handle.as_uuid()), SqlValue::Bool(encrypts)];
        let context = |error| CliError::from(error).after(format_args!("retiring dialog {}", dialog.handle));
        for row in broker.execute(&sql, &values).await.map_err(context)?.into_rows() {
            match row.get::<String>("outcome")?.as_str() {
                "retired" => {
                    retired += 1;
                    resent += row.get::<i64>("resent")?;
                }
                "unread" => keep(
                    dialog,
                    "take its unread replies with `ssbroker receive QUEUE`, and run this command again",
                ),
                "disabled" => keep(dialog, "enable the queue of that service, and run this command again"),
                "locked" => keep(dialog, "an open transaction is using it; run this command again"),
                // It has just ended or failed, so its sender repairs it.
                _ => {}
            }
        }
    }

    if retired > 0 {
        terminal::remark(WARNING);
    }
    terminal::remark(format_args!(
        "retired {} and resent {}",
        counted(retired, "dialog"),
        counted(resent, "message")
    ));
    Ok(status)
}
