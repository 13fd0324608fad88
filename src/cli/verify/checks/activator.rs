//! The activator gets its notification and runs a handler.

use std::path::Path;

use tokio::sync::{mpsc, watch};

use super::super::journal::JOURNAL;
use super::super::problem::{Outcome, Problem};
use super::super::scratch::{BEGIN_DIALOG, Scratch};
use crate::activator::Record;
use crate::activator::{Activator, config};
use crate::admin::activator_checks::Census;
use crate::cli::Environment;
use crate::cli::server::CONNECTION;
use crate::cli::state_folder::StateFolder;
use crate::cli::terminal::chain;
use crate::client::{QueueLocation, QueueName};

/// Creates the service `e_#`, which gets the notification `n_#` about `qb_#`.
pub(in crate::cli::verify) const NOTIFICATION: &str = "CREATE QUEUE [qe_#];
    CREATE SERVICE [e_#] ON QUEUE [qe_#] ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
    CREATE EVENT NOTIFICATION [n_#] ON QUEUE [qb_#] FOR QUEUE_ACTIVATION TO SERVICE N'e_#', N'current database';";

pub(super) async fn launches_a_handler(scratch: &Scratch) -> Outcome<String> {
    scratch.run(NOTIFICATION).await?;
    scratch.run(&format!("{BEGIN_DIALOG} SEND ON CONVERSATION @h (0x01);")).await?;
    // The activator also polls. Waiting until the notification is queued ensures that it sees both the notification and
    // the message.
    scratch.wait_for_row("SELECT TOP (1) 1 FROM [qe_#] WITH (NOLOCK);").await?;
    counts_the_message(scratch).await?;

    let folder = StateFolder::create("verify")?;
    let text = configuration(scratch, folder.path(), &["receive", "%queue%", "--wait", "200ms"]);
    let activator = configured(scratch, folder.path(), &text)?;
    let (notify, mut is_notified) = watch::channel(false);
    let activator = activator.observe(move |record| {
        if matches!(record, Record::Notified { .. } | Record::AtMax { .. }) {
            notify.send_replace(true);
        }
    });
    let observe = async {
        let notified = is_notified.wait_for(|is_notified| *is_notified);
        let has_read = scratch.wait("a notification that the activator reads", notified).await?.is_ok();
        match has_read {
            true => scratch.wait_for("SELECT COUNT(*) FROM [qb_#];", "0").await,
            false => Err(Problem::failed("the activator reads the notification", "it did not")),
        }
    };
    beside_activator(activator, observe).await?;
    Ok("it gets its notification, and its handler receives the message".to_owned())
}

/// An activator whose configuration has this text, and is in this folder. Its handler records errors as a command does.
pub(super) fn configured(scratch: &Scratch, folder: &Path, text: &str) -> Outcome<Activator> {
    let text = format!(
        "{text}\n[app.env]\n{JOURNAL} = {}\n",
        quoted(&scratch.journal.clone()?.display().to_string())
    );
    let environment = Environment::new([(CONNECTION.into(), scratch.connection_string.as_str().into())]);
    let loaded =
        config::parse(Path::new("verify.toml"), folder, text.as_bytes(), &environment).map_err(|error| {
            Problem::Skipped(format!("the activator cannot use this connection: {}", chain(&error)))
        })?;
    Ok(Activator::new(loaded.config))
}

/// Runs an activator until `work` has finished.
pub(super) async fn beside_activator(activator: Activator, work: impl Future<Output = Outcome>) -> Outcome {
    let (stop, stops) = mpsc::channel(1);
    let work_and_stop = async {
        let outcome = work.await;
        // If the activator has already stopped, its result reports why.
        let _ = stop.send(()).await;
        outcome
    };
    let (ran, outcome) = tokio::join!(activator.run(stops), work_and_stop);
    ran.map_err(|error| Problem::from_text(&chain(&error)))?;
    outcome
}

/// The warning about a stalled delivery must not take a message that it has already counted for an arrival.
async fn counts_the_message(scratch: &Scratch) -> Outcome<()> {
    let queue = QueueLocation::from(&QueueName::in_schema("dbo", scratch.name("qb_#"))?);
    let first = scratch.broker.admin().census(&queue, None, &Census::default()).await?;
    let Census { unfinished, arrived, .. } = scratch.broker.admin().census(&queue, None, &first).await?;
    match (unfinished, arrived) {
        (1, 0) => Ok(()),
        _ => Err(Problem::failed("one message and no arrival", format!("{unfinished} and {arrived}"))),
    }
}

fn quoted(text: &str) -> String {
    toml::Value::from(text).to_string()
}

/// The handler is this program with these arguments. The text ends in the section of the application.
pub(super) fn configuration(scratch: &Scratch, folder: &Path, arguments: &[&str]) -> String {
    format!(
        "[state]\ndir = {dir}\n[[notification]]\nname = {service}\nconnection = {connection}\n\
         [[app]]\nname = \"verify\"\non = {{ database = {database}, schema = \"dbo\", queue = {queue} }}\n\
         command = {program}\nargs = {arguments}\npass_connection = true\n",
        arguments = toml::Value::from(arguments.to_vec()),
        dir = quoted(&folder.display().to_string()),
        service = quoted(&scratch.name("e_#")),
        connection = quoted(&scratch.connection_string),
        database = quoted(&scratch.database),
        queue = quoted(&scratch.name("qb_#")),
        program = quoted(&scratch.program.display().to_string()),
    )
}
