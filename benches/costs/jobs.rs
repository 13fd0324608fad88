//! The rows for jobs with an empty handler.

use std::sync::Arc;
use std::time::Duration;

use ssbroker::{Broker, Delivery, HandlerResult};
use tokio::sync::Mutex;
use tokio::time::sleep;

use crate::counts::{Counts, PERIOD};
use crate::in_process::{Outcome, ROUND_TRIP, Server, in_one_transaction};

pub(crate) const SEND: &str = "EXEC ssbroker.send N'//mail/client', N'//mail/service', N'x'";

const PACES: [(&str, Pace); 3] =
    [("alone", Pace::Alone), ("steady", Pace::Steady), ("one transaction", Pace::OneTransaction)];
const LONE_JOBS: u32 = 4;
const MANY_JOBS: u32 = 200;
const BACKLOG: u32 = 2_000;
const SERVICES: u32 = 50;
const SCHEDULES: u32 = 20;

#[derive(Clone, Copy)]
enum Pace {
    /// Each job finds the pump and the worker idle.
    Alone,
    /// Each send has its own transaction, and the pump keeps up. No handler returns before the last send.
    Steady,
    OneTransaction,
}

/// The number of jobs that the worker has handled. Holding its lock blocks the handlers.
type Handled = Mutex<u32>;

pub(crate) async fn count_by_queue(server: &Server, title: &str) -> Outcome {
    let query =
        "SELECT 1 FROM sys.parameters WHERE object_id = OBJECT_ID(N'ssbroker.send') AND name = N'@queue';";
    if server.connect("installer").await?.batch(query).await?.first_row().is_none() {
        println!("| {title} | not in these scripts |");
        return Ok(());
    }
    count_paces(server, title, "EXEC ssbroker.send @queue = N'mail', @text = N'x'").await
}

pub(crate) async fn count_paces(server: &Server, title: &str, send: &str) -> Outcome {
    let caller = server.connect("caller").await?;
    beside_worker(server, async |handled| {
        // The first jobs open the dialogs.
        count_pace(server, &caller, send, Pace::OneTransaction, handled).await?;
        let idle = Counts::of_idle_period(server).await;

        for (pace_title, pace) in PACES {
            let (counts, jobs) = count_pace(server, &caller, send, pace, handled).await?;
            counts.minus(idle).print(&format!("{title}, {pace_title}"), jobs);
        }
        Ok(())
    })
    .await
}

/// Returns the counts of a period, and the number of its jobs.
async fn count_pace(
    server: &Server,
    caller: &Broker,
    send: &str,
    pace: Pace,
    handled: &Handled,
) -> Outcome<(Counts, u32)> {
    let jobs = if matches!(pace, Pace::Alone) { LONE_JOBS } else { MANY_JOBS };
    let send_each = async |interval: Duration| -> Outcome {
        for number in 1..=jobs {
            caller.batch(&format!("DECLARE @n int = {number}; {send};")).await?;
            sleep(interval).await;
        }
        Ok(())
    };
    let send_all = async {
        match pace {
            Pace::Alone => send_each(PERIOD / LONE_JOBS).await,
            Pace::Steady => {
                let _blocks_handlers = handled.lock().await;
                send_each(ROUND_TRIP).await
            }
            Pace::OneTransaction => Ok(caller.batch(&in_one_transaction(jobs, send)).await.map(drop)?),
        }
    };

    let counts = Counts::of_period(server, send_all).await?;
    expect_handled(handled, jobs).await?;
    Ok((counts, jobs))
}

