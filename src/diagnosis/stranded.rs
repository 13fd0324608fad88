//! Checks of the rows in ssbroker's tables whose queue was renamed or dropped.
//!
//! Consumers find their rows by the name of the queue. A row also names its service, whose present queue is where it
//! belongs.

use std::collections::BTreeMap;

use super::facts::Facts;
use super::finding::{Sightings, Subject};
use super::fix::{self, Fix, after_note};
use crate::client::inspect::snapshot::{Jobs, STRANDED_ROWS, Stranded};
use crate::client::{counted, quoted_text};

/// The tables of messages, each with the word for one of its rows.
const MESSAGE_TABLES: [(&str, &str); 3] =
    [("work_items", "job"), ("retries", "retried message"), ("dead_letters", "dead letter")];
const HISTORY: (&str, &str) = ("finished_jobs", "finished job");

/// All that is stored under the name of a missing queue.
#[derive(Default)]
struct Remains<'a> {
    /// Quoted as in T-SQL.
    queue: &'a str,
    rows: Vec<&'a Stranded>,
    /// Its settings, and the counts for a login that cannot read the rows.
    jobs: Jobs,
}

/// Messages that no consumer will handle.
pub(super) fn messages(facts: &Facts<'_>, found: &mut Sightings) {
    for it in remains(facts).filter(Remains::has_waiting) {
        it.report(facts, "no consumer handles", found);
    }
}

/// Dead letters, settings and history, if no message waits beside them.
pub(super) fn other_rows(facts: &Facts<'_>, found: &mut Sightings) {
    for it in remains(facts).filter(|it| !it.has_waiting() && !it.described().is_empty()) {
        it.report(facts, "nothing uses", found);
    }
}

fn remains<'a>(facts: &Facts<'a>) -> impl Iterator<Item = Remains<'a>> + use<'a> {
    let seen = facts.seen;
    let mut by_queue: BTreeMap<String, Remains<'a>> = BTreeMap::new();
    for row in &seen.stranded {
        let remains = by_queue.entry(row.queue.to_lowercase()).or_default();
        remains.queue = &row.queue;
        remains.rows.push(row);
    }
    for jobs in seen.jobs.iter().filter(|it| seen.lacks_queue(&it.queue)) {
        let remains = by_queue.entry(jobs.queue.to_lowercase()).or_default();
        remains.queue = &jobs.queue;
        remains.jobs = jobs.clone();
    }
    by_queue.into_values().filter(move |it| seen.lacks_queue(it.queue))
}

