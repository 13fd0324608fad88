//! A feed-mode handler gets the text that was sent, and may print what programs usually print.

use serde_json::{Value, json};
use ssbroker::client::{Body, Envelope};

use super::stage::{QUICK, Stage, lines};
use crate::support::{Log, require};

/// Logs each line with the contents of its file, and replies "ö" with a byte order mark, CRLF and blank lines.
const UNTIDY: &str = r#"
import json, sys
sys.stdin.buffer.readline()
sys.stdout.buffer.write(b"\xef\xbb\xbf")
for line in sys.stdin.buffer:
    m = json.loads(line)
    if "file" in m["body"]: m["body"]["file"] = open(m["body"]["file"]).read()
    with open(sys.argv[2], "a") as log: print(json.dumps(m), file=log)
    answer = {"id": m["id"], "reply": {"type": sys.argv[1], "body": {"text": "\xf6"}}, "done": True}
    sys.stdout.buffer.write(json.dumps(answer).encode() + b"\r\n\r\n\n")
    sys.stdout.buffer.flush()
"#;

/// Returns the lines that the handler got for these bodies, and the bytes of its replies.
async fn feed(bodies: &[Body], settings: &str) -> (Vec<Value>, Vec<Vec<u8>>) {
    let stage = Stage::new().await;
    let dialog = stage.dialog().await;
    for body in bodies {
        dialog.send(stage.objects.request.as_str(), body.clone()).await.unwrap();
    }
    let daemon = stage.python(UNTIDY, &format!("{QUICK}\nfeed = {{ attempts = 1, {settings} }}"));
    let count = format!("SELECT COUNT(*) AS n FROM [{}]", stage.objects.initiator_queue);
    stage.until(&count, i32::try_from(bodies.len()).unwrap()).await;
    daemon.stop().await;
    let replies = stage.objects.take(&stage.objects.initiator_queue).await;
    let fed = lines(&stage.file("log")).iter().map(|line| serde_json::from_str(line).unwrap()).collect();
    (fed, replies.into_iter().map(|reply| reply.body.into_bytes()).collect())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn text_is_detected_and_envelopes_are_unpacked() {
    require!("python3");
    let packed = |text: &str| Body::from(Envelope::new(Body::utf8(text)).header("tenant", "7").unwrap());
    let large = "large ".repeat(20);
    let bodies = [Body::utf16("Привет"), Body::bytes(*b"M\xfcller"), packed("{}"), packed(&large)];
    let (fed, replies) = feed(&bodies, "file_above = \"100B\"").await;
    assert_eq!(fed[0]["body"], json!({"text": "Привет", "encoding": "utf-16"}));
    assert_eq!(fed[1]["body"], json!({"base64": "TfxsbGVy"}));
    assert_eq!(fed[2]["body"], json!({"text": "{}", "encoding": "utf-8"}));
    assert_eq!(fed[3]["body"], json!({"file": large, "encoding": "utf-8"}));
    let tenants: Vec<_> = fed.iter().map(|line| line["headers"]["tenant"].as_str()).collect();
    assert_eq!(tenants, [None, None, Some("7"), Some("7")]);
    assert_eq!(replies, [&b"\xf6\0"[..], b"\xf6\0", b"\xc3\xb6", b"\xc3\xb6"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_named_encoding_turns_detection_off() {
    require!("python3");
    let (fed, replies) = feed(&[Body::utf8("ok"), Body::utf8("odd")], "encoding = \"utf-16\"").await;
    assert_eq!(fed[0]["body"], json!({"text": "歯", "encoding": "utf-16"}));
    assert_eq!(fed[1]["body"], json!({"base64": "b2Rk"}));
    assert_eq!(replies, [b"\xf6\0", b"\xf6\0"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_code_page_can_be_named() {
    require!("python3");
    let (fed, replies) = feed(&[Body::bytes(*b"H\xf8ivna")], "encoding = \"cp1250\"").await;
    assert_eq!(fed[0]["body"], json!({"text": "Hřivna", "encoding": "windows-1250"}));
    assert_eq!(replies, [b"\xf6"]);
}

#[tokio::test]
async fn unreadable_bodies_cause_one_warning_unless_bytes_are_asked_for() {
    require!("python3");
    for (settings, warnings) in [("batch = 1", 1), ("encoding = \"bytes\"", 0)] {
        let log = Log::capture();
        feed(&[Body::bytes(*b"M\xfcller"), Body::bytes(*b"H\xf8ivna")], settings).await;
        assert_eq!(log.lines_with("set `encoding`").len(), warnings, "{settings}");
    }
}
