//! Reads the schedules and the delayed messages without a name, and prints them for `schedule list`.
//!
//! The reads take no locks, so they wait for no caller's transaction and can show its uncommitted changes.

use serde::Serialize;

use super::change::{DelayedId, Target};
use super::previous::{self, Description, Place, Subject};
use crate::activator::rfc3339;
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::preview::preview;
use crate::cli::server::ServerArguments;
use crate::cli::{inspect, terminal};
use crate::client::{
    Body, Broker, Error, ErrorKind, Results, Row, SqlDateTime, SqlValue, counted, explain_schedule_error,
};

const MATCHING: &str = "FROM [ssbroker].[schedules] WITH (NOLOCK) \
    WHERE (@P1 IS NULL OR from_service_name = @P1 COLLATE Latin1_General_BIN2) AND (@P4 = N'' OR CHARINDEX(@P4, name) > 0)";

/// A one-time schedule keeps its time during a pause, whereas a recurring one continues from the end of the pause.
const IS_HELD_BACK: &str = "is_paused = 1 AND cron IS NULL AND due <= SYSUTCDATETIME()";

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Arguments {
    /// List only the messages of this sending service
    #[arg(long, value_name = "SERVICE")]
    from: Option<String>,
    /// Maximum number of schedules, and of messages without a name
    #[arg(long, value_name = "NUMBER", default_value_t = 1_000, value_parser = clap::value_parser!(i32).range(1..))]
    max: i32,
    /// Print one JSON object per line
    #[arg(long)]
    json: bool,
    #[command(flatten)]
    server: ServerArguments,
}

/// A schedule, or a delayed message without a name. Times are RFC 3339 in UTC.
#[derive(Default, Serialize)]
pub(in crate::cli) struct Entry {
    pub(in crate::cli) name: Option<String>,
    /// Only for a message without a name, as are its type and the start of its body.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::cli) id: Option<DelayedId>,
    pub(in crate::cli) from: String,
    pub(in crate::cli) to: String,
    pub(in crate::cli) cron: Option<String>,
    pub(in crate::cli) time_zone: Option<String>,
    pub(in crate::cli) due: String,
    pub(in crate::cli) is_paused: bool,
    pub(in crate::cli) last_sent: Option<String>,
    pub(in crate::cli) skipped: i32,
    pub(in crate::cli) last_error: Option<String>,
    /// Empty unless the schedule is recurring.
    #[serde(flatten)]
    pub(in crate::cli) description: Description,
    /// It has been due for a minute, by the server's clock.
    #[serde(skip)]
    is_overdue: bool,
    /// Only its pause keeps it from being sent.
    #[serde(skip)]
    is_held_back: bool,
    #[serde(rename = "type", skip_serializing_if = "Option::is_none")]
    pub(in crate::cli) message_type: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(in crate::cli) body_start: Option<String>,
}

/// Some entries, and the number of all that match.
pub(in crate::cli) struct Entries {
    pub(in crate::cli) total: i64,
    pub(in crate::cli) shown: Vec<Entry>,
}

/// Which entries are read.
#[derive(Clone, Copy)]
pub(in crate::cli) struct Selection<'a> {
    pub(in crate::cli) from: Option<&'a str>,
    pub(in crate::cli) skip: i32,
    pub(in crate::cli) take: i32,
}

pub(super) async fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let broker = arguments.server.connect(environment).await?;
    let selection = Selection { from: arguments.from.as_deref(), skip: 0, take: arguments.max };
    let named = schedules(&broker, selection, "").await?;
    let mut summary = counted(named.total, "schedule");
    let mut total = named.total;
    let mut rows = named.shown;

    match unnamed(&broker, selection).await {
        Ok(delayed) => {
            summary = format!("{summary}, and {} without a name", counted(delayed.total, "delayed message"));
            total += delayed.total;
            rows.extend(delayed.shown);
        }
        Err(error) if error.kind() == ErrorKind::PermissionDenied => {
            summary += "; delayed messages without a name are visible only to ssbroker_sender and db_owner";
        }
        Err(error) => return Err(error.into()),
    }

    if !rows.is_empty() {
        let heading = ["name", "from", "to", "repeats", "next run", "last sent", "skipped", "note"];
        inspect::show(arguments.json, &rows, heading, Entry::cells, "")?;
    }

    if usize::try_from(total).is_ok_and(|total| total > rows.len()) {
        summary = format!("{summary}; only {} are shown, so use a larger --max", rows.len());
    }
    terminal::remark(summary);
    Ok(ExitStatus::Done)
}

