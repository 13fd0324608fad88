//! Error messages for a failed Windows login, each with a suggested fix for the administrator of the server or this
//! machine.

use ssbroker_kerberos::{Cause, Failure};

use super::super::platform::{IS_MACOS, IS_WINDOWS};
use crate::client::error::server_codes::{LOGIN_FAILED, LOGIN_UNTRUSTED};
use crate::client::error::{Error, ErrorKind};

/// The error for a client that could not get a ticket for the server.
pub(super) fn no_ticket_for_the_server(failure: Failure) -> Error {
    if IS_WINDOWS { of_sspi(&failure) } else { of_library(failure) }
}

/// SSPI's own error, and the SPN that it is about.
fn of_sspi(failure: &Failure) -> Error {
    let service = failure.service().map(|name| format!(" to {name}")).unwrap_or_default();
    let fix = match failure.cause() {
        Cause::KdcUnreachable => "check the network to the domain controller",
        Cause::NoTicket | Cause::ClientRefused => "check the account that logs in",
        Cause::ClockSkew => "set this machine's clock with 'w32tm /resync'",
        _ => {
            "check that the SPN belongs to SQL Server's account ('setspn -Q'), or name another one in 'Server SPN'"
        }
    };
    Error::new(kind(failure.cause()), format!("Windows login{service}: {}; {fix}", failure.words()))
}

fn of_library(failure: Failure) -> Error {
    let service = failure.service().unwrap_or("MSSQLSvc/host:port");
    let text = match failure.cause() {
        Cause::StaticProgram => {
            "this program is linked statically and cannot load Kerberos' library: use another build"
                .to_owned()
        }
        Cause::LibraryMissing if IS_MACOS => {
            "ssbroker has no Windows logins on macOS: use a SQL login or Microsoft Entra ID".to_owned()
        }
        Cause::LibraryMissing => {
            "the Kerberos library libgssapi_krb5.so.2 is not installed: install the package libgssapi-krb5-2 \
             (Debian, Ubuntu) or krb5-libs (Red Hat, Fedora, Alpine)"
                .to_owned()
        }
        Cause::NoTicket => {
            "there is no Kerberos ticket: run 'kinit user@REALM' as the user of this process, or name the \
             account's keytab in the variable KRB5_CLIENT_KTNAME"
                .to_owned()
        }
        Cause::TicketExpired => {
            "the Kerberos ticket has expired: run 'kinit' again, or name the account's keytab in the \
             variable KRB5_CLIENT_KTNAME, which renews it"
                .to_owned()
        }
        Cause::UnknownClient => {
            "the domain does not know the account: compare 'klist -k' with its name there".to_owned()
        }
        Cause::ClientRefused => {
            "the domain rejected the account: it is locked or disabled, or its password has expired"
                .to_owned()
        }
        Cause::WrongKey => {
            "the keytab does not match the account, whose password was changed: create it again".to_owned()
        }
        Cause::UnknownService => format!(
            "the domain knows no SPN {service}: a domain administrator runs 'setspn -S {service} \
             DOMAIN\\account' with the account that SQL Server runs under; connect by the server's full \
             name, not by an address"
        ),
        Cause::KdcUnreachable => {
            "no domain controller answers: check port 88 and 'kdc' in krb5.conf".to_owned()
        }
        Cause::NoRealm => "no realm is configured: set 'default_realm' in krb5.conf".to_owned(),
        Cause::NoKdc => {
            "the realm's domain controller is not known: set 'kdc' for the realm in krb5.conf".to_owned()
        }
        Cause::ClockSkew => {
            "the clocks differ by more than five minutes: set this machine's by NTP".to_owned()
        }
        Cause::NoCommonEncryption => {
            "the domain does not accept the encryption type of the account's key: create an AES key"
                .to_owned()
        }
        _ => format!("Kerberos reports: {}", failure.words()),
    };
    Error::new(kind(failure.cause()), format!("Windows login: {text}")).with_cause(failure)
}

