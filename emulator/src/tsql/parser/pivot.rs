//! PIVOT and UNPIVOT after a table source.

use super::stream::{Parsed, Parser, fail};
use crate::tsql::ast::query::{Pivot, TableAlias, TableSource, Unpivot};
use crate::tsql::error::ParseError;
use crate::tsql::keywords::Keyword;
use crate::tsql::lexer::TokenKind;

impl Parser<'_> {
    /// Wraps a source in every PIVOT and UNPIVOT that follows it. Works in place, because sources nest deeply.
    pub(super) fn turn(&mut self, source: &mut TableSource) -> Parsed<()> {
        let mut height = 0;
        while self.at_keyword(Keyword::Pivot) || self.at_keyword(Keyword::Unpivot) {
            height += 1;
            if height >= self.levels_left() {
                return fail(ParseError::nested_too_deeply(self.token().line));
            }
            self.turn_once(source)?;
        }
        Ok(())
    }

    fn turn_once(&mut self, source: &mut TableSource) -> Parsed<()> {
        let alias = TableAlias { name: None, columns: Vec::new() };
        let inner = std::mem::replace(source, TableSource::Values { rows: Vec::new(), alias });
        *source = if self.take_keyword(Keyword::Pivot) {
            self.pivot(inner)?
        } else {
            self.advance();
            self.unpivot(inner)?
        };
        Ok(())
    }

    fn pivot(&mut self, source: TableSource) -> Parsed<TableSource> {
        self.expect(TokenKind::OpenParen)?;
        let aggregate = self.object_name()?;
        self.expect(TokenKind::OpenParen)?;
        let value = self.object_name()?;
        self.expect(TokenKind::CloseParen)?;
        self.expect_keyword(Keyword::For)?;
        let column = self.object_name()?;
        self.expect_keyword(Keyword::In)?;
        let names = self.ident_list()?;
        self.expect(TokenKind::CloseParen)?;
        let alias = self.turned_alias()?;
        Ok(TableSource::Pivot(Box::new(Pivot { source, aggregate, value, column, names, alias })))
    }

    fn unpivot(&mut self, source: TableSource) -> Parsed<TableSource> {
        self.expect(TokenKind::OpenParen)?;
        let value = self.ident()?;
        self.expect_keyword(Keyword::For)?;
        let name = self.ident()?;
        self.expect_keyword(Keyword::In)?;
        let columns = self.parenthesised(Self::object_name)?;
        self.expect(TokenKind::CloseParen)?;
        let alias = self.turned_alias()?;
        Ok(TableSource::Unpivot(Box::new(Unpivot { source, value, name, columns, alias })))
    }

    fn turned_alias(&mut self) -> Parsed<TableAlias> {
        let name = self.optional_table_alias()?;
        if name.is_none() { self.unexpected() } else { Ok(TableAlias { name, columns: Vec::new() }) }
    }
}
