//! Messages that wait in the database under a name. The procedures of `sql/17-schedules.sql` do the work.

use std::time::{Duration, SystemTime};

use tracing::Instrument as _;
use uuid::Uuid;

use super::executor::Executor;
use super::sender::Sender;
use crate::client::conversation::check_body_sizes;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements::schedules::{SCHEDULE, UNSCHEDULE};
use crate::client::telemetry;
use crate::client::values::{
    Body, ContractName, MessageTypeName, OutgoingMessage, SqlValue, windows_time_zone,
};

const REJECTED: u32 = 50_000;
/// The errors for a missing view and for a missing procedure.
const NOT_INSTALLED: [u32; 2] = [208, 2812];

/// A message that waits in the database under a name. Made by [`Sender::schedule`].
///
/// Set its time with [`after`](Self::after), [`at`](Self::at) or [`cron`](Self::cron); the last of these calls counts.
/// [`save`](Self::save) and [`cancel`](Self::cancel) run on any [`Executor`], so they commit with a transaction or a
/// job. The pump in the database sends the message, and needs
/// [`Table::SendProcedure`](crate::client::setup::Table::SendProcedure).
///
/// ```no_run
/// # async fn example(mut broker: ssbroker::Broker, reports: ssbroker::Sender) -> ssbroker::Result<()> {
/// let nightly = reports.schedule("nightly report").cron("0 2 * * *").time_zone("Europe/Berlin");
/// nightly.save(&mut broker, "DEFAULT", "sales").await?;
/// # Ok(()) }
/// ```
#[derive(Clone, Debug)]
#[must_use = "a schedule does nothing until `save` or `cancel` is called"]
pub struct Schedule {
    sender: Sender,
    name: String,
    when: Option<When>,
    time_zone: Option<String>,
    keeps_due: bool,
}

#[derive(Clone, Debug)]
enum When {
    After(Duration),
    At(SystemTime),
    Cron(String),
}

impl Schedule {
    pub(super) fn new(sender: Sender, name: String) -> Self {
        Self { sender, name, when: None, time_zone: None, keeps_due: false }
    }

    /// Sends the message once, after this time on the server's clock.
    pub fn after(self, delay: Duration) -> Self {
        Self { when: Some(When::After(delay)), ..self }
    }

    /// Sends the message once, at this moment. A moment in the past means now.
    pub fn at(self, moment: impl Into<SystemTime>) -> Self {
        Self { when: Some(When::At(moment.into())), ..self }
    }

    /// Sends the message whenever this cron expression matches, unless the previous run is unfinished.
    /// The sender must not have a key.
    pub fn cron(self, expression: impl Into<String>) -> Self {
        Self { when: Some(When::Cron(expression.into())), ..self }
    }

    /// Sets the time zone of [`cron`](Self::cron): an IANA name such as `Europe/Berlin`, or a name of
    /// `sys.time_zone_info`. Default: UTC.
    pub fn time_zone(self, name: impl Into<String>) -> Self {
        Self { time_zone: Some(name.into()), ..self }
    }

    /// Keeps the time of a message that already waits under this name, and replaces only the message. Steady calls then
    /// give one message for each period.
    pub fn keep_due(self) -> Self {
        Self { keeps_due: true, ..self }
    }

    /// Stores the message, or replaces the one that waits under this name. Other calls for the name wait until the
    /// executor's transaction ends.
    ///
    /// # Errors
    /// [`ErrorKind::Config`] for an invalid name, time, expression or zone. [`ErrorKind::MessageRefused`] if the message
    /// could not be sent. [`ErrorKind::ObjectMissing`] if the procedure is not installed. The errors of the executor.
    pub async fn save<M>(
        &self,
        executor: &mut impl Executor,
        message_type: M,
        body: impl Into<Body>,
    ) -> Result<()>
    where
        M: TryInto<MessageTypeName>,
        Error: From<M::Error>,
    {
        let mut messages = [OutgoingMessage::new(message_type.try_into()?, body)];
        let spec = self.sender.for_schedule()?;
        let time = self.time_arguments()?;
        if let Some(warning) = self.zone_warning() {
            tracing::warn!(schedule = self.name, "{warning}");
        }

        // Later runs do not belong to the trace of the program that registered them.
        let span = match self.when {
            Some(When::Cron(_)) => tracing::Span::none(),
            _ => self.sender.begin_publishing(&mut messages).await?.1,
        };
        check_body_sizes(self.sender.pool().sessions().options().max_body, &messages)?;

        let [message] = messages;
        let mut values: Vec<SqlValue> = vec![
            spec.from.as_str().into(),
            spec.to.as_str().into(),
            self.name.as_str().into(),
            message.body.into_bytes().into(),
            spec.contract.as_ref().map(ContractName::as_str).into(),
            message.message_type.as_str().into(),
            self.sender.pool().key_for_later(self.sender.destination()?).as_deref().into(),
        ];
        values.extend(time);
        values.push(self.prepare_slot().await?.into());

        let saved = executor.execute(SCHEDULE, &values).instrument(span.clone()).await;
        saved
            .map(drop)
            .map_err(explain_schedule_error)
            .inspect_err(|error| telemetry::record_failure(&span, error.kind()))
    }

