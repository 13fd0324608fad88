//! How the options were given, so that advice in an error names something that the user can type.

/// The way in which a user has made the options.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Interface {
    /// A connection string or URL.
    ConnectionString,
    /// `BrokerOptions::new` and its methods.
    Builder,
    /// `-S` and the options that go with it.
    CommandLine,
}

/// The advice about certificates as it is written for connection strings, and its counterparts for the builder
/// and for the command line.
const CERTIFICATE_OPTIONS: [[&str; 3]; 3] = [
    [
        "write 'TrustServerCertificate=true'",
        "call BrokerOptions::trusting_any_certificate",
        "add -C (--trust-certificate)",
    ],
    ["'ServerCertificate'", "BrokerOptions::trusting_certificate_file", "-J (--server-certificate)"],
    [
        "'HostNameInCertificate'",
        "BrokerOptions::with_host_name_in_certificate",
        "-F (--host-name-in-certificate)",
    ],
];

impl Interface {
    /// The text of a certificate error with the options of this interface.
    pub(crate) fn reword(self, text: &str) -> String {
        let column = match self {
            Self::ConnectionString => 0,
            Self::Builder => 1,
            Self::CommandLine => 2,
        };
        CERTIFICATE_OPTIONS.iter().fold(text.to_owned(), |text, names| text.replace(names[0], names[column]))
    }
}
