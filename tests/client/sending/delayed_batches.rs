//! Delayed messages share their requests, and keep their order, their outcomes and their atomicity.

use std::time::Duration;

use ssbroker::client::{PoolOptions, Table};
use ssbroker::{Broker, Delivery, ErrorKind};

use crate::client::shared_dialogs::Shop;
use crate::support::Loss;

const HOUR: Duration = Duration::from_secs(3_600);
const TABLE: &str = "ssbroker.delayed_messages";
const REJECT_BAD: &str =
    "ALTER TABLE ssbroker.delayed_messages ADD CONSTRAINT not_bad CHECK (message_body <> 0x626164)";

fn numbers(count: usize) -> Vec<String> {
    (0..count).map(|number| number.to_string()).collect()
}

fn messages(count: usize) -> Vec<(&'static str, Vec<u8>)> {
    numbers(count).into_iter().map(|number| ("DEFAULT", number.into_bytes())).collect()
}

/// The stored bodies, in the order in which they will be sent.
async fn stored(shop: &Shop) -> Vec<String> {
    shop.texts(&format!("SELECT CAST(message_body AS varchar(50)) FROM {TABLE} ORDER BY due, id")).await
}

#[tokio::test(start_paused = true)]
async fn send_all_of_a_restricted_login_shares_requests_and_fails_only_the_bad_message() {
    let shop = Shop::start(&[]).await;
    shop.admin.install().await.unwrap().into_result().unwrap();
    shop.create_roles().await;
    let grants = "ALTER ROLE ssbroker_sender ADD MEMBER app; GRANT RECEIVE ON dbo.Web TO app;
        GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app;";
    let app = shop.log_in(grants).await;
    let mut messages = messages(230);
    messages.insert(120, ("missing", b"bad".to_vec()));

    let before = app.requests_sent();
    let outcomes = app.sender("web", "orders").key("k").delay(HOUR).send_all(messages).await.unwrap();
    let requests = app.requests_sent() - before;

    assert!(requests <= 20, "{requests}");
    assert_eq!(Vec::from_iter(outcomes.iter().filter(|it| !it.is_sent()).map(|it| it.index())), [120]);
    assert_eq!(stored(&shop).await, numbers(230));
}

#[tokio::test(start_paused = true)]
async fn a_transaction_shares_requests_among_targets_keys_and_delays() {
    let shop = Shop::start(&[Table::SendProcedure]).await;
    let mut transaction = shop.admin.begin().await.unwrap();
    let mut expected = Vec::new();
    for number in 1..=150_u32 {
        let target = ["orders", "shipping"][number as usize % 2];
        let sender = shop.admin.sender("web", target).key(number).delay(HOUR * number);
        transaction.send(&sender, "DEFAULT", number.to_string().into_bytes()).await.unwrap();
        expected.push(format!("{target} {number} {number} {number}"));
    }

    let before = shop.admin.requests_sent();
    transaction.commit().await.unwrap();
    let requests = shop.admin.requests_sent() - before;

    assert!(requests <= 6, "{requests}");
    let rows = format!(
        "SELECT CONCAT(to_service_name, N' ', order_key, N' ', CAST(message_body AS varchar(50)), N' ',
            (DATEDIFF(minute, SYSUTCDATETIME(), due) + 30) / 60) FROM {TABLE} ORDER BY id"
    );
    assert_eq!(shop.texts(&rows).await, expected);
}

