//! Sending through `ssbroker.send`, whose dialogs and delayed messages outlive the sending process.

use super::Admin;
pub(crate) use super::statements::send_procedure::ProcedureCall;
use crate::client::connect::{Connection as _, Session};
use crate::client::conversation;
use crate::client::conversation::outcome::SendOutcome;
use crate::client::conversation::validation::Rejections;
use crate::client::error::{CREATE_TABLES, Error, ErrorKind, Result};
use crate::client::statements::slots::rule::{self, Rule};
use crate::client::values::{OutgoingMessage, ResultSet, TargetRule};

const NO_SUCH_PROCEDURE: u32 = 2812;

/// Sends in one transaction and one request, so the caller limits the number of messages. Each message has its own outcome.
async fn send(
    session: &mut Session,
    call: &ProcedureCall,
    messages: &[OutgoingMessage],
) -> Result<Vec<SendOutcome>> {
    conversation::check_bodies(&*session, messages)?;
    let rejections = Rejections::find(session, &Vec::from_iter(messages)).await?;
    let outcome = |index: usize| match rejections.of(index) {
        Some(rejection) => SendOutcome::failed(index, rejection.clone()),
        None => SendOutcome::sent(index),
    };
    let mut outcomes: Vec<SendOutcome> = (0..messages.len()).map(outcome).collect();
    let indexes = rejections.others(0..messages.len());
    let statement = call.statement(&rejections.others(messages));

    session.begin().await?;
    let results = session.execute(&statement).await;
    if results.is_err() && session.is_clean() {
        session.rollback_if_open().await?;
    }
    let results = results.map_err(explain)?;

    for row in results.sets().iter().flat_map(ResultSet::rows) {
        let position = usize::try_from(row.get::<i32>("position")?).ok();
        let Some(&index) = position.and_then(|position| indexes.get(position)) else {
            return Err(Error::new(
                ErrorKind::Protocol,
                "ssbroker.send has rejected a message that was not sent",
            ));
        };
        let rejection = Error::new(ErrorKind::MessageRefused, row.get::<String>("reason")?);
        outcomes[index] = SendOutcome::failed(index, rejection.in_database(session.database()));
    }
    session.commit().await?;
    Ok(outcomes)
}

fn explain(error: Error) -> Error {
    if error.server_number() != Some(NO_SUCH_PROCEDURE) {
        return error.during("calling ssbroker.send");
    }
    let text = format!(
        "the procedure ssbroker.send does not exist in this database; create it with {CREATE_TABLES}"
    );
    Error::new(ErrorKind::ObjectMissing, text).in_database(error.database())
}

impl Admin<'_> {
    /// Sends through `ssbroker.send`, in one transaction.
    pub(crate) async fn send_by_procedure(
        self,
        call: &ProcedureCall,
        messages: &[OutgoingMessage],
    ) -> Result<Vec<SendOutcome>> {
        send(&mut *self.session().await?, call, messages).await
    }

    pub(crate) async fn reader_of_service(self, service: &str) -> Result<ServiceReader> {
        let row = self.only_row(&rule::reader_of_service(service, None)).await?;
        Ok(ServiceReader {
            procedure: row.get("activation_procedure")?,
            rule: Rule::from_row(&row)?,
            basis: row.get::<Option<String>>("target_rule")?.map(TargetRule::from),
        })
    }
}

/// What this login can see of the reader of a service's queue.
pub(crate) struct ServiceReader {
    /// The activation procedure.
    pub(crate) procedure: Option<String>,
    pub(crate) rule: Rule,
    /// The rule with its cause. `None` without the pump.
    pub(crate) basis: Option<TargetRule>,
}

impl ServiceReader {
    pub(crate) fn is_shared(&self) -> bool {
        self.rule == Rule::Shared
    }
}

#[cfg(test)]
#[cfg(feature = "emulator")]
mod tests {
    use ssbroker_emulator::Emulator;

    use super::*;
    use crate::client::{Broker, Table};

    #[tokio::test]
    async fn calls_share_a_request_and_each_has_its_outcome() {
        let emulator = Emulator::start().await.unwrap();
        let master = Broker::connect(&emulator.connection_string("master")).await.unwrap();
        master.batch("CREATE DATABASE Shop").await.unwrap();
        let broker = Broker::connect(&emulator.connection_string("Shop")).await.unwrap();
        let objects = "CREATE QUEUE q; CREATE SERVICE s ON QUEUE q ([DEFAULT]); CREATE MESSAGE TYPE bare VALIDATION = EMPTY;";
        broker.batch(objects).await.unwrap();

        // The client rejects the body of `bare`, and the procedure rejects `missing`.
        let mut types = ["DEFAULT"; 30];
        (types[1], types[5], types[29]) = ("bare", "missing", "missing");
        let messages: Vec<_> = (0_u8..)
            .zip(types)
            .map(|(number, name)| OutgoingMessage::new(name.parse().unwrap(), vec![number]))
            .collect();
        let call = ProcedureCall {
            from: "s".into(),
            to: "s".into(),
            queue: None,
            contract: None,
            key: None,
            after_seconds: 3_600,
        };

        let error = broker.admin().send_by_procedure(&call, &messages).await.unwrap_err();
        assert!(error.to_string().contains("ssbroker.send does not exist"), "{error}");

        broker.ensure_tables(&[Table::SendProcedure]).await.unwrap().into_result().unwrap();
        let before = broker.requests_sent();
        let outcomes = broker.admin().send_by_procedure(&call, &messages).await.unwrap();
        assert!(broker.requests_sent() - before <= 10);
        assert_eq!(
            Vec::from_iter(outcomes.iter().filter(|it| !it.is_sent()).map(SendOutcome::index)),
            [1, 5, 29]
        );

        let stored = "SELECT CAST(CAST(message_body AS binary(1)) AS int) FROM ssbroker_internal.scheduled ORDER BY due, number";
        let rows = broker.batch(stored).await.unwrap().into_rows();
        let numbers: Vec<i32> = rows.iter().map(|row| row.get(0).unwrap()).collect();
        assert_eq!(numbers, Vec::from_iter((0..29).filter(|number| ![1, 5].contains(number))));
    }
}
