//! A TCP proxy that delays and counts requests. It uses threads, because tokio's timers tick in milliseconds.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use super::Outcome;

pub(super) struct Proxy {
    pub(super) connection_string: String,
    requests: Arc<AtomicU64>,
}

impl Proxy {
    /// `server` is a connection string that starts with `server=tcp:HOST,PORT;`.
    pub(super) fn start(server: &str, delay: Duration) -> Outcome<Self> {
        let (address, rest) = server.split_once(';').ok_or("not a connection string")?;
        let address = address.trim_start_matches("server=tcp:").replace(',', ":");
        let (listener, requests) = (TcpListener::bind("127.0.0.1:0")?, Arc::<AtomicU64>::default());
        let connection_string = format!("server=tcp:127.0.0.1,{};{rest}", listener.local_addr()?.port());
        let proxy = Self { connection_string, requests: Arc::clone(&requests) };
        std::thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let requests = Arc::clone(&requests);
                // A client that reconnects after its run finds no server.
                let _ =
                    TcpStream::connect(&address).and_then(|server| relay(client, server, delay, requests));
            }
        });
        Ok(proxy)
    }

    /// The requests since the last call.
    pub(super) fn take_requests(&self) -> u64 {
        self.requests.swap(0, Ordering::Relaxed)
    }
}

/// A request is whatever the client writes after the server has written.
fn relay(client: TcpStream, server: TcpStream, delay: Duration, requests: Arc<AtomicU64>) -> io::Result<()> {
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let is_answered = Arc::new(AtomicBool::new(true));
    let answered = Arc::clone(&is_answered);
    copy(server.try_clone()?, client.try_clone()?, move || answered.store(true, Ordering::SeqCst));
    copy(client, server, move || {
        if is_answered.swap(false, Ordering::SeqCst) {
            requests.fetch_add(1, Ordering::Relaxed);
            std::thread::sleep(delay);
        }
    });
    Ok(())
}

fn copy(mut from: TcpStream, mut to: TcpStream, before_writing: impl Fn() + Send + 'static) {
    std::thread::spawn(move || {
        let mut buffer = vec![0; 256 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer) {
            before_writing();
            if to.write_all(&buffer[..length]).is_err() {
                break;
            }
        }
        let _ = to.shutdown(Shutdown::Both);
    });
}
