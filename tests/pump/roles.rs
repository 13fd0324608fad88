//! What each role can do with only the printed grants, and what it cannot.

use ssbroker::client::{Broker, HandlerError, Table};
use ssbroker::{Delivery, HandlerResult};

use super::stage::{Stage, send};
use crate::support::{Embedded, InDatabase, TABLES_WITHOUT_PUMP, run_script};

const PASSWORD: &str = "Just-enough-1";

impl Stage {
    /// Creates a login and its user, and returns its connection string.
    pub(crate) async fn login(&self, name: &str) -> String {
        self.sql(&self.backend.create_user(name, PASSWORD)).await;
        self.backend.connection_of(name, PASSWORD)
    }

    /// Runs the statements that a page of the manual prints for this user.
    async fn grant_as_in(&self, page: &str, user: &str) {
        let grants: Vec<&str> = page.lines().filter(|line| line.ends_with(&format!(" {user};"))).collect();
        assert!(!grants.is_empty(), "the page has no grants for {user}");
        self.sql(&grants.concat()).await;
    }
}

/// A database with the watches `Orders` and `Salaries`.
async fn watched() -> Stage {
    let stage = Stage::start().await;
    for table in ["Orders", "Salaries"] {
        stage.sql(&format!("CREATE TABLE dbo.{table} (id int PRIMARY KEY);")).await;
        stage.succeed(&["watch", "add", table, "--capture", "trigger", "--yes"]).await;
    }
    stage
}

async fn assert_denied(user: &Broker, statements: &[(&str, &str)]) {
    for (statement, reason) in statements {
        let error = user.execute(statement, &[]).await.expect_err(statement);
        assert!(error.server().unwrap().message.contains(reason), "{statement}: {error:?}");
    }
}

/// No role can reach the log, the tables of watches or the identity of the pump.
async fn assert_cannot_escalate(user: &Broker) {
    let statements = include_str!("../../src/cli/verify/checks/escalations.sql").lines().skip(1);
    let with_reason =
        |sql: &'static str| (sql, if sql.starts_with("EXECUTE AS") { "impersonated" } else { "permission" });
    let forbidden: Vec<_> = statements.map(with_reason).collect();
    assert_denied(user, &forbidden).await;
}

