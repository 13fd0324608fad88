//! The scripts of `samples/servers`.
#![cfg(unix)]

use std::path::Path;
use std::process::Command;

use crate::support::path_with_program;

fn output_of(script: &str, arguments: &[&str]) -> String {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("samples/servers").join(script);
    let output =
        Command::new("sh").arg(script).args(arguments).env("PATH", path_with_program()).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_secured_dialog_carries_an_order_and_its_reply() {
    let expected = "db2 received from ShopWeb: ten chairs\ndb1 received: ten chairs are on their way\n";
    assert_eq!(output_of("secured-dialog.sh", &[]), expected);
}

#[test]
#[ignore = "slow, portable"]
fn dialogs_spread_over_two_servers_and_survive_a_gateway() {
    let output = output_of("several-routes.sh", &[]);
    let counts: Vec<u32> =
        output.lines().map(|line| line.split(' ').nth(2).unwrap().parse().unwrap()).collect();
    assert!(matches!(counts[..], [a, b] if a > 0 && b > 0 && a + b == 100), "{output}");
}

#[test]
fn the_benchmark_pushes_to_another_server() {
    let output = output_of("push.sh", &["--messages", "300", "--dialogs", "3", "--json"]);
    let report: serde_json::Value = serde_json::from_str(&output).unwrap();
    assert_eq!(report["dialogs_begun"], 3, "{output}");
}
