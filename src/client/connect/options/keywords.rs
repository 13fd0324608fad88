//! What each keyword of a connection string does to the options.
//!
//! Which keywords there are, and which are ignored or rejected, is listed in `keyword_table`.

use std::time::Duration;

use super::authentication::{Authentication, SUPPORTED, Unusable};
use super::connection_string::{EXAMPLE, Pair, QUOTE_IT, split};
use super::keyword_table::{Keyword, PassedOver, lookup, nearest};
use super::login::{LoginWords, Secret};
use super::secrets::contains_secret;
use super::server::{Protocol, ServerAddress};
use super::token_source::TokenSource;
use super::{AddressPreference, BrokerOptions, Encryption, FOR_EVER, Interface, LARGEST_PACKET, url};
use crate::client::error::{Error, Result};

/// The settings of a connection string or URL.
pub(super) fn settings(text: &str) -> Result<Vec<Pair>> {
    reject_wrapped(text)?;
    match url::scheme(text) {
        Some((scheme, rest)) => url::read(&scheme, rest),
        None => split(text),
    }
}

/// Names the mistake if a connection string was pasted together with what surrounded it.
fn reject_wrapped(text: &str) -> Result<()> {
    if text.trim_start().starts_with(['"', '\'']) {
        return Err(Error::config(
            "connection string: it begins with a quote; remove the quotes around it, which Docker's --env-file and \
             `set` in cmd.exe keep",
        ));
    }

    let mut keywords = text.split(';').filter_map(|setting| Some(setting.split_once('=')?.0.trim()));
    if keywords.any(|keyword| keyword.eq_ignore_ascii_case("provider connection string")) {
        return Err(Error::config(
            "connection string: it is one for Entity Framework; use only the value of its 'provider connection string', \
             without the quotes",
        ));
    }
    Ok(())
}

/// Reads a connection string or URL into checked options. No error repeats a value: it may hold a password
/// that a missing or surplus semicolon has put there.
pub(super) fn read(text: &str) -> Result<BrokerOptions> {
    let pairs = settings(text)?;
    if !pairs.is_empty() && pairs.iter().all(|pair| lookup(&pair.keyword).is_none()) {
        return Err(Error::config(format!(
            "connection string: none of its keywords is known; write {EXAMPLE}"
        )));
    }

    let mut server = None;
    let mut settings = Vec::new();
    // Without a server, the text may not be a connection string at all, but a password in the wrong variable.
    let has_server = pairs.iter().any(|pair| lookup(&pair.keyword) == Some(Keyword::Server));
    for mut pair in pairs {
        pair.may_be_secret |= !has_server;
        let keyword = lookup(&pair.keyword).ok_or_else(|| unknown(&pair))?;
        require_no_secret(keyword, &pair)?;
        match keyword {
            Keyword::Server => server = Some(pair.value),
            Keyword::Ignored => {}
            Keyword::Refused(reason) => refuse(&pair, reason)?,
            _ => note(&mut settings, keyword, pair),
        }
    }

    let server = server.ok_or_else(|| Error::config("connection string: 'Server' is missing"))?;
    let mut options = BrokerOptions::new(&server, "", "")?;
    options.interface = Interface::ConnectionString;

    let mut login = LoginWords::default();
    let names_largest = settings.iter().any(|(keyword, _)| *keyword == Keyword::MaxPoolSize);
    for (keyword, pair) in settings {
        match keyword {
            Keyword::User
            | Keyword::Password
            | Keyword::IntegratedSecurity
            | Keyword::Authentication
            | Keyword::AccessToken => {
                apply_login(&mut login, keyword, pair)?;
            }
            _ => apply(&mut options, keyword, pair)?,
        }
    }

    if login.has_idle_user() {
        options.remarks.push(remark(
            "User ID",
            "'Integrated Security' logs in with the Kerberos ticket of this process",
        ));
    }
    options.login = login.login(&options.host)?;

    if !names_largest {
        // ADO.NET's default maximum is larger than ours, so a `Min Pool Size` given alone raises the maximum.
        options.max_pool_size = options.max_pool_size.max(options.min_pool_size);
    }
    options.check()
}

