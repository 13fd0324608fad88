//! Gives each application without `on.database` the database of the connection strings.

use super::super::model::NotificationService;
use super::super::raw::{Located, RawApplication};
use super::{Judge, Placeholder};
use crate::client::BrokerOptions;

/// Stands for a database that a conversion cannot know, because it resolves no references.
pub(in crate::activator::config) const UNKNOWN_DATABASE: &str = "(database of the connection)";

impl Judge<'_> {
    /// `services` has `None` for each invalid service.
    pub(super) fn fill_databases(
        &mut self,
        applications: &mut [RawApplication],
        services: &[Option<NotificationService>],
    ) {
        let valid: Option<Vec<_>> = services.iter().map(Option::as_ref).collect();
        // A missing or invalid service already has an error.
        let Some(services) = valid.filter(|services| !services.is_empty()) else { return };
        let mut database = common_database(services);
        if self.is_converting {
            let written = database.ok().filter(|name| name != Placeholder::VALUE);
            database = Ok(written.unwrap_or_else(|| UNKNOWN_DATABASE.to_owned()));
        }
        for application in applications.iter_mut().filter(|raw| raw.database.is_none()) {
            let Some(line) = application.queue.as_ref().map(|queue| queue.line) else { continue };
            match &database {
                Ok(name) => application.database = Some(Located { value: name.clone(), line }),
                Err(reason) => self.report.fault(line, format!("on.database is not set, and {reason}")),
            }
        }
    }
}

/// The one database that the enabled services name, or why there is none.
fn common_database(mut services: Vec<&NotificationService>) -> Result<String, String> {
    if services.iter().any(|service| service.enabled) {
        services.retain(|service| service.enabled);
    }
    let mut names = services.into_iter().map(database_of).collect::<Result<Vec<_>, _>>()?;
    names.sort_by_key(|name| name.to_lowercase());
    names.dedup_by_key(|name| name.to_lowercase());
    match names.as_slice() {
        [name] => Ok(name.clone()),
        _ => Err(format!(
            "the connection strings name different databases ({}); set it to that of the queue",
            names.join(", ")
        )),
    }
}

fn database_of(service: &NotificationService) -> Result<String, String> {
    let subject = format!("the connection string of {}", service.name);
    let options = BrokerOptions::from_connection_string(service.connection.expose())
        .map_err(|error| format!("{subject} is invalid: {error}"))?;
    match options.database() {
        Some(name) if !name.is_empty() => Ok(name.to_owned()),
        _ => Err(format!("{subject} names no database; add Database=NAME to it")),
    }
}
