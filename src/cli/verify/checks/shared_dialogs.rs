//! A handler that ends each conversation of a backlog leaves the shared dialogs open.

use super::super::problem::Outcome;
use super::super::scratch::{BEGIN_DIALOG, Scratch};
use super::receiving::beside;
use super::sending::TYPE;
use crate::client::{Body, Delivery};

/// How many messages with a dialog of their own come before those on shared dialogs, and how many after them.
const OWN_DIALOGS: usize = 6;
const WAITING: &str = "SELECT COUNT(*) FROM [qb_#] WITH (NOLOCK);";
const JOBS: &str = "SELECT COUNT(*) FROM ssbroker.work_items WHERE service_name = N'b_#';";

fn count_initiators(state: &str) -> String {
    format!(
        "SELECT COUNT(*) FROM sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = N'b_#' AND state = '{state}';"
    )
}

async fn send_on_own_dialogs(scratch: &Scratch) -> Outcome {
    for _ in 0..OWN_DIALOGS {
        scratch.run(&format!("{BEGIN_DIALOG} SEND ON CONVERSATION @h (0x01);")).await?;
    }
    Ok(())
}

/// Fills the empty queue. The dialog of a slot and one of the pump are in the middle.
async fn fill(scratch: &Scratch) -> Outcome {
    send_on_own_dialogs(scratch).await?;
    scratch.sender(&scratch.broker).key("one").send(TYPE, Body::utf8("of a slot")).await?;
    scratch.run("EXEC ssbroker.send N'a_#', N'b_#', @text = N'of the pump', @key = N'one';").await?;
    scratch.wait_for(WAITING, &(OWN_DIALOGS + 2).to_string()).await?;
    send_on_own_dialogs(scratch).await?;
    scratch.wait_for(WAITING, &(2 * OWN_DIALOGS + 2).to_string()).await
}

/// A member of db_owner reads the endpoints itself, and any other user calls a procedure. Only jobs need a role.
pub(super) async fn stay_open(scratch: &Scratch) -> Outcome<String> {
    scratch
        .run(
            "CREATE USER [v_#] WITHOUT LOGIN;
             ALTER AUTHORIZATION ON SERVICE::[b_#] TO [v_#]; GRANT RECEIVE ON [qb_#] TO [v_#];
             GRANT SEND ON SERVICE::[b_#] TO [public];",
        )
        .await?;
    let consumer = scratch.connect_as("v_#").await?;

    let mut ended = 0;
    for (broker, runs_jobs) in [(&scratch.broker, false), (&consumer, false), (&consumer, true)] {
        if runs_jobs {
            scratch.run("ALTER ROLE ssbroker_consumer ADD MEMBER [v_#];").await?;
        }
        fill(scratch).await?;
        ended += 2 * OWN_DIALOGS;

        let worker =
            broker.worker(scratch.name("qb_#"), |delivery: Delivery| async move { delivery.end().await });
        let all_handled = async {
            scratch.wait_for(&count_initiators("DI"), &ended.to_string()).await?;
            scratch.wait_for(WAITING, "0").await?;
            scratch.wait_for(JOBS, "0").await
        };
        beside(if runs_jobs { worker.jobs(4) } else { worker }, all_handled).await?;
        scratch.expect(&count_initiators("CO"), "2").await?;
    }
    Ok("workers and jobs end each dialog of a backlog, except those of a sender's pool and of the pump"
        .to_owned())
}

/// Only the owner of a conversation is documented to end it. A denial must not undo the handler's work.
pub(super) async fn denied(scratch: &Scratch) -> Outcome<String> {
    scratch.run("CREATE USER [v_#] WITHOUT LOGIN; GRANT RECEIVE ON [qb_#] TO [v_#];").await?;
    scratch.run(&format!("{BEGIN_DIALOG} SEND ON CONVERSATION @h (0x01);")).await?;
    scratch.wait_for(WAITING, "1").await?;

    let consumer = scratch.connect_as("v_#").await?;
    let worker =
        consumer.worker(scratch.name("qb_#"), |delivery: Delivery| async move { delivery.end().await });
    beside(worker, scratch.wait_for("SELECT COUNT(*) FROM [qb_#];", "0")).await?;
    let outcome = if scratch.run(&count_initiators("CO")).await? == "1" { "stays open" } else { "ends" };
    Ok(format!("a user that does not own the service handles the message, and the conversation {outcome}"))
}
