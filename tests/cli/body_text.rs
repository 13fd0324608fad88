//! The text that was sent is the text that the commands print, and their lines give the same bytes again.

use serde_json::{Value, json};
use ssbroker::Delivery;
use ssbroker::client::{Body, Charset, Envelope, HandlerError, PoisonAction, PoisonPolicy, TextEncoding};

use super::at_server::AtServer;
use super::messages::SHOP;
use super::stored::start_with_tables;
use crate::support::Ended;

const TO_ORDERS: [&str; 4] = ["//shop/web", "//shop/orders", "--contract=//shop/order", "--type=//shop/new"];
const WORDS: &str = include_str!("words.txt");

fn lines(ended: &Ended) -> Vec<Value> {
    assert_eq!(ended.code, Some(0), "{ended:?}");
    ended.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn bodies(ended: &Ended) -> Vec<Value> {
    lines(ended).iter().map(|line| line["body"].clone()).collect()
}

fn text(text: &str, encoding: &str) -> Value {
    json!({"text": text, "encoding": encoding})
}

async fn send_lines(server: &AtServer, input: &str, options: &[&str]) {
    let sent = server
        .run_with(
            &[&["send", "--lines", "--share-dialog"], &TO_ORDERS[..], options].concat(),
            input.as_bytes(),
        )
        .await;
    assert_eq!(sent.code, Some(0), "{sent:?}");
}

async fn send_bodies(server: &AtServer, bodies: &[Body]) {
    let dialog = server.owner.dialog("//shop/web", "//shop/orders").contract("//shop/order");
    let dialog = dialog.begin().await.unwrap();
    for body in bodies {
        dialog.send("//shop/new", body.clone()).await.unwrap();
    }
}

async fn receive(server: &AtServer, count: usize, options: &[&str]) -> Ended {
    server.run(&[&["receive", "dbo.OrderQueue", &format!("--max={count}")], options].concat()).await
}

#[tokio::test]
async fn words_in_many_scripts_come_back_with_and_without_the_option() {
    let server = AtServer::start(SHOP).await;
    let languages = WORDS.lines().filter(|line| !line.starts_with('#'));
    let words: Vec<&str> = languages.flat_map(|line| line.split(' ').skip(1)).collect();
    let as_lines =
        |words: &[&str]| String::from_iter(words.iter().map(|word| format!("{}\n", json!({"body": word}))));

    send_lines(&server, &as_lines(&words), &[]).await;
    let received = bodies(&receive(&server, words.len(), &[]).await);
    assert_eq!(Vec::from_iter(received.iter().map(|body| body["text"].as_str().unwrap())), words);

    for name in ["utf-16", "utf-8", "windows-1252", "windows-1250", "Shift_JIS"] {
        let charset: Charset = name.parse().unwrap();
        let words: Vec<_> =
            words.iter().copied().filter(|word| Body::text_in(word, charset).is_ok()).collect();
        let option = format!("--encoding={name}");
        send_lines(&server, &as_lines(&words), &[&option]).await;
        let expected: Vec<_> = words.iter().map(|word| text(word, name)).collect();
        assert_eq!(bodies(&receive(&server, words.len(), &[&option]).await), expected);
    }
}

#[tokio::test]
async fn what_tsql_sends_is_its_text_or_base64() {
    let server = AtServer::start(SHOP).await;
    let values = ["'{\"city\": \"Köln\"}'", "'Müller'", "N'دمشق'", "@xml", "@number", "N'歯'"];
    let sends = values.map(|value| format!("SEND ON CONVERSATION @h MESSAGE TYPE [//shop/new] ({value});"));
    let script = format!(
        "DECLARE @h uniqueidentifier, @xml xml = N'<a>я</a>', @number int = 42;
         BEGIN DIALOG @h FROM SERVICE [//shop/web] TO SERVICE '//shop/orders' ON CONTRACT [//shop/order]
             WITH ENCRYPTION = OFF; {}",
        sends.concat()
    );
    server.batch(&script).await;
    let peek =
        async |options: &[&str]| bodies(&server.run(&[&["peek", "dbo.OrderQueue"], options].concat()).await);
    assert_eq!(
        peek(&[]).await[..5],
        [
            json!({"base64": "eyJjaXR5IjogIkv2bG4ifQ=="}),
            json!({"base64": "TfxsbGVy"}),
            text("دمشق", "utf-16"),
            json!({"text": "<a>я</a>", "encoding": "utf-16", "bom": true}),
            json!({"base64": "AAAAKg=="}),
        ]
    );
    assert_eq!(peek(&["--encoding=utf-16"]).await[5], text("歯", "utf-16"));
    assert_eq!(peek(&["--encoding=1252"]).await[1], text("Müller", "windows-1252"));
    assert_eq!(peek(&["--encoding=utf-8"]).await[1], json!({"base64": "TfxsbGVy"}));
    assert_eq!(peek(&["--encoding=bytes"]).await[5], json!({"base64": "b2s="}));
    let unknown = server.run(&["tail", "dbo.OrderQueue", "--encoding=ebcdic"]).await;
    assert!(unknown.code == Some(2) && unknown.err.contains("windows-1252"), "{unknown:?}");
}

#[tokio::test]
async fn tsql_reads_a_document_whatever_it_declared_and_however_it_was_sent() {
    let server = AtServer::start(SHOP).await;
    let mut sent = 0;

    for attribute in [" encoding='utf-8'", " encoding='windows-1252'", " encoding='UTF-16'", ""] {
        let document = format!("<?xml version='1.0'{attribute}?><name>Zoë</name>");
        let line = format!("{}\n", json!({"body": document}));
        for options in [&[][..], &["--encoding=utf-8"], &["--encoding=1252"]] {
            let ended = server.run(&[&["send"], &TO_ORDERS[..], options, &[&document]].concat()).await;
            assert_eq!(ended.code, Some(0), "{ended:?}");
            send_lines(&server, &line, options).await;
            sent += 2;
        }
        send_bodies(&server, &[Body::from(&document), Body::utf16(&document)]).await;
        sent += 2;
    }

    let query = "SELECT CAST(message_body AS xml).value('/name[1]', 'nvarchar(50)') FROM dbo.OrderQueue
        WHERE message_type_name = N'//shop/new'";
    let names: Vec<String> = server.batch(query).await.deserialize().unwrap();
    assert_eq!(names, vec!["Zoë"; sent]);
}

#[tokio::test]
async fn what_receive_prints_is_sent_again_byte_for_byte() {
    let server = AtServer::start(SHOP).await;
    let envelope =
        Envelope::new(Body::utf16("Привет")).header("to", "a").unwrap().header("to", [0xff]).unwrap();
    let sent = [
        envelope.into(),
        Envelope::new(Body::empty()).into(),
        Body::text("<a/>", TextEncoding::MarkedUtf16),
        Body::text("ä", TextEncoding::MarkedUtf8),
        Body::bytes(*b"\xfe\xff\0a"),
        Body::bytes(*b"K\xf6ln"),
        Body::bytes([0, 1, 0xff]),
        Body::empty(),
    ];
    send_bodies(&server, &sent).await;
    for options in [&[][..], &["--encoding=windows-1252"], &["--encoding=bytes"]] {
        let received = receive(&server, sent.len(), options).await;
        if options.is_empty() {
            let first = &lines(&received)[0];
            assert_eq!(first["body"], text("Привет", "utf-16"));
            assert_eq!(first["headers"]["to"], json!(["a", {"base64": "/w=="}]));
        }
        send_lines(&server, &received.out, &[]).await;
        let queue: ssbroker::client::QueueName = "dbo.OrderQueue".parse().unwrap();
        let queued = server.owner.peek(queue, None, 100).await.unwrap();
        assert_eq!(queued.into_iter().map(|message| message.body).collect::<Vec<_>>(), sent, "{options:?}");
    }
}

#[tokio::test]
async fn request_reads_its_reply_in_the_named_encoding_and_still_reads_nvarchar() {
    let server = AtServer::start(SHOP).await;
    for (encoding, reply, question, expected) in [
        ("utf-8", "N'да'", &b"\xc3\xb6"[..], text("да", "utf-16")),
        ("utf-16", "N'歯'", b"\xf6\0", text("歯", "utf-16")),
        ("windows-1252", "'Ã¤'", b"\xf6", text("Ã¤", "windows-1252")),
        ("bytes", "'ok'", b"\xf6\0", json!({"base64": "b2s="})),
    ] {
        let answer = format!(
            "DECLARE @h uniqueidentifier, @body varbinary(max), @type sysname = N'';
             WHILE @type <> N'//shop/new'
                 WAITFOR (RECEIVE TOP (1) @h = conversation_handle, @body = message_body,
                     @type = message_type_name FROM dbo.OrderQueue);
             SEND ON CONVERSATION @h MESSAGE TYPE [//shop/done] ({reply}); SELECT @body AS question;"
        );
        let request = [&["request"], &TO_ORDERS[..], &["ö", "--encoding", encoding]].concat();
        let (ended, seen) = tokio::join!(server.run(&request), server.batch(&answer));
        assert_eq!(bodies(&ended), [expected]);
        assert_eq!(seen.first_row().unwrap().get::<Vec<u8>>("question").unwrap(), question);
    }
}

#[tokio::test]
async fn a_worker_and_dlq_show_both_unpack_an_envelope() {
    let server = start_with_tables().await;
    let envelope = Envelope::new(Body::json_utf16("Самара").unwrap()).header("tenant", "7").unwrap();
    send_bodies(&server, &[envelope.into()]).await;
    let reject =
        |delivery: Delivery| async move { Err::<(), _>(HandlerError::refuse(delivery.json::<String>()?)) };
    let worker =
        server.owner.worker("dbo.OrderQueue", reject).poison(PoisonPolicy::new(1, PoisonAction::Park));
    let is_dead = async {
        while server.owner.dead_letters().list(None, 0, 1).await.unwrap().is_empty() {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
    };
    worker.run_until(Box::pin(is_dead)).await.unwrap();
    let shown = lines(&server.run(&["dlq", "show", "1"]).await).remove(0);
    assert!(shown["reason"].as_str().unwrap().contains("Самара"), "{shown}");
    assert_eq!((&shown["body"], &shown["headers"]["tenant"]), (&text("\"Самара\"", "utf-16"), &json!("7")));
    let as_bytes = lines(&server.run(&["dlq", "show", "1", "--encoding=bytes"]).await).remove(0);
    assert!(as_bytes["body"]["base64"].as_str().unwrap().starts_with("iVNTQk"), "{as_bytes}");
}
