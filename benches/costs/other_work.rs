//! The rows for work other than jobs.

use std::time::Duration;

use ssbroker::client::DiscardReplies;
use ssbroker::{Body, Delivery};
use tokio::time::sleep;

use crate::counts::Counts;
use crate::in_process::{Outcome, Server, in_one_transaction};
use crate::jobs::SEND;

const MESSAGES: u32 = 200;

/// A worker ends each conversation of a backlog to a separate target.
pub(crate) async fn count_ends(server: &Server, title: &str) -> Outcome {
    let (caller, consumer) = (server.connect("caller").await?, server.connect("worker").await?);
    caller.batch("EXEC ssbroker.set_target N'//mail/service', N'separate';").await?;
    let send_all = async || Ok(caller.batch(&in_one_transaction(MESSAGES, SEND)).await.map(drop)?);

    let worker = consumer.worker("dbo.mail_queue", |delivery: Delivery| async move { delivery.end().await });
    let mut outcome: Outcome = Err("the worker stopped before the measurement".into());
    worker.run_until(async { outcome = count_second_period(server, title, send_all).await }).await?;

    let open = "SELECT 1 FROM ssbroker_internal.separate_dialogs;";
    match caller.batch(open).await?.first_row() {
        None => outcome,
        Some(_) => Err("not all dialogs were ended".into()),
    }
}

/// One request after the other. The worker replies and ends the conversation.
pub(crate) async fn count_requests(server: &Server, title: &str) -> Outcome {
    let (caller, consumer) = (server.connect("caller").await?, server.connect("worker").await?);
    let requester = caller.requester("//mail/client", DiscardReplies).open().await?;
    let ask_all = async || {
        for _ in 0..MESSAGES {
            requester.request("//mail/service", "DEFAULT", Body::utf8("x")).await?.settle().await?;
        }
        Ok(())
    };

    let worker = consumer.worker("dbo.mail_queue", |delivery: Delivery| async move {
        delivery.reply("DEFAULT", Body::utf8("y")).await?;
        delivery.end().await
    });
    let mut outcome: Outcome = Err("the worker stopped before the measurement".into());
    worker.run_until(async { outcome = count_second_period(server, title, ask_all).await }).await?;
    outcome
}

/// The first period opens the connections and starts the pump.
async fn count_second_period(server: &Server, title: &str, work: impl AsyncFn() -> Outcome) -> Outcome {
    sleep(Duration::from_secs(1)).await;
    Counts::of_period(server, work()).await?;
    let idle = Counts::of_idle_period(server).await;

    Counts::of_period(server, work()).await?.minus(idle).print(title, MESSAGES);
    Ok(())
}

/// The least that a queue can cost: a table without leases, retries or a wake-up.
pub(crate) async fn count_table(server: &Server, title: &str) -> Outcome {
    let (caller, consumer) = (server.connect("caller").await?, server.connect("worker").await?);
    caller.batch("CREATE TABLE jobs (id bigint IDENTITY PRIMARY KEY, body nvarchar(max));").await?;

    let before = Counts::of(server);
    caller.batch("INSERT INTO jobs (body) VALUES (N'x');").await?;
    consumer.batch("DELETE TOP (1) FROM jobs WITH (ROWLOCK, READPAST) OUTPUT deleted.body;").await?;
    Counts::of(server).minus(before).print(title, 1);
    Ok(())
}
