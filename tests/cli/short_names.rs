//! `mail` stands for the objects of `ssbroker init mail`.

use super::init::Project;
use super::jobs::add_jobs;
use crate::support::until_number;

/// `shop` may only add jobs, and `ea` may only consume them. Neither sees the table that is also called `mail`.
async fn with_mail() -> Project {
    let project = Project::new().await;
    project.init("--jobs").await;
    let users = "CREATE TABLE dbo.mail (id int); \
        CREATE USER shop; ALTER ROLE ssbroker_sender ADD MEMBER shop; GRANT RECEIVE ON dbo.mail_replies TO shop; \
        CREATE USER ea; ALTER ROLE ssbroker_consumer ADD MEMBER ea; GRANT RECEIVE, SELECT ON dbo.mail_queue TO ea;";
    project.server.batch(users).await;
    project
}

async fn until_queued(project: &Project, jobs: i32) {
    let query = format!("SELECT COUNT(*) - {jobs} FROM dbo.mail_queue WITH (NOLOCK)");
    until_number(&project.server.owner, &query, |difference| difference == 0).await;
}

#[tokio::test]
async fn a_sender_adds_and_schedules_jobs() {
    let project = with_mail().await;
    for line in [
        "jobs add mail ann",
        "jobs add dbo.mail_queue bob --key 7",
        "jobs add mail later --delay 1h",
        "schedule add soon --queue mail eve --delay 0s",
    ] {
        let ended = project.run_as("shop", line, 0).await;
        assert!(!ended.err.contains("warning"), "{ended:?}");
    }
    project.server.run_with(&["jobs", "add", "mail", "--lines"], b"{\"body\": \"joe\"}\n").await;
    project.run_as("shop", "schedule add both --queue mail a b --delay 0s", 2).await;

    until_queued(&project, 4).await;
    let queued = project.run_as("ea", "peek mail", 0).await.out;
    assert!(
        ["ann", "bob", "eve", "joe"].iter().all(|body| queued.contains(&format!("\"{body}\""))),
        "{queued}"
    );
}

#[tokio::test]
async fn a_wrong_name_stores_nothing_and_gets_the_nearest_one() {
    let project = with_mail().await;
    project.server.batch("CREATE SERVICE [//half/client] ON QUEUE dbo.mail_replies").await;
    for login in ["sa", "shop"] {
        for command in ["jobs add", "schedule add soon --delay 1h --queue"] {
            for name in ["mial", "Mail", "mail_queue"] {
                let ended = project.run_as(login, &format!("{command} {name} lost"), 1).await;
                assert!(ended.err.contains("did you mean \"mail\"?"), "{ended:?}");
            }
            project.run_as(login, &format!("{command} half lost"), 1).await;
        }
    }

    assert!(project.run_as("sa", "jobs set mial", 1).await.err.contains("\"mail\""));
    assert!(project.run_as("sa", "send mail lost", 1).await.err.contains("jobs add mail"));
    assert_eq!(project.run_as("sa", "find lost", 0).await.out, "");
}

#[tokio::test]
async fn a_login_that_can_only_call_the_procedure_adds_no_job_for_a_dropped_target() {
    let project = Project::new().await;
    project.init("--jobs").await;
    project.server.batch("CREATE USER shop; GRANT EXECUTE ON ssbroker.send TO shop;").await;
    project.run_as("shop", "jobs add mail ann", 0).await;
    until_queued(&project, 1).await;

    project.server.batch("DROP SERVICE [//mail/service]").await;
    for options in ["", "--key 7", "--delay 1h"] {
        let ended = project.run_as("shop", &format!("jobs add mail lost {options}"), 1).await;
        assert!(ended.err.contains("no service \"//mail/service\""), "{ended:?}");
    }
    assert_eq!(project.run_as("sa", "find lost", 0).await.out, "");

    project.server.batch("GRANT EXECUTE ON ssbroker.schedule TO shop;").await;
    let ended = project.run_as("shop", "schedule add soon --queue mail ann --delay 1h", 0).await;
    assert!(ended.err.contains("cannot check that the target"), "{ended:?}");
}

#[tokio::test]
async fn the_full_name_of_a_queue_is_rejected_if_its_service_has_moved() {
    let project = with_mail().await;
    project.server.batch("CREATE QUEUE dbo.Other; ALTER SERVICE [//mail/service] ON QUEUE dbo.Other;").await;
    for login in ["sa", "shop"] {
        project.run_as(login, "jobs add dbo.mail_queue lost", 1).await;
    }
    let ended = project.run_as("sa", "schedule add soon --queue dbo.mail_queue lost --delay 0s", 1).await;
    assert!(ended.err.contains("Other"), "{ended:?}");
    assert_eq!(project.count("dbo.Other").await, 0);

    // The short name stands for the two services, wherever they are.
    project.run_as("shop", "jobs add mail ann", 0).await;
    assert_eq!(project.count("dbo.Other").await, 1);
}