/// The pump is stopped while each job is sent in its own transaction, and until all are due.
pub(crate) async fn count_backlogs(server: &Server, title: &str, option: &str) -> Outcome {
    let (caller, installer) = (server.connect("caller").await?, server.connect("installer").await?);
    for number in 0..SERVICES {
        installer
            .batch(&format!("CREATE SERVICE [//mail/{number}] ON QUEUE mail_queue ([DEFAULT]);"))
            .await?;
    }
    // Otherwise each message with a key would wait until the previous one is received.
    if option.starts_with("@key") {
        installer.batch("EXEC ssbroker_internal.record_reader N'dbo.mail_queue';").await?;
    }
    let set_pump = async |status: &str| {
        let options = format!("ACTIVATION (STATUS = {status}), POISON_MESSAGE_HANDLING (STATUS = OFF)");
        installer.batch(&format!("ALTER QUEUE ssbroker_internal.pump_queue WITH {options};")).await
    };
    let fill = async |services: u32| -> Outcome {
        let sends = format!(
            "DECLARE @n int = 0, @to nvarchar(20); WHILE @n < {BACKLOG} BEGIN SET @n += 1;
            SET @to = CONCAT(N'//mail/', @n % {services}); EXEC ssbroker.send N'//mail/client', @to, N'x', {option}; END;"
        );
        set_pump("OFF").await?;
        sleep(Duration::from_secs(2)).await;
        caller.batch(&sends).await?;
        sleep(Duration::from_secs(4)).await;
        Ok(set_pump("ON").await.map(drop)?)
    };

    beside_worker(server, async |handled| {
        for (services, target) in [(1, "one service".to_owned()), (SERVICES, format!("{SERVICES} services"))]
        {
            // The first backlog opens the dialogs.
            Counts::of_period(server, fill(services)).await?;
            let idle = Counts::of_idle_period(server).await;

            let counts = Counts::of_period(server, fill(services)).await?;
            expect_handled(handled, 2 * BACKLOG).await?;
            counts.minus(idle).print(&format!("{title} to {target}"), BACKLOG);
        }
        Ok(())
    })
    .await
}

/// One run of a schedule that runs every minute, after its first runs.
pub(crate) async fn count_schedule(server: &Server, title: &str) -> Outcome {
    let caller = server.connect("caller").await?;
    let schedule = "DECLARE @name nvarchar(10) = @n;
        EXEC ssbroker.schedule N'//mail/client', N'//mail/service', @name = @name, @text = N'x', @cron = N'* * * * *'";

    beside_worker(server, async |handled| {
        // A send starts the pump's timer, which belongs to the idle time.
        Counts::of_period(server, async { Ok(caller.batch(SEND).await.map(drop)?) }).await?;
        let idle = Counts::of_idle_period(server).await;
        caller.batch(&in_one_transaction(SCHEDULES, schedule)).await?;
        sleep(2 * PERIOD + PERIOD / 2).await;

        *handled.lock().await = 0;
        let counts = Counts::of_period(server, async { Ok(()) }).await?;
        expect_handled(handled, SCHEDULES).await?;
        counts.minus(idle).print(title, SCHEDULES);
        Ok(())
    })
    .await
}

/// A minute without a job, some minutes after the last one.
pub(crate) async fn count_idle(server: &Server, title: &str) -> Outcome {
    let caller = server.connect("caller").await?;
    beside_worker(server, async |handled| {
        caller.batch(SEND).await?;
        sleep(2 * PERIOD).await;
        expect_handled(handled, 1).await?;

        Counts::of_idle_period(server).await.print(&format!("{title}, for a minute"), 1);
        Ok(())
    })
    .await
}

/// Runs a measurement while a worker handles the jobs.
async fn beside_worker(server: &Server, measure: impl AsyncFnOnce(&Handled) -> Outcome) -> Outcome {
    let handled = Arc::new(Handled::new(0));
    let counter = Arc::clone(&handled);
    let worker = server.connect("worker").await?.worker("dbo.mail_queue", move |_: Delivery| {
        let counter = Arc::clone(&counter);
        async move {
            *counter.lock().await += 1;
            HandlerResult::Ok(())
        }
    });

    let mut outcome: Outcome = Err("the worker stopped before the last measurement".into());
    let after_start = async {
        // The worker records its queue.
        sleep(Duration::from_secs(1)).await;
        outcome = measure(&handled).await;
    };
    worker.jobs(16).run_until(after_start).await?;
    outcome
}

async fn expect_handled(handled: &Handled, sent: u32) -> Outcome {
    match std::mem::take(&mut *handled.lock().await) {
        count if count == sent => Ok(()),
        count => Err(format!("the worker handled {count} of {sent} jobs").into()),
    }
}
