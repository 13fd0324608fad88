//! `ssbroker.send` gives the same errors on a first call and beside open dialogs.

use super::stage::Stage;

/// The objects of one case. `#` stands for its number.
const OBJECTS: &str =
    "CREATE MESSAGE TYPE m#; CREATE CONTRACT c# (m# SENT BY INITIATOR, answer SENT BY TARGET);
    CREATE QUEUE dbo.qa#; CREATE SERVICE a# ON QUEUE dbo.qa#; GRANT RECEIVE ON dbo.qa# TO caller;
    CREATE QUEUE dbo.qb#; CREATE SERVICE b# ON QUEUE dbo.qb# (c#);
    EXEC ssbroker_internal.record_reader N'dbo.qb#';";
const VALID: &str = "@contract = N'c#', @type = N'm#'";
const DENIED: &str =
    r#"a member of ssbroker_sender needs RECEIVE on the queue [dbo].[qa#] to send from "a#""#;
const MOVED: &str = r#"a member of ssbroker_sender needs RECEIVE on the queue [dbo].[qb#] to send from "a#""#;
const NOT_ACCEPTED: &str = r#"the service "b#" does not accept the contract "c#"; check @contract"#;
const REVOKE: &str = "REVOKE RECEIVE ON dbo.qa# FROM caller";

/// A change of the database, the arguments of the next call, and its error.
const CASES: [(&str, &str, &str); 12] = [
    (
        "DROP SERVICE a#",
        VALID,
        r#"the sending service "a#" does not exist in this database; names are case-sensitive"#,
    ),
    ("DROP SERVICE a#; CREATE SERVICE a# ON QUEUE dbo.qb#", VALID, MOVED),
    ("ALTER SERVICE a# ON QUEUE dbo.qb#", VALID, MOVED),
    (REVOKE, VALID, DENIED),
    (REVOKE, "@contract = N'missing'", DENIED),
    (REVOKE, "@body = 0x01", "pass either @text or @body, not both"),
    ("ALTER SERVICE b# (DROP CONTRACT c#)", VALID, NOT_ACCEPTED),
    ("DROP SERVICE b#; CREATE SERVICE b# ON QUEUE dbo.qb# ([DEFAULT])", VALID, NOT_ACCEPTED),
    ("DROP SERVICE b#; DROP CONTRACT c#", VALID, r#"the contract "c#" does not exist in this database"#),
    (
        "ALTER QUEUE dbo.qb# WITH STATUS = OFF",
        "@contract = N'c#', @type = N'answer'",
        r#"the contract "c#" does not let the initiator send the message type "answer"; check @contract and @type"#,
    ),
    ("ALTER MESSAGE TYPE m# VALIDATION = EMPTY", VALID, r#"the message type "m#" requires an empty body"#),
    (
        "ALTER MESSAGE TYPE m# VALIDATION = WELL_FORMED_XML",
        VALID,
        r#"the message type "m#" requires well-formed XML"#,
    ),
];

/// A call without a key picks one of 16 lanes, so this begins a dialog for each.
const OPEN_DIALOGS: &str = "DECLARE @lane int = -25, @handle uniqueidentifier;
    WHILE @lane <= -10
    BEGIN
        EXEC ssbroker_internal.begin_dialog N'a#', N'b#', N'c#', NULL, @lane, @handle OUTPUT;
        SEND ON CONVERSATION @handle MESSAGE TYPE m#;
        SET @lane += 1;
    END;";

async fn with_caller() -> Stage {
    let stage = Stage::on_any_server().await;
    stage
        .sql(
            "CREATE MESSAGE TYPE answer; CREATE USER caller WITHOUT LOGIN;
             ALTER ROLE ssbroker_sender ADD MEMBER caller;",
        )
        .await;
    stage
}

/// The number, state and text of the call's error.
async fn error_of(stage: &Stage, case: usize, arguments: &str) -> Option<String> {
    let batch = format!(
        "DECLARE @error nvarchar(4000); EXECUTE AS USER = 'caller';
         BEGIN TRY EXEC ssbroker.send N'a#', N'b#', N'<open', {arguments}; END TRY
         BEGIN CATCH SET @error = CONCAT(ERROR_NUMBER(), N' ', ERROR_STATE(), N' ', ERROR_MESSAGE()); END CATCH;
         REVERT; SELECT @error;"
    );
    stage.sql(&numbered(&batch, case)).await[0].get(0).unwrap()
}

fn numbered(text: &str, case: usize) -> String {
    text.replace('#', &case.to_string())
}

async fn check_errors(has_sent: bool) {
    let stage = with_caller().await;
    for (case, (change, arguments, problem)) in CASES.into_iter().enumerate() {
        stage.sql(&numbered(OBJECTS, case)).await;
        if has_sent {
            stage.sql(&numbered(OPEN_DIALOGS, case)).await;
            assert_eq!(error_of(&stage, case, VALID).await, None);
        }

        stage.sql(&numbered(change, case)).await;
        let expected = Some(format!("50000 1 ssbroker.send: {}.", numbered(problem, case)));
        for more in ["", ", @key = N'k'", ", @after_seconds = 5"] {
            assert_eq!(
                error_of(&stage, case, &format!("{arguments}{more}")).await,
                expected,
                "{change}{more}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_first_call_gets_each_error() {
    check_errors(false).await;
}

#[tokio::test(start_paused = true)]
async fn a_later_call_gets_each_error() {
    check_errors(true).await;
}

#[tokio::test(start_paused = true)]
async fn the_next_call_follows_a_changed_rule_despite_open_dialogs() {
    let stage = with_caller().await;
    stage.sql("CREATE PROCEDURE dbo.Reader AS RETURN;").await;
    let changes = [
        "EXEC ssbroker.set_target N'b#', N'separate'",
        "EXEC ssbroker.set_target N'b#', NULL",
        "ALTER SERVICE b# ON QUEUE dbo.qa#",
        "ALTER QUEUE dbo.qb# WITH ACTIVATION (STATUS = OFF, PROCEDURE_NAME = dbo.Reader, MAX_QUEUE_READERS = 1, EXECUTE AS OWNER)",
    ];

    for (case, change) in changes.into_iter().enumerate() {
        stage.sql(&numbered(OBJECTS, case)).await;
        let separate = numbered("ssbroker_internal.separate_dialogs WHERE to_service_name = N'b#'", case);
        for (step, expected) in [(OPEN_DIALOGS, 0), (change, 1)] {
            stage.sql(&numbered(step, case)).await;
            assert_eq!(error_of(&stage, case, VALID).await, None);
            assert_eq!(stage.count(&separate).await, expected, "{change}");
        }
    }
}
