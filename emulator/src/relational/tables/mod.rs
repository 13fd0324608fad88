//! Converts table syntax into the engine's table definitions, and alters those definitions.

pub(super) mod alter_table;
pub(super) mod computed;
pub(super) mod create_table;
pub(super) mod definition;
pub(super) mod expression_text;
mod foreign_keys;
mod indexes;
mod key_columns;
pub(super) mod rename;
pub(super) mod stored_expression;
mod switch_constraints;
pub(super) mod variable;
