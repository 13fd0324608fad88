//! SQL Server behavior that the emulator imitates and the client must handle: certificates, a database that has not
//! recovered yet, reads that block on locks, and row versions.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ssbroker::client::{
    Broker, BrokerOptions, Encryption, ErrorKind, QueueLocation, QueueName, Result, TokenProvider, test_hooks,
};
use ssbroker_emulator::{Fault, Trigger};

use crate::client::fixtures::fake_server::{Ending, FakeServer, Script};
use crate::client::fixtures::objects::Objects;
use crate::client::fixtures::stage::Stage;
use crate::support::Embedded;

/// The time limit for a status query. A query that waits for a lock would block until the transaction ends.
const AT_ONCE: Duration = Duration::from_millis(1_500);

struct Tokens(Arc<AtomicU32>);

impl TokenProvider for Tokens {
    async fn token(&self) -> Result<String> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Ok("eyJ0eXAi".to_owned())
    }
}

fn options(embedded: &Embedded, rest: &str) -> BrokerOptions {
    let port = embedded.emulator.address().port();
    format!("Server=127.0.0.1,{port};Authentication=AccessToken;{rest}").parse().unwrap()
}

/// A token is a bearer secret, so the certificate is always validated, whatever the options say.
#[tokio::test]
async fn an_access_token_goes_to_a_server_with_a_checked_certificate_only() {
    let embedded = Embedded::start().await;
    let asked = Arc::new(AtomicU32::new(0));
    for rest in ["", "Encrypt=optional", "Encrypt=false;TrustServerCertificate=true"] {
        let options = options(&embedded, rest).with_token_provider(Tokens(asked.clone()));
        let error = Broker::with_options(options).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Tls, "{rest}: {error}");
        assert!(error.to_string().contains("'ServerCertificate'"), "{error}");
    }
    // Once the certificate is trusted, the login fails instead, because this server does not know the token.
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("server.pem");
    std::fs::write(&file, embedded.emulator.certificate_pem()).unwrap();
    let options = options(&embedded, "Encrypt=optional").trusting_certificate_file(&file);
    let error = Broker::with_options(options.with_token_provider(Tokens(asked))).await.unwrap_err();
    assert_ne!(error.kind(), ErrorKind::Tls, "{error}");
}

/// A self-signed leaf certificate is accepted as is. If its name does not match, the error says which
/// name must match.
#[tokio::test]
async fn a_self_signed_certificate_is_accepted_by_its_file_and_a_wrong_name_is_told() {
    let embedded = Embedded::start().await;
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("server.pem");
    std::fs::write(&file, embedded.emulator.certificate_pem()).unwrap();
    let (port, password) = (embedded.emulator.address().port(), embedded.emulator.password());
    let string = format!(
        "Server=127.0.0.1,{port};User ID=sa;Password={password};Encrypt=true;ServerCertificate={}",
        file.display()
    );
    Broker::connect(&string).await.unwrap();
    let error = Broker::connect(&format!("{string};HostNameInCertificate=db1.example")).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Tls);
    let text = error.to_string();
    assert!(text.contains("subjectAltName") && text.contains("HostNameInCertificate"), "{text}");
    assert!(!text.contains("Config::"), "{text}");
}

/// Programs written for earlier versions connect this way: the emulator's own connection string has `Encrypt=false`.
#[tokio::test]
async fn a_password_with_encrypt_false_connects_without_a_look_at_the_certificate() {
    let embedded = Embedded::start().await;
    let string = embedded.emulator.connection_string("msdb");
    assert!(string.contains("Encrypt=false"));
    let options: BrokerOptions = string.parse().unwrap();
    Broker::with_options(options.with_encryption(Encryption::LoginOnly)).await.unwrap();
}

/// Assumed: after a start or a failover, error 4060 can also mean that the database has not recovered yet.
#[tokio::test]
async fn a_pool_waits_for_a_database_that_is_not_recovered_yet() {
    let embedded = Embedded::start().await;
    let broker = Broker::connect(&embedded.emulator.connection_string("msdb")).await.unwrap();
    let faults = embedded.emulator.faults();
    let settings = Trigger::statement().containing("XACT_ABORT");
    let recovering = faults.plan(settings.times(2), Fault::error(4060));
    faults.fail_over();
    // The old connection is lost, so the next call that uses it fails.
    while broker.execute("SELECT 1 AS one", &[]).await.is_err_and(|error| error.is_connection_lost()) {}
    assert_eq!(recovering.struck(), 2);
    broker.execute("SELECT 1 AS one", &[]).await.unwrap();
}

