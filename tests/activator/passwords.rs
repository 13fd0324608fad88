//! A rotated password file takes effect immediately, without a reload and regardless of any backoff that the old
//! password caused.

use super::daemon::{eventually, shell};
use super::process::{FINISH_ALL, Process};
use super::site::{Site, login, until};

#[tokio::test(flavor = "multi_thread")]
async fn saving_the_password_file_ends_the_pause_of_feeds_and_reconnects_listener_and_polling() {
    let site = Site::new(&["Orders"]).await;
    let connection = login(&site).await.replace("Secret-456", "${file:secrets/password}");
    site.run("ALTER SERVER ROLE sysadmin ADD MEMBER ea;").await;
    let keys = "kind = \"feed\"\nbackoff = { first = \"1h\", max = \"1h\" }";
    let mut activator = Process::configured(&connection, &shell("Orders", FINISH_ALL, keys));
    std::fs::create_dir(activator.file("secrets")).unwrap();
    activator.replace("secrets/password", "Secret-456");
    activator.start();
    activator.ready().await;

    site.run("ALTER LOGIN ea WITH PASSWORD = 'Secret-789';").await;
    site.send("Orders", 1).await;
    until(activator.state(), "Orders", |app| app.next_launch.clone()).await;
    // Every connection now needs the new password.
    site.embedded.emulator.faults().fail_over();
    let site = site.connected_again().await;
    activator.not_ready("not listening").await;

    activator.replace("secrets/password", "Secret-789\n");
    site.drained("Orders").await;
    activator.ready().await;
    until(activator.state(), "Orders", |app| (app.depth == Some(0)).then_some(())).await;
    eventually("the reload is logged", || {
        activator.log().contains("has a new connection string").then_some(())
    })
    .await;
    assert!(!activator.log().contains("Secret-"), "{}", activator.log());
}
