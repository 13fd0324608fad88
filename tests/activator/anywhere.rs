//! Stopping handlers on every operating system: the activator first asks them to exit, then kills the whole process
//! tree. The handlers here are emulators, which exit cleanly when asked.

use super::daemon::{Daemon, config, eventually, outcomes, program};
use crate::activator::endpoint::ReservedPort;
use ssbroker::activator::launch::Outcome;
use std::net::TcpListener;
use tempfile::TempDir;

/// An application that runs this command.
fn app(command: &str, arguments: &[&str], keys: &str) -> String {
    let arguments: Vec<String> = arguments.iter().map(|argument| format!("'''{argument}'''")).collect();
    format!(
        "[[app]]\nname = \"orders\"\ncommand = '''{command}'''\nargs = [{}]\n{keys}\n\
         on = {{ database = \"Sales\", schema = \"dbo\", queue = \"orders\" }}\n",
        arguments.join(", ")
    )
}

/// Wine 8 has no Ctrl-Break for other processes: GenerateConsoleCtrlEvent fails.
fn can_ask() -> bool {
    std::env::var_os("WINEPREFIX").is_none() || cfg!(unix)
}

#[tokio::test]
async fn a_handler_that_is_asked_to_end_ends_by_itself() {
    let folder = TempDir::new().unwrap();
    let ready = folder.path().join("ready.pem");
    let (own, file) = (program().display().to_string(), ready.display().to_string());
    let grace = if can_ask() { "stop_grace = \"1m\"" } else { "stop_grace = \"100ms\"" };
    let apps = app(&own, &["emulator", "--listen", "127.0.0.1:0", "--certificate", &file], grace);
    let daemon = Daemon::start(config(&folder.path().join("state"), &apps));
    daemon.notify("orders").await.unwrap();
    eventually("the handler works", || ready.exists().then_some(())).await;
    let expected = if can_ask() { Outcome::Code(0) } else { Outcome::Code(1067) };
    assert_eq!(outcomes(&daemon.stop().await), [expected]);
}

#[tokio::test]
async fn what_a_handler_has_started_ends_with_it() {
    let folder = TempDir::new().unwrap();
    let ready = folder.path().join("ready.pem");
    let reserved = ReservedPort::new();
    let address = reserved.address();
    let certificate =
        if cfg!(windows) { ready.display().to_string() } else { crate::support::quoted(&ready) };
    let arguments = format!("emulator --listen {address} --certificate {certificate}");
    let grace = "stop_grace = \"100ms\"";
    let apps = if cfg!(windows) {
        app("cmd.exe", &["/d", "/c", &format!("{} {arguments}", program().display())], grace)
    } else {
        app(
            "sh",
            &["-c", &format!("trap '' TERM; {} {arguments}; sleep 300", crate::support::quoted_program())],
            grace,
        )
    };
    let daemon = Daemon::start(config(&folder.path().join("state"), &apps));
    daemon.notify("orders").await.unwrap();
    eventually("the handler's own child works", || ready.exists().then_some(())).await;
    assert!(TcpListener::bind(address).is_err(), "the child listens");
    daemon.stop().await;
    eventually("the handler's own child has ended", || TcpListener::bind(address).ok()).await;
}
