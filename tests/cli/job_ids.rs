//! The id of a job finds it after it has died or was cancelled, and `jobs list` counts the jobs that it does not show.

use serde_json::{Value, json};
use ssbroker::{Broker, Delivery, HandlerError, HandlerResult};

use super::at_server::AtServer;
use super::jobs::{add_jobs, start_with_jobs};
use super::selecting::expect;
use super::teams::{PASSWORD, start_with_teams};
use crate::support::{Backend, require, until_number};

async fn show(server: &AtServer, login: &str, id: u32) -> Value {
    serde_json::from_str(&expect(server, login, &format!("jobs show {id} --json"), 0).await.out).unwrap()
}

/// Runs a worker that rejects every job, until job 1 has left its table.
async fn reject_first_job(server: &AtServer, broker: &Broker, queue: &str) {
    expect(server, "sa", "jobs run 1", 0).await;
    let handler = |_: Delivery| async { HandlerResult::Err(HandlerError::refuse("bad address")) };
    let worker = tokio::spawn(broker.worker(queue, handler).jobs(1).run_until(std::future::pending::<()>()));
    until_number(&server.owner, "SELECT COUNT(*) FROM ssbroker.work_items WHERE id = 1", |count| count == 0)
        .await;
    worker.abort();
}

#[tokio::test]
async fn a_dead_job_is_found_by_its_own_team_only() {
    let server = start_with_teams(&["red", "blue"]).await;
    let before = show(&server, "red_consumer", 1).await;
    expect(&server, "red_consumer", "jobs resume dbo.red", 0).await;
    let consumer = Broker::connect(&server.backend.connection_of("red_consumer", PASSWORD)).await.unwrap();
    reject_first_job(&server, &consumer, "dbo.red").await;

    let dead = show(&server, "red_consumer", 1).await;
    assert_eq!(
        json!([dead["id"], dead["state"], dead["error"], dead["body"]]),
        json!([1, "dead", "bad address", before["body"]])
    );
    expect(&server, "blue_consumer", "jobs show 1", 1).await;
}

#[tokio::test]
async fn a_cancelled_job_is_followed_through_a_requeue_until_it_is_purged() {
    let server = start_with_jobs().await;
    add_jobs(&server, "VALUES (N'ann', N'no'), (N'bob', N'no')").await;
    expect(&server, "sa", "jobs cancel 2", 0).await;
    let shown = expect(&server, "sa", "jobs show 2", 0).await;
    assert!(shown.out.ends_with("Body:\nbob\n") && shown.err.contains("dlq requeue 1`"), "{shown:?}");
    assert_eq!(show(&server, "sa", 2).await["state"], "cancelled");

    expect(&server, "sa", "dlq requeue 1", 0).await;
    let requeued = show(&server, "sa", 2).await;
    assert_eq!(json!([requeued["state"], requeued["body"]["text"]]), json!(["due", "bob"]));

    expect(&server, "sa", &format!("jobs cancel {}", requeued["id"].as_str().unwrap()), 0).await;
    expect(&server, "sa", "dlq purge --containing bob --yes", 0).await;
    assert!(expect(&server, "sa", "jobs show 2", 1).await.err.contains("became dead letter 1"));
}

#[tokio::test]
async fn an_old_id_is_forgotten_only_without_its_dead_letter() {
    let server = start_with_jobs().await;
    add_jobs(&server, "VALUES (N'new', N'no'), (N'kept', N'no'), (N'purged', N'no')").await;
    expect(&server, "sa", "jobs cancel 2 3", 0).await;
    expect(&server, "sa", "dlq purge --containing purged --yes", 0).await;
    server.batch("UPDATE ssbroker.dead_jobs SET checked = DATEADD(day, -31, checked)").await;
    reject_first_job(&server, &server.owner, "dbo.OrderQueue").await;
    let ids = server.batch("SELECT id FROM ssbroker.dead_jobs ORDER BY id").await;
    assert_eq!(ids.deserialize::<i64>().unwrap(), [1, 2]);
}

#[tokio::test]
async fn jobs_die_and_are_cancelled_without_the_table_of_ids() {
    let server = start_with_jobs().await;
    server.batch("DROP SECURITY POLICY IF EXISTS ssbroker.dead_jobs_by_queue; DROP TABLE IF EXISTS ssbroker.dead_jobs").await;
    add_jobs(&server, "VALUES (N'ann', N'no'), (N'bob', N'no')").await;
    expect(&server, "sa", "jobs cancel 2", 0).await;
    reject_first_job(&server, &server.owner, "dbo.OrderQueue").await;
    assert_eq!(expect(&server, "sa", "dlq list --json", 0).await.out.lines().count(), 2);
    assert!(expect(&server, "sa", "jobs show 1", 1).await.err.contains("setup upgrade"));
}

