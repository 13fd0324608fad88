//! Every code block has a language, and the compiler or parser of that language accepts it.

use std::fs;
use std::process::Command;

use clap::Parser;
use toml::Table;

use super::assert_none;
use super::page::{pages, read};
use crate::support::{blocking_command, require};

const CHECKED: [&str; 9] = ["rust", "sh", "console", "sql", "toml", "xml", "python", "javascript", "json"];
const UNCHECKED: [&str; 6] = ["text", "yaml", "ini", "powershell", "bat", "csharp"];

/// Completes a configuration that shows only some sections.
const REQUIRED_SECTIONS: &str = r#"
    notification = [{ name = "//shop/notify", connection = "Server=db;Database=Shop;User ID=ea;Password=secret" }]
    app = [{ name = "orders", command = "true", on = { database = "Shop", schema = "dbo", queue = "OrderQueue" } }]"#;

/// Checks every block of a language, of which there must be at least one.
fn check_blocks(language: &str, check: impl Fn(&str) -> Result<(), String>) {
    let (mut count, mut problems) = (0, Vec::new());
    for page in pages() {
        for code in page.code(language) {
            count += 1;
            problems.extend(check(code).err().map(|problem| format!("{}: {problem}\n{code}", page.path)));
        }
    }
    assert!(count > 0, "found no {language} block");
    assert_none(&problems);
}

/// Runs a command with the code in a file as its last argument. The error is the command's stderr.
fn run_on_file(command: &mut Command, name: &str, code: &str) -> Result<(), String> {
    crate::support::set_deadline();
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join(name), code).unwrap();
    let output = command.arg(name).current_dir(directory.path()).output().unwrap();
    if output.status.success() { Ok(()) } else { Err(String::from_utf8_lossy(&output.stderr).into_owned()) }
}

fn ssbroker() -> Command {
    blocking_command(&[])
}

#[test]
fn every_block_of_the_manual_has_a_known_language() {
    let mut problems = Vec::new();
    for page in pages().iter().filter(|page| page.is_in_book()) {
        for block in &page.blocks {
            if !CHECKED.contains(&block.language()) && !UNCHECKED.contains(&block.language()) {
                problems.push(format!("{}: unknown language {:?}:\n{}", page.path, block.info, block.code));
            }
        }
    }
    assert_none(&problems);
}

#[test]
fn every_rust_block_is_a_doctest_without_hidden_lines() {
    let doctests = read("src/lib.rs");
    let mut problems = Vec::new();
    for page in pages() {
        for block in page.blocks.iter().filter(|block| block.language() == "rust") {
            if !page.is_in_api_reference()
                && !doctests.contains(&format!("include_str!(\"../{}\")", page.path))
            {
                problems
                    .push(format!("{}: add the page to the doctests at the end of src/lib.rs", page.path));
            }
            if !["rust", "rust,no_run"].contains(&&*block.info) {
                problems.push(format!("{}: write `rust` or `rust,no_run`, not `{}`", page.path, block.info));
            }
            if block.code.lines().any(|line| line.trim_start().starts_with("# ")) {
                problems.push(format!("{}: Markdown viewers show rustdoc's hidden lines", page.path));
            }
        }
    }
    assert_none(&problems);
}

#[test]
fn every_shell_block_parses_and_ssbroker_accepts_its_arguments() {
    check_blocks("sh", check_shell);
    for page in pages() {
        for session in page.code("console") {
            let session = session.replace("\\\n", " ");
            let commands: Vec<&str> = session.lines().filter_map(|line| line.strip_prefix("$ ")).collect();
            assert_eq!(check_shell(&commands.join("\n")), Ok(()), "{}", page.path);
        }
    }
}

fn check_shell(code: &str) -> Result<(), String> {
    run_on_file(Command::new("sh").arg("-n"), "block.sh", code)?;
    for words in code.replace("\\\n", " ").lines().flat_map(ssbroker_commands) {
        match ssbroker::cli::Arguments::try_parse_from(&words) {
            Err(error) if error.use_stderr() => return Err(format!("{words:?}: {error}")),
            _ => {}
        }
    }
    Ok(())
}

/// The words of each `ssbroker` command in a line of shell, without variable assignments and redirections.
fn ssbroker_commands(line: &str) -> Vec<Vec<String>> {
    let words = shlex::split(line).unwrap_or_default();
    let commands = words.split(|word| ["|", "||", "&", "&&", ";"].contains(&word.as_str()));
    let arguments = |command: &[String]| -> Vec<String> {
        let is_redirection =
            |word: &str| word.starts_with('>') || word.starts_with("2>") || word.starts_with('<');
        let words = command.iter().skip_while(|word| word.contains('=') || *word == "sudo");
        words.take_while(|word| !is_redirection(word)).cloned().collect()
    };
    commands.map(arguments).filter(|words| words.first().is_some_and(|word| word == "ssbroker")).collect()
}

