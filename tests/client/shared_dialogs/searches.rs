//! How often a consumer searches the endpoints without a handle. SQL Server may scan all of them for each search.

use std::time::Duration;

use ssbroker::{Broker, Delivery, HandlerResult};
use ssbroker_emulator::{Fault, Trigger};

use super::Shop;
use crate::support::{Backend, until_number};

const APPLICATION: &str = "counted";
const DIALOGS: i32 = 120;
const ENDED_TARGETS: &str = "sys.conversation_endpoints WHERE is_initiator = 0 AND state <> 'CO'";
const GRANTS: &str = "ALTER ROLE ssbroker_consumer ADD MEMBER app; ALTER ROLE ssbroker_sender ADD MEMBER app;
    GRANT RECEIVE ON dbo.Orders TO app; GRANT RECEIVE ON dbo.Web TO app; GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app;
    ALTER AUTHORIZATION ON SERVICE::orders TO app; ALTER AUTHORIZATION ON SERVICE::web TO app;
    GRANT SEND ON SERVICE::orders TO public;";

async fn end(delivery: Delivery) -> HandlerResult {
    delivery.end().await
}

impl Shop {
    async fn with_all_objects() -> Self {
        let shop = Self::start(&[]).await;
        shop.admin.install().await.unwrap().into_result().unwrap();
        shop
    }

    /// A broker whose searches are counted.
    async fn counted(&self, is_restricted: bool) -> Broker {
        let connection = if is_restricted {
            self.log_in(GRANTS).await;
            self.server.connection_of("app", "Secret-1234")
        } else {
            self.run("GRANT SEND ON SERVICE::orders TO public").await;
            self.server.connection_string()
        };
        crate::support::sharing(
            Broker::connect(&format!("{connection};Application Name={APPLICATION}")).await.unwrap(),
            &["orders"],
        )
    }

    fn searches(&self) -> u64 {
        self.server.emulator.work_counters(APPLICATION).endpoint_searches
    }

    /// Sends from the service `web` of the sender's database. A slot's dialog and one of the pump are in the middle.
    async fn fill(&self, sender: &Broker) {
        let own_dialogs = format!(
            "DECLARE @h uniqueidentifier, @n int = 0; WHILE @n < {DIALOGS} / 2 BEGIN SET @n += 1;
             BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h; END;"
        );
        sender.batch("EXEC ssbroker.set_target N'orders', N'shared'").await.unwrap();
        sender.batch(&own_dialogs).await.unwrap();
        sender.sender("web", "orders").key(1).send("DEFAULT", "slot").await.unwrap();
        sender.batch("EXEC ssbroker.send N'web', N'orders', N'pump', @key = N'1'").await.unwrap();
        until_number(&self.admin, "SELECT COUNT(*) FROM Orders", |queued| queued == DIALOGS / 2 + 2).await;
        sender.batch(&own_dialogs).await.unwrap();
    }

    /// Lets a worker end each conversation, and checks that the shared ones stay open. Returns the number of searches.
    async fn end_backlog(&self, consumer: &Broker, runs_jobs: bool) -> u64 {
        let worker = consumer.worker("dbo.Orders", end).drain_then_exit(Duration::from_millis(200));
        if runs_jobs { worker.jobs(8) } else { worker }.run_forever().await.unwrap();

        assert_eq!((self.count("Orders").await, self.count(ENDED_TARGETS).await), (0, DIALOGS));
        let open =
            "sys.conversation_endpoints WHERE is_initiator = 0 AND state = 'CO' AND far_service = N'web'";
        assert_eq!(self.count(open).await, 2);
        self.searches()
    }
}

#[tokio::test(start_paused = true)]
async fn a_worker_that_ends_each_dialog_of_a_backlog_searches_once_for_a_batch() {
    for is_restricted in [false, true] {
        let shop = Shop::with_all_objects().await;
        let consumer = shop.counted(is_restricted).await;
        shop.fill(&shop.admin).await;

        // The batches take 1, 8, 64 and 49 conversations. The idle worker then searches for finished ones, twice.
        assert_eq!(shop.end_backlog(&consumer, false).await, 4 + 2, "restricted: {is_restricted}");
    }
}

