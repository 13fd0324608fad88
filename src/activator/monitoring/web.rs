//! Serves four HTTP pages: the HTML status page, and `/metrics`, `/healthz` and `/readyz` for monitoring.
//!
//! The daemon is healthy while its main loop runs; [`readiness`] decides whether it is ready. Any client that reaches
//! the address can read the names of applications and queues, but no message data.

use crate::activator::inbox::EventSender;
use crate::activator::monitoring::log_lines::DROPPED_LOG_LINES;
use crate::activator::monitoring::metrics::{self, Form};
use crate::activator::monitoring::page as status_page;
use crate::activator::monitoring::readiness;
use crate::activator::monitoring::status::Board;
use crate::activator::state::history::History;
use bytes::Bytes;
use http_body_util::Full;
use hyper::body::Incoming;
use hyper::header::{ACCEPT, CONTENT_SECURITY_POLICY, CONTENT_TYPE, VARY};
use hyper::http::HeaderValue;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::{TokioIo, TokioTimer};
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

/// How long the loop may take to answer.
const LOOP_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a client may take to send its request headers, and how long a connection is kept.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);
const CONNECTION: Duration = Duration::from_secs(300);
/// Pause after a failure to accept.
const ACCEPT_PAUSE: Duration = Duration::from_millis(200);
/// The maximum number of concurrent connections.
const CONNECTIONS: usize = 64;
/// The number of runs on the status page.
const RUNS: usize = 20;

/// Serves HTTP requests.
#[derive(Debug, Clone)]
pub(crate) struct Web {
    pub(crate) board: Board,
    pub(crate) history: History,
    pub(crate) events: EventSender,
}

type Page = Response<Full<Bytes>>;

impl Web {
    /// Serves requests until dropped.
    pub(crate) async fn run(self, listener: TcpListener) {
        let places = Arc::new(Semaphore::new(CONNECTIONS));
        let mut connections = JoinSet::new();
        loop {
            let place = Arc::clone(&places).acquire_owned().await.expect("the semaphore is never closed");
            match listener.accept().await {
                Ok((stream, _)) => {
                    let web = self.clone();
                    connections.spawn(async move {
                        // The time limit keeps a long-lived connection from occupying a slot forever.
                        let _ = tokio::time::timeout(CONNECTION, web.converse(stream)).await;
                        drop(place);
                    });
                }
                Err(error) => {
                    tracing::warn!(
                        target: "activator", "cannot accept a client on the metrics address: {error}"
                    );
                    tokio::time::sleep(ACCEPT_PAUSE).await;
                }
            }
            while connections.try_join_next().is_some() {}
        }
    }

    async fn converse(self, stream: TcpStream) {
        let answer = service_fn(move |request| {
            let web = self.clone();
            async move { Ok::<_, Infallible>(web.answer(&request).await) }
        });
        let mut server = http1::Builder::new();
        server.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT);
        // A client that disconnects abruptly is not worth logging.
        let _ = server.serve_connection(TokioIo::new(stream), answer).await;
    }

    async fn answer(&self, request: &Request<Incoming>) -> Page {
        if !matches!(*request.method(), Method::GET | Method::HEAD) {
            return page(StatusCode::METHOD_NOT_ALLOWED, "only GET is supported\n");
        }
        match request.uri().path() {
            "/" => self.status(),
            "/metrics" => self.metrics(request),
            "/healthz" => self.health().await,
            "/readyz" => self.readiness(),
            _ => page(StatusCode::NOT_FOUND, "not found; use /, /metrics, /healthz or /readyz\n"),
        }
    }

    fn status(&self) -> Page {
        let mut page = page(
            StatusCode::OK,
            status_page::render(&self.board.public_status(), &self.history.newest(RUNS)),
        );
        let headers = page.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("text/html; charset=utf-8"));
        let policy = "default-src 'none'; style-src 'unsafe-inline'";
        headers.insert(CONTENT_SECURITY_POLICY, HeaderValue::from_static(policy));
        page
    }

    fn metrics(&self, request: &Request<Incoming>) -> Page {
        let accept = request.headers().get_all(ACCEPT).iter().filter_map(|value| value.to_str().ok());
        let form = Form::wanted(&accept.collect::<Vec<_>>().join(","));
        let (apps, unmatched, unreadable) = self.board.counts();
        let dropped = DROPPED_LOG_LINES.load(Ordering::Relaxed);
        let text =
            metrics::exposition(form, &self.board.public_status(), &apps, unmatched, unreadable, dropped);
        let mut page = page(StatusCode::OK, text);
        let headers = page.headers_mut();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static(form.content_type()));
        headers.insert(VARY, HeaderValue::from_static("accept"));
        page
    }

    async fn health(&self) -> Page {
        match tokio::time::timeout(LOOP_TIMEOUT, self.events.is_loop_alive()).await {
            Ok(true) => page(StatusCode::OK, "well\n"),
            _ => page(StatusCode::SERVICE_UNAVAILABLE, "the activator's main loop is not responding\n"),
        }
    }

    fn readiness(&self) -> Page {
        match readiness::judge(&self.board.public_status(), &self.board.readiness_facts()) {
            Ok(text) => page(StatusCode::OK, text + "\n"),
            Err(reasons) => page(StatusCode::SERVICE_UNAVAILABLE, reasons.join("\n") + "\n"),
        }
    }
}

fn page(status: StatusCode, text: impl Into<Bytes>) -> Page {
    let mut response = Response::new(Full::new(text.into()));
    *response.status_mut() = status;
    response
}
