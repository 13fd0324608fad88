//! The page on receiving in batches: its code runs with the printed grants, and ends where the page says.

#[allow(unreachable_pub, clippy::print_stderr, reason = "the manual has the same text")]
mod own_loop;
mod worker;

use std::future::pending;
use std::ops::Range;
use std::time::Duration;

use ssbroker::client::dead_letters::DeadLetterCause;
use ssbroker::{Batch, Broker, ErrorKind, Executor};
use ssbroker_emulator::{Fault, Trigger};
use tokio::time::sleep;

use super::page::read;
use crate::support::{Embedded, blocking_command, run_script, until_number, within};

const PAGE: &str = "docs/library/receiving.md";

const OBJECTS: &str = "
    CREATE QUEUE dbo.WebQueue; CREATE SERVICE [//shop/web] ON QUEUE dbo.WebQueue;
    CREATE QUEUE dbo.OrderQueue; CREATE SERVICE [//shop/orders] ON QUEUE dbo.OrderQueue ([DEFAULT]);
    CREATE QUEUE dbo.ShippingQueue; CREATE SERVICE [//shop/shipping] ON QUEUE dbo.ShippingQueue ([DEFAULT]);
    CREATE TABLE dbo.Orders (id int IDENTITY PRIMARY KEY, number int NOT NULL, item nvarchar(50) NOT NULL);
    CREATE LOGIN desk WITH PASSWORD = N'Secret-1234';
    EXEC ssbroker.set_target @service = N'//shop/orders', @dialogs = N'shared';";
const PRINT_GRANTS: &str = "setup print grants --from //shop/web --from-queue WebQueue \
    --to //shop/orders --to-queue OrderQueue --to-user desk --to-login desk";
const POISON_HANDLING_OFF: &str = "ALTER QUEUE dbo.OrderQueue WITH POISON_MESSAGE_HANDLING (STATUS = OFF);";
const REJECT_SEVEN: &str = "CREATE TRIGGER dbo.reject_seven ON dbo.Orders AFTER INSERT AS
    IF EXISTS (SELECT 1 FROM inserted WHERE number = 7) THROW 50001, N'seven is sold out', 1;";

/// The messages that have been stored or dead-lettered. It waits for an open batch.
const FINISHED: &str =
    "SELECT (SELECT COUNT(*) FROM dbo.Orders) + (SELECT COUNT(*) FROM ssbroker.dead_letters)";
const UNREADABLE: &str = "{oops";

struct Shop {
    server: Embedded,
    admin: Broker,
    /// Has only the printed grants, and INSERT on the table.
    desk: Broker,
}

impl Shop {
    async fn start() -> Self {
        let server = Embedded::start().await;
        let admin = server.create_database("Shop").await;
        admin.install().await.unwrap().into_result().unwrap();
        admin.batch(OBJECTS).await.unwrap();

        let printed = blocking_command(&PRINT_GRANTS.split(' ').collect::<Vec<_>>()).output().unwrap();
        run_script(&admin, &String::from_utf8(printed.stdout).unwrap()).await;
        admin.batch("GRANT INSERT ON dbo.Orders TO desk;").await.unwrap();

        let connection = server.emulator.connection_string("Shop") + ";User ID=desk;Password=Secret-1234";
        Self { desk: Broker::connect(&connection).await.unwrap(), server, admin }
    }

    async fn send(&self, key: i32, bodies: Vec<String>) {
        let sender = self.admin.sender("//shop/web", "//shop/orders").key(key);
        for outcome in sender.send_all(bodies.into_iter().map(|body| ("DEFAULT", body))).await.unwrap() {
            outcome.into_result().unwrap();
        }
    }

    async fn numbers(&self, sql: &str) -> Vec<i32> {
        self.admin.execute(sql, &[]).await.unwrap().deserialize().unwrap()
    }

    async fn stored(&self) -> Vec<i32> {
        self.numbers("SELECT number FROM dbo.Orders ORDER BY id").await
    }

    async fn count(&self, from: &str) -> i32 {
        self.numbers(&format!("SELECT COUNT(*) FROM {from}")).await[0]
    }

    /// Waits for this many rows and dead letters. A failover also cuts the connections of this query.
    async fn finishes(&self, count: i32) {
        let finished = async || self.admin.execute(FINISHED, &[]).await.ok()?.first_row()?.get(0).ok();
        while finished().await.is_none_or(|finished: i32| finished < count) {
            sleep(Duration::from_secs(1)).await;
        }
    }
}

fn orders(numbers: Range<i32>) -> Vec<String> {
    numbers
        .map(|number| serde_json::json!({ "number": number, "item": "Kanne \"groß\" 茶" }).to_string())
        .collect()
}

#[test]
fn the_page_has_the_code_of_these_tests() {
    let (_, code) = include_str!("own_loop.rs").split_once("use ").unwrap();
    assert!(read(PAGE).contains(code), "the manual has another example");
}

#[tokio::test(start_paused = true)]
async fn the_loop_stores_each_row_once_through_failovers_and_lost_commits() {
    let shop = Shop::start().await;
    shop.admin.batch(POISON_HANDLING_OFF).await.unwrap();
    for key in 0..2 {
        let mut bodies = orders(400 * key..400 * (key + 1));
        bodies.insert(7, UNREADABLE.to_owned());
        bodies.insert(257, UNREADABLE.to_owned());
        shop.send(key, bodies).await;
    }

    let faults = shop.server.emulator.faults();
    let request = |text, nth| Trigger::request().of_login("desk").containing(text).nth(nth);
    let failover = || Fault::Failover { down: Duration::from_secs(3) };
    let planned = [
        faults.plan(request("[ssbroker].[dead_letters]", 1), Fault::CutAfter),
        faults.plan(request("OPENJSON", 2), Fault::Deadlock),
        faults.plan(request("OPENJSON", 4), failover()),
        faults.plan(Trigger::commit().of_login("desk").nth(3), failover()),
        faults.plan(Trigger::commit().of_login("desk").nth(5), Fault::CutBefore),
        faults.plan(Trigger::commit().of_login("desk").nth(7), Fault::CutAfter),
    ];
    within(own_loop::store_orders(&shop.desk, shop.finishes(804))).await.unwrap();

    assert_eq!(planned.map(|fault| fault.struck()), [1; 6]);
    let (first, second): (Vec<i32>, Vec<i32>) = shop.stored().await.into_iter().partition(|it| *it < 400);
    assert_eq!([first, second].concat(), Vec::from_iter(0..800));
    assert_eq!(shop.count("dbo.Orders WHERE item = N'Kanne \"groß\" 茶'").await, 800);
    assert_eq!((shop.count("ssbroker.dead_letters").await, shop.count("dbo.OrderQueue").await), (4, 0));
}

#[tokio::test(start_paused = true)]
async fn the_loop_starts_during_a_failover_and_goes_on_after_a_conflict_in_a_temporal_table() {
    let shop = Shop::start().await;
    shop.send(0, orders(0..10)).await;

    let faults = shop.server.emulator.faults();
    let planned = [
        faults.plan(Trigger::login().of_login("desk").times(3), Fault::CutBefore),
        faults.plan(Trigger::statement().containing("INSERT INTO dbo.Orders"), Fault::error(13535)),
    ];
    within(own_loop::store_orders(&shop.desk, shop.finishes(10))).await.unwrap();

    assert_eq!(planned.map(|fault| fault.struck()), [3, 1]);
    assert_eq!(shop.stored().await, Vec::from_iter(0..10));
}

#[tokio::test(start_paused = true)]
async fn the_loop_stops_while_it_cannot_connect() {
    let shop = Shop::start().await;
    let cuts = shop.server.emulator.faults().plan(Trigger::login().always(), Fault::CutBefore);

    within(own_loop::store_orders(&shop.desk, sleep(Duration::from_secs(5)))).await.unwrap();
    assert!(cuts.struck() > 1);
}

#[tokio::test(start_paused = true)]
async fn a_rejected_row_stops_the_loop_and_the_worker_stores_the_others() {
    let shop = Shop::start().await;
    shop.admin.batch(REJECT_SEVEN).await.unwrap();
    shop.send(0, orders(0..40)).await;

    let start = async || within(own_loop::store_orders(&shop.desk, pending::<()>())).await.unwrap_err();
    for _ in 0..5 {
        assert_eq!(start().await.server_number(), Some(50001));
    }
    assert_eq!(start().await.kind(), ErrorKind::QueueDisabled);
    assert_eq!((shop.count("dbo.Orders").await, shop.count("dbo.OrderQueue").await), (0, 40));

    let enable = "ALTER QUEUE dbo.OrderQueue WITH STATUS = ON, POISON_MESSAGE_HANDLING (STATUS = OFF);";
    shop.admin.batch(enable).await.unwrap();
    tokio::select! {
        stopped = worker::store_orders(&shop.desk) => panic!("{stopped:?}"),
        () = within(shop.finishes(40)) => {}
    }
    assert_eq!(shop.stored().await, Vec::from_iter((0..40).filter(|number| *number != 7)));
    assert_eq!(shop.count("ssbroker.dead_letters WHERE reason LIKE N'%sold out%'").await, 1);
}

#[tokio::test(start_paused = true)]
async fn only_a_requeue_from_a_service_reaches_a_receiver() {
    let shop = Shop::start().await;
    shop.send(0, vec![UNREADABLE.to_owned(); 2]).await;
    within(own_loop::store_orders(&shop.desk, shop.finishes(2))).await.unwrap();
    let ids: Vec<i64> =
        shop.admin.batch("SELECT id FROM ssbroker.dead_letters").await.unwrap().deserialize().unwrap();

    let mut receiver = shop.desk.receive("dbo.OrderQueue").open().await.unwrap();
    assert!(shop.admin.dead_letters().hand_back(ids[0]).await.unwrap());
    assert!(receiver.next_within(Duration::from_secs(20)).await.unwrap().is_none());

    shop.admin.dead_letters().resurrect(ids[1], "//shop/web").await.unwrap();
    let batch = within(receiver.next()).await.unwrap();
    assert_eq!(batch.messages()[0].body.to_text().unwrap(), UNREADABLE);
}

/// Stores a row, and forwards its number with the statement of the page.
async fn store_and_forward(database: &mut impl Executor, number: i32) {
    let page = read(PAGE);
    let forward = page.lines().find(|line| line.starts_with("EXEC ssbroker.send")).unwrap();
    database.execute("INSERT INTO dbo.Orders VALUES (@P1, N'teapot')", &[number.into()]).await.unwrap();
    database.execute(forward, &[number.to_string().into()]).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn undo_undoes_rows_and_forwarded_messages_only_since_the_last_dead_letter() {
    let shop = Shop::start().await;
    shop.admin.batch("GRANT SEND ON SERVICE::[//shop/shipping] TO desk;").await.unwrap();
    shop.send(0, vec![UNREADABLE.to_owned()]).await;
    let mut receiver = shop.desk.receive("dbo.OrderQueue").open().await.unwrap();
    let mut batch: Batch = receiver.next().await.unwrap();

    store_and_forward(&mut batch, 1).await;
    batch.undo().await.unwrap();

    store_and_forward(&mut batch, 2).await;
    let message = batch.take_messages().remove(0);
    batch.dead_letter(message, 1, DeadLetterCause::Refused, "it is unreadable").await.unwrap();
    store_and_forward(&mut batch, 3).await;
    batch.undo().await.unwrap();

    batch.execute("SAVE TRANSACTION own", &[]).await.unwrap();
    store_and_forward(&mut batch, 4).await;
    batch.execute("ROLLBACK TRANSACTION own", &[]).await.unwrap();

    store_and_forward(&mut batch, 5).await;
    batch.commit().await.unwrap();

    until_number(&shop.admin, "SELECT COUNT(*) FROM ssbroker_internal.outgoing", |left| left == 0).await;
    let forwarded =
        "SELECT CAST(CAST(message_body AS nvarchar(10)) AS int) FROM dbo.ShippingQueue ORDER BY 1";
    assert_eq!((shop.stored().await, shop.numbers(forwarded).await), (vec![2, 5], vec![2, 5]));
    assert_eq!(shop.count("ssbroker.dead_letters").await, 1);
}