impl Remains<'_> {
    fn has_waiting(&self) -> bool {
        self.jobs.stored() > 0 || self.rows.iter().any(|row| row.is_waiting)
    }

    /// Such as "5 jobs" and "its settings (paused)".
    fn described(&self) -> Vec<String> {
        let count = |(table, noun): (&str, &str)| {
            let read: i64 = self.rows.iter().filter(|row| row.table == table).map(|row| row.count).sum();
            let count = if table == "work_items" { read.max(self.jobs.stored()) } else { read };
            let at_least = if count == STRANDED_ROWS { "at least " } else { "" };
            (count > 0).then(|| format!("{at_least}{}", counted(count, noun)))
        };
        let jobs = &self.jobs;
        let settings = [
            jobs.paused_seconds.map(|_| "paused".to_owned()),
            jobs.limits(),
            jobs.keep_seconds.map(|seconds| format!("a history of {}", super::facts::age(seconds.into()))),
        ];
        let settings: Vec<String> = settings.into_iter().flatten().collect();
        let settings = (!settings.is_empty()).then(|| format!("its settings ({})", settings.join(", ")));
        MESSAGE_TABLES.into_iter().chain([HISTORY]).filter_map(count).chain(settings).collect()
    }

    fn report(&self, facts: &Facts<'_>, effect: &str, found: &mut Sightings) {
        let targets: BTreeMap<&str, _> = self
            .rows
            .iter()
            .filter_map(|row| Some((row.service.as_str(), facts.queue_of(&row.service)?)))
            .collect();

        let cure = if !targets.is_empty() {
            self.moving(facts, &targets.iter().map(|(service, queue)| (*service, queue.quoted())).collect())
        } else if self.rows.is_empty() && (self.jobs.stored() > 0 || !facts.seen.server.is_owner) {
            fix::command(
                "ssbroker doctor",
                "Run this as a member of db_owner, to get the statements that fix it.",
            )
        } else if self.has_waiting() {
            after_note(
                "Their services are gone too. The following lets a consumer of the old queue handle them. To discard them \
                 instead, delete the rows with this queue_name.",
                &facts.sql(&format!(
                    "CREATE QUEUE {} WITH POISON_MESSAGE_HANDLING (STATUS = OFF);",
                    self.queue
                )),
            )
        } else {
            self.deleting(facts)
        };

        // The finding also concerns the queues that should have the rows.
        let queues = targets.values().map(|queue| queue.id).collect();
        found.add(
            Subject { queues, ..facts.queue_by_name(self.queue) },
            format!(
                "the queue does not exist, because it was renamed or dropped, so {effect} {}",
                self.described().join(", ")
            ),
            "a queue_name in ssbroker's tables that sys.service_queues does not have",
            cure,
        );
    }

    /// Moves the rows of each service to its queue. `targets` has the quoted name of that queue.
    fn moving(&self, facts: &Facts<'_>, targets: &BTreeMap<&str, String>) -> Fix {
        let mut queues: Vec<&str> = targets.values().map(String::as_str).collect();
        queues.sort_unstable();
        queues.dedup();

        let update = |table: &str, queue: &str, condition: &str| {
            let new = quoted_text(queue);
            let old = quoted_text(self.queue);
            format!("UPDATE [ssbroker].[{table}] SET queue_name = {new} WHERE queue_name = {old}{condition};")
        };
        let is_whole =
            queues.len() == 1 && self.rows.iter().all(|row| targets.contains_key(row.service.as_str()));

        // The settings come first, so that a pause and the limits hold for the jobs that follow.
        let mut statements: Vec<String> =
            queues.iter().filter_map(|queue| self.copy_settings(facts, queue)).collect();
        for (table, _) in MESSAGE_TABLES.into_iter().filter(|(table, _)| facts.rows_in(table) > 0) {
            if is_whole {
                statements.extend(queues.iter().map(|queue| update(table, queue, "")));
            } else {
                statements.extend(targets.iter().map(|(service, queue)| {
                    update(
                        table,
                        queue,
                        &format!(" AND service_name COLLATE Latin1_General_BIN2 = {}", quoted_text(service)),
                    )
                }));
            }
        }

        if facts.rows_in("job_queues") > 0 {
            statements.extend(queues.first().map(|queue| update(HISTORY.0, queue, "")));
            statements.push(self.delete("job_queues"));
        }

        after_note(
            format!(
                "The following moves them to {}, where their services are now. Run it as a member of db_owner.",
                queues.join(" and ")
            ),
            &facts.sql(&format!("SET XACT_ABORT ON; BEGIN TRANSACTION; {} COMMIT;", statements.join(" "))),
        )
    }

    /// Gives a queue those of the old settings that it lacks.
    fn copy_settings(&self, facts: &Facts<'_>, queue: &str) -> Option<String> {
        let old = &self.jobs;
        let new = facts.seen.jobs_of(queue).unwrap_or_default();
        let is_paused = old.paused_seconds.is_some() && new.paused_seconds.is_none();
        let arguments = [
            is_paused.then(|| "@paused = 1".to_owned()),
            old.pause_reason
                .as_ref()
                .filter(|_| is_paused)
                .map(|reason| format!("@reason = {}", quoted_text(reason))),
            old.max_running.filter(|_| new.max_running.is_none()).map(|max| format!("@max_running = {max}")),
            old.rate().filter(|_| new.rate().is_none()).map(|rate| format!("@rate = {}", quoted_text(&rate))),
            old.keep_seconds
                .filter(|_| new.keep_seconds.is_none())
                .map(|keep| format!("@keep_seconds = {keep}")),
        ];
        let arguments: Vec<String> = arguments.into_iter().flatten().collect();
        (!arguments.is_empty()).then(|| {
            format!("EXEC [ssbroker].[set_jobs] @queue = {}, {};", quoted_text(queue), arguments.join(", "))
        })
    }

    fn deleting(&self, facts: &Facts<'_>) -> Fix {
        let has_letters = self.rows.iter().any(|row| row.table == "dead_letters");
        let letters = has_letters.then_some("dead_letters");
        let of_jobs = [HISTORY.0, "job_queues"].into_iter().filter(|_| facts.rows_in("job_queues") > 0);
        let statements: Vec<String> =
            letters.into_iter().chain(of_jobs).map(|table| self.delete(table)).collect();
        after_note(
            fix::with_commands(
                "If another queue has replaced this one, set the queue_name of these rows to that queue, and repeat \
                 the settings with `ssbroker jobs set QUEUE` and `ssbroker jobs pause QUEUE`. If you no longer need \
                 the rows, run the following, which deletes them permanently.",
            ),
            &facts.sql(&statements.join(" ")),
        )
    }

    fn delete(&self, table: &str) -> String {
        format!("DELETE FROM [ssbroker].[{table}] WHERE queue_name = {};", quoted_text(self.queue))
    }
}
