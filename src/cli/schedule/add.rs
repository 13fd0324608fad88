//! `schedule add`: stores a schedule, and prints its next runs.

use std::time::{Duration, SystemTime};

use time::format_description::well_known::{Iso8601, Rfc3339};
use time::{OffsetDateTime, Weekday};

use super::previous::{self, Subject};
use crate::activator::config::parse_duration;
use crate::activator::rfc3339;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::messages::BodyArguments;
use crate::cli::server::ServerArguments;
use crate::cli::short_name::ShortName;
use crate::cli::terminal;
use crate::client::sending::Schedule;
use crate::client::{Body, Broker, Error};
use crate::printable::{shell_command, shell_option};

const EXAMPLES: &str = r"Examples:
  ssbroker schedule add digest --queue mail ann@example.com --cron '0 2 * * MON-FRI'
  ssbroker schedule add report //shop/web //shop/orders sales --cron '0 2 * * *' \
    --time-zone Europe/Berlin --contract //shop/order --type //shop/new
  ssbroker schedule add 'basket 7' //shop/web //shop/orders 7 --delay 1h \
    --contract //shop/order --type //shop/new

The pump in the database sends the message. `ssbroker setup print tables` creates it.";

/// Up to three rows: `run` in UTC, its `local` time of day if the schedule has another zone, `is_paused`, and its
/// `weekday` in the zone of the schedule. That counts from 0 for Monday, like the first day of 1900.
const NEXT_RUNS: &str = "DECLARE @cron nvarchar(200), @zone nvarchar(128), @first datetime2(3), @is_paused bit;
    SELECT @cron = cron, @zone = time_zone, @first = due, @is_paused = is_paused FROM [ssbroker].[schedules] WITH (NOLOCK)
    WHERE from_service_name = @P1 COLLATE Latin1_General_BIN2 AND CAST(name AS varbinary(400)) = CAST(@P2 AS varbinary(8000));
    DECLARE @second datetime2(3) = [ssbroker].[next_run](@cron, @zone, IIF(@first > SYSUTCDATETIME(), @first, SYSUTCDATETIME()));
    DECLARE @third datetime2(3) = [ssbroker].[next_run](@cron, @zone, @second);
    SELECT run, @is_paused AS is_paused, CASE WHEN @zone <> N'UTC'
        THEN CONVERT(nvarchar(5), CAST(TODATETIMEOFFSET(run, 0) AT TIME ZONE @zone AS time), 108) + N' in ' + @zone END AS local,
        DATEDIFF(day, '19000101', CAST(TODATETIMEOFFSET(run, 0) AT TIME ZONE ISNULL(@zone, N'UTC') AS date)) % 7 AS weekday
    FROM (VALUES (@first), (@second), (@third)) AS runs (run) WHERE run IS NOT NULL ORDER BY run;";

#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
#[command(group = clap::ArgGroup::new("when").required(true))]
#[command(
    override_usage = "ssbroker schedule add [OPTIONS] NAME --queue QUEUE [BODY] (--cron | --at | --delay)\n       \
    ssbroker schedule add [OPTIONS] NAME FROM TO [BODY] (--cron | --at | --delay)"
)]
pub(in crate::cli) struct Arguments {
    /// A name of up to 200 characters, which belongs to the sending service
    name: String,
    /// The sending service; with --queue, the body
    #[arg(required_unless_present = "queue")]
    from: Option<String>,
    /// The receiving service
    #[arg(required_unless_present = "queue", conflicts_with = "queue")]
    to: Option<String>,
    /// The body; `-` reads it from stdin
    #[arg(value_name = "BODY")]
    text: Option<String>,
    /// Send to this queue of `ssbroker init`, such as mail, instead of naming two services
    #[arg(long, value_name = "QUEUE", value_parser = ShortName::parse)]
    queue: Option<ShortName>,
    /// Send whenever this matches: minute, hour, day, month and weekday, or a word such as @daily
    #[arg(long, value_name = "EXPRESSION", group = "when")]
    cron: Option<String>,
    /// The time zone of --cron, such as Europe/Berlin or 'W. Europe Standard Time' [default: UTC]
    #[arg(long, value_name = "ZONE", conflicts_with_all = ["at", "delay"])]
    time_zone: Option<String>,
    /// Send once at this time, such as 2030-01-31T09:00:00+01:00 or '2030-01-31 09:00:00 +01:00'
    #[arg(long, value_name = "TIME", value_parser = parse_moment, group = "when")]
    at: Option<SystemTime>,
    /// Send once after this time, such as 30s or 2h
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, group = "when")]
    delay: Option<Duration>,
    /// Send the message in order with the other messages of this key
    #[arg(long, value_name = "TEXT", conflicts_with = "cron")]
    key: Option<String>,
    /// Contract
    #[arg(long, value_name = "NAME", default_value = "DEFAULT")]
    contract: String,
    /// Message type
    #[arg(long = "type", value_name = "NAME", default_value = "DEFAULT")]
    message_type: String,
    #[command(flatten)]
    body: BodyArguments,
    #[command(flatten)]
    server: ServerArguments,
}

