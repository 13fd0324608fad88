//! How the commands treat hand-written targets, and what they say about activation procedures.

use std::process::Stdio;

use ssbroker::ErrorKind;
use ssbroker::client::PoolOptions;
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, ChildStdin};

use super::*;
use crate::support::{in_real_time, without_server, written_by};

const IDLE_PROCEDURE: &str = "WITH ACTIVATION (STATUS = OFF, PROCEDURE_NAME = dbo.target_keeps, MAX_QUEUE_READERS = 1, EXECUTE AS OWNER)";

#[tokio::test(start_paused = true)]
async fn without_the_pump_lines_need_one_of_two_options() {
    let stage = without_pump().await;
    let rejected = stage.try_lines(3, "").await;
    let error = String::from_utf8(rejected.stderr).unwrap();
    assert!(error.contains("--share-dialog") && error.contains("--dialog-per-message"), "{error}");
    assert_eq!((rejected.status.code(), stage.count(INITIATORS).await), (Some(2), 0));

    assert_eq!(stage.send_lines(3, "--share-dialog").await, "");
    assert_eq!(stage.count(INITIATORS).await, 1);
    assert_eq!(stage.send_lines(3, "--dialog-per-message").await, "");
    assert_eq!(stage.count(INITIATORS).await, 4);
    for option in ["--dialog-per-message", "--share-dialog"] {
        assert!(
            stage.fail(&["send", "web", "orders", "--lines", option, "--key", "k"]).await.contains("--key")
        );
    }
}

