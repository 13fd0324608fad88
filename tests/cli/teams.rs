//! Runs every command of `jobs`, `dlq`, `schedule` and `find` as each role, in a database of two teams.
//!
//! The right answer is the one that the owner gets in a second database, which has only the first team.

use clap::CommandFactory;
use serde_json::Value;

use super::at_server::AtServer;
use crate::support::{Backend, Ended, run_script, without_server};

pub(super) const PASSWORD: &str = "Just-enough-1";

/// Each command, after the roles that get the owner's answer. Any other role must say that it cannot.
const COMMANDS: &[(&str, &str)] = &[
    ("", "find secret --json"),
    ("consumer", "find sale --json"),
    ("consumer", "jobs list --json"),
    ("consumer", "jobs list --queue dbo.red --error secret --json"),
    ("consumer", "jobs list --state finished --json"),
    ("consumer", "jobs list --state dead --json"),
    ("consumer", "jobs show 1 --json"),
    ("consumer", "jobs show retries-1 --json"),
    ("consumer", "jobs show 77 --json"),
    ("consumer", "jobs resume dbo.red"),
    ("consumer", "jobs set dbo.red --rate 5/s --keep 2d"),
    ("consumer", "jobs pause dbo.red"),
    ("consumer", "jobs run --all --yes"),
    ("consumer", "dlq list --containing secret --json"),
    ("consumer", "dlq show 1"),
    ("consumer", "dlq edit 1 red-secret-edited"),
    ("consumer", "dlq add dbo.red --failing"),
    ("sender monitor", "schedule list --json"),
    ("sender", "schedule add added red_web red red-secret --delay 1h"),
    ("sender", "jobs add red red-secret --delay 1h"),
    ("sender", "schedule pause yearly"),
    ("sender", "schedule resume yearly"),
    ("sender", "schedule run --id lib-1"),
    ("sender", "schedule remove reminder"),
    ("consumer", "jobs cancel --containing sale"),
    ("consumer", "jobs cancel --containing sale --yes"),
    ("consumer", "dlq requeue --all --yes"),
    ("consumer", "dlq purge --containing secret"),
    ("consumer", "dlq purge --containing secret --yes"),
    ("consumer", "jobs purge --all --yes"),
    ("", "unsent purge --all --yes"),
];

/// These name the other team's messages, and must fail for every role.
const FOREIGN: &[&str] = &[
    "jobs list --queue dbo.blue",
    "jobs add blue planted",
    "schedule add planted --queue blue --delay 1h",
    "jobs show 2",
    "jobs show requeued-4",
    "jobs run 2 retries-2",
    "jobs cancel 2 retries-2 requeued-4 lib-2",
    "jobs cancel --all --queue dbo.blue --yes",
    "jobs purge --all --queue dbo.blue --yes",
    "jobs resume dbo.blue",
    "dlq list --queue dbo.blue",
    "dlq show 3",
    "dlq edit 3 x",
    "dlq requeue 3",
    "dlq purge 3 --yes",
    "schedule remove yearly --from blue_web",
    "schedule remove --id lib-2",
];

pub(super) async fn start_with_teams(teams: &[&str]) -> AtServer {
    let tables = Ended::from(without_server(&["setup", "print", "tables"]).output().await.unwrap());
    let server = AtServer::on_any_server(&tables.out).await;
    for team in teams {
        for role in ["consumer", "sender", "monitor"] {
            server.batch(&server.backend.create_user(&format!("{team}_{role}"), PASSWORD)).await;
        }
        run_script(&server.owner, &include_str!("teams.sql").replace("TEAM", team)).await;
    }
    server
}

/// Runs a command line, whose words have no spaces, as `sa` or a login of `teams.sql`.
pub(super) async fn run_as(server: &AtServer, login: &str, line: &str) -> Ended {
    let words: Vec<&str> = line.split(' ').collect();
    if login == "sa" {
        return server.run(&words).await;
    }
    server.run_as(&words, login, PASSWORD).await
}

