//! What the catalog says about a target service. Senders, requesters and `ssbroker send` judge a destination by it.

use super::database::no_answer;
use crate::client::error::Result;
use crate::client::values::Row;

/// A target service, as far as the login sees it from this database.
#[derive(Debug)]
pub(crate) struct Target {
    pub(crate) database: String,
    /// Whether the login sees all services, contracts and routes.
    pub(crate) sees_all: bool,
    /// Whether it is a service of this database, or a route may lead to it.
    pub(crate) is_known: bool,
    /// Whether this database has the service, or may have it without the login seeing it.
    pub(crate) may_be_here: bool,
    /// The contracts that it accepts, if it is certain to be in this database.
    pub(crate) contracts: Option<Vec<String>>,
    /// A setting that holds up its messages.
    pub(crate) obstacle: Option<&'static str>,
}

impl Target {
    /// Reads the rows of `statements/precheck/sql/target.sql`.
    pub(crate) fn from_rows(rows: &[Row]) -> Result<Self> {
        let (database, service) = rows.split_first().ok_or_else(no_answer)?;
        let sees_all = database.get::<i32>("sees_all")? == 1;
        let has_own_route = database.get::<i32>("own_routes")? > 0;
        let is_here = !service.is_empty() && !has_own_route;

        let mut contracts = Vec::new();
        let mut obstacle = None;
        for row in service {
            contracts.extend(row.get::<Option<String>>("contract")?);
            if is_here && row.get::<Option<bool>>("is_enqueue_enabled")? == Some(false) {
                obstacle = Some("its queue is disabled");
            }
        }
        if database.get::<Option<bool>>("is_broker_enabled")? == Some(false) {
            obstacle = Some("Service Broker is disabled in this database");
        }

        Ok(Self {
            database: database.get("database_name")?,
            sees_all,
            is_known: is_here || has_own_route || database.get::<i32>("default_routes")? > 0,
            may_be_here: !service.is_empty() || !sees_all,
            contracts: (is_here && sees_all).then_some(contracts),
            obstacle,
        })
    }

    /// Whether it is known not to accept this contract. The server ignores spaces at the end of a name.
    pub(crate) fn refuses(&self, contract: &str) -> bool {
        let is_same = |name: &String| name.trim_end_matches(' ') == contract.trim_end_matches(' ');
        self.contracts.as_ref().is_some_and(|accepted| !accepted.iter().any(is_same))
    }

    /// The text for a target named `to` that is known to be missing.
    pub(crate) fn not_found(&self, to: &str) -> String {
        format!(
            "the target \"{to}\" was not found among the services and routes of database {}",
            self.database
        )
    }
}
