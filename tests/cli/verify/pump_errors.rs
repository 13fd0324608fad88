//! `verify` finds the errors that reach no client: those of the pump and of a watch's trigger.

use std::os::unix::fs::PermissionsExt;

use super::Verification;
use crate::support::Embedded;

/// Fails a check at once. It would otherwise wait for events that never arrive.
const STOP: &str = "THROW 50000, N'The check ends here.', 1;";

/// Runs a check, with these batches after its `watch add`. Returns the run and its saved file.
async fn run_with_damage(check: &str, batches: &[&str]) -> (Verification, String) {
    let (server, folder) = (Embedded::start().await, tempfile::tempdir().unwrap());
    let [script, wrapper, saved] =
        ["damage.sql", "wrapper", "saved"].map(|name| folder.path().join(name).display().to_string());
    std::fs::write(&script, batches.join("\nGO\n")).unwrap();

    let program = crate::support::PROGRAM;
    let damage = format!("[ \"$2\" != add ] || '{program}' setup run '{script}'");
    std::fs::write(&wrapper, format!("#!/bin/sh\n'{program}' \"$@\" || exit\n{damage}\n")).unwrap();
    std::fs::set_permissions(&wrapper, std::fs::Permissions::from_mode(0o755)).unwrap();

    let run = Verification::run(&server, &["--only", check, "--program", &wrapper, "--save", &saved]).await;
    (run, std::fs::read_to_string(saved).unwrap())
}

#[tokio::test]
async fn an_error_of_a_tracking_watch_is_listed_and_saved() {
    let batches = [
        "ALTER PROCEDURE ssbroker_internal.[read:t_1] @is_backfill bit, @rows bigint OUTPUT AS SET @rows = 1 / 0;",
        "WHILE NOT EXISTS (SELECT 1 FROM ssbroker_internal.watches WHERE last_error IS NOT NULL)
            WAITFOR DELAY '00:00:00.050';",
        STOP,
    ];
    let (run, saved) = run_with_damage("tracking-to-trigger", &batches).await;

    assert_eq!(run.sources("tracking-to-trigger", 8134), ["watches.last_error"], "{}", run.ended.err);
    assert!(saved.contains("\terror 8134 in ssbroker_internal.read:t_1, line "), "{saved}");
}

#[tokio::test]
async fn an_error_of_a_trigger_is_listed_even_if_the_pump_does_not_run() {
    let batches = [
        "ALTER PROCEDURE ssbroker.wake_pump AS DECLARE @n int = 1 / 0;",
        "INSERT INTO dbo.t_1 VALUES (100, 0);",
        STOP,
    ];
    let (run, saved) = run_with_damage("trigger-order-row-versions", &batches).await;

    assert_eq!(run.ended.err.matches("skipped a write: Divide by zero").count(), 1, "{}", run.ended.err);
    assert!(saved.contains("\ta message in watches.stale_reason\n") && !saved.contains("Divide"), "{saved}");
}

/// The emulator logs an uncaught error with its number, so PRINT imitates SQL Server.
#[tokio::test]
async fn a_check_does_not_pass_if_the_pump_logs_an_error_without_a_number() {
    let batches = [
        "CREATE TABLE dbo.logged (id int);",
        "ALTER PROCEDURE ssbroker_internal.collect_notes AS
            PRINT N'Invalid column name.'; INSERT INTO dbo.logged VALUES (1);",
        "WHILE NOT EXISTS (SELECT 1 FROM dbo.logged)
        BEGIN
            EXEC ssbroker.send N'a_1', N'b_1', @text = N'a message for the pump', @key = N'key';
            WAITFOR DELAY '00:00:00.200';
        END;",
    ];
    let (run, saved) = run_with_damage("trigger-nested", &batches).await;

    assert_eq!(run.with_result("skipped"), ["trigger-nested"], "{}", run.ended.err);
    assert!(saved.contains("# error in trigger-nested\ta message in the error log\n"), "{saved}");
}

#[tokio::test]
async fn an_error_that_keeps_the_pump_from_being_woken_is_listed_and_fails_no_write() {
    let batches = [
        "ALTER PROCEDURE ssbroker_internal.claim_dialog @from sysname, @to sysname, @contract sysname, @lane int,
            @handle uniqueidentifier OUTPUT, @is_new bit OUTPUT, @sent bigint = NULL OUTPUT, @after uniqueidentifier = NULL
        AS SET @sent = 1 / 0;",
        "INSERT INTO dbo.t_1 VALUES (100, 0); EXEC ssbroker.send N'a_1', N'b_1', @text = N'a message';",
        STOP,
    ];
    let (run, _) = run_with_damage("trigger-order-row-versions", &batches).await;

    let sources = run.sources("trigger-order-row-versions", 8134);
    assert!(sources.ends_with(&["a call of try_wake", "a call of try_send"]), "{}", run.ended.err);
    assert!(run.ended.err.contains("The check ends here"), "{}", run.ended.err);
}

#[tokio::test]
async fn a_caught_compile_error_fails_a_check_that_has_otherwise_passed() {
    let batch = "BEGIN TRY EXEC (N'SELECT unknown_column FROM sys.objects'); END TRY
        BEGIN CATCH EXEC ssbroker_internal.store_error N'pass_fences'; END CATCH;";
    let (run, _) = run_with_damage("trigger-nested", &[batch]).await;

    assert_eq!(run.with_result("failed"), ["trigger-nested"], "{}", run.ended.err);
    assert_eq!(run.sources("trigger-nested", 207), ["caught_errors of pass_fences"]);
}