fn delayed(from: &str, to: &str) -> String {
    format!(
        "INSERT INTO ssbroker.delayed_messages (due, from_service_name, to_service_name, message_type_name, message_body)
         VALUES ('20200101', N'{from}', N'{to}', N'DEFAULT', CAST(N'late' AS varbinary(max)));"
    )
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_sender_sends_only_from_its_own_service() {
    let stage = watched().await;
    let sender = Broker::connect(&stage.login("shop").await).await.unwrap();
    let options =
        "--from web --from-queue Replies --from-user shop --from-login shop --to orders --to-queue Inbox";
    let grants: Vec<&str> = ["setup", "print", "grants"].into_iter().chain(options.split(' ')).collect();
    run_script(&stage.broker, &stage.succeed(&grants).await).await;

    sender
        .batch(&[send("plain", ""), send("keyed", ", @key = N'k'"), delayed("web", "orders")].concat())
        .await
        .unwrap();
    let mut texts = stage.receive("dbo.Inbox", 3).await;
    texts.sort();
    assert_eq!(texts, ["keyed", "late", "plain"]);
    let forbidden = [
        ("EXEC ssbroker.send N'orders', N'orders'", "needs RECEIVE on the queue [dbo].[Inbox]"),
        ("EXEC ssbroker.send N'orders', N'orders', @after_seconds = 1", "needs RECEIVE"),
        ("EXEC ssbroker.send N'web', N'//ssbroker/watch/Salaries'", "is internal"),
        (&delayed("orders", "orders"), "needs RECEIVE"),
        (&delayed("web", "//ssbroker/watch/Salaries"), "internal"),
        ("UPDATE ssbroker.delayed_messages SET message_body = 0x", "permission"),
    ];
    assert_denied(&sender, &forbidden).await;
    assert_cannot_escalate(&sender).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn nobody_sends_from_or_to_the_services_of_the_pump_and_of_watches() {
    let stage = watched().await;
    for reserved in ["//ssbroker/pump", "//ssbroker/watch/Salaries"] {
        for (from, to) in [(reserved, "orders"), ("web", reserved)] {
            let call = format!("EXEC ssbroker.send N'{from}', N'{to}'");
            assert_denied(&stage.broker, &[(&call, "is internal"), (&delayed(from, to), "internal")]).await;
        }
    }
    // A row from before the upgrade has passed no check.
    let row = delayed("web", "//ssbroker/watch/Salaries");
    stage
        .sql(&format!("DISABLE TRIGGER ALL ON ssbroker.delayed_messages; {row} EXEC ssbroker.wake_pump;"))
        .await;
    stage.has(1, "ssbroker.unsent WHERE reason LIKE N'%internal'").await;
    assert_eq!(stage.count("ssbroker_watch.Salaries").await, 0);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_consumer_handles_its_own_events_and_cannot_write_those_of_another_watch() {
    let stage = watched().await;
    let consumer = Broker::connect(&stage.login("consumer").await).await.unwrap();
    stage.grant_as_in(include_str!("../../docs/database/watch.md"), "consumer").await;
    stage.sql("INSERT INTO dbo.Orders VALUES (1); INSERT INTO dbo.Salaries VALUES (1);").await;
    let refuse = async |_: Delivery| -> HandlerResult { Err(HandlerError::refuse("no")) };
    for (broker, queue, total) in [(&stage.broker, "Salaries", 1), (&consumer, "Orders", 2)] {
        let worker = broker.worker(format!("ssbroker_watch.{queue}"), refuse);
        worker.run_until(stage.has(total, "ssbroker.dead_letters")).await.unwrap();
    }

    let own =
        "UPDATE ssbroker.dead_letters SET message_body = 0x01; SELECT COUNT(*) FROM ssbroker.dead_letters;";
    assert_eq!(consumer.batch(own).await.unwrap().first_row().unwrap().get::<i32>(0).unwrap(), 1);
    assert_eq!(stage.count("ssbroker.dead_letters WHERE message_body = 0x01").await, 1);
    let retry = "INSERT INTO ssbroker.retries (queue_name, due, attempts, retries, conversation_group_id, conversation_handle,
        message_sequence_number, service_name, service_contract_name, message_type_name, validation, priority)
        VALUES (N'[ssbroker_watch].[Salaries]', '20200101', 0, 0, NEWID(), NEWID(), 0, N's', N'DEFAULT', N'DEFAULT', N'N', 5)";
    let forbidden = [
        (retry, "block predicate"),
        ("UPDATE ssbroker.dead_letters SET queue_name = N'[ssbroker_watch].[Salaries]'", "block predicate"),
        ("EXEC ssbroker.send N'web', N'orders'", "permission"),
        (&delayed("web", "orders"), "permission"),
    ];
    assert_denied(&consumer, &forbidden).await;
    assert_cannot_escalate(&consumer).await;

    // A user who also sends has this permission, and may begin dialogs from every service whose queue it reads.
    stage.sql("GRANT REFERENCES ON CONTRACT::[DEFAULT] TO consumer;").await;
    let dialog = "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//ssbroker/watch/Orders]
        TO SERVICE '//ssbroker/watch/Salaries' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h (0x01);";
    consumer.batch(dialog).await.unwrap();
    stage.has(1, "ssbroker_watch.Orders WHERE message_type_name LIKE N'%/Error'").await;
    assert_eq!(stage.count("ssbroker_watch.Salaries").await, 0);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_monitor_sees_the_state_and_no_message() {
    let stage = watched().await;
    let connection = stage.login("monitoring").await;
    let list = ["watch", "list", "--json", "--connection", &connection];
    assert_eq!(stage.run_with(&list, "").await.status.code(), Some(4));
    stage.grant_as_in(include_str!("../../docs/database/objects.md"), "monitoring").await;
    stage.sql("INSERT INTO dbo.Orders VALUES (1), (2); DISABLE TRIGGER ALL ON dbo.Salaries;").await;
    stage.has(2, "ssbroker_watch.Orders").await;
    stage
        .sql("ALTER QUEUE ssbroker_watch.Orders WITH STATUS = OFF; INSERT INTO dbo.Orders VALUES (3);")
        .await;
    stage.has(1, "ssbroker_internal.held_lanes").await;

    let listed = stage.succeed(&list).await;
    let shown = |line: &str| {
        let watch: serde_json::Value = serde_json::from_str(line).unwrap();
        format!("{} {} {} {}", watch["name"], watch["unread"], watch["waiting"], watch["state"])
    };
    let expected = [r#""Orders" 2 1 "queue-off""#, r#""Salaries" 0 0 "stale (watch-trigger-disabled)""#];
    assert_eq!(listed.lines().map(shown).collect::<Vec<_>>(), expected);
    assert!(
        stage.succeed(&["outbox", "--connection", &connection]).await.contains("//ssbroker/watch/Orders")
    );
    let monitor = Broker::connect(&connection).await.unwrap();
    let forbidden = [
        "SELECT * FROM ssbroker_watch.Orders",
        "SELECT * FROM ssbroker.dead_letters",
        "EXEC ssbroker.send 'a', 'b'",
    ];
    assert_denied(&monitor, &forbidden.map(|statement| (statement, "permission"))).await;
    assert_cannot_escalate(&monitor).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_code_of_a_tables_owner_runs_without_db_owner() {
    for mode in ["trigger", "tracking"] {
        let stage = Stage::start().await;
        stage.sql("CREATE USER keeper WITHOUT LOGIN; CREATE TABLE dbo.Secrets (n int);").await;
        stage.sql("CREATE SCHEMA shop AUTHORIZATION keeper;").await;
        stage.sql("CREATE TABLE shop.Orders (id int PRIMARY KEY); INSERT INTO shop.Orders VALUES (1);").await;
        stage.succeed(&["watch", "add", "shop.Orders", "--capture", mode, "--backfill", "--yes"]).await;
        stage.sql("INSERT INTO shop.Orders VALUES (2);").await;
        assert_eq!(stage.receive("ssbroker_watch.Orders", 2).await.len(), 2, "{mode}");

        let modules =
            "sys.sql_modules WHERE OBJECT_NAME(object_id) IN (N'ssbroker_watch_Orders', N'read:Orders')";
        assert_eq!(
            stage
                .count(&format!(
                    "{modules} AND USER_NAME(execute_as_principal_id) = N'ssbroker_watch_Orders'"
                ))
                .await,
            stage.count(modules).await
        );
        let may = |object: &str| format!("HAS_PERMS_BY_NAME(N'{object}', N'OBJECT', N'SELECT')");
        let rights = [may("shop.Orders"), may("dbo.Secrets"), may("ssbroker_internal.outgoing")].join(", ");
        let rows = stage
            .sql(&format!(
                "EXECUTE AS USER = 'ssbroker_watch_Orders'; SELECT {rights}, IS_MEMBER(N'db_owner'); REVERT;"
            ))
            .await;
        assert_eq!(
            [0, 1, 2, 3].map(|at| rows[0].get::<Option<i32>>(at).unwrap().unwrap_or(0)),
            [1, 0, 0, 0],
            "{mode}"
        );
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_pump_is_not_installed_where_another_user_could_run_code_in_it() {
    let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    let app = Broker::connect(&stage.login("app").await).await.unwrap();
    stage
        .sql("CREATE TABLE dbo.Orders (id int PRIMARY KEY); GRANT CREATE SCHEMA, CREATE TABLE TO app;")
        .await;
    app.ensure_tables(&[Table::DelayedMessages]).await.unwrap().into_result().unwrap();
    app.batch("CREATE TRIGGER ssbroker.mine ON ssbroker.delayed_messages AFTER DELETE AS RETURN")
        .await
        .unwrap();
    let add = ["watch", "add", "dbo.Orders", "--capture", "trigger", "--yes"];
    for (reason, fix) in [
        (
            "ALTER AUTHORIZATION ON SCHEMA::[ssbroker] TO [dbo];",
            "ALTER AUTHORIZATION ON SCHEMA::ssbroker TO dbo; ALTER AUTHORIZATION ON ssbroker.unsent TO app;",
        ),
        (
            "ALTER AUTHORIZATION ON OBJECT::[ssbroker].[unsent] TO [dbo];",
            "ALTER AUTHORIZATION ON ssbroker.unsent TO dbo;",
        ),
        ("The trigger ssbroker.[mine] would run in db_owner", "DROP TRIGGER ssbroker.mine;"),
    ] {
        let error = stage.fail(&add).await;
        assert!(error.contains(reason), "{error}");
        assert!(stage.broker.ensure_tables(&[Table::SendProcedure]).await.is_err());
        assert_eq!(stage.count("sys.procedures WHERE name = N'pump'").await, 0);
        stage.sql(fix).await;
    }
    stage.succeed(&add).await;

    for control in [
        "ALTER AUTHORIZATION ON SCHEMA::ssbroker_watch TO app;",
        "ALTER AUTHORIZATION ON ssbroker_internal.outgoing TO app;",
        "GRANT ALTER ON ssbroker.unsent TO app;",
        "GRANT CONTROL ON SCHEMA::ssbroker TO app;",
    ] {
        assert_eq!(stage.finding("objects-foreign-control").await, None, "before {control}");
        stage.sql(control).await;
        stage
            .sql(stage.finding("objects-foreign-control").await.expect(control)["cure"].as_str().unwrap())
            .await;
    }
    assert_eq!(stage.finding("objects-foreign-control").await, None);
}

#[tokio::test(start_paused = true)]
async fn a_table_that_the_library_creates_later_is_granted_to_the_roles() {
    let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
    run_script(&stage.broker, include_str!("../../sql/18-roles.sql")).await;
    stage.broker.ensure_tables(&TABLES_WITHOUT_PUMP).await.unwrap().into_result().unwrap();
    let granted = "sys.database_permissions WHERE major_id = OBJECT_ID(N'ssbroker.retries')";
    assert_eq!(
        stage.count(&format!("{granted} AND USER_NAME(grantee_principal_id) = N'ssbroker_consumer'")).await,
        4
    );
    assert_eq!(stage.count("sys.security_policies").await, 8);
}

#[tokio::test(start_paused = true)]
async fn the_error_of_a_watch_is_only_for_those_who_may_read_its_events() {
    let stage = watched().await;
    stage
        .sql(
            "CREATE USER reader WITHOUT LOGIN; ALTER ROLE ssbroker_consumer ADD MEMBER reader;
             GRANT RECEIVE ON ssbroker_watch.Orders TO reader;
             CREATE USER monitor WITHOUT LOGIN; ALTER ROLE ssbroker_monitor ADD MEMBER monitor;",
        )
        .await;

    for (user, expected) in [("dbo", [true, true]), ("reader", [true, false]), ("monitor", [false, false])] {
        let rows = stage
            .sql(&format!(
                "BEGIN TRANSACTION; UPDATE ssbroker_internal.watches SET last_error = N'cannot convert Ann';
                 EXECUTE AS USER = N'{user}'; EXEC ssbroker.watch_states; REVERT; ROLLBACK;"
            ))
            .await;
        let is_quoted = [0, 1].map(|watch| rows[watch].get::<String>("error").unwrap().contains("Ann"));
        assert_eq!(is_quoted, expected, "{user}");
    }
}

#[tokio::test(start_paused = true)]
async fn every_fix_for_the_pumps_queue_keeps_poison_handling_off() {
    let stage = Stage::start().await;
    let mut fixes = 0;
    for damage in ["STATUS = OFF", "STATUS = ON, RETENTION = ON, ACTIVATION (STATUS = OFF)"] {
        stage.sql(&format!("ALTER QUEUE ssbroker_internal.pump_queue WITH {damage};")).await;
        stage.sql(&send("waits", ", @key = N'1'")).await;

        let report: serde_json::Value =
            serde_json::from_slice(&stage.run_with(&["doctor", "--json"], "").await.stdout).unwrap();
        for finding in report["findings"].as_array().unwrap() {
            let cure = finding["cure"].as_str().unwrap();
            for statement in
                cure.split(';').filter(|it| it.contains("ALTER QUEUE [ssbroker_internal].[pump_queue]"))
            {
                fixes += 1;
                assert!(statement.ends_with("POISON_MESSAGE_HANDLING (STATUS = OFF)"), "{finding}");
            }
        }
    }
    assert!(fixes >= 3, "{fixes}");
}
