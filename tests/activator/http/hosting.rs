//! An endpoint inside an ordinary web application, with fallback pages, proxies and deployments.

use super::jobs::stage;
use super::stage::{APP, stop};
use crate::activator::endpoint::{Answer, Endpoint};
use crate::activator::site::{until, warning};

fn html(body: &str) -> Answer {
    Answer::status(200).header("content-type", "Text/HTML; charset=utf-8").body(body.to_owned())
}

#[tokio::test]
async fn only_a_listed_status_finishes_a_message() {
    for mode in ["jobs = true", "jobs = false"] {
        let stage = stage().await;
        let endpoint = Endpoint::start(|seen| match seen.header("ssbroker-attempt") {
            "1" => html("<p>Welcome</p>"),
            "2" => Answer::status(202),
            _ => Answer::status(204),
        });
        stage.send(&["mail"]).await;
        let daemon =
            stage.daemon(&endpoint.url(), &format!("{mode}\nhttp.success = [204]\nhttp.retry = '10ms'"));
        until(&stage.state(), APP, |app| app.last_success.clone()).await;
        daemon.stop().await;
        assert_eq!(endpoint.texts(), ["mail"; 3], "{mode}");
    }
}

#[tokio::test]
async fn a_web_page_that_finishes_jobs_raises_one_warning() {
    let stage = stage().await;
    let endpoint = Endpoint::start(|seen| html(seen.text()));
    stage.send(&["<h1>Back soon</h1>", "<!DOCTYPE html>", "ok"]).await;
    let activator = stage.process(&endpoint.url(), "jobs = true");
    until(&stage.state(), APP, |app| app.handled.filter(|count| *count == 3)).await;
    assert!(warning(&stage.state(), APP, "html-response").await.cure.contains("http.success"));
    stop(activator).await;
    let log = std::fs::read_to_string(stage.path("log")).unwrap();
    assert_eq!(log.matches("with an HTML page").count(), 1, "{log}");
}

#[tokio::test]
async fn plain_text_a_chosen_status_and_an_ordered_message_raise_no_warning() {
    let endpoint = Endpoint::start(|seen| html(seen.text()));
    for (body, keys) in
        [("ok", "jobs = true"), ("<html>", "jobs = true\nhttp.success = [200]"), ("<html>", "")]
    {
        let stage = stage().await;
        stage.send(&[body]).await;
        let daemon = stage.daemon(&endpoint.url(), keys);
        until(&stage.state(), APP, |app| app.last_success.clone()).await;
        let warnings = until(&stage.state(), APP, |app| Some(app.warnings.clone())).await;
        assert!(warnings.iter().all(|warning| warning.id != "html-response"), "{keys}");
        daemon.stop().await;
    }
}
