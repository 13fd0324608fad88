//! Finds the known name that is closest to a mistyped one.
//!
//! Pure.

use crate::client::JobNames;

/// The candidate with the smallest edit distance to `wanted`, compared without case.
///
/// `None` when nothing is near: a suggestion that shares less than half of the name misleads more than it
/// helps.
pub(crate) fn nearest<'a>(wanted: &str, candidates: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    let wanted = wanted.to_lowercase();
    let length = wanted.chars().count();
    candidates
        .into_iter()
        // A name of more than twice the length is never near, and comparing a huge one would be slow.
        .filter(|candidate| length <= 2 * candidate.len())
        .map(|candidate| (strsim::levenshtein(&wanted, &candidate.to_lowercase()), candidate))
        .filter(|(distance, candidate)| 2 * distance <= length.max(candidate.chars().count()))
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, candidate)| candidate)
}

/// The service that a sender probably meant: one on the queue that it has named, that of the job queue with this name, or
/// else the one with the nearest name. Each service comes with the name of its queue.
pub(crate) fn meant_service<'a>(typed: &str, services: &[(&'a str, Option<&str>)]) -> Option<&'a str> {
    let without_schema = typed.rsplit('.').next().unwrap_or(typed).trim_matches(['[', ']']);
    let on_queue =
        services.iter().find(|(_, queue)| queue.is_some_and(|it| it.eq_ignore_ascii_case(without_schema)));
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
    use super::nearest;

    #[test]
    fn the_closest_name_wins_whatever_its_case() {
        let known = ["work_dir", "command", "args"];
        assert_eq!(nearest("WorkDir", known), Some("work_dir"));
        assert_eq!(nearest("comand", known), Some("command"));
    }

    #[test]
    fn a_name_unlike_all_others_gets_no_suggestion() {
        assert_eq!(nearest("xyzzy", ["command", "args"]), None);
        assert_eq!(nearest("x", std::iter::empty()), None);
    }
}
