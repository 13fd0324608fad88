//! Change tracking: the options of databases and tables, CHANGETABLE, and the context of a change.

use super::stream::{Parsed, Parser, fail};
use crate::tsql::ast::ddl::{AlterTableAction, DatabaseOption, RetentionOptions, RetentionUnit};
use crate::tsql::ast::expr::UnaryOp;
use crate::tsql::ast::query::{ChangeTable, ChangedRows, TableSource};
use crate::tsql::ast::{Expr, Literal};
use crate::tsql::error::ParseError;
use crate::tsql::keywords::Keyword;
use crate::tsql::lexer::TokenKind;

impl Parser<'_> {
    /// `= ON [(..)]`, `= OFF` or `(..)` after CHANGE_TRACKING of a database.
    pub(super) fn database_tracking(&mut self) -> Parsed<DatabaseOption> {
        if self.at(TokenKind::OpenParen) {
            return Ok(DatabaseOption::ChangeRetention(self.retention_options()?));
        }
        if !self.equals_on_off()? {
            return Ok(DatabaseOption::ChangeTracking(None));
        }
        let options = if self.at(TokenKind::OpenParen) {
            self.retention_options()?
        } else {
            RetentionOptions::default()
        };
        Ok(DatabaseOption::ChangeTracking(Some(options)))
    }

    fn retention_options(&mut self) -> Parsed<RetentionOptions> {
        let mut options = RetentionOptions::default();
        self.parenthesised(|parser| parser.retention_option(&mut options))?;
        Ok(options)
    }

    fn retention_option(&mut self, options: &mut RetentionOptions) -> Parsed<()> {
        let line = self.token().line;
        if self.take_word("CHANGE_RETENTION") {
            self.expect(TokenKind::Equal)?;
            let period = self.unsigned()?;
            let unit = self.retention_unit()?;
            if period == 0 {
                return fail(ParseError::retention_out_of_range(line));
            }
            if options.retention.replace((period, unit)).is_some() {
                return fail(ParseError::tracking_option_twice("CHANGE_RETENTION", line));
            }
            return Ok(());
        }
        self.expect_word("AUTO_CLEANUP")?;
        if options.auto_cleanup.replace(self.equals_on_off()?).is_some() {
            return fail(ParseError::tracking_option_twice("AUTO_CLEANUP", line));
        }
        Ok(())
    }

    fn retention_unit(&mut self) -> Parsed<RetentionUnit> {
        for (word, unit) in [
            ("DAYS", RetentionUnit::Days),
            ("HOURS", RetentionUnit::Hours),
            ("MINUTES", RetentionUnit::Minutes),
        ] {
            if self.take_word(word) {
                return Ok(unit);
            }
        }
        if self.at(TokenKind::Word) {
            let token = self.token();
            return fail(ParseError::unknown_retention_unit(self.text_of(token), token.line));
        }
        self.unexpected()
    }

    /// What follows `{ENABLE | DISABLE} CHANGE_TRACKING` of a table.
    pub(super) fn table_tracking(&mut self, enable: bool) -> Parsed<AlterTableAction> {
        if !enable {
            return Ok(AlterTableAction::DisableChangeTracking);
        }
        let mut columns = false;
        if self.take_keyword(Keyword::With) {
            self.expect(TokenKind::OpenParen)?;
            self.expect_word("TRACK_COLUMNS_UPDATED")?;
            columns = self.equals_on_off()?;
            self.expect(TokenKind::CloseParen)?;
        }
        Ok(AlterTableAction::EnableChangeTracking { columns })
    }

    /// Whether `CHANGETABLE (` comes next.
    pub(super) fn at_change_table(&self) -> bool {
        self.at_word("CHANGETABLE") && self.token_ahead(1).kind == TokenKind::OpenParen
    }

    /// `CHANGETABLE (CHANGES table, version)` or `(VERSION table, (columns), (values))`, at its name.
    pub(super) fn change_table(&mut self) -> Parsed<TableSource> {
        self.advance();
        self.expect(TokenKind::OpenParen)?;
        let of_row = self.take_word("VERSION");
        if !of_row {
            self.expect_word("CHANGES")?;
        }
        let table = self.object_name()?;
        self.expect(TokenKind::Comma)?;
        let rows = if of_row {
            let columns = self.parenthesised(Self::ident)?;
            self.expect(TokenKind::Comma)?;
            ChangedRows::Row { columns, values: self.parenthesised(Self::expression)? }
        } else {
            ChangedRows::Since(self.version()?)
        };
        if self.take(TokenKind::Comma) {
            // This hint only affects query plans.
            self.expect_word("FORCESEEK")?;
        }
        self.expect(TokenKind::CloseParen)?;
        let alias = self.optional_full_alias()?;
        Ok(TableSource::Changes(Box::new(ChangeTable { table, rows, alias })))
    }

    /// NULL, a whole number or a variable; anything else is a syntax error.
    fn version(&mut self) -> Parsed<Expr> {
        let position = self.position();
        let version = self.constant_or_variable()?;
        let number = match &version {
            Expr::Unary { op: UnaryOp::Minus, operand } => operand,
            version => version,
        };
        match number {
            Expr::Variable(_) | Expr::Literal(Literal::Null | Literal::Int(_)) => Ok(version),
            // A number beyond `int`.
            Expr::Literal(Literal::Decimal(digits)) if !digits.contains('.') => Ok(version),
            _ => self.unexpected_at(position),
        }
    }

    /// `CHANGE_TRACKING_CONTEXT (value)`, after its name: a binary constant or a variable.
    pub(super) fn change_context(&mut self) -> Parsed<Expr> {
        self.expect(TokenKind::OpenParen)?;
        if !matches!(self.token().kind, TokenKind::Binary | TokenKind::Variable) {
            return self.unexpected();
        }
        let context = self.constant_or_variable()?;
        self.expect(TokenKind::CloseParen)?;
        Ok(context)
    }
}
