//! CREATE, ALTER and DROP ENDPOINT.
//!
//! Converts keywords into the numeric codes of `sys.service_broker_endpoints`.

use crate::engine::{LoginId, Op, TcpEndpoint, TcpEndpointId, TcpEndpointOptions, Tx};
use crate::tsql::ast::name::Ident;
use crate::tsql::ast::security::{EndpointAuthentication, EndpointOptions, EndpointStatement};

/// Runs a statement about an endpoint.
pub(super) fn change(statement: &EndpointStatement, tx: &mut Tx<'_>) -> Op<()> {
    match statement {
        EndpointStatement::Create { name, owner, options } => {
            let owner = owner.as_ref().map(Ident::as_str);
            tx.create_tcp_endpoint(name.as_str(), owner, blank(), &numbered(options))
        }
        EndpointStatement::Alter { name, options } => {
            tx.alter_tcp_endpoint(name.as_str(), &numbered(options))
        }
        EndpointStatement::Drop(name) => tx.drop_tcp_endpoint(name.as_str()),
    }
}

/// An endpoint with the documented defaults: stopped, Windows authentication, AES encryption.
fn blank() -> TcpEndpoint {
    TcpEndpoint {
        id: TcpEndpointId(0),
        name: "".into(),
        owner: LoginId(1),
        state: 1,
        port: 0,
        address: None,
        authentication: 3,
        certificate: None,
        encryption: 2,
        forwards: false,
        forward_size: 0,
    }
}

fn numbered(written: &EndpointOptions) -> TcpEndpointOptions {
    TcpEndpointOptions {
        state: written.state.as_deref().map(|state| match state {
            "STARTED" => 0,
            "STOPPED" => 1,
            _ => 2,
        }),
        port: written.port,
        address: written.address.as_ref().map(|it| (it != "ALL").then(|| it.clone())),
        authentication: authentication(&written.authentication),
        encryption: written.encryption.as_ref().map(|(level, algorithms)| encryption(level, algorithms)),
        forwards: written.forwards,
        forward_size: written.forward_size,
    }
}

fn authentication(written: &[EndpointAuthentication]) -> Option<(u8, Option<String>)> {
    let names = written.iter().map(|it| match it {
        EndpointAuthentication::Windows(kind) => kind.as_str(),
        EndpointAuthentication::Certificate(_) => "CERTIFICATE",
    });
    let name = names.collect::<Vec<_>>().join(", ");
    let certificate = written.iter().find_map(|it| match it {
        EndpointAuthentication::Certificate(name) => Some(name.as_str().to_owned()),
        EndpointAuthentication::Windows(_) => None,
    });
    let place = TcpEndpoint::AUTHENTICATIONS.iter().position(|known| *known == name)?;
    Some((place as u8 + 1, certificate))
}

/// The `encryption_algorithm` code: the allowed ciphers, and whether no encryption is allowed too.
fn encryption(level: &str, algorithms: &[String]) -> u8 {
    let algorithms: Vec<&str> = algorithms.iter().map(String::as_str).collect();
    match (level, algorithms.as_slice()) {
        ("DISABLED", _) => 0,
        ("REQUIRED", ["RC4"]) => 1,
        ("REQUIRED", ["RC4", "AES"]) => 5,
        ("REQUIRED", ["AES", "RC4"]) => 6,
        ("REQUIRED", _) => 2,
        (_, ["RC4"]) => 3,
        (_, ["RC4", "AES"]) => 7,
        (_, ["AES", "RC4"]) => 8,
        _ => 4,
    }
}
