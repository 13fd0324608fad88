//! An external scaler for KEDA: messages in a queue wake a deployment from zero, where handlers run in pods of
//! their own and no activator launches them.
//!
//! `watcher` polls the queues, and `service` answers in the protocol of `externalscaler.proto`. The scaler launches
//! nothing, and is independent of a running activator.

mod backlog;
mod metadata;
pub mod protocol;
mod service;
mod watcher;

use crate::client::{self, BrokerOptions, ServiceName};
use hyper::server::conn::http2;
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use protocol::external_scaler_server::ExternalScalerServer;
use service::Scaler;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use watcher::Watcher;

/// How many requests can wait for the watcher before senders block.
const CAPACITY: usize = 64;
/// Pause after a failure to accept.
const ACCEPT_PAUSE: Duration = Duration::from_millis(200);
/// The interval of HTTP/2 keep-alive pings to a silent client.
const KEEP_ALIVE: Duration = Duration::from_secs(30);

/// Answers KEDA over `listener` until dropped, with one session at the server of `options`.
///
/// `service` is a dedicated Service Broker service for QUEUE_ACTIVATION notifications. Without one, each
/// queue is polled twice a second. The scaler keeps reconnecting to an unreachable server.
pub async fn serve(listener: TcpListener, options: BrokerOptions, service: Option<ServiceName>) {
    serve_with(listener, move || Ok(options.clone()), service).await;
}

/// Like [`serve`], but calls `options` each time it reconnects, for example after a failed login. A rotated
/// password is therefore used within a second.
pub async fn serve_with(
    listener: TcpListener,
    options: impl Fn() -> client::Result<BrokerOptions> + Send + Sync + 'static,
    service: Option<ServiceName>,
) {
    let (questions, asked) = mpsc::channel(CAPACITY);
    let server = ExternalScalerServer::new(Scaler { questions });
    let mut tasks = JoinSet::new();
    tasks.spawn(Watcher::new(Box::new(options), service, asked).run());
    loop {
        match listener.accept().await {
            Ok((stream, _)) => drop(tasks.spawn(converse(stream, server.clone()))),
            Err(error) => {
                tracing::warn!(target: "scaler", "cannot accept a client: {error}");
                tokio::time::sleep(ACCEPT_PAUSE).await;
            }
        }
        while tasks.try_join_next().is_some() {}
    }
}

async fn converse(stream: TcpStream, server: ExternalScalerServer<Scaler>) {
    // Responses are small and urgent. If setting `TCP_NODELAY` fails, they are only delayed.
    let _ = stream.set_nodelay(true);
    let mut connection = http2::Builder::new(TokioExecutor::new());
    connection.timer(TokioTimer::new()).keep_alive_interval(KEEP_ALIVE);
    // A client that disconnects abruptly is not worth logging.
    let _ = connection.serve_connection(TokioIo::new(stream), TowerToHyperService::new(server)).await;
}
