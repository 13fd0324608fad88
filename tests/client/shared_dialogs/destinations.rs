//! Finding the dialog of a slot. The pairs of names in these tests have the same 32-bit hash, and so the same groups.

use ssbroker::client::Table;
use ssbroker::{Broker, Sender};

use super::{OPEN_DIALOGS, Shop};
use crate::support::Loss;

const TENANTS: [&str; 2] = ["//tenant/57539", "//tenant/61757"];

async fn shop_with_tenants() -> Shop {
    let shop = Shop::start(&[Table::Sending]).await;
    for (index, tenant) in TENANTS.iter().enumerate() {
        shop.run(&format!(
            "CREATE QUEUE dbo.Q{index}; CREATE SERVICE [{tenant}] ON QUEUE dbo.Q{index} ([DEFAULT])"
        ))
        .await;
    }
    shop
}

/// Each of two destinations gets four messages with its index as their body: by itself and in a transaction, from one
/// process for both and from a new process.
async fn send_to_both(shop: &Shop, sender: impl Fn(&Broker, usize) -> Sender) {
    let before = shop.count(OPEN_DIALOGS).await;
    for broker in [shop.admin.clone(), shop.replica().await] {
        let mut tx = broker.begin().await.unwrap();
        for index in 0..2 {
            let sender = sender(&broker, index).key("k");
            sender.send("DEFAULT", index.to_string()).await.unwrap();
            tx.send(&sender, "DEFAULT", index.to_string()).await.unwrap();
        }
        tx.commit().await.unwrap();
    }
    assert_eq!(shop.count(OPEN_DIALOGS).await, before + 2);
}

/// The value of `column` for each message in `place`, sorted by the body.
async fn by_body(shop: &Shop, column: &str, place: &str) -> Vec<String> {
    shop.texts(&format!("SELECT {column} FROM {place} ORDER BY message_body")).await
}

fn four_of_each(names: [&str; 2]) -> Vec<&str> {
    names.into_iter().flat_map(|name| [name; 4]).collect()
}

#[tokio::test(start_paused = true)]
async fn two_targets_with_one_hash_get_their_own_messages() {
    let shop = shop_with_tenants().await;
    send_to_both(&shop, |broker, index| broker.sender("web", TENANTS[index])).await;
    assert_eq!(shop.queued("Q0").await, ["0"; 4]);
    assert_eq!(shop.queued("Q1").await, ["1"; 4]);
}

#[tokio::test(start_paused = true)]
async fn two_contracts_with_one_hash_have_their_own_dialogs() {
    let (shop, contracts) = (Shop::start(&[]).await, ["contract8693", "contract19318"]);
    for contract in contracts {
        shop.run(&format!("CREATE CONTRACT {contract} ([DEFAULT] SENT BY ANY); ALTER SERVICE orders (ADD CONTRACT {contract})")).await;
    }
    send_to_both(&shop, |broker, index| broker.sender("web", "orders").contract(contracts[index])).await;
    assert_eq!(by_body(&shop, "service_contract_name", "Orders").await, four_of_each(contracts));
}

#[tokio::test(start_paused = true)]
async fn two_broker_instances_with_one_hash_have_their_own_dialogs() {
    let shop = Shop::start(&[]).await;
    let instances = ["00000000-0000-0000-0000-000000049165", "00000000-0000-0000-0000-000000066569"];
    send_to_both(&shop, |broker, index| broker.sender("web", "orders").broker_instance(instances[index]))
        .await;
    assert_eq!(by_body(&shop, "to_broker_instance", "sys.transmission_queue").await, four_of_each(instances));
}

/// A conversation group belongs to one service, so the second one needs another group.
#[tokio::test(start_paused = true)]
async fn two_sending_services_with_one_hash_keep_their_dialogs_also_after_one_is_dropped() {
    let (shop, services) = (Shop::start(&[]).await, ["//sender/22036", "//sender/22512"]);
    for service in services {
        shop.run(&format!("CREATE SERVICE [{service}] ON QUEUE dbo.Web")).await;
    }
    let early = shop.replica().await.sender(services[1], "orders");
    early.key("another slot").send("DEFAULT", "1").await.unwrap();
    shop.run("RECEIVE status FROM Orders").await;
    send_to_both(&shop, |broker, index| broker.sender(services[index], "orders")).await;
    let with_endpoints =
        "Orders AS q JOIN sys.conversation_endpoints AS e ON e.conversation_handle = q.conversation_handle";
    assert_eq!(by_body(&shop, "e.far_service", with_endpoints).await, four_of_each(services));

    // Now the first group is free. One process finds the dialog by its first scan, and the early one under the lock.
    shop.run("DROP SERVICE [//sender/22036]").await;
    for sender in [shop.replica().await.sender(services[1], "orders"), early] {
        sender.key("k").send("DEFAULT", "1").await.unwrap();
    }
    assert_eq!(shop.count(OPEN_DIALOGS).await, 2);
}

