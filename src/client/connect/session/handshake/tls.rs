//! The TLS handshake. `trust` decides which certificates it accepts.

use std::io;
use std::path::Path;
use std::sync::Arc;

use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::crypto::{CryptoProvider, aws_lc_rs};
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::{ClientConfig, Error as TlsError, version};

use super::super::certificate;
use super::trust;
use super::tunnel::Tunnel;
use crate::client::connect::transport::Socket;
use crate::client::error::{Error, ErrorKind, Result};

const NO_CIPHER: &str = "it has no version or cipher in common with this program, which needs TLS 1.2 or 1.3 \
     with ECDHE and AES-GCM or ChaCha20 (Windows Server 2012 R2 and earlier offer that with an ECDSA \
     certificate only)";

/// The TLS settings: which certificates are accepted, and whether the handshake is wrapped in packets.
pub(super) struct Wish<'a> {
    /// The name that the certificate must have.
    pub(super) host: &'a str,
    /// Whether any certificate will do.
    pub(super) trusts_anybody: bool,
    /// Whether the user set `HostNameInCertificate`, so that a pinned certificate must have that name too.
    pub(super) is_host_explicit: bool,
    /// The file of `ServerCertificate`: the server's own certificate, or authorities.
    pub(super) file: Option<&'a Path>,
    /// TLS before the first byte of the protocol (TDS 8.0), not inside PRELOGIN packets.
    pub(super) is_strict: bool,
}

/// Does the handshake.
pub(super) async fn encrypt(socket: Socket, wish: &Wish<'_>) -> Result<TlsStream<Tunnel<Socket>>> {
    let connector = TlsConnector::from(Arc::new(config(wish)?));
    let name = match ServerName::try_from(wish.host.to_owned()) {
        Ok(name) => name,
        // The host name is not verified in this case, so any name will do.
        Err(_) if wish.trusts_anybody => ServerName::try_from("placeholder.invalid").map_err(refused)?,
        Err(error) => return Err(refused(error)),
    };
    let handshake = connector.connect(name, Tunnel::new(socket, !wish.is_strict));
    let mut stream = handshake.await.map_err(|error| failed_handshake(error, wish.is_strict))?;
    stream.get_mut().0.handshake_done();
    Ok(stream)
}

fn config(wish: &Wish<'_>) -> Result<ClientConfig> {
    let provider =
        CryptoProvider::get_default().map_or_else(|| Arc::new(aws_lc_rs::default_provider()), Arc::clone);
    // Inside TDS 7 the tickets of TLS 1.3 would arrive where the answer to the login is expected.
    let versions: &[_] =
        if wish.is_strict { &[&version::TLS13, &version::TLS12] } else { &[&version::TLS12] };
    let builder = ClientConfig::builder_with_provider(Arc::clone(&provider)).with_protocol_versions(versions);
    let builder = builder.map_err(refused)?.dangerous();
    let verifier = trust::verifier(wish, provider, || rustls_native_certs::load_native_certs().certs)?;
    let mut config = builder.with_custom_certificate_verifier(verifier).with_no_client_auth();
    if wish.is_strict {
        config.alpn_protocols.push(b"tds/8.0".to_vec());
    }
    Ok(config)
}

pub(super) fn refused(error: impl std::error::Error + Send + Sync + 'static) -> Error {
    Error::new(ErrorKind::Tls, "no encrypted connection can be made").with_cause(error)
}

fn failed_handshake(error: io::Error, is_strict: bool) -> Error {
    let text = match error.get_ref().and_then(|cause| cause.downcast_ref::<TlsError>()) {
        Some(TlsError::InvalidCertificate(complaint)) => {
            certificate::explain_complaint(&complaint.to_string())
        }
        Some(TlsError::General(reason)) => reason.clone(),
        Some(alert @ TlsError::AlertReceived(_)) => {
            format!("the server rejected the TLS handshake ({alert}): {NO_CIPHER}")
        }
        Some(reason) => format!("the TLS handshake failed: {reason}"),
        // A failover also closes connections, so the kind is one that is retried.
        None => {
            let not_strict = if is_strict {
                "it is older than SQL Server 2022, which 'Encrypt=strict' needs; or "
            } else {
                ""
            };
            let closed = Error::new(ErrorKind::Connect, "the connection was closed during the TLS handshake");
            return closed.suspecting(format!("{not_strict}{NO_CIPHER}")).with_cause(error);
        }
    };
    Error::new(ErrorKind::Tls, text)
}
