//! No Error message vanishes: the audit that the main simulation and `peers` run at their end.
//!
//! The emulator records every Error message that it puts into a queue, so the audit does not depend on a list of the
//! places that remove one. `evidence` collects that record, ssbroker's tables and the log, and `rule` judges them.

mod evidence;
mod record;
mod rule;

pub(super) use evidence::{Evidence, Testimony};
pub(super) use rule::{Exemption, Fate, code_of, mentions};

/// The `Application Name` of the T-SQL that a test runs in the role of a hand-written reader or of an operator.
pub(super) const BY_HAND: &str = "by hand";