pub(super) async fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let text = if arguments.queue.is_some() { &arguments.from } else { &arguments.text };
    let body = arguments.body.read(text.as_deref())?;
    let broker = arguments.server.connect(environment).await?;
    let Some(queue) = &arguments.queue else {
        let [from, to] =
            [&arguments.from, &arguments.to].map(|service| service.as_deref().unwrap_or_default());
        return save(&broker, arguments, from, to, body).await;
    };

    let saving = async {
        let names = queue.expand(&broker).await?;
        save(&broker, arguments, &names.client, &names.service, body).await
    };
    match saving.await {
        Err(error) => Err(queue.explain(&broker, error).await),
        saved => saved,
    }
}

async fn save(
    mut broker: &Broker,
    arguments: &Arguments,
    from: &str,
    to: &str,
    body: Body,
) -> Result<ExitStatus, CliError> {
    let schedule = arguments.schedule(broker, from, to);
    let is_past = match arguments.at {
        Some(moment) => is_past(broker, moment).await?,
        None => false,
    };
    schedule.save(&mut broker, arguments.message_type.as_str(), body).await?;
    if is_past {
        terminal::remark("the time of --at is in the past, so the message is due now");
    }
    if let Some(warning) = schedule.zone_warning() {
        terminal::remark(warning);
    }

    let subject = Subject { from, name: &arguments.name, to: Some(to) };
    match previous::read(broker, &[subject]).await {
        Ok(found) if found.iter().any(|it| it.is_target_missing) => terminal::remark(format_args!(
            "the target \"{to}\" was not found among the services and routes of this database; unless it is in another \
             database, check its name, which is case-sensitive"
        )),
        Ok(_) => {}
        Err(error) => {
            terminal::remark(format_args!("warning: cannot check that the target \"{to}\" exists: {error}"))
        }
    }
    if let Err(error) = print_next_runs(broker, subject).await {
        terminal::remark(format_args!(
            "the schedule is saved, but its next runs cannot be read: {}",
            terminal::chain(&error)
        ));
    }
    Ok(ExitStatus::Done)
}

impl Arguments {
    fn schedule(&self, broker: &Broker, from: &str, to: &str) -> Schedule {
        let mut sender = broker.sender(from, to).contract(self.contract.as_str());
        if let Some(key) = &self.key {
            sender = sender.key(key);
        }
        let schedule = sender.schedule(&self.name);
        match (&self.cron, self.at) {
            (Some(cron), _) => schedule.cron(cron).time_zone(self.time_zone.as_deref().unwrap_or("UTC")),
            (None, Some(moment)) => schedule.at(moment),
            (None, None) => schedule.after(self.delay.unwrap_or_default()),
        }
    }
}

/// The server's clock decides, because the pump follows it.
async fn is_past(broker: &Broker, moment: SystemTime) -> Result<bool, Error> {
    let results = broker.execute("SELECT 1 WHERE @P1 < SYSUTCDATETIME();", &[moment.into()]).await?;
    Ok(results.first_row().is_some())
}

async fn print_next_runs(broker: &Broker, subject: Subject<'_>) -> Result<(), Error> {
    let values = [subject.from.into(), subject.name.into()];
    let runs = broker.execute(NEXT_RUNS, &values).await?.into_rows();
    match runs.first().map(|row| row.get("is_paused")).transpose()? {
        None => terminal::remark("the schedule was saved, and no longer waits"),
        Some(true) => terminal::remark(format_args!(
            "the schedule is saved and stays paused; `{}` continues it",
            shell_command("schedule resume", &[subject.name], &shell_option("from", subject.from))
        )),
        Some(false) => {
            terminal::remark("the schedule is saved, and runs next at:");
            for row in &runs {
                let local = row.get::<Option<String>>("local")?.map(|local| format!("  ({local})"));
                let weekday = Weekday::Monday.nth_next(row.get("weekday")?);
                terminal::say(format_args!(
                    "{}{}  {weekday}",
                    rfc3339(row.get("run")?),
                    local.unwrap_or_default()
                ));
            }
        }
    }
    Ok(())
}

/// A time without an offset is rejected, because the zones of the user, the program and the server can all differ.
pub(in crate::cli) fn parse_moment(text: &str) -> Result<SystemTime, &'static str> {
    // SQL Server writes 2030-01-31 09:00:00.0000000 +01:00.
    let text = text.trim().replace(" +", "+").replace(" -", "-").replace(" Z", "Z").replacen(' ', "T", 1);
    let moment =
        OffsetDateTime::parse(&text, &Rfc3339).or_else(|_| OffsetDateTime::parse(&text, &Iso8601::DEFAULT));
    let moment = moment.ok().filter(|moment| (1970..9999).contains(&moment.year()));
    moment
        .map(SystemTime::from)
        .ok_or("write a date and a time with Z or an offset, such as 2030-01-31T09:00:00+01:00")
}
