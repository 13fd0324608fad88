//! Finds the queue or the service that a wrong name stands for.
//!
//! Pure.

use crate::client::JobNames;
pub(crate) use crate::client::values::nearest;

/// Like [`nearest`], for queues that are named `schema.queue`. The schema of `typed` may be wrong or missing.
pub(crate) fn nearest_queue<'a>(typed: &str, queues: &'a [String]) -> Option<&'a str> {
    let queues = || queues.iter().map(String::as_str);
    nearest(typed, queues()).or_else(|| {
        let name = nearest(without_schema(typed), queues().map(without_schema))?;
        queues().find(|queue| without_schema(queue) == name)
    })
}

fn without_schema(queue: &str) -> &str {
    queue.rsplit('.').next().unwrap_or(queue).trim_matches(['[', ']'])
}

/// The service that a sender probably meant: one on the queue that it has named, that of the job queue with this name, or
/// else the one with the nearest name. Each service comes with the name of its queue.
pub(crate) fn meant_service<'a>(typed: &str, services: &[(&'a str, Option<&str>)]) -> Option<&'a str> {
    let as_queue = without_schema(typed);
    let on_queue =
        services.iter().find(|(_, queue)| queue.is_some_and(|it| it.eq_ignore_ascii_case(as_queue)));
    let in_other_case = services.iter().find(|(name, _)| name.eq_ignore_ascii_case(typed));
    let of_jobs = JobNames::of(typed).service;
    in_other_case
        .or(on_queue)
        .or_else(|| services.iter().find(|(name, _)| name.eq_ignore_ascii_case(&of_jobs)))
        .map(|(name, _)| *name)
        .or_else(|| nearest(typed, services.iter().map(|(name, _)| *name)))
}

#[cfg(test)]
mod tests {
    use super::nearest_queue;

    #[test]
    fn a_queue_is_found_by_its_name_and_never_by_its_schema() {
        let queues = ["dbo.Orders", "dbo.OrderArchiveQueue"].map(str::to_owned);
        for typed in ["dbo.Order", "sales.Orders", "ordres"] {
            assert_eq!(nearest_queue(typed, &queues), Some("dbo.Orders"), "{typed}");
        }
        for typed in ["dbo.Others", "dbo.Queue", "dbo.o"] {
            assert_eq!(nearest_queue(typed, &queues), None, "{typed}");
        }
    }
}
