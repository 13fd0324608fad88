//! A trigger watch misses no delete that cascades to its table.

use super::super::problem::{Outcome, same};
use super::super::scratch::Scratch;
use super::watches::{Events, is_stale};

const TABLES: &str = "CREATE TABLE dbo.firms_# (id int NOT NULL PRIMARY KEY);
    CREATE TABLE dbo.teams_# (id int NOT NULL PRIMARY KEY, firm int REFERENCES dbo.firms_# (id) ON DELETE CASCADE);
    CREATE TABLE dbo.t_# (id int NOT NULL PRIMARY KEY, team int REFERENCES dbo.teams_# (id) ON DELETE SET NULL);
    INSERT INTO dbo.firms_# VALUES (1), (2);
    INSERT INTO dbo.teams_# VALUES (1, 1), (2, 2);
    INSERT INTO dbo.t_# VALUES (7, 1);";
const DELETE_FIRM: &str = "DELETE FROM dbo.firms_# OUTPUT deleted.id WHERE id = 2;";
const DELETE_TEAM: &str = "DELETE FROM dbo.teams_# OUTPUT deleted.id WHERE id = 2;";

pub(super) async fn are_not_missed(scratch: &Scratch) -> Outcome<String> {
    scratch.run(TABLES).await?;
    let mut events = Events::of_new_watch(scratch, "trigger").await?;

    for delete in [DELETE_FIRM, DELETE_TEAM] {
        let outcome = scratch.attempt(delete).await?;
        same("the result of a DELETE with OUTPUT", &outcome, &"error 334")
            .map_err(|problem| problem.with_sql(&scratch.name(delete)))?;
    }
    scratch.expect("UPDATE dbo.teams_# SET firm = 2 OUTPUT inserted.id WHERE id = 2;", "2").await?;

    scratch.run("DELETE FROM dbo.firms_# WHERE id = 1;").await?;
    let row = &events.take(1).await?[0]["after"];
    same("the row after a cascade", row, &serde_json::json!({ "id": 7, "team": null }))?;
    same("whether the watch is stale", &is_stale(scratch).await?, &false)?;

    scratch.command("watch remove t_# --yes").await?;
    scratch.expect(DELETE_FIRM, "2").await?;
    Ok("a cascade gives its events, and a DELETE with OUTPUT that would hide them is rejected".to_owned())
}
