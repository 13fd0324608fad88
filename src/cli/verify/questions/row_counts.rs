//! Whether `sys.partitions` has the exact number of rows. Microsoft calls it approximate, and a trigger watch
//! interprets any difference as a TRUNCATE.

use super::super::problem::Outcome;
use super::super::scratch::Scratch;
use super::optional_feature;

/// 1,000 rows on about 50 pages, of which some are deleted.
const TABLE: &str = "CREATE TABLE dbo.t_# (id int NOT NULL PRIMARY KEY, filler char(400) NULL);
    WITH d (n) AS (SELECT n FROM (VALUES (0), (1), (2), (3), (4), (5), (6), (7), (8), (9)) AS v (n))
    INSERT INTO dbo.t_# (id) SELECT 100 * a.n + 10 * b.n + c.n FROM d AS a CROSS JOIN d AS b CROSS JOIN d AS c;
    DELETE FROM dbo.t_# WHERE id % 7 = 0;";
const COMPARE: &str = "DECLARE @rows bigint = (SELECT COUNT_BIG(*) FROM dbo.t_#);
    SELECT CASE WHEN SUM(rows) = @rows THEN N'exact' ELSE CONCAT(N'off by ', SUM(rows) - @rows) END
    FROM sys.partitions WHERE object_id = OBJECT_ID(N'dbo.t_#') AND index_id IN (0, 1);";

pub(super) async fn after_rollback(scratch: &Scratch) -> Outcome<String> {
    scratch.run(TABLE).await?;
    let writes =
        "INSERT INTO dbo.t_# (id) SELECT id + 1000 FROM dbo.t_#; DELETE FROM dbo.t_# WHERE id % 5 = 0;";
    scratch.run(&format!("BEGIN TRANSACTION; {writes} ROLLBACK;")).await?;
    scratch.attempt(COMPARE).await
}

/// This kind of rollback leaves the rows in place, for a later cleanup.
pub(super) async fn with_accelerated_recovery(scratch: &Scratch) -> Outcome<String> {
    let is_on = "SELECT is_accelerated_database_recovery_on FROM sys.databases WHERE database_id = DB_ID();";
    // Azure always has it, and rejects the option.
    if scratch.attempt(is_on).await? != "1" {
        let enable = "ALTER DATABASE CURRENT SET ACCELERATED_DATABASE_RECOVERY = ON WITH ROLLBACK IMMEDIATE";
        optional_feature(scratch, enable).await?;
    }
    after_rollback(scratch).await
}

pub(super) async fn after_online_rebuild(scratch: &Scratch) -> Outcome<String> {
    scratch.run(TABLE).await?;
    optional_feature(scratch, "ALTER INDEX ALL ON dbo.t_# REBUILD WITH (ONLINE = ON)").await?;
    scratch.attempt(COMPARE).await
}
