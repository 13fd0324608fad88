//! A cascade fires no trigger if its DELETE has OUTPUT, so a trigger watch makes such a DELETE fail.

use super::{QUEUE, database};
use crate::pump::stage::Stage;
use crate::support::run_script;

const REFRESH: [&str; 4] = ["watch", "refresh", "Orders", "--yes"];
const GUARDS: &str = "sys.triggers WHERE name LIKE N'ssbroker[_]cascade%'";

/// Deleting a region deletes its shops, and deleting a shop sets `n` of its orders to NULL.
const SHOPS: &str = "CREATE TABLE dbo.Regions (id int PRIMARY KEY);
    CREATE TABLE dbo.Shops (id int PRIMARY KEY, region int REFERENCES dbo.Regions ON DELETE CASCADE);
    CREATE TABLE dbo.Orders (id int PRIMARY KEY, n int CONSTRAINT fk_shop REFERENCES dbo.Shops ON DELETE SET NULL);
    INSERT INTO dbo.Regions VALUES (1); INSERT INTO dbo.Shops VALUES (1, 1); INSERT INTO dbo.Orders VALUES (7, 1);";

/// Each table is named after what its deletes do to `dbo.Orders`.
const EVERY_KIND: &str = "CREATE TABLE dbo.[Deletes]] 'far'] (id int PRIMARY KEY);
    CREATE TABLE dbo.NothingButNull (id int PRIMARY KEY);
    CREATE TABLE other.Deletes (id int PRIMARY KEY, far int REFERENCES dbo.[Deletes]] 'far'] ON DELETE CASCADE,
        unrelated int REFERENCES dbo.NothingButNull ON DELETE SET NULL);
    CREATE TABLE dbo.Updates (id int PRIMARY KEY);
    CREATE TABLE dbo.UpdatesFar (id int PRIMARY KEY);
    CREATE TABLE dbo.NothingButKey (id int PRIMARY KEY,
        code int UNIQUE DEFAULT 0 REFERENCES dbo.UpdatesFar ON DELETE SET DEFAULT);
    CREATE TABLE dbo.Nothing (id int PRIMARY KEY);
    CREATE TABLE dbo.Orders (id int PRIMARY KEY, a int REFERENCES other.Deletes ON DELETE CASCADE,
        b int DEFAULT 0 REFERENCES dbo.Updates ON DELETE SET DEFAULT,
        c int REFERENCES dbo.NothingButKey (code) ON UPDATE CASCADE,
        d int REFERENCES dbo.Nothing, earlier int REFERENCES dbo.Orders);";

impl Stage {
    /// The tables other than `dbo.Orders` that reject a DELETE with OUTPUT.
    async fn guarded_tables(&self) -> Vec<String> {
        let tables = "SELECT name, QUOTENAME(SCHEMA_NAME(schema_id)) + N'.' + QUOTENAME(name) FROM sys.tables
            WHERE SCHEMA_NAME(schema_id) IN (N'dbo', N'other') AND name <> N'Orders';";
        let mut guarded = Vec::new();
        for row in self.sql(tables).await {
            let delete = format!("DELETE FROM {} OUTPUT 1 WHERE 1 = 0;", row.get::<String>(1).unwrap());
            if let Err(error) = self.broker.batch(&delete).await {
                assert!(error.to_string().contains("server error 334"), "{error}");
                guarded.push(row.get(0).unwrap());
            }
        }
        guarded.sort();
        guarded
    }

    /// Runs the program, and returns what it has written to standard error.
    async fn remarks(&self, arguments: &[&str]) -> String {
        let output = self.run_with(arguments, "").await;
        let remarks = String::from_utf8(output.stderr).unwrap();
        assert!(output.status.success(), "{arguments:?}: {remarks}");
        remarks
    }
}