/// M061: another session has begun a dialog, sent a message and received one, and its transaction is
/// still open.
#[tokio::test]
async fn m061_looks_do_not_wait_for_open_transactions() {
    let stage = Stage::start().await;
    let objects = &stage.objects;
    let builder = objects.broker.dialog(&*objects.initiator, &*objects.target).contract(&*objects.contract);
    let dialog = builder.begin().await.unwrap();
    dialog.send_many(&objects.messages(1)).await.unwrap();
    let queue = QueueName::new(&objects.target_queue).unwrap();
    let mut receiver = objects.broker.receive(queue.clone()).open().await.unwrap();
    let mut batch = receiver.next().await.unwrap();
    batch.execute(&sending(objects), &[]).await.unwrap();

    let looks = async {
        let broker = &objects.broker;
        let status = broker.delivery_status(dialog.handle()).await.unwrap();
        assert!(status.state.is_some(), "{status:?}");
        let location = QueueLocation::from(queue);
        assert!(!broker.has_ready_messages(&location).await.unwrap());
        assert_eq!(test_hooks::ready_queues(broker, std::slice::from_ref(&location)).await.unwrap(), [false]);
        assert!(broker.inspect_queue(&location).await.unwrap().is_some());
        broker.instance().await.unwrap();
    };
    tokio::time::timeout(AT_ONCE, looks).await.expect("a look waits for an open transaction");
    batch.commit().await.unwrap();
}

/// A dialog begun and a message sent in the caller's transaction.
fn sending(objects: &Objects) -> String {
    format!(
        "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [{}] TO SERVICE N'{}' ON CONTRACT [{}] WITH ENCRYPTION = \
         OFF; SEND ON CONVERSATION @h MESSAGE TYPE [{}] (0x01);",
        objects.initiator, objects.target, objects.contract, objects.request
    )
}

/// A status query restores the session's lock timeout.
#[tokio::test]
async fn a_look_leaves_the_lock_time_out_of_the_session_alone() {
    let embedded = Embedded::start().await;
    let string = embedded.emulator.connection_string("msdb") + ";Max Pool Size=1";
    let broker = Broker::connect(&string).await.unwrap();
    broker.queues(None).await.unwrap();
    let results = broker.execute("SELECT @@LOCK_TIMEOUT AS patience", &[]).await.unwrap();
    assert_eq!(results.first_row().unwrap().get::<i32>("patience").unwrap(), -1);
}

#[tokio::test(start_paused = true)]
async fn inspecting_queues_scans_the_endpoints_once_for_each_notification_service() {
    let server = Embedded::start().await;
    let broker = server.create_database("Shop").await;
    broker
        .batch(
            "CREATE QUEUE dbo.Events; CREATE QUEUE dbo.A; CREATE QUEUE dbo.B;
             CREATE SERVICE events ON QUEUE dbo.Events ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
             CREATE EVENT NOTIFICATION a ON QUEUE dbo.A FOR QUEUE_ACTIVATION TO SERVICE 'events', 'current database';
             CREATE EVENT NOTIFICATION b ON QUEUE dbo.B FOR QUEUE_ACTIVATION TO SERVICE 'events', 'current database';",
        )
        .await
        .unwrap();
    let count = |text| crate::support::count_statements(&server.emulator.faults(), text);
    // Only the first matching fault counts a statement.
    let (seeks, scans) = (count("conversation_handle = @known"), count("far_service = @service"));
    for queue in ["dbo.A", "dbo.B", "dbo.A"] {
        let state = broker.inspect_queue(&QueueName::new(queue).unwrap()).await.unwrap().unwrap();
        assert!(state.notifications.known().unwrap()[0].has_conversation);
    }
    assert_eq!((seeks.struck(), scans.struck()), (3, 1));
}

/// Windows closes the connection without an alert if it has no cipher in common with the client.
#[tokio::test]
async fn a_connection_that_closes_before_the_login_names_the_likely_causes() {
    const REQUIRES_TLS: &[u8] =
        b"\x04\x01\0\x1a\0\0\x01\0\0\0\x0b\0\x06\x01\0\x11\0\x01\xff\x0d\0\0\0\0\0\x01";
    let server = FakeServer::start().await;
    // Strict encryption always checks the certificate, and the machine may have no certificate authorities.
    let certificate = tempfile::Builder::new().suffix(".pem").tempfile().unwrap();
    std::fs::write(&certificate, crate::support::some_certificate()).unwrap();
    let strict = format!("strict;ServerCertificate={}", certificate.path().display());

    for (parts, encrypt, cause) in [
        (vec![REQUIRES_TLS.to_vec(), Vec::new()], "true", "cipher"),
        (Vec::new(), &strict, "older than SQL Server 2022"),
        (vec![Vec::new()], "true", "needs 'Encrypt=strict'"),
    ] {
        server.follow([Script { parts, ends: Ending::Closes }]).await;
        let connection = format!(
            "Server=127.0.0.1,{};User ID=sa;Password=x;TrustServerCertificate=true;Encrypt={encrypt}",
            server.port()
        );
        let error = Broker::connect(&connection).await.unwrap_err();
        assert!(error.kind() == ErrorKind::Connect && error.to_string().contains(cause), "{cause}: {error}");
    }
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_script_for_real_servers_runs_the_clients_tests() {
    let said = crate::support::rerun::as_on_a_real_server(&["client::receiving::batches"]).await;
    assert!(said.contains("test client::receiving::"), "{said}");
}
