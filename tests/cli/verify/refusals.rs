//! `verify` names each statement of ssbroker that the server refuses, and one fault hides no other.

use std::time::Duration;

use ssbroker_emulator::{Fault, Trigger};

use super::{Ended, Verification, command, master, without_server};
use crate::support::{Embedded, until};

const INSTALLING: &str = "Installing, upgrading and removing";
/// In the order of their installation.
const PROCEDURES: [(&str, i32); 2] = [
    ("ALTER PROCEDURE [ssbroker_internal].[run_schedules]", 207),
    ("ALTER PROCEDURE [ssbroker].[incoming_jobs]", 4104),
];

/// A server that fails the requests or statements with these texts.
pub(super) async fn refusing(trigger: fn() -> Trigger, faults: &[(&str, i32)]) -> Embedded {
    let server = Embedded::start().await;
    for (text, number) in faults {
        server.emulator.faults().plan(trigger().containing(*text).always(), Fault::error(*number));
    }
    server
}

/// Returns the run and its saved file.
async fn run_and_save(server: &Embedded, only: &str) -> (Verification, String) {
    let file = tempfile::NamedTempFile::new().unwrap();
    let run = Verification::run(server, &["--only", only, "--save", file.path().to_str().unwrap()]).await;
    (run, std::fs::read_to_string(file).unwrap())
}

impl Verification {
    /// The sources of a check's errors with this number.
    pub(super) fn sources(&self, id: &str, number: i32) -> Vec<&str> {
        let check = self.report["checks"].as_array().unwrap().iter().find(|check| check["id"] == id);
        let errors =
            check.and_then(|it| it["errors"].as_array()).unwrap_or_else(|| panic!("{}", self.ended.err));
        errors.iter().filter(|it| it["number"] == number).map(|it| it["source"].as_str().unwrap()).collect()
    }
}

#[tokio::test]
async fn an_error_that_a_catch_block_ignores_is_listed_and_fails_its_check_only_if_it_is_a_compile_error() {
    for (number, result) in [(8622, "failed"), (8134, "passed")] {
        let server = refusing(Trigger::statement, &[("[record_reader] @queue = @queue", number)]).await;
        let (run, saved) = run_and_save(&server, "worker").await;

        assert_eq!(run.with_result(result), ["worker"], "{}", run.ended.err);
        assert!(!run.sources("worker", number).is_empty(), "{}", run.ended.err);
        assert!(saved.contains(&format!("# error in worker\terror {number}, line ")), "{saved}");
        assert!(!saved.contains("fault plan") && !saved.contains("DECLARE"), "{saved}");
    }
}

#[tokio::test]
async fn refused_batches_are_listed_once_and_fail_only_the_verdict_on_installing() {
    let server = refusing(Trigger::request, &PROCEDURES).await;
    let (run, saved) = run_and_save(&server, "send-plain,trigger-nested,level-100-send-plain").await;

    assert_eq!(
        (run.ended.code, run.with_result("failed")),
        (Some(1), vec!["installation"]),
        "{}",
        run.ended.err
    );
    assert_eq!((run.with_result("passed").len(), run.verdict_on(INSTALLING)), (3, "not safe to use"));
    for (_, number) in PROCEDURES {
        assert_eq!(run.sources("installation", number).len(), 1, "{}", run.ended.err);
        assert!(saved.contains(&format!("# error in installation\terror {number}")), "{saved}");
    }
}

#[tokio::test]
async fn a_users_installation_still_stops_even_in_a_database_with_the_name_of_a_scratch_database() {
    let server = refusing(Trigger::request, &PROCEDURES[..1]).await;
    let later =
        server.emulator.faults().plan(Trigger::request().containing(PROCEDURES[1].0), Fault::error(102));
    let master = master(&server).await;
    master.batch("CREATE DATABASE ssbroker_verify_1;").await.unwrap();
    master.batch("USE ssbroker_verify_1; CREATE TABLE dbo.t (id int PRIMARY KEY);").await.unwrap();

    let mut add = without_server(&["watch", "add", "dbo.t", "--capture", "trigger", "--yes"]);
    add.env("SSBROKER_CONNECTION", server.emulator.connection_string("ssbroker_verify_1"));
    let ended = Ended::from(add.output().await.unwrap());
    assert!(ended.code != Some(0) && ended.err.contains("207") && later.struck() == 0, "{ended:?}");
}

#[tokio::test]
#[ignore = "slow"]
async fn a_failed_live_check_shows_its_output_and_hides_no_error_of_the_activator() {
    let faults = [("dm_broker_queue_monitors", 207), ("dm_tran_session_transactions", 468)];
    let server = refusing(Trigger::request, &faults[1..]).await;
    server.emulator.faults().plan(Trigger::request().containing(faults[0].0), Fault::error(faults[0].1));
    let run = Verification::run(&server, &["--only", "init-launch"]).await;

    assert!(run.report["checks"][0]["seen"].as_str().unwrap().contains("207"), "{}", run.ended.err);
    for (text, number) in faults {
        assert!(run.sources("init-launch", number).iter().any(|it| it.contains(text)), "{}", run.ended.err);
    }
}

