//! Merges the findings of `check --live` that one grant fixes. Pure.

use super::live_check::LiveFinding;

/// Keeps the most severe finding for each missing grant, and lets its text name the other subjects that need the grant.
pub(super) fn one_for_each_grant(findings: Vec<LiveFinding>) -> Vec<LiveFinding> {
    let mut groups: Vec<Vec<LiveFinding>> = Vec::new();
    for finding in findings {
        match groups.iter_mut().find(|group| asks_for_same_grant(&group[0], &finding)) {
            Some(group) => group.push(finding),
            None => groups.push(vec![finding]),
        }
    }
    groups.into_iter().map(merge).collect()
}

fn asks_for_same_grant(one: &LiveFinding, other: &LiveFinding) -> bool {
    let is_grant = one.cure.contains("GRANT ") || one.cure.contains(" ADD MEMBER ");
    is_grant && statements(one) == statements(other)
}

/// The fix without its closing comment.
fn statements(finding: &LiveFinding) -> &str {
    finding.cure.split_once("; -- ").map_or(finding.cure.trim_end_matches(';'), |(statements, _)| statements)
}

/// `group` is not empty.
fn merge(mut group: Vec<LiveFinding>) -> LiveFinding {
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
