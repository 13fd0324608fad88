//! What the commands say about a newcomer's mistakes: a wrong name, contract, database or command.

use serde_json::Value;

use super::at_server::AtServer;
use crate::support::{Backend, Ended, run_script, without_server};

const OBJECTS: &str = "CREATE QUEUE dbo.Replies; CREATE SERVICE web ON QUEUE dbo.Replies;
    CREATE QUEUE dbo.Inbox; CREATE SERVICE orders ON QUEUE dbo.Inbox ([DEFAULT]);
    CREATE CONTRACT billing ([DEFAULT] SENT BY ANY);
    CREATE QUEUE dbo.BillQueue; CREATE SERVICE bills ON QUEUE dbo.BillQueue (billing);";

/// The forms of `send`. The first three begin their own dialogs.
const FORMS: [&str; 5] =
    ["x", "--lines --share-dialog", "--lines --dialog-per-message", "x --key k", "x --delay 1h"];

async fn start() -> AtServer {
    let server = AtServer::start(OBJECTS).await;
    run_script(&server.owner, &server.run(&["setup", "print", "tables"]).await.out).await;
    server
}

/// Checks the exit code, and that stderr has these texts. Without any text, it must be empty.
async fn expect(server: &AtServer, line: &str, code: i32, texts: &[&str]) -> Ended {
    let ended = server.run_with(&Vec::from_iter(line.split(' ')), b"{\"body\":\"x\"}\n").await;
    assert_eq!((ended.code, ended.err.is_empty()), (Some(code), texts.is_empty()), "{line}: {ended:?}");
    assert!(texts.iter().all(|text| ended.err.contains(text)), "{line}: {ended:?}");
    ended
}