#[tokio::test(start_paused = true)]
async fn each_row_keeps_its_encryption() {
    let shop = Shop::start(&[Table::DelayedMessages]).await;
    shop.run("CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Password#1'").await;
    let pool = shop.admin.dialog_pool(PoolOptions::default().encryption(true)).unwrap();
    pool.send_due().await.unwrap();
    let (plain, secret) =
        (shop.admin.sender("web", "orders").delay(HOUR), pool.sender("web", "orders").delay(HOUR));

    let mut transaction = shop.admin.begin().await.unwrap();
    for _ in 0..10 {
        transaction.send(&plain, "DEFAULT", Vec::<u8>::new()).await.unwrap();
        transaction.send(&secret, "DEFAULT", vec![1_u8; 70_000]).await.unwrap();
    }
    let before = shop.admin.requests_sent();
    transaction.commit().await.unwrap();
    assert!(shop.admin.requests_sent() - before <= 5);

    for rows in ["1 AND DATALENGTH(message_body) = 70000", "0 AND message_body IS NULL"] {
        assert_eq!(shop.count(&format!("{TABLE} WHERE requires_encryption = {rows}")).await, 10);
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_response_or_an_error_in_a_later_request_stores_nothing() {
    let shop = Shop::start(&[Table::DelayedMessages]).await;
    let (broker, link) = shop.replica_behind_link().await;
    let sender = broker.sender("web", "orders").delay(HOUR);

    link.cut_at("INSERT INTO [ssbroker].[delayed_messages]", Loss::Answer);
    assert_eq!(sender.send_all(messages(3)).await.unwrap_err().kind(), ErrorKind::ConnectionLost);
    assert_eq!(shop.count(TABLE).await, 0);

    shop.run(REJECT_BAD).await;
    let mut messages = messages(105);
    messages[103].1 = b"bad".to_vec();
    assert_eq!(sender.send_all(messages).await.unwrap_err().server_number(), Some(547));
    assert_eq!(shop.count(TABLE).await, 0);
}

#[tokio::test(start_paused = true)]
async fn only_the_handler_whose_delayed_message_is_rejected_fails() {
    // The trigger rejects a key to a separate target in another database, and ends the transaction. A constraint does not.
    for rejection in ["EXEC ssbroker.set_target N'far', N'separate'", REJECT_BAD] {
        let shop = Shop::start(&[Table::SendProcedure, Table::DeadLetters]).await;
        shop.run("EXEC ssbroker.set_target N'far', N'shared'").await;
        shop.run(rejection).await;
        let mut incoming = messages(40);
        incoming.insert(37, ("DEFAULT", b"bad".to_vec()));
        shop.admin.sender("web", "orders").key("k").send_all(incoming).await.unwrap();

        let good = shop.admin.sender("web", "far").delay(HOUR);
        let bad = if rejection == REJECT_BAD { good.clone() } else { good.key("k") };
        let handler = move |delivery: Delivery| {
            let body = delivery.message().body.clone();
            let sender = if body.as_bytes() == b"bad" { bad.clone() } else { good.clone() };
            async move { delivery.send_to(&sender, "DEFAULT", body).await }
        };
        let log = crate::support::Log::capture();
        let worker = shop.admin.worker("dbo.Orders", handler);
        worker.drain_then_exit(Duration::from_secs(20)).run_forever().await.unwrap();

        let failures = log.lines_with("a message failed");
        assert!(
            !failures.is_empty() && failures.iter().all(|line| line.contains("sequence=37")),
            "{failures:#?}"
        );
        assert_eq!(stored(&shop).await, numbers(40));
        assert_eq!(
            shop.texts("SELECT CAST(message_body AS varchar(50)) FROM ssbroker.dead_letters").await,
            ["bad"]
        );
    }
}

#[tokio::test(start_paused = true)]
async fn send_all_fails_as_a_whole_wherever_it_does_without_a_delay() {
    let shop = Shop::start(&[]).await;
    shop.admin.install().await.unwrap().into_result().unwrap();
    let app =
        shop.log_in("ALTER ROLE ssbroker_sender ADD MEMBER app; GRANT RECEIVE ON dbo.Web TO app;").await;
    shop.admin.share_dialogs("//mial/service");
    let strict = Broker::with_options(shop.admin.options().clone().with_max_body(2)).await.unwrap();

    for (fault, broker, sender) in [
        ("queue", &shop.admin, shop.admin.job_queue("mial").sender()),
        ("contract", &shop.admin, shop.admin.sender("web", "orders").contract("missing")),
        ("REFERENCES", &app, app.sender("web", "orders")),
        ("RECEIVE", &app, app.sender("shipping", "orders")),
        ("size", &strict, strict.sender("web", "orders")),
    ] {
        let at_once = sender.send_all(messages(300)).await.expect_err(fault);
        let before = broker.requests_sent();
        let delayed = sender.delay(HOUR).send_all(messages(300)).await.expect_err(fault);

        assert_eq!(delayed.kind(), at_once.kind(), "{fault}");
        assert!(broker.requests_sent() - before <= 20, "{fault}");
        assert_eq!(shop.count(TABLE).await, 0, "{fault}");
    }

    let unaccepted = shop.admin.sender("orders", "web").delay(HOUR).send_all(messages(2)).await;
    assert_eq!(unaccepted.unwrap_err().kind(), ErrorKind::MessageRefused);
}

#[tokio::test(start_paused = true)]
async fn a_wrong_type_or_body_fails_only_its_own_message_with_and_without_a_delay() {
    let shop = Shop::start(&[Table::SendProcedure]).await;
    shop.run(
        "CREATE MESSAGE TYPE document VALIDATION = WELL_FORMED_XML; CREATE MESSAGE TYPE reply; CREATE MESSAGE TYPE other;
         CREATE CONTRACT documents (document SENT BY INITIATOR, reply SENT BY TARGET);
         ALTER SERVICE orders (ADD CONTRACT documents);",
    )
    .await;
    let messages = [("missing", ""), ("other", ""), ("reply", ""), ("document", "<a>"), ("document", "<a/>")];

    for delay in [Duration::ZERO, HOUR] {
        let sender = shop.admin.sender("web", "orders").contract("documents").delay(delay);
        let outcomes = sender.send_all(messages).await.unwrap();
        assert_eq!(
            Vec::from_iter(outcomes.iter().map(|it| it.is_sent())),
            [false, false, false, false, true]
        );
    }
}
