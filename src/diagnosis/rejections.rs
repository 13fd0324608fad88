//! The check of the Error messages that the pump has stored, because no reader of the sender's queue received them.

use super::facts::{Facts, age};
use super::finding::{Sightings, Subject};
use super::{fix, summary};
use crate::client::counted;
use crate::client::inspect::snapshot::Rejections;

const EVIDENCE: &str = "the view ssbroker.rejections, which covers seven days";
/// A warning quotes at most this many characters of an error.
const QUOTED_CHARACTERS: usize = 500;
/// The warning of an application describes at most this many pairs of services, and counts the others.
const DESCRIBED_PAIRS: usize = 10;

pub(super) fn unread(facts: &Facts<'_>, found: &mut Sightings) {
    let mut pairs: Vec<&Rejections> = facts.seen.rejections.iter().collect();
    pairs.sort_by_key(|it| it.seconds);

    if facts.watcher.is_none() {
        for it in pairs {
            found.add(
                Subject::pair(&it.from_service, &it.service),
                describe(it),
                EVIDENCE,
                clear(facts, &[it]),
            );
        }
    } else if !pairs.is_empty() {
        // An application has only one warning for each id.
        let (latest, others) = pairs.split_at(pairs.len().min(DESCRIBED_PAIRS));
        let mut texts: Vec<String> = latest.iter().copied().map(describe).collect();
        if !others.is_empty() {
            texts.push(format!("`ssbroker doctor` lists {} more", others.len()));
        }
        found.add(facts.database(), texts.join("; "), EVIDENCE, clear(facts, latest));
    }
}

fn describe(it: &Rejections) -> String {
    let text = match it.reason.as_deref().map(summary) {
        Some(text) if text.chars().count() > QUOTED_CHARACTERS => format!(": {text:.QUOTED_CHARACTERS$}…"),
        Some(text) => format!(": {text}"),
        None => " (its text needs RECEIVE on the queue of either service)".to_owned(),
    };
    format!(
        "{} has ended {} of {} with an error that nobody has read, most recently {} ago with code {}{text}",
        it.service,
        counted(it.count, "conversation"),
        it.from_service,
        age(it.seconds),
        it.code
    )
}

fn clear(facts: &Facts<'_>, pairs: &[&Rejections]) -> String {
    let delete = |it: &&Rejections| {
        format!(
            "DELETE FROM [ssbroker_internal].[rejections] WHERE from_service_name = {} AND to_service_name = {};",
            fix::literal(&it.from_service),
            fix::literal(&it.service)
        )
    };
    fix::after_note(
        "Read the errors in the view ssbroker.rejections, and fix their cause. A row has no body, so send its message \
         again from your own records, unless it is a dead letter. Then run this as a member of db_owner. It deletes the \
         stored errors, which otherwise stay for seven days.",
        &facts.sql(&pairs.iter().map(delete).collect::<Vec<_>>().join(" ")),
    )
}