async fn fix_of(server: &AtServer, id: &str) -> String {
    let report: Value = serde_json::from_str(&server.run(&["doctor", "--json"]).await.out).unwrap();
    let finding = report["findings"].as_array().unwrap().iter().find(|it| it["id"] == id).unwrap();
    finding["cure"].as_str().unwrap().to_owned()
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn every_form_of_send_fails_with_a_wrong_contract_and_names_the_right_one() {
    let server = start().await;
    for form in FORMS {
        expect(&server, &format!("send web bills {form}"), 1, &["--contract with \"billing\""]).await;
        expect(&server, &format!("send web bills {form} --contract billing"), 0, &[]).await;
    }
    let sent: Value =
        serde_json::from_str(&expect(&server, "send web bills x", 1, &["failed"]).await.out).unwrap();
    let again = format!("send --conversation {} x", sent["conversation"].as_str().unwrap());
    expect(&server, &again, 1, &["-8408"]).await;

    let fix = fix_of(&server, "contract-refused").await;
    assert!(fix.starts_with("/* Correct the sender to begin its dialogs ON CONTRACT [billing]"), "{fix}");
}

#[tokio::test]
async fn a_dialog_that_fails_for_another_cause_reports_its_error_message() {
    let server = AtServer::start(OBJECTS).await;
    server.batch("CREATE USER guest2 WITHOUT LOGIN; ALTER AUTHORIZATION ON SERVICE::web TO guest2").await;
    for form in &FORMS[..3] {
        expect(&server, &format!("send web orders {form}"), 1, &["-8494"]).await;
    }
    server.batch("GRANT SEND ON SERVICE::orders TO guest2").await;
    expect(&server, "send web orders --lines --dialog-per-message", 0, &["warning"]).await;
}

#[tokio::test]
async fn a_body_in_place_of_the_target_gets_the_order_of_the_arguments() {
    expect(&start().await, "send orders teapot", 0, &["FROM TO [BODY]"]).await;
}

#[tokio::test]
async fn a_send_that_is_rejected_for_its_target_names_the_nearest() {
    let server = start().await;
    for (form, code) in [("--lines", 2), ("--lines --key k", 1), ("x --key k", 1), ("x --delay 1h", 1)] {
        let texts = ["check its name", "did you mean \"orders\"?"];
        expect(&server, &format!("send web ordres {form}"), code, &texts).await;
    }

    server.owner.job_queue("mail").create().await.unwrap();
    expect(&server, "send web mail x --key k", 1, &["jobs add mail", "\"//mail/service\""]).await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn every_form_of_send_warns_of_an_unknown_target_and_names_the_nearest() {
    let server = start().await;
    for form in FORMS.iter().rev() {
        for typed in ["ordres", "Orders", "dbo.Inbox"] {
            server.batch(&format!("EXEC ssbroker.set_target N'{typed}', N'shared'")).await;
            expect(&server, &format!("send web {typed} {form}"), 0, &[typed, "did you mean \"orders\"?"])
                .await;
        }
    }
    let fix = fix_of(&server, "held-no-service").await;
    assert!(
        fix.starts_with("/* Correct the target in the sender, probably to 'orders'")
            && fix.contains("([DEFAULT])"),
        "{fix}"
    );
}

#[tokio::test]
async fn discarding_the_messages_to_a_target_with_a_trailing_space_spares_the_right_target() {
    let server = AtServer::start(OBJECTS).await;
    for target in ["orders", "orders "] {
        assert_eq!(server.run(&["send", "web", target, "x"]).await.code, Some(0));
    }
    let fix = fix_of(&server, "held-no-service").await;
    assert!(fix.contains("'orders ' --cleanup --yes"), "{fix}");

    let ended = server.run(&["end", "--service", "web", "--to", "orders ", "--cleanup", "--yes"]).await;
    assert_eq!(ended.code, Some(0), "{ended:?}");
    let left =
        server.batch("SELECT far_service FROM sys.conversation_endpoints WHERE is_initiator = 1").await;
    let left = Vec::from_iter(left.into_rows().iter().map(|row| row.get::<String>(0).unwrap()));
    assert_eq!(left, ["orders"]);
}

#[tokio::test]
async fn a_local_route_in_lower_case_does_not_hide_an_unknown_target() {
    let server = AtServer::start(OBJECTS).await;
    server.batch("ALTER ROUTE AutoCreatedLocal WITH ADDRESS = 'local'").await;
    expect(&server, "send web ordres x", 0, &["did you mean \"orders\"?"]).await;
}

#[tokio::test]
async fn every_form_of_send_warns_of_a_disabled_queue() {
    let server = start().await;
    server.batch("ALTER QUEUE dbo.Inbox WITH STATUS = OFF").await;
    for form in FORMS.iter().rev() {
        expect(&server, &format!("send web orders {form}"), 0, &["\"orders\"", "disabled"]).await;
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_target_that_is_elsewhere_or_hidden_is_not_called_unknown() {
    let server = start().await;
    server
        .batch("CREATE DATABASE Far; CREATE ROUTE r WITH SERVICE_NAME = 'remote', ADDRESS = 'TCP://db2:4022'")
        .await;
    server.batch("USE Far; CREATE QUEUE dbo.Inbox; CREATE SERVICE far ON QUEUE dbo.Inbox ([DEFAULT])").await;
    for target in ["far", "remote", "ordres"] {
        server.batch(&format!("EXEC ssbroker.set_target N'{target}', N'shared'")).await;
    }
    for target in ["far", "remote"] {
        expect(&server, &format!("send web {target} x --delay 1h"), 0, &[]).await;
    }

    let user = server.backend.create_user("app", "Secret-456");
    server
        .batch(&format!(
            "{user} ALTER ROLE ssbroker_sender ADD MEMBER app; GRANT RECEIVE ON dbo.Replies TO app"
        ))
        .await;
    server.batch("GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app").await;
    for form in ["--delay=1h", "--type=DEFAULT"] {
        for (target, code, is_silent) in [("orders", 0, true), ("ordres", 0, false), ("bills", 1, false)] {
            let ended = server.run_as(&["send", "web", target, "x", form], "app", "Secret-456").await;
            assert_eq!(
                (ended.code, ended.err.is_empty()),
                (Some(code), is_silent),
                "{target} {form}: {ended:?}"
            );
        }
    }
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn an_error_names_the_kind_of_a_missing_object_and_the_database() {
    let server = start().await;
    for (line, kind, database) in [
        ("send web orders x -d master", "no such service", "master"),
        ("send web orders x --contract nothing", "no such contract", "Sales"),
        ("send web orders x --type nothing", "no such message type", "Sales"),
        ("send web orders --lines --type nothing", "no such message type", "Sales"),
        ("send nothing orders x --key k", "service", "Sales"),
        ("send web orders x --key k -d master", "procedure", "master"),
        ("request nothing orders x", "service", "Sales"),
        ("receive dbo.Nothing", "no such queue", "Sales"),
        ("peek dbo.Nothing", "no such queue", "Sales"),
        ("tail dbo.Nothing", "no such queue", "Sales"),
        ("dlq add dbo.Nothing --failing", "no such queue", "Sales"),
        ("watch add dbo.Nothing --capture trigger", "table", "Sales"),
        ("watch show nothing", "watch", "Sales"),
        ("watch refresh nothing", "watch", "Sales"),
        ("schedule run nothing", "schedule", "Sales"),
        ("jobs pause dbo.Nothing", "queue", "Sales"),
        ("jobs list -d master", "table", "master"),
        ("dlq list -d master", "table", "master"),
        ("schedule add n nothing orders x --delay 1h", "service", "Sales"),
        ("schedule list -d master", "schedules", "master"),
    ] {
        let ended = expect(&server, line, 1, &[kind, &format!("database {database}")]).await;
        assert!(!ended.err.contains("class 16"), "{ended:?}");
    }

    assert!(server.run(&["doctor", "-d", "master"]).await.out.contains("master has no service"));
    assert!(!server.run(&["doctor"]).await.out.contains("has no service"));
    server.batch("DROP SERVICE web; DROP SERVICE orders; DROP SERVICE bills").await;
    assert!(server.run(&["doctor", "--json"]).await.err.contains("Sales has no service"));
}

#[tokio::test]
async fn a_guessed_command_names_the_real_one() {
    for (guess, command) in [
        ("queue create mail", "init"),
        ("jobs get 1", "jobs show"),
        ("enqueue mail x", "jobs add"),
        ("dashboard", "console"),
        ("migrate", "setup upgrade"),
        ("status", "activator status"),
        ("jobs retry 1", "jobs run"),
        ("jobs requeue 1", "jobs run"),
        ("dlq retry 1", "dlq requeue"),
        ("jobs list mail", "jobs list --queue mail"),
        ("jobs show mail", "jobs list --queue mail"),
        ("jobs run e-mail", "jobs run --all --queue e-mail"),
        ("jobs purge dbo.mail_queue", "jobs purge --all --queue dbo.mail_queue"),
        ("dlq list mail", "dlq list --queue mail"),
        ("dlq requeue mail --all", "dlq requeue --all --queue mail"),
        ("schedule delete report", "schedule remove"),
    ] {
        let ended = Ended::from(without_server(&Vec::from_iter(guess.split(' '))).output().await.unwrap());
        assert!(ended.code == Some(2) && ended.err.contains(&format!("`ssbroker {command}`")), "{ended:?}");
    }
}

#[tokio::test]
async fn the_activator_commands_find_the_same_configuration() {
    let folder = tempfile::tempdir().unwrap();
    // Each file is invalid, so the error names the one that was read.
    for (file, options, code, expected) in [
        ("other.toml", &[][..], 2, "--config"),
        ("EAService.config", &[], 1, "EAService.config"),
        ("activator.toml", &[], 1, "activator.toml"),
        ("other.toml", &["--config", "other.toml"], 1, "other.toml"),
    ] {
        std::fs::write(folder.path().join(file), "=").unwrap();
        for command in ["run", "check", "convert"] {
            let mut program = without_server(&["activator", command]);
            let ended = Ended::from(program.args(options).current_dir(folder.path()).output().await.unwrap());
            assert!(ended.code == Some(code) && ended.err.contains(expected), "{command}: {ended:?}");
        }
    }
}

#[tokio::test]
async fn an_unknown_command_lists_those_of_its_level_after_any_tip() {
    let program = <ssbroker::cli::Arguments as clap::CommandFactory>::command();
    let groups = program.get_subcommands().filter(|command| command.has_subcommands());
    let mut cases = Vec::from_iter(groups.map(|group| (vec![group.get_name(), "nonsense"], group)));
    cases.extend([vec!["nonsense", "jobs"], vec!["migrate"], vec!["docter"]].map(|words| (words, &program)));

    for (words, level) in cases {
        let ended = Ended::from(without_server(&words).output().await.unwrap());
        let (_, rest) = ended.err.split_once("' are:").unwrap_or_else(|| panic!("{ended:?}"));
        assert!(ended.code == Some(2) && !rest.contains("tip:"), "{ended:?}");

        let listed = Vec::from_iter(rest.split("Usage:").next().unwrap().split(',').map(str::trim));
        for command in level.get_subcommands() {
            assert_eq!(listed.contains(&command.get_name()), !command.is_hide_set(), "{ended:?}");
        }
    }
}
