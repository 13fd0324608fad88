//! Two teams with the generated logins reach neither each other's errors nor each other's services.

use std::time::Duration;

use ssbroker::client::{Broker, HandlerError, PoisonPolicy};
use ssbroker::{Delivery, HandlerResult};
use tempfile::TempDir;

use super::stage::{Stage, send};
use crate::support::run_script;

/// Runs the script of `init --login`, and connects with that login.
pub(super) async fn team(stage: &Stage, name: &str) -> Broker {
    let connection = stage.login(name).await;
    let script = stage.script_of_init(TempDir::new().unwrap().path(), name, &["--login", name]).await;
    run_script(&stage.broker, &script).await;
    Broker::connect(&connection).await.unwrap()
}

async fn usable_attempts(login: &Broker) -> usize {
    let query =
        "UPDATE ssbroker.attempts SET attempts = attempts; SELECT last_reason FROM ssbroker.attempts;";
    login.batch(query).await.unwrap().into_rows().len()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_team_sees_its_own_attempts_and_those_of_older_replicas() {
    let usual = PoisonPolicy::default;
    for (policy, sees_service) in [(usual(), true), (usual(), false), (usual().with_ledger(), false)] {
        let stage = Stage::empty_on_any_server().await;
        let (pay, news) = (team(&stage, "pay").await, team(&stage, "news").await);
        stage.sql("EXEC ssbroker.send N'//pay/client', N'//pay/service', N'account 4711';").await;
        // Like the consumer of a watch, this login does not see the service.
        let plain = Broker::connect(&stage.login("plain").await).await.unwrap();
        stage
            .sql("ALTER ROLE ssbroker_consumer ADD MEMBER plain; GRANT RECEIVE ON dbo.pay_queue TO plain;")
            .await;
        let consumer = if sees_service { &pay } else { &plain };
        let fail = async |_: Delivery| -> HandlerResult {
            tokio::time::sleep(Duration::from_secs(1)).await;
            Err(std::io::Error::other("cannot parse account 4711").into())
        };
        let has_failed = stage.has(1, "ssbroker.attempts WITH (NOLOCK)");
        consumer.worker("dbo.pay_queue", fail).poison(policy).run_until(has_failed).await.unwrap();
        assert_eq!((usable_attempts(&pay).await, usable_attempts(&news).await), (1, 0));

        stage.sql("EXEC sp_rename N'dbo.pay_queue', N'renamed';").await;
        let older = "INSERT INTO ssbroker.attempts (conversation_handle, message_sequence_number, attempts, last_attempt)
            VALUES (NEWID(), 0, 1, SYSUTCDATETIME());";
        news.batch(older).await.unwrap();
        assert_eq!((usable_attempts(&pay).await, usable_attempts(&news).await), (2, 1));
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_team_counts_the_attempts_of_a_requeued_letter_whose_service_has_moved() {
    for policy in [PoisonPolicy::default(), PoisonPolicy::default().with_ledger()] {
        let stage = Stage::empty_on_any_server().await;
        let pay = team(&stage, "pay").await;
        stage.sql("CREATE QUEUE dbo.moved; ALTER SERVICE [//pay/service] ON QUEUE dbo.moved;").await;
        let requeued = "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name,
                message_type_name, conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason)
            VALUES (SYSUTCDATETIME(), N'[dbo].[pay_queue]', N'//pay/service', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 0,
                N'requeued', N'');";
        stage.sql(requeued).await;

        let fail = async |_: Delivery| -> HandlerResult {
            tokio::time::sleep(Duration::from_secs(1)).await;
            Err(std::io::Error::other("cannot parse").into())
        };
        let is_counted_twice = stage.has(
            1,
            "ssbroker.attempts WITH (NOLOCK) WHERE attempts >= 2 AND queue_id = OBJECT_ID(N'dbo.pay_queue')",
        );
        pay.worker("dbo.pay_queue", fail).poison(policy).run_until(is_counted_twice).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_new_client_service_sends_only_to_its_target_and_an_existing_one_keeps_its_owner() {
    let stage = Stage::empty_on_any_server().await;
    run_script(&stage.broker, &stage.script_of_init(TempDir::new().unwrap().path(), "pay", &[]).await).await;
    stage.login("pay").await;
    stage.sql("GRANT TAKE OWNERSHIP ON SERVICE::[//pay/service] TO pay;").await;
    let script = stage.script_of_init(TempDir::new().unwrap().path(), "pay", &["--login", "pay"]).await;
    run_script(&stage.broker, &script).await;
    team(&stage, "news").await;
    assert_eq!(
        stage.count("sys.services WHERE name = N'//pay/client' AND USER_NAME(principal_id) = N'dbo'").await,
        1
    );

    for target in ["pay", "news"] {
        stage.sql(&format!("EXEC ssbroker.send N'//news/client', N'//{target}/service', N'job';")).await;
    }
    assert_eq!(stage.receive("dbo.news_queue", 1).await, ["job"]);
    stage.has(1, "ssbroker.unsent WHERE to_service_name = N'//pay/service'").await;
    assert_eq!(stage.count("dbo.pay_queue").await, 0);
}

#[tokio::test(start_paused = true)]
async fn an_activator_that_only_launches_sees_its_dead_letters_and_owns_no_service() {
    let stage = Stage::start().await;
    let activator = Broker::connect(&stage.login("ea").await).await.unwrap();
    stage.sql("CREATE QUEUE dbo.NotificationQueue;").await;
    let print = "setup print grants --from web --from-queue Replies --to orders --to-queue Inbox --to-user worker --activator-login ea";
    run_script(&stage.broker, &stage.succeed(&Vec::from_iter(print.split(' '))).await).await;
    stage.sql(&send("order", "")).await;
    let refuse = async |_: Delivery| -> HandlerResult { Err(HandlerError::refuse("no")) };
    stage.broker.worker("dbo.Inbox", refuse).run_until(stage.has(1, "ssbroker.dead_letters")).await.unwrap();

    assert_eq!(stage.count("sys.services WHERE principal_id = USER_ID(N'ea')").await, 0);
    let counts = activator.batch("SELECT COUNT_BIG(*) AS [count] FROM ssbroker.dead_letters;").await.unwrap();
    assert_eq!(counts.first_row().unwrap().get::<i64>("count").unwrap(), 1);
}
