//! Shows the progress of a backfill, which runs inside the server.

use std::time::{Duration, Instant};

use super::definition::{Backfill, Watch};
use super::script::Plan;
use crate::cli::exit::CliError;
use crate::cli::{progress, terminal};
use crate::client::{Broker, Row};
use crate::printable::shell_command;

/// The command stops waiting when no row has been read for this long.
const STUCK_TIMEOUT: Duration = Duration::from_secs(60);
/// It stops sooner if the rows wait for a consumer, which may not be running.
const CONSUMER_TIMEOUT: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(100);
/// How often progress is written to a log or a pipe, which get no progress bar.
const REPORT: Duration = Duration::from_secs(10);

const STATE: &str = "SELECT ISNULL(backfilled_rows, 0) AS done, last_error, CAST(last_repair AS int) AS repair,
    CAST(CASE WHEN backfill_step IS NULL THEN 0 ELSE 1 END AS bit) AS is_running,
    ISNULL([ssbroker_internal].[estimated_rows](OBJECT_ID(@P2)), 0) AS total, has_hidden_rows,
    CAST((
        SELECT COUNT(*)
        FROM (
            SELECT to_service_name FROM [ssbroker_internal].[outgoing] WITH (NOLOCK)
            WHERE hold_id = (SELECT fence_hold FROM [ssbroker_internal].[codes])
            UNION ALL
            SELECT to_service_name FROM [ssbroker_internal].[held_lanes] WITH (NOLOCK) WHERE cause = N'receive'
        ) AS waiting
        WHERE to_service_name IN (
            SELECT N'//ssbroker/watch/' + name COLLATE Latin1_General_BIN2
            FROM [ssbroker_internal].[watch_queues] WHERE watch_name = @P1)
    ) AS bit) AS awaits_consumer
    FROM [ssbroker_internal].[watches] WITH (NOLOCK) WHERE name = @P1;";

async fn state(broker: &Broker, watch: &Watch) -> Result<Row, CliError> {
    let values = [watch.name.as_str().into(), watch.quoted_table().into()];
    let row = broker.execute(STATE, &values).await?.into_rows().pop();
    row.ok_or_else(|| CliError::failed("the watch was removed during its backfill"))
}

/// The outcome of a watch's script.
#[derive(Clone, Copy)]
pub(super) struct Outcome {
    /// As `ssbroker_internal.repair_of` returns it, or `None` if the script had nothing to do.
    repair: Option<i32>,
    is_running: bool,
}

pub(super) async fn outcome(broker: &Broker, watch: &Watch) -> Result<Outcome, CliError> {
    let state = state(broker, watch).await?;
    Ok(Outcome { repair: state.get("repair")?, is_running: state.get("is_running")? })
}

/// Reports the backfill or reload that the script has started, and waits for it if the pump can run.
pub(super) async fn follow(
    broker: &Broker,
    watch: &Watch,
    plan: Plan,
    outcome: Outcome,
    can_run: bool,
) -> Result<(), CliError> {
    let name = &watch.name;
    if outcome.repair.is_none() {
        terminal::remark(format_args!("the watch {name} is up to date, so nothing was changed"));
    }

    match (outcome.repair.unwrap_or(0), plan.backfill) {
        (0, _) if outcome.is_running => {
            terminal::remark("its backfill continues; `ssbroker watch list` shows the progress");
            return Ok(());
        }
        (0, Backfill::Never) => return Ok(()),
        (0, _) => {
            let again = shell_command("watch refresh", &[name], "--backfill --yes");
            terminal::remark(format_args!("the watch has sent its rows before; `{again}` sends them again"));
            return Ok(());
        }
        (1, Backfill::Never) => terminal::remark(format_args!(
            "the columns or --changed have changed, or rows were hidden, so the watch {name} sends all rows again"
        )),
        (2, _) => terminal::remark(format_args!(
            "the watch {name} reloads: it sends the event `t`, and then all rows"
        )),
        _ => {}
    }

    if can_run { wait(broker, watch).await } else { Ok(()) }
}

/// Waits until the pump has read all rows.
async fn wait(broker: &Broker, watch: &Watch) -> Result<(), CliError> {
    let bar = progress::bar(0);
    let mut progressed = Instant::now();
    let mut reported = Instant::now();
    loop {
        let row = state(broker, watch).await?;
        let done = row.get::<i64>("done")?.unsigned_abs();
        let total = row.get::<i64>("total")?.unsigned_abs();
        if !row.get::<bool>("is_running")? {
            bar.finish_and_clear();
            let result = match row.get::<Option<bool>>("has_hidden_rows")? {
                Some(true) => "has ended without the hidden rows",
                _ => "is complete",
            };
            terminal::remark(format_args!("the backfill {result}; rows read: {done}"));
            return Ok(());
        }

        if done != bar.position() {
            progressed = Instant::now();
        }
        bar.set_length(total.max(done));
        bar.set_position(done);
        if bar.is_hidden() && reported.elapsed() >= REPORT {
            terminal::remark(format_args!("the backfill has read {done} of about {total} rows"));
            reported = Instant::now();
        }

        if row.get::<bool>("awaits_consumer")? && progressed.elapsed() >= CONSUMER_TIMEOUT {
            bar.finish_and_clear();
            terminal::remark(
                "the backfill continues by itself when the consumer has read the earlier events",
            );
            return Ok(());
        }

        if progressed.elapsed() >= STUCK_TIMEOUT {
            bar.finish_and_clear();
            let reason = row.get::<Option<String>>("last_error")?.map(|error| format!(" ({error})"));
            return Err(CliError::failed(format!(
                "the watch exists, but its backfill is stuck after {done} rows{}; it continues by itself, and \
                 `ssbroker watch list` shows why it waits",
                reason.unwrap_or_default()
            )));
        }

        tokio::time::sleep(POLL).await;
    }
}
