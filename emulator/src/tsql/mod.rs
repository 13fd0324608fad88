//! T-SQL as text: lexer, syntax tree and parser.
//!
//! It turns text into a tree or an error, and is independent of the engine, the catalog, values, sessions and the clock.
//! Names are resolved when a statement runs.
//!
//! A batch is parsed as a whole before any of it runs, so a syntax error anywhere stops all of it, as in SQL Server.
//! [`parse_batch`] is the entry point; [`parse_parameter_declarations`] parses the second argument of `sp_executesql`.

pub(crate) mod ast;

mod error;
mod keywords;
mod lexer;
mod parser;
mod text_cache;

pub(crate) use error::ParseError;
pub(crate) use lexer::has_more_tokens_than;
pub(crate) use parser::{ParseOptions, parse_batch, parse_parameter_declarations};
pub(crate) use text_cache::TextCache;