/// The schedules whose names contain `search`: the recurring ones first, and each kind by its next run.
pub(in crate::cli) async fn schedules(
    broker: &Broker,
    selection: Selection<'_>,
    search: &str,
) -> Result<Entries, Error> {
    let sql = format!(
        "SELECT COUNT_BIG(*) AS total {MATCHING}; \
         SELECT name, from_service_name, to_service_name, cron, time_zone, due, is_paused, last_sent, skipped, last_error, \
         CAST(IIF(is_paused = 0 AND due < DATEADD(minute, -1, SYSUTCDATETIME()), 1, 0) AS bit) AS is_overdue, \
         CAST(IIF({IS_HELD_BACK}, 1, 0) AS bit) AS is_held_back \
         {MATCHING} ORDER BY IIF(cron IS NULL, 1, 0), due, name, from_service_name OFFSET @P2 ROWS FETCH NEXT @P3 ROWS ONLY;"
    );

    let values = [selection.from.into(), selection.skip.into(), selection.take.into(), search.into()];
    let mut entries = Entries::read(&query(broker, &sql, &values).await?, |row| {
        Ok(Entry {
            name: row.get("name")?,
            cron: row.get("cron")?,
            time_zone: row.get("time_zone")?,
            is_paused: row.get("is_paused")?,
            last_sent: row.get::<Option<SqlDateTime>>("last_sent")?.map(rfc3339),
            skipped: row.get("skipped")?,
            last_error: row.get("last_error")?,
            is_overdue: row.get("is_overdue")?,
            is_held_back: row.get("is_held_back")?,
            ..Entry::read(row)?
        })
    })?;

    let recurring = entries.shown.iter().take_while(|entry| entry.cron.is_some());
    let subjects: Vec<Subject<'_>> = recurring
        .map(|entry| Subject { from: &entry.from, name: entry.name.as_deref().unwrap_or_default(), to: None })
        .collect();
    let descriptions = previous::describe_all(broker, &subjects).await;
    for (entry, description) in entries.shown.iter_mut().zip(descriptions) {
        entry.description = description;
    }
    Ok(entries)
}

/// The delayed messages without a name, by their due times.
pub(in crate::cli) async fn unnamed(broker: &Broker, selection: Selection<'_>) -> Result<Entries, Error> {
    let values = [selection.from.into(), selection.skip.into(), selection.take.into()];
    let results = query(broker, "EXEC [ssbroker_internal].[list_unnamed] @P1, @P2, @P3;", &values).await?;
    Entries::read(&results, |row| {
        let start = Body::bytes(row.get::<Option<Vec<u8>>>("body_start")?.unwrap_or_default());
        Ok(Entry {
            id: Some(DelayedId { source: row.get("source")?, number: row.get("number")? }),
            message_type: row.get("message_type_name")?,
            body_start: Some(preview(&start)),
            ..Entry::read(row)?
        })
    })
}

/// The services that have a schedule with exactly this name.
pub(super) async fn senders_of(broker: &Broker, name: &str) -> Result<Vec<String>, Error> {
    let sql = "SELECT from_service_name FROM [ssbroker].[schedules] WITH (NOLOCK) \
        WHERE CAST(name AS varbinary(400)) = CAST(@P1 AS varbinary(8000)) ORDER BY from_service_name;";
    query(broker, sql, &[name.into()]).await?.into_rows().iter().map(|row| row.get(0)).collect()
}

