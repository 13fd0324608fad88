//! Producers that manage their own dialogs: `Dialog`, plain T-SQL and `ssbroker send`.

use std::process::Stdio;

use serde_json::json;
use ssbroker::client::Dialog;
use tokio::io::AsyncWriteExt;
use uuid::Uuid;

use super::{Error, Origin, all_accepted, messages, outcomes};
use crate::delivery::census::endpoints;
use crate::delivery::ledger::Sent;
use crate::delivery::scenario::Order;
use crate::delivery::world::{ORDER, TARGET};

pub(super) async fn send(
    origin: &Origin,
    dialog: &mut Option<Dialog>,
    orders: &[&Order],
) -> Result<Vec<Sent>, Error> {
    if dialog.is_none() {
        let builder = origin.world.application.dialog(&*origin.service, TARGET).contract(origin.contract);
        *dialog = Some(builder.begin().await?);
    }
    Ok(outcomes(&dialog.as_ref().unwrap().send_many(&messages(orders)).await?))
}

/// `Dialog::end` is a plain END CONVERSATION, so a careful caller does not use it on a failed dialog.
pub(super) async fn end(origin: &Origin, dialog: Option<Dialog>) -> bool {
    let Some(dialog) = dialog else { return false };
    let endpoints = endpoints(&origin.world).await;
    let works = endpoints.iter().any(|each| each.handle == dialog.handle().as_uuid() && each.state == "CO");
    origin.world.ledger().errors.ended_on_request.extend(works.then(|| dialog.handle().as_uuid()));
    works && dialog.end().await.is_ok()
}

pub(super) async fn run_script(origin: &Origin, orders: &[&Order]) -> Result<Vec<Sent>, Error> {
    let Origin { service, contract, .. } = origin;
    let mut script = format!(
        "DECLARE @h uniqueidentifier; BEGIN TRANSACTION;
         BEGIN DIALOG @h FROM SERVICE [{service}] TO SERVICE '{TARGET}' ON CONTRACT [{contract}] WITH ENCRYPTION = OFF;"
    );
    for order in orders {
        script += &format!("SEND ON CONVERSATION @h MESSAGE TYPE [{ORDER}] ('{}');", order.body());
    }
    origin.world.application.batch(&(script + "END CONVERSATION @h; COMMIT;")).await?;
    Ok(all_accepted(orders))
}

pub(super) async fn run_command(
    origin: &Origin,
    handles: &mut Vec<String>,
    orders: &[&Order],
) -> Result<Vec<Sent>, Error> {
    let mut command = origin.world.command();
    command.args([
        "send",
        &origin.service,
        TARGET,
        "--contract",
        origin.contract,
        "--type",
        ORDER,
        "--lines",
        "--share-dialog",
    ]);
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let line =
        |order: &&Order| json!({"body": {"text": order.body(), "encoding": "utf-8"}}).to_string() + "\n";
    let input: String = orders.iter().map(line).collect();
    child.stdin.take().unwrap().write_all(input.as_bytes()).await?;
    let output = child.wait_with_output().await?;
    if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).into());
    }
    let printed = String::from_utf8_lossy(&output.stdout);
    let mut words = printed.split(|c: char| !c.is_ascii_hexdigit() && c != '-');
    handles
        .push(words.find(|word| Uuid::parse_str(word).is_ok()).expect("`send` prints its handle").to_owned());
    Ok(all_accepted(orders))
}

/// Without `--yes`, `ssbroker end` must not delete anything.
pub(super) async fn end_by_command(origin: &Origin, handles: &[String]) -> bool {
    let mut ended = true;
    for handle in handles {
        let output =
            origin.world.command().args(["end", handle]).stdin(Stdio::null()).output().await.unwrap();
        let printed =
            [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).into_owned());
        origin.world.ledger().errors.printed.extend(printed.concat().lines().map(str::to_owned));
        ended &= output.status.success();
    }
    ended
}
