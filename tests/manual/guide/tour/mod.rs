//! Runs the guide's blocks in reading order against one database, with a function for each page.
//!
//! A block that is only a function is called as the page suggests. Two pages outside the guide continue its example,
//! and come last.

mod failures;
mod launching;
mod sending;
mod workers;

use std::fs;
use std::time::Duration;

use super::blocks::Blocks;
use super::code::{self, worker_options::timers};
use super::desk::Desk;
use crate::manual::page::root;
use crate::samples::programs;
use crate::support::until_number;

#[tokio::test]
#[ignore = "slow"]
async fn a_reader_follows_the_guide_with_one_database() {
    let samples = programs();
    let mut desk = Desk::start().await;
    desk.link("ssbroker", root());
    desk.enter("shop");
    desk.link("target/debug/sender", &samples.join("first_sender"));
    desk.link("target/debug/worker", &samples.join("first_worker"));
    desk.link("target/debug/invoice-handler", &samples.join("activated_worker"));

    let stop_emulator = getting_started(&desk).await;
    let waiting = sending::follow(&desk).await;
    workers::follow(&desk, &waiting).await;
    ordering(&desk);
    failures::follow(&desk).await;
    launching::follow(&mut desk).await;
    existing_services(&desk);
    Blocks::of("docs/guarantees.md").finish();

    other_database(&desk).await;
    worker_options(&desk).await;

    desk.enter("..");
    desk.run(&stop_emulator);
}

/// The pages on the library, as they run in production.
#[tokio::test]
#[ignore = "slow"]
async fn the_librarys_pages_work_with_the_printed_grants() {
    let samples = programs();
    let mut desk = Desk::start().await;
    desk.link("ssbroker", root());
    desk.enter("shop");
    desk.link("target/debug/sender", &samples.join("first_sender"));
    desk.link("target/debug/worker", &samples.join("first_worker"));
    getting_started(&desk).await;

    desk.restrict().await;
    let waiting = sending::follow(&desk).await;
    workers::follow(&desk, &waiting).await;
    worker_options(&desk).await;
}

/// Returns the page's last block, which stops the emulator after the guide.
async fn getting_started(desk: &Desk) -> String {
    let mut page = Blocks::of("docs/getting-started.md");
    let _starts_emulator = page.next("sh");
    let _dependencies = page.next("toml");
    page.next_ends_file(include_str!("../../../../samples/getting_started/sender.rs"));
    page.next_ends_file(include_str!("../../../../samples/getting_started/worker.rs"));
    desk.run(&page.next("sh"));

    let folder = fs::canonicalize(desk.path(".")).unwrap();
    let written = fs::read_to_string(desk.path("activator.toml")).unwrap();
    assert_eq!(written.replace(folder.to_str().unwrap(), "/srv/shop"), page.next("toml"));

    // The page shortens the log, and has another process id.
    let activator = desk.open_terminal(&page.next("sh"));
    let log = page.next("text").replace("4711", "…");
    for part in log.split(['…', '\n']) {
        activator.expect(part.trim()).await;
    }
    desk.take_shipments(&["teapot", "cup"]).await;
    until_number(&desk.broker, "SELECT COUNT(*) FROM ssbroker.dead_letters", |count| count == 1).await;
    activator.interrupt();

    let dead_letters = desk.run(&page.next("sh"));
    assert!(dead_letters.contains("we do not sell unicorns"), "{dead_letters}");

    let _docker = page.next("sh");
    let stop_emulator = page.next("sh");
    page.finish();
    stop_emulator
}

/// The next page's worker ships these messages.
fn ordering(desk: &Desk) {
    let mut page = Blocks::of("docs/ordering.md");
    desk.run_sql(&page.next("sql"));
    page.finish();
}

fn existing_services(desk: &Desk) {
    let mut page = Blocks::of("docs/database/existing-services.md");
    desk.run_sql(&page.next("sql"));

    let session = page.next("console");
    let (command, shown) = session.strip_prefix("$ ").unwrap().split_once('\n').unwrap();
    let printed = desk.try_run(command).out;
    assert!(printed.contains(shown), "{printed}");
    page.finish();
}

async fn other_database(desk: &Desk) {
    let mut page = Blocks::of("docs/library/other-database.md");
    desk.save(&page.next("toml"));
    desk.run(&page.next("sh"));

    page.next_is_module(include_str!("../code/other_database.rs"), "stock");
    desk.build("stock", "other_database::stock");
    let printed = desk.run(&page.next("sh"));
    assert!(printed.contains("reserving teapot"), "{printed}");
    page.finish();

    // The service's new owner may still begin a dialog to its old target.
    let worker = code::workers::replies::confirming(&desk.broker);
    let ordering = async { code::workers::replies::ask_for_teapot(&desk.broker).await.unwrap() };
    assert_eq!(workers::run_during(worker, ordering).await, "the teapot is yours");
}

async fn worker_options(desk: &Desk) {
    let mut page = Blocks::of("docs/reference/worker-options.md");
    page.next_is_module(include_str!("../code/worker_options.rs"), "timers");
    page.finish();

    timers::order_with_timer(&desk.broker, Duration::from_secs(1)).await.unwrap();
    let reminders =
        "SELECT COUNT(*) FROM dbo.orders_queue WHERE CAST(message_body AS varchar(20)) = 'any news?'";
    let reminded = until_number(&desk.broker, reminders, |count| count == 1);
    workers::run_during(timers::reading_replies(&desk.broker), reminded).await;
}
