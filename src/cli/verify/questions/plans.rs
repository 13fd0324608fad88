//! How many plans the server caches for the library's requests.

use super::super::checks::receiving::beside;
use super::super::problem::Outcome;
use super::super::scratch::Scratch;
use crate::client::{Delivery, HandlerResult, SqlValue, with_state};

const MESSAGES: usize = 200;

/// Counts the plans of `run_deferred.sql` by its result column. The brackets keep this query from counting itself.
const COUNT_PLANS: &str = "SELECT COUNT(*) FROM sys.dm_exec_cached_plans AS p
    CROSS APPLY sys.dm_exec_sql_text(p.plan_handle) AS t
    WHERE t.dbid = DB_ID() AND t.text LIKE N'%ssb[_]completed%';";

/// A request needs a plan for each number of statements and each mix of parameter types. So the values vary in their
/// length and scale, as those of an application do.
pub(super) async fn of_deferred_statements(scratch: &Scratch) -> Outcome<String> {
    async fn handle(delivery: Delivery, insert: String) -> HandlerResult {
        let text = delivery.message().body.to_text()?;
        let amount = SqlValue::Decimal { value: 1995, scale: [0, 1, 2][text.len() % 3] };
        delivery.execute_deferred(insert, &[text.into(), amount]).await?;
        Ok(())
    }

    scratch
        .run("CREATE TABLE dbo.t_# (text nvarchar(max) NOT NULL, amount decimal(18, 2) NOT NULL);")
        .await?;
    let texts: Vec<String> = (1..=MESSAGES).map(|number| "order".repeat(5 * number)).collect();
    scratch.enqueue(&texts.iter().map(String::as_str).collect::<Vec<_>>()).await?;

    let insert = scratch.statement("INSERT INTO dbo.t_# VALUES (@P1, @P2);");
    let worker = scratch.broker.worker(scratch.name("qb_#"), with_state(insert, handle));
    beside(worker, scratch.wait_for("SELECT COUNT(*) FROM dbo.t_#;", &MESSAGES.to_string())).await?;
    scratch.run(COUNT_PLANS).await
}
