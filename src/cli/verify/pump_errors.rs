//! Reads the errors of the pump. It has no client, so it leaves them in tables and in the server's error log.

use std::collections::BTreeSet;
use std::time::Duration;

use super::connection::show;
use super::journal;
use super::refusal::{ERROR_LOG, Refusal};
use crate::cli::setup::quoted_text;
use crate::cli::terminal::chain;
use crate::client::{Broker, BrokerOptions, Error, ErrorKind, Row, Session};

const STORED: &str = include_str!("pump_errors.sql");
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

        let stored = session.batch(STORED).await;
        let logged = self.read_log(&mut session, database).await;
        for row in stored?.into_rows() {
            self.record(database, &row, Refusal::from_text(&row.get::<String>(1)?, &row.get::<String>(0)?));
        }
        logged
    }

    async fn read_log(&mut self, session: &mut Session, database: &str) -> Result<(), Error> {
        // The teardown drops the objects of a running pump, which can then fail with any error.
        if self.log_failure.is_some() || session.batch(HAS_PUMP).await?.first_row().is_none() {
            return Ok(());
        }

        // The period selects the lines about an object, and leaves out those about starting the database.
        let search = format!("EXEC sys.sp_readerrorlog 0, 1, {};", quoted_text(&format!("{database}.")));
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
