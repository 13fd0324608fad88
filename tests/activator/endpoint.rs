//! An HTTP endpoint on loopback that records its requests and answers as a test says.

use std::net::SocketAddr;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::{HeaderMap, Request, Response};
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpSocket;
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;

/// A request that has arrived.
#[derive(Clone, Debug)]
pub(crate) struct Seen {
    pub(crate) target: String,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
    pub(crate) at: Instant,
}

impl Seen {
    pub(crate) fn header(&self, name: &str) -> &str {
        self.headers.get(name).unwrap_or_else(|| panic!("no {name} in {self:?}")).to_str().unwrap()
    }

    pub(crate) fn text(&self) -> &str {
        std::str::from_utf8(&self.body).unwrap()
    }
}

/// What the endpoint does with a request.
#[derive(Default)]
pub(crate) struct Answer {
    /// `None` closes the connection.
    response: Option<Response<Full<Bytes>>>,
    delay: Duration,
    release: Option<CancellationToken>,
}

impl Answer {
    pub(crate) fn status(status: u16) -> Self {
        Self {
            response: Some(Response::builder().status(status).body(Full::default()).unwrap()),
            ..Self::default()
        }
    }

    pub(crate) fn close() -> Self {
        Self::default()
    }

    pub(crate) fn hang() -> Self {
        Self::default().when(&CancellationToken::new())
    }

    pub(crate) fn body(mut self, body: impl Into<Bytes>) -> Self {
        *self.response.as_mut().unwrap().body_mut() = Full::new(body.into());
        self
    }

    pub(crate) fn header(mut self, name: &'static str, value: &str) -> Self {
        self.response.as_mut().unwrap().headers_mut().insert(name, value.parse().unwrap());
        self
    }

    pub(crate) fn after(self, delay: Duration) -> Self {
        Self { delay, ..self }
    }

    /// Waits until the token is cancelled.
    pub(crate) fn when(self, release: &CancellationToken) -> Self {
        Self { release: Some(release.clone()), ..self }
    }
}

struct Shared {
    answer: Box<dyn Fn(&Seen) -> Answer + Send + Sync>,
    seen: Mutex<Vec<Seen>>,
    connections: AtomicUsize,
    tls: Option<TlsAcceptor>,
}

pub(crate) struct Endpoint {
    /// Keeps the port while the endpoint is down, so that no other test gets it.
    reserved: TcpSocket,
    shared: Arc<Shared>,
    server: JoinSet<()>,
}

impl Endpoint {
    pub(crate) fn start(answer: impl Fn(&Seen) -> Answer + Send + Sync + 'static) -> Self {
        Self::with_tls(None, answer)
    }

    pub(crate) fn with_tls(
        tls: Option<TlsAcceptor>,
        answer: impl Fn(&Seen) -> Answer + Send + Sync + 'static,
    ) -> Self {
        let shared = Shared { answer: Box::new(answer), seen: Mutex::default(), connections: 0.into(), tls };
        let reserved = bind(([127, 0, 0, 1], 0).into());
        let mut endpoint = Self { reserved, shared: Arc::new(shared), server: JoinSet::new() };
        endpoint.come_up();
        endpoint
    }

    pub(crate) fn url(&self) -> String {
        let scheme = if self.shared.tls.is_some() { "https" } else { "http" };
        format!("{scheme}://{}/hook", self.reserved.local_addr().unwrap())
    }

    /// Closes all connections and accepts no more.
    pub(crate) async fn go_down(&mut self) {
        self.server.shutdown().await;
    }

    pub(crate) fn come_up(&mut self) {
        let listener = bind(self.reserved.local_addr().unwrap()).listen(128).unwrap();
        let shared = Arc::clone(&self.shared);
        self.server.spawn(async move {
            let mut connections = JoinSet::new();
            loop {
                let Ok((stream, _)) = listener.accept().await else { continue };
                shared.connections.fetch_add(1, Ordering::Relaxed);
                let shared = Arc::clone(&shared);
                connections.spawn(async move {
                    let Some(tls) = shared.tls.clone() else { return serve(stream, shared).await };
                    if let Ok(stream) = tls.accept(stream).await {
                        serve(stream, shared).await;
                    }
                });
            }
        });
    }

