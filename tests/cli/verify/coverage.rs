//! Compares the report's "Never tried" with what the emulator has recorded of a full run.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use ssbroker::client::Broker;

use crate::architecture::statements::statement_files;
use crate::support::Embedded;

/// The variable that makes an emulator record into a folder.
pub(super) const RECORDING: &str = "SSBROKER_TEST_RECORDING";
/// The start of the record of a procedure or trigger that runs.
const CALL: &str = "-- runs ";
const MIN_PERCENT: usize = 95;

/// The recorded texts. The gate gets them too, for Microsoft's parser.
fn read_recording(folder: &Path) -> Vec<String> {
    let file = fs::read_dir(folder).unwrap().next().expect("the emulator records").unwrap();
    if let Some(of_gate) = std::env::var_os(RECORDING) {
        fs::copy(file.path(), Path::new(&of_gate).join(file.file_name())).unwrap();
    }
    let content = fs::read_to_string(file.path()).unwrap();
    let mut rest = content.as_str();
    let mut texts = Vec::new();
    while let Some((length, after)) = rest.split_once('\n') {
        let (text, after) = after.split_at(length.parse().unwrap());
        texts.push(text.to_owned());
        rest = after;
    }
    texts
}

/// Whether a request without quotes has all the text between the placeholders of a file, in order.
fn is_part_of(file: &str, request: &str) -> bool {
    let mut rest = request;
    for (index, piece) in file.split("$(").enumerate() {
        let literal = if index == 0 { piece } else { piece.split_once(')').unwrap().1 };
        let Some((_, after)) = rest.split_once(&literal.trim().replace('\'', "")) else { return false };
        rest = after;
    }
    true
}

async fn installed_procedures_and_triggers() -> Vec<String> {
    let server = Embedded::start().await;
    let broker = Broker::connect(&server.emulator.connection_string("msdb")).await.unwrap();
    let mut install = super::without_server(&["setup", "run"]);
    let script = tempfile::NamedTempFile::new().unwrap();
    fs::write(&script, super::without_server(&["setup", "print", "tables"]).output().await.unwrap().stdout)
        .unwrap();
    install.arg(script.path()).env("SSBROKER_CONNECTION", server.emulator.connection_string("msdb"));
    assert!(install.output().await.unwrap().status.success());
    let query =
        "SELECT name FROM sys.objects WHERE type IN ('P', 'TR') AND SCHEMA_NAME(schema_id) LIKE N'ssbroker%'";
    broker.batch(query).await.unwrap().into_rows().iter().map(|row| row.get(0).unwrap()).collect()
}

pub(super) async fn assert_rest_is_listed(recording: &Path, not_tried: &[&str]) {
    let mut texts = read_recording(recording);
    let calls = texts.iter().filter_map(|text| text.strip_prefix(CALL)?.rsplit('.').next());
    let called: BTreeSet<&str> = calls.map(|name| name.trim_matches(['"', '[', ']'])).collect();
    let procedures = installed_procedures_and_triggers().await;
    let uncalled: Vec<&str> =
        procedures.iter().map(String::as_str).filter(|name| !called.contains(name)).collect();

    // A script that installs a procedure may repeat a statement without running it.
    texts.retain(|text| !text.contains("CREATE OR ALTER "));
    // A file inside a string literal has its quotes doubled.
    let texts: Vec<String> = texts.iter().map(|text| text.replace('\'', "")).collect();
    let files = statement_files();
    let unsent: Vec<&str> = files
        .iter()
        .filter(|(_, file)| !texts.iter().any(|text| is_part_of(file, text)))
        .filter_map(|(path, _)| path.rsplit('/').next())
        .collect();

    let names = not_tried.iter().filter_map(|feature| feature.strip_suffix(')')?.rsplit('(').next());
    let mut listed: Vec<&str> = names.flat_map(|names| names.split(", ")).collect();
    listed.sort_unstable();
    let mut missed = [&unsent[..], &uncalled].concat();
    missed.sort_unstable();
    assert_eq!(missed, listed, "add a check, or update src/cli/verify/not_tried.rs");
    for (kind, missed, all) in [
        ("statement files", unsent.len(), files.len()),
        ("procedures and triggers", uncalled.len(), procedures.len()),
    ] {
        println!("verify runs {} of {all} {kind}", all - missed);
        assert!(all > 0 && 100 * (all - missed) >= MIN_PERCENT * all, "{missed} of {all} {kind} never run");
    }
}
