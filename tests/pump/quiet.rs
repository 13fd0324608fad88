//! A healthy pump writes nothing to the error log, repeats no work for ever, and waits for no writer.

use std::time::Duration;

use ssbroker_emulator::{Fault, Faults, Trigger};
use tokio::time::sleep;

use super::dialogs::end_all;
use super::stage::{Stage, send};
pub(super) use crate::support::count_statements;
use crate::support::{Embedded, InDatabase};

const KEY: &str = ", @key = N'k'";

async fn stage_with_faults() -> (Stage, Faults) {
    let server = InDatabase::create(Embedded::start().await, "Shop").await;
    let faults = server.embedded.emulator.faults();
    (Stage::on(server).await, faults)
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn a_healthy_pump_writes_nothing_to_the_error_log() {
    let stage = Stage::start().await;
    stage.sql("CREATE TABLE dbo.Orders (id int PRIMARY KEY, n int); INSERT INTO dbo.Orders VALUES (1, NULL), (2, 0);").await;
    for command in [
        "watch add dbo.Orders --capture trigger --backfill --yes",
        "watch subscribe Orders search --yes",
        "watch add dbo.Orders --capture tracking --as Tracked --backfill --yes",
    ] {
        stage.succeed(&command.split(' ').collect::<Vec<_>>()).await;
    }
    // `watch remove` and `watch subscribe` pause the pump in this way.
    let pause = stage.hold("EXEC ssbroker_internal.lock_pump 'Exclusive'").await;
    stage.sql("INSERT INTO dbo.Orders VALUES (3, NULL); DELETE FROM dbo.Orders WHERE id = 1;").await;
    sleep(Duration::from_secs(2)).await;
    pause.finish(&stage, true).await;
    stage.sql(&[send("1", ""), send("2", KEY), send("3", ", @after_seconds = 2")].concat()).await;
    stage.receive("dbo.Inbox", 3).await;
    stage.receive("ssbroker_watch.Orders", 4).await;
    stage.succeed(&["watch", "remove", "Tracked", "--yes"]).await;
    // Long enough for the idle dialogs to be closed.
    sleep(Duration::from_secs(1300)).await;
    assert_eq!(stage.count("ssbroker_internal.dialogs WHERE to_service_name = N'orders'").await, 0);
    assert_eq!(stage.error_log().await, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn the_pump_repeats_a_scan_whose_rows_have_moved() {
    let (stage, faults) = stage_with_faults().await;
    let moved = faults.plan(Trigger::statement().containing("SET @is_busy = @count"), Fault::error(601));
    stage.sql(&send("1", KEY)).await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["1"]);
    assert_eq!((moved.struck(), stage.error_log().await), (1, Vec::new()));
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn the_pump_backs_off_from_a_dialog_that_it_cannot_close() {
    let (stage, faults) = stage_with_faults().await;
    stage.sql(&send("unread", KEY)).await;
    sleep(Duration::from_secs(1800)).await;
    let attempts = count_statements(&faults, "SAVE TRANSACTION before_closing");
    sleep(Duration::from_secs(1200)).await;
    assert_eq!(attempts.struck(), 2);

    // A dialog that is over does not inherit the long delay.
    stage.receive("dbo.Inbox", 1).await;
    stage.sql(&end_all("is_initiator = 0 AND far_service = N'web'", "")).await;
    sleep(Duration::from_secs(30)).await;
    assert_eq!(stage.count("ssbroker_internal.dialogs WHERE to_service_name = N'orders'").await, 0);
    assert_eq!(stage.count("ssbroker_internal.close_attempts").await, 0);
}

/// The emulator always seeks where it can. SQL Server scans a small table, and then waits for uncommitted rows.
#[test]
fn the_pump_reads_the_log_only_in_ways_that_meet_no_uncommitted_row() {
    let scripts = concat!(include_str!("../../sql/15-pump.sql"), include_str!("../../sql/17-watches.sql"));
    let uses = ["FROM", "JOIN", "UPDATE"].into_iter().flat_map(|keyword| {
        scripts.split(&format!("{keyword} [ssbroker_internal].[outgoing]")).skip(1).collect::<Vec<_>>()
    });
    let mut count = 0;
    for rest in uses {
        let hints = rest.split(')').next().unwrap();
        let is_one_row = rest.split(';').next().unwrap().ends_with("WHERE number = @number");
        assert!(
            is_one_row || ["NOLOCK", "READPAST", "FORCESEEK"].iter().any(|it| hints.contains(it)),
            "{rest:.200}"
        );
        count += 1;
    }
    assert!(count > 20, "{count}");
}

#[tokio::test(start_paused = true)]
async fn names_that_contain_a_line_feed_do_not_share_a_route() {
    let stage = Stage::start().await;
    stage
        .sql(
            "CREATE SERVICE [web\na] ON QUEUE dbo.Replies; CREATE SERVICE [b] ON QUEUE dbo.Inbox ([DEFAULT]);
             CREATE QUEUE dbo.Other; CREATE SERVICE [a\nb] ON QUEUE dbo.Other ([DEFAULT]);
             EXEC ssbroker.send N'web\na', N'b', N'first', @key = N'k';
             EXEC ssbroker.send N'web', N'a\nb', N'second', @key = N'k';",
        )
        .await;
    stage.has(0, "ssbroker_internal.outgoing").await;
    assert_eq!(stage.receive("dbo.Inbox", 1).await, ["first"]);
    assert_eq!(stage.receive("dbo.Other", 1).await, ["second"]);
}

#[tokio::test(start_paused = true)]
async fn send_compiles_nothing_after_an_identity_insert_and_keeps_scope_identity() {
    let (stage, faults) = stage_with_faults().await;
    stage.sql("CREATE TABLE dbo.T (id int IDENTITY(41, 1), n int);").await;
    let dynamic = count_statements(&faults, "EXEC (");
    let batch =
        format!("INSERT INTO dbo.T (n) VALUES (1); {} SELECT CAST(SCOPE_IDENTITY() AS int);", send("1", KEY));
    assert_eq!(stage.sql(&batch).await[0].get::<i32>(0).unwrap(), 41);
    assert_eq!(dynamic.struck(), 0);
}
