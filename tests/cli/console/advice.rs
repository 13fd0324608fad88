//! The cards of the overview: their number, their links, and the commands in their fixes.

use super::{AtServer, Console, SHOP, add_letters, start_with_tables};

/// The start of the markup of each card.
const CARD: &str = "<article class=\"finding ";

#[tokio::test]
async fn each_command_in_a_fix_can_be_copied_and_keeps_its_name() {
    let server = AtServer::start("CREATE QUEUE dbo.[a` b] WITH STATUS = OFF;").await;
    let console = Console::start(&server).await;

    let commands = [
        "ssbroker peek '[dbo].[a` b]'",
        "ssbroker dlq add '[dbo].[a` b]' CONVERSATION SEQUENCE",
        "ssbroker setup print tables | ssbroker setup run -",
        "ssbroker activator status",
    ];
    let copyable = commands.map(|command| format!("<code>{command}</code><button class=\"copy\""));
    console.shows("/", &copyable.each_ref().map(String::as_str)).await;
}

#[tokio::test]
async fn the_command_that_creates_a_missing_table_is_set_as_code() {
    let server = AtServer::start(SHOP).await;
    let console = Console::start(&server).await;
    for path in ["/schedules", "/dead-letters"] {
        let page = console.shows(path, &["Not available", "<code>ssbroker setup "]).await;
        assert!(!page.contains('`'), "{page}");
    }
}

#[tokio::test]
async fn the_dead_letters_of_a_dropped_queue_have_one_card_that_leads_to_them() {
    let server = start_with_tables().await;
    add_letters(&server, "SELECT N'out of paper'").await;
    server.batch("DROP SERVICE [//shop/orders]; DROP QUEUE dbo.OrderQueue;").await;
    let console = Console::start(&server).await;

    let page = console
        .shows("/", &["rows-stranded", "Open the dead letters", "If another queue has replaced"])
        .await;
    assert!(page.matches(CARD).count() == 1 && !page.contains("dlq requeue"), "{page}");

    let (before_label, _) = page.split_once("\">Open the dead letters").unwrap();
    let link = before_label.rsplit('"').next().unwrap().replace("&amp;", "&");
    assert!(link.contains("OrderQueue"), "{link}");
    console.shows(&link, &["out of paper"]).await;
}
