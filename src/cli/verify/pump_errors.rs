//! Reads the errors of the pump. It has no client, so it leaves them in tables and in the server's error log. A failure to
//! wake it leaves nothing, so this repeats that call.

use std::collections::BTreeSet;
use std::time::Duration;

use super::connection::show;
use super::databases::IS_MANAGED_INSTANCE;
use super::journal;
use super::refusal::{ERROR_LOG, Refusal};
use crate::cli::terminal::chain;
use crate::client::quoted_text;
use crate::client::{Broker, BrokerOptions, Error, ErrorKind, Row, Session};

const STORED: &str = include_str!("pump_errors.sql");
const PROBE: &str = include_str!("pump_probe.sql");
/// The procedures have no `@throws` before schema version 11.
const CAN_PROBE: &str = "SELECT 1
    WHERE OBJECT_DEFINITION(OBJECT_ID(N'ssbroker_internal.try_wake')) LIKE N'%@throws%'
        AND OBJECT_DEFINITION(OBJECT_ID(N'ssbroker_internal.try_send')) LIKE N'%@throws%'
        AND CAST(DATABASEPROPERTYEX(DB_NAME(), 'Updateability') AS nvarchar(60)) = N'READ_WRITE';";
/// Older versions of SQL Server lack this column.
const PHYSICAL_NAME: &str = "SELECT physical_database_name FROM sys.databases WHERE database_id = DB_ID();";
const HAS_PUMP: &str = "SELECT 1 WHERE OBJECT_ID(N'ssbroker_internal.pump_queue') IS NOT NULL;";
/// The pump logs this on purpose.
const NOTICE: &str = "Removed the Error message of conversation";
/// The server scans its whole error log for each search.
const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct PumpErrors {
    /// The rows of each database that an earlier check has reported.
    reported: BTreeSet<(String, String)>,
    /// Why the error log cannot be read. It is not tried again.
    pub(super) log_failure: Option<String>,
}

impl PumpErrors {
    /// Adds the new errors of a scratch database to the journal.
    pub(super) async fn read(&mut self, options: &BrokerOptions, database: &str) -> Result<(), Error> {
        // The check may have closed or blocked its own sessions.
        let options = options.clone().with_database(database).with_command_timeout(Some(TIMEOUT));
        let broker = Broker::with_options(options).await?;
        let mut session = broker.session().await?;

        // A failure of one step must not hide the errors of the next.
        let stored = self.read_rows(&mut session, database, STORED).await;
        let logged = self.read_log(&mut session, database).await;
        let probed = self.probe(&mut session, database).await;
        stored.and(logged).and(probed)
    }

    async fn probe(&mut self, session: &mut Session, database: &str) -> Result<(), Error> {
        if session.batch(CAN_PROBE).await?.first_row().is_none() {
            return Ok(());
        }
        self.read_rows(session, database, PROBE).await
    }

    /// Runs a batch whose rows have the source and the text of an error.
    async fn read_rows(&mut self, session: &mut Session, database: &str, batch: &str) -> Result<(), Error> {
        for row in session.batch(batch).await?.into_rows() {
            self.record(database, &row, Refusal::from_text(&row.get::<String>(1)?, &row.get::<String>(0)?));
        }
        Ok(())
    }

    async fn read_log(&mut self, session: &mut Session, database: &str) -> Result<(), Error> {
        // The teardown drops the objects of a running pump, which can then fail with any error.
        if self.log_failure.is_some() || session.batch(HAS_PUMP).await?.first_row().is_none() {
            return Ok(());
        }

        // The period selects the lines about an object, and leaves out those about starting the database.
        let search = log_search(session, database, ".").await?;
        match journal::unrecorded(session.batch(&search)).await {
            Ok(results) => {
                for row in results.into_rows() {
                    let text = row.get::<String>(2)?;
                    if !text.contains(NOTICE) {
                        self.record(database, &row, Refusal::from_text(&text, ERROR_LOG));
                    }
                }
            }
            Err(error) if error.is_connection_lost() && error.kind() != ErrorKind::Timeout => {
                return Err(error);
            }
            // The error of a missing permission depends on the version and on the hosting provider.
            Err(error) => self.log_failure = Some(chain(&error)),
        }
        Ok(())
    }

    fn record(&mut self, database: &str, row: &Row, refusal: Refusal) {
        if self.reported.insert((database.to_owned(), show(std::slice::from_ref(row)))) {
            journal::record(refusal);
        }
    }
}

/// A batch that returns the error log's lines in which `suffix` follows the name of the session's database.
///
/// Microsoft documents that a Managed Instance logs some lines with the database's physical name, which is a GUID.
pub(super) async fn log_search(session: &mut Session, database: &str, suffix: &str) -> Result<String, Error> {
    let mut names = BTreeSet::from([database.to_owned()]);
    if session.batch(IS_MANAGED_INSTANCE).await?.first_row().is_some()
        && let Some(row) = session.batch(PHYSICAL_NAME).await?.first_row()
    {
        names.extend(row.get::<Option<String>>(0)?);
    }

    let search =
        |name| format!("EXEC sys.sp_readerrorlog 0, 1, {};", quoted_text(&format!("{name}{suffix}")));
    Ok(names.iter().map(search).collect::<Vec<_>>().join(" "))
}
