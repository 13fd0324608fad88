//! Decides which requests the console answers. Pure.
//!
//! The token keeps out other users of the machine or the network. The `Host` check blocks DNS rebinding, where another
//! site's name is pointed at this address. The `Origin` check blocks cross-site form posts.

use std::net::{IpAddr, SocketAddr};

use aws_lc_rs::constant_time::verify_slices_are_equal;
use axum::http::header::{COOKIE, HOST, ORIGIN};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, Method, StatusCode};

const SHORTEST_TOKEN: usize = 16;

const NO_TOKEN: &str = "The console needs its token. Open the address that `ssbroker console` printed, or add the parameter token= to this one.";
const FOREIGN_HOST: &str = "The console does not answer under this host name. Allow the name with --host.";
const FOREIGN_ORIGIN: &str = "The request does not come from a page of the console: its Origin header does not match its \
    Host header.\n\nIf you use a proxy, it must pass on the Host header unchanged, with its port. In nginx, that is \
    `proxy_set_header Host $http_host;`. Then allow the public name with --host.";
const READ_ONLY: &str = "The console was started with --read-only.";

pub(super) struct Access {
    pub(super) token: String,
    pub(super) address: SocketAddr,
    /// The accepted host names besides `localhost`.
    pub(super) hosts: Vec<String>,
    pub(super) is_read_only: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Allow,
    /// Set this cookie, and redirect so that the token leaves the address bar.
    SignIn(String),
    Deny(StatusCode, &'static str),
}

/// Checks that a token is hard to guess, and fits into an address and a cookie as it is.
pub(super) fn check_token(token: &str) -> Result<(), String> {
    if token.len() < SHORTEST_TOKEN
        || !token.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
    {
        return Err(format!(
            "must be at least {SHORTEST_TOKEN} letters, digits, hyphens or underscores; `openssl rand -hex 32` prints one"
        ));
    }
    Ok(())
}

impl Access {
    /// `token` is the one in the request's address.
    pub(super) fn decide(&self, method: &Method, token: Option<&str>, headers: &HeaderMap) -> Decision {
        let header = |name: &str| headers.get(name).map(|value| value.to_str().unwrap_or_default());
        let Some(host) = header(HOST.as_str()).filter(|host| self.is_own_host(host)) else {
            return Decision::Deny(StatusCode::FORBIDDEN, FOREIGN_HOST);
        };

        let only_reads = matches!(*method, Method::GET | Method::HEAD);
        // Browsers send `Origin` with every POST.
        if !header(ORIGIN.as_str()).map_or(only_reads, |origin| is_origin_of(origin, host)) {
            return Decision::Deny(StatusCode::FORBIDDEN, FOREIGN_ORIGIN);
        }

        if only_reads && token.is_some_and(|token| self.is_token(token)) {
            let secure = if header("x-forwarded-proto") == Some("https") { "; Secure" } else { "" };
            let name = self.cookie_name();
            let token = &self.token;
            // With `Strict`, a link from another site would arrive without the cookie. A GET changes nothing.
            return Decision::SignIn(format!("{name}={token}; Path=/; HttpOnly; SameSite=Lax{secure}"));
        }

        if !self.has_cookie(headers) {
            return Decision::Deny(StatusCode::UNAUTHORIZED, NO_TOKEN);
        }
        if self.is_read_only && !only_reads {
            return Decision::Deny(StatusCode::FORBIDDEN, READ_ONLY);
        }
        Decision::Allow
    }

    /// The port is not compared, because a tunnel or a container changes it.
    fn is_own_host(&self, host: &str) -> bool {
        if host.contains('@') {
            return false;
        }
        let Some(authority) = host.parse::<Authority>().ok() else {
            return false;
        };
        let name = authority.host();
        let own = self.address.ip();
        let is_own_address =
            |address: IpAddr| address.is_loopback() || address == own || own.is_unspecified();
        name.trim_matches(['[', ']']).parse().is_ok_and(is_own_address)
            || name.eq_ignore_ascii_case("localhost")
            || self.hosts.iter().any(|accepted| accepted.eq_ignore_ascii_case(name))
    }

