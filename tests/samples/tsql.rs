//! The scenarios in T-SQL: each runs by one command from a clean folder, and again on the same server.

use std::path::Path;

use crate::support::blocking_command;

/// Each script with the last table it prints.
const SCENARIOS: [(&str, &str); 3] = [
    ("data-push", "rows_pushed\tamount\tfailed\n1010\t127638.75\t0\n"),
    ("resend", "code\n-8489\nnumber\tbody\n0\tone\n1\ttwo\n2\tthree\n"),
    ("secured-dialog", "held\twhy\n0\tNULL\nordered\nten chairs\n"),
];

#[test]
fn every_scenario_runs_by_one_command() {
    let folder = tempfile::tempdir().unwrap();
    for (name, printed) in SCENARIOS {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("samples/tsql/{name}.sql"));
        let mut command = blocking_command(&["setup", "run", "--embedded"]);
        command.arg(&script).current_dir(folder.path());
        command.env("MasterKeyPassword", "Aa1-long-enough");
        let ended = command.output().unwrap();
        let errors = String::from_utf8_lossy(&ended.stderr);
        assert!(ended.status.success(), "{name}: {errors}");
        assert_eq!(String::from_utf8_lossy(&ended.stdout), printed, "{name}: {errors}");
    }
}
