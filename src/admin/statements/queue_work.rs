//! The texts that count the remaining work of one queue, with the procedures of `sql/pump/11-queue-work.sql`.

use crate::client::Part;
use crate::client::statements::Statement;
use crate::client::statements::template::template;

/// What encloses the body of `count_work` in the pump's script.
const BEFORE_BODY: &str = "[ssbroker_internal].[count_work] @queue int AS\nBEGIN\n";
const AFTER_BODY: &str = "\nEND;\nGO\n";

/// The body of `ssbroker_internal.count_work`, as a batch with the parameter `@queue int`. A member of db_owner can run
/// it in a database that lacks the procedure. Rows: `place`, `count` and `is_awaited`.
pub(crate) fn count_work() -> &'static str {
    let rest = Part::Pump.script().split_once(BEFORE_BODY).map(|(_, rest)| rest);
    let body = rest.and_then(|rest| rest.split_once(AFTER_BODY)).map(|(body, _)| body);
    body.expect("a test checks that the pump's script has this procedure")
}

/// One row, as `sql/work_access.sql` describes.
pub(crate) fn access(queue: &str) -> Statement<'static> {
    Statement::look(template!("sql/work_access.sql").text()).bind_queue_name(queue)
}

/// Runs [`count_work`] for the queue with this `object_id`, through the procedure if the login may call that.
pub(crate) fn count(queue: i32, may_call: bool) -> Statement<'static> {
    let text = if may_call { "EXEC [ssbroker_internal].[queue_work] @queue;" } else { count_work() };
    Statement::look(text).bind_int("@queue", queue)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_batch_is_the_whole_body_of_the_procedure() {
        let batch = super::count_work().trim();
        assert!(
            batch.starts_with("SET NOCOUNT ON;") && batch.ends_with("GROUP BY place, is_awaited;"),
            "{batch}"
        );
    }
}
