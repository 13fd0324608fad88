//! Counts the connections that a client holds, at the server. An idle connection counts like a busy one.

use std::time::Duration;

use ssbroker::Broker;

use super::Outcome;

const POLL: Duration = Duration::from_millis(20);
const COUNT: &str =
    "SELECT COUNT(*) FROM sys.dm_exec_sessions WHERE is_user_process = 1 AND program_name <> N'uncounted'";

/// Connects to prepare or observe a run. These connections are not counted.
pub(crate) async fn connect_uncounted(server: &str) -> Outcome<Broker> {
    Ok(Broker::connect(&format!("{server};Application Name=uncounted")).await?)
}

/// Returns the result of `work`, and the most connections that were open at once while it ran.
pub(crate) async fn with_peak<T>(server: &str, work: impl Future<Output = Outcome<T>>) -> Outcome<(T, u32)> {
    let (observer, mut peak) = (connect_uncounted(server).await?, 0_u32);
    let observe = async {
        loop {
            let results = observer.execute(COUNT, &[]).await?;
            peak = peak.max(results.first_row().ok_or("no count")?.get::<i32>(0)?.unsigned_abs());
            tokio::time::sleep(POLL).await;
        }
    };
    let result = tokio::select! {
        result = work => result,
        failed = observe => failed,
    };
    Ok((result?, peak))
}
