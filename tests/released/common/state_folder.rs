//! Today's activator continues from the state folder of an activator that was killed during an HTTP delivery.

use std::fs;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use ssbroker::activator::control::{self, Answer, Request};
use ssbroker::activator::journal::Journal;
use ssbroker::activator::launch::Outcome;
use tempfile::TempDir;

use super::{OBJECTS, Release, Restored};
use crate::activator::daemon::{signal, within};
use crate::activator::endpoint::{self, Endpoint};
use crate::activator::site::{order, until};
use crate::released::releases::ALL;

pub(in crate::released) fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &target);
        } else {
            fs::copy(entry.path(), target).unwrap();
        }
    }
}

/// Makes the written deliveries of the message that had two attempts refer to a conversation of this server. Their time
/// stamps become the current time, because the activator forgets deliveries after 30 days.
pub(in crate::released) fn renew_deliveries(state: &Path, conversation: uuid::Uuid) {
    let path = state.join("deliveries");
    let text = fs::read_to_string(&path).unwrap();
    let second_attempt = text.lines().find(|line| line.split(' ').nth(2) == Some("2")).unwrap();
    let old = second_attempt.trim_start_matches('+').split(' ').next().unwrap();
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs();
    let renewed = text.lines().map(|line| match line.rsplit_once(' ') {
        Some((fields, _)) if line.starts_with('+') => format!("{fields} {now}\n"),
        _ => format!("{line}\n"),
    });
    fs::write(&path, renewed.collect::<String>().replace(old, &conversation.to_string())).unwrap();
}

/// A state folder does not depend on the schema version, so this uses the newest recorded one.
#[tokio::main]
pub(in crate::released) async fn check(release: Release) {
    check_journal(release);
    let tables = ALL.last().unwrap().tables();
    check_activator(release, Restored::start(&[OBJECTS, &tables]).await).await;
}

fn check_journal(release: Release) {
    let state = TempDir::new().unwrap();
    copy(&release.written("state"), state.path());
    let (_journal, replay) = Journal::open(state.path()).unwrap();
    assert!(replay.damaged.is_empty() && replay.running.is_empty(), "{replay:?}");
    assert!(replay.kept.iter().any(|notice| notice.app == "invoices"), "{replay:?}");
}

async fn check_activator(release: Release, restored: Restored) {
    let (folder, state) = (restored.folder.path(), restored.folder.path().join("state"));
    copy(&release.written("state"), &state);
    fs::write(folder.join("activator.toml"), include_str!("../activator.toml")).unwrap();
    for line in ["send //Web //Hooks hook", "send //Web //Retired late"] {
        assert!(restored.command(line).output().await.unwrap().status.success());
    }
    let hook = restored.broker.batch("SELECT conversation_handle AS handle FROM dbo.Hooks").await.unwrap();
    renew_deliveries(&state, hook.first_row().unwrap().get("handle").unwrap());

    let endpoint = Endpoint::start(|_| endpoint::Answer::status(200));
    let mut activator = restored.command("activator run --config activator.toml");
    activator.env("HOOK_URL", endpoint.url()).stderr(fs::File::create(folder.join("log")).unwrap());
    let mut activator = activator.spawn().unwrap();
    // Only the file `deliveries` knows that the message was posted twice before.
    let first = endpoint.requests(1).await.remove(0);
    assert_eq!((first.text(), first.header("ssbroker-attempt")), ("hook", "3"));

    assert!(until(&state, "retired", |app| Some(app.paused)).await);
    assert_eq!(endpoint.texts(), ["hook"]);
    order(&state, Request::Resume { app: Some("retired".into()) }).await;
    assert_eq!(endpoint.requests(2).await[1].text(), "late");

    let history =
        control::ask(&state, Request::History { app: "invoices".into(), count: 100 }).await.unwrap();
    let Answer::History(runs) = history else { panic!("{history:?} is not a history") };
    let written = release.read("state/history.jsonl");
    let run = runs.iter().find(|run| written.contains(&run.launch_id.to_string())).unwrap();
    assert_eq!((run.outcome, run.stderr_tail.as_str()), (Outcome::Code(3), "no paper"));

    signal(&activator.id().unwrap().to_string(), "TERM");
    assert!(within(activator.wait()).await.unwrap().success());
}
