//! CREATE TYPE, and the statements about XML schema collections.

use super::definitions::ddl;
use super::stream::{Parsed, Parser};
use crate::tsql::ast::StatementKind;
use crate::tsql::ast::ddl::{DdlStatement, Drop, DropKind};
use crate::tsql::ast::types::{CreateType, SchemaCollectionDefinition, TypeContent};
use crate::tsql::keywords::Keyword;
use crate::tsql::lexer::TokenKind;

impl Parser<'_> {
    /// CREATE TYPE, after those words.
    pub(super) fn create_type(&mut self) -> Parsed<StatementKind> {
        let name = self.object_name_of(2)?;
        if self.at_keyword(Keyword::External) {
            return self.unsupported("types in assemblies");
        }
        let content = if self.take_keyword(Keyword::From) { self.alias_type()? } else { self.table_type()? };
        Ok(ddl(DdlStatement::CreateType(CreateType { name, content })))
    }

    /// Whether XML SCHEMA COLLECTION begins here.
    pub(super) fn at_schema_collection(&self) -> bool {
        self.at_word("XML") && self.is_keyword_ahead(1, Keyword::Schema)
    }

    /// CREATE, ALTER or DROP XML SCHEMA COLLECTION, after the verb.
    pub(super) fn schema_collection(&mut self, verb: Keyword) -> Parsed<StatementKind> {
        self.advance();
        self.advance();
        self.expect_word("COLLECTION")?;
        let name = self.object_name_of(2)?;
        if verb == Keyword::Drop {
            let kind = DropKind::SchemaCollection;
            return Ok(ddl(DdlStatement::Drop(Drop { kind, if_exists: false, names: vec![name] })));
        }
        let create = verb == Keyword::Create;
        self.expect_keyword(if create { Keyword::As } else { Keyword::Add })?;
        let definition = SchemaCollectionDefinition { create, name, schemas: self.expression()? };
        Ok(ddl(DdlStatement::SchemaCollection(Box::new(definition))))
    }

    fn alias_type(&mut self) -> Parsed<TypeContent> {
        let base = self.data_type()?;
        let nullable = !self.take_keyword(Keyword::Not);
        if !self.take_keyword(Keyword::Null) && !nullable {
            return self.unexpected();
        }
        Ok(TypeContent::Alias { base, nullable })
    }

    fn table_type(&mut self) -> Parsed<TypeContent> {
        self.expect_keyword(Keyword::As)?;
        self.expect_keyword(Keyword::Table)?;
        let elements = self.table_elements()?;
        if self.at_keyword(Keyword::With) && self.token_ahead(1).kind == TokenKind::OpenParen {
            return self.unsupported("memory-optimized table types");
        }
        Ok(TypeContent::Table(elements))
    }
}