/// Trying again may help only where a server is unreachable.
fn kind(cause: Cause) -> ErrorKind {
    match cause {
        Cause::LibraryMissing | Cause::StaticProgram => ErrorKind::Unsupported,
        Cause::KdcUnreachable => ErrorKind::Connect,
        _ => ErrorKind::LoginFailed,
    }
}

/// The error for a Kerberos library that is still waiting for the network when the connect timeout has nearly expired.
pub(super) fn silent_domain() -> Error {
    let setting = if IS_WINDOWS { "" } else { " and 'kdc' in krb5.conf" };
    let text = format!(
        "Windows login: no domain controller answers in the time to connect: check the network to it (port \
         88){setting}"
    );
    Error::new(ErrorKind::Connect, text)
}

/// The error for a server whose response to the token does not prove that it is the requested service.
pub(super) fn not_the_server(failure: Failure) -> Error {
    if IS_WINDOWS {
        return of_sspi(&failure);
    }
    let text = "Windows login: the server does not prove that it is the one named: it is another one, or \
                runs under another account than the one its SPN is registered for ('setspn -Q')";
    Error::new(ErrorKind::LoginFailed, text).with_cause(failure)
}

/// Adds an explanation for Windows accounts to the server's login error.
pub(in super::super) fn refused_by_server(error: Error) -> Error {
    let cause = match error.server_number() {
        Some(LOGIN_UNTRUSTED) => {
            "the server cannot check the ticket (is the SPN registered for the account SQL Server runs under, \
             'setspn -Q', and does its domain trust that of the account?)"
        }
        Some(LOGIN_FAILED) => {
            "the server has no login for the account (CREATE LOGIN [DOMAIN\\user] FROM WINDOWS)"
        }
        _ => return error,
    };
    let local =
        if IS_WINDOWS { " by TCP (for a server on this machine, begin 'Server' with lpc:)" } else { "" };
    error.during(format!(
        "Windows login: {cause}, or its Extended Protection is Allowed or Required, which ssbroker does not \
         support{local}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_of_sspi_keeps_its_words_and_names_no_tool_of_linux() {
        for (cause, kind) in
            [(Cause::NoTicket, ErrorKind::LoginFailed), (Cause::KdcUnreachable, ErrorKind::Connect)]
        {
            let error = of_sspi(&Failure::new(cause, "SSPI error 0x8009030E"));
            let text = error.to_string();
            assert!(error.kind() == kind && text.contains("0x8009030E"), "{error:?}");
            assert!(!text.contains("kinit") && !text.contains("krb5"), "{text}");
        }
    }

    #[test]
    fn each_cause_has_its_cure_and_only_a_silent_domain_is_tried_again() {
        for (cause, kind, cure) in [
            (
                Cause::LibraryMissing,
                ErrorKind::Unsupported,
                if IS_MACOS { "macOS" } else { "libgssapi-krb5-2" },
            ),
            (Cause::StaticProgram, ErrorKind::Unsupported, "linked statically"),
            (Cause::NoTicket, ErrorKind::LoginFailed, "kinit"),
            (Cause::TicketExpired, ErrorKind::LoginFailed, "KRB5_CLIENT_KTNAME"),
            (Cause::UnknownService, ErrorKind::LoginFailed, "setspn -S MSSQLSvc/"),
            (Cause::KdcUnreachable, ErrorKind::Connect, "port 88"),
            (Cause::NoRealm, ErrorKind::LoginFailed, "default_realm"),
            (Cause::ClockSkew, ErrorKind::LoginFailed, "NTP"),
            (Cause::Other, ErrorKind::LoginFailed, "its own words"),
        ] {
            let error = of_library(Failure::new(cause, "its own words"));
            assert!(error.kind() == kind && error.to_string().contains(cure), "{error:?}");
        }
    }
}