/// The host of a connection string that has integrated security and no keyword about TLS. Older drivers check no
/// certificate for such a string. `None` for any other string, and for a URL, which they do not read.
pub(crate) fn windows_login_host_without_tls(text: &str) -> Result<Option<String>> {
    if url::scheme(text).is_some() {
        return Ok(None);
    }
    let pairs = settings(text)?;
    let setting = |keyword| {
        pairs
            .iter()
            .rfind(|pair| lookup(&pair.keyword) == Some(keyword))
            .filter(|pair| !pair.value.is_empty())
    };

    let tls = [
        Keyword::Encrypt,
        Keyword::TrustServerCertificate,
        Keyword::ServerCertificate,
        Keyword::HostNameInCertificate,
    ];
    let has_tls = tls.into_iter().any(|keyword| setting(keyword).is_some());
    match (setting(Keyword::Server), setting(Keyword::IntegratedSecurity)) {
        (Some(server), Some(login)) if !has_tls && is_integrated(&login.keyword, &login.value)? => {
            Ok(Some(ServerAddress::parse(&server.value)?.host))
        }
        _ => Ok(None),
    }
}

/// The error for an unknown keyword, which is repeated only if it cannot be part of a password.
fn unknown(Pair { keyword, position, may_be_secret, .. }: &Pair) -> Error {
    let is_word = keyword.len() <= 40 && keyword.chars().all(|c| c.is_alphanumeric() || " _-".contains(c));
    let hint = nearest(keyword).map(|name| format!("; did you mean '{name}'?"));
    Error::config(match (is_word && !may_be_secret, hint) {
        (true, hint) => {
            format!("connection string: the keyword '{keyword}' is not known{}", hint.unwrap_or_default())
        }
        (false, Some(hint)) => {
            format!("connection string: the keyword of setting {position} is not known{hint}")
        }
        (false, None) => format!(
            "connection string: the keyword of setting {position} is not known, and is not shown because it may \
             be part of a password ({QUOTE_IT})"
        ),
    })
}

/// Names of servers, databases, logins and files appear in errors and logs, so they must not have swallowed
/// the password that follows them.
fn require_no_secret(keyword: Keyword, pair: &Pair) -> Result<()> {
    let is_never_shown = matches!(
        keyword,
        Keyword::Password
            | Keyword::AccessToken
            | Keyword::PassedOver(_)
            | Keyword::Refused(_)
            | Keyword::Ignored
    );
    if is_never_shown || !contains_secret(&pair.value) {
        return Ok(());
    }
    Err(Error::config(format!(
        "connection string: the value of '{}' contains a password or a URL; end each setting with ';' (with \
         '&' after the '?' of a URL)",
        pair.keyword
    )))
}

/// The last value of a keyword wins, and an empty value selects the default, as in ADO.NET.
fn note(settings: &mut Vec<(Keyword, Pair)>, keyword: Keyword, pair: Pair) {
    settings.retain(|(earlier, _)| *earlier != keyword);
    if !pair.value.is_empty() {
        settings.push((keyword, pair));
    }
}

fn apply_login(
    login: &mut LoginWords,
    keyword: Keyword,
    Pair { keyword: written, value, .. }: Pair,
) -> Result<()> {
    match keyword {
        Keyword::User => login.user = value,
        Keyword::Password => login.password = Secret::new(value),
        Keyword::IntegratedSecurity => login.integrated = is_integrated(&written, &value)?,
        Keyword::AccessToken => login.token = Some(TokenSource::of_keyword(&value)?),
        _ => login.authentication = authentication(&written, &value)?,
    }
    Ok(())
}

