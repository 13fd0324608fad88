//! The ids of the rows that a confirmation page counted. The form submits them, so the action changes no other row.
//! Pure.

use std::fmt;
use std::str::FromStr;

/// The most rows of one table that an action changes.
pub(super) const MAX_IDS: usize = 100_000;

/// Ids in ascending order, written as ranges: `1-50 53 60-61`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Ids(Vec<i64>);

impl Ids {
    pub(super) fn as_slice(&self) -> &[i64] {
        &self.0
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn contains(&self, id: i64) -> bool {
        self.0.binary_search(&id).is_ok()
    }
}

impl FromIterator<i64> for Ids {
    fn from_iter<I: IntoIterator<Item = i64>>(ids: I) -> Self {
        let mut ids: Vec<i64> = ids.into_iter().collect();
        ids.sort_unstable();
        ids.dedup();
        Self(ids)
    }
}

impl fmt::Display for Ids {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, run) in self.0.chunk_by(|one, next| one + 1 == *next).enumerate() {
            f.write_str(if index == 0 { "" } else { " " })?;
            match run {
                [first, .., last] => write!(f, "{first}-{last}")?,
                [only] => write!(f, "{only}")?,
                [] => {}
            }
        }
        Ok(())
    }
}

/// The text is not a list of ranges, or it names more than [`MAX_IDS`] ids.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct InvalidIds;

impl FromStr for Ids {
    type Err = InvalidIds;

    fn from_str(text: &str) -> Result<Self, InvalidIds> {
        let mut ids = Vec::new();
        for range in text.split_whitespace() {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            let (first, last) = first.parse::<i64>().ok().zip(last.parse().ok()).ok_or(InvalidIds)?;
            ids.extend((first..=last).take(MAX_IDS + 1));
            if first > last || ids.len() > MAX_IDS {
                return Err(InvalidIds);
            }
        }
        Ok(ids.into_iter().collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_come_back_from_a_form_unchanged() {
        assert_eq!([7, 1, 2, 3, 9, 10, 2].into_iter().collect::<Ids>().to_string(), "1-3 7 9-10");
        for seed in 0..100 {
            let mut random = fastrand::Rng::with_seed(seed);
            let ids: Ids = (0..random.usize(..60)).map(|_| random.i64(1..80)).collect();
            assert_eq!(ids.to_string().parse(), Ok(ids), "seed {seed}");
        }
    }

    #[test]
    fn invalid_and_oversized_ranges_are_rejected() {
        for text in ["x", "3-1", "1-", "-1", "1,2", "1-100001", "1-9223372036854775807"] {
            assert_eq!(text.parse::<Ids>(), Err(InvalidIds), "{text}");
        }
    }
}
