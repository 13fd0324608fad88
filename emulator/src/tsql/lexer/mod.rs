//! The lexer: splits a batch into tokens with their positions in the text.
//!
//! It is independent of the grammar.

mod scan;
mod token;

#[cfg(test)]
mod tests;

pub(crate) use scan::{has_more_tokens_than, tokenize};
pub(crate) use token::{Token, TokenKind, Tokens};
