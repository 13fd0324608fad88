//! What the trigger of a watch gets to see, and what it writes.

use super::super::problem::Outcome;
use super::super::scratch::Scratch;

const TABLES: &str = "CREATE TABLE dbo.parent_# (id int NOT NULL PRIMARY KEY);
    CREATE TABLE dbo.child_# (id int REFERENCES dbo.parent_# (id) ON DELETE CASCADE);
    CREATE TABLE dbo.firings_# (id int);
    INSERT INTO dbo.parent_# VALUES (1);
    INSERT INTO dbo.child_# VALUES (1);";
const TRIGGER: &str =
    "CREATE TRIGGER dbo.r_# ON dbo.child_# AFTER DELETE AS INSERT INTO dbo.firings_# SELECT id FROM deleted;";

/// Some servers are reported to end the session instead. A watch is safe with every answer, because it makes such a
/// DELETE fail. The check `trigger-cascade` tests that.
pub(super) async fn cascade_under_output(scratch: &Scratch) -> Outcome<String> {
    scratch.run(TABLES).await?;
    scratch.run(TRIGGER).await?;

    let output = scratch.session().await?.attempt("DELETE FROM dbo.parent_# OUTPUT deleted.id;").await?;
    if output != "1" {
        return Ok(output);
    }
    scratch
        .run("SELECT CASE COUNT(*) WHEN 0 THEN N'does not fire' ELSE N'fires' END FROM dbo.firings_#;")
        .await
}

/// The library reads such a half as U+FFFD.
pub(super) async fn json_of_unpaired_surrogate(scratch: &Scratch) -> Outcome<String> {
    let json =
        "DECLARE @json nvarchar(100) = (SELECT NCHAR(55357) AS v FOR JSON PATH, WITHOUT_ARRAY_WRAPPER);
        SELECT CASE SUBSTRING(CAST(@json AS varbinary(200)), 13, 2)
            WHEN 0x3DD8 THEN N'kept' WHEN 0x5C00 THEN N'escaped' ELSE N'replaced' END;";
    scratch.attempt(json).await
}
