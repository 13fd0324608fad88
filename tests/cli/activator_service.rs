//! `ssbroker activator service` without registering anything: its output on Linux, and its response to invalid input on
//! every system. `.ci/windows` registers, starts and stops the service with Wine's service manager.

use crate::support::{Ended, without_server};

async fn service(arguments: &[&str]) -> Ended {
    let words: Vec<&str> = ["activator", "service"].iter().chain(arguments).copied().collect();
    without_server(&words).output().await.unwrap().into()
}

#[tokio::test]
async fn on_linux_each_command_names_that_of_systemd() {
    if !cfg!(target_os = "linux") {
        return;
    }
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("EAService.config");
    std::fs::write(&file, "").unwrap();
    let install = ["install", "--config", file.to_str().unwrap()];
    for (arguments, command) in [
        (&install[..], "systemctl enable --now ssbroker-activator"),
        (&["start"], "systemctl start ssbroker-activator"),
        (&["stop"], "systemctl stop ssbroker-activator"),
        (&["status"], "systemctl status ssbroker-activator"),
        (&["remove"], "systemctl disable --now ssbroker-activator"),
    ] {
        let ended = service(arguments).await;
        assert_eq!(ended.code, Some(2), "{ended:?}");
        assert!(ended.err.contains(command), "{ended:?}");
        assert!(ended.err.contains("/usr/lib/systemd/system/ssbroker-activator.service"), "{ended:?}");
    }
}

#[tokio::test]
async fn a_configuration_that_is_not_there_is_not_registered() {
    let ended = service(&["install", "--config", "nowhere/EAService.config"]).await;
    assert_eq!(ended.code, Some(2), "{ended:?}");
    assert!(ended.err.contains("nowhere"), "{ended:?}");
}
