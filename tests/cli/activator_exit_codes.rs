//! Exit codes of `ssbroker activator` that no other test covers. Scripts and service managers rely on them.
//!
//! `activator_check`, `activator_live`, `activator_convert` and `activator_run` beside this file cover the rest.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::{Command, Output, Stdio};

use crate::support::signals::{self, Signal, heed};
use crate::support::{DEADLINE, Embedded, Unprivileged, blocking_command};
use ssbroker::client::Broker;
use ssbroker_emulator::{Fault, Trigger};
use tempfile::TempDir;
use tokio::net::{TcpListener, UnixListener};

fn activator(arguments: &[&str]) -> Command {
    let mut command = blocking_command(&[]);
    command.arg("activator").args(arguments);
    command
}

async fn output(mut command: Command) -> Output {
    let run = tokio::task::spawn_blocking(move || command.output().unwrap());
    tokio::time::timeout(DEADLINE, run).await.expect("it does not end").unwrap()
}

/// Runs the command, and returns its exit code and all its output.
async fn ended(command: Command) -> (Option<i32>, String) {
    let output = output(command).await;
    let said = [output.stdout, output.stderr].map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    (output.status.code(), said.concat())
}

/// Writes a configuration to `file`, with a state folder beside it. `enabled` says whether it listens for
/// notifications.
fn config(file: &Path, connection: &str, enabled: bool) {
    let state = file.with_file_name("state");
    let text = format!(
        "[state]\ndir = {:?}\n[[notification]]\nname = \"//notify\"\nenabled = {enabled}\nconnection = '''{connection}'''\n\
         [[app]]\nname = \"orders\"\ncommand = \"true\"\non = {{ database = \"Sales\", schema = \"dbo\", queue = \"Orders\" }}\n",
        state.display().to_string()
    );
    std::fs::write(file, text).unwrap();
}

/// Exit code 4: the server denies public access to the catalog, with error 229.
#[tokio::test(flavor = "multi_thread")]
async fn a_look_that_the_server_refuses_exits_4() {
    let (folder, embedded) = (TempDir::new().unwrap(), Embedded::start().await);
    let master = Broker::connect(&embedded.emulator.connection_string("master")).await.unwrap();
    master.batch("CREATE DATABASE Sales;").await.unwrap();
    let file = folder.path().join("activator.toml");
    config(&file, &(embedded.emulator.connection_string("Sales") + ";application name=check"), true);
    let refused = Trigger::statement().containing("sys.service_contracts").of_application("check");
    let struck = embedded.emulator.faults().plan(refused.always(), Fault::error(229));
    let (code, said) = ended(activator(&["check", "--live", file.to_str().unwrap()])).await;
    assert!(code == Some(4) && said.contains("refused: //notify"), "{code:?}\n{said}");
    struck.end();
    let (code, _) = ended(activator(&["check", "--live", file.to_str().unwrap()])).await;
    assert_eq!(code, Some(1), "now it is only that nothing is there");
}

/// Exit code 4: the socket belongs to another user's daemon.
#[tokio::test(flavor = "multi_thread")]
async fn a_daemon_of_another_user_cannot_be_asked_which_exits_4() {
    let folder = crate::support::folder_for_socket();
    let state = folder.path().join("state");
    std::fs::create_dir(&state).unwrap();
    let _daemon = UnixListener::bind(state.join("activator.sock")).unwrap();
    deny(&state);
    let program = Unprivileged::new();
    let mut command = program.command();
    command.args(["activator", "status", "--state", state.to_str().unwrap()]);
    let (code, said) = ended(command).await;
    assert!(code == Some(4) && said.contains("runs as another user"), "{code:?}\n{said}");
}

/// Exit code 4: the daemon has no permission to use its state folder.
#[tokio::test(flavor = "multi_thread")]
async fn a_state_folder_that_the_system_refuses_exits_4() {
    let folder = TempDir::new().unwrap();
    let (file, state) = (folder.path().join("activator.toml"), folder.path().join("state"));
    config(&file, "server=x;user id=a;password=b", false);
    std::fs::set_permissions(&file, PermissionsExt::from_mode(0o644)).unwrap();
    std::fs::create_dir(&state).unwrap();
    deny(&state);
    let program = Unprivileged::new();
    let mut command = program.command();
    command.args(["activator", "run", "--config", file.to_str().unwrap()]);
    let (code, said) = ended(command).await;
    assert!(code == Some(4) && said.contains("the activator cannot run"), "{code:?}\n{said}");
    assert!(said.contains("--state") && said.contains("`state.dir`"), "{said}");
}

