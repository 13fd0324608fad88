//! What the catalog says about the destination of a message.

use std::collections::BTreeSet;

use super::Admin;
use super::statements::destinations as texts;
use crate::client::{ConversationHandle, Error, ErrorKind, Result};
use crate::diagnosis::nearest::meant_service;

/// Where a dialog leads.
#[derive(Clone, Debug)]
pub(crate) struct Destination {
    pub(crate) from: String,
    pub(crate) to: String,
    /// `None` for a conversation that exists, whose target may have accepted a contract that it has dropped since.
    pub(crate) contract: Option<String>,
}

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

impl Admin<'_> {
    pub(crate) async fn destination_of(self, conversation: ConversationHandle) -> Result<Destination> {
        let row = self.only_row(&texts::of_conversation(conversation)).await?;
        Ok(Destination { from: row.get("service")?, to: row.get("far_service")?, contract: None })
    }

    /// It reads all conversations of the database.
    pub(crate) async fn failed_dialogs(
        self,
        destination: &Destination,
    ) -> Result<BTreeSet<ConversationHandle>> {
        let rows = self.rows(&texts::failed_dialogs(&destination.from, &destination.to)).await?;
        rows.iter().map(|row| row.get("conversation_handle")).collect()
    }

    pub(crate) async fn target(self, to: &str) -> Result<Target> {
        let rows = self.rows(&texts::target(to)).await?;
        let Some((database, service)) = rows.split_first() else {
            return Err(Error::new(ErrorKind::Protocol, "the server returned no row"));
        };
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

        Ok(Target {
            database: database.get("database_name")?,
            sees_all,
            is_known: is_here || has_own_route || database.get::<i32>("default_routes")? > 0,
            may_be_here: !service.is_empty() || !sees_all,
            contracts: (is_here && sees_all).then_some(contracts),
            obstacle,
        })
    }

    /// Whether the login sees this service in another database of the server.
    pub(crate) async fn is_in_other_database(self, to: &str) -> Result<bool> {
        for row in self.rows(&texts::other_databases()).await? {
            let query = texts::service_in(&row.get::<String>("name")?, to);
            // A database that cannot be read must not hide the others.
            if self.rows(&query).await.is_ok_and(|rows| !rows.is_empty()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The service that the sender probably meant as its target.
    pub(crate) async fn meant_target(self, destination: &Destination) -> Result<Option<String>> {
        let mut all: Vec<(String, Option<String>)> = Vec::new();
        for row in self.rows(&texts::services()).await? {
            all.push((row.get("name")?, row.get("queue")?));
        }
        // A restricted login may see only its own service.
        all.retain(|(name, _)| *name != destination.from);
        let services: Vec<_> = all.iter().map(|(name, queue)| (name.as_str(), queue.as_deref())).collect();
        Ok(meant_service(&destination.to, &services).map(str::to_owned))
    }
}