#[tokio::test]
async fn the_list_counts_the_queued_and_dead_jobs_that_match() {
    let server = start_with_teams(&["red", "blue"]).await;
    expect(&server, "red_consumer", "jobs cancel 1", 0).await;
    let notes = expect(&server, "red_consumer", "jobs list", 0).await.err;
    let counts: Vec<_> = notes.lines().filter_map(|line| line.split(':').next()).collect();
    assert_eq!(counts, ["1 queued job", "1 dead letter", "1 cancelled job"]);
    assert_eq!(expect(&server, "sa", "jobs list --json", 0).await.err, "");
    assert!(expect(&server, "sa", "jobs list --containing nobody", 0).await.err.starts_with("no job;"));
}

#[cfg(unix)]
#[tokio::test]
async fn a_dead_letter_is_text_on_a_terminal_and_json_in_a_pipe() {
    require!("python3");
    let server = start_with_jobs().await;
    add_jobs(&server, "VALUES (N'\"ann\"' + NCHAR(27), N'KeyError\nStack trace:')").await;
    expect(&server, "sa", "jobs cancel 1", 0).await;
    assert!(expect(&server, "sa", "dlq show 1", 0).await.out.starts_with("{\"id\":1,"));

    let mut terminal = tokio::process::Command::new("python3");
    terminal.args([
        "-c",
        "import pty, sys; pty.spawn(sys.argv[1:])",
        crate::support::PROGRAM,
        "dlq",
        "show",
        "1",
    ]);
    terminal
        .env("SSBROKER_CONNECTION", server.backend.connection_string())
        .stdin(std::process::Stdio::null());
    let page = String::from_utf8(terminal.output().await.unwrap().stdout).unwrap().replace('\r', "");
    assert!(page.ends_with("KeyError\nStack trace:\n\nBody:\n\"ann\"\\u001b\n"), "{page}");
}

#[tokio::test]
async fn each_state_that_show_prints_lists_jobs_under_ids_that_show_takes() {
    let server = start_with_jobs().await;
    add_jobs(&server, "VALUES (N'ann', N'no'), (N'bob', N'no'), (N'eve', N'no')").await;
    expect(&server, "sa", "jobs cancel 2", 0).await;
    reject_first_job(&server, &server.owner, "dbo.OrderQueue").await;

    for (id, state) in [(1, "dead"), (2, "cancelled"), (3, "waiting")] {
        let job = show(&server, "sa", id).await;
        let webhook_id = format!("msg_{}_0", job["conversation"].as_str().unwrap().replace('-', ""));
        for line in [format!("jobs list --state {state} --json"), format!("jobs show {webhook_id} --json")] {
            let listed: Value = serde_json::from_str(&expect(&server, "sa", &line, 0).await.out).unwrap();
            assert_eq!(listed, job, "{line}");
        }
        let found = expect(&server, "sa", &format!("find {webhook_id} --json"), 0).await;
        assert_eq!(serde_json::from_str::<Value>(&found.out).unwrap()["body"], job["body"]);
        expect(&server, "sa", &format!("jobs show {webhook_id}1"), 1).await;
    }
    assert_eq!(expect(&server, "sa", "jobs list 2 --state dead", 0).await.out, "");

    // The number of a dead letter would name another job.
    server.batch("DELETE FROM ssbroker.dead_jobs").await;
    let listed = expect(&server, "sa", "jobs list --state failed", 0).await.out;
    assert!(listed.contains("\nmsg_") && listed.contains("ann"), "{listed}");
}

/// Makes job 2 the dead letter 1, and job 1 the cancelled dead letter 2. Job 3 waits.
pub(super) async fn kill_and_cancel(server: &AtServer) {
    add_jobs(server, "VALUES (N'ann', N'no'), (N'bob', N'no'), (N'eve', N'no')").await;
    expect(server, "sa", "jobs cancel 2", 0).await;
    server.batch("UPDATE ssbroker.dead_letters SET cause = N'attempts'").await;
    expect(server, "sa", "jobs cancel 1", 0).await;
}

/// The cells of the columns "id" and "number" for the only match of `find`.
async fn id_and_number(server: &AtServer, text: &str) -> [String; 2] {
    let table = expect(server, "sa", &format!("find {text}"), 0).await.out;
    let [heading, row] = Vec::from_iter(table.lines())[..] else { panic!("{table}") };
    [" id ", " number "]
        .map(|name| row[heading.find(name).unwrap()..].split_whitespace().next().unwrap().to_owned())
}