#[tokio::test(start_paused = true)]
async fn lines_on_a_given_conversation_warn_unless_the_target_is_shared() {
    let stage = with_pump().await;
    let sent = stage.try_lines(1, "--share-dialog").await;
    let printed: serde_json::Value = serde_json::from_slice(&sent.stdout).unwrap();
    let again =
        ["send", "--conversation", printed["conversation"].as_str().unwrap(), "--type=Work", "--lines"];
    let warning = async || String::from_utf8(stage.run_with(&again, "{}\n").await.stderr).unwrap();

    assert!(warning().await.contains("replace --conversation"));
    stage.attach("Orders", "target_keeps").await;
    assert!(warning().await.contains("target_keeps"));
    stage.set_target(Some("shared")).await;
    assert_eq!(warning().await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_without_a_reply_names_the_procedure_on_its_queue() {
    let stage = without_pump().await;
    stage.attach("Replies", "cleanup_ends_all").await;
    let command = "request web orders x --contract Classic --type Work --wait 10ms";
    assert!(stage.fail(&Vec::from_iter(command.split(' '))).await.contains("cleanup_ends_all"));
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn an_upgrade_exempts_a_target_that_has_consumed_two_messages_of_an_open_dialog() {
    for (consumed, rule) in [(1, "separate for now"), (2, "shared by upgrade")] {
        let stage = without_pump().await;
        run_script(&stage.broker, &written_by("v0_3_0", "sql/tables.sql")).await;
        stage.sql(&format!("ALTER QUEUE dbo.Orders {IDLE_PROCEDURE}; {}", burst(3, KEY))).await;
        stage.has(3, QUEUED).await;
        stage.sql(&format!("RECEIVE TOP ({consumed}) * FROM dbo.Orders;")).await;
        let output = stage.run_with(&["setup", "upgrade", "--yes"], "").await;
        assert!(String::from_utf8_lossy(&output.stderr).contains("orders stays shared"));
        assert_eq!(stage.rule().await, rule);

        stage.set_target(None).await;
        stage.install().await;
        assert_eq!(stage.rule().await, "separate by procedure");
    }
}

#[tokio::test(start_paused = true)]
async fn unsent_messages_reach_a_separate_target_on_dialogs_of_their_own() {
    let stage = with_pump().await;
    stage.set_target(Some("separate")).await;
    stage.sql("ALTER SERVICE orders (DROP CONTRACT Classic);").await;
    assert_eq!(stage.try_lines(5, "--dialog-per-message").await.status.code(), Some(1));
    sweep().await;
    assert_eq!(stage.count("ssbroker.unsent WHERE reason LIKE N'%''Classic''%'").await, 5);

    stage.sql("ALTER SERVICE orders (ADD CONTRACT Classic);").await;
    stage.succeed(&["unsent", "resend", "--all", "--yes"]).await;
    stage.sql("EXEC dbo.target_ends;").await;
    sweep().await;
    assert_eq!(stage.count(HANDLED).await, 5);
    assert_eq!(stage.count("ssbroker.unsent").await, 0);
    assert_eq!(stage.count(OPEN).await, 0);
}

#[tokio::test(start_paused = true)]
async fn every_run_of_a_schedule_reaches_a_target_that_cleans_up() {
    let stage = with_pump().await;
    stage.attach("Orders", "target_cleans_up").await;
    stage.attach("Replies", "cleanup_ends_all").await;
    let schedule =
        "EXEC ssbroker.schedule N'web', N'orders', N'n', N'x', @contract = N'Classic', @type = N'Work',
        @cron = N'0 0 29 2 *';";
    stage.sql(schedule).await;
    for _ in 0..3 {
        stage.succeed(&["schedule", "run", "--from", "web", "n"]).await;
        sweep().await;
    }
    assert_eq!(stage.count(HANDLED).await, 3);
    tokio::time::sleep(Duration::from_secs(20 * 60)).await;
    assert_eq!(stage.count(OPEN).await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_run_that_the_pump_sends_again_is_not_reported_as_rejected() {
    let stage = with_pump().await;
    stage.sql("CREATE DATABASE Far; ALTER DATABASE Shop SET TRUSTWORTHY ON;").await;
    stage.sql("USE Far; CREATE QUEUE dbo.Inbox; CREATE SERVICE far ON QUEUE dbo.Inbox ([DEFAULT]);").await;
    stage.sql("EXEC ssbroker.set_target N'far', N'shared';").await;
    stage.sql("EXEC ssbroker.schedule N'web', N'far', N'n', N'x', @cron = N'0 0 29 2 *';").await;
    let clean_up =
        "USE Far; DECLARE @h uniqueidentifier; RECEIVE TOP (1) @h = conversation_handle FROM dbo.Inbox;
        END CONVERSATION @h WITH CLEANUP;";
    for _ in 0..2 {
        stage.sql("EXEC ssbroker_internal.change_schedule N'web', N'n', 'run';").await;
        sweep().await;
        stage.sql(clean_up).await;
    }
    assert_eq!(stage.count("ssbroker.schedules WHERE last_error IS NULL").await, 1);
}

#[tokio::test(start_paused = true)]
async fn every_line_reaches_a_target_that_is_set_or_has_been_seen_to_end_dialogs() {
    let set = with_pump().await;
    set.set_target(Some("separate")).await;
    let seen = with_record().await;
    orders(&seen.broker).send_all(messages(1)).await.unwrap();
    seen.sql("EXEC dbo.target_ends; DELETE FROM dbo.Handled;").await;
    orders(&seen.broker).flush().await.unwrap();

    for stage in [set, seen] {
        let remark = stage.send_lines(10, "").await;
        stage.sql("EXEC dbo.target_ends;").await;
        assert_eq!(stage.count(HANDLED).await, 10);
        assert!(remark.contains("each line gets its own dialog"), "{remark}");
    }
}

#[tokio::test(start_paused = true)]
async fn lines_share_a_dialog_only_to_a_shared_target() {
    let stage = with_pump().await;
    assert!(stage.send_lines(3, "").await.contains("each line gets its own dialog"));
    stage.record("dbo.Orders").await;
    assert_eq!(stage.send_lines(3, "").await, "");
    assert_eq!(stage.count(INITIATORS).await, 4);
}

#[tokio::test(start_paused = true)]
async fn init_shares_its_service_unless_it_is_set_and_suggests_a_send_that_leaves_nothing_open() {
    let stage = without_pump().await;
    let folder = tempfile::tempdir().unwrap();
    let init = [
        "activator",
        "init",
        "mail",
        "--url",
        "http://127.0.0.1:9/",
        "--dir",
        folder.path().to_str().unwrap(),
    ];
    let output = stage.run_with(&init, "").await;
    let steps = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    let script = folder.path().join("setup.sql");
    let set_up = ["setup", "run", script.to_str().unwrap()];
    stage.succeed(&set_up).await;
    assert_eq!(
        stage
            .count(
                "ssbroker_internal.targets WHERE service_name = N'//mail/service' AND setting = 'recorded'"
            )
            .await,
        1
    );

    let command = steps.lines().rfind(|line| line.starts_with("  ssbroker ")).unwrap();
    stage.succeed(&Vec::from_iter(command.split_whitespace().skip(1))).await;
    stage.receive("dbo.mail_queue", 1).await;
    tokio::time::sleep(Duration::from_secs(1260)).await;
    assert_eq!(stage.count("sys.conversation_endpoints WHERE far_service IN (N'//mail/service', N'//mail/client') AND state <> 'CD'").await, 0);

    stage.sql("EXEC ssbroker.set_target N'//mail/service', N'separate';").await;
    stage.succeed(&set_up).await;
    assert_eq!(stage.count("ssbroker_internal.targets WHERE setting = 'separate'").await, 1);
}

/// Starts `send --lines`, and waits until its first batch has arrived.
async fn send_from_open_pipe(stage: &Stage) -> (Child, ChildStdin) {
    let mut child = without_server(&[])
        .args("send web orders --contract Classic --type Work --lines".split(' '))
        .env("SSBROKER_CONNECTION", stage.backend.connection_string())
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let mut pipe = child.stdin.take().unwrap();
    write_batch(&mut pipe).await;
    stage.has(100, QUEUED).await;
    (child, pipe)
}

async fn write_batch(pipe: &mut ChildStdin) {
    pipe.write_all("{\"body\": \"x\"}\n".repeat(100).as_bytes()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn lines_fail_if_their_reader_has_ended_their_dialog() {
    for has_more_lines in [false, true] {
        let stage = with_record().await;
        let (child, mut pipe) = send_from_open_pipe(&stage).await;

        stage.sql(&crate::pump::dialogs::end_all("far_service = N'web'", "")).await;
        stage.has(1, &format!("{INITIATORS} AND state = 'DI'")).await;
        if has_more_lines {
            write_batch(&mut pipe).await;
        }
        drop(pipe);

        let output = child.wait_with_output().await.unwrap();
        assert_eq!(output.status.code(), Some(1), "{output:?}");
        assert!(String::from_utf8_lossy(&output.stderr).contains("lines may be lost"), "{output:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn lines_from_an_open_pipe_follow_a_new_setting() {
    let stage = with_record().await;
    let (mut child, mut pipe) = send_from_open_pipe(&stage).await;

    stage.set_target(Some("separate")).await;
    sweep().await;
    write_batch(&mut pipe).await;
    drop(pipe);
    assert!(child.wait().await.unwrap().success());
    // The pump also gets the dialog of the earlier lines.
    assert_eq!(stage.count(SEPARATE).await, 101);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn lines_fail_if_the_dialog_that_they_left_for_a_new_setting_has_failed() {
    let stage = with_record().await;
    let (child, mut pipe) = send_from_open_pipe(&stage).await;

    let with_error = "WITH ERROR = 1 DESCRIPTION = N'out of stock'";
    stage.sql(&crate::pump::dialogs::end_all("far_service = N'web'", with_error)).await;
    stage.set_target(Some("separate")).await;
    sweep().await;
    write_batch(&mut pipe).await;
    drop(pipe);
    let output = child.wait_with_output().await.unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("the conversation has failed"), "{output:?}");
    assert_eq!(stage.count(SEPARATE).await, 101);
}

#[tokio::test(start_paused = true)]
async fn lines_fail_if_the_pump_has_closed_their_failed_dialogs_before_the_input_ends() {
    let stage = with_pump().await;
    stage.set_target(Some("separate")).await;
    stage.sql("CREATE USER other WITHOUT LOGIN; ALTER AUTHORIZATION ON SERVICE::web TO other;").await;
    let mut child = without_server(&[])
        .args("send web orders --contract Classic --type Work --lines".split(' '))
        .env("SSBROKER_CONNECTION", stage.backend.connection_string())
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let mut pipe = child.stdin.take().unwrap();
    let undelivered = "(SELECT 1 AS n FROM sys.transmission_queue WHERE to_service_name = N'orders'
        UNION ALL SELECT 1 FROM ssbroker.unsent) AS undelivered";
    in_real_time(async {
        pipe.write_all("{\"body\": \"x\"}\n".repeat(100).as_bytes()).await.unwrap();
        stage.has(100, undelivered).await;
    })
    .await;
    sweep().await;
    assert_eq!(stage.count("ssbroker.unsent").await, 100);

    drop(pipe);
    let output = in_real_time(child.wait_with_output()).await.unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stderr).contains("ssbroker unsent list"), "{output:?}");

    // The next command does not report those messages again.
    stage.sql("GRANT SEND ON SERVICE::orders TO other;").await;
    assert_eq!(stage.send_lines(1, "--dialog-per-message").await, "");
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn init_does_not_share_a_service_that_has_another_reader() {
    for (queue, rule) in
        [("mail_queue", "separate by procedure"), ("mail_queue", "separate for now"), ("Orders", "unknown")]
    {
        let stage = with_pump().await;
        stage.sql("CREATE QUEUE dbo.mail_queue;").await;
        stage.sql(&format!("CREATE SERVICE [//mail/service] ON QUEUE dbo.{queue} ([DEFAULT]);")).await;
        if rule == "separate by procedure" {
            stage.attach(queue, "target_ends").await;
        } else if rule == "separate for now" {
            stage.sql("EXEC ssbroker.send N'web', N'//mail/service', N'job', @key = N'k';").await;
            stage.has(1, "dbo.mail_queue WITH (NOLOCK)").await;
            stage.sql(&crate::pump::dialogs::end_all("far_service = N'web'", "")).await;
            sweep().await;
        }

        let folder = tempfile::tempdir().unwrap();
        run_script(&stage.broker, &stage.script_of_init(folder.path(), "mail", &[]).await).await;
        let found = stage.sql("SELECT ssbroker_internal.target_rule(N'//mail/service');").await;
        assert_eq!(found[0].get::<String>(0).unwrap(), rule);
    }
}

#[tokio::test(start_paused = true)]
async fn an_unsent_message_keeps_the_encryption_that_its_sender_required() {
    // The pump stores the message of a separate dialog, and the pool that of a shared one.
    for setting in ["separate", "shared"] {
        let stage = with_pump().await;
        stage.set_target(Some(setting)).await;
        let pool = stage.broker.dialog_pool(PoolOptions::default().encryption(true)).unwrap();
        stage.sql("CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Password#1';").await;
        stage.sql("ALTER SERVICE orders (DROP CONTRACT Classic);").await;
        pool.sender("web", "orders").contract("Classic").send_all(messages(1)).await.unwrap();
        sweep().await;
        assert_eq!(pool.flush().await.unwrap_err().kind(), ErrorKind::MessageRefused, "{setting}");
        // Without a master key, an encrypted dialog delivers nothing.
        stage.sql("ALTER SERVICE orders (ADD CONTRACT Classic); DROP MASTER KEY;").await;

        let id = stage.broker.unsent().list(0, 1).await.unwrap()[0].id;
        let rejected = orders(&stage.broker).pool().send_unsent(id).await.unwrap_err();
        assert_eq!(rejected.kind(), ErrorKind::Config, "{setting}");
        stage.fail(&["unsent", "resend", &id.to_string()]).await;
        assert_eq!((stage.count("ssbroker.unsent").await, stage.count(QUEUED).await), (0, 0), "{setting}");

        stage.sql("CREATE MASTER KEY ENCRYPTION BY PASSWORD = 'Password#1';").await;
        stage.has(1, QUEUED).await;
    }
}

/// The line of `doctor --to` about the target, for the login of this connection string.
async fn doctors_line(connection: &str, service: &str) -> String {
    let mut command = without_server(&["doctor", "--to", service]);
    let output = in_real_time(command.env("SSBROKER_CONNECTION", connection).output()).await.unwrap();
    assert!(output.status.success(), "{output:?}");

    let printed = String::from_utf8(output.stdout).unwrap();
    let lines: Vec<&str> = printed.lines().filter(|line| line.starts_with("target ")).collect();
    let [line] = lines[..] else { panic!("{printed}") };
    line.to_owned()
}

#[tokio::test(start_paused = true)]
#[ignore = "slow, portable"]
async fn doctor_tells_every_login_the_rule_of_a_target_and_its_reason() {
    let stage = with_pump().await;
    let logins = [stage.backend.connection_string(), stage.login("other").await];
    let assert_line = async |service: &str, expected: &str| {
        for connection in &logins {
            let line = doctors_line(connection, service).await;
            assert!(line.starts_with(&format!("target {service}: ")) && line.contains(expected), "{line}");
        }
    };

    assert_line("orders", ": separate by default, because").await;
    stage.record("dbo.Orders").await;
    assert_line("orders", ": shared, because its queue is recorded").await;
    stage.attach("Orders", "target_ends").await;
    assert_line("orders", ": separate, because its queue has an activation procedure").await;
    stage.set_target(Some("shared")).await;
    assert_line("orders", ": shared, because ssbroker.set_target").await;
    assert_line("far", "is not in this database").await;

    stage.sql("EXEC ssbroker.set_target N'far', N'separate';").await;
    assert_eq!(
        doctors_line(&logins[0], "far").await,
        "target far: separate, because ssbroker.set_target has set that; the service is not in this database"
    );
}

#[tokio::test(start_paused = true)]
async fn doctors_line_about_a_target_names_a_missing_pump_and_stays_out_of_json() {
    let stage = without_pump().await;
    let connection = stage.backend.connection_string();

    assert!(doctors_line(&connection, "orders").await.contains("finds no pump"));
    assert!(!doctors_line(&connection, "a\u{1b}[2J\nb").await.contains('\u{1b}'));
    assert!(!stage.succeed(&["doctor", "--to", "orders", "--json"]).await.contains("finds no pump"));
}
