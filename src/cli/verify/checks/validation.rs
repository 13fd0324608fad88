//! `ssbroker.send` rejects a body that misses the XML schema of its message type.

use super::super::problem::{Outcome, same};
use super::super::scratch::Scratch;

pub(in crate::cli::verify) const SCHEMA: &str = r#"CREATE XML SCHEMA COLLECTION dbo.x_# AS
    N'<schema xmlns="http://www.w3.org/2001/XMLSchema"><element name="n" type="int"/></schema>';"#;
pub(in crate::cli::verify) const VALID: &str = "<n>7</n>";
pub(in crate::cli::verify) const INVALID: &str = "<n>seven</n>";
pub(in crate::cli::verify) const MALFORMED: &str = "<n>7";

const CONTRACT: &str = "CREATE MESSAGE TYPE [m_#] VALIDATION = VALID_XML WITH SCHEMA COLLECTION dbo.x_#;
    CREATE CONTRACT [c_#] ([m_#] SENT BY ANY);
    ALTER SERVICE [b_#] (ADD CONTRACT [c_#]);";

/// The target would reject such a body too, but fail the dialog that it shares with other messages.
pub(super) async fn at_the_send(scratch: &Scratch) -> Outcome<String> {
    scratch.run(SCHEMA).await?;
    scratch.run(CONTRACT).await?;
    let send = |text: &str| {
        format!("EXEC ssbroker.send N'a_#', N'b_#', @contract = N'c_#', @type = N'm_#', @text = N'{text}';")
    };

    for text in [INVALID, MALFORMED] {
        let outcome = scratch.attempt(&send(text)).await?;
        same("the result of the send", &outcome, &"error 50000")
            .map_err(|problem| problem.with_sql(&scratch.name(&send(text))))?;
    }
    scratch.run(&send(VALID)).await?;
    scratch.expect_messages("qb_#", &[VALID]).await?;
    Ok("a body that misses its XML schema fails at the send, and a valid one arrives".to_owned())
}
