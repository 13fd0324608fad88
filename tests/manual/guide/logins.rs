//! The pages that set up a launched worker by themselves: with three logins, and in place of an old handler.

use std::fs;

use super::blocks::Blocks;
use super::desk::Desk;
use crate::manual::page::Page;
use crate::support::until_number;

#[tokio::test]
async fn three_logins_lead_from_an_empty_database_to_the_replies() {
    let desk = Desk::start().await;
    let mut page = Blocks::of("docs/logins.md");
    for name in ["booking", "labeller", "tracker"] {
        page.next_is_module(include_str!("code/logins.rs"), name);
        desk.build(name, &format!("logins::{name}"));
    }

    desk.run_sql(&page.next("sql"));
    desk.run(&page.next("sh"));
    desk.run_sql(&page.next("sql"));

    // The emulator has another port here, and each block runs in a new shell.
    let connection = desk.run("echo \"$SSBROKER_CONNECTION\"");
    let address = connection.split(';').next().unwrap();
    let save = page.next("sh").replace("Server=127.0.0.1,14330", address);
    let set_server = save.lines().next().unwrap();
    desk.run(&save);

    let activator = desk.open_terminal(&format!("{set_server}\n{}", page.next("sh")));
    until_number(&desk.broker, "SELECT COUNT(*) FROM dbo.Labels", |count| count == 3).await;
    let log = activator.expect("ended with exit").await;
    assert!(!log.contains("WARN"), "{log}");
    activator.interrupt();

    let printed = desk.run(&format!("{set_server}\n{}", page.next("sh")));
    assert!(printed.contains("parcel 1 has its label") && !printed.contains("WARN"), "{printed}");
    until_number(&desk.broker, "SELECT COUNT(*) FROM dbo.Parcels WHERE is_labelled = 1", |count| count == 3)
        .await;

    page.next_is_module(include_str!("code/logins.rs"), "forwarder");
    desk.build("labeller", "logins::forwarder");
    let activator = desk.open_terminal(&format!("{set_server}\n{}", page.next("sh")));
    let log = activator.expect("handling message").await;
    assert!(!log.contains("WARN"), "{log}");
    activator.interrupt();
    page.finish();

    let as_activator =
        format!("{set_server}\nexport SSBROKER_CONNECTION=\"$SERVER;UID=activator;PWD=Activator-2024\"");
    let checked =
        desk.run(&format!("{as_activator}\nssbroker activator check --live parcels/activator.toml"));
    assert!(checked.contains("no problems were found"), "{checked}");
    desk.run(&format!("{as_activator}\nssbroker doctor"));
}

#[tokio::test]
async fn a_rust_worker_replaces_an_old_handler_and_ends_its_conversations() {
    let desk = Desk::start().await;
    let page = Page::read("docs/activator/migration.md");
    let [.., prepare, _run, _status] = page.code("sh")[..] else { panic!("the page has other blocks") };
    let [convert, add] = page.code("console")[..] else { panic!("the page has other blocks") };
    fs::write(desk.path("EAService.config"), page.code("xml")[1]).unwrap();
    desk.run(prepare);

    Blocks::of_language("docs/activator/migration.md", "rust")
        .next_is_module(include_str!("code/migration.rs"), "order_worker");
    desk.build("order-worker", "migration::order_worker");

    desk.run(&convert.replace("$ ", ""));
    let converted = fs::read_to_string(desk.path("activator.toml")).unwrap();
    fs::write(desk.path("activator.toml"), converted.split_once("[[app]]").unwrap().0).unwrap();
    let activator = desk.open_terminal(&add.replace("$ ", ""));

    activator.expect("handling teapot").await;
    let open = "SELECT COUNT(*) FROM sys.conversation_endpoints WHERE far_service = N'//shop/orders' AND state = 'CO'";
    until_number(&desk.broker, open, |count| count == 0).await;
    let activations = "SELECT COUNT(*) FROM sys.events WHERE type_desc = N'QUEUE_ACTIVATION'";
    until_number(&desk.broker, activations, |count| count == 1).await;
    activator.interrupt();
}
