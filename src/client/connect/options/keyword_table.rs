//! The keywords of connection strings: those of ADO.NET, ODBC and OLE DB, and what the library makes of each.
//!
//! A string that has served another driver is to go on working. So what asks for something the library does
//! otherwise is passed over with a remark, and only what would be unsafe to pass over is refused. The table
//! is the reason for this file's length. Nothing here reads a value.

use crate::client::error::{Error, Result};

/// What a keyword is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Keyword {
    Server,
    Database,
    User,
    Password,
    Encrypt,
    TrustServerCertificate,
    ServerCertificate,
    HostNameInCertificate,
    ConnectTimeout,
    CommandTimeout,
    ApplicationName,
    ApplicationIntent,
    MultiSubnetFailover,
    PacketSize,
    DirectRequests,
    WorkstationId,
    IntegratedSecurity,
    Authentication,
    ServerSpn,
    MaxPoolSize,
    MinPoolSize,
    ConnectionLifetime,
    ConnectRetryCount,
    ConnectRetryInterval,
    KeepAlive,
    AddressPreference,
    NetworkLibrary,
    ColumnEncryption,
    /// Has no meaning outside the driver it was written for, and may stay in the string.
    Ignored,
    /// Asks for something that is done otherwise here.
    PassedOver(PassedOver),
    /// Would connect to something else, or give away what was to be protected. The reason.
    Refused(&'static str),
}

/// A wish that is not followed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PassedOver {
    /// The value that asks for what holds anyway, if it is a flag.
    pub(super) holds_anyway: Option<bool>,
    /// What holds instead.
    pub(super) instead: &'static str,
}

const fn flag(holds_anyway: bool, instead: &'static str) -> Keyword {
    Keyword::PassedOver(PassedOver { holds_anyway: Some(holds_anyway), instead })
}

const fn wish(instead: &'static str) -> Keyword {
    Keyword::PassedOver(PassedOver { holds_anyway: None, instead })
}

const ONE_REQUEST: Keyword =
    flag(false, "a connection carries one request at a time, and the pool makes as many as are needed");
const NO_DISTRIBUTED: &str = "connections take part in no distributed transaction";
const LANGUAGE: Keyword = wish("the default language of the login is used");
const ONE_SERVER: Keyword =
    wish("only the server named is connected to; name the listener of an availability group");
const NOTHING_LOGGED: Keyword = wish("the driver writes no log of its own");
const NO_ENCLAVE: Keyword = wish("no column is decrypted, so no key is asked for");
const NO_FILE: Keyword = Keyword::Refused("a database file cannot be attached: name the database");
const NO_SOURCE: Keyword =
    Keyword::Refused("a data source is not looked up: write what it holds, 'Server' and the rest");
const NO_CERTIFICATE: Keyword = Keyword::Refused("a login by a client certificate is not supported");

