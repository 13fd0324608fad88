//! The HTTP client for alerts and for message delivery. It keeps connections alive, follows no redirect and uses
//! no proxy.

mod rotation;
mod tls_errors;

pub(crate) use rotation::RotatingClient;
pub(crate) use tls_errors::explain;

use bytes::Bytes;
use http_body_util::Full;
use hyper::Uri;
use hyper::http::uri::Scheme;
use hyper_rustls::{ConfigBuilderExt, HttpsConnector, HttpsConnectorBuilder};
use hyper_util::client::legacy::Client;
use hyper_util::client::legacy::connect::HttpConnector;
use hyper_util::rt::{TokioExecutor, TokioTimer};
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, RootCertStore};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

/// A job's connection can be silent for hours. Probes keep firewalls from dropping it, and reveal a peer that has gone.
const KEEPALIVE: Duration = Duration::from_secs(60);

type Connector = HttpsConnector<HttpConnector>;
pub(crate) type HttpClient = Client<Connector, Full<Bytes>>;

/// A client for `url` that trusts `authorities`, or the system's if there are none.
///
/// # Errors
/// An `https` URL needs the system's CA certificates, and they cannot be read.
pub(crate) fn for_url(
    url: &Uri,
    authorities: &[CertificateDer<'static>],
    connect_timeout: Duration,
) -> io::Result<HttpClient> {
    connector(url, authorities, connect_timeout).map(with_new_pool)
}

fn with_new_pool(connector: Connector) -> HttpClient {
    Client::builder(TokioExecutor::new()).pool_timer(TokioTimer::new()).build(connector)
}

fn connector(
    url: &Uri,
    authorities: &[CertificateDer<'static>],
    connect_timeout: Duration,
) -> io::Result<Connector> {
    let builder = HttpsConnectorBuilder::new().with_tls_config(tls_settings(url, authorities)?);
    let mut tcp = HttpConnector::new();
    tcp.enforce_http(false);
    tcp.set_nodelay(true);
    tcp.set_keepalive(Some(KEEPALIVE));
    tcp.set_connect_timeout(Some(connect_timeout));
    Ok(builder.https_or_http().enable_http1().wrap_connector(tcp))
}

/// Opens a connection as that client would, with the TLS handshake for `https`, and closes it again.
pub(crate) async fn try_connecting(
    url: &Uri,
    authorities: &[CertificateDer<'static>],
    timeout: Duration,
) -> io::Result<()> {
    let host = url.host().unwrap_or_default().trim_matches(['[', ']']);
    let is_plain = url.scheme() == Some(&Scheme::HTTP);
    let tls = TlsConnector::from(Arc::new(tls_settings(url, authorities)?));
    let connecting = async {
        let stream =
            TcpStream::connect((host, url.port_u16().unwrap_or(if is_plain { 80 } else { 443 }))).await?;
        if !is_plain {
            tls.connect(ServerName::try_from(host.to_owned()).map_err(io::Error::other)?, stream).await?;
        }
        Ok(())
    };
    let timed_out =
        |_| Err(io::Error::new(io::ErrorKind::TimedOut, format!("no connection within {timeout:?}")));
    tokio::time::timeout(timeout, connecting).await.unwrap_or_else(timed_out)
}

fn tls_settings(url: &Uri, authorities: &[CertificateDer<'static>]) -> io::Result<ClientConfig> {
    let provider = rustls::crypto::aws_lc_rs::default_provider();
    let tls = ClientConfig::builder_with_provider(provider.into()).with_safe_default_protocol_versions();
    let tls = tls.map_err(io::Error::other)?;
    let tls = if url.scheme() == Some(&Scheme::HTTP) || !authorities.is_empty() {
        let mut roots = RootCertStore::empty();
        roots.add_parsable_certificates(authorities.iter().cloned());
        tls.with_root_certificates(roots)
    } else {
        tls.with_native_roots()?
    };
    Ok(tls.with_no_client_auth())
}
