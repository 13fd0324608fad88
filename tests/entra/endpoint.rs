//! A mock of Azure's token endpoints on 127.0.0.1. It issues tokens that the emulator accepts.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use serde_json::json;
use ssbroker_emulator::AccessTokens;
use tokio::net::TcpListener;
use tokio::process::Command;
use tokio_util::task::AbortOnDropHandle;

use super::server::{HOUR, LOGIN, Server};
use crate::support::without_server;

/// The value of `IDENTITY_HEADER`.
pub(super) const HEADER_SECRET: &str = "header-s3cret";

/// How the endpoint answers one request.
#[derive(Clone, Copy)]
pub(super) enum Answer {
    /// A token that claims to be valid for this time. The emulator accepts it for an hour.
    Token(Duration),
    /// An error that repeats the whole request, secrets included.
    Status(u16),
    /// A token in a document of the wrong shape.
    Malformed,
}

#[derive(Default)]
struct Record {
    planned: VecDeque<Answer>,
    requests: Vec<String>,
    issued: Vec<String>,
}

pub(super) struct TokenEndpoint {
    address: SocketAddr,
    record: Arc<Mutex<Record>>,
    _serving: AbortOnDropHandle<()>,
}

impl TokenEndpoint {
    /// Gives the planned answers, and after them tokens for an hour.
    pub(super) async fn start(server: &Server, planned: &[Answer]) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let record =
            Arc::new(Mutex::new(Record { planned: planned.iter().copied().collect(), ..Record::default() }));
        let (shared, tokens) = (record.clone(), server.emulator.access_tokens());
        let serving = tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let (record, tokens) = (shared.clone(), tokens.clone());
                let service = hyper::service::service_fn(move |request| {
                    answer(request, record.clone(), tokens.clone())
                });
                tokio::spawn(
                    hyper::server::conn::http1::Builder::new()
                        .serve_connection(TokioIo::new(stream), service),
                );
            }
        });
        Self { address, record, _serving: AbortOnDropHandle::new(serving) }
    }

    /// The program, with an environment in which every kind of token comes from this mock. `PATH` leads nowhere,
    /// so the Azure CLI cannot be started.
    pub(super) fn program(&self, arguments: &[&str]) -> Command {
        let mut command = without_server(&[]);
        command.env_clear().envs(std::env::var_os("SYSTEMROOT").map(|root| ("SYSTEMROOT", root)));
        command.env("PATH", "/nonexistent").env("AZURE_AUTHORITY_HOST", format!("http://{}/", self.address));
        command.env("IDENTITY_ENDPOINT", format!("http://{}/msi/token", self.address));
        command.env("IDENTITY_HEADER", HEADER_SECRET).args(arguments).kill_on_drop(true);
        command.stdin(std::process::Stdio::null());
        command
    }

    /// Each request as `METHOD URI HEADER BODY`.
    pub(super) fn requests(&self) -> Vec<String> {
        self.record.lock().unwrap().requests.clone()
    }

    pub(super) fn issued(&self) -> Vec<String> {
        self.record.lock().unwrap().issued.clone()
    }

    /// Fails if the text has a secret of the tests, or the start of a token.
    pub(super) fn assert_no_secret_in(&self, text: &str) {
        assert!(!text.contains("s3cret"), "{text}");
        assert!(self.issued().iter().all(|token| !text.contains(&token[..20])), "{text}");
    }
}

async fn answer(
    request: Request<Incoming>,
    record: Arc<Mutex<Record>>,
    tokens: AccessTokens,
) -> Result<Response<Full<Bytes>>, Infallible> {
    let (head, body) = request.into_parts();
    let body = body.collect().await.unwrap().to_bytes();
    let header = head.headers.get("x-identity-header").map_or("-", |value| value.to_str().unwrap());
    let request = format!("{} {} {header} {}", head.method, head.uri, String::from_utf8_lossy(&body));
    let mut record = record.lock().unwrap();
    record.requests.push(request.clone());
    let planned = record.planned.pop_front().unwrap_or(Answer::Token(HOUR));
    let mut issue = || {
        let token = tokens.issue(LOGIN, HOUR);
        record.issued.push(token.clone());
        token
    };
    let (status, document) = match planned {
        Answer::Status(status) => {
            (status, json!({ "error_description": format!("AADSTS7000215: {request}") }))
        }
        Answer::Malformed => (200, json!({ "expires_in": issue(), "expires_on": issue() })),
        Answer::Token(life) => {
            let expires = SystemTime::now().duration_since(UNIX_EPOCH).unwrap() + life;
            let document = json!({
                "access_token": issue(), "token_type": "Bearer", "resource": "https://database.windows.net/",
                "expires_in": life.as_secs(), "expires_on": expires.as_secs().to_string(),
            });
            (200, document)
        }
    };
    Ok(Response::builder().status(status).body(Full::from(document.to_string())).unwrap())
}
