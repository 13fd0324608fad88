//! The T-SQL that ssbroker ships needs no compatibility level, and parses as SQL Server 2016.

use std::path::{Path, PathBuf};

use super::output_of;
use crate::support::blocking_command;

/// Leaves out tests, and the folders that the builds of samples fill.
fn shipped_files(path: PathBuf) -> Vec<PathBuf> {
    if ["tests", "target", "bin", "obj", "node_modules"].iter().any(|name| path.ends_with(name)) {
        return Vec::new();
    }
    match std::fs::read_dir(&path) {
        Ok(entries) => entries.flatten().flat_map(|entry| shipped_files(entry.path())).collect(),
        Err(_) => vec![path],
    }
}

/// These functions do not exist at compatibility level 100. The manual and the samples may read JSON.
#[test]
fn no_shipped_text_needs_a_compatibility_level() {
    let product = ["TRY_CONVERT(", "STRING_SPLIT(", "GENERATE_SERIES(", "OPENJSON("];
    let examples = &product[..1];
    for (folder, calls) in [
        ("src", &product[..]),
        ("sql", &product[..]),
        ("dotnet", examples),
        ("samples", examples),
        ("docs", examples),
    ] {
        let files = shipped_files(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder));
        assert!(files.len() > 5, "{folder}");
        for file in files {
            let text = std::fs::read_to_string(&file).unwrap_or_default().to_uppercase().replace(" (", "(");
            for call in calls {
                assert!(!text.contains(call), "{} calls {call})", file.display());
            }
        }
    }
}

/// The topics come from the help, so that a new one is covered too.
#[cfg(unix)]
#[test]
#[ignore = "slow, portable"]
fn microsofts_parser_accepts_every_printed_script() {
    let print = |words: &str| {
        let mut command = blocking_command(&[]);
        output_of(command.args(["setup", "print"]).args(words.split_whitespace()).output().unwrap())
    };
    let help = print("--help").1;
    let listed = help.lines().filter_map(|line| line.trim().strip_prefix("- ")?.split_once(':'));
    let topics: Vec<&str> = listed.map(|(topic, _)| topic).collect();
    assert!(topics.contains(&"routes") && topics.len() >= 12, "{help}");
    let names = "--from a --from-queue a --from-user a --from-database A --to b --to-queue b --to-user b --to-database B \
                 --from-address TCP://a:1 --to-address TCP://b:1 --contract c --message m --reply r --activator-login ea";
    let options = [
        "--peer p",
        "--peer CORP\\p$ --side to",
        "--peer p --side from --expires 2040-01-31",
        "--side to --anonymous",
        "--switch",
    ];
    let mut scripts = std::collections::BTreeSet::new();
    for topic in topics {
        let printed = match topic {
            // These scripts cover a whole database, and take no names.
            "restored" => vec![print("restored"), print("restored --copy A")],
            _ => Vec::from(options.map(|more| print(&format!("{topic} {names} {more}")))),
        };
        assert!(printed.iter().any(|(is_success, _)| *is_success), "{topic}: {printed:?}");
        scripts.extend(printed.into_iter().filter(|(is_success, _)| *is_success).map(|(_, script)| script));
    }
    crate::cli::scripts::assert_sql_2016(&Vec::from_iter(scripts).join("\nGO\n"));
}

/// The gate's step: a batch that the emulator has run, and dynamic SQL within it, reach the parser.
#[cfg(unix)]
#[test]
fn the_parser_finds_later_syntax_in_a_recording() {
    let Some(parser) = std::env::var_os("TSQL_CHECK") else {
        return crate::support::skip("TSQL_CHECK is not set");
    };
    let folder = tempfile::tempdir().unwrap();
    let [script, exceptions, recorded] =
        ["script.sql", "exceptions", "recorded"].map(|it| folder.path().join(it));
    std::fs::create_dir(&recorded).unwrap();
    std::fs::write(&script, "EXEC (N'CREATE LOGIN app FROM ' + N'EXTERNAL PROVIDER');").unwrap();
    let mut run = blocking_command(&["setup", "run", "--embedded"]);
    run.arg(&script).env("SSBROKER_TEST_RECORDING", &recorded);
    let (is_success, said) = output_of(run.output().unwrap());
    assert!(is_success, "{said}");
    for (patterns, is_accepted) in [("", false), ("FROM EXTERNAL", true)] {
        std::fs::write(&exceptions, patterns).unwrap();
        let files = std::fs::read_dir(&recorded).unwrap().map(|entry| entry.unwrap().path());
        let mut check = std::process::Command::new(&parser);
        check.args(["--sql-2016", "--recorded"]).arg(&exceptions).args(files);
        let (is_success, said) = output_of(check.output().unwrap());
        assert!(is_success == is_accepted && said.contains("recorded texts"), "{said}");
    }
}