#[tokio::test(start_paused = true)]
async fn a_delete_with_output_fails_at_every_depth_until_the_watch_is_removed() {
    let stage = database(SHOPS).await;
    let add = ["watch", "add", "dbo.Orders", "--capture", "trigger", "--yes"];
    assert!(stage.remarks(&add[..5]).await.contains("dbo.Regions, dbo.Shops. A DELETE"));
    assert!(stage.remarks(&add).await.contains("dbo.Regions, dbo.Shops. A DELETE"));
    assert_eq!(stage.guarded_tables().await, ["Regions", "Shops"]);

    // The other writes keep their OUTPUT, and a writer needs no new permission.
    stage.sql("INSERT INTO dbo.Regions OUTPUT 1 VALUES (2); UPDATE dbo.Shops SET region = 1 OUTPUT 1;").await;
    stage.sql("CREATE USER clerk WITHOUT LOGIN; GRANT DELETE ON dbo.Regions TO clerk;").await;
    let delete = "EXECUTE AS USER = 'clerk'; DELETE FROM dbo.Regions; SELECT @@ROWCOUNT; REVERT;";
    assert_eq!(stage.sql(delete).await[0].get::<i32>(0).unwrap(), 2);
    assert_eq!(stage.changes(1).await, ["u 7=null"]);
    assert!(stage.remarks(&REFRESH).await.contains("is up to date"));

    let removed = stage.remarks(&["watch", "remove", "Orders", "--yes"]).await;
    assert!(removed.contains("dropped the trigger ssbroker_cascade_2_Orders on dbo.Shops"), "{removed}");
    assert_eq!(stage.guarded_tables().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn only_the_tables_whose_deletes_would_give_an_event_are_guarded() {
    let stage = database("CREATE SCHEMA other;").await;
    stage.sql(EVERY_KIND).await;
    let deleting = ["Deletes", "Deletes] 'far'"];
    let updating = ["Updates", "UpdatesFar"];
    let all = [deleting, updating].concat();

    for (mode, statements, guarded) in [
        ("trigger", "insert,update,delete", &all[..]),
        ("trigger", "delete", &deleting[..]),
        ("trigger", "insert", &[][..]),
        ("trigger", "update", &updating[..]),
        ("tracking", "insert,update,delete", &[][..]),
    ] {
        stage.watch("dbo.Orders", mode, &["--on", statements, "--no-reload"]).await;
        assert_eq!(stage.guarded_tables().await, guarded, "{mode} {statements}");
        assert_eq!(stage.count("ssbroker_internal.watch_problems").await, 0, "{mode} {statements}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_watch_is_stale_while_a_cascade_can_pass_it_and_a_refresh_follows_the_foreign_keys() {
    let stage = database(SHOPS).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    let countries = "CREATE TABLE dbo.Countries (id int PRIMARY KEY);
        ALTER TABLE dbo.Regions ADD country int REFERENCES dbo.Countries ON DELETE CASCADE;";

    for (migration, table) in [
        (countries, "dbo.Countries"),
        ("DISABLE TRIGGER ALL ON dbo.Shops;", "dbo.Shops"),
        ("DISABLE TRIGGER ALL ON dbo.Regions; ENABLE TRIGGER ALL ON dbo.Regions;", "dbo.Regions"),
        ("DROP TRIGGER dbo.ssbroker_cascade_1_Orders;", "dbo.Regions"),
    ] {
        stage.sql(migration).await;
        let finding = stage.finding("watch-stale").await.expect(migration).to_string();
        assert!(finding.contains(&format!("a DELETE with OUTPUT on {table}")), "{finding}");

        stage.succeed(&REFRESH).await;
        assert_eq!(stage.in_order(QUEUE, 2).await, ["t", "r 7=1"], "{migration}");
        assert_eq!(stage.guarded_tables().await, ["Countries", "Regions", "Shops"], "{migration}");
        assert_eq!(stage.state().await, "healthy", "{migration}");
    }

    // Without the foreign key, the guards go, and nothing is sent again.
    stage.sql("ALTER TABLE dbo.Orders DROP CONSTRAINT fk_shop;").await;
    assert_eq!(stage.state().await, "healthy");
    stage.succeed(&REFRESH).await;
    assert_eq!(stage.count(GUARDS).await, 0);
    stage.sql("UPDATE dbo.Orders SET n = 2;").await;
    assert_eq!(stage.in_order(QUEUE, 1).await, ["u 7=2"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn watches_that_share_a_parent_keep_their_own_guards() {
    let stage = database(SHOPS).await;
    stage.watch("dbo.Orders", "trigger", &[]).await;
    stage.watch("dbo.Orders", "trigger", &["--as", "1_Orders"]).await;
    let remarks = stage.remarks(&["watch", "add", "dbo.Shops", "--capture", "trigger", "--yes"]).await;
    assert!(!remarks.contains("warning"), "{remarks}");
    stage.watch("dbo.Shops", "trigger", &["--as", "Second"]).await;
    let remarks = stage.remarks(&["watch", "refresh", "Second", "--yes"]).await;
    assert!(!remarks.contains("ssbroker_cascade"), "{remarks}");

    for watch in ["Orders", "Shops", "Second"] {
        stage.succeed(&["watch", "remove", watch, "--yes"]).await;
        assert_eq!(stage.guarded_tables().await, ["Regions", "Shops"], "{watch}");
        assert_eq!(stage.count("ssbroker_internal.watch_problems").await, 0, "{watch}");
    }

    // A test suite empties all tables.
    stage.sql("DELETE FROM ssbroker_internal.watched_columns; DELETE FROM ssbroker_internal.watches;").await;
    stage.succeed(&["watch", "remove", "1_Orders", "--yes"]).await;
    assert_eq!(stage.count(GUARDS).await, 0);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_adds_no_guard_but_the_watch_asks_for_a_refresh() {
    let stage = database(SHOPS).await;
    let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/released/v0_14_0/written/sql");
    for script in ["tables.sql", "watch-orders.sql"] {
        run_script(&stage.broker, &std::fs::read_to_string(format!("{folder}/{script}")).unwrap()).await;
    }

    let remarks = stage.remarks(&["setup", "upgrade", "--yes"]).await;
    let advice =
        "on dbo.Regions, dbo.Shops, and is stale until you run `ssbroker watch refresh Orders --yes`";
    assert!(remarks.contains(advice), "{remarks}");
    assert_eq!(stage.guarded_tables().await, [""; 0]);
    assert!(stage.finding("watch-stale").await.unwrap().to_string().contains("watch refresh Orders"));

    stage.succeed(&[&REFRESH[..], &["--no-reload"]].concat()).await;
    assert_eq!(stage.guarded_tables().await, ["Regions", "Shops"]);
    assert_eq!(stage.count("ssbroker_internal.watch_problems").await, 0);
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_teardown_drops_the_guards_of_a_watch_that_was_removed_by_hand() {
    let stage = database(SHOPS).await;
    stage.succeed(&["watch", "add", "dbo.Orders", "--capture", "trigger", "--no-queue", "--yes"]).await;
    stage.sql("DROP TABLE dbo.Orders; DELETE FROM ssbroker_internal.watches;").await;
    assert_eq!(stage.count(GUARDS).await, 2);

    run_script(&stage.broker, &stage.succeed(&["setup", "print", "teardown"]).await).await;
    assert_eq!(stage.guarded_tables().await, [""; 0]);
}
