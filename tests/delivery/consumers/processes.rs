//! Consumers with processes: a feed of the activator, and `ssbroker receive`. Each process writes its own output file.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::atomic::{AtomicU64, Ordering};

use serde_json::Value;

use super::{Stop, StopSignal};
use crate::activator::daemon::{Daemon, parse, signal};
use crate::delivery::census::{Census, Place, Sighting};
use crate::delivery::scenario::{MessageId, Poison, Queue};
use crate::delivery::world::{DATABASE, World, queue_name};

const OUTPUT: &str = "output-";
const ERRORS: &str = "errors-";
pub(crate) const OUTPUT_OF_FEED: &str = "output-feed-";

pub(super) async fn run_feed(world: &World, queue: Queue, stop: StopSignal) -> Result<(), String> {
    run_activator(world, queue, &feed_keys(world), stop).await
}

/// Runs an activator with one application for the queue. `keys` are those of its kind.
pub(super) async fn run_activator(
    world: &World,
    queue: Queue,
    keys: &str,
    stop: StopSignal,
) -> Result<(), String> {
    let name = format!("{queue:?}");
    world.query(&create_events_queue(&name)).await;
    let config = activator_config(&world.path(&format!("state-{name}")), &world.connection_string(), &name);
    let daemon = Daemon::start(parse(&(config + keys)));
    // One notification starts the first handler at once. The activator's own polling starts the later ones.
    daemon.notify(&name).await.map_err(|error| format!("{error:?}"))?;
    match stop.await {
        Ok(Stop::Graceful) => daemon.stop().await,
        _ => daemon.crash().await,
    };
    Ok(())
}

/// The script for the notification queue that [`activator_config`] names.
pub(crate) fn create_events_queue(queue: &str) -> String {
    format!(
        "IF OBJECT_ID(N'dbo.{queue}Events') IS NULL BEGIN
             BEGIN TRANSACTION;
             CREATE QUEUE dbo.{queue}Events;
             CREATE SERVICE [{queue}Events] ON QUEUE dbo.{queue}Events
                 ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
             COMMIT;
         END"
    )
}

/// A configuration that ends with an application for the queue, to which the caller adds the keys of its kind.
pub(crate) fn activator_config(state: &Path, connection: &str, queue: &str) -> String {
    format!(
        "[state]\ndir = {state:?}\n\
         [[notification]]\nname = \"{queue}Events\"\nconnection = {connection:?}\n\
         [[app]]\nname = {queue:?}\non = {{ database = {DATABASE:?}, schema = \"dbo\", queue = {queue:?} }}\n"
    )
}

fn feed_keys(world: &World) -> String {
    let (script, folder) =
        (concat!(env!("CARGO_MANIFEST_DIR"), "/tests/delivery/consumers/handler.sh"), world.path(""));
    let mut text =
        format!("kind = \"feed\"\ncommand = \"sh\"\nargs = [{script:?}, {folder:?}, {OUTPUT_OF_FEED:?}]\n");
    if let Some(settings) = world.scenario.settings {
        let dead_letter = if settings.poison == Poison::EndConversation { "end" } else { "table" };
        text += &format!(
            "min = {0}\nmax = {0}\nbackoff = {{ first = \"20ms\", max = \"500ms\" }}\n\
             feed = {{ batch = {1}, retry = \"20ms\", dead_letter = {dead_letter:?} }}\n",
            settings.readers, settings.batch
        );
    }
    text
}

/// Runs the command again whenever it ends successfully.
pub(super) async fn run_receive(world: &World, queue: Queue, mut stop: StopSignal) -> Result<(), String> {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    loop {
        let run = RUNS.fetch_add(1, Ordering::Relaxed);
        let (output, errors) =
            (world.path(&format!("{OUTPUT}receive-{run}")), world.path(&format!("{ERRORS}{run}")));
        let mut command = world.command_for(queue);
        command.args(["receive", queue_name(queue)]);
        if let Some(settings) = world.scenario.settings {
            command.args(["--max", &settings.batch.to_string()]);
        }
        command
            .stdin(Stdio::null())
            .stdout(File::create(output).unwrap())
            .stderr(File::create(&errors).unwrap());
        let mut child = command.spawn().unwrap();
        tokio::select! {
            status = child.wait() => {
                if !status.unwrap().success() {
                    return Err(fs::read_to_string(errors).unwrap());
                }
            }
            how = &mut stop => {
                let name = if how == Ok(Stop::Graceful) { "TERM" } else { "KILL" };
                signal(&child.id().unwrap().to_string(), name);
                child.wait().await.unwrap();
                return Ok(());
            }
        }
    }
}

/// The number of bytes that all processes have written so far.
pub(crate) fn output_size(world: &World) -> u64 {
    world.files(OUTPUT).iter().map(|file| fs::metadata(file).unwrap().len()).sum()
}

/// What `ssbroker receive` has printed so far.
pub(crate) fn printed_lines(world: &World) -> Vec<String> {
    let files = [world.files(&format!("{OUTPUT}receive-")), world.files(ERRORS)].concat();
    let texts: Vec<String> = files.iter().map(|file| fs::read_to_string(file).unwrap()).collect();
    texts.iter().flat_map(|text| text.lines()).map(str::to_owned).collect()
}

pub(crate) fn read_output(world: &World, census: &mut Census) {
    for file in world.files(OUTPUT) {
        read_file(file, census);
    }
}

/// `receive` writes one JSON object on each line. The feed handler puts its verdict before the object.
fn read_file(file: PathBuf, census: &mut Census) {
    let name = file.file_name().unwrap().to_string_lossy().into_owned();
    let text = fs::read_to_string(file).unwrap();
    for line in text.split_inclusive('\n').filter(|line| line.ends_with('\n')) {
        let (verdict, json) = line.split_at(line.find('{').unwrap());
        let message: Value = serde_json::from_str(json).unwrap();
        let body = message["body"]["text"].as_str().unwrap_or_default();
        let Some(id) = MessageId::in_body(body.as_bytes()) else { continue };
        match verdict.trim() {
            "waiting" => {}
            "failed" => _ = census.failed.insert(id, message["sequence"].as_i64().unwrap()),
            _ => {
                let conversation = Some(message["conversation"].as_str().unwrap().parse().unwrap());
                census.sightings.push(Sighting { id, place: Place::Written(name.clone()), conversation });
            }
        }
    }
}