/// Adds jobs with only EXECUTE on a procedure that cannot check their target, and then with the role that can.
async fn expect_warning_without_role(project: &Project, name: &str) {
    let objects = format!(
        "CREATE QUEUE dbo.{name}_replies; CREATE SERVICE [//{name}/client] ON QUEUE dbo.{name}_replies; \
         CREATE QUEUE dbo.{name}_queue; CREATE SERVICE [//{name}/service] ON QUEUE dbo.{name}_queue ([DEFAULT]); \
         CREATE USER shop; GRANT EXECUTE ON ssbroker.send TO shop;"
    );
    project.server.batch(&objects).await;
    let add = format!("jobs add {name} ann");
    let ended = project.run_as("shop", &add, 0).await;
    assert!(ended.err.contains("cannot check that the target"), "{ended:?}");

    let role =
        format!("ALTER ROLE ssbroker_sender ADD MEMBER shop; GRANT RECEIVE ON dbo.{name}_replies TO shop;");
    project.server.batch(&role).await;
    assert_eq!(project.run_as("shop", &add, 0).await.err, "");
    project.server.batch(&format!("DROP SERVICE [//{name}/service]")).await;
    project.run_as("shop", &add, 1).await;
}

#[tokio::test]
async fn an_unchecked_target_gets_a_warning_if_its_name_ends_like_a_queue() {
    let project = Project::new().await;
    project.init("--jobs").await;
    expect_warning_without_role(&project, "print_queue").await;
}

#[tokio::test]
async fn only_commands_that_remove_nothing_accept_the_short_name() {
    let project = with_mail().await;
    project.run_as("sa", "jobs add mail ann", 0).await;
    until_queued(&project, 1).await;

    for (line, code) in [
        ("peek mail", 0),
        ("jobs list --queue mail", 0),
        ("jobs run --all --queue mail --yes", 0),
        ("jobs set mail --rate 5/s", 0),
        ("dlq list --queue mail", 0),
        ("dlq requeue --all --queue mail --yes", 0),
        ("receive mail", 1),
        ("jobs cancel --all --queue mail --yes", 1),
        ("jobs purge --all --queue mail --yes", 1),
        ("dlq purge --older-than 0s --queue mail --yes", 1),
        ("dlq add mail --failing --yes", 1),
    ] {
        for login in ["sa", "ea"] {
            let ended = project.run_as(login, line, code).await;
            assert!(ended.err.contains("dbo.mail_queue"), "{line}: {ended:?}");
        }
    }
    assert_eq!(project.count("dbo.mail_queue").await, 1);
}

#[tokio::test]
async fn a_queue_or_a_stored_row_keeps_its_own_name() {
    let project = with_mail().await;
    project.run_as("sa", "jobs set dbo.mail", 1).await;

    project.server.batch("DROP TABLE dbo.mail; CREATE QUEUE dbo.mail").await;
    assert!(project.run_as("sa", "jobs set mail", 0).await.out.starts_with("[dbo].[mail]:"));
    for (queue, is_warned) in [("mail", true), ("dbo.mail", false)] {
        let ended = project.run_as("sa", &format!("jobs set {queue}"), 0).await;
        assert_eq!(ended.err.contains("not the job queue dbo.mail_queue"), is_warned, "{ended:?}");
    }
    project.run_as("ea", "jobs set mail --rate 1/d", 4).await;
    project.run_as("sa", "jobs add mail ann", 0).await;
    until_queued(&project, 1).await;

    add_jobs(&project.server, "VALUES (N'left behind', N'no')").await;
    project
        .server
        .batch("DROP QUEUE dbo.mail; UPDATE ssbroker.work_items SET queue_name = N'[dbo].[mail]'")
        .await;
    assert!(project.run_as("sa", "jobs list --queue mail", 0).await.out.contains("left behind"));
    project.run_as("sa", "jobs cancel 1", 0).await;
    assert!(project.run_as("sa", "dlq list --queue mail", 0).await.out.contains("cancelled"));
}

#[tokio::test]
async fn each_run_has_the_weekday_of_its_zone() {
    let project = with_mail().await;
    for (when, weekday, runs) in [
        ("--cron '0 30 6 * * 2'", "Tuesday", 3),
        ("--cron '0 30 6 * * 6L'", "Saturday", 3),
        ("--cron '0 30 6 ? * FRI#2'", "Friday", 3),
        ("--cron '30 0 * * 1' --time-zone Europe/Berlin", "Monday", 3),
        ("--at 2090-01-01T09:00:00Z", "Sunday", 1),
    ] {
        let ended = project.run_as("shop", &format!("schedule add {weekday} --queue mail {when}"), 0).await;
        assert_eq!(ended.out.matches(weekday).count(), runs, "{ended:?}");
    }
}
