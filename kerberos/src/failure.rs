//! Why a login failed: a cause that programs can match on, and the Kerberos library's error text.

use std::fmt;

/// The cause of a failed login. The fix depends on the service, so the caller suggests it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub enum Cause {
    /// The library is not installed.
    LibraryMissing,
    /// This program is linked statically, and cannot load a library.
    StaticProgram,
    /// There is no ticket, and no keytab to get one with.
    NoTicket,
    /// The ticket has expired.
    TicketExpired,
    /// The KDC does not know the account of the client.
    UnknownClient,
    /// The KDC has locked the client's account, or requires a new password for it.
    ClientRefused,
    /// The key in the keytab does not match the account, because its password has changed.
    WrongKey,
    /// The KDC does not know the service.
    UnknownService,
    /// The KDC does not answer.
    KdcUnreachable,
    /// No realm is configured.
    NoRealm,
    /// No KDC is configured for the realm.
    NoKdc,
    /// The clocks of two machines differ too much.
    ClockSkew,
    /// The keytab lacks the key that the ticket was made for, or there is no keytab.
    NoServiceKey,
    /// Client and KDC, or client and server, have no kind of encryption in common.
    NoCommonEncryption,
    /// Anything else.
    Other,
}

/// Kerberos error codes, with their RFC 4120 numbers shifted into the library's range.
const CODES: [(i32, Cause); 23] = [
    (code(6), Cause::UnknownClient),
    (code(7), Cause::UnknownService),
    (code(14), Cause::NoCommonEncryption),
    (code(18), Cause::ClientRefused),
    (code(23), Cause::ClientRefused),
    (code(24), Cause::WrongKey),
    (code(31), Cause::NoServiceKey),
    (code(32), Cause::TicketExpired),
    (code(33), Cause::ClockSkew),
    (code(37), Cause::ClockSkew),
    (code(41), Cause::NoServiceKey),
    (code(44), Cause::NoServiceKey),
    (code(45), Cause::NoServiceKey),
    // The library's own codes begin at 128.
    (code(141), Cause::NoTicket),
    (code(154), Cause::NoKdc),
    (code(156), Cause::KdcUnreachable),
    (code(181), Cause::NoServiceKey),
    (code(195), Cause::NoTicket),
    (code(196), Cause::NoTicket),
    (code(210), Cause::WrongKey),
    (code(224), Cause::NoRealm),
    (code(230), Cause::NoServiceKey),
    (code(237), Cause::NoCommonEncryption),
];

/// Shifts a code into the library's range.
const fn code(number: i32) -> i32 {
    -1_765_328_384 + number
}

/// A failed login.
#[derive(Clone, PartialEq, Eq)]
pub struct Failure {
    cause: Cause,
    words: String,
    service: Option<String>,
}

impl Failure {
    /// Creates a failure with this cause and error text.
    #[must_use]
    pub fn new(cause: Cause, words: impl Into<String>) -> Self {
        Self { cause, words: words.into(), service: None }
    }

    /// Creates a failure from the mechanism's error code and the library's text for it.
    pub(crate) fn from_code(code: u32, words: String) -> Self {
        let known = CODES.iter().find(|(number, _)| number.cast_unsigned() == code);
        Self::new(known.map_or(Cause::Other, |(_, cause)| *cause), words)
    }

    pub(crate) fn about(mut self, service: Option<String>) -> Self {
        self.service = service;
        self
    }

    /// The cause of the failure.
    #[must_use]
    pub fn cause(&self) -> Cause {
        self.cause
    }

    /// The library's error text.
    #[must_use]
    pub fn words(&self) -> &str {
        &self.words
    }

    /// The service that was requested from the KDC, without its realm: `MSSQLSvc/db.corp.test:1433`.
    #[must_use]
    pub fn service(&self) -> Option<&str> {
        self.service.as_deref()
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Kerberos: {}", self.words)
    }
}

impl fmt::Debug for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:?} ({})", self.cause, self.words)
    }
}

impl std::error::Error for Failure {}

#[cfg(test)]
mod tests {
    use super::{Cause, Failure};

    /// The numbers as MIT Kerberos 1.20 gives them.
    #[test]
    fn each_code_of_the_library_has_its_cause() {
        for (code, cause) in [
            (-1_765_328_243, Cause::NoTicket),
            (-1_765_328_352, Cause::TicketExpired),
            (-1_765_328_377, Cause::UnknownService),
            (-1_765_328_378, Cause::UnknownClient),
            (-1_765_328_228, Cause::KdcUnreachable),
            (-1_765_328_230, Cause::NoKdc),
            (-1_765_328_160, Cause::NoRealm),
            (-1_765_328_347, Cause::ClockSkew),
            (-1_765_328_203, Cause::NoServiceKey),
            (22, Cause::Other),
        ] {
            let failure = Failure::from_code(i32::cast_unsigned(code), "why".to_owned());
            assert_eq!((failure.cause(), failure.to_string().as_str()), (cause, "Kerberos: why"));
        }
    }
}
