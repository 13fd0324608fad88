//! Settings of a server.

use std::sync::Arc;
use std::time::Duration;

use super::counters::ServerCounters;
use crate::size_limit::SizeLimit;
use crate::tls::ServerTls;

/// Whether connections are encrypted.
#[derive(Debug, Clone, Default)]
pub enum Encryption {
    /// Never. Clients that demand encryption refuse to connect (tedious continues in plain text).
    #[default]
    Unsupported,
    /// As the client asks: everything, the login only, or nothing.
    Offered(ServerTls),
    /// Everything is encrypted. Clients that cannot encrypt are rejected.
    Required(ServerTls),
}

/// Settings that all connections of a server share.
#[derive(Debug, Clone)]
pub struct ServerOptions {
    /// Name of the server in its messages.
    pub server_name: String,
    /// Whether connections are encrypted. Default: unsupported.
    pub encryption: Encryption,
    /// Longest request in bytes; a longer one gets error 4002 and is not run. Default: 256 MiB.
    pub max_message: usize,
    /// Time from connect to login, after which the connection is closed. Default: 30 seconds.
    pub login_timeout: Duration,
    /// The server's activity counters.
    pub counters: Arc<ServerCounters>,
}

impl Default for ServerOptions {
    fn default() -> ServerOptions {
        ServerOptions {
            server_name: "ssbroker".to_owned(),
            encryption: Encryption::default(),
            max_message: SizeLimit::DEFAULT.0,
            login_timeout: Duration::from_secs(30),
            counters: Arc::default(),
        }
    }
}