/// Whether only its pause keeps this schedule from being sent.
pub(super) async fn is_held_back(broker: &Broker, from: &str, name: &str) -> Result<bool, Error> {
    let sql = format!(
        "SELECT name \
         FROM [ssbroker].[schedules] WITH (NOLOCK) \
         WHERE from_service_name = @P1 COLLATE Latin1_General_BIN2 \
         AND CAST(name AS varbinary(400)) = CAST(@P2 AS varbinary(8000)) \
         AND {IS_HELD_BACK};"
    );
    Ok(query(broker, &sql, &[from.into(), name.into()]).await?.first_row().is_some())
}

async fn query(broker: &Broker, sql: &str, values: &[SqlValue]) -> Result<Results, Error> {
    broker.execute(sql, values).await.map_err(explain_schedule_error)
}

impl Entries {
    /// Reads a result set with the total, and one with the entries.
    fn read(results: &Results, entry: impl Fn(&Row) -> Result<Entry, Error>) -> Result<Self, Error> {
        let [total, shown] = results.sets() else {
            return Err(Error::new(ErrorKind::Protocol, "a list of schedules needs two result sets"));
        };
        Ok(Self {
            total: total.rows().first().map_or(Ok(0), |row| row.get("total"))?,
            shown: shown.rows().iter().map(entry).collect::<Result<_, _>>()?,
        })
    }
}

impl Entry {
    /// Reads the columns that both kinds have.
    fn read(row: &Row) -> Result<Self, Error> {
        Ok(Self {
            from: row.get("from_service_name")?,
            to: row.get("to_service_name")?,
            due: rfc3339(row.get("due")?),
            ..Self::default()
        })
    }

    pub(in crate::cli) fn target(&self) -> Target {
        match &self.id {
            Some(id) => Target::Delayed(id.clone()),
            None => Target::Named { from: self.from.clone(), name: self.name.clone().unwrap_or_default() },
        }
    }

    /// The cron expression with its zone, or "once".
    pub(in crate::cli) fn repeats(&self) -> String {
        match (&self.cron, &self.time_zone) {
            (Some(cron), Some(zone)) => format!("{cron} ({zone})"),
            _ => "once".to_owned(),
        }
    }

    /// Whether `due` is the time of its next run, also if it is resumed.
    pub(in crate::cli) fn keeps_due_time(&self) -> bool {
        !self.is_paused || self.cron.is_none()
    }

    /// Sentences about the state of a schedule, apart from `last_error`.
    pub(in crate::cli) fn notes(&self) -> Vec<String> {
        let mut notes = Vec::new();
        if self.is_overdue {
            notes.push("The run is overdue; see `ssbroker doctor`.".to_owned());
        }
        if self.is_held_back {
            notes.push("Its time has passed, so it is sent as soon as you resume it.".to_owned());
        }
        match &self.description.previous_run {
            Some(run) if run.place == Place::Rejected && self.last_error.is_some() => {}
            Some(run) => notes.push(format!("The previous run {run}.")),
            // A run that has left shows that the target exists elsewhere.
            None if self.description.is_target_missing && self.last_sent.is_none() => {
                notes.push("The target was not found in this database.".to_owned());
            }
            None => {}
        }
        notes
    }

    fn cells(&self) -> [String; 8] {
        let mut notes = Vec::from_iter(self.last_error.clone());
        notes.extend(self.notes());
        notes.extend(self.body_start.clone());
        [
            match self.target() {
                Target::Named { name, .. } => name,
                Target::Delayed(id) => format!("(id {id})"),
            },
            self.from.clone(),
            self.to.clone(),
            self.repeats(),
            match (self.is_paused, self.keeps_due_time()) {
                (false, _) => self.due.clone(),
                (true, true) => format!("paused, due {}", self.due),
                (true, false) => "paused".to_owned(),
            },
            self.last_sent.clone().unwrap_or_default(),
            self.skipped.to_string(),
            notes.join(" "),
        ]
    }
}
