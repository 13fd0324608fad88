//! A message that its target rejects leaves a trace: its error, or a dead letter.

use super::super::problem::{Outcome, same};
use super::super::scratch::{OPEN_ENDPOINTS, Scratch};
use super::pump_dialogs::wait_for_sweep;
use super::receiving::beside_worker;
use crate::client::{Delivery, HandlerResult};

const SEND: &str = "EXEC ssbroker.send N'a_#', N'b_#', @text = N'an invoice';";
const REJECT: &str = "DECLARE @h uniqueidentifier;
    WAITFOR (RECEIVE TOP (1) @h = conversation_handle FROM [qb_#]);
    END CONVERSATION @h WITH ERROR = 402 DESCRIPTION = N'total < 0 & unpaid';";
const ERRORS: &str = "SELECT error_code, reason FROM ssbroker.rejections WHERE to_service_name = N'b_#';";
/// The Error message is XML, in which the server escapes two characters of this text.
const STORED: &str = "402 total < 0 & unpaid";

pub(super) async fn leave_a_trace(scratch: &Scratch) -> Outcome<String> {
    scratch.run("EXEC ssbroker.set_target N'b_#', N'separate';").await?;
    by_hand(scratch).await?;
    by_worker(scratch).await?;
    read_late(scratch).await?;
    only_logged(scratch).await?;
    Ok("an unread error is stored for its team and waits for its reader, and a message that a worker rejects is a \
        dead letter"
        .to_owned())
}

async fn by_hand(scratch: &Scratch) -> Outcome {
    const STATE: &str = "EXECUTE AS USER = N'u_#'; EXEC ssbroker_internal.rejection_state; REVERT;";
    scratch.run(SEND).await?;
    scratch.run_waiting(REJECT).await?;
    wait_for_sweep(scratch, ERRORS, STORED).await?;

    scratch.run("CREATE USER [u_#] WITHOUT LOGIN;").await?;
    scratch.expect(STATE, "").await?;
    scratch.run("GRANT RECEIVE ON [qb_#] TO [u_#];").await?;
    same("whether a consumer learns of the error", &scratch.run(STATE).await?.ends_with(STORED), &true)
}

async fn by_worker(scratch: &Scratch) -> Outcome {
    const LETTERS: &str =
        "SELECT CAST(message_body AS nvarchar(50)) FROM ssbroker.dead_letters WHERE service_name = N'b_#';";
    async fn reject(delivery: Delivery) -> HandlerResult {
        delivery.end_with_error(400, "it is invalid").await
    }

    scratch.run(SEND).await?;
    beside_worker(scratch, &scratch.broker, reject, scratch.wait_for(LETTERS, "an invoice")).await?;
    wait_for_sweep(scratch, "SELECT COUNT(*) FROM ssbroker_internal.unread_errors;", "2").await?;
    scratch.expect(ERRORS, STORED).await
}

/// The reader ends only one of the two conversations, and leaves the other to the pump.
async fn read_late(scratch: &Scratch) -> Outcome {
    const READ: &str = "DECLARE @h uniqueidentifier, @count int;
        WAITFOR (RECEIVE @h = conversation_handle FROM [qa_#]); SET @count = @@ROWCOUNT;
        WAITFOR (RECEIVE @h = conversation_handle FROM [qa_#]); SET @count += @@ROWCOUNT;
        END CONVERSATION @h; SELECT @count;";
    same("the number of errors", &scratch.run_waiting(READ).await?, &"2")?;

    scratch.run("UPDATE ssbroker_internal.unread_errors SET check_at = noted;").await?;
    wait_for_sweep(scratch, ERRORS, "").await?;
    wait_for_sweep(scratch, OPEN_ENDPOINTS, "0").await
}

/// A login with only RECEIVE takes an error, as a consumer without a handler for it does. The pump ends its conversation.
async fn only_logged(scratch: &Scratch) -> Outcome {
    const TAKE: &str = "GRANT RECEIVE ON [qa_#] TO [u_#];
        DECLARE @h uniqueidentifier, @body varbinary(max);
        EXECUTE AS USER = N'u_#';
        BEGIN TRANSACTION;
        WAITFOR (RECEIVE @h = conversation_handle, @body = message_body FROM [qa_#]);
        EXEC ssbroker_internal.keep_error @h, @body;
        COMMIT;
        REVERT;
        UPDATE ssbroker_internal.unread_errors SET check_at = noted;";
    scratch.run(SEND).await?;
    scratch.run_waiting(REJECT).await?;
    wait_for_sweep(scratch, ERRORS, STORED).await?;

    scratch.run_waiting(TAKE).await?;
    wait_for_sweep(scratch, OPEN_ENDPOINTS, "0").await?;
    scratch.expect(ERRORS, STORED).await?;
    scratch.run("DELETE FROM ssbroker_internal.rejections WHERE to_service_name = N'b_#';").await.map(drop)
}
