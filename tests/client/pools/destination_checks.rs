//! Pools and requesters warn of a destination that cannot get their messages, and of no other.

use std::time::Duration;

use futures_util::future::join_all;
use ssbroker::client::{Broker, ErrorKind, PoolOptions, Table};
use ssbroker_emulator::{Fault, Trigger};
use tokio::time::{sleep, timeout};
use tracing::instrument::WithSubscriber as _;
use tracing::{Instrument as _, info_span};

use crate::client::shared_dialogs::Shop;
use crate::support::Log;

const WARNING: &str = "messages cannot be delivered";
const MISSING: &str = "the target \"ordres\" was not found";
const REFUSED: &str = "service web does not accept the contract DEFAULT";
const GRANTS: &str = "GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app; GRANT RECEIVE ON dbo.Web TO app;";
const SECOND: Duration = Duration::from_secs(1);

async fn send(broker: &Broker, to: &str) {
    broker.share_dialogs(to);
    broker.sender("web", to).send("DEFAULT", "order").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn every_way_to_send_warns_once_and_keeps_its_result() {
    let shop = Shop::start(&[Table::Sending, Table::DelayedMessages]).await;
    for (to, cause) in [("ordres", MISSING), ("web", REFUSED)] {
        for way in ["plain", "separate", "stream", "transaction", "delay", "request"] {
            let (broker, log) = (shop.replica().await, Log::capture());
            let stream =
                broker.dialog_pool(PoolOptions::default().try_end_of_stream("DEFAULT").unwrap()).unwrap();
            broker.share_dialogs(to);
            let sender = broker.sender("shipping", to);
            let call = async |_| match way {
                "plain" => sender.send("DEFAULT", "x").await,
                "separate" => sender.clone().dialog_per_message().send("DEFAULT", "x").await,
                "stream" => stream.sender("shipping", to).send("DEFAULT", "x").await,
                "delay" => sender.delay(SECOND).send("DEFAULT", "x").await,
                "request" => sender.request("DEFAULT", "x").post().await.map(drop),
                _ => {
                    let mut tx = broker.begin().await?;
                    tx.send(&sender, "DEFAULT", "x").await?;
                    tx.commit().await
                }
            };

            let is_refused = to == "web" && matches!(way, "transaction" | "delay");
            for result in join_all((0..2).map(&call)).await.into_iter().chain([call(2).await]) {
                assert_eq!(result.err().map(|it| it.kind()), is_refused.then_some(ErrorKind::MessageRefused));
            }
            sleep(SECOND).await;
            let warnings = log.lines_with(WARNING);
            assert!(warnings.len() == 1 && warnings[0].contains(cause), "{way}: {warnings:?}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_target_that_may_exist_causes_no_warning() {
    let (shop, log) = (Shop::start(&[]).await, Log::capture());
    let app = shop.log_in(GRANTS).await;
    send(&app, "orders").await;

    let far = shop.server.create_database("Far").await;
    far.batch("CREATE QUEUE q; CREATE SERVICE far ON QUEUE q ([DEFAULT]);").await.unwrap();
    shop.run("CREATE ROUTE one WITH SERVICE_NAME = 'routed', ADDRESS = 'TCP://db2:4022'; GRANT VIEW DEFINITION TO app").await;
    for to in ["shipping", "far", "routed"] {
        send(&shop.admin, to).await;
        send(&app, to).await;
    }
    let elsewhere =
        shop.admin.sender("orders", "web").broker_instance("6F9619FF-8B86-D011-B42D-00C04FC964FF");
    elsewhere.send("DEFAULT", "order").await.unwrap();

    shop.run("CREATE ROUTE others WITH ADDRESS = 'TCP://db2:4022'").await;
    send(&shop.admin, "anything").await;
    assert_eq!(log.lines_with(WARNING), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn the_senders_role_learns_of_a_missing_target_unless_a_hidden_route_may_lead_to_it() {
    let (shop, log) = (Shop::start(&[]).await, Log::capture());
    shop.admin.install().await.unwrap().into_result().unwrap();
    shop.create_roles().await;
    let app = shop.log_in(&format!("{GRANTS} ALTER ROLE ssbroker_sender ADD MEMBER app;")).await;
    send(&app, "orders").await;
    send(&app, "ordres").await;
    shop.run("CREATE ROUTE others WITH ADDRESS = 'TCP://db2:4022'").await;
    send(&app, "anything").await;

    let warnings = log.lines_with(WARNING);
    assert!(warnings.len() == 1 && warnings[0].contains(MISSING), "{warnings:?}");
}

#[tokio::test(start_paused = true)]
async fn a_failed_check_fails_no_send() {
    for fault in [Fault::error(1222), Fault::CutBefore] {
        let shop = Shop::start(&[]).await;
        let plan = || {
            shop.server.emulator.faults().plan(Trigger::statement().containing("sys.routes"), fault.clone())
        };
        let of_send = plan();
        send(&shop.admin, "orders").await;

        let of_transaction = plan();
        let mut tx = shop.admin.begin().await.unwrap();
        tx.send(&shop.admin.sender("shipping", "orders"), "DEFAULT", "order").await.unwrap();
        tx.commit().await.unwrap();
        assert_eq!((shop.count("Orders").await, of_send.struck(), of_transaction.struck()), (2, 1, 1));
    }
}

#[tokio::test(start_paused = true)]
async fn a_slow_check_does_not_fail_every_send_that_has_a_timeout() {
    let shop = Shop::start(&[]).await;
    let check = Trigger::statement().containing("sys.routes").always();
    shop.server.emulator.faults().plan(check, Fault::Delay(3 * SECOND));

    assert!(timeout(SECOND, send(&shop.admin, "orders")).await.is_err());
    assert!(timeout(SECOND, send(&shop.admin, "orders")).await.is_ok());
    assert_eq!(shop.count("Orders").await, 1);
}

#[tokio::test(start_paused = true)]
async fn a_procedure_on_the_senders_queue_is_logged_without_a_warning() {
    let (shop, log) = (Shop::start(&[]).await, Log::capture());
    shop.run("CREATE PROCEDURE dbo.Tidy AS RETURN").await;
    shop.run("ALTER QUEUE Web WITH ACTIVATION (STATUS = ON, PROCEDURE_NAME = dbo.Tidy, MAX_QUEUE_READERS = 1, EXECUTE AS OWNER)").await;
    send(&shop.admin, "orders").await;
    send(&shop.admin, "orders").await;

    let lines = log.lines_with("Tidy");
    assert!(lines.len() == 1 && lines[0].contains("INFO"), "{lines:?}");
}

#[tokio::test(start_paused = true)]
async fn the_timeout_of_a_request_names_the_present_cause() {
    let shop = Shop::start(&[]).await;
    let time_out = async || {
        let error = shop.admin.request("web", "ordres", "DEFAULT", "x").timeout(SECOND).await.unwrap_err();
        assert!(error.kind() == ErrorKind::ReplyTimeout && error.conversation().is_some(), "{error}");
        error.to_string()
    };
    assert!(time_out().await.contains(MISSING));

    shop.run("CREATE SERVICE ordres ON QUEUE Orders ([DEFAULT])").await;
    assert!(!time_out().await.contains("ordres"));
    shop.run("ALTER QUEUE Orders WITH STATUS = OFF").await;
    assert!(time_out().await.contains("its queue is disabled"));
}

#[tokio::test(start_paused = true)]
async fn a_disabled_queue_or_broker_causes_a_warning() {
    let (shop, log) = (Shop::start(&[]).await, Log::capture());
    shop.run("ALTER QUEUE Orders WITH STATUS = OFF").await;
    send(&shop.admin, "orders").await;
    send(&shop.admin, "orders").await;
    assert_eq!(log.lines_with("its queue is disabled").len(), 1);

    shop.run("ALTER DATABASE Shop SET DISABLE_BROKER WITH ROLLBACK IMMEDIATE").await;
    let app = shop.log_in(GRANTS).await;
    send(&app, "shipping").await;
    let elsewhere = app.sender("web", "far").broker_instance("6F9619FF-8B86-D011-B42D-00C04FC964FF");
    elsewhere.send("DEFAULT", "order").await.unwrap();
    assert_eq!(log.lines_with("Service Broker is disabled").len(), 2);
}

#[tokio::test(start_paused = true)]
async fn the_warning_reaches_the_callers_own_subscriber() {
    let shop = Shop::start(&[]).await;
    let own = Log::capture();
    let calls = async {
        let in_span = async {
            join_all((0..3).map(|_| send(&shop.admin, "first"))).await;
            drop(shop.admin.request("web", "second", "DEFAULT", "x").post().await.unwrap());
        };
        in_span.instrument(info_span!("checkout")).await;
    };
    let calls = calls.with_current_subscriber();

    let of_other_tasks = Log::capture();
    calls.await;
    sleep(SECOND).await;
    assert_eq!((own.lines_with(WARNING).len(), of_other_tasks.lines_with(WARNING).len()), (2, 0));
}
