//! Checks that the messages accepted by the library and `ssbroker.send` arrive, and no others.

use std::time::Duration;

use tokio::time::Instant;

use super::super::problem::{Outcome, Problem, same};
use super::super::scratch::Scratch;
use crate::client::Body;

pub(super) const TYPE: &str = "DEFAULT";
const DELAY: Duration = Duration::from_secs(2);

pub(super) async fn plain(scratch: &Scratch) -> Outcome<String> {
    let sender = scratch.sender(&scratch.broker);
    let text = "Grüße aus 東京";
    sender.send(TYPE, Body::utf8(text)).await?;
    same("the messages", &scratch.receive("qb_#", 1).await?, &[text])?;
    sender.close().await?;
    Ok("a message arrives unchanged".to_owned())
}

pub(super) async fn keyed(scratch: &Scratch) -> Outcome<String> {
    let sender = scratch.sender(&scratch.broker);
    let sent: Vec<String> = (0..40).map(|number| format!("key {} message {number:02}", number % 4)).collect();
    for (number, text) in sent.iter().enumerate() {
        sender.key(number % 4).send(TYPE, Body::utf8(text.as_str())).await?;
    }
    let by_key = |mut texts: Vec<String>| {
        texts.sort_by_key(|text| text.split(' ').nth(1).map(str::to_owned));
        texts
    };
    same("the messages of each key", &by_key(scratch.receive("qb_#", sent.len()).await?), &by_key(sent))?;
    Ok("40 messages keep the order of their keys".to_owned())
}

pub(super) async fn delayed(scratch: &Scratch) -> Outcome<String> {
    let stored = Instant::now();
    scratch.sender(&scratch.broker).delay(DELAY).send(TYPE, Body::utf8("a delayed message")).await?;
    arrives_after_delay(scratch, stored).await?;
    Ok("the pump sends a delayed message when it is due".to_owned())
}

/// The key's first message is still in the queue when the pump releases the delayed one.
pub(super) async fn delayed_key(scratch: &Scratch) -> Outcome<String> {
    const QUEUED: &str =
        "SELECT COUNT(*), COUNT(DISTINCT conversation_handle) FROM [qb_#] WITH (NOLOCK) WHERE status = 1;";
    let keyed = scratch.sender(&scratch.broker).key("one");
    let texts @ [placed, paid, shipped] = ["placed", "paid", "shipped"];

    keyed.send(TYPE, Body::utf8(placed)).await?;
    keyed.delay(Duration::from_secs(1)).send(TYPE, Body::utf8(paid)).await?;
    scratch.wait_for(QUEUED, "2 1").await?;
    keyed.send(TYPE, Body::utf8(shipped)).await?;
    scratch.wait_for(QUEUED, "3 1").await?;

    scratch.expect_messages("qb_#", &texts).await?;
    Ok("a delayed message travels on the dialog of its key, and keeps its place once it is due".to_owned())
}

async fn arrives_after_delay(scratch: &Scratch, stored: Instant) -> Outcome {
    same("the messages", &scratch.receive("qb_#", 1).await?, &["a delayed message"])?;
    // The server's clock has a coarser resolution.
    if stored.elapsed() < DELAY.mul_f32(0.9) {
        return Err(Problem::failed(format!("a delay of {DELAY:?}"), format!("{:?}", stored.elapsed())));
    }
    Ok(())
}

pub(super) async fn in_transaction(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE TABLE dbo.t_# (text nvarchar(20) NOT NULL);").await?;
    let sender = scratch.sender(&scratch.broker).key("one");
    for text in ["rolled back", "committed"] {
        let mut transaction = scratch.broker.begin().await?;
        transaction.execute(scratch.statement("INSERT INTO dbo.t_# VALUES (@P1);"), &[text.into()]).await?;
        transaction.send(&sender, TYPE, Body::utf8(text)).await?;
        if text == "committed" { transaction.commit().await? } else { transaction.rollback().await? }
    }
    same("the messages", &scratch.receive("qb_#", 1).await?, &["committed"])?;
    scratch.expect("SELECT text FROM dbo.t_#;", "committed").await?;
    Ok("a row and its message commit or roll back together".to_owned())
}

/// The library ends a transaction inside `sp_executesql`, and sets IMPLICIT_TRANSACTIONS there to prevent error 266.
pub(super) async fn commit_in_call(scratch: &Scratch) -> Outcome<String> {
    let session = scratch.session().await?;
    session.run("BEGIN TRANSACTION;").await?;
    let commit = "EXEC sp_executesql N'COMMIT TRANSACTION; SELECT 1; SET IMPLICIT_TRANSACTIONS ON;';";
    let outcome = session.attempt(commit).await?;
    session.expect("SELECT @@TRANCOUNT, @@OPTIONS & 2;", "0 0").await?;

    same("the response to the commit", &outcome.as_str(), &"1")?;
    Ok("a commit inside sp_executesql raises no error, and leaves no transaction and no setting".to_owned())
}

/// The library encodes its own requests, and can leave that to the driver.
pub(super) async fn direct_and_driver(scratch: &Scratch) -> Outcome<String> {
    let direct = scratch.connect(|options| options.with_direct_requests(true)).await?;
    let driver = scratch.connect(|options| options.with_direct_requests(false)).await?;
    let bodies = [0, 1, 8000, 8001, 100_000]
        .map(|length| Body::bytes((0..=250).cycle().take(length).collect::<Vec<u8>>()));
    for (from, to) in [(&direct, &direct), (&direct, &driver), (&driver, &direct), (&driver, &driver)] {
        let sender = scratch.sender(from).key("one");
        for body in &bodies {
            sender.send(TYPE, body.clone()).await?;
        }
        same("the bodies", &scratch.inbox(to, "qb_#").await?.take(bodies.len()).await?, &bodies)?;
    }
    Ok("bodies of up to 100,000 bytes are the same in direct requests and through the driver".to_owned())
}

pub(super) async fn procedure(scratch: &Scratch) -> Outcome<String> {
    let send =
        |text: &str, more: &str| format!("EXEC ssbroker.send N'a_#', N'b_#', @text = N'{text}'{more};");
    scratch.run(&send("a plain message", "")).await?;
    same("the messages", &scratch.receive("qb_#", 1).await?, &["a plain message"])?;

    let keyed = |text: &str| send(text, ", @key = N'one'");
    let texts = ["the first message", "the second message", "the third message"];
    scratch
        .run(&format!("BEGIN TRANSACTION; {} ROLLBACK; {}", keyed("rolled back"), texts.map(keyed).concat()))
        .await?;
    same("the messages of one key", &scratch.receive("qb_#", texts.len()).await?, &texts)?;

    let stored = Instant::now();
    scratch.run(&send("a delayed message", &format!(", @after_seconds = {}", DELAY.as_secs()))).await?;
    arrives_after_delay(scratch, stored).await?;
    Ok("plain, keyed and delayed messages arrive, and one that was rolled back does not".to_owned())
}
