//! On the caller's own connection, a rejected message is hard to overlook.

use std::sync::{Arc, Mutex};

use ssbroker::OutgoingMessage;
use ssbroker::client::{Destination, PoolOptions};
use ssbroker::tiberius::{Client, Config};
use tokio_util::compat::TokioAsyncWriteCompatExt;

use super::{queued, shop};

#[derive(Clone, Default)]
struct Log(Arc<Mutex<Vec<u8>>>);

impl std::io::Write for Log {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

#[tokio::test(start_paused = true)]
async fn a_rejection_is_an_error_of_send_checked_and_is_logged_if_nobody_looked() {
    let (shop, log) = (shop().await, Log::default());
    let writer = log.clone();
    // With a single subscriber, a thread of another test could disable the event for all.
    let _second = tracing::Dispatch::new(tracing_subscriber::registry());
    let _log = tracing::subscriber::set_default(
        tracing_subscriber::fmt().with_writer(move || writer.clone()).finish(),
    );
    let reports = || String::from_utf8_lossy(&log.0.lock().unwrap()).matches("went on without it").count();

    let mut config = Config::from_ado_string(&shop.connection_string()).unwrap();
    config.trust_cert();
    let socket = shop.emulator().connect();
    let mut client = Client::connect(config, socket.compat_write()).await.unwrap();
    client.simple_query("BEGIN TRANSACTION").await.unwrap().into_results().await.unwrap();
    let pool = shop.dialog_pool(PoolOptions::default()).unwrap();
    let to = Destination::new("web", "orders").unwrap().contract("plain").unwrap().key("k");
    let [good, bad] = ["order", "oder"].map(|name| [OutgoingMessage::new(name.parse().unwrap(), "x")]);

    let error = pool.outbox(&to).await.unwrap().send_checked(&mut client, &bad).await.unwrap_err();
    assert_eq!(error.server_number(), Some(208));
    let mut seen = pool.outbox(&to).await.unwrap().send_checked(&mut client, &good).await.unwrap();
    seen.send(&mut client, &bad).await.unwrap();
    assert!(!seen.outcomes()[0].is_sent());
    seen.committed();
    assert_eq!(reports(), 0);
    let mut unseen = pool.outbox(&to).await.unwrap().send_checked(&mut client, &good).await.unwrap();
    unseen.send(&mut client, &bad).await.unwrap();
    unseen.committed();
    assert_eq!(reports(), 1);

    let joined = pool.outbox(&to).await.unwrap().send_checked(&mut client, &good).await.unwrap();
    client.simple_query("COMMIT").await.unwrap().into_results().await.unwrap();
    joined.committed();
    assert_eq!(queued(&shop, "Incoming").await, ["x"; 3]);
}
