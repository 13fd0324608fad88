//! Warnings about the log itself, about references in `env` and `args`, and about a feed's mistaken answers.

use super::daemon::shell;
use super::process::{FINISH_ALL, Process};
use super::site::Site;
use crate::support::{Ended, until, within, without_server};
use std::fs;

#[tokio::test(flavor = "multi_thread")]
async fn a_full_log_disk_is_named_on_stderr_and_raises_a_warning() {
    let site = Site::new(&["Orders"]).await;
    let rest = shell("Orders", "exit 0", "") + "[log]\nfile = \"full.log\"\nrotation = \"never\"\n";
    let mut activator = Process::configured(&site.embedded.emulator.connection_string("Sales"), &rest);
    std::os::unix::fs::symlink("/dev/full", activator.file("full.log")).unwrap();
    activator.start();

    activator.page("/metrics", |page| page.contains("daemon_warning{id=\"log-unwritable\"} 1")).await;
    until("the cause", || activator.log().contains("No space left on device")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn references_in_env_are_resolved_and_hide_no_variable() {
    let site = Site::new(&["Orders"]).await;
    let keys = "env = { A = '${file:secret}:${env:TOKEN}', B = 'x${y}' }";
    let app = shell("Orders", "echo $A $B $TOKEN > new; mv new seen # ${env:TOKEN}", keys);
    let mut activator = Process::configured(&site.embedded.emulator.connection_string("Sales"), &app);
    activator.replace("secret", "hunter-1\n");
    activator.start_after("export TOKEN=hunter-2");
    site.send("Orders", 1).await;

    until("the handler", || activator.file("seen").exists()).await;
    activator.terminate().await;
    assert_eq!(fs::read_to_string(activator.file("seen")).unwrap(), "hunter-1:hunter-2 x${y} hunter-2\n");
    let log = activator.log();
    assert!(log.contains("reference in args") && !log.contains("hunter-"), "{log}");
}

#[tokio::test]
async fn a_reference_in_env_that_cannot_be_resolved_fails_the_check_and_the_start() {
    for (reference, cause) in
        [("${file:signing.key}", "signing.key"), ("${env:NOT_SET}", "'NOT_SET' is not set")]
    {
        let app = shell("Orders", "exit 0", &format!("env = {{ KEY = '{reference}' }}"));
        let activator = Process::configured("Server=127.0.0.1,1;Database=Sales;User ID=a;Password=b", &app);
        let file = activator.file("activator.toml");
        for command in [&["activator", "check"][..], &["activator", "run", "--config"]] {
            let ended: Ended = within(without_server(command).arg(&file).output()).await.unwrap().into();
            let said = ended.out + &ended.err;
            assert!(ended.code != Some(0) && said.contains("env.KEY: ") && said.contains(cause), "{said}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_feed_warns_once_of_lines_that_look_like_answers_and_fails_no_message() {
    let site = Site::new(&["Orders"]).await;
    site.send("Orders", 3).await;
    let app = shell("Orders", &FINISH_ALL.replace("echo", "echo '{ done: true }'; echo"), "kind = \"feed\"");
    let mut activator = Process::started(&site.embedded.emulator.connection_string("Sales"), &app);

    until("three lines", || activator.log().matches("Orders: { done: true }").count() == 3).await;
    activator.terminate().await;
    assert_eq!(site.waiting("Orders").await, 0);
    assert_eq!(activator.log().matches("looks like an answer").count(), 1, "{}", activator.log());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_secret_file_of_env_that_disappears_leaves_the_running_configuration_in_effect() {
    let site = Site::new(&["Orders"]).await;
    let app = shell("Orders", "echo $A > new; mv new seen", "env = { A = '${file:secret}' }");
    let mut activator = Process::configured(&site.embedded.emulator.connection_string("Sales"), &app);
    activator.replace("secret", "hunter-1\n");
    activator.start();
    activator.ready().await;

    fs::remove_file(activator.file("secret")).unwrap();
    until("the rejection", || activator.log().contains("env.A: cannot read secret file")).await;
    site.send("Orders", 1).await;
    until("the handler", || activator.file("seen").exists()).await;
    activator.terminate().await;
    assert_eq!(fs::read_to_string(activator.file("seen")).unwrap(), "hunter-1\n");
    assert!(!activator.log().contains("hunter-"), "{}", activator.log());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_feed_warns_of_an_end_error_that_follows_the_commit_of_its_message() {
    let site = Site::new(&["Orders"]).await;
    site.send("Orders", 1).await;
    // The handler's input is closed after the commit.
    let script = FINISH_ALL.to_owned() + r#"; echo '{"id":1,"end_error":{"code":7,"text":"no"}}'; exit 0"#;
    let app = shell("Orders", &script, "kind = \"feed\"\nfeed = { restart_after = 1 }");
    let mut activator = Process::started(&site.embedded.emulator.connection_string("Sales"), &app);

    until("the warning", || activator.log().contains("send end_error before done")).await;
    activator.terminate().await;
}
