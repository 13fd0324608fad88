//! The lexer: a batch as tokens with their place in the text.
//!
//! It is independent of the grammar.

mod scan;
mod token;

#[cfg(test)]
mod tests;

pub(crate) use scan::{has_more_tokens_than, tokenize};
pub(crate) use token::{Token, TokenKind, Tokens};
