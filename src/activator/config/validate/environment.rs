//! The rules for an application's `env`, which may hold the handler's own connection string.

use super::super::model::Environment;
use super::super::raw::Located;
use super::super::secret::{ConnectionString, files, resolve, substitute_in_variable, trailing_spaces};
use super::Judge;

const CONNECTION: &str = Environment::CONNECTION;

impl Judge<'_> {
    /// `written` has the name and the value of each variable.
    pub(super) fn environment(
        &mut self,
        written: Vec<(Located<String>, Located<String>)>,
        pass_connection: Option<&Located<bool>>,
    ) -> Environment {
        let mut credentials = Vec::new();
        let mut variables = Vec::new();
        for (name, value) in written {
            if name.value != CONNECTION {
                variables.extend(self.variable(name, value));
                continue;
            }

            if let Some(pass) = pass_connection.filter(|pass| pass.value) {
                let text =
                    format!("pass_connection = true would replace env.{CONNECTION}; remove one of them");
                self.report.fault(pass.line, text);
            }
            match self.own_connection(&value) {
                Ok(connection) => {
                    credentials = connection.credentials();
                    variables.push((name.value, connection.expose().to_owned()));
                }
                Err(reason) => {
                    let text = format!(
                        "env.{CONNECTION}: {reason}; it must hold the connection string of the handler's own login, \
                         such as Server=HOST;Database=NAME;User ID=LOGIN;Password=PASSWORD"
                    );
                    self.report.fault(value.line, text);
                }
            }
        }

        // No handler inherits the credentials, so this one gets them here, unless `env` has others.
        credentials.into_iter().chain(variables).collect()
    }

    fn own_connection(&mut self, written: &Located<String>) -> Result<ConnectionString, String> {
        if written.value.trim().is_empty() {
            return Err("the value is empty".to_owned());
        }

        let connection = resolve(&written.value, self.folder, self.resolver)?;
        if connection.expose().trim().is_empty() {
            // Only a reference can give this result, so the text is no secret.
            return Err(format!("{} is empty", written.value));
        }
        if connection.expose().contains('\0') {
            return Err("the value contains a NUL character".to_owned());
        }
        self.check_connection(written, connection)
    }

    fn variable(&mut self, name: Located<String>, value: Located<String>) -> Option<(String, String)> {
        let Located { value: name, line } = name;
        let message = if name.is_empty() || name.contains(['=', '\0']) {
            format!("'{name}' cannot be the name of an environment variable")
        } else if name.starts_with("SSBROKER_") {
            format!(
                "'{name}' cannot be set: the activator sets the variables that begin with SSBROKER_, except {CONNECTION}"
            )
        } else if value.value.contains('\0') {
            format!("the value of '{name}' cannot contain a NUL character")
        } else {
            let value = self.variable_value(&name, &value)?;
            return Some((name, value));
        };
        self.report.fault(line, message);
        None
    }

    fn variable_value(&mut self, name: &str, written: &Located<String>) -> Option<String> {
        let (value, warnings) = match substitute_in_variable(&written.value, self.folder, self.resolver) {
            Ok(substituted) => substituted,
            Err(reason) => {
                self.report.fault(written.line, format!("env.{name}: {reason}"));
                return None;
            }
        };

        let doubts =
            files(&written.value, self.folder).filter_map(|file| self.resolver.doubt_about_file(&file));
        let spaces = trailing_spaces(&written.value, self.folder, self.resolver);
        for warning in warnings.into_iter().chain(doubts).chain(spaces) {
            self.report.warn(written.line, format!("env.{name}: {warning}"));
        }
        Some(value)
    }
}