#[tokio::test(start_paused = true)]
async fn hidden_initiators_are_searched_once_for_a_batch() {
    let shop = Shop::start(&[]).await;
    shop.log_in(
        "GRANT RECEIVE ON dbo.Orders TO app; ALTER AUTHORIZATION ON SERVICE::orders TO app;
         GRANT SEND ON SERVICE::orders TO public;",
    )
    .await;
    let connection = shop.server.connection_of("app", "Secret-1234");
    let consumer = Broker::connect(&format!("{connection};Application Name={APPLICATION}")).await.unwrap();
    shop.run(&format!(
        "DECLARE @h uniqueidentifier, @n int = 0; WHILE @n < {DIALOGS} BEGIN SET @n += 1;
         BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h; END;"
    ))
    .await;

    let worker = consumer.worker("dbo.Orders", end).drain_then_exit(Duration::from_millis(200));
    worker.run_forever().await.unwrap();

    assert_eq!(shop.count(ENDED_TARGETS).await, DIALOGS);
    assert!(shop.searches() <= 20, "{}", shop.searches());
}

#[tokio::test(start_paused = true)]
async fn jobs_that_end_their_dialogs_search_once_for_a_take() {
    for is_restricted in [false, true] {
        let shop = Shop::with_all_objects().await;
        let consumer = shop.counted(is_restricted).await;
        shop.fill(&shop.admin).await;

        // The first eight jobs search by themselves.
        let searches = shop.end_backlog(&consumer, true).await;
        assert!(searches <= 20, "{searches}, restricted: {is_restricted}");
    }
}

#[tokio::test(start_paused = true)]
async fn initiators_in_another_database_are_searched_once_for_a_batch() {
    let shop = Shop::with_all_objects().await;
    let consumer = shop.counted(false).await;
    let front = shop.server.create_database("Front").await;
    front
        .batch("ALTER DATABASE Front SET TRUSTWORTHY ON; CREATE QUEUE q; CREATE SERVICE web ON QUEUE q")
        .await
        .unwrap();
    front.install().await.unwrap().into_result().unwrap();
    shop.fill(&front).await;

    assert_eq!(shop.end_backlog(&consumer, false).await, 4 + 2);
}

#[tokio::test(start_paused = true)]
async fn a_failed_check_of_a_take_leaves_each_job_to_check_its_dialog() {
    let shop = Shop::with_all_objects().await;
    let consumer = shop.counted(false).await;
    shop.fill(&shop.admin).await;
    let check = Trigger::statement().containing("INSERT INTO @checked").always();
    let planned = shop.server.emulator.faults().plan(check, Fault::error(1222));

    shop.end_backlog(&consumer, true).await;
    assert!(planned.struck() > 0);
}

#[tokio::test(start_paused = true)]
async fn a_lone_message_on_a_dialog_of_the_pump_needs_no_search() {
    for is_restricted in [false, true] {
        let shop = Shop::with_all_objects().await;
        let consumer = shop.counted(is_restricted).await;
        let work = async {
            tokio::time::sleep(Duration::from_secs(5)).await;
            let before = shop.searches();
            shop.run("EXEC ssbroker.send N'web', N'orders', N'pump'").await;
            until_number(&shop.admin, "SELECT COUNT(*) FROM Orders", |queued| queued == 0).await;
            assert_eq!((shop.searches() - before, shop.count(ENDED_TARGETS).await), (0, 0));
        };
        consumer.worker("dbo.Orders", end).run_until(work).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn a_reply_needs_no_search() {
    for is_restricted in [false, true] {
        let shop = Shop::with_all_objects().await;
        let requester = shop.counted(is_restricted).await;
        let ask = async || requester.request("web", "orders", "DEFAULT", "a question").await.unwrap();
        let work = async {
            // The idle reader of the replies searches for finished conversations once a minute.
            ask().await;
            tokio::time::sleep(Duration::from_secs(5)).await;

            let before = shop.searches();
            ask().await;
            futures_util::future::join_all((0..20).map(|_| ask())).await;
            assert_eq!(shop.searches() - before, 0, "restricted: {is_restricted}");
            assert_eq!(shop.count(super::OPEN_DIALOGS).await, 0);
        };
        let reply = |delivery: Delivery| async move { delivery.reply("DEFAULT", "an answer").await };
        shop.admin.worker("dbo.Orders", reply).run_until(work).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn the_search_of_an_idle_queue_rests_in_proportion_to_its_time() {
    for (runs_jobs, milliseconds, expected) in [(false, 0, 6), (false, 150, 2), (true, 150, 2)] {
        let shop = Shop::with_all_objects().await;
        let search = Trigger::statement().containing("e.state IN ('DI', 'ER')").always();
        let planned =
            shop.server.emulator.faults().plan(search, Fault::Delay(Duration::from_millis(milliseconds)));

        let worker = shop.admin.worker("dbo.Orders", end);
        let worker = if runs_jobs { worker.jobs(8) } else { worker };
        let idle = async {
            tokio::time::sleep(Duration::from_secs(330)).await;
            assert_eq!(planned.struck(), expected, "{milliseconds} ms, jobs: {runs_jobs}");
        };
        worker.run_until(idle).await.unwrap();
    }
}
