//! The program cache that all sessions of an instance share, so that one session can reuse a text parsed for another.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::Program;
use crate::error::SqlError;
use crate::interpreter::procedures::{Parameter, Procedure, declared};
use crate::relational::{Declared, Types};
use crate::size_limit::SizeLimit;
use crate::tsql::TextCache;
use crate::tsql::has_more_tokens_than;

/// Batches, procedures and declarations of parameters by their text.
#[derive(Debug)]
pub(crate) struct Programs {
    size_limit: SizeLimit,
    batches: Mutex<TextCache<Program>>,
    procedures: Mutex<TextCache<Procedure>>,
    declarations: Mutex<TextCache<Vec<Parameter>>>,
}

impl Programs {
    pub(crate) fn new(size_limit: SizeLimit) -> Programs {
        Programs {
            size_limit,
            batches: Mutex::default(),
            procedures: Mutex::default(),
            declarations: Mutex::default(),
        }
    }

    /// Rejects a text whose syntax tree would take too much memory.
    fn check_size(&self, text: &str) -> Result<(), SqlError> {
        match has_more_tokens_than(text, self.size_limit.tokens()) {
            true => Err(self.size_limit.too_many_tokens()),
            false => Ok(()),
        }
    }

    /// The batch of that text, parsed and laid out.
    ///
    /// # Errors
    /// Errors that reject the whole text.
    pub(crate) fn batch(&self, text: &str, quoted_identifier: bool) -> Result<Arc<Program>, SqlError> {
        self.check_size(text)?;
        kept_or_made(&self.batches, text, quoted_identifier, Program::parse)
    }

    /// The procedure that a CREATE or ALTER PROCEDURE text defines.
    ///
    /// # Errors
    /// Errors in the text, such as syntax errors.
    pub(crate) fn procedure(&self, text: &str, quoted_identifier: bool) -> Result<Arc<Procedure>, SqlError> {
        kept_or_made(&self.procedures, text, quoted_identifier, Procedure::parse)
    }

    /// The parameters that `@a int, @b int OUTPUT` declares.
    ///
    /// # Errors
    /// Errors in the text, and 2715 for an unknown type.
    pub(in crate::interpreter) fn parameters(
        &self,
        text: &str,
        types: &dyn Types,
    ) -> Result<Arc<Vec<Parameter>>, SqlError> {
        if let Some(kept) = lock(&self.declarations).get(text, true) {
            return Ok(kept);
        }
        self.check_size(text)?;
        let made = Arc::new(declared(text, types)?);
        // Cache only system types. Any other type name may resolve differently in another database or at a later time.
        if made.iter().all(|it| matches!(it.ty, Declared::System(_))) {
            lock(&self.declarations).insert(text, true, Arc::clone(&made));
        }
        Ok(made)
    }
}

fn kept_or_made<T>(
    cache: &Mutex<TextCache<T>>,
    text: &str,
    quoted_identifier: bool,
    make: impl FnOnce(&str, bool) -> Result<T, SqlError>,
) -> Result<Arc<T>, SqlError> {
    if let Some(kept) = lock(cache).get(text, quoted_identifier) {
        return Ok(kept);
    }
    let made = Arc::new(make(text, quoted_identifier)?);
    lock(cache).insert(text, quoted_identifier, Arc::clone(&made));
    Ok(made)
}

fn lock<T>(cache: &Mutex<T>) -> MutexGuard<'_, T> {
    cache.lock().unwrap_or_else(PoisonError::into_inner)
}