/// The fault strikes once, so the messages still arrive. A CATCH block does not see a compile error of its own procedure.
#[tokio::test]
#[ignore = "slow"]
async fn an_error_at_the_end_of_the_pumps_loop_is_listed_only_under_its_own_check() {
    for (number, failed, origin) in
        [(8134, "", " in ssbroker_internal.pump, line "), (137, "procedure", ", line ")]
    {
        let server = Embedded::start().await;
        // The text is in a CREATE PROCEDURE first.
        let end_of_loop = Trigger::statement().containing("SET @timeout = CASE").nth(2);
        server.emulator.faults().plan(end_of_loop, Fault::error(number));
        let (run, saved) = run_and_save(&server, "procedure,pump-timer").await;

        assert_eq!(run.with_result("failed").join(" "), failed, "{}", run.ended.err);
        assert_eq!(run.sources("procedure", number), ["the error log"]);
        assert!(run.sources("pump-timer", number).is_empty(), "{}", run.ended.err);
        assert!(saved.contains(&format!("# error in procedure\terror {number}{origin}")), "{saved}");
    }
}

/// It waits for 70 seconds, so `.ci/extended refusals` runs it.
#[tokio::test]
#[ignore = "slow"]
async fn a_pump_that_cannot_send_fails_one_check_and_skips_the_next() {
    // Only the first database gets the procedure with this statement, so the pump of the second one fails in another way.
    let server = Embedded::start().await;
    let planning = Trigger::statement().containing("EXEC [ssbroker_internal].[plan_lane").nth(2).always();
    server.emulator.faults().plan(planning, Fault::error(8134));
    let run = Verification::run(&server, &["--only", "pump-idle-dialog,pump-timer,role-monitor"]).await;

    let results = ["failed", "skipped", "passed"].map(|result| run.with_result(result).join(" "));
    assert_eq!(results, ["pump-idle-dialog installation", "pump-timer", "role-monitor"], "{}", run.ended.err);
    assert_eq!(run.sources("pump-idle-dialog", 8134), ["held_lanes.reason"], "{}", run.ended.err);
    assert_eq!(run.sources("pump-timer", 2812), ["the error log"], "{}", run.ended.err);
}

#[tokio::test]
async fn a_lost_connection_fails_only_its_own_check() {
    for request in ["CREATE DATABASE", PROCEDURES[0].0, "CREATE QUEUE [qa_1]"] {
        let server = Embedded::start().await;
        server.emulator.faults().plan(Trigger::request().containing(request), Fault::CutAfter);
        let run = Verification::run(&server, &["--only", "send-plain,send-due"]).await;

        let results = (run.ended.code, run.with_result("failed"), run.with_result("passed"));
        assert_eq!(results, (Some(1), vec!["send-plain"], vec!["send-due"]), "{request}: {}", run.ended.err);
    }
}

#[tokio::test]
async fn the_file_of_an_unfinished_run_has_its_checks_and_no_verdict() {
    let (server, file) = (Embedded::start().await, tempfile::NamedTempFile::new().unwrap());
    let endless = Fault::Delay(Duration::from_secs(3600));
    let stall =
        server.emulator.faults().plan(Trigger::statement().containing("CREATE TABLE dbo.t_"), endless);
    let mut verify =
        command(&server, &["--only", "send-plain,worker", "--save", file.path().to_str().unwrap()]);
    let (ended, meanwhile) = tokio::join!(verify.output(), async {
        until("the second check is under way", || stall.struck() == 1).await;
        let saved = std::fs::read_to_string(&file).unwrap();
        server.emulator.faults().fail_over();
        saved
    });

    assert!(meanwhile.contains("# send-plain\tpassed\n") && !meanwhile.contains("verdict"), "{meanwhile}");
    assert_eq!((ended.unwrap().status.code(), std::fs::read_to_string(&file).unwrap()), (Some(3), meanwhile));
}

#[tokio::test]
async fn a_login_that_cannot_read_the_error_log_gets_one_note() {
    let server = Embedded::start().await;
    let login = "CREATE LOGIN tester WITH PASSWORD = N'Just-enough-1'; GRANT CREATE ANY DATABASE TO tester;";
    master(&server).await.batch(login).await.unwrap();
    let address = server.emulator.address().to_string().replace(':', ",");
    let connection =
        format!("Server=tcp:{address};User ID=tester;Password=Just-enough-1;TrustServerCertificate=true");

    let run = Verification::run_at(&connection, &["--only", "send-plain,send-keyed"]).await;
    run.assert_passed();
    assert_eq!(run.ended.err.matches("cannot read the error log").count(), 1, "{}", run.ended.err);
}

#[tokio::test]
#[ignore = "slow"]
async fn an_error_of_the_search_for_a_target_in_other_databases_is_listed() {
    let server =
        refusing(Trigger::statement, &[("].sys.services WITH (NOLOCK) WHERE name = @to", 207)]).await;
    let run = Verification::run(&server, &["--only", "two-databases"]).await;

    let sources = run.sources("two-databases", 207);
    assert!(sources.iter().any(|it| it.contains("may_be_elsewhere")), "{}", run.ended.err);
}

#[tokio::test]
async fn an_ordinary_server_is_not_asked_for_a_column_that_older_versions_lack() {
    let server = refusing(Trigger::request, &[("physical_database_name", 207)]).await;
    Verification::run(&server, &["--only", "send-plain"]).await.assert_passed();
}
