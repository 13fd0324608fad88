//! What an open console asks of the activator.

use super::{AtServer, Console};
use crate::activator::daemon::{Daemon, shell};
use crate::activator::site::until;
use crate::support::eventually;

const OBJECTS: &str = "CREATE QUEUE dbo.Orders; CREATE QUEUE dbo.Notifications;
    CREATE SERVICE [//notify] ON QUEUE dbo.Notifications ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn an_open_page_causes_no_inspection_and_shows_the_age_of_the_last_one() {
    let (server, state) = (AtServer::start(OBJECTS).await, tempfile::tempdir().unwrap());
    let file = state.path().join("activator.toml");
    let config = format!(
        "[state]\ndir = {:?}\n[[notification]]\nname = '//notify'\nconnection = '{}'\n{}",
        state.path(),
        server.connection_of("sa", server.password()),
        shell("Orders", "exit 0", "")
    );
    std::fs::write(&file, config).unwrap();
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
