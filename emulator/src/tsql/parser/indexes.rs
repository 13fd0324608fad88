//! CREATE, ALTER and DROP INDEX. Indexes other than ordinary rowstore indexes are recognised by name only.

use super::definitions::ddl;
use super::stream::{Parsed, Parser};
use crate::tsql::ast::ddl::{AlterIndex, CreateIndex, DdlStatement, IndexAction, IndexDefinition};
use crate::tsql::ast::{Ident, ObjectName, StatementKind};
use crate::tsql::keywords::Keyword;
use crate::tsql::lexer::TokenKind;

impl Parser<'_> {
    /// `CREATE [UNIQUE] [CLUSTERED | NONCLUSTERED] INDEX ..`, if that comes next.
    pub(super) fn optional_index(&mut self) -> Parsed<Option<StatementKind>> {
        let start = self.position();
        let unique = self.take_keyword(Keyword::Unique);
        let clustered = self.take_keyword(Keyword::Clustered);
        if !clustered {
            self.take_keyword(Keyword::Nonclustered);
        }
        if !self.take_keyword(Keyword::Index) {
            self.rewind(start);
            return Ok(None);
        }
        let name = self.ident()?;
        self.expect_keyword(Keyword::On)?;
        let table = self.object_name_of(3)?;
        let columns = self.index_columns()?;
        let included = if self.take_word("INCLUDE") { self.ident_list()? } else { Vec::new() };
        let filter = if self.take_keyword(Keyword::Where) { Some(self.condition()?) } else { None };
        let no_page_locks = self.at_options_without_page_locks();
        let index = IndexDefinition { name, unique, columns, clustered, included, filter, no_page_locks };
        let mut create =
            CreateIndex { table, index, ignore_duplicates: false, drop_existing: false, filegroup: None };
        self.index_clauses(&mut create)?;
        Ok(Some(ddl(DdlStatement::CreateIndex(Box::new(create)))))
    }

    /// Whether `WITH (.., ALLOW_PAGE_LOCKS = OFF, ..)` comes next.
    pub(super) fn at_options_without_page_locks(&self) -> bool {
        let is_off =
            |at| self.is_word_ahead(at, "ALLOW_PAGE_LOCKS") && self.is_keyword_ahead(at + 2, Keyword::Off);
        self.at_keyword(Keyword::With)
            && self.token_ahead(1).kind == TokenKind::OpenParen
            && (2..self.after_closing(1)).any(is_off)
    }

    /// ALTER INDEX, at INDEX. Only DISABLE, REBUILD and `SET (ALLOW_PAGE_LOCKS = ON | OFF)` are supported.
    pub(super) fn alter_index(&mut self, start: usize) -> Parsed<StatementKind> {
        let kind = self.position();
        self.advance();
        let index = if self.take_keyword(Keyword::All) { None } else { Some(self.ident()?) };
        self.expect_keyword(Keyword::On)?;
        let table = self.object_name_of(3)?;
        let action = if self.take_keyword(Keyword::Set) {
            self.page_locks_option()?
        } else if self.take_word("DISABLE") {
            IndexAction::Disable
        } else if self.take_word("REBUILD") {
            if self.at_keyword(Keyword::With) || self.at_word("PARTITION") {
                return self.unsupported("ALTER INDEX .. REBUILD with options");
            }
            IndexAction::Rebuild
        } else {
            self.rewind(kind);
            return self.known_definition(start, "ALTER");
        };
        Ok(ddl(DdlStatement::AlterIndex(AlterIndex { index, table, action })))
    }

    fn page_locks_option(&mut self) -> Parsed<IndexAction> {
        const OTHER_OPTIONS: &str = "ALTER INDEX .. SET of other options than ALLOW_PAGE_LOCKS";
        self.expect(TokenKind::OpenParen)?;
        if !self.take_word("ALLOW_PAGE_LOCKS") {
            return self.unsupported(OTHER_OPTIONS);
        }
        self.expect(TokenKind::Equal)?;
        let no_page_locks = self.take_keyword(Keyword::Off);
        if !no_page_locks {
            self.expect_keyword(Keyword::On)?;
        }
        if self.at(TokenKind::Comma) {
            return self.unsupported(OTHER_OPTIONS);
        }
        self.expect(TokenKind::CloseParen)?;
        Ok(IndexAction::AllowPageLocks(!no_page_locks))
    }

    /// `DROP INDEX [IF EXISTS] name ON table, ..`, also `table.name`, if that comes next.
    pub(super) fn optional_drop_index(&mut self) -> Parsed<Option<StatementKind>> {
        if !self.take_keyword(Keyword::Index) {
            return Ok(None);
        }
        let if_exists = self.take_keyword(Keyword::If);
        if if_exists {
            self.expect_keyword(Keyword::Exists)?;
        }
        let indexes = self.comma_separated(Self::dropped_index)?;
        Ok(Some(ddl(DdlStatement::DropIndex { if_exists, indexes })))
    }

    fn dropped_index(&mut self) -> Parsed<(Ident, ObjectName)> {
        let mut name = self.object_name()?;
        let index = name.parts.pop().expect("a name has at least one part");
        if !name.parts.is_empty() {
            return Ok((index, name));
        }
        self.expect_keyword(Keyword::On)?;
        Ok((index, self.object_name_of(3)?))
    }

    /// `WITH (options)` and `ON filegroup`. Only `IGNORE_DUP_KEY` and `DROP_EXISTING` affect results.
    fn index_clauses(&mut self, create: &mut CreateIndex) -> Parsed<()> {
        if self.at_keyword(Keyword::With) && self.token_ahead(1).kind == TokenKind::OpenParen {
            self.advance();
            self.parenthesised(|parser| parser.index_option(create))?;
        }
        create.filegroup = self.storage_clauses()?;
        Ok(())
    }

    fn index_option(&mut self, create: &mut CreateIndex) -> Parsed<()> {
        let option = self.advance();
        let option = self.text_of(option).to_ascii_uppercase();
        self.expect(TokenKind::Equal)?;
        let value = self.advance();
        let on = self.text_of(value).eq_ignore_ascii_case("ON");
        match option.as_str() {
            "IGNORE_DUP_KEY" => create.ignore_duplicates = on,
            "DROP_EXISTING" => create.drop_existing = on,
            _ => {}
        }
        // MAX_DURATION = 5 MINUTES, ONLINE = ON (..)
        self.take_word("MINUTES");
        if self.at(TokenKind::OpenParen) { self.skip_parentheses() } else { Ok(()) }
    }
}
