//! Translates connection URLs into the settings of a connection string.
//!
//! There are two forms. JDBC and Prisma write `sqlserver://host:port;name=value;..`. SQLAlchemy and the drivers
//! for Go and Node.js write `mssql://user:password@host:port/database?name=value&..`. No error repeats any
//! part of a URL.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

use super::connection_string::{EXAMPLE, Pair, Quoting, split_with};
use super::keyword_table::normalized;
use super::secrets::{contains_secret, mentions_secret};
use crate::client::error::{Error, Result};

const ENCODE_IT: &str = "in a login or password write @ as %40, / as %2F, ? as %3F, = as %3D and ; as %3B";

/// The scheme in lower case and the text after `://`, if the text is a URL.
pub(super) fn scheme(text: &str) -> Option<(String, &str)> {
    let (scheme, rest) = text.trim().split_once("://")?;
    let is_scheme = scheme.chars().all(|c| c.is_ascii_alphanumeric() || "+-._:".contains(c));
    is_scheme.then(|| (scheme.to_ascii_lowercase(), rest))
}

/// Whether the text after `://` continues with semicolon-separated properties.
pub(super) fn has_properties(rest: &str) -> bool {
    rest.find([';', '?']).is_some_and(|at| rest[at..].starts_with(';'))
}

/// The settings that a URL represents.
pub(super) fn read(scheme: &str, rest: &str) -> Result<Vec<Pair>> {
    let is_jdbc = scheme == "jdbc:sqlserver";
    // SQLAlchemy names its driver after a plus sign.
    let dialect = scheme.split('+').next().unwrap_or_default();
    if !is_jdbc && !matches!(dialect, "mssql" | "sqlserver") {
        return Err(Error::config(format!(
            "connection string: this kind of URL is not supported, only jdbc:sqlserver://, sqlserver:// and \
             mssql://; or write {EXAMPLE}"
        )));
    }

    let (login, rest) = take_login(rest)?;
    if login.is_some_and(contains_secret) {
        return Err(error(&format!(
            "a setting is not separated from the host, or the login has a '='; {ENCODE_IT}"
        )));
    }

    let (place, mut settings) = match has_properties(rest) {
        true => {
            let (place, properties) = rest.split_once(';').unwrap_or((rest, ""));
            (place, split_with(properties, Quoting::Braces)?)
        }
        false => {
            let (place, query) = rest.split_once('?').unwrap_or((rest, ""));
            (place, query_settings(query)?)
        }
    };
    if rest.contains('@') {
        // What looks like settings may be a password with characters that should have been encoded.
        settings.iter_mut().for_each(|pair| pair.may_be_secret = true);
    }

    if let Some(odbc) = take(&mut settings, &["odbcconnect"]) {
        return split_with(&odbc, Quoting::Braces);
    }

    let mut pairs = place_settings(place, dialect == "sqlserver", &mut settings)?;
    if let Some(login) = login {
        let (user, password) = login.split_once(':').unwrap_or((login, ""));
        pairs.push(Pair::derived("User ID", decode(user)?));
        pairs.push(Pair::derived("Password", decode(password)?));
    }
    pairs.extend(settings.into_iter().map(with_usual_value));
    Ok(pairs)
}

/// Takes `user:password@` off the front. Special characters that were not percent-encoded are accepted where the URL is
/// still unambiguous.
fn take_login(text: &str) -> Result<(Option<&str>, &str)> {
    let (authority, tail) = text.split_at(text.find(['/', '?', ';']).unwrap_or(text.len()));
    let Some((before, _)) = tail.split_once('@') else {
        return Ok(text.rsplit_once('@').map_or((None, text), |(login, rest)| (Some(login), rest)));
    };
    let is_in_setting = before.split_once(['?', ';']).is_some_and(|(_, settings)| settings.contains('='));
    let has_login = authority.contains('@');
    if !has_login && is_in_setting && host_and_port(authority).is_ok() {
        return Ok((None, text));
    }
    match text.split_once('@') {
        Some((login, rest)) if !has_login && !rest.contains('@') => Ok((Some(login), rest)),
        _ => Err(error(&format!("it is not clear which @ ends the login; {ENCODE_IT}"))),
    }
}

