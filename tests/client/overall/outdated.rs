//! Consumers and pools reject objects that are too old, and work again after the upgrade.

use std::time::Duration;

use ssbroker::{Broker, Delivery, Error, ErrorKind, Result, Table};

use crate::client::shared_dialogs::Shop;

/// Each takes from the objects one thing that the check asks for.
const OUTDATE: [&str; 4] = [
    "ALTER TABLE ssbroker.unsent DROP COLUMN broker_instance",
    "ALTER TABLE ssbroker.delayed_messages DROP COLUMN requires_encryption",
    "ALTER PROCEDURE ssbroker.pending_messages @handle uniqueidentifier, @after bigint AS RETURN",
    "ALTER PROCEDURE ssbroker_internal.count_undelivered @from sysname, @to sysname, @contract sysname, @after bigint
     AS RETURN",
];

fn assert_names_upgrade(error: &Error) {
    assert_eq!(error.kind(), ErrorKind::ObjectMissing, "{error}");
    assert!(error.to_string().contains("`ssbroker setup upgrade --yes`"), "{error}");
}

async fn drain(broker: &Broker) -> Result<()> {
    let worker = broker.worker("Orders", async |_: Delivery| Ok(()));
    worker.drain_then_exit(Duration::from_millis(100)).run_forever().await.map(drop)
}

async fn send_in_every_way(broker: &Broker) -> Vec<Result<()>> {
    let sender = broker.sender("web", "orders");
    let in_transaction = async {
        let mut transaction = broker.begin().await?;
        transaction.send(&sender, "DEFAULT", "in a transaction").await?;
        transaction.commit().await
    };
    let (first, second) = tokio::join!(sender.send("DEFAULT", "first"), sender.send("DEFAULT", "second"));
    vec![
        first,
        second,
        sender.key(1).send("DEFAULT", "with a key").await,
        sender.delay(Duration::from_secs(3_600)).send("DEFAULT", "delayed").await,
        in_transaction.await,
    ]
}

#[tokio::test(start_paused = true)]
async fn a_missing_column_or_parameter_stops_workers_and_senders_before_they_touch_a_message() {
    for statement in OUTDATE {
        let shop = Shop::start(&[Table::SendProcedure]).await;
        shop.admin.sender("web", "orders").send("DEFAULT", "waiting").await.unwrap();
        shop.run(statement).await;
        let broker = shop.replica().await;

        assert_names_upgrade(&drain(&broker).await.expect_err(statement));
        for outcome in send_in_every_way(&broker).await {
            assert_names_upgrade(&outcome.expect_err(statement));
        }
        assert_eq!(shop.queued("Orders").await, ["waiting"], "{statement}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_running_pool_of_a_restricted_login_sends_after_the_upgrade() {
    let shop = Shop::start(&[Table::SendProcedure]).await;
    shop.create_roles().await;
    let app = shop
        .log_in(
            "ALTER ROLE ssbroker_sender ADD MEMBER app; ALTER AUTHORIZATION ON SERVICE::web TO app;
             GRANT RECEIVE ON dbo.Web TO app; GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app;
             GRANT SEND ON SERVICE::orders TO app;",
        )
        .await;
    shop.run(OUTDATE[0]).await;
    for outcome in send_in_every_way(&app).await {
        assert_names_upgrade(&outcome.unwrap_err());
    }

    shop.admin.install().await.unwrap().into_result().unwrap();

    send_in_every_way(&app).await.into_iter().for_each(Result::unwrap);
    app.sender("web", "orders").flush().await.unwrap();
    assert_eq!(shop.queued("Orders").await.len(), 4);
}