/// Exit code 5: a signal arrives while the command waits for an answer.
#[tokio::test(flavor = "multi_thread")]
async fn a_signal_while_a_command_waits_for_an_answer_exits_5() {
    let folder = crate::support::folder_for_socket();
    let socket = UnixListener::bind(folder.path().join("activator.sock")).unwrap();
    for arguments in
        [&["status"][..], &["kick", "orders"], &["pause"], &["resume"], &["restart"], &["reload"]]
    {
        let command = activator(&[arguments, &["--state", folder.path().to_str().unwrap()]].concat());
        let code = interrupted(command, async { socket.accept().await.unwrap().0 }).await;
        assert_eq!(code, Some(5), "{arguments:?}");
    }
    let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let (file, port) = (folder.path().join("activator.toml"), server.local_addr().unwrap().port());
    config(&file, &format!("server=tcp:127.0.0.1,{port};user id=a;password=b"), true);
    let command = activator(&["check", "--live", file.to_str().unwrap()]);
    let code = interrupted(command, async { server.accept().await.unwrap().0 }).await;
    assert_eq!(code, Some(5), "check --live");
}

/// Exit code 2: usage errors and unreadable files. Exit code 1: invalid files, and names that the daemon does not know.
#[tokio::test(flavor = "multi_thread")]
async fn usage_and_input_exit_2_and_a_wrong_file_exits_1_whatever_is_asked() {
    let folder = TempDir::new().unwrap();
    let wrong = folder.path().join("wrong.toml");
    std::fs::write(&wrong, "[state]\nfolder = \"x\"\n").unwrap();
    let commands: [&[&str]; 7] =
        [&["run"], &["status"], &["kick", "x"], &["pause"], &["resume"], &["restart"], &["reload"]];
    for command in commands {
        for (file, expected) in [("/no/such/file.toml", 2), (wrong.to_str().unwrap(), 1)] {
            let (code, said) = ended(activator(&[command, &["--config", file]].concat())).await;
            assert_eq!(code, Some(expected), "{command:?} {file}\n{said}");
        }
        let (code, said) = ended(activator(&[command, &["--no-such-option"]].concat())).await;
        assert_eq!(code, Some(2), "{command:?}\n{said}");
    }
    for command in [&["check"][..], &["convert"], &["kick"], &["check", "--json", "x"]] {
        assert_eq!(ended(activator(command)).await.0, Some(2), "{command:?}");
    }
}

/// Exit code 3: no daemon answers.
#[tokio::test(flavor = "multi_thread")]
async fn without_a_daemon_every_question_exits_3() {
    let folder = TempDir::new().unwrap();
    for command in [&["status"][..], &["kick", "x"], &["pause"], &["resume"], &["restart"], &["reload"]] {
        let command = [command, &["--state", folder.path().to_str().unwrap()]].concat();
        let (code, said) = ended(activator(&command)).await;
        assert!(code == Some(3) && said.contains("no activator answers"), "{code:?}\n{said}");
    }
}

/// Starts a command, waits until it has connected to a peer that never answers, and interrupts it.
async fn interrupted<T>(mut command: Command, connected: impl Future<Output = T>) -> Option<i32> {
    heed(&mut command, Signal::SIGINT);
    let mut child = command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap();
    let _silent = tokio::time::timeout(DEADLINE, connected).await.expect("it does not connect");
    signals::send(child.id(), Signal::SIGINT);
    let ended = tokio::task::spawn_blocking(move || child.wait().unwrap());
    tokio::time::timeout(DEADLINE, ended).await.expect("it does not end").unwrap().code()
}

/// Makes a folder unusable for an unprivileged command, but leaves its parent readable.
fn deny(folder: &Path) {
    std::fs::set_permissions(folder.parent().unwrap(), PermissionsExt::from_mode(0o755)).unwrap();
    std::fs::set_permissions(folder, PermissionsExt::from_mode(0o000)).unwrap();
}