/// The lines of an answer in any order, without the ids and times that differ between two databases.
fn answer(ended: &Ended) -> Vec<String> {
    const KEYS: [&str; 9] =
        ["place", "queue", "from", "name", "state", "cause", "reason", "body", "body_start"];
    let essence = |line: &str| match serde_json::from_str::<Value>(line) {
        Ok(row) => KEYS.map(|key| row[key].to_string()).join(" "),
        Err(_) => {
            line.split(|it: char| !it.is_alphabetic()).filter(|word| !["s", "min"].contains(word)).collect()
        }
    };
    let mut lines: Vec<String> = ended.out.lines().map(essence).collect();
    lines.sort();
    lines
}

async fn messages_of(server: &AtServer, team: &str) -> Vec<String> {
    answer(&run_as(server, "sa", &format!("find {team}-secret --json")).await)
}

async fn check_role(role: &str) {
    let shared = start_with_teams(&["red", "blue"]).await;
    let alone = start_with_teams(&["red"]).await;
    let login = format!("red_{role}");
    let of_blue = messages_of(&shared, "blue").await;
    assert_eq!(of_blue.len(), 13, "{of_blue:#?}");
    for line in FOREIGN {
        let ended = run_as(&shared, &login, line).await;
        assert!(matches!(ended.code, Some(1 | 4)), "{role}: {line}: {ended:?}");
        assert!(!format!("{ended:?}").contains("secret"), "{role}: {line}: {ended:?}");
    }
    for (roles, line) in COMMANDS {
        let ended = run_as(&shared, &login, line).await;
        let context = format!("{role}: {line}: {ended:?}");
        // A monitor sees the names and times of all schedules, but no body.
        let hidden = if role == "monitor" { "-secret" } else { "blue" };
        assert!(!format!("{ended:?}").contains(hidden), "{context}");
        if !roles.contains(role) {
            assert!(matches!(ended.code, Some(1 | 2 | 4)) || ended.err.contains("not searched"), "{context}");
            continue;
        }
        let owners = run_as(&alone, "sa", line).await;
        assert_eq!((ended.code, owners.code), (Some(0), Some(0)), "{context}\n{owners:?}");
        let mut given = answer(&ended);
        let mut expected = answer(&owners);
        if role == "monitor" {
            assert!(ended.err.contains("without a name are visible only"), "{context}");
            given.retain(|row| !row.contains("blue"));
            expected.retain(|row| !row.contains("secret"));
        }
        assert_eq!(given, expected, "{context}");
    }
    assert_eq!(messages_of(&shared, "red").await, messages_of(&alone, "red").await, "{role}");
    assert_eq!(messages_of(&shared, "blue").await, of_blue, "{role}");
}

#[tokio::test]
#[ignore = "slow"]
async fn each_role_gets_the_owners_answer_for_its_team_or_learns_that_it_cannot() {
    tokio::join!(check_role("consumer"), check_role("sender"), check_role("monitor"));
}

#[test]
fn no_command_is_left_out() {
    let program = ssbroker::cli::Arguments::command();
    for group in ["jobs", "dlq", "schedule"] {
        for command in program.find_subcommand(group).unwrap().get_subcommands() {
            let start = format!("{group} {} ", command.get_name());
            assert!(COMMANDS.iter().any(|(_, line)| line.starts_with(&start)), "{start}");
        }
    }
}

#[tokio::test]
async fn doctor_says_that_it_has_not_checked_jobs_whose_table_is_hidden() {
    let server = start_with_teams(&["red"]).await;
    for (login, is_hidden) in [("red_sender", true), ("red_monitor", false)] {
        let ended = run_as(&server, login, "doctor").await;
        assert_eq!(ended.out.contains("jobs: membership in ssbroker_monitor"), is_hidden, "{ended:?}");
    }
}

#[tokio::test]
async fn queues_does_not_count_hidden_jobs_as_none() {
    let server = start_with_teams(&["red", "blue"]).await;
    server.batch("GRANT VIEW DEFINITION TO red_consumer, red_sender, red_monitor").await;
    for (login, waiting) in [("red_consumer", None), ("red_sender", None), ("red_monitor", Some(1))] {
        let ended = run_as(&server, login, "queues --json").await;
        let blue = ended.out.lines().find(|line| line.contains("[dbo].[blue]")).unwrap();
        assert_eq!(
            serde_json::from_str::<Value>(blue).unwrap()["jobs_waiting"].as_i64(),
            waiting,
            "{ended:?}"
        );
        assert_eq!(ended.err.contains("jobs: not visible"), waiting.is_none(), "{ended:?}");
    }
}
