//! Helpers for the connection tests: waiting receivers, a query with a known result, and the server's session count.

use std::time::Duration;

use ssbroker::client::{Broker, BrokerOptions, Receiver, SqlValue};
use ssbroker_emulator::Emulator;

use super::objects::Objects;

/// A broker without encryption, so that what a test measures is not the handshake.
pub(super) async fn broker(
    emulator: &Emulator,
    change: impl FnOnce(BrokerOptions) -> BrokerOptions,
) -> Broker {
    Broker::with_options(change(plain(&emulator.connection_string("msdb")))).await.unwrap()
}

/// The options of a connection string, without encryption.
pub(super) fn plain(connection_string: &str) -> BrokerOptions {
    connection_string.replace("Encrypt=false", "Encrypt=danger_plaintext").parse().unwrap()
}

/// Selects `number` on the server and returns it, so that a response meant for another request is detected.
pub(super) async fn number(broker: &Broker, number: i32) -> i32 {
    let results = broker.execute("SELECT @P1 AS number", &[SqlValue::I32(number)]).await.unwrap();
    results.first_row().unwrap().get("number").unwrap()
}

const SESSIONS: &str = "SELECT COUNT(*) AS n FROM sys.dm_exec_sessions WHERE is_user_process = 1";

/// The number of sessions on the server, including the one that runs this query.
pub(super) async fn sessions(broker: &Broker) -> i32 {
    broker.execute(SESSIONS, &[]).await.unwrap().first_row().unwrap().get("n").unwrap()
}

/// Waits until the server has at most `most` sessions.
pub(super) async fn until_sessions(broker: &Broker, most: i32) {
    let ended = crate::support::until_number(broker, SESSIONS, |sessions| sessions <= most);
    tokio::time::timeout(Duration::from_secs(5), ended).await.expect("a session stays on the server");
}

/// Receivers of the target queue that wait at the server.
pub(super) async fn waiting_receivers(objects: &Objects, count: usize) -> Vec<Receiver> {
    let mut receivers = Vec::new();
    for _ in 0..count {
        let mut receiver = objects.broker.receive(objects.queue()).open().await.unwrap();
        assert!(receiver.next_within(Duration::from_millis(5)).await.unwrap().is_none());
        receivers.push(receiver);
    }
    receivers
}
