//! The process environment as `main.rs` read it.

use std::collections::HashMap;
use std::ffi::OsString;
use std::io;
use std::path::Path;

use crate::activator::config::{self, Resolver};
use crate::client::BrokerOptions;

/// Old configurations log in as their Windows service account, which has no equivalent here.
const NO_KEYTAB: &str = "connection string: 'Integrated Security' logs in with a Kerberos ticket: name the \
                         keytab of the account in the variable KRB5_CLIENT_KTNAME (docs/operations/windows-login.md), \
                         or run 'kinit' as the user of the activator";

/// Environment variables. `Debug` shows nothing, since values may be secrets.
#[derive(Clone, Default)]
pub struct Environment(HashMap<String, String>);

impl Environment {
    /// Collects the variables. Those whose name or value is not valid Unicode are left out.
    pub fn new(variables: impl IntoIterator<Item = (OsString, OsString)>) -> Self {
        let text =
            |(name, value): (OsString, OsString)| Some((name.into_string().ok()?, value.into_string().ok()?));
        Self(variables.into_iter().filter_map(text).collect())
    }

    /// The value of a variable.
    #[must_use]
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }
}

impl std::fmt::Debug for Environment {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Environment(hidden)")
    }
}

impl Resolver for Environment {
    fn environment(&self, name: &str) -> Option<String> {
        self.get(name).map(str::to_owned)
    }

    fn file(&self, path: &Path) -> io::Result<String> {
        config::read_secret(path)
    }

    fn certificates(&self, path: &Path) -> io::Result<String> {
        config::read_certificates(path)
    }

    fn doubt_about_file(&self, path: &Path) -> Option<String> {
        config::doubt_about_secret(path)
    }

    /// A string that the activator cannot use is an error. Ignored keywords of old strings are reported.
    fn check_connection(&self, connection: &str) -> Result<Option<String>, String> {
        let options = BrokerOptions::from_connection_string(connection).and_then(BrokerOptions::check_login);
        let options = options.map_err(|error| error.to_string())?;
        let mut remarks = options.remarks().to_vec();
        let names_ticket = ["KRB5_CLIENT_KTNAME", "KRB5CCNAME"].iter().any(|name| self.get(name).is_some());
        if options.needs_ticket() && !names_ticket {
            remarks.push(NO_KEYTAB.to_owned());
        }
        Ok(Some(remarks.join("; ")).filter(|remarks| !remarks.is_empty()))
    }
}
