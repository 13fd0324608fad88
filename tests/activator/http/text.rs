//! Text means the same to the endpoint as to the sender, and the reverse for a reply.

use ssbroker::client::{Body, Envelope};

use super::stage::{Stage, stop};
use crate::activator::endpoint::{Answer, Endpoint};

fn xml(encoding: &str) -> String {
    format!("<?xml version='1.0' encoding='{encoding}'?><city>Köln</city>")
}

fn latin1(text: &str) -> Vec<u8> {
    text.chars().map(|character| u8::try_from(character).unwrap()).collect()
}

#[tokio::test]
async fn a_request_declares_the_encoding_that_it_has_and_keeps_the_other_parameters() {
    let (stage, endpoint) = (Stage::new().await, Endpoint::start(|_| Answer::status(204)));
    let typed = |body, name| Body::from(Envelope::new(body).content_type(name).unwrap());
    let (guessed, utf8) = ("application/xml; charset=utf-8", xml("utf-8"));
    let cases = [
        (Body::utf16(xml("UTF-16")), guessed, &*utf8),
        (Body::bytes(latin1(&xml("windows-1252"))), guessed, &utf8),
        (
            typed(Body::utf16(xml("utf-16")), r#"application/soap+xml; Charset="utf-16"; action="a;b""#),
            r#"application/soap+xml; action="a;b"; charset=utf-8"#,
            &utf8,
        ),
        (
            typed(Body::bytes(*b"\xa3\xf3d\xbc"), "text/csv; charset=iso-8859-2; header=absent"),
            "text/csv; header=absent; charset=utf-8",
            "Łódź",
        ),
        (typed(Body::utf16("{}"), "application/json; version=2"), "application/json; version=2", "{}"),
    ];
    let (daemon, dialog) = (stage.daemon(&endpoint.url(), ""), stage.send(&[]).await);
    for (body, ..) in &cases {
        dialog.send("DEFAULT", body.clone()).await.unwrap();
    }
    for (seen, (_, content_type, text)) in endpoint.requests(cases.len()).await.iter().zip(cases) {
        assert_eq!([seen.header("content-type"), seen.text()], [content_type, text]);
    }
    daemon.stop().await;
}

#[tokio::test]
async fn a_reply_is_read_in_the_charset_of_its_response() {
    let cases = [
        ("text/plain; charset=ISO-8859-1", latin1("Köln"), Body::utf16("Köln")),
        ("text/plain;charset=\"windows-1251\"", b"\xe4\xe0".to_vec(), Body::utf16("да")),
        ("application/json; charset=utf-16", b"\xfe\xff\0[\0]".to_vec(), Body::utf16("[]")),
        ("application/xml", latin1(&xml("ISO-8859-1")), Body::utf16(xml("utf-16"))),
        ("text/xml; charset=utf-8", xml("utf-8").into_bytes(), Body::utf16(xml("utf-16"))),
        ("application/yaml; charset=utf-8", "city: Köln".into(), Body::utf16("city: Köln")),
        ("application/yaml", "city: Köln".into(), Body::utf8("city: Köln")),
        ("text/plain; charset=unheard-of", b"abc".to_vec(), Body::utf8("abc")),
        ("text/plain; charset=utf-8", latin1("Köln"), Body::bytes(latin1("Köln"))),
    ];
    let (stage, responses) = (Stage::new().await, cases.clone());
    let endpoint = Endpoint::start(move |seen| {
        let (content_type, body, _) = &responses[seen.header("ssbroker-sequence").parse::<usize>().unwrap()];
        Answer::status(200).header("content-type", content_type).body(body.clone())
    });
    let daemon = stage.daemon(&endpoint.url(), "http.reply = \"DEFAULT\"");
    stage.send(&["which city?"; 9]).await;
    stage.until_rows("dbo.Replies", 9).await;
    let replies = stage.site.run("SELECT message_body FROM dbo.Replies ORDER BY queuing_order").await;
    for (row, (content_type, _, expected)) in replies.into_rows().iter().zip(cases) {
        assert_eq!(row.get::<Vec<u8>>(0).unwrap(), expected.into_bytes(), "{content_type}");
    }
    daemon.stop().await;
}

#[tokio::test]
async fn a_request_has_an_encoded_url_the_key_and_the_headers_of_the_envelope() {
    let (stage, endpoint) = (Stage::new().await, Endpoint::start(|_| Answer::status(204)));
    let daemon = stage.daemon(&format!("{}/да%20?к=ö", endpoint.url()), "http.format = \"cloudevents\"");
    let headers = [("key", "kunde ä"), ("Tenant", "7"), ("tag", "a"), ("tag", "b"), ("authorization", "no")];
    let envelope =
        headers.iter().fold(Envelope::new("order"), |it, (name, value)| it.header(*name, *value).unwrap());
    stage.send(&[]).await.send("DEFAULT", envelope).await.unwrap();
    let seen = endpoint.requests(1).await.remove(0);
    assert_eq!(seen.target, "POST /hook/%D0%B4%D0%B0%20?%D0%BA=%C3%B6");
    assert_eq!(["ssbroker-key", "ce-partitionkey"].map(|name| seen.header(name)), ["kunde%20%C3%A4"; 2]);
    assert_eq!(seen.header("ssbroker-header-tenant"), "7");
    assert_eq!(Vec::from_iter(seen.headers.get_all("ssbroker-header-tag")), ["a", "b"]);
    assert!(
        seen.header("ssbroker-header-authorization") == "no" && !seen.headers.contains_key("authorization")
    );
    daemon.stop().await;
}

#[tokio::test]
async fn an_unreadable_body_is_posted_unchanged_with_one_warning() {
    let (stage, endpoint) = (Stage::new().await, Endpoint::start(|_| Answer::status(204)));
    let dialog = stage.send(&[]).await;
    for _ in 0..3 {
        dialog.send("DEFAULT", latin1("Müller")).await.unwrap();
    }
    let activator = stage.process(&endpoint.url(), "");
    for seen in endpoint.requests(3).await {
        assert_eq!(seen.header("content-type"), "application/octet-stream");
        assert_eq!(seen.header("ssbroker-binary"), "true");
        assert_eq!(seen.body, latin1("Müller"));
    }
    stop(activator).await;
    let log = std::fs::read_to_string(stage.path("log")).unwrap();
    assert_eq!(log.matches("set `encoding`").count(), 1, "{log}");
}