fn apply(
    options: &mut BrokerOptions,
    keyword: Keyword,
    Pair { keyword: written, value, .. }: Pair,
) -> Result<()> {
    match keyword {
        Keyword::Database => options.database = Some(value),
        Keyword::Encrypt => options.encryption = encryption(&written, &value)?,
        Keyword::DirectRequests => options.direct_requests = flag(&written, &value)?,
        Keyword::TrustServerCertificate => options.trust_server_certificate = flag(&written, &value)?,
        Keyword::ServerCertificate => options.certificate_authority = Some(value.into()),
        Keyword::HostNameInCertificate => options.host_name_in_certificate = Some(value),
        Keyword::ApplicationName => options.application_name = value,
        Keyword::ApplicationIntent => options.read_only = read_only(&written, &value)?,
        Keyword::PacketSize => options.packet_size = packet_size(&written, &value)?,
        Keyword::WorkstationId => options.workstation = Some(value),
        Keyword::MultiSubnetFailover => options.multi_subnet_failover = flag(&written, &value)?,
        Keyword::AddressPreference => options.address_preference = preference(&written, &value)?,
        // Without integrated security it has no meaning, as in ADO.NET.
        Keyword::ServerSpn => options.server_spn = Some(value),
        Keyword::NetworkLibrary => apply_network(options, &written, &value),
        Keyword::ColumnEncryption => require_disabled(&written, &value)?,
        Keyword::PassedOver(wish) => options.remarks.extend(passed_over(&written, &value, wish)),
        _ => apply_number(options, keyword, &written, &value)?,
    }
    Ok(())
}

/// The keywords whose value is a whole number: times in seconds, and counts.
fn apply_number(options: &mut BrokerOptions, keyword: Keyword, written: &str, value: &str) -> Result<()> {
    let count = number(written, value)?;
    let seconds = Duration::from_secs(count.into());
    let unless_zero = (count > 0).then_some(seconds);

    match keyword {
        Keyword::ConnectTimeout => {
            options.connect_timeout = unless_zero.unwrap_or(FOR_EVER);
            // 0 removes the limit on a connection attempt, but the pool keeps its acquire timeout.
            options.acquire_timeout = options.acquire_timeout.max(seconds);
        }
        Keyword::CommandTimeout => options.command_timeout = unless_zero,
        Keyword::KeepAlive => options.tcp_keepalive = unless_zero,
        Keyword::ConnectionLifetime => options.connection_lifetime = unless_zero,
        Keyword::ConnectRetryCount => {
            options.connect_retries = Some(within(written, count, 0..=255)?);
        }
        Keyword::ConnectRetryInterval => {
            within(written, count, 1..=60)?;
            options.connect_retry_interval = Some(seconds);
        }
        Keyword::MaxPoolSize => {
            options.max_pool_size = count.max(1);
            options.chosen_pool_size = Some(count.max(1));
        }
        _ => options.min_pool_size = count,
    }
    Ok(())
}

fn wrong(keyword: &str, expected: &str) -> Error {
    Error::config(format!("connection string: the value of '{keyword}' is not valid; expected {expected}"))
}

fn flag(keyword: &str, value: &str) -> Result<bool> {
    match value.to_ascii_lowercase().as_str() {
        "true" | "yes" | "1" => Ok(true),
        "false" | "no" | "0" => Ok(false),
        _ => Err(wrong(keyword, "true or false")),
    }
}

fn is_integrated(keyword: &str, value: &str) -> Result<bool> {
    Ok(value.eq_ignore_ascii_case("sspi") || flag(keyword, value)?)
}

fn number(keyword: &str, value: &str) -> Result<u32> {
    value.parse().map_err(|_| wrong(keyword, "a whole number"))
}

