//! A dialog secured with certificates, set up as in the team's blog. It works, and the diagnosis names any piece that
//! is removed.

use ssbroker::client::Broker;

use super::shop::found;
use crate::support::{Embedded, run_script};

/// Two databases whose services know each other by certificates.
const SET_UP: &str = include_str!("../../emulator/testscripts/fixtures/secured.sql");

const SEND: &str = "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE S TO SERVICE 'T'; SEND ON CONVERSATION @h ('x');";

/// Each case has SQL that removes a piece in the sender's database, SQL that restores it, the expected findings, and
/// text that names the piece.
const PIECES: &[(&str, &str, &[&str], &str)] = &[
    (
        "ALTER CERTIFICATE own WITH ACTIVE FOR BEGIN_DIALOG = OFF",
        "ALTER CERTIFICATE own WITH ACTIVE FOR BEGIN_DIALOG = ON",
        &["certificate-inactive", "held-certificate-inactive"],
        "(sender)",
    ),
    (
        "DROP REMOTE SERVICE BINDING b",
        "CREATE REMOTE SERVICE BINDING b TO SERVICE 'T' WITH USER = taker",
        &["held-no-binding"],
        "CREATE REMOTE SERVICE BINDING",
    ),
    (
        "ALTER MASTER KEY DROP ENCRYPTION BY SERVICE MASTER KEY",
        "OPEN MASTER KEY DECRYPTION BY PASSWORD = 'Password#1'; ALTER MASTER KEY ADD ENCRYPTION BY SERVICE MASTER KEY",
        &["binding-without-master-key", "held-no-key"],
        "master key",
    ),
    ("DROP CERTIFICATE far", "SELECT 1 AS one", &["binding-without-certificate"], "taker has no certificate"),
    (
        "DROP CERTIFICATE own",
        "SELECT 1 AS one",
        &["held-no-certificate", "owner-without-certificate"],
        "sender",
    ),
];

#[tokio::test(start_paused = true)]
async fn the_missing_piece_of_a_secured_dialog_is_named() {
    let embedded = Embedded::start().await;
    let connect =
        async |name: &str| Broker::connect(&embedded.emulator.connection_string(name)).await.unwrap();
    run_script(&connect("master").await, SET_UP).await;
    let sends = connect("sends").await;
    sends.batch("CREATE REMOTE SERVICE BINDING b TO SERVICE 'T' WITH USER = taker").await.unwrap();
    sends.batch(SEND).await.unwrap();
    assert_eq!(found(&sends.snapshot(None).await.unwrap()).findings, []);
    for (take_away, bring_back, expected, words) in PIECES {
        sends.batch(take_away).await.unwrap();
        sends.batch(SEND).await.unwrap();
        let findings = found(&sends.snapshot(None).await.unwrap()).findings;
        let ids: Vec<&str> = findings.iter().map(|finding| finding.id).collect();
        assert!(expected.iter().all(|id| ids.contains(id)), "{take_away}: {findings:#?}");
        let text = format!("{findings:?}");
        assert!(text.contains(words), "{take_away}: {text}");
        sends.batch(bring_back).await.unwrap();
    }
}
