//! The methods of [`Broker`] that verify and create objects and tables.

use super::Broker;
use crate::client::error::Result;
use crate::client::setup::{Table, Topology, Verification, create};

impl Broker {
    /// Compares the database with a declaration, and changes nothing.
    ///
    /// # Errors
    /// [`Config`](crate::client::ErrorKind::Config) for an invalid declaration; server errors. An object that the login
    /// cannot see, for lack of VIEW DEFINITION, counts as missing. Cancelling is safe.
    pub async fn verify_objects(&self, topology: &Topology) -> Result<Verification> {
        topology.check()?;
        create::verify_objects(&mut *self.session().await?, topology).await
    }

    /// Creates the declared objects that are missing, and verifies the others.
    ///
    /// It is atomic and idempotent, and takes an application lock so that several programs can start at once. An
    /// object that differs from its declaration is not altered. The result reports it with the statement that fixes
    /// it, and likewise a disabled broker.
    ///
    /// # Errors
    /// [`Config`](crate::client::ErrorKind::Config) for an invalid declaration;
    /// [`Transient`](crate::client::ErrorKind::Transient) when another program held the lock too long;
    /// [`PermissionDenied`](crate::client::ErrorKind::PermissionDenied) and other server errors, and then
    /// nothing was created; [`CommitUnknown`](crate::client::ErrorKind::CommitUnknown) when the response was
    /// lost.
    ///
    /// # Cancellation
    /// Dropping the future closes the connection, and the server rolls back, unless the commit was on its
    /// way.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// use ssbroker::client::setup::{QueueSettings, Topology};
    ///
    /// let topology = Topology::new()
    ///     .queue("dbo.OrderQueue", QueueSettings::default())
    ///     .service("//shop/orders", "dbo.OrderQueue", ["DEFAULT"]);
    /// broker.ensure_objects(&topology).await?.into_result()?;
    /// # Ok(()) }
    /// ```
    pub async fn ensure_objects(&self, topology: &Topology) -> Result<Verification> {
        topology.check()?;
        create::ensure_objects(&mut *self.session().await?, topology).await
    }

    /// Compares the library's tables with what this version needs, and changes nothing.
    ///
    /// # Errors
    /// Server errors. Cancelling is safe.
    pub async fn verify_tables(&self, tables: &[Table]) -> Result<Verification> {
        create::verify_tables(&mut *self.session().await?, tables).await
    }

    /// Creates the library's missing tables with the scripts in `sql/`, and verifies the columns of the others. It
    /// uses one transaction and the same lock as [`ensure_objects`](Self::ensure_objects).
    ///
    /// For a member of db_owner it also upgrades tables of earlier versions. That can add columns and rebuild an index,
    /// which halts all jobs meanwhile. To choose the moment, run `ssbroker setup upgrade` first.
    ///
    /// # Errors
    /// As [`ensure_objects`](Self::ensure_objects). Needs CREATE TABLE, and CREATE SCHEMA the first time.
    /// [`Table::Sending`] needs a member of db_owner, who also upgrades its procedures of earlier versions.
    /// [`Table::SendProcedure`] needs such a member too, who also upgrades a pump that has no schedules yet.
    /// A change to an existing table waits five seconds for open transactions on it. The call then fails with
    /// [`Transient`](crate::client::ErrorKind::Transient), and changes nothing.
    ///
    /// # Cancellation
    /// As [`ensure_objects`](Self::ensure_objects).
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker) -> ssbroker::Result<()> {
    /// use ssbroker::Table;
    ///
    /// broker.ensure_tables(&[Table::DeadLetters, Table::Sending]).await?.into_result()?;
    /// # Ok(()) }
    /// ```
    pub async fn ensure_tables(&self, tables: &[Table]) -> Result<Verification> {
        create::ensure_tables(&mut *self.session().await?, tables).await
    }
}
