//! The settings of a job queue hold for three replicas together, while those crash, freeze or lose their network.
//!
//! 1. No more jobs run at once than `max_running`, and no more start than the rate and its burst allow.
//! 2. No job starts later than two seconds into a pause.
//! 3. A job that is cancelled while it runs commits no statement and no reply.
//! 4. Every other job takes effect once, and has exactly one row of history.

use std::sync::Arc;
use std::time::Duration;

use fastrand::Rng;
use ssbroker::Broker;
use tokio::time::{Instant, sleep};

use super::jobs::{EVENTUALLY, Hazard, REPLICAS, Replica, Tally, audit, create_shop, send, simulate};
use crate::support::{Embedded, poll};

const MAX_RUNNING: usize = 4;
const PER_SECOND: usize = 12;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Control {
    MaxRunning,
    Rate,
    Pause,
    Cancel,
}

const CONTROLS: [Control; 4] = [Control::MaxRunning, Control::Rate, Control::Pause, Control::Cancel];

async fn set(admin: &Broker, settings: &str) {
    admin.batch(&format!("EXEC ssbroker.set_jobs N'Jobs', {settings}")).await.unwrap();
}

/// Removes a job once it runs, as `ssbroker jobs cancel` does.
async fn cancel(admin: &Broker, body: &str) {
    let sql = "DELETE FROM ssbroker.work_items WITH (READPAST) OUTPUT deleted.id
        WHERE lease IS NOT NULL AND message_body = CAST(CAST(@P1 AS varchar(50)) AS varbinary(50))";
    let cancelled =
        || async { admin.execute(sql, &[body.into()]).await.unwrap().first_row().map(drop).ok_or(()) };
    poll(EVENTUALLY, cancelled).await.expect("the job never ran");
}

/// A freeze delays the response to a take, and so the start of its jobs. That is no violation of a rate or a pause.
async fn disturb(replica: &Replica, control: Control, random: &mut Rng) {
    match control {
        Control::Rate | Control::Pause => replica.crash(),
        Control::MaxRunning | Control::Cancel => replica.disturb(Hazard::Faults, random).await,
    }
}

fn exceeded_limits(control: Control, tally: &Tally, pauses: &[(Instant, Instant)]) -> Option<String> {
    let (starts, most_running) = (tally.starts(), tally.most_running());
    let count = |(from, to): (Instant, Instant)| starts.iter().filter(|at| (from..to).contains(*at)).count();
    match control {
        Control::MaxRunning => {
            (most_running != MAX_RUNNING).then(|| format!("{most_running} jobs ran at once"))
        }
        Control::Rate => {
            let most = starts.iter().map(|first| count((*first, *first + Duration::from_secs(2)))).max()?;
            (!(2 * PER_SECOND..=2 * PER_SECOND + 3).contains(&most))
                .then(|| format!("{most} starts in two seconds"))
        }
        Control::Pause => {
            pauses.iter().any(|pause| count(*pause) > 0).then(|| "a job started in a pause".to_owned())
        }
        Control::Cancel => None,
    }
}

async fn play(seed: u64, control: Control, server: Embedded) -> Vec<String> {
    let (mut random, admin, tally) = (Rng::with_seed(seed), create_shop(&server).await, Arc::default());
    set(&admin, "@keep_seconds = 86400").await;
    match control {
        Control::MaxRunning => set(&admin, &format!("@max_running = {MAX_RUNNING}")).await,
        Control::Rate => set(&admin, &format!("@rate = N'{PER_SECOND}/s'")).await,
        Control::Pause | Control::Cancel => {}
    }
    let mut replicas = Vec::new();
    for index in 0..REPLICAS {
        replicas.push(Replica::start(&server, seed + index as u64, &tally).await);
    }
    let (mut good, mut pauses, mut violations) = (Vec::new(), Vec::new(), Vec::new());
    for wave in 0..2 {
        if control == Control::Pause {
            set(&admin, "@paused = 1").await;
        }
        let noticed = Instant::now() + Duration::from_secs(2);
        for number in 0..50 {
            good.push(format!("good {wave} {number}"));
            send(&admin, &good[good.len() - 1], &mut random).await;
            if wave > 0 && random.u8(..15) == 0 {
                // The last replica stays healthy.
                disturb(&replicas[random.usize(..REPLICAS - 1)], control, &mut random).await;
            }
            if control == Control::Cancel && number % 10 == 0 {
                let body = format!("lingers {wave} {number}");
                admin.sender("web", "jobs").send("DEFAULT", &*body).await.unwrap();
                cancel(&admin, &body).await;
            }
        }
        if control == Control::Pause {
            sleep(Duration::from_secs(40)).await;
            pauses.push((noticed, Instant::now()));
            set(&admin, "@paused = 0").await;
        }
        violations.extend(poll(EVENTUALLY, || audit(&admin, &good)).await.err().unwrap_or_default());
        replicas.iter().for_each(Replica::restore);
    }
    // The cancelled jobs reach their commits.
    sleep(Duration::from_secs(10)).await;
    violations.extend(audit(&admin, &good).await.err().unwrap_or_default());
    violations.extend(exceeded_limits(control, &tally, &pauses));
    // A `Sender` sends UTF-8, and the procedure UTF-16.
    let sql = "SELECT CASE WHEN SUBSTRING(message_body, 2, 1) = 0x6F THEN CAST(message_body AS varchar(50))
        ELSE REPLACE(CAST(message_body AS nvarchar(50)) COLLATE Latin1_General_BIN2, NCHAR(65279), N'') END FROM ssbroker.finished_jobs";
    let mut recorded: Vec<String> = admin.execute(sql, &[]).await.unwrap().deserialize().unwrap();
    recorded.sort();
    good.sort();
    if recorded != good {
        violations.push(format!("{} jobs have the history {recorded:?}", good.len()));
    }
    violations
}

#[test]
fn limits_pauses_cancellations_and_history_hold_across_replicas() {
    simulate(0..1, &CONTROLS, play);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_exceed_no_limit() {
    simulate(1..4, &CONTROLS, play);
}

#[test]
#[ignore = "slow"]
fn further_seeds_exceed_no_limit() {
    simulate(4..8, &CONTROLS, play);
}