    /// Browsers share cookies among the ports of a host, so each console has a name of its own.
    fn cookie_name(&self) -> String {
        format!("ssbroker_console_{}", self.address.port())
    }

    fn has_cookie(&self, headers: &HeaderMap) -> bool {
        let name = self.cookie_name();
        let lines = headers.get_all(COOKIE).iter().map(|line| String::from_utf8_lossy(line.as_bytes()));
        lines.into_iter().any(|line| {
            let mut cookies = line.split(';').filter_map(|cookie| cookie.trim().split_once('='));
            cookies.any(|(key, value)| key == name && self.is_token(value))
        })
    }

    fn is_token(&self, text: &str) -> bool {
        verify_slices_are_equal(text.as_bytes(), self.token.as_bytes()).is_ok()
    }
}

fn is_origin_of(origin: &str, host: &str) -> bool {
    let rest = origin.strip_prefix("http://").or_else(|| origin.strip_prefix("https://"));
    rest.is_some_and(|rest| rest.eq_ignore_ascii_case(host))
}

#[cfg(test)]
mod tests {
    use super::*;

    const TOKEN: &str = "0123456789abcdef";
    const SIGNED_IN: (&str, &str) = ("cookie", "other=1; ssbroker_console_7000=0123456789abcdef");

    fn decide(method: &Method, token: Option<&str>, headers: &[(&'static str, &str)]) -> Decision {
        let address = "127.0.0.1:7000".parse().unwrap();
        let hosts = vec!["console.example".to_owned()];
        let headers = headers.iter().map(|(name, value)| (name.parse().unwrap(), value.parse().unwrap()));
        Access { token: TOKEN.to_owned(), address, hosts, is_read_only: false }.decide(
            method,
            token,
            &headers.collect(),
        )
    }

    #[test]
    fn only_its_own_host_names_are_accepted_on_any_port() {
        for host in ["127.0.0.1:7000", "localhost:9000", "[::1]:7000", "Console.Example"] {
            assert_eq!(decide(&Method::GET, None, &[("host", host), SIGNED_IN]), Decision::Allow, "{host}");
        }
        for host in
            ["other.example:7000", "localhost.other.example", "other.example@localhost", "192.0.2.1", ""]
        {
            let decision = decide(&Method::GET, Some(TOKEN), &[("host", host), SIGNED_IN]);
            assert_eq!(decision, Decision::Deny(StatusCode::FORBIDDEN, FOREIGN_HOST), "{host}");
        }
    }

    #[test]
    fn a_post_needs_the_origin_of_the_console() {
        let host = ("host", "localhost:7000");
        let denied = Decision::Deny(StatusCode::FORBIDDEN, FOREIGN_ORIGIN);
        let post = |origin| decide(&Method::POST, None, &[host, SIGNED_IN, ("origin", origin)]);
        assert_eq!(post("http://localhost:7000"), Decision::Allow);
        for origin in ["http://localhost:7001", "http://other.example", "null", "localhost:7000"] {
            assert_eq!(post(origin), denied, "{origin}");
        }
        assert_eq!(decide(&Method::POST, None, &[host, SIGNED_IN]), denied);
    }

    #[test]
    fn the_token_in_an_address_only_sets_the_cookie() {
        let host = ("host", "console.example");
        let denied = Decision::Deny(StatusCode::UNAUTHORIZED, NO_TOKEN);
        let cookie = "ssbroker_console_7000=0123456789abcdef; Path=/; HttpOnly; SameSite=Lax; Secure";
        let decision = decide(&Method::GET, Some(TOKEN), &[host, ("x-forwarded-proto", "https")]);
        assert_eq!(decision, Decision::SignIn(cookie.to_owned()));
        assert_eq!(
            decide(&Method::POST, Some(TOKEN), &[host, ("origin", "https://console.example")]),
            denied
        );
        assert_eq!(decide(&Method::GET, Some(""), &[host, ("cookie", "ssbroker_console_7000=0123")]), denied);
    }
}
