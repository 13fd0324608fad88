//! The keywords of connection strings: those of ADO.NET, ODBC, OLE DB, JDBC and connection URLs, and how the library
//! treats each.
//!
//! A string that works with another driver should work here too. So a keyword that the library cannot follow is
//! ignored with a remark, and is rejected only if ignoring it would be unsafe. `keywords` interprets the values.

/// The meaning of a keyword.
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
    AccessToken,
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
    /// Requests behavior that this library does not offer. It is ignored with a remark.
    PassedOver(PassedOver),
    /// Rejected, because ignoring it would connect to something else or expose data that should be protected. Holds the
    /// reason.
    Refused(&'static str),
}

/// A setting that the library ignores with a remark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct PassedOver {
    /// For a flag, the value that matches the library's behavior and so needs no remark.
    pub(super) holds_anyway: Option<bool>,
    /// A description of what the library does instead.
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
const ONE_SERVER: Keyword = wish("only the named server is used; give the listener of an availability group");
const NOTHING_LOGGED: Keyword = wish("the driver writes no log of its own");
const NO_ENCLAVE: Keyword = wish("no column is decrypted, so no key is asked for");
const NO_FILE: Keyword = Keyword::Refused("a database file cannot be attached: name the database");
const NO_SOURCE: Keyword =
    Keyword::Refused("data source names are not resolved: write 'Server' and the other keywords");
const NO_CERTIFICATE: Keyword = Keyword::Refused("a login by a client certificate is not supported");
const TRUST_STORE: Keyword = wish(
    "the certificate is checked against this machine's authorities, and the PEM file in 'ServerCertificate'",
);
const OWN_TIMEOUTS: Keyword = wish("'Connect Timeout' and 'Command Timeout' apply");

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
    // The password is never returned, whatever these say.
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
    ("keepaliveinterval", wish("keep-alive probes are repeated every second")),
    ("retryexec", wish("the calling program retries failed operations")),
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
    ("accesstoken", Keyword::AccessToken),
    // JDBC, Prisma, SQLAlchemy and the driver for Go. Those for parts of the address are read by `url`.
    ("databasename", Keyword::Database),
    ("username", Keyword::User),
    ("querytimeout", Keyword::CommandTimeout),
    ("dialtimeout", Keyword::ConnectTimeout),
    ("appname", Keyword::ApplicationName),
    ("certificate", Keyword::ServerCertificate),
    ("trustservercertificateca", Keyword::ServerCertificate),
    ("connectionlimit", Keyword::MaxPoolSize),
    ("msiclientid", Keyword::User),
    ("fedauth", Keyword::Authentication),
    ("truststore", TRUST_STORE),
    ("sockettimeout", OWN_TIMEOUTS),
    ("pooltimeout", OWN_TIMEOUTS),
    ("locktimeout", OWN_TIMEOUTS),
    ("sslprotocol", wish("TLS 1.2 or 1.3 is used")),
    ("isolationlevel", wish("the library chooses the isolation level of its transactions")),
    ("authenticationscheme", Keyword::Ignored),
    ("sendstringparametersasunicode", Keyword::Ignored),
    ("sendtimeasdatetime", Keyword::Ignored),
    ("selectmethod", Keyword::Ignored),
    ("responsebuffering", Keyword::Ignored),
    ("lastupdatecount", Keyword::Ignored),
    ("xopenstates", Keyword::Ignored),
    ("disablestatementpooling", Keyword::Ignored),
    ("statementpoolingcachesize", Keyword::Ignored),
    ("enableprepareonfirstpreparedstatementcall", Keyword::Ignored),
    ("serverpreparedstatementdiscardthreshold", Keyword::Ignored),
    ("preparemethod", Keyword::Ignored),
    ("usebulkcopyforbatchinsert", Keyword::Ignored),
    ("cancelquerytimeout", Keyword::Ignored),
    ("delayloadinglobs", Keyword::Ignored),
    ("datetimeparametertype", Keyword::Ignored),
    ("jaasconfigurationname", Keyword::Ignored),
    ("servernameasace", Keyword::Ignored),
    ("truststoretype", Keyword::Ignored),
    ("truststorepassword", Keyword::Ignored),
    ("schema", Keyword::Ignored),
    ("autocommit", Keyword::Ignored),
    ("charset", Keyword::Ignored),
    ("tdsversion", Keyword::Ignored),
    ("log", Keyword::Ignored),
];

/// Normalizes a keyword to the form that the table uses.
pub(super) fn normalized(written: &str) -> String {
    let letters = written.chars().filter(|character| !character.is_whitespace() && *character != '_');
    letters.flat_map(char::to_lowercase).collect()
}

/// Looks up a keyword as the user wrote it.
pub(super) fn lookup(written: &str) -> Option<Keyword> {
    let wanted = normalized(written);
    KEYWORDS.iter().find(|(name, _)| *name == wanted).map(|(_, keyword)| *keyword)
}

/// The known keyword that was probably meant.
pub(super) fn nearest(written: &str) -> Option<&'static str> {
    crate::client::values::nearest(&normalized(written), KEYWORDS.iter().map(|(name, _)| *name))
}
