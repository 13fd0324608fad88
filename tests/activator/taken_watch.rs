//! An application on a watch's queue that another activator serves.

use super::daemon::{Daemon, parse};
use super::endpoint::{Answer, Endpoint};
use super::site::{Site, config_text, cured, reader, warning};
use ssbroker::activator::check_live;

const TAKEN: &str = "watch-queue-taken";

/// The queue `ssbroker_watch.Parcels` has one message, and notifies another activator.
async fn site() -> Site {
    let site = Site::new(&["Orders"]).await;
    site.run("CREATE SCHEMA ssbroker_watch").await;
    site.run(
        "CREATE QUEUE ssbroker_watch.Parcels; CREATE SERVICE [//Parcels] ON QUEUE ssbroker_watch.Parcels ([DEFAULT]); \
         CREATE EVENT NOTIFICATION labels_disabled ON QUEUE ssbroker_watch.Parcels FOR BROKER_QUEUE_DISABLED \
         TO SERVICE '//labels/notifications', 'current database';",
    )
    .await;
    site.send("Parcels", 1).await;
    site
}

fn billing(keys: &str) -> String {
    format!("[[app]]\nname = 'billing'\non = {{ schema = 'ssbroker_watch', queue = 'Parcels' }}\n{keys}\n")
}

fn posting_to(endpoint: &Endpoint) -> String {
    billing(&format!("kind = 'http'\nhttp.url = '{}'", endpoint.url()))
}

#[tokio::test]
async fn an_added_application_waits_until_the_other_activator_is_replaced() {
    let (site, folder) = (site().await, tempfile::tempdir().unwrap());
    let endpoint = Endpoint::start(|_| Answer::status(204));
    let (state, file) = (folder.path().join("state"), folder.path().join("activator.toml"));
    let first =
        config_text(&state, &site.embedded.emulator.connection_string("Sales"), &reader("Orders", ""));
    std::fs::write(&file, &first).unwrap();
    let (daemon, reload) = Daemon::of_file(&file);

    std::fs::write(&file, first + &posting_to(&endpoint)).unwrap();
    reload.reload().await;
    let found = warning(&state, "billing", TAKEN).await;
    assert!(found.text.contains("billing waits"), "{found:?}");
    assert!(found.cure.contains("`ssbroker watch subscribe Parcels billing --yes`"), "{found:?}");
    assert_eq!(endpoint.texts(), [""; 0]);

    site.run(found.cure.rsplit(": ").next().unwrap().trim_matches('`')).await;
    cured(&state, "billing", TAKEN).await;
    endpoint.requests(1).await;
    daemon.stop().await;
}

#[tokio::test]
async fn an_application_of_the_first_configuration_waits_too() {
    let (site, state) = (site().await, tempfile::tempdir().unwrap());
    let endpoint = Endpoint::start(|_| Answer::status(204));
    let daemon = site.daemon(state.path(), &posting_to(&endpoint));

    let found = warning(state.path(), "billing", TAKEN).await;
    assert!(found.text.contains("billing waits"), "{found:?}");
    assert_eq!(endpoint.texts(), [""; 0]);

    site.run(found.cure.rsplit(": ").next().unwrap().trim_matches('`')).await;
    endpoint.requests(1).await;
    daemon.stop().await;
}

#[tokio::test]
async fn no_other_warning_completes_the_wrong_set_up() {
    let (site, state) = (site().await, tempfile::tempdir().unwrap());
    let app = billing("kind = 'launch'\ncommand = 'none'\nreenable = {}");
    let text = config_text(state.path(), &site.embedded.emulator.connection_string("Sales"), &app);
    let live = check_live(&parse(&text)).await;
    assert!(live.iter().any(|it| it.id == TAKEN), "{live:#?}");
    assert!(live.iter().all(|it| !it.cure.contains("CREATE")), "{live:#?}");
}
