//! Whether the connection string of an old file checks the server's certificate.
//!
//! Microsoft's External Activator checks none unless the string asks for encryption, and a default SQL Server has a
//! certificate that cannot be checked. So a Windows login without a TLS keyword accepts the certificate of a server on
//! this machine, where no network is in between. In `activator.toml` the same string checks it.

use super::convert::Target;
use super::fault::FaultReport;
use super::raw::{Format, Located};
use crate::activator::platform;
use crate::client::{is_this_machine, windows_login_host_without_tls};

const TRUST: &str = "TrustServerCertificate=true";
const CHECK: &str = "Encrypt=true";

/// Returns the connection string of an old file as the client has to get it, and reports what applies to it.
pub(super) fn of_old_file(connection: &str, line: u32, report: &mut FaultReport) -> String {
    let Ok(Some(host)) = windows_login_host_without_tls(connection) else { return connection.to_owned() };

    if is_this_machine(&host) || host.eq_ignore_ascii_case(&platform::host_name()) {
        let text = format!(
            "connection string: the server is on this machine, so its certificate is accepted without a check, as \
             with '{TRUST}'; the connection is still encrypted"
        );
        report.warn(line, text);
        return with(connection, TRUST);
    }

    let text = format!(
        "connection string: the certificate of another host is checked, which Microsoft's External Activator did not \
         do; add '{TRUST}' if it is self-signed and you trust the network, or else '{CHECK}'"
    );
    report.warn(line, text);
    connection.to_owned()
}

/// Adds the keyword with which a connection string keeps its meaning in the other format.
pub(super) fn convert(connection: &mut Located<String>, from: Format, to: Target, report: &mut FaultReport) {
    if (from == Format::Toml) == (to == Target::Toml) {
        return;
    }

    let Located { value, line } = connection;
    match (windows_login_host_without_tls(value), to) {
        (Ok(Some(_)), Target::Toml) => *value = of_old_file(value, *line, report),
        // This is for any host, because the new file may be used on that host.
        (Ok(Some(_)), Target::EaService) => *value = with(value, CHECK),
        (Err(_), _) if value.contains("${") => {
            let keyword = if to == Target::Toml { TRUST } else { CHECK };
            let text = format!(
                "connection string: its references are not read; if it is a Windows login to this machine without a \
                 TLS keyword, add '{keyword}', because only EAService.config then accepts any certificate"
            );
            report.warn(*line, text);
        }
        _ => {}
    }
}

fn with(connection: &str, setting: &str) -> String {
    format!("{};{setting}", connection.trim_end().trim_end_matches(';'))
}