#[tokio::test]
async fn find_tells_the_id_of_a_dead_job_from_the_number_of_its_letter() {
    let server = start_with_jobs().await;
    kill_and_cancel(&server).await;
    assert_eq!(id_and_number(&server, "bob").await, ["2", "1"]);
    assert_eq!(id_and_number(&server, "eve").await, ["3", "-"]);
    let line: Value = serde_json::from_str(&expect(&server, "sa", "find bob --json", 0).await.out).unwrap();
    assert_eq!(json!([line["id"], line["job_id"]]), json!([1, 2]));
    assert!(expect(&server, "sa", "dlq list", 0).await.out.starts_with("number "));

    // Another message has got the number, as after a TRUNCATE.
    server.batch("UPDATE ssbroker.dead_letters SET conversation_handle = NEWID() WHERE id = 1").await;
    assert_eq!(id_and_number(&server, "bob").await, ["-", "1"]);
    expect(&server, "sa", "jobs run 2", 1).await;
}

#[tokio::test]
async fn a_dead_job_runs_again_by_its_id_and_a_cancelled_one_does_not() {
    let server = start_with_jobs().await;
    kill_and_cancel(&server).await;
    // A user's INSTEAD OF trigger hides the numbers in this way.
    server.batch("UPDATE ssbroker.dead_jobs SET dead_letter_id = 0; CREATE QUEUE dbo.Other").await;
    assert_eq!(id_and_number(&server, "bob").await, ["2", "1"]);
    assert!(expect(&server, "sa", "jobs show 2", 0).await.err.contains("`ssbroker jobs run 2`"));

    for (line, code, text) in [
        ("jobs run --all --yes", 0, "Skipped 1 dead job"),
        ("jobs run --all", 0, "`ssbroker dlq requeue --all --queue '[dbo].[OrderQueue]'`"),
        ("jobs run --containing bob", 0, "--all --queue '[dbo].[OrderQueue]' --containing bob`"),
        ("jobs run 2 --queue dbo.Other", 1, "there is no job 2 in [dbo].[Other]"),
        ("jobs run 1", 1, "job 1 was cancelled; `ssbroker dlq requeue 2`"),
    ] {
        let ended = expect(&server, "sa", line, code).await;
        assert!(ended.err.contains(text), "{line}: {ended:?}");
    }
    assert_eq!(show(&server, "sa", 2).await["state"], "dead");

    assert_eq!(expect(&server, "sa", "jobs run 2 2", 0).await.out, "Made 1 job due now.\n");
    let requeued = show(&server, "sa", 2).await;
    assert_eq!(json!([requeued["state"], requeued["body"]["text"]]), json!(["due", "bob"]));
    assert_eq!(show(&server, "sa", 1).await["state"], "cancelled");
    assert!(expect(&server, "sa", "jobs run 2", 1).await.err.contains("job 2 is now job "));
}

#[tokio::test]
async fn the_dead_letter_of_an_ordered_queue_is_not_called_a_dead_job() {
    let server = start_with_jobs().await;
    kill_and_cancel(&server).await;
    server
        .batch("CREATE QUEUE dbo.Ordered; UPDATE ssbroker.dead_letters SET queue_name = N'[dbo].[Ordered]'")
        .await;

    for line in ["jobs run --all", "jobs run --all --queue dbo.Ordered"] {
        let ended = expect(&server, "sa", line, 0).await;
        assert!(!ended.err.contains("dead job") && !ended.err.contains("requeue"), "{line}: {ended:?}");
    }
}

#[tokio::test]
async fn a_requeued_job_runs_once_and_a_finished_one_is_not_repeated() {
    let server = start_with_teams(&["red", "blue"]).await;
    expect(&server, "red_consumer", "jobs set dbo.red --keep 1d", 0).await;
    expect(&server, "red_consumer", "jobs resume dbo.red", 0).await;
    reject_first_job(&server, &server.owner, "dbo.red").await;
    let body = show(&server, "sa", 1).await["body"].clone();
    expect(&server, "blue_consumer", "jobs run 1", 1).await;
    expect(&server, "red_consumer", "jobs run 1", 0).await;

    let handler = |_: Delivery| async { HandlerResult::Ok(()) };
    let worker =
        tokio::spawn(server.owner.worker("dbo.red", handler).jobs(1).run_until(std::future::pending::<()>()));
    let finished = "SELECT COUNT(*) FROM ssbroker.finished_jobs AS f JOIN ssbroker.dead_jobs AS d ON d.id = 1 \
                    AND f.conversation_handle = d.conversation_handle AND f.message_sequence_number = d.message_sequence_number";
    until_number(&server.owner, finished, |count| count == 1).await;
    worker.abort();

    let job = show(&server, "sa", 1).await;
    assert!(job["body"] == body && job["id"] != 1, "{job}");
    for id in [json!(1), job["id"].clone()] {
        assert!(
            expect(&server, "red_consumer", &format!("jobs run {id}"), 1).await.err.contains("has finished")
        );
    }
}