/// Lower case, without blanks and underscores.
const KEYWORDS: &[(&str, Keyword)] = &[
    ("server", Keyword::Server),
    ("datasource", Keyword::Server),
    ("addr", Keyword::Server),
    ("address", Keyword::Server),
    ("networkaddress", Keyword::Server),
    ("database", Keyword::Database),
    ("initialcatalog", Keyword::Database),
    ("userid", Keyword::User),
    ("uid", Keyword::User),
    ("user", Keyword::User),
    ("password", Keyword::Password),
    ("pwd", Keyword::Password),
    ("encrypt", Keyword::Encrypt),
    ("useencryptionfordata", Keyword::Encrypt),
    ("trustservercertificate", Keyword::TrustServerCertificate),
    ("servercertificate", Keyword::ServerCertificate),
    ("hostnameincertificate", Keyword::HostNameInCertificate),
    ("connecttimeout", Keyword::ConnectTimeout),
    ("connectiontimeout", Keyword::ConnectTimeout),
    ("logintimeout", Keyword::ConnectTimeout),
    ("timeout", Keyword::ConnectTimeout),
    ("commandtimeout", Keyword::CommandTimeout),
    ("generaltimeout", Keyword::CommandTimeout),
    ("applicationname", Keyword::ApplicationName),
    ("app", Keyword::ApplicationName),
    ("applicationintent", Keyword::ApplicationIntent),
    ("multisubnetfailover", Keyword::MultiSubnetFailover),
    ("packetsize", Keyword::PacketSize),
    ("directrequests", Keyword::DirectRequests),
    ("workstationid", Keyword::WorkstationId),
    ("wsid", Keyword::WorkstationId),
    ("integratedsecurity", Keyword::IntegratedSecurity),
    ("trustedconnection", Keyword::IntegratedSecurity),
    ("authentication", Keyword::Authentication),
    ("maxpoolsize", Keyword::MaxPoolSize),
    ("minpoolsize", Keyword::MinPoolSize),
    ("connectionlifetime", Keyword::ConnectionLifetime),
    ("loadbalancetimeout", Keyword::ConnectionLifetime),
    ("connectretrycount", Keyword::ConnectRetryCount),
    ("connectretryinterval", Keyword::ConnectRetryInterval),
    ("keepalive", Keyword::KeepAlive),
    ("ipaddresspreference", Keyword::AddressPreference),
    ("networklibrary", Keyword::NetworkLibrary),
    ("network", Keyword::NetworkLibrary),
    ("net", Keyword::NetworkLibrary),
    ("columnencryptionsetting", Keyword::ColumnEncryption),
    ("columnencryption", Keyword::ColumnEncryption),
    // The password is never given back, whatever these say.
    ("persistsecurityinfo", Keyword::Ignored),
    ("persistsecurity", Keyword::Ignored),
    ("persistsensitive", Keyword::Ignored),
    ("persistencrypted", Keyword::Ignored),
    ("encryptpassword", Keyword::Ignored),
    ("maskpassword", Keyword::Ignored),
    ("cacheauthentication", Keyword::Ignored),
    // Which driver reads the string, and how it works inside.
    ("driver", Keyword::Ignored),
    ("provider", Keyword::Ignored),
    ("description", Keyword::Ignored),
    ("poolblockingperiod", Keyword::Ignored),
    ("asynchronousprocessing", Keyword::Ignored),
    ("async", Keyword::Ignored),
    ("connectionreset", Keyword::Ignored),
    ("typesystemversion", Keyword::Ignored),
    ("transparentnetworkipresolution", Keyword::Ignored),
    ("autotranslate", Keyword::Ignored),
    ("datatypecompatibility", Keyword::Ignored),
    ("localeidentifier", Keyword::Ignored),
    ("longasmax", Keyword::Ignored),
    ("oledbservices", Keyword::Ignored),
    ("prompt", Keyword::Ignored),
    ("regional", Keyword::Ignored),
    ("tagwithcolumncollationwhenpossible", Keyword::Ignored),
    ("usefmtonly", Keyword::Ignored),
    ("useprocedureforprepare", Keyword::Ignored),
    ("useprocforprepare", Keyword::Ignored),
    ("windowhandle", Keyword::Ignored),
    ("pooling", flag(true, "connections are pooled; 'Max Pool Size=1' keeps it to one")),
    ("multipleactiveresultsets", ONE_REQUEST),
    ("marsconnection", ONE_REQUEST),
    ("marsconn", ONE_REQUEST),
    ("currentlanguage", LANGUAGE),
    ("language", LANGUAGE),
    ("failoverpartner", ONE_SERVER),
    ("failoverpartnerspn", ONE_SERVER),
    ("serverspn", Keyword::ServerSpn),
    ("enlist", flag(false, NO_DISTRIBUTED)),
    ("transactionbinding", wish(NO_DISTRIBUTED)),
    ("replication", flag(false, "an ordinary connection is made")),
    ("ansinpw", flag(true, "ANSI_NULLS, ANSI_PADDING and ANSI_WARNINGS are on")),
    ("quotedid", flag(true, "QUOTED_IDENTIFIER is on")),
    ("keepaliveinterval", wish("a silent server is asked again every second")),
    ("retryexec", wish("what failed is repeated by the program that asked for it")),
    ("querylogon", NOTHING_LOGGED),
    ("querylogfile", NOTHING_LOGGED),
    ("querylogtime", NOTHING_LOGGED),
    ("statslogon", NOTHING_LOGGED),
    ("statslogfile", NOTHING_LOGGED),
    ("attestationprotocol", NO_ENCLAVE),
    ("enclaveattestationurl", NO_ENCLAVE),
    ("keystoreauthentication", NO_ENCLAVE),
    ("keystoreprincipalid", NO_ENCLAVE),
    ("keystoresecret", NO_ENCLAVE),
    ("attachdbfilename", NO_FILE),
    ("extendedproperties", NO_FILE),
    ("initialfilename", NO_FILE),
    ("userinstance", Keyword::Refused("user instances are not supported")),
    ("contextconnection", Keyword::Refused("there is no context connection outside the server")),
    ("dsn", NO_SOURCE),
    ("filedsn", NO_SOURCE),
    ("filename", NO_SOURCE),
    ("clientcertificate", NO_CERTIFICATE),
    ("clientkey", NO_CERTIFICATE),
    (
        "accesstoken",
        Keyword::Refused("write 'Authentication=AccessToken' and call BrokerOptions::with_token_provider"),
    ),
];

/// The keyword behind what is written.
///
/// `follows_password`: an unknown keyword may be the rest of a password that holds a semicolon, and is not
/// named.
pub(super) fn find(written: &str, follows_password: bool) -> Result<Keyword> {
    let wanted: String = written
        .chars()
        .filter(|character| !character.is_whitespace() && *character != '_')
        .flat_map(char::to_lowercase)
        .collect();
    if let Some((_, keyword)) = KEYWORDS.iter().find(|(name, _)| *name == wanted) {
        return Ok(*keyword);
    }
    if follows_password {
        return Err(Error::config(
            "connection string: the keyword after the password is not known (a value that holds ';' must be \
             quoted)",
        ));
    }
    let nearest = KEYWORDS.iter().map(|(name, _)| (edit_distance(&wanted, name), *name)).min();
    let hint = match nearest {
        Some((distance, name)) if distance <= 3 => format!("; did you mean '{name}'?"),
        _ => String::new(),
    };
    Err(Error::config(format!("connection string: the keyword '{written}' is not known{hint}")))
}

/// Levenshtein distance, for naming the keyword that was probably meant.
fn edit_distance(left: &str, right: &str) -> usize {
    let right: Vec<char> = right.chars().collect();
    let mut row: Vec<usize> = (0..=right.len()).collect();
    for (at, character) in left.chars().enumerate() {
        let mut diagonal = std::mem::replace(&mut row[0], at + 1);
        for (column, other) in right.iter().enumerate() {
            let replaced = diagonal + usize::from(character != *other);
            diagonal = row[column + 1];
            row[column + 1] = replaced.min(diagonal + 1).min(row[column] + 1);
        }
    }
    row[right.len()]
}
