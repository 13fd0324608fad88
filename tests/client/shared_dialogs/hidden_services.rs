//! `close` for a login that may receive from its queue, but cannot see its service.

use ssbroker::Sender;
use ssbroker::client::{PoolOptions, Table};
use ssbroker_emulator::{Fault, PlannedFault, Trigger};

use super::{OPEN_DIALOGS, Shop};

const GRANTS: &str = "ALTER ROLE ssbroker_sender ADD MEMBER app; GRANT RECEIVE ON dbo.Web TO app;
    GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app;";
/// The names of these queues come before and after that of the sender's own.
const OTHER_QUEUES: &str =
    "CREATE QUEUE dbo.Zoo; GRANT RECEIVE ON dbo.Shipping TO app; GRANT RECEIVE ON dbo.Zoo TO app;";
const REPLY_ONCE: &str = "DECLARE @h uniqueidentifier;
    RECEIVE TOP (1) @h = conversation_handle FROM dbo.Orders; SEND ON CONVERSATION @h ('reply');";

async fn start(further_grants: &str) -> (Shop, Sender) {
    let shop = Shop::start(&[Table::Sending]).await;
    shop.create_roles().await;
    let app = shop.log_in(&format!("{GRANTS}{further_grants}")).await;
    let sender = app.dialog_pool(PoolOptions::default()).unwrap().sender("web", "orders");
    (shop, sender)
}

/// Returns the number of open dialogs.
async fn send_on_many_dialogs(shop: &Shop, sender: &Sender) -> u64 {
    for key in 0..40 {
        sender.key(key).send("DEFAULT", "order").await.unwrap();
    }
    shop.count(OPEN_DIALOGS).await.try_into().unwrap()
}

fn count_requests(shop: &Shop, text: &str) -> PlannedFault {
    let trigger = Trigger::request().of_login("app").containing(text).always();
    shop.server.emulator.faults().plan(trigger, Fault::Delay(std::time::Duration::ZERO))
}

#[tokio::test(start_paused = true)]
async fn close_looks_for_the_queue_once_and_deletes_no_reply() {
    for further_grants in ["", OTHER_QUEUES] {
        let (shop, sender) = start(further_grants).await;
        let dialogs = send_on_many_dialogs(&shop, &sender).await;
        shop.run(REPLY_ONCE).await;

        let requests = count_requests(&shop, "");
        sender.close().await.unwrap();
        assert_eq!((shop.count(OPEN_DIALOGS).await, shop.queued("Web").await), (1, vec!["reply".to_owned()]));
        assert!(dialogs >= 12 && requests.struck() <= dialogs + 12, "{} for {dialogs}", requests.struck());
    }
}

#[tokio::test(start_paused = true)]
async fn the_next_close_uses_a_new_grant() {
    let (shop, sender) = start("").await;
    let searches = count_requests(&shop, "N'OBJECT', N'RECEIVE') = 1\nORDER BY name");
    for expected in [1, 2] {
        send_on_many_dialogs(&shop, &sender).await;
        sender.close().await.unwrap();
        assert_eq!(searches.struck(), expected);
    }

    shop.run("GRANT VIEW DEFINITION ON SERVICE::web TO app;").await;
    send_on_many_dialogs(&shop, &sender).await;
    sender.close().await.unwrap();
    assert_eq!((searches.struck(), shop.count(OPEN_DIALOGS).await), (2, 0));
}
