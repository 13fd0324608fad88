//! Reads the server part of a connection string: `[tcp:]host[\instance][,port]`, or `host,port\instance`.
//!
//! No error repeats the text, which may be a whole connection string or URL that was given in the wrong place.

use std::net::Ipv6Addr;

use super::DEFAULT_PORT;
use crate::client::error::{Error, Result};

/// A host and a port, or a host and an instance whose port has to be looked up.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ServerAddress {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) instance: Option<String>,
}

impl ServerAddress {
    /// A port makes the name of an instance superfluous, and `MSSQLSERVER` is the default instance.
    pub(super) fn parse(text: &str) -> Result<Self> {
        if text.contains("://") || text.contains('=') {
            return Err(invalid("is a URL or a whole connection string"));
        }
        let address = strip_protocol(text.trim())?;
        let (name, port) = match split_port(address) {
            Some((name, port)) => (name.trim(), Some(parse_port(port)?)),
            None => (address, None),
        };
        let (host, instance) = match name.split_once('\\') {
            Some((host, instance)) => (host.trim(), Some(instance.trim())),
            None => (name, None),
        };
        let host = host_name(host)?;
        match instance {
            Some("") => return Err(invalid("has no instance after the backslash")),
            Some(name) if port.is_none() && !is_name(name) => {
                return Err(invalid("has an invalid instance name"));
            }
            _ => {}
        }
        let instance = instance.filter(|name| port.is_none() && !name.eq_ignore_ascii_case("MSSQLSERVER"));
        Ok(Self { host, port: port.unwrap_or(DEFAULT_PORT), instance: instance.map(str::to_owned) })
    }
}

fn invalid(problem: &str) -> Error {
    Error::config(format!("the server address {problem}; write HOST, HOST,PORT or HOST\\INSTANCE"))
}

fn strip_protocol(text: &str) -> Result<&str> {
    let Some((protocol, address)) = text.split_once(':') else { return Ok(text) };
    match protocol.trim().to_ascii_lowercase().as_str() {
        "tcp" => Ok(address.trim()),
        other @ ("np" | "lpc" | "admin" | "via") => {
            Err(invalid(&format!("asks for the protocol {other}, but only tcp connections are supported")))
        }
        // An IPv6 address contains colons of its own.
        _ => Ok(text),
    }
}

/// The port follows a comma, or a colon that cannot be part of an IPv6 address.
fn split_port(address: &str) -> Option<(&str, &str)> {
    let by_colon = || address.rsplit_once(':').filter(|(host, _)| host.ends_with(']') || !host.contains(':'));
    address.split_once(',').or_else(by_colon)
}

/// Parses a port. An instance name after it, as in `host,port\instance`, is superfluous and ignored.
fn parse_port(port: &str) -> Result<u16> {
    match port.split('\\').next().unwrap_or_default().trim().parse() {
        Ok(0) | Err(_) => Err(invalid("ends in something that is not a port (1 to 65535)")),
        Ok(port) => Ok(port),
    }
}

fn host_name(host: &str) -> Result<String> {
    let bare = host.trim_start_matches('[').trim_end_matches(']');
    let is_ipv6 = bare.split('%').next().is_some_and(|address| address.parse::<Ipv6Addr>().is_ok());
    match host.to_ascii_lowercase().as_str() {
        "" => Err(invalid("has no host name")),
        "." | "(local)" => Ok("localhost".to_owned()),
        "(localdb)" => Err(invalid("names LocalDB, which has no tcp port and is not supported")),
        _ if is_ipv6 || is_name(bare) => Ok(bare.to_owned()),
        _ => Err(invalid("contains a character that is not valid in a host name")),
    }
}

fn is_name(text: &str) -> bool {
    text.chars().all(|character| character.is_alphanumeric() || ".-_$#".contains(character))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_read_in_all_their_forms() {
        let table = [
            ("db", "db", 1433),
            ("tcp:db.example.com,14330", "db.example.com", 14330),
            (" TCP: db , 1500 ", "db", 1500),
            (".", "localhost", 1433),
            ("(local),1444", "localhost", 1444),
            ("db:1500", "db", 1500),
            ("[::1]:1500", "::1", 1500),
            ("fe80::1%eth0", "fe80::1%eth0", 1433),
            ("::1,1433", "::1", 1433),
            ("tcp:[::1],1500", "::1", 1500),
            ("db\\SQLEXPRESS,1500", "db", 1500),
            ("tcp:db, 1500\\SQLEXPRESS", "db", 1500),
        ];
        for (text, host, port) in table {
            assert_eq!(
                ServerAddress::parse(text).unwrap(),
                ServerAddress { host: host.into(), port, instance: None },
                "{text}"
            );
        }
    }

    #[test]
    fn an_instance_is_kept_unless_a_port_is_given_or_it_is_the_default_one() {
        let instance = |text: &str| ServerAddress::parse(text).unwrap().instance;
        assert_eq!(instance("tcp:db\\SQLEXPRESS").as_deref(), Some("SQLEXPRESS"));
        assert_eq!(instance(".\\inst").as_deref(), Some("inst"));
        assert_eq!(instance("db\\mssqlserver"), None);
    }

    #[test]
    fn what_cannot_be_reached_is_refused_with_the_reason() {
        for (text, reason) in [
            ("db\\", "no instance after the backslash"),
            ("np:\\\\db\\pipe\\sql\\query", "only tcp"),
            ("(localdb)\\v11,1", "LocalDB"),
            ("db,x", "not a port"),
            ("db,\\SQLEXPRESS", "not a port"),
            ("db,0", "not a port"),
            (",1433", "no host name"),
        ] {
            let error = ServerAddress::parse(text).unwrap_err().to_string();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }
}
