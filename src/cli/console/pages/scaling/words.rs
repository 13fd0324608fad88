//! The chart's text alternative. Pure.

use crate::cli::console::observation::Observation;
use crate::cli::console::pages::parts::number;

/// How many of the latest rises and falls a sentence names.
const MOVEMENTS: usize = 4;

/// Describes the known depths of an application's queue, or says why there are none.
pub(super) fn waiting(depths: &[u64], queue: &str, seen: &Observation) -> String {
    match depths.iter().max() {
        Some(0) => "No poll found a waiting message.".to_owned(),
        Some(peak) => format!("Waiting messages peaked at {}.", number(peak)),
        None if seen.queue_of_application(queue).is_some() => {
            "Waiting messages are not visible to this login.".to_owned()
        }
        None => format!(
            "Waiting messages are unknown, because the console does not see {queue} in the database {}.",
            seen.snapshot.database()
        ),
    }
}

/// Describes the latest rises and falls of a value. `subject` is a plural.
pub(super) fn course(subject: &str, values: &[u64]) -> String {
    let turns = turning_points(values);
    let latest = &turns[turns.len().saturating_sub(MOVEMENTS + 1)..];

    let movement = |(index, pair): (usize, &[u64])| {
        let verb = if pair[1] > pair[0] { "rose" } else { "fell" };
        let start = if index == 0 { format!(" from {}", number(pair[0])) } else { String::new() };
        format!("{verb}{start} to {}", number(pair[1]))
    };
    let movements: Vec<String> = latest.windows(2).enumerate().map(movement).collect();

    match latest {
        [] => format!("{subject} are unknown."),
        [only] => format!("{subject} stayed at {}.", number(only)),
        _ if latest.len() < turns.len() => format!("{subject} most recently {}.", movements.join(", then ")),
        _ => format!("{subject} {}.", movements.join(", then ")),
    }
}

/// The first value, each value at which a rise or a fall ends, and so the last one.
fn turning_points(values: &[u64]) -> Vec<u64> {
    let mut turns = Vec::new();
    for &value in values {
        match turns[..] {
            [.., last] if last == value => {}
            [.., before, ref mut last] if (before < *last) == (*last < value) => *last = value,
            _ => turns.push(value),
        }
    }
    turns
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_course_names_where_each_rise_and_fall_ends() {
        for (values, expected) in [
            (&[][..], "Processes are unknown."),
            (&[2, 2], "Processes stayed at 2."),
            (&[0, 0, 2, 3, 3, 5, 5, 1, 0, 0], "Processes rose from 0 to 5, then fell to 0."),
            (&[4, 1, 2], "Processes fell from 4 to 1, then rose to 2."),
            (
                &[0, 9, 0, 5, 0, 3, 1],
                "Processes most recently rose from 0 to 5, then fell to 0, then rose to 3, then fell to 1.",
            ),
        ] {
            assert_eq!(course("Processes", values), expected);
        }
    }
}