    /// Removes the schedule. Returns `true` if a message was waiting, which will never be sent once the executor's
    /// transaction commits. A message that has already been sent is not affected.
    ///
    /// # Errors
    /// As [`save`](Self::save).
    pub async fn cancel(&self, executor: &mut impl Executor) -> Result<bool> {
        let from = self.sender.pool().spec_of(self.sender.destination()?).from;
        let values = [from.as_str().into(), self.name.as_str().into()];
        let results = executor.execute(UNSCHEDULE, &values).await.map_err(explain_schedule_error)?;
        let row = results.first_row();
        row.ok_or_else(|| Error::new(ErrorKind::Protocol, "ssbroker.unschedule returned no result"))?
            .get("found")
    }

    /// People who write `EST` or `MST` usually mean a zone with summer time, but IANA defines them as fixed offsets.
    pub(crate) fn zone_warning(&self) -> Option<String> {
        let zone = self.time_zone.as_deref()?.to_ascii_uppercase();
        let usual = match zone.as_str() {
            "EST" => "America/New_York",
            "MST" => "America/Denver",
            _ => return None,
        };
        Some(format!(
            "the time zone {zone} has no summer time (daylight saving time); to follow it, use {usual}"
        ))
    }

    /// The slot whose order the message keeps. The runs of a recurring schedule have a dialog of their own.
    async fn prepare_slot(&self) -> Result<Option<Uuid>> {
        if matches!(self.when, Some(When::Cron(_))) {
            return Ok(None);
        }
        let destination = self.sender.destination()?;
        Box::pin(self.sender.pool().prepare_for_later(destination)).await;
        Ok(self.sender.pool().slot_for_later(destination))
    }

    /// The parameters `@P8` to `@P13` of the statement.
    fn time_arguments(&self) -> Result<[SqlValue; 6]> {
        let (moment, delay, cron) = match &self.when {
            Some(When::At(moment)) => (Some(*moment), None, None),
            Some(When::After(delay)) => (None, Some(*delay), None),
            Some(When::Cron(expression)) => (None, None, Some(expression.as_str())),
            None => return Err(Error::config("a schedule needs a time; call `after`, `at` or `cron`")),
        };
        let seconds = delay.map(|delay| i32::try_from(delay.as_secs())).transpose();
        Ok([
            moment.into(),
            seconds
                .map_err(|_too_long| Error::config("a message can be scheduled at most 68 years ahead"))?
                .into(),
            delay.map_or(0, |delay| delay.subsec_millis().cast_signed()).into(),
            cron.into(),
            self.time_zone.as_deref().map(windows_time_zone).into(),
            self.keeps_due.into(),
        ])
    }
}

/// Gives an error of the procedures its kind, which they report as its state.
pub(crate) fn explain_schedule_error(error: Error) -> Error {
    match error.server() {
        Some(server) if server.number == REJECTED => {
            let kind = match server.state {
                2 => ErrorKind::Transient,
                3 => ErrorKind::Config,
                4 => ErrorKind::PermissionDenied,
                _ => ErrorKind::MessageRefused,
            };
            Error::new(kind, server.message.clone()).in_database(error.database())
        }
        Some(server) if NOT_INSTALLED.contains(&server.number) => Error::new(
            ErrorKind::ObjectMissing,
            "this database has no schedules; install them with `ssbroker setup print tables | ssbroker setup run -`, or \
             with `ssbroker setup upgrade --yes` where ssbroker.send exists",
        ).in_database(error.database()),
        _ => error,
    }
}
