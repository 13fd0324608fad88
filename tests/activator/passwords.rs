//! A rotated password file takes effect immediately, without a reload and regardless of any backoff that the old
//! password caused.

use super::daemon::{eventually, shell};
use super::endpoint::{Answer, Endpoint};
use super::process::{FINISH_ALL, Process};
use super::site::{Site, login, until};
use ssbroker::client::Table;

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

/// An activator with this application, whose login `ea` has its password in the file `password`.
async fn running_jobs(app: &str) -> (Site, Process) {
    let site = Site::new(&["Orders"]).await;
    site.owner.ensure_tables(&[Table::DeadLetters, Table::WorkItems]).await.unwrap().into_result().unwrap();
    let connection = login(&site).await.replace("Secret-456", "${file:password}");
    site.run("ALTER SERVER ROLE sysadmin ADD MEMBER ea;").await;
    let mut activator = Process::configured(&connection, &format!("{app}\njobs = true\nmax = 2"));
    activator.replace("password", "Secret-456");
    activator.start();
    site.send("Orders", 1).await;
    (site, activator)
}

/// A dead letter needs a connection beside the one that takes the jobs.
async fn rotate_and_expect_a_dead_letter(site: &Site, activator: &Process) {
    site.run("ALTER LOGIN ea WITH PASSWORD = 'Secret-789';").await;
    activator.replace("password", "Secret-789");
    let is_reloaded = || activator.log().contains("has a new connection string");
    crate::support::until("the reload", is_reloaded).await;
    site.send("Orders", 1).await;
    let dead_letters = "SELECT COUNT(*) AS n FROM ssbroker.dead_letters WHERE attempts = 1";
    crate::support::until_number(&site.owner, dead_letters, |count| count == 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn new_jobs_of_a_feed_use_the_new_password_while_an_old_job_still_runs() {
    let rejects = FINISH_ALL.replace(r#"\"done\":true"#, r#"\"dead\":\"no\""#);
    let handler =
        format!("if mkdir first; then read -r hello; read -r job; touch busy; read -r end; fi; {rejects}");
    let (site, activator) = running_jobs(&shell("Orders", &handler, "kind = \"feed\"")).await;
    crate::support::until("the long job", || activator.file("busy").exists()).await;
    rotate_and_expect_a_dead_letter(&site, &activator).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn new_jobs_of_an_endpoint_use_the_new_password() {
    let is_first = std::sync::atomic::AtomicBool::new(true);
    let endpoint =
        Endpoint::start(move |_| match is_first.swap(false, std::sync::atomic::Ordering::SeqCst) {
            true => Answer::status(200),
            false => Answer::status(422).header("ssbroker-decision", "dead"),
        });
    let on = r#"on = { database = "Sales", schema = "dbo", queue = "Orders" }"#;
    let app = format!("[[app]]\nname = \"Orders\"\nkind = \"http\"\n{on}\nhttp.url = {:?}", endpoint.url());
    let (site, activator) = running_jobs(&app).await;
    endpoint.requests(1).await;
    rotate_and_expect_a_dead_letter(&site, &activator).await;
}
