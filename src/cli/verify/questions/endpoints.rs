//! What it costs to find a conversation endpoint. The product assumes that a search by `conversation_handle` seeks, and
//! that a search by `conversation_id` may scan.

use super::super::problem::{Outcome, Problem};
use super::super::scratch::Scratch;

const FEW: u32 = 20;
const MANY: u32 = 20_000;
/// How many dialogs one transaction begins.
const AT_ONCE: u32 = 1_000;
const COUNT: &str = "SELECT COUNT(*) FROM sys.conversation_endpoints WITH (NOLOCK);";

pub(super) async fn searches(scratch: &Scratch) -> Outcome<String> {
    let mut answers = Vec::new();
    for (before, count) in [(0, FEW), (FEW, MANY)] {
        for begun in (before..count).step_by(AT_ONCE as usize) {
            begin_dialogs(scratch, AT_ONCE.min(count - begun)).await?;
        }

        let endpoints = scratch.run(COUNT).await?;
        let by_handle = microseconds(scratch, "conversation_handle").await?;
        let by_id = microseconds(scratch, "conversation_id").await?;
        answers.push(format!(
            "among {endpoints}, {by_handle} microseconds by conversation_handle and {by_id} by conversation_id"
        ));
    }
    Ok(answers.join("; "))
}

async fn begin_dialogs(scratch: &Scratch, count: u32) -> Outcome {
    let begin = format!(
        "SET NOCOUNT ON; BEGIN TRANSACTION; DECLARE @h uniqueidentifier, @begun int = 0;
         WHILE @begun < {count}
         BEGIN
             BEGIN DIALOG @h FROM SERVICE [a_#] TO SERVICE N'b_#' WITH ENCRYPTION = OFF;
             SET @begun += 1;
         END;
         COMMIT;"
    );
    scratch.run(&begin).await.map(drop)
}

/// The mean time of a search by this column, on the server's clock. It searches 1,000 times, or for a second.
async fn microseconds(scratch: &Scratch, column: &str) -> Outcome<String> {
    let search = format!(
        "SET NOCOUNT ON;
         DECLARE @wanted uniqueidentifier = (SELECT TOP (1) {column} FROM sys.conversation_endpoints WITH (NOLOCK));
         DECLARE @state char(2), @searches int = 0, @started datetime2 = SYSUTCDATETIME();
         WHILE @searches = 0 OR (@searches < 1000 AND DATEDIFF(millisecond, @started, SYSUTCDATETIME()) < 1000)
         BEGIN
             SELECT @state = state FROM sys.conversation_endpoints WITH (NOLOCK) WHERE {column} = @wanted;
             SET @searches += 1;
         END;
         SELECT DATEDIFF(microsecond, @started, SYSUTCDATETIME()) / @searches WHERE @state IS NOT NULL;"
    );
    let time = scratch.run(&search).await?;
    if time.is_empty() {
        return Err(Problem::failed(format!("an endpoint by its {column}"), "none"));
    }
    Ok(time)
}
