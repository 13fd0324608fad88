//! CREATE and ALTER SEQUENCE.

use super::definitions::ddl;
use super::stream::{Parsed, Parser};
use crate::tsql::ast::StatementKind;
use crate::tsql::ast::ddl::{DdlStatement, SequenceDefinition};
use crate::tsql::keywords::Keyword;
use crate::tsql::lexer::TokenKind;

impl Parser<'_> {
    /// A sequence, after SEQUENCE.
    pub(super) fn sequence(&mut self, create: bool) -> Parsed<StatementKind> {
        let name = self.object_name_of(3)?;
        let mut sequence = SequenceDefinition {
            create,
            name,
            data_type: None,
            start: None,
            restart: false,
            increment: None,
            minimum: None,
            maximum: None,
            cycles: None,
            cache: None,
        };
        if create && self.take_keyword(Keyword::As) {
            sequence.data_type = Some(self.data_type()?);
        }
        while self.sequence_option(&mut sequence)? {}
        Ok(ddl(DdlStatement::Sequence(Box::new(sequence))))
    }

    /// Takes one option; false when none comes next.
    fn sequence_option(&mut self, sequence: &mut SequenceDefinition) -> Parsed<bool> {
        if self.at_word("START") && self.is_keyword_ahead(1, Keyword::With) {
            self.advance();
            self.advance();
            sequence.start = Some(self.sequence_number()?);
        } else if self.take_word("RESTART") {
            sequence.restart = true;
            if self.take_keyword(Keyword::With) {
                sequence.start = Some(self.sequence_number()?);
            }
        } else if self.take_word("INCREMENT") {
            self.expect_keyword(Keyword::By)?;
            sequence.increment = Some(self.sequence_number()?);
        } else if self.take_word("MINVALUE") {
            sequence.minimum = Some(Some(self.sequence_number()?));
        } else if self.take_word("MAXVALUE") {
            sequence.maximum = Some(Some(self.sequence_number()?));
        } else if self.take_word("CYCLE") {
            sequence.cycles = Some(true);
        } else if self.take_word("CACHE") {
            let size = if self.at(TokenKind::Integer) { self.unsigned()? } else { 50 };
            sequence.cache = Some(Some(size));
        } else if self.take_words(&["NO", "MINVALUE"]) {
            sequence.minimum = Some(None);
        } else if self.take_words(&["NO", "MAXVALUE"]) {
            sequence.maximum = Some(None);
        } else if self.take_words(&["NO", "CYCLE"]) {
            sequence.cycles = Some(false);
        } else if self.take_words(&["NO", "CACHE"]) {
            sequence.cache = Some(None);
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    fn sequence_number(&mut self) -> Parsed<i64> {
        let position = self.position();
        let text = self.signed_number_text()?;
        text.parse().or_else(|_| self.unexpected_at(position))
    }
}
