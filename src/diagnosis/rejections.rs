//! The check of the Error messages that ssbroker has stored, because no code of the user has had them.

use super::facts::{Facts, age};
use super::finding::{Sightings, Subject};
use super::fix::Fix;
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
    let from = &it.from_service;
    let to = &it.service;
    let conversations = counted(it.count, "conversation");
    let age = age(it.seconds);
    let code = it.code;
    if code < 0 {
        format!(
            "{conversations} from {from} to {to} failed with an error that nobody has read, most recently {age} ago \
             with Service Broker's own code {code}{text}"
        )
    } else {
        format!(
            "{to} has ended {conversations} of {from} with an error that nobody has read, most recently {age} ago with \
             code {code}{text}"
        )
    }
}

fn clear(facts: &Facts<'_>, pairs: &[&Rejections]) -> Fix {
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