#[test]
fn commands_are_found_in_pipelines_and_after_variables() {
    let found =
        ssbroker_commands("A=b ssbroker send 'x y' | grep x && ssbroker top > out 2>&1 & # ssbroker end");
    assert_eq!(found, [vec!["ssbroker", "send", "x y"], vec!["ssbroker", "top"]]);
}

#[test]
fn the_emulator_parses_every_sql_block() {
    let parse = |code: &str| {
        let script = format!("SET PARSEONLY ON\nGO\n{code}");
        match run_on_file(ssbroker().args(["setup", "run", "--embedded"]), "block.sql", &script) {
            // The emulator recognizes the statement but does not implement it.
            Err(error) if error.contains("40510") => Ok(()),
            result => result,
        }
    };
    assert!(parse("SELECT FROM WHERE").is_err());
    check_blocks("sql", parse);
}

#[test]
fn every_toml_block_is_a_valid_configuration_or_dependency_list() {
    check_blocks("toml", |code| {
        let table: Table = code.parse().map_err(|error| format!("{error}"))?;
        if let Some(dependencies) = table.get("dependencies").or(table.get("dev-dependencies")) {
            check_features(dependencies)
        } else if table.contains_key("from") || table.contains_key("to") {
            let print = "setup print objects --from a --from-queue a --to b --to-queue b --topology";
            run_on_file(ssbroker().args(print.split(' ')), "topology.toml", code)
        } else {
            check_configuration(table)
        }
    });
}

#[test]
fn every_xml_block_is_a_valid_configuration() {
    check_blocks("xml", |code| {
        let mut check = ssbroker();
        check.env("SSBROKER_CONNECTION", "Server=db;Database=Shop;User ID=ea;Password=secret");
        run_on_file(check.args(["activator", "check"]), "EAService.config", code)
    });
}

fn check_features(dependencies: &toml::Value) -> Result<(), String> {
    let manifest: Table = read("Cargo.toml").parse().unwrap();
    let features = dependencies.get("ssbroker").and_then(|dependency| dependency.get("features")?.as_array());
    let mut names = features.into_iter().flatten().map(|feature| feature.as_str().unwrap());
    let unknown = names.find(|name| manifest["features"].get(name).is_none());
    unknown.map_or(Ok(()), |name| Err(format!("there is no feature {name}")))
}

fn check_configuration(shown: Table) -> Result<(), String> {
    let mut configuration: Table = REQUIRED_SECTIONS.parse().unwrap();
    configuration.extend(shown);
    let text = configuration.to_string();
    let mut check = ssbroker();
    for name in text.split("${env:").skip(1).filter_map(|rest| rest.split('}').next()) {
        let is_url = text.contains(&format!("url = \"${{env:{name}}}\""));
        check.env(
            name,
            if is_url {
                "https://127.0.0.1/alerts"
            } else {
                "Server=db;Database=Shop;User ID=ea;Password=secret"
            },
        );
    }
    run_on_file(check.args(["activator", "check"]), "activator.toml", &text)
}

#[test]
fn every_python_block_compiles() {
    require!("python3");
    check_blocks("python", |code| {
        run_on_file(Command::new("python3").args(["-m", "py_compile"]), "block.py", code)
    });
}

#[test]
fn every_javascript_block_parses() {
    require!("node");
    check_blocks("javascript", |code| run_on_file(Command::new("node").arg("--check"), "block.mjs", code));
}

#[test]
fn every_json_block_parses() {
    check_blocks("json", |code| {
        let mut values = serde_json::Deserializer::from_str(code).into_iter::<serde_json::Value>();
        values.try_for_each(|value| value.map(drop).map_err(|error| error.to_string()))
    });
}

/// The names directly below `ssbroker::client` are hidden from the API documentation, so a reader could not look them up.
#[test]
fn rust_code_imports_only_documented_paths() {
    check_blocks("rust", |code| {
        let is_in_module = |rest: &str| {
            rest.split_once("::")
                .is_some_and(|(module, _)| module.chars().all(|it| it.is_ascii_lowercase() || it == '_'))
        };
        match code.split("ssbroker::client::").skip(1).all(is_in_module) {
            true => Ok(()),
            false => Err("import from the crate root or from a module of `ssbroker::client`".to_owned()),
        }
    });
}
