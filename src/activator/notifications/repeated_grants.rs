//! Merges the findings of `check --live` that one grant fixes. Pure.

use super::live_check::Found;
use crate::diagnosis::fix::Purpose;

/// Keeps the most severe finding for each missing grant, and lets its text name the other subjects that need the grant.
pub(super) fn one_for_each_grant(findings: Vec<Found>) -> Vec<Found> {
    let mut groups: Vec<Vec<Found>> = Vec::new();
    for finding in findings {
        match groups.iter_mut().find(|group| asks_for_same_grant(&group[0], &finding)) {
            Some(group) => group.push(finding),
            None => groups.push(vec![finding]),
        }
    }
    groups.into_iter().map(merge).collect()
}

fn asks_for_same_grant(one: &Found, other: &Found) -> bool {
    let is_grant = matches!(one.cure.purpose(), Some(Purpose::Grant | Purpose::GrantReceive));
    is_grant && one.cure.without_last_note() == other.cure.without_last_note()
}

/// `group` is not empty.
fn merge(mut group: Vec<Found>) -> Found {
    group.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    let mut kept = group.remove(0);

    let mut others: Vec<&str> = group.iter().map(|finding| finding.subject.as_str()).collect();
    others.retain(|subject| *subject != kept.subject);
    others.sort_unstable();
    others.dedup();
    if !others.is_empty() {
        kept.text = format!("{}; the same grant is missing for {}", kept.text, others.join(", "));
    }
    kept
}
