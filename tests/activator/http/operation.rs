//! Pause, reload, shutdown, the active/standby pair, and several servers.

use ssbroker::activator::check_live;
use ssbroker::activator::control::Request;
use ssbroker::activator::status::PairRole;
use ssbroker::client::Table;
use tokio_util::sync::CancellationToken;

use super::stage::{APP, Stage, application};
use crate::activator::daemon::{Daemon, parse};
use crate::activator::endpoint::{Answer, Endpoint};
use crate::activator::site::{config_text, cured, login, order, status, until, warning};

/// An endpoint that answers only once the token is cancelled.
fn slow_endpoint() -> (Endpoint, CancellationToken) {
    let release = CancellationToken::new();
    let held = release.clone();
    (Endpoint::start(move |_| Answer::status(200).when(&held)), release)
}

#[tokio::test]
async fn a_pause_finishes_the_request_in_flight_and_survives_a_restart() {
    let (stage, (endpoint, release)) = (Stage::new().await, slow_endpoint());
    stage.send(&["one", "two"]).await;
    let daemon = stage.daemon(&endpoint.url(), "");
    endpoint.requests(1).await;
    until(&stage.state(), APP, |_| Some(())).await;
    order(&stage.state(), Request::Pause { app: None }).await;
    release.cancel();
    until(&stage.state(), APP, |app| (app.running == 0).then_some(())).await;
    daemon.stop().await;

    let daemon = stage.daemon(&endpoint.url(), "");
    until(&stage.state(), APP, |app| (app.paused && app.depth == Some(1)).then_some(())).await;
    assert_eq!(endpoint.texts(), ["one"]);
    order(&stage.state(), Request::Resume { app: None }).await;
    assert_eq!(endpoint.requests(2).await[1].text(), "two");
    assert!(order(&stage.state(), Request::Kick { app: APP.to_owned() }).await.contains("nothing to start"));
    daemon.stop().await;
}

#[tokio::test]
async fn a_reload_switches_the_endpoint_after_the_request_in_flight() {
    let (stage, (old, release)) = (Stage::new().await, slow_endpoint());
    let (new, path) = (Endpoint::start(|_| Answer::status(200)), stage.path("activator.toml"));
    std::fs::write(&path, stage.text(&old.url(), "")).unwrap();
    stage.send(&["one", "two"]).await;
    let (daemon, reload) = Daemon::of_file(&path);
    old.requests(1).await;
    std::fs::write(&path, stage.text(&new.url(), "")).unwrap();
    reload.reload().await;
    release.cancel();
    new.requests(1).await;
    assert_eq!([old.texts(), new.texts()], [["one"], ["two"]]);
    daemon.stop().await;
}

#[tokio::test]
async fn requests_that_outlast_a_shutdown_return_their_messages_and_leave_the_queue_enabled() {
    let (stage, endpoint) = (Stage::new().await, Endpoint::start(|_| Answer::hang()));
    for _ in 0..6 {
        stage.send(&["slow"]).await;
    }
    for (round, grace) in [(1, "10ms"), (2, "1h")] {
        let daemon =
            stage.daemon(&endpoint.url(), &format!("max = 6\nstop_grace = {grace:?}\nhttp.timeout = \"1h\""));
        endpoint.requests(6 * round).await;
        for _ in 0..round {
            daemon.request_stop().await;
        }
        daemon.stopped().await;
    }
    assert_eq!(stage.rows("dbo.Hooks").await, 6);
    assert_eq!(stage.rows("sys.service_queues WHERE name = 'Hooks' AND is_receive_enabled = 1").await, 1);
}

#[tokio::test]
async fn a_disabled_queue_is_reported_and_read_again_once_it_is_enabled() {
    let (stage, endpoint) = (Stage::new().await, Endpoint::start(|_| Answer::status(200)));
    stage.send(&["waiting"]).await;
    stage.site.run("ALTER QUEUE dbo.Hooks WITH STATUS = OFF").await;
    let daemon = stage.daemon(&endpoint.url(), "");
    warning(&stage.state(), APP, "cannot-receive").await;
    stage.site.run("ALTER QUEUE dbo.Hooks WITH STATUS = ON").await;
    endpoint.requests(1).await;
    cured(&stage.state(), APP, "cannot-receive").await;
    let findings = check_live(&parse(&stage.text(&endpoint.url(), ""))).await;
    assert!(findings.iter().all(|finding| finding.id == "disabled-unheard"), "{findings:?}");
    daemon.stop().await;
}

#[tokio::test]
async fn only_the_active_activator_of_a_pair_delivers() {
    let stage = Stage::new().await;
    stage.create_tables(&[Table::Leases]).await;
    let endpoints = [(); 2].map(|()| Endpoint::start(|_| Answer::status(200)));
    let start = |at: usize, state: &str| {
        let text = stage.text(&endpoints[at].url(), "[pair]\nlease = \"//notify\"\ntakeover = \"24s\"");
        Daemon::start(parse(&text.replace("/state\"", &format!("/{state}\""))))
    };
    let active = start(0, "first");
    stage.send(&["one"]).await;
    endpoints[0].requests(1).await;
    let standby = start(1, "second");
    until(&stage.path("second"), APP, |_| Some(())).await;
    let role = status(&stage.path("second")).await.unwrap().pair.map(|pair| pair.role);
    assert_ne!(role, Some(PairRole::Active));
    for count in 2..6 {
        stage.send(&["more"]).await;
        endpoints[0].requests(count).await;
    }
    active.stop().await;
    stage.send(&["two"]).await;
    endpoints[1].requests(1).await;
    assert_eq!(endpoints[1].texts(), ["two"]);
    standby.stop().await;
}

#[tokio::test]
async fn the_queue_is_read_on_every_server_that_has_it_unless_strict_server_excludes_it() {
    let (near, far, endpoint) =
        (Stage::new().await, Stage::new().await, Endpoint::start(|_| Answer::status(200)));
    near.send(&["near"]).await;
    far.send(&["far"]).await;
    let strict =
        near.text(&endpoint.url(), "strict_server = true").replace("on = {", "on = { server = \"other\",");
    let daemon = Daemon::start(parse(&strict));
    assert!(warning(&near.state(), APP, "cannot-receive").await.text.contains("strict_server"));
    daemon.stop().await;
    assert!(endpoint.seen().is_empty());

    let second = format!("[[notification]]\nname = \"//notify\"\nconnection = {:?}", far.connection());
    let daemon = near.daemon(&endpoint.url(), &second);
    endpoint.requests(2).await;
    let mut texts = endpoint.texts();
    texts.sort();
    assert_eq!(texts, ["far", "near"]);
    daemon.stop().await;
}

#[tokio::test]
async fn of_several_logins_on_a_server_one_that_may_receive_delivers() {
    for database in ["Sales", "master"] {
        let stage = Stage::new().await;
        let endpoint = Endpoint::start(|_| Answer::status(200));
        let restricted = login(&stage.site).await;
        let owner = stage.site.embedded.emulator.connection_string(database);
        let second = format!("[[notification]]\nname = \"//second\"\nconnection = {owner:?}");
        let text = config_text(&stage.state(), &restricted, &application(&endpoint.url(), &second));
        stage.send(&["one"]).await;
        let daemon = Daemon::start(parse(&text));
        endpoint.requests(1).await;
        daemon.stop().await;
    }
}
