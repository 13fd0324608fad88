//! Endpoints that other servers connect to. No socket is opened for them.

use std::sync::Arc;

use crate::engine::state::ids::{CertificateId, LoginId, TcpEndpointId};

/// A TCP endpoint FOR SERVICE_BROKER (`sys.service_broker_endpoints`). The instance keeps it in master.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TcpEndpoint {
    /// `endpoint_id`
    pub id: TcpEndpointId,
    /// Name, compared by the default collation.
    pub name: Arc<str>,
    /// Owner: a login.
    pub owner: LoginId,
    /// `state`: 0 started, 1 stopped, 2 disabled.
    pub state: u8,
    /// `port`
    pub port: u16,
    /// `ip_address`; `None` is all of them.
    pub address: Option<Arc<str>>,
    /// `connection_auth`, 1 to 10.
    pub authentication: u8,
    /// The certificate in master that it presents to other servers.
    pub certificate: Option<CertificateId>,
    /// `encryption_algorithm`, 0 to 8.
    pub encryption: u8,
    /// MESSAGE_FORWARDING
    pub forwards: bool,
    /// MESSAGE_FORWARD_SIZE in megabytes.
    pub forward_size: i32,
}

impl TcpEndpoint {
    /// `connection_auth_desc` of `connection_auth` from 1 on.
    pub(crate) const AUTHENTICATIONS: [&'static str; 10] = [
        "NTLM",
        "KERBEROS",
        "NEGOTIATE",
        "CERTIFICATE",
        "NTLM, CERTIFICATE",
        "KERBEROS, CERTIFICATE",
        "NEGOTIATE, CERTIFICATE",
        "CERTIFICATE, NTLM",
        "CERTIFICATE, KERBEROS",
        "CERTIFICATE, NEGOTIATE",
    ];
}
