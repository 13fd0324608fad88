//! Schedules: their procedures, the builder, the command and the findings. `tests/delivery` has their simulation.

mod command;
mod installing;
mod library;
mod next_run;
mod once;
mod previous_run;
mod recurring;

use std::time::Duration;

use super::stage::Stage;

const MINUTELY: &str = "@cron = N'* * * * *'";
/// Only a run by hand sends it.
const LEAP_DAY: &str = "@cron = N'0 0 29 2 *'";
const DESCRIBE: &str = "EXEC ssbroker_internal.describe_schedule N'web', N'n';";
const QUEUED: &str = "dbo.Inbox WITH (NOLOCK) WHERE message_type_name NOT LIKE N'http:%'";

/// A call of `ssbroker.schedule` from `web` to `orders`.
fn schedule(name: &str, text: &str, when: &str) -> String {
    format!(
        "EXEC ssbroker.schedule @from = N'web', @to = N'orders', @name = N'{name}', @text = N'{text}', {when};"
    )
}

async fn seconds(count: u64) {
    tokio::time::sleep(Duration::from_secs(count)).await;
}

impl Stage {
    async fn unschedule(&self, name: &str) -> bool {
        let call =
            format!("DECLARE @f bit; EXEC ssbroker.unschedule N'web', N'{name}', @f OUTPUT; SELECT @f;");
        self.sql(&call).await[0].get(0).unwrap()
    }

    /// Runs, pauses or resumes a schedule as the command does, and returns the outcome.
    async fn change(&self, name: &str, action: &str) -> String {
        self.sql(&format!("EXEC ssbroker_internal.change_schedule N'web', N'{name}', '{action}';")).await[0]
            .get(0)
            .unwrap()
    }

    /// The texts in the target's queue, which stay there.
    async fn queued(&self) -> Vec<String> {
        let select =
            format!("SELECT CAST(message_body AS nvarchar(max)) FROM {QUEUED} ORDER BY queuing_order;");
        self.sql(&select).await.iter().map(|row| row.get(0).unwrap()).collect()
    }

    /// Waits until a few seconds after the next full minute.
    async fn next_minute(&self) {
        let second: i32 = self.sql("SELECT DATEPART(second, SYSUTCDATETIME());").await[0].get(0).unwrap();
        seconds(u64::try_from(63 - second).unwrap()).await;
    }

    /// A stage whose clock has just passed a full minute.
    async fn at_full_minute() -> Self {
        let stage = Self::start().await;
        stage.next_minute().await;
        stage
    }
}