    pub(crate) fn connections(&self) -> usize {
        self.shared.connections.load(Ordering::Relaxed)
    }

    pub(crate) fn seen(&self) -> Vec<Seen> {
        self.shared.seen.lock().unwrap().clone()
    }

    pub(crate) fn texts(&self) -> Vec<String> {
        self.seen().iter().map(|seen| seen.text().to_owned()).collect()
    }

    /// Waits for at least `count` requests, and returns all of them.
    pub(crate) async fn requests(&self, count: usize) -> Vec<Seen> {
        crate::support::until(&format!("{count} requests"), || {
            self.shared.seen.lock().unwrap().len() >= count
        })
        .await;
        self.seen()
    }
}

/// A port for a server in another process, such as the pages of an activator.
pub(crate) struct ReservedPort {
    address: SocketAddr,
    _socket: Option<TcpSocket>,
}

impl ReservedPort {
    /// A socket that does not listen keeps the port from other tests, and lets that server bind it. Only Linux
    /// allows the latter, so elsewhere the port is merely free.
    pub(crate) fn new() -> Self {
        let socket = bind(([127, 0, 0, 1], 0).into());
        Self { address: socket.local_addr().unwrap(), _socket: cfg!(target_os = "linux").then_some(socket) }
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address
    }

    /// The whole response, with its head.
    pub(crate) async fn get(&self, path: &str) -> String {
        self.exchange(&format!("GET {path} HTTP/1.0\r\n\r\n")).await
    }

    pub(crate) async fn exchange(&self, request: &str) -> String {
        let mut stream = tokio::net::TcpStream::connect(self.address()).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        response
    }

    /// Waits until the metrics have this sample, without its prefix, and returns them. Unlike a request for the
    /// status, this does not make the activator poll.
    pub(crate) async fn until_sample(&self, sample: &str) -> String {
        crate::support::eventually(|| async {
            let metrics = self.get("/metrics").await;
            let is_there = metrics.contains(&format!("\nssbroker_activator_{sample}\n"));
            if is_there { Ok(metrics) } else { Err(format!("no {sample} in {metrics}")) }
        })
        .await
    }
}

fn bind(address: SocketAddr) -> TcpSocket {
    let socket = TcpSocket::new_v4().unwrap();
    // Only after the first bind, or the system could choose the port of another endpoint.
    let share = |socket: &TcpSocket| {
        socket.set_reuseaddr(true).unwrap();
        #[cfg(unix)]
        socket.set_reuseport(true).unwrap();
    };
    if address.port() != 0 {
        share(&socket);
    }
    socket.bind(address).unwrap();
    share(&socket);
    socket
}

async fn serve(stream: impl AsyncRead + AsyncWrite + Unpin, shared: Arc<Shared>) {
    let service = hyper::service::service_fn(move |request| respond(request, Arc::clone(&shared)));
    // The activator may be killed at any time.
    let _ = hyper::server::conn::http1::Builder::new().serve_connection(TokioIo::new(stream), service).await;
}

async fn respond(
    request: Request<Incoming>,
    shared: Arc<Shared>,
) -> Result<Response<Full<Bytes>>, &'static str> {
    let (head, body) = request.into_parts();
    let body = body.collect().await.map_err(|_| "the request was cut off")?.to_bytes();
    let target = format!("{} {}", head.method, head.uri);
    let seen = Seen { target, headers: head.headers, body, at: Instant::now() };
    let Answer { response, delay, release } = (shared.answer)(&seen);
    shared.seen.lock().unwrap().push(seen);
    if let Some(release) = release {
        release.cancelled().await;
    }
    if !delay.is_zero() {
        tokio::time::sleep(delay).await;
    }
    response.ok_or("the test closes the connection")
}
