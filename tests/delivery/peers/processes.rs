//! The readers of a sender's queue that need real time: feeds, HTTP delivery and commands.
//!
//! The clock runs only while one of them works. Each is stopped by an event, so none depends on the machine's speed.

use std::fs::{self, File};
use std::process::Stdio;

use tempfile::TempDir;
use tokio::process::Command;

use super::incidents::{Incident, Process};
use super::readers::user_of;
use super::stage::Stage;
use crate::activator::daemon::{program, signal};
use crate::activator::endpoint::{Answer, Endpoint};
use crate::delivery::consumers::{activator_config, create_events_queue};
use crate::delivery::errors::{code_of, mentions};
use crate::support::{in_real_time, until, within};

pub(super) async fn read(stage: &Stage<'_>, incident: Incident, process: Process) {
    let (queue, user) = (incident.sender(), user_of(incident));
    match process {
        Process::Feed | Process::FeedWithSystem => {
            in_real_time(run_feed(stage, incident, process == Process::FeedWithSystem)).await;
        }
        Process::Http => {
            let endpoint = Endpoint::start(|_| Answer::status(204));
            let keys = format!("kind = \"http\"\nhttp.url = {:?}\n", endpoint.url());
            in_real_time(run_activator(stage, incident, &TempDir::new().unwrap(), &keys)).await;
        }
        Process::Receive => {
            // The command exits when it has found the queue empty for this long.
            while stage.errors_of(&queue).iter().any(|error| error.removal.is_none()) {
                let output =
                    run_command(stage, incident, user.clone(), &["receive", &queue, "--wait", "100ms"]).await;
                note_handled(stage, incident, &output);
            }
        }
        Process::End => {
            let handle = stage.errors_of(&queue)[0].handle.to_string();
            run_command(stage, incident, user, &["end", &handle]).await;
        }
        Process::EndService => {
            run_command(stage, incident, user, &["end", "--service", &queue, "--yes"]).await;
        }
    }
}

/// Runs the program, and notes what it has printed. Returns its standard output.
pub(super) async fn run_command(
    stage: &Stage<'_>,
    incident: Incident,
    user: Option<String>,
    arguments: &[&str],
) -> String {
    let mut command = Command::new(program());
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    command.env("SSBROKER_CONNECTION", stage.connection_string(&incident.reader_name(), user));
    let output = in_real_time(command.output()).await.unwrap();
    assert!(output.status.success(), "{arguments:?}: {output:?}");

    let [stdout, stderr] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    stage.testimony().printed.extend(stdout.lines().chain(stderr.lines()).map(str::to_owned));
    stdout
}

async fn run_feed(stage: &Stage<'_>, incident: Incident, gets_errors: bool) {
    let folder = TempDir::new().unwrap();
    let output = folder.path().join("output");
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/delivery/peers/handler.sh");
    let keys = format!(
        "kind = \"feed\"\ncommand = \"sh\"\nargs = [{script:?}, {output:?}]\nfeed.system = {gets_errors}\n"
    );
    run_activator(stage, incident, &folder, &keys).await;
    note_handled(stage, incident, &fs::read_to_string(output).unwrap_or_default());
}

/// Runs an activator until the Error messages have left the queue. It is a process of its own, because it also reads the
/// machine's clock, which is far behind the test's.
async fn run_activator(stage: &Stage<'_>, incident: Incident, folder: &TempDir, keys: &str) {
    let queue = incident.sender();
    stage.run(&create_events_queue(&queue)).await;
    let [state, config, log] = ["state", "activator.toml", "log"].map(|name| folder.path().join(name));
    let connection = stage.connection_string(&incident.reader_name(), None);
    fs::write(&config, activator_config(&state, &connection, &queue) + keys).unwrap();

    let mut command = Command::new(program());
    command.args(["activator", "run", "--config"]).arg(config).kill_on_drop(true);
    let output = File::create(&log).unwrap();
    command.stdin(Stdio::null()).stdout(output.try_clone().unwrap()).stderr(output);
    let mut activator = command.spawn().unwrap();
    let are_taken = || stage.errors_of(&queue).iter().all(|error| error.removal.is_some());
    until("the activator takes the errors", are_taken).await;

    signal(&activator.id().unwrap().to_string(), "TERM");
    within(activator.wait()).await.unwrap();
    stage.testimony().logged.extend(fs::read_to_string(log).unwrap().lines().map(str::to_owned));
}

/// Notes the errors that are among these lines of messages.
fn note_handled(stage: &Stage<'_>, incident: Incident, output: &str) {
    for error in stage.errors_of(&incident.sender()) {
        if output.lines().any(|line| mentions(line, &error)) {
            stage.testimony().handled.insert((error.handle, code_of(&error)));
        }
    }
}