fn encryption(keyword: &str, value: &str) -> Result<Encryption> {
    match value.to_ascii_lowercase().as_str() {
        "true" | "yes" | "1" | "mandatory" => Ok(Encryption::Required),
        "false" | "no" | "0" | "optional" => Ok(Encryption::LoginOnly),
        "strict" => Ok(Encryption::Strict),
        "danger_plaintext" => Ok(Encryption::Never),
        _ => Err(wrong(keyword, "true, false or strict")),
    }
}

fn read_only(keyword: &str, value: &str) -> Result<bool> {
    match value.to_ascii_lowercase().as_str() {
        "readonly" => Ok(true),
        "readwrite" => Ok(false),
        _ => Err(wrong(keyword, "ReadOnly or ReadWrite")),
    }
}

fn within(keyword: &str, value: u32, range: std::ops::RangeInclusive<u32>) -> Result<u32> {
    if range.contains(&value) {
        return Ok(value);
    }
    Err(wrong(keyword, &format!("{} to {}", range.start(), range.end())))
}

fn preference(keyword: &str, value: &str) -> Result<AddressPreference> {
    match value.to_ascii_lowercase().as_str() {
        "ipv4first" => Ok(AddressPreference::V4),
        "ipv6first" => Ok(AddressPreference::V6),
        "useplatformdefault" => Ok(AddressPreference::Platform),
        _ => Err(wrong(keyword, "IPv4First, IPv6First or UsePlatformDefault")),
    }
}

/// ADO.NET allows a size one byte larger than a packet header can express. The server decides the final size anyway.
fn packet_size(keyword: &str, value: &str) -> Result<u32> {
    let size = number(keyword, value)?;
    Ok(if size == LARGEST_PACKET + 1 { LARGEST_PACKET } else { size })
}

/// `dbmssocn` is the old name of TCP.
fn apply_network(options: &mut BrokerOptions, keyword: &str, value: &str) {
    let is_tcp = ["dbmssocn", "tcp"].iter().any(|tcp| value.eq_ignore_ascii_case(tcp));
    if options.protocol.is_pipe() {
        options.remarks.push(remark(keyword, "'Server' names the protocol"));
    } else if is_tcp {
        options.protocol = Protocol::Tcp;
    } else {
        options.remarks.push(remark(
            keyword,
            "the connection uses tcp; on Windows, 'Server' can begin with np: or lpc:",
        ));
    }
}

/// The remark for an ignored setting, or `None` if its value matches what the library does anyway.
fn passed_over(keyword: &str, value: &str, wish: PassedOver) -> Option<String> {
    let holds_anyway =
        wish.holds_anyway.is_some_and(|holds| flag(keyword, value).is_ok_and(|asked| asked == holds));
    (!holds_anyway).then(|| remark(keyword, wish.instead))
}

fn remark(keyword: &str, instead: &str) -> String {
    format!("connection string: '{keyword}' is ignored: {instead}")
}

fn require_disabled(keyword: &str, value: &str) -> Result<()> {
    if value.eq_ignore_ascii_case("disabled") {
        return Ok(());
    }
    Err(refusal(keyword, "always encrypted columns are not supported"))
}

fn authentication(keyword: &str, value: &str) -> Result<Authentication> {
    Authentication::parse(value).map_err(|unusable| match unusable {
        Unusable::Unsupported(method) => Error::config(format!(
            "connection string: '{keyword}={method}' is not supported; use {SUPPORTED}"
        )),
        Unusable::Unknown => wrong(keyword, SUPPORTED),
    })
}

fn refusal(keyword: &str, reason: &str) -> Error {
    Error::config(format!("connection string: '{keyword}' is not supported: {reason}"))
}

/// Rejects an unsupported setting, unless its value is empty or false.
fn refuse(Pair { keyword, value, .. }: &Pair, reason: &str) -> Result<()> {
    let asks_for_nothing = value.is_empty() || flag(keyword, value).is_ok_and(|asked| !asked);
    if asks_for_nothing { Ok(()) } else { Err(refusal(keyword, reason)) }
}
