//! Users with only the grants that `ssbroker setup print grants` prints.

use ssbroker::Broker;

use crate::support::{blocking_command, run_script};

const PASSWORD: &str = "Simulation-1";

/// Replaces the login of a connection string.
pub(super) fn as_user(connection: &str, user: &str) -> String {
    format!("{connection};User ID={user};Password={PASSWORD}")
}

pub(super) fn create_user(user: &str) -> String {
    format!("CREATE LOGIN [{user}] WITH PASSWORD = N'{PASSWORD}'; CREATE USER [{user}] FOR LOGIN [{user}];")
}

/// Runs the printed script. `options` name the services, their queues and users that exist already.
pub(super) async fn run_printed_grants(owner: &Broker, options: &str) {
    let mut print = blocking_command(&["setup", "print", "grants"]);
    let printed = print.args(options.split_whitespace()).output().unwrap();
    assert!(printed.status.success(), "{printed:?}");
    run_script(owner, &String::from_utf8(printed.stdout).unwrap()).await;
}