/// `host`, `host:port`, `host,port` or `[address]:port`.
fn host_and_port(authority: &str) -> Result<(&str, Option<&str>)> {
    let after_address = authority.find(']').unwrap_or_default();
    let Some(at) = authority[after_address..].find([':', ',']) else { return Ok((authority, None)) };
    let host = &authority[..after_address + at];
    let port = &authority[after_address + at + 1..];
    match port.parse::<u16>() {
        Ok(_) => Ok((host, Some(port))),
        Err(_) => Err(error(&format!("the port is not a number from 1 to 65535; {ENCODE_IT}"))),
    }
}

/// `Server` and `Database`, from `host:port/path` and the settings that name parts of the address.
fn place_settings(place: &str, is_go_scheme: bool, settings: &mut Vec<Pair>) -> Result<Vec<Pair>> {
    let (authority, path) = place.split_once('/').unwrap_or((place, ""));
    let (host, port) = host_and_port(authority)?;
    let mut server = take(settings, &["servername", "server", "host"]).map_or_else(|| decode(host), Ok)?;
    let port = take(settings, &["portnumber", "port"]).or(port.map(str::to_owned));
    let mut instance = take(settings, &["instancename", "instance"]);
    let mut database = take(settings, &["database", "databasename", "initialcatalog"]);

    let segments: Vec<&str> = path.split('/').filter(|segment| !segment.is_empty()).collect();
    match segments[..] {
        [] => {}
        [only] if database.is_some() && is_go_scheme => instance = Some(decode(only)?),
        [_] if is_go_scheme && port.is_none() && instance.is_none() => {
            return Err(error(
                "the path may name an instance or a database; write ?instance=NAME or ?database=NAME",
            ));
        }
        [only] => database = database.or(Some(decode(only)?)),
        [first, second] => {
            instance = Some(decode(first)?);
            database = database.or(Some(decode(second)?));
        }
        _ => return Err(error("the path has more parts than /INSTANCE/DATABASE")),
    }

    server.extend(instance.filter(|_| !host.contains('\\')).map(|instance| format!("\\{instance}")));
    server.extend(port.map(|port| format!(",{port}")));
    Ok(vec![Pair::derived("Server", server), Pair::derived("Database", database.unwrap_or_default())])
}

/// The settings of `name=value&..`.
fn query_settings(query: &str) -> Result<Vec<Pair>> {
    let mut may_be_secret = false;
    let parts = query.split('&').filter(|part| !part.is_empty());
    let setting = |(part, position): (&str, usize)| {
        let part = part.replace('+', " ");
        let Some((keyword, value)) = part.split_once('=') else {
            return Err(error(&format!("'=' is missing in setting {position}; in a value write & as %26")));
        };
        let keyword = decode(keyword)?;
        let value = decode(value)?;
        may_be_secret |= mentions_secret(&keyword) || mentions_secret(&value);
        Ok(Pair { keyword, value, position, may_be_secret })
    };
    parts.zip(1..).map(setting).collect()
}

/// Removes the settings with one of these keywords, and returns the last value unless it is empty.
fn take(settings: &mut Vec<Pair>, keywords: &[&str]) -> Option<String> {
    let taken = settings.extract_if(.., |pair| keywords.contains(&normalized(&pair.keyword).as_str()));
    taken.last().map(|pair| pair.value).filter(|value| !value.is_empty())
}

/// Translates the values that only the drivers with URLs know.
fn with_usual_value(mut pair: Pair) -> Pair {
    match (normalized(&pair.keyword).as_str(), pair.value.to_ascii_lowercase().as_str()) {
        ("encrypt", "disable") => "danger_plaintext".clone_into(&mut pair.value),
        // JDBC's ways to ask for the default.
        ("querytimeout" | "packetsize", "-1") | ("packetsize" | "logintimeout", "0") => pair.value.clear(),
        _ => {}
    }
    pair
}

/// Resolves percent-encoding. A `%` without two hexadecimal digits is kept as it is, as in Python.
fn decode(text: &str) -> Result<String> {
    let bytes = percent_decode_str(text).collect();
    String::from_utf8(bytes).map_err(|_| error("its percent-encoding is not UTF-8; write % as %25"))
}

/// Percent-encodes everything but letters, digits and `-._~`.
pub(super) fn encode(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}

fn error(problem: &str) -> Error {
    Error::config(format!("connection URL: {problem}"))
}
