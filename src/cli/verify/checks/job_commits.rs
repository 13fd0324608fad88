//! Jobs commit with `ssbroker.finish_job`, and also if that procedure becomes unusable while their worker runs.

use super::super::problem::Outcome;
use super::super::scratch::Scratch;
use super::receiving::beside;
use crate::client::{Delivery, HandlerResult, with_state};

const OBJECTS: &str = "CREATE TABLE dbo.t_# (attempt bigint NOT NULL);
    CREATE USER [u_#] WITHOUT LOGIN;
    ALTER ROLE [ssbroker_consumer] ADD MEMBER [u_#];
    GRANT RECEIVE ON [qb_#] TO [u_#];
    GRANT INSERT ON dbo.t_# TO [u_#];
    EXEC ssbroker.set_jobs N'qb_#', @keep_seconds = 3600;";
const GRANT: &str = "GRANT EXECUTE ON ssbroker.finish_job TO [u_#];";
const CHANGES: [&str; 2] =
    ["DENY EXECUTE ON ssbroker.finish_job TO [u_#];", "DROP PROCEDURE ssbroker.finish_job;"];

async fn store_attempt(delivery: Delivery, insert: String) -> HandlerResult {
    delivery.execute_deferred(insert, &[i64::from(delivery.attempt()).into()]).await
}

pub(super) async fn need_no_procedure(scratch: &Scratch) -> Outcome<String> {
    scratch.run(OBJECTS).await?;
    let member = scratch.connect_as("u_#").await?;
    let insert = scratch.statement("INSERT INTO dbo.t_# VALUES (@P1);");

    let mut jobs = 0;
    for change in CHANGES {
        scratch.run(GRANT).await?;
        let worker = member.worker(scratch.name("qb_#"), with_state(insert.clone(), store_attempt)).jobs(1);
        let work = async {
            run_job(scratch, &mut jobs).await?;
            scratch.run(change).await?;
            run_job(scratch, &mut jobs).await
        };
        beside(worker, work).await?;
    }

    scratch.expect("SELECT COUNT(*), MAX(attempt) FROM dbo.t_#;", &format!("{jobs} 1")).await?;
    Ok("a job commits at its first attempt, also if finish_job is denied or dropped".to_owned())
}

/// Sends one more job, and waits until the history has it.
async fn run_job(scratch: &Scratch, jobs: &mut usize) -> Outcome {
    *jobs += 1;
    scratch.sender(&scratch.broker).key("one").send("DEFAULT", "job").await?;
    scratch.wait_for("SELECT COUNT(*) FROM ssbroker.finished_jobs;", &jobs.to_string()).await
}
