//! Checks that a configuration can run on this machine, at start and before each reload.

use super::error::ActivatorError;
use crate::activator::config::Config;
use crate::activator::connections::{self, Link, UnusableConnection};
use crate::activator::process::accounts;

/// Checks that the configuration is usable on this machine, and returns its connections without opening them.
///
/// # Errors
/// The first problem found: an invalid connection string, or a user or group that cannot be used.
pub(crate) fn startable(config: &Config) -> Result<Vec<Link>, ActivatorError> {
    let links = connections::all(config)
        .map_err(|UnusableConnection { service, source }| ActivatorError::Connection { service, source })?;
    accounts::check(config).map_err(|(app, source)| ActivatorError::Account { app, source })?;
    Ok(links)
}
