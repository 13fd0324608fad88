//! Runs the Python tests in this folder, which follow the tutorials of the manual and edit the generated
//! handlers. They need the packages of `.ci/install languages`.

use std::process::Command;

use super::page::root;

fn run_pytest(file: &str, language: &str, needed: &str) {
    crate::support::set_deadline();
    let tools = root().join("target/languages");
    if !tools.join(needed).exists() {
        return crate::support::skip(&format!("run `.ci/install languages` for the tests of {language}"));
    }
    let mut pytest = Command::new(tools.join("python/bin/python"));
    pytest.args(["-B", "-m", "pytest", "-p", "no:cacheprovider", "-k", language, file]);
    pytest.current_dir(root().join("tests/manual/languages")).env("SSBROKER", crate::support::PROGRAM);
    let output = pytest.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&[output.stdout, output.stderr].concat()));
}

#[test]
#[ignore = "slow"]
fn the_page_for_python_works_as_printed() {
    run_pytest("test_pages.py", "python", "python");
}

#[test]
#[ignore = "slow"]
fn the_page_for_node_works_as_printed() {
    run_pytest("test_pages.py", "node", "node_modules");
}

#[test]
#[ignore = "slow"]
fn an_operator_gets_launched_programs_through_a_bad_day() {
    crate::samples::programs();
    run_pytest("test_launched.py", "launched", "python");
}

#[test]
#[ignore = "slow"]
fn the_recipes_work_with_the_production_logins() {
    run_pytest("test_recipes.py", "recipes", "python");
}

#[test]
#[ignore = "slow, portable"]
fn python_handlers_take_modules_loggers_and_wrapped_errors() {
    run_pytest("test_handlers.py", "python", "python");
}

#[test]
fn node_handlers_take_modules_loggers_and_wrapped_errors() {
    run_pytest("test_handlers.py", "node", "node_modules");
}

#[test]
#[ignore = "slow"]
fn python_gives_bodies_and_results_one_meaning_in_both_modes() {
    run_pytest("test_modes.py", "python", "python");
}

#[test]
#[ignore = "slow"]
fn node_gives_bodies_and_results_one_meaning_in_both_modes() {
    run_pytest("test_modes.py", "node", "node_modules");
}

#[test]
#[ignore = "slow"]
fn csharp_gives_bodies_and_results_one_meaning_in_both_modes() {
    if crate::support::is_installed("dotnet") {
        run_pytest("test_modes.py", "csharp", "python");
    }
}

#[test]
#[ignore = "slow"]
fn every_batch_reports_a_failed_send_through_each_driver() {
    run_pytest("test_batches.py", "batches", "python");
}

#[test]
#[ignore = "slow"]
fn typescript_imports_the_runtime() {
    run_pytest("test_typescript.py", "typescript", "node_modules/typescript");
}
