//! What an open console asks of the activator.

use super::{AtServer, Console, field};
use crate::activator::daemon::{Daemon, shell};
use crate::activator::site::{order, until};
use crate::support::{eventually, quoted};
use ssbroker::activator::control::Request;
use ssbroker::client::Table;
use std::path::{Path, PathBuf};

const OBJECTS: &str = "CREATE QUEUE dbo.Orders; CREATE QUEUE dbo.Notifications;
    CREATE SERVICE [//notify] ON QUEUE dbo.Notifications ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);";

const APPLICATION: &str = "/application?name=Orders";

const SEND_THREE: &str = "CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]);
    DECLARE @dialog uniqueidentifier;
    BEGIN DIALOG @dialog FROM SERVICE orders TO SERVICE 'orders' WITH ENCRYPTION = OFF;
    SEND ON CONVERSATION @dialog; SEND ON CONVERSATION @dialog; SEND ON CONVERSATION @dialog;";

/// Writes the configuration of an activator with these applications, and returns its path.
fn configure(server: &AtServer, state: &Path, apps: &str) -> PathBuf {
    let (file, connection) = (state.join("activator.toml"), server.connection_of("sa", server.password()));
    let config = format!(
        "[state]\ndir = {state:?}\n[[notification]]\nname = '//notify'\nconnection = '{connection}'\n{apps}"
    );
    std::fs::write(&file, config).unwrap();
    file
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_open_page_causes_no_inspection_and_shows_the_age_of_the_last_one() {
    let (server, state) = (AtServer::start(OBJECTS).await, tempfile::tempdir().unwrap());
    let file = configure(&server, state.path(), &shell("Orders", "exit 0", ""));
    let _daemon = Daemon::of_file(&file);
    until(state.path(), "Orders", |app| app.depth).await;

    // The console polls every two seconds, so an inspection at each poll would keep the age below this.
    let console = Console::run(server.command(&["console", "--config", file.to_str().unwrap()]), "").await;
    eventually(|| async {
        let page = console.get("/applications").await.text();
        let age =
            page.split_once("last inspected all its queues ").and_then(|(_, rest)| rest.split(' ').next());
        let is_old = age.and_then(|seconds| seconds.parse::<u32>().ok()).is_some_and(|seconds| seconds >= 6);
        if is_old { Ok(()) } else { Err(page) }
    })
    .await;
    console.shows("/application?name=Orders", &["last inspected all its queues"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_pages_show_the_processes_of_a_launched_program_and_the_output_of_its_crash() {
    let (server, state) = (AtServer::start(OBJECTS).await, tempfile::tempdir().unwrap());
    let crashes_once = format!(
        "mkdir {} || exec sleep 300; echo '<b>no price list' >&2; echo at Main >&2; exit 3",
        quoted(state.path().join("crashed"))
    );
    let keys = "kind = \"resident\"\nmin = 2\nmax = 7\nbackoff = { first = \"10ms\" }";
    let file = configure(&server, state.path(), &shell("Orders", &crashes_once, keys));
    let (daemon, _reload) = Daemon::of_file(&file);
    let children =
        until(state.path(), "Orders", |app| (app.launches == 3).then(|| app.children.clone())).await;

    let console = Console::run(server.command(&["console", "--config", file.to_str().unwrap()]), "").await;
    let [first, second] = [0, 1].map(|index| format!(">{}</th>", children[index].pid));
    let tiles = ["min 2, max 7", "Launches</dt><dd>3<", "Failed runs</dt><dd>1<"];
    let page = console.shows("/application?name=Orders", &tiles).await;
    assert!(!page.contains("Handled per minute"), "it has no report: {page}");
    console
        .shows(
            "/application?name=Orders",
            &[&first, &second, "<details open>", "&lt;b&gt;no price list", ".err<"],
        )
        .await;
    console
        .shows("/queue?name=%5Bdbo%5D.%5BOrders%5D", &["application?name=Orders", "Readers</dt><dd>2<"])
        .await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_chart_follows_the_queue_and_the_processes_of_any_program() {
    let (server, state) = (AtServer::start(OBJECTS).await, tempfile::tempdir().unwrap());
    let end = state.path().join("end");
    let runs_until_the_end = format!("until [ -e {} ]; do sleep 0.1; done", quoted(&end));
    let file = configure(&server, state.path(), &shell("Orders", &runs_until_the_end, "min = 2\nmax = 2"));
    let (daemon, _reload) = Daemon::of_file(&file);
    until(state.path(), "Orders", |app| app.depth).await;

    let console = Console::run(server.command(&["console", "--config", file.to_str().unwrap()]), "").await;
    let idle = ["No poll found a waiting message. Running processes stayed at 0.", ">min 2<", ">max 2<"];
    console.shows("/application?name=Orders", &idle).await;

    server.batch(SEND_THREE).await;
    order(state.path(), Request::Kick { app: "Orders".into() }).await;
    let busy = ["Waiting messages peaked at 3. Running processes rose from 0 to 2.", "Waiting</dt><dd>3<"];
    console.shows("/application?name=Orders", &busy).await;

    order(state.path(), Request::Pause { app: Some("Orders".into()) }).await;
    std::fs::write(&end, "").unwrap();
    console.shows("/application?name=Orders", &["Running processes rose from 0 to 2, then fell to 0."]).await;
    console.shows("/application?name=Orders&database=master", &["Waiting messages are unknown"]).await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopped_activator_leaves_the_chart_and_no_old_count() {
    let (server, state) = (AtServer::start(OBJECTS).await, tempfile::tempdir().unwrap());
    let resident = shell("Orders", "exec sleep 300", "kind = \"resident\"\nmax = 3");
    let file = configure(&server, state.path(), &resident);
    let (daemon, _reload) = Daemon::of_file(&file);
    until(state.path(), "Orders", |app| app.children.first().cloned()).await;

    // The option wins, so the file is not even read.
    let options = ["console", "--config", "missing.toml", "--state", state.path().to_str().unwrap()];
    let console = Console::run(server.command(&options), "").await;
    console.shows(APPLICATION, &["<dd>1 of 3", "id=\"application\""]).await;

    daemon.stop().await;
    let page =
        console.shows(APPLICATION, &["Activator does not answer", ">max 3<", "Waiting</dt><dd>0<"]).await;
    assert!(!page.contains(" of 3") && !page.contains("id=\"application\""), "{page}");
    console.shows("/applications", &["application?name=Orders", "--config or --state"]).await;

    let (daemon, _reload) = Daemon::of_file(&file);
    console.shows(APPLICATION, &["<dd>1 of 3"]).await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_application_is_stuck_on_every_page_if_its_queue_is() {
    let (server, state) = (AtServer::start(OBJECTS).await, tempfile::tempdir().unwrap());
    server.owner.ensure_tables(&[Table::DeadLetters]).await.unwrap().into_result().unwrap();
    let file = configure(&server, state.path(), &shell("Orders", "exec sleep 300", "kind = \"resident\""));
    let (daemon, _reload) = Daemon::of_file(&file);
    until(state.path(), "Orders", |app| app.depth).await;
    let console = Console::run(server.command(&["console", "--config", file.to_str().unwrap()]), "").await;

    server.batch(SEND_THREE).await;
    let fail_first = "INSERT INTO ssbroker.attempts (conversation_handle, message_sequence_number, attempts, last_reason, last_attempt) \
        SELECT TOP (1) conversation_handle, message_sequence_number, 2, N'no table', SYSUTCDATETIME() \
        FROM dbo.Orders ORDER BY queuing_order;";
    server.batch(fail_first).await;

    let badge = "<span class=\"badge stuck\">Stuck</span>";
    console.shows(APPLICATION, &[&format!("<h1>Orders</h1>{badge}")]).await;
    console.shows("/applications", &[&format!("</th><td>{badge}")]).await;
    console.shows("/map", &["class=\"node application stuck\""]).await;
    daemon.stop().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_pause_leads_back_to_the_application_and_says_what_goes_on() {
    let (server, state) = (AtServer::start(OBJECTS).await, tempfile::tempdir().unwrap());
    let file = configure(&server, state.path(), &shell("Orders", "exit 0", ""));
    let _daemon = Daemon::of_file(&file);
    until(state.path(), "Orders", |app| app.depth).await;
    let console = Console::run(server.command(&["console", "--config", file.to_str().unwrap()]), "").await;

    let page = console.shows(APPLICATION, &["Pause here"]).await;
    let fields = ["name", "back"].map(|name| (name, field(&page[page.find("<main").unwrap()..], name)));
    let response = console.post("/application/pause", &fields).await;
    let notice = "by itself keeps running. Other activators continue; <code>ssbroker jobs pause QUEUE</code>";
    console.shows(response.header("location"), &["<h1>Orders</h1>", notice]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_poison_recipe_is_a_list_with_the_name_of_the_application() {
    let (server, state) = (AtServer::start(OBJECTS).await, tempfile::tempdir().unwrap());
    server.batch("ALTER QUEUE dbo.Orders WITH STATUS = OFF").await;
    let file = configure(&server, state.path(), &shell("Orders", "exit 0", ""));
    let _daemon = Daemon::of_file(&file);
    until(state.path(), "Orders", |app| app.depth).await;

    let console = Console::run(server.command(&["console", "--config", file.to_str().unwrap()]), "").await;
    console
        .shows("/", &["<li>Pause every activator with <span class=\"command\"><code>ssbroker activator pause Orders --state"])
        .await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn a_disabled_queue_has_one_card_although_the_activator_has_an_older_count() {
    let (server, state) = (AtServer::start(OBJECTS).await, tempfile::tempdir().unwrap());
    server.owner.install().await.unwrap().into_result().unwrap();
    let send = "DECLARE @dialog uniqueidentifier;
        BEGIN DIALOG @dialog FROM SERVICE [//notify] TO SERVICE 'orders' WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @dialog;";
    server.batch("CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]); ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    server.batch(send).await;

    let file = configure(&server, state.path(), &shell("Orders", "exit 0", ""));
    let (daemon, _reload) = Daemon::of_file(&file);
    until(state.path(), "Orders", |app| {
        app.warnings.iter().any(|it| it.id == "held-queue-off").then_some(())
    })
    .await;
    server.batch(send).await;

    let console = Console::run(server.command(&["console", "--config", file.to_str().unwrap()]), "").await;
    for path in ["/findings", "/applications", APPLICATION] {
        let page = console.shows(path, &["queue-off", "holds 2 messages"]).await;
        assert_eq!(page.matches("the transmission queue holds").count(), 1, "{page}");
        assert_eq!(page.matches("Enable the queue<").count(), 1, "{page}");
    }
    daemon.stop().await;
}
