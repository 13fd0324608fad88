//! A TCP proxy that delays and counts requests. It uses threads, because tokio's timers tick in milliseconds.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::support::Outcome;

/// What has passed through a proxy, on all its connections.
#[derive(Default)]
pub(super) struct Traffic {
    pub(super) requests: u64,
    /// The bytes of both directions.
    pub(super) bytes: u64,
    /// The time from each request to the start of its response, added up.
    pub(super) busy: Duration,
}

pub(super) struct Proxy {
    pub(super) connection_string: String,
    traffic: Arc<Mutex<Traffic>>,
}

impl Proxy {
    /// `server` is a connection string that starts with `server=tcp:HOST,PORT;`.
    pub(super) fn start(server: &str, delay: Duration) -> Outcome<Self> {
        let (address, rest) = server.split_once(';').ok_or("not a connection string")?;
        let address = address.trim_start_matches("server=tcp:").replace(',', ":");
        let (listener, traffic) = (TcpListener::bind("127.0.0.1:0")?, Arc::<Mutex<Traffic>>::default());
        let connection_string = format!("server=tcp:127.0.0.1,{};{rest}", listener.local_addr()?.port());
        let proxy = Self { connection_string, traffic: Arc::clone(&traffic) };
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let traffic = Arc::clone(&traffic);
                // A client that reconnects after its run finds no server.
                let _ = TcpStream::connect(&address).and_then(|server| relay(client, server, delay, traffic));
            }
        });
        Ok(proxy)
    }

    /// The traffic since the last call.
    pub(super) fn take_traffic(&self) -> Traffic {
        std::mem::take(&mut *lock(&self.traffic))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// A request is whatever the client writes after the server has written.
fn relay(
    client: TcpStream,
    server: TcpStream,
    delay: Duration,
    traffic: Arc<Mutex<Traffic>>,
) -> io::Result<()> {
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let unanswered_since = Arc::new(Mutex::new(None::<Instant>));

    let on_response = {
        let (unanswered_since, traffic) = (Arc::clone(&unanswered_since), Arc::clone(&traffic));
        move |bytes: u64| {
            let waited = lock(&unanswered_since).take().map(|since| since.elapsed());
            let mut traffic = lock(&traffic);
            traffic.bytes += bytes;
            traffic.busy += waited.unwrap_or_default();
        }
    };
    let on_request = move |bytes: u64| {
        lock(&traffic).bytes += bytes;
        let is_new = lock(&unanswered_since).is_none();
        if is_new {
            *lock(&unanswered_since) = Some(Instant::now());
            lock(&traffic).requests += 1;
            std::thread::sleep(delay);
        }
    };
    copy(server.try_clone()?, client.try_clone()?, on_response);
    copy(client, server, on_request);
    Ok(())
}

fn copy(mut from: TcpStream, mut to: TcpStream, before_writing: impl Fn(u64) + Send + 'static) {
    std::thread::spawn(move || {
        let mut buffer = vec![0; 256 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            before_writing(length as u64);
            if to.write_all(&buffer[..length]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Both);
    });
}
