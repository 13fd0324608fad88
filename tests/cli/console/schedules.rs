//! The page of schedules.

use ssbroker::client::Table;
use ssbroker::{Delivery, HandlerResult};

use super::{Console, field, number};
use crate::cli::stored::tables_on_any_server;

const CHANGE: &str = "/schedules/change";

#[tokio::test]
async fn schedules_and_delayed_messages_are_shown_run_paused_and_removed() {
    let server = tables_on_any_server().await;
    server.owner.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
    let orders = server.owner.sender("//shop/web", "//shop/orders").contract("//shop/order");
    let leap = orders.schedule("<b>leap\n&day").cron("0 0 29 2 *");
    leap.save(&mut &server.owner, "//shop/new", "go").await.unwrap();
    let console = Console::start(&server).await;
    let page = console
        .shows("/schedules", &["&lt;b&gt;leap", "0 0 29 2 * (UTC)", "-02-29 00:00:00", "1 of 1"])
        .await;
    let target = field(&page, "target").replace("&amp;", "&");
    let form = |action| [("target", &*target), ("action", action)];

    console.submit(CHANGE, &form("run"), "Ran the schedule").await;
    for _ in 0..3 {
        console.submit(CHANGE, &form("run"), "previous run has not finished").await;
    }
    console.shows("/", &["its last 3 runs were skipped", "Open the schedules"]).await;
    console.submit(CHANGE, &form("pause"), ">Resume<").await;
    console.submit(CHANGE, &form("resume"), ">Pause<").await;
    server.batch("ALTER QUEUE dbo.OrderQueue WITH STATUS = OFF").await;
    console.submit(CHANGE, &form("run"), "The action failed").await;
    console.shows("/schedules", &["Failed", "The queue of the target service is disabled"]).await;
    console.shows("/schedules?q=other", &["No name matches"]).await;

    let link = page.split('"').find(|part| part.contains("schedules/confirm")).unwrap();
    console.shows(link, &["Remove the schedule"]).await;
    console.submit(CHANGE, &form("remove"), "No schedules").await;
    console.submit(CHANGE, &form("remove"), "does not exist").await;

    let later = orders.delay(std::time::Duration::from_secs(3_600));
    later.send_all((1..=51).map(|n| ("//shop/new", format!("reminder {n}")))).await.unwrap();
    console.shows("/schedules", &["reminder 50", "50 of 51", "Send now"]).await;
    let last = console.shows("/schedules?delayed=2", &["reminder 51"]).await;
    console.submit(CHANGE, &[("target", field(&last, "target")), ("action", "remove")], "50 of 50").await;
    assert_eq!(number(&server, "SELECT CAST(MAX(id) AS int) FROM ssbroker.delayed_messages").await, 50);
}

#[tokio::test]
async fn a_schedule_links_to_the_job_that_is_in_its_way() {
    async fn fail(_: Delivery) -> HandlerResult {
        Err("<b>no paper".into())
    }
    let server = tables_on_any_server().await;
    server
        .owner
        .ensure_tables(&[Table::SendProcedure, Table::WorkItems])
        .await
        .unwrap()
        .into_result()
        .unwrap();
    let orders = server.owner.sender("//shop/web", "//shop/orders").contract("//shop/order");
    orders.schedule("n").cron("0 0 29 2 *").save(&mut &server.owner, "//shop/new", "go").await.unwrap();
    server.batch("EXEC ssbroker_internal.change_schedule N'//shop/web', N'n', 'run'").await;
    let console = Console::start(&server).await;
    let checks = async {
        let page = console.shows("/schedules", &["last error: &lt;b&gt;no paper", "Open job 1"]).await;
        let link = page.split('"').find(|part| part.contains("retries/job")).unwrap();
        console.shows(link, &["Job 1", "no paper"]).await;
    };
    server.owner.worker("dbo.OrderQueue", fail).jobs(1).run_until(checks).await.unwrap();
}

#[tokio::test]
async fn a_paused_one_time_schedule_shows_its_time_and_says_when_resuming_sends_it() {
    let server = tables_on_any_server().await;
    server.owner.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
    let orders = server.owner.sender("//shop/web", "//shop/orders").contract("//shop/order");
    let reminder = orders.schedule("a`b").after(std::time::Duration::from_secs(3_600));
    reminder.save(&mut &server.owner, "//shop/new", "go").await.unwrap();

    let console = Console::start(&server).await;
    let target = field(&console.shows("/schedules", &["1 of 1"]).await, "target").replace("&amp;", "&");
    let form = |action| [("target", &*target), ("action", action)];
    console.submit(CHANGE, &form("pause"), "Paused the schedule &quot;a`b&quot;").await;
    console.submit(CHANGE, &form("resume"), "of //shop/web.<small>").await;

    console.submit(CHANGE, &form("pause"), ">Resume<").await;
    server
        .batch("UPDATE ssbroker_internal.schedules SET due = '2020-02-03', attempt_at = '2020-02-03';")
        .await;
    console
        .shows("/schedules", &["Paused", "2020-02-03 00:00:00", "it is sent as soon as you resume it"])
        .await;
    let listed = server.run(&["schedule", "list"]).await;
    assert!(listed.out.contains("paused, due 2020-02-03"), "{listed:?}");

    console.submit(CHANGE, &form("resume"), "Its time has passed, so it is sent now.").await;
    console.shows(super::ORDER_QUEUE, &[">go<"]).await;
}