#[tokio::test(start_paused = true)]
async fn repair_and_close_leave_the_dialogs_of_a_destination_with_the_same_hash_alone() {
    let shop = shop_with_tenants().await;
    shop.run("ALTER QUEUE Q0 WITH STATUS = OFF").await;
    shop.replica().await.sender("web", TENANTS[0]).key("k").send("DEFAULT", "pending").await.unwrap();
    shop.fail_dialogs().await;
    shop.run("ALTER QUEUE Q0 WITH STATUS = ON").await;

    let senders = TENANTS.map(|tenant| shop.admin.sender("web", tenant).key("k"));
    senders[1].send("DEFAULT", "second").await.unwrap();
    senders[0].send("DEFAULT", "first").await.unwrap();
    senders[1].close().await.unwrap();
    assert_eq!(shop.queued("Q0").await, ["pending", "first"]);
    assert_eq!(shop.queued("Q1").await, ["second"]);
    assert_eq!(shop.texts(&format!("SELECT far_service FROM {OPEN_DIALOGS}")).await, [TENANTS[0]]);

    // The first process still counts as running for the destination that it has not closed.
    let other = shop.replica().await.sender("web", TENANTS[0]).key("k");
    other.send("DEFAULT", "third").await.unwrap();
    other.close().await.unwrap();
    assert_eq!(shop.count(OPEN_DIALOGS).await, 1);
}

#[tokio::test(start_paused = true)]
async fn the_first_send_finds_the_dialogs_of_all_slots() {
    let shop = Shop::start(&[]).await;
    for key in 0..100 {
        shop.admin.sender("web", "orders").key(key).send("DEFAULT", "old").await.unwrap();
    }
    let (broker, link) = shop.replica_behind_link().await;
    let sender = broker.sender("web", "orders");
    sender.send("DEFAULT", "first").await.unwrap();
    link.cut_at("conversation_group_id", Loss::RequestAndLink);
    for key in 0..100 {
        sender.key(key).send("DEFAULT", "new").await.unwrap();
    }
    let stats = sender.pool().stats();
    assert_eq!((stats.adopted, stats.begun, shop.count(OPEN_DIALOGS).await), (16, 0, 16));
}

#[tokio::test(start_paused = true)]
async fn short_lived_programs_spread_their_messages_over_the_slots() {
    let shop = Shop::start(&[]).await;
    for in_transaction in [false, true] {
        for _ in 0..24 {
            let broker = shop.replica().await;
            let sender = broker.sender("web", if in_transaction { "shipping" } else { "orders" });
            if in_transaction {
                let mut tx = broker.begin().await.unwrap();
                tx.send(&sender, "DEFAULT", "job").await.unwrap();
                tx.commit().await.unwrap();
            } else {
                sender.send("DEFAULT", "job").await.unwrap();
            }
        }
    }
    // The chance that 24 random slots are among four of the 16 is below 1 in 10^11.
    for target in ["orders", "shipping"] {
        assert!(shop.count(&format!("{OPEN_DIALOGS} AND far_service = '{target}'")).await > 4, "{target}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_denied_permission_names_the_object_and_the_grant() {
    let shop = Shop::start(&[]).await;
    shop.run("CREATE CONTRACT [//shop/order] ([DEFAULT] SENT BY ANY)").await;
    let app = shop.log_in("GRANT RECEIVE ON dbo.Web TO app").await;
    let sender = app.sender("web", "orders").contract("//shop/order");
    let denied = [
        (sender.send("DEFAULT", "x").await.unwrap_err(), "GRANT REFERENCES ON CONTRACT::[//shop/order] TO"),
        (app.execute(super::STORE, &["x".into()]).await.unwrap_err(), "GRANT INSERT ON [dbo].[Done] TO"),
        (app.batch("CREATE TABLE t (id int)").await.unwrap_err(), "GRANT CREATE TABLE TO"),
        (app.sender("orders", "web").send("DEFAULT", "x").await.unwrap_err(), "RECEIVE"),
    ];
    for (error, grant) in denied {
        assert!(error.to_string().contains(grant), "{error}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_target_without_a_contract_gets_no_advice_to_name_one() {
    let log = crate::support::Log::capture();
    let shop = Shop::start(&[]).await;
    shop.admin.install().await.unwrap().into_result().unwrap();
    shop.run("EXEC ssbroker.set_target N'web', N'shared';").await;

    // The warning appears whether or not the server's error has arrived when this returns.
    let _ = shop.admin.sender("orders", "web").send("DEFAULT", "swapped").await;
    assert!(!log.lines_with("it has no contract, so it can only send").is_empty());
    assert!(log.lines_with("Sender::contract").is_empty());
}
