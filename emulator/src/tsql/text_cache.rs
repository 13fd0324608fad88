//! A cache of parse results keyed by source text, so that a reused batch or module is not parsed again.
//!
//! The number of entries and the size of each text are limited. The oldest entry is evicted first.

use std::collections::VecDeque;
use std::sync::Arc;

use foldhash::HashMap;

/// Most entries kept.
const MOST: usize = 512;

/// Longest text, in bytes, that is kept; longer ones seldom come twice.
const LONGEST: usize = 64 * 1024;

/// The cache. Texts are kept apart by QUOTED_IDENTIFIER, which changes what they mean.
#[derive(Debug)]
pub(crate) struct TextCache<T> {
    entries: [HashMap<Arc<str>, Arc<T>>; 2],
    oldest_first: VecDeque<(Arc<str>, bool)>,
}

impl<T> Default for TextCache<T> {
    fn default() -> TextCache<T> {
        TextCache { entries: [HashMap::default(), HashMap::default()], oldest_first: VecDeque::new() }
    }
}

impl<T> TextCache<T> {
    /// Returns the cached result for this text.
    pub(crate) fn get(&self, text: &str, quoted_identifier: bool) -> Option<Arc<T>> {
        self.entries[usize::from(quoted_identifier)].get(text).cloned()
    }

    /// Returns the cached result for this text, or else calls `parse` and caches its result.
    ///
    /// # Errors
    /// The error from `parse`, which is not cached.
    pub(crate) fn get_or_parse<E>(
        &mut self,
        text: &str,
        quoted_identifier: bool,
        parse: impl FnOnce() -> Result<T, E>,
    ) -> Result<Arc<T>, E> {
        if let Some(parsed) = self.get(text, quoted_identifier) {
            return Ok(parsed);
        }
        let parsed = Arc::new(parse()?);
        self.insert(text, quoted_identifier, Arc::clone(&parsed));
        Ok(parsed)
    }

    /// Caches the result for a text, unless the text is very long.
    pub(crate) fn insert(&mut self, text: &str, quoted_identifier: bool, made: Arc<T>) {
        if text.len() > LONGEST {
            return;
        }
        let key = Arc::<str>::from(text);
        if self.entries[usize::from(quoted_identifier)].insert(Arc::clone(&key), made).is_none() {
            self.oldest_first.push_back((key, quoted_identifier));
        }
        if self.oldest_first.len() > MOST
            && let Some((oldest, quoted_identifier)) = self.oldest_first.pop_front()
        {
            self.entries[usize::from(quoted_identifier)].remove(&oldest);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::{LONGEST, MOST, TextCache};

    #[test]
    fn a_text_is_parsed_only_until_it_succeeds() {
        let mut cache = TextCache::default();
        let results = [Err(()), Ok(1), Ok(2)].map(|parsed| cache.get_or_parse("a", true, || parsed));
        assert_eq!(results, [Err(()), Ok(Arc::new(1)), Ok(Arc::new(1))]);
    }

    #[test]
    fn the_oldest_entry_makes_room() {
        let mut cache = TextCache::default();
        for number in 0..=MOST {
            cache.insert(&number.to_string(), true, Arc::new(()));
        }
        assert!(cache.get("0", true).is_none());
        assert!(cache.get("1", true).is_some());
    }

    #[test]
    fn quoted_identifier_tells_entries_apart_and_long_texts_are_not_kept() {
        let mut cache = TextCache::default();
        let long = "-".repeat(LONGEST + 1);
        cache.insert("a", true, Arc::new(()));
        cache.insert(&long, true, Arc::new(()));
        assert!(cache.get("a", false).is_none());
        assert!(cache.get(&long, true).is_none());
    }
}
