//! The section on Error messages: its worker, and its recipe for learning of every failure, with the printed grants.

#[allow(unreachable_pub, reason = "the manual has the same text")]
mod collect;
#[allow(unreachable_pub, reason = "the manual has the same text")]
pub(super) mod example;

use std::time::Duration;

use futures_util::future::join_all;
use ssbroker::{Broker, Sender};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::page::read;
use crate::support::{Embedded, blocking_command, run_script, until_number};

const GUIDE: &str = "docs/library/failure-handling.md";
const RECIPE: &str = "docs/reference/conversations.md";

const OBJECTS: &str = "
    CREATE MESSAGE TYPE Document VALIDATION = WELL_FORMED_XML;
    CREATE CONTRACT Documents (Document SENT BY INITIATOR);
    CREATE QUEUE dbo.orders_replies; CREATE SERVICE [//orders/client] ON QUEUE dbo.orders_replies;
    CREATE QUEUE dbo.orders_queue;
    CREATE SERVICE [//orders/service] ON QUEUE dbo.orders_queue ([DEFAULT], Documents);
    CREATE LOGIN web WITH PASSWORD = N'Secret-1234';
    EXEC ssbroker.set_target @service = N'//orders/service', @dialogs = N'shared';";
const PRINT_GRANTS: &str = "setup print grants --from //orders/client --from-queue orders_replies \
    --to //orders/service --to-queue orders_queue --from-user web --from-login web";
const REJECT: &str = "
    DECLARE @handle uniqueidentifier;
    WAITFOR (RECEIVE TOP (1) @handle = conversation_handle FROM dbo.orders_queue);
    END CONVERSATION @handle WITH ERROR = @P1 DESCRIPTION = N'declined';";

struct Shop {
    server: Embedded,
    admin: Broker,
    /// The worker and the loop of each replica.
    tasks: JoinSet<()>,
}

impl Shop {
    async fn start() -> Self {
        let server = Embedded::start().await;
        let admin = server.create_database("Shop").await;
        admin.install().await.unwrap().into_result().unwrap();
        admin.batch(OBJECTS).await.unwrap();

        let printed = blocking_command(&PRINT_GRANTS.split(' ').collect::<Vec<_>>()).output().unwrap();
        run_script(&admin, &String::from_utf8(printed.stdout).unwrap()).await;
        admin.batch("GRANT REFERENCES ON CONTRACT::Documents TO web;").await.unwrap();

        for (page, start) in [(GUIDE, "CREATE TABLE dbo.Problems"), (RECIPE, "CREATE TABLE dbo.Undelivered")]
        {
            let page = read(page);
            let (script, _) = page[page.find(start).unwrap()..].split_once("```").unwrap();
            admin.batch(script).await.unwrap();
        }
        Self { server, admin, tasks: JoinSet::new() }
    }

    /// Starts the code of the page, and returns the replica's sender.
    async fn start_replica(&mut self) -> Sender {
        let connection = self.server.emulator.connection_string("Shop") + ";User ID=web;Password=Secret-1234";
        let broker = Broker::connect(&connection).await.unwrap();
        let sender = broker.sender("//orders/client", "//orders/service");

        self.tasks.spawn(async move {
            tokio::select! {
                biased;
                stopped = example::record_errors(&broker) => panic!("{stopped:?}"),
                stopped = collect::collect_failures(&broker) => panic!("{stopped:?}"),
            }
        });
        sender
    }

    /// Waits until a query has this many rows, and returns them after the loops have run once more.
    async fn collected(&mut self, query: &str, count: i32) -> Vec<String> {
        let counted = format!("SELECT COUNT(*) FROM ({query}) AS found");
        until_number(&self.admin, &counted, |found| found >= count).await;
        sleep(Duration::from_secs(11)).await;
        assert!(self.tasks.try_join_next().is_none(), "a replica has stopped");

        self.admin.execute(&format!("{query} ORDER BY 1"), &[]).await.unwrap().deserialize().unwrap()
    }
}

#[test]
fn the_page_has_the_code_of_these_tests() {
    for (page, source) in [(GUIDE, include_str!("example.rs")), (RECIPE, include_str!("collect.rs"))] {
        let (_, code) = source.split_once("use ").unwrap();
        assert!(read(page).contains(code), "the manual has another example");
    }
}

#[tokio::test(start_paused = true)]
async fn the_example_of_on_error_records_the_error_of_a_target() {
    let mut shop = Shop::start().await;
    let orders = shop.start_replica().await;

    orders.send("DEFAULT", "one teapot").await.unwrap();
    shop.admin.execute(REJECT, &[402.into()]).await.unwrap();

    let problems = shop.collected("SELECT CONCAT(code, ' ', reason) AS problem FROM dbo.Problems", 1).await;
    assert_eq!(problems, ["402 declined"]);
    until_number(&shop.admin, "SELECT COUNT(*) FROM ssbroker.rejections", |stored| stored == 0).await;
}

#[tokio::test(start_paused = true)]
async fn the_recipe_finds_the_errors_of_a_target_that_a_sender_has_taken() {
    let mut shop = Shop::start().await;
    let busy = shop.admin.sender("//orders/client", "//orders/service").key(1);

    // The sender takes the first errors, because no worker runs yet.
    for code in 400..410 {
        if code == 405 {
            shop.start_replica().await;
            shop.start_replica().await;
        }
        busy.send("DEFAULT", "one teapot").await.unwrap();
        shop.admin.execute(REJECT, &[code.into()]).await.unwrap();
    }

    let codes = shop.collected("SELECT CAST(code AS nvarchar(10)) AS code FROM dbo.Problems", 10).await;
    assert_eq!(codes, Vec::from_iter((400..410).map(|code| code.to_string())));
}

#[tokio::test(start_paused = true)]
async fn the_recipe_finds_each_invalid_body_of_busy_replicas_once() {
    let mut shop = Shop::start().await;
    let mut senders = Vec::new();
    for key in 0..3 {
        let sender = shop.start_replica().await.contract("Documents");
        senders.push(if key == 0 { sender.dialog_per_message() } else { sender.key(key) });
    }

    let invalid = |replica: usize, number: usize| format!("<open {replica} {number}");
    let sends = senders.iter().enumerate().map(async |(replica, sender)| {
        let mut accepted = Vec::new();
        for number in 0..4 {
            sender.send("Document", "<valid/>").await.unwrap();
            // After a failed dialog, the pump carries the key for a while, and rejects such a body at once.
            match sender.send("Document", invalid(replica, number)).await {
                Ok(()) => accepted.push(invalid(replica, number)),
                Err(error) => assert_eq!(error.server_number(), Some(51_005), "{error}"),
            }
        }
        assert!(!accepted.is_empty());
        accepted
    });
    let accepted = join_all(sends).await.concat();

    let undelivered = "SELECT CAST(body AS varchar(20)) AS body FROM dbo.Undelivered";
    assert_eq!(shop.collected(undelivered, i32::try_from(accepted.len()).unwrap()).await, accepted);
}
