//! Binds FROM: each source with its columns, and joins with their conditions.
//!
//! A data change marks its target here, so that the rows carry the ids needed to change them. This module must not read
//! rows.

use super::access::equal_columns;
use super::change_table::{Changes, TrackedTable};
use super::forced_seeks::{ForcedSeeks, HintedTable};
use super::hints::{check_view_hints, read_options, table_lock};
use super::open_json::OpenJson;
use super::pivot;
use super::plan::bind_query;
use super::source::{BoundSource, Join, NodesSource, Source};
use super::source_columns::{
    check_column_names, computed, cross, derived, of_table, qualified, qualifier_of, renamed, shared_column,
    with_id,
};
use super::table_call::TableCall;
use super::target::{Target, TargetMatch, TargetRows};
use super::{CommonTables, queue_columns};
use crate::catalog;
use crate::engine::{DatabaseId, ModuleKind, ObjectKind, Op, PredicateKind};
use crate::error::SqlError;
use crate::relational::environment::Context;
use crate::relational::errors;
use crate::relational::expression::scope::{Qualifier, Scope, ScopeColumn};
use crate::relational::expression::{Binder, Bound, Collating, coerce, nodes_column, xml_constants};
use crate::relational::names::engine_name;
use crate::relational::row_security::RowTest;
use crate::relational::tables::computed::bind_changing;
use crate::relational::user_functions::{FunctionRows, UserFunction};
use crate::stack::with_room;
use crate::tsql::ast::dml::DmlTarget;
use crate::tsql::ast::name::{Ident, ObjectName, eq_ignore_case};
use crate::tsql::ast::query::{ChangeTable, JoinKind, TableAlias, TableFunction, TableHint, TableSource};
use crate::tsql::ast::{Condition, Expr, Query};
use crate::unbuilt::{self, BuiltIn};
use crate::value::Column;
use crate::xquery::Method;

/// Binds sources at one place of a statement.
pub(crate) struct FromBinder<'b, 'c, 't> {
    /// The enclosing query. Derived tables do not see its columns, but subqueries in ON do.
    pub(crate) parent: Option<&'b Scope<'b>>,
    /// The common table expressions in scope.
    pub(crate) ctes: CommonTables<'b>,
    /// Session and operation.
    pub(crate) ctx: &'b mut Context<'c, 't>,
    /// The target of a data change.
    pub(crate) target: Option<Target<'b>>,
    /// How many levels up anything in FROM refers to an enclosing query.
    pub(crate) reach: usize,
    /// The seeks that hints force, and that no join condition allows.
    pub(crate) seeks: ForcedSeeks,
    /// The exposed names of the sources bound so far.
    names: Vec<Qualifier>,
}

impl<'b, 'c, 't> FromBinder<'b, 'c, 't> {
    /// A binder for one FROM.
    pub(crate) fn new(
        parent: Option<&'b Scope<'b>>,
        ctes: CommonTables<'b>,
        ctx: &'b mut Context<'c, 't>,
        target: Option<Target<'b>>,
    ) -> FromBinder<'b, 'c, 't> {
        FromBinder { parent, ctes, ctx, target, reach: 0, seeks: ForcedSeeks::default(), names: Vec::new() }
    }

    /// Binds the comma-separated sources of FROM.
    ///
    /// # Errors
    /// 208 and 1087 for unknown sources, 1013 for duplicate names, and errors from conditions; 40510 for unsupported
    /// features.
    pub(crate) fn from(&mut self, sources: &[TableSource]) -> Op<BoundSource> {
        let mut whole: Option<BoundSource> = None;
        for source in sources {
            let offset = whole.as_ref().map_or(0, |whole| whole.columns.len());
            let bound = self.source(source, offset)?;
            whole = Some(match whole {
                None => bound,
                Some(left) => cross(left, bound),
            });
        }
        Ok(whole.unwrap_or(BoundSource { source: Source::Nothing, columns: Vec::new() }))
    }

    /// Registers a source's exposed name, which must be unique.
    fn expose(&mut self, qualifier: &Qualifier) -> Result<(), SqlError> {
        if !qualifier.name.is_empty() && self.names.contains(qualifier) {
            return Err(errors::duplicate_alias(&qualifier.name));
        }
        self.names.push(qualifier.clone());
        Ok(())
    }

    fn source(&mut self, source: &TableSource, offset: usize) -> Op<BoundSource> {
        if let TableSource::Derived { alias, .. } | TableSource::Values { alias, .. } = source {
            self.expose(&Qualifier::alias(alias.name.as_ref().map_or("", Ident::as_str)))?;
        }
        match source {
            TableSource::Table { name, alias, hints } => self.table(name, alias.as_ref(), hints, offset),
            TableSource::Variable { name, alias } => self.variable(name.as_str(), alias.as_ref(), offset),
            TableSource::Derived { query, alias } => {
                let before = self.ctx.sequences_bound;
                let plan = bind_query(query, self.parent, self.ctes.in_derived_table(), self.ctx)?;
                self.ctx.no_sequence_since(before, errors::sequence_in_subquery)?;
                self.reach = self.reach.max(plan.reach);
                derived(plan, alias)
            }
            TableSource::Values { rows, alias } => self.values(rows, alias),
            TableSource::Join { kind, left, right, on } => {
                with_room(|| self.join(*kind, left, right, on.as_deref(), offset))
            }
            TableSource::Function(function)
                if ["OPENJSON", "STRING_SPLIT", "GENERATE_SERIES"]
                    .iter()
                    .any(|it| function.name.name().is(it))
                    && function.name.parts.len() == 1
                    && self.ctx.compatibility_level() < 130 =>
            {
                Err(crate::engine::errors::invalid_object(&function.name.to_string()).into())
            }
            TableSource::Function(function) if function.name.name().is("OPENJSON") => {
                self.open_json(function)
            }
            TableSource::Function(function) => self.table_call(function),
            TableSource::Pivot(it) => {
                self.turned(&it.source, &it.alias, |columns| pivot::pivoted(it, columns))
            }
            TableSource::Unpivot(it) => {
                self.turned(&it.source, &it.alias, |columns| pivot::unpivoted(it, columns))
            }
            TableSource::Changes(table) => self.changes(table),
            TableSource::Nodes { target, path, alias } => self.nodes(target, path, alias),
        }
    }

    fn table(
        &mut self,
        name: &ObjectName,
        alias: Option<&Ident>,
        hints: &[TableHint],
        offset: usize,
    ) -> Op<BoundSource> {
        let own_name = name.name().as_str();
        if name.parts.len() == 1 && self.ctx.env.table_variable(own_name).is_some() {
            // `inserted` and `deleted` of a trigger.
            return self.variable(own_name, alias, offset);
        }

        let qualifier = qualifier_of(name, alias);
        let is_target = self.is_target(name, &qualifier);
        self.expose(&qualifier)?;

        if let Some(recursion) = self.ctes.repeated(name) {
            return Ok(recursion.source(&qualifier, self.ctx.collation));
        }
        if let Some((table, inside)) = self.ctes.find(name)?
            && self.ctx.name_case.same(table.name.as_str(), own_name)
        {
            return self.common_table(table, inside, &qualifier, is_target.then_some(offset));
        }

        check_view_hints(&self.ctx.view_hints, hints, own_name)?;
        let engine_name = engine_name(name)?;
        self.ctx.env.note_table();
        if let Some(view) = catalog::find(engine_name.schema.as_deref(), &engine_name.name) {
            return self.catalog_view(view, name, &qualifier, hints);
        }
        if let Some(error) = unbuilt::view(engine_name.schema.as_deref(), &engine_name.name) {
            return Err(error.into());
        }

        let (key, object) = match self.ctx.tx.resolve_object(&engine_name) {
            Err(error)
                if error.number == errors::NO_OBJECT
                    && name.database().is_some_and(|it| it.is("master") || it.is("msdb"))
                    && unbuilt::check(BuiltIn::Table, own_name).is_some() =>
            {
                return Err(SqlError::unsupported(format_args!("the table {name}")).into());
            }
            Err(error) if error.number == errors::NO_OBJECT && self.ctx.env.may_come_later() => {
                let columns = vec![ScopeColumn::any(qualifier)];
                return Ok(BoundSource { source: Source::Nothing, columns });
            }
            found => found?,
        };

        let options = read_options(self.ctx.tx, key.database, hints)?;
        match &object.kind {
            ObjectKind::Table(table) => {
                let hinted = HintedTable { name: own_name, def: table, case: self.ctx.name_case, offset };
                self.seeks.add(&hinted, hints)?;
                let columns = of_table(&qualifier, &table.columns);
                let width = table.columns.len();
                if is_target {
                    self.found(TargetRows {
                        table: Some(key),
                        offset,
                        width,
                        mapping: None,
                        is_chained: false,
                    });
                }

                self.ctx.tables_bound.iter_mut().for_each(|tables| tables.push(key));
                let table_lock = table_lock(hints, options, is_target);
                let recomputed = bind_changing(key, (&table.columns, &object.name), self.ctx)?;
                let policy = RowTest::of(key, PredicateKind::Filter, self.ctx)?;
                let source =
                    Source::Table { key, options, table_lock, recomputed, policy, with_ids: is_target };
                Ok(with_id(BoundSource { source, columns }, is_target))
            }
            ObjectKind::Queue(_) if is_target => Err(errors::queue_is_not_written(&name.to_string()).into()),
            ObjectKind::Queue(_) => {
                let columns = qualified(&qualifier, queue_columns());
                Ok(BoundSource { source: Source::Queue { key, hint: options.hint }, columns })
            }
            ObjectKind::Procedure(module) if module.kind == ModuleKind::View => {
                let enclosing = self.ctx.view_hints.len();
                self.ctx.view_hints.extend_from_slice(hints);
                let bound = self.view(key, module, &qualifier, is_target.then_some(offset));
                self.ctx.view_hints.truncate(enclosing);
                bound
            }
            ObjectKind::Procedure(_)
            | ObjectKind::Trigger(_)
            | ObjectKind::Sequence(_)
            | ObjectKind::Synonym(_)
            | ObjectKind::SecurityPolicy(_) => Err(errors::not_a_row_source(&name.to_string()).into()),
        }
    }

    fn catalog_view(
        &self,
        view: &'static catalog::View,
        name: &ObjectName,
        qualifier: &Qualifier,
        hints: &[TableHint],
    ) -> Op<BoundSource> {
        let engine_name = engine_name(name)?;
        let database = self.database(engine_name.database.as_deref())?;

        let names =
            self.ctx.tx.state().database(database).map(|it| it.def.name_collation()).unwrap_or_default();
        if names.is_case_sensitive() && !view.is_spelled(engine_name.schema.as_deref(), &engine_name.name) {
            return Err(crate::engine::errors::invalid_object(&name.to_string()).into());
        }
        if view.name == "transmission_queue" {
            // Its published definition reads the endpoints with NOLOCK.
            check_view_hints(hints, &[TableHint::NoLock], "sys.sysdesend")?;
        }

        let mut columns = qualified(qualifier, view.columns());
        for scoped in &mut columns {
            scoped.collating = Collating::implicit(view.collation_of(&scoped.column, names));
        }

        let hint = read_options(self.ctx.tx, database, hints)?.hint;
        Ok(BoundSource { source: Source::View { view, database, hint }, columns })
    }

    fn database(&self, name: Option<&str>) -> Result<DatabaseId, SqlError> {
        let Some(name) = name else { return Ok(self.ctx.tx.database()) };
        let database = self.ctx.tx.state().database_by_name(name);
        let database =
            database.map(|database| database.def.id).ok_or_else(|| errors::unknown_database(name))?;
        self.ctx.tx.require_readable(database).map(|()| database)
    }

    /// Whether this source is the target of the data change.
    fn is_target(&self, name: &ObjectName, qualifier: &Qualifier) -> bool {
        let Some(Target { name: DmlTarget::Table { name: wanted, .. }, by, found: None, .. }) = &self.target
        else {
            return false;
        };
        let called = match by {
            TargetMatch::Alias => &*qualifier.name,
            TargetMatch::Name => name.name().as_str(),
        };
        eq_ignore_case(wanted.name().as_str(), called)
    }

    pub(super) fn found(&mut self, rows: TargetRows) {
        if let Some(target) = &mut self.target {
            target.found = Some(rows);
        }
    }

    fn variable(&mut self, name: &str, alias: Option<&Ident>, offset: usize) -> Op<BoundSource> {
        let table =
            self.ctx.env.table_variable(name).ok_or_else(|| errors::undeclared_table_variable(name))?;
        let is_trigger_table = !name.starts_with('@') && self.ctx.env.in_after_trigger();
        let qualifier = Qualifier { is_trigger_table, ..Qualifier::alias(alias.map_or(name, Ident::as_str)) };
        let columns = of_table(&qualifier, &table.columns);
        let width = table.columns.len();
        self.expose(&qualifier)?;

        let is_target = match &self.target {
            Some(Target { name: DmlTarget::Variable(wanted), found: None, .. }) => {
                eq_ignore_case(wanted.as_str(), name)
            }
            Some(Target { name: DmlTarget::Table { name: wanted, .. }, found: None, .. }) => {
                wanted.parts.len() == 1 && eq_ignore_case(wanted.name().as_str(), &qualifier.name)
            }
            _ => false,
        };
        if is_target {
            self.found(TargetRows { table: None, offset, width, mapping: None, is_chained: false });
        }
        let source = Source::Variable { name: name.to_owned(), with_ids: is_target };
        Ok(with_id(BoundSource { source, columns }, is_target))
    }

    /// `.nodes()`: one row for each node.
    fn nodes(&mut self, target: &Expr, path: &Expr, alias: &TableAlias) -> Op<BoundSource> {
        if alias.columns.is_empty() {
            return Err(errors::nodes_unnamed().into());
        }
        let scope = Scope::new(&[], self.parent);
        let mut binder = Binder::new(&scope, self.ctes, self.ctx);
        let target = binder.xml_target(target)?;
        let text = xml_constants(std::slice::from_ref(path), "nodes", 1)?[0];
        let (query, externals) = binder.xquery(text, Method::Nodes)?;
        self.reach = self.reach.max(scope.reach());
        let columns = qualified(&Qualifier::default(), vec![nodes_column("")]);
        let source = Source::Nodes(Box::new(NodesSource { target, query, externals }));
        renamed(BoundSource { source, columns }, alias)
    }

    /// OPENJSON.
    fn open_json(&mut self, function: &TableFunction) -> Op<BoundSource> {
        let scope = Scope::new(&[], self.parent);
        let (source, columns) = OpenJson::bind(function, &mut Binder::new(&scope, self.ctes, self.ctx))?;
        self.reach = self.reach.max(scope.reach());
        let columns = qualified(&Qualifier::default(), columns);
        renamed(BoundSource { source: Source::Json(Box::new(source)), columns }, &function.alias)
    }

    /// Binds any other table-valued function.
    fn table_call(&mut self, function: &TableFunction) -> Op<BoundSource> {
        let scope = Scope::new(&[], self.parent);
        let found = UserFunction::find(&function.name, true, self.ctes, self.ctx)?;
        let mut binder = Binder::new(&scope, self.ctes, self.ctx);

        let (source, columns, own_name) = match found {
            Some(found) => {
                let given = function.arguments.iter().map(Option::as_ref);
                let rows = FunctionRows::bind(found, given, &mut binder)?;
                let columns = rows.columns(binder.ctx)?;
                (Source::Function(Box::new(rows)), columns, function.name.name().as_str())
            }
            None if function.name.schema().is_some_and(|schema| !schema.is("sys")) => {
                let qualifier = Qualifier::alias(function.alias.name.as_ref().map_or("", Ident::as_str));
                return match binder.ctx.env.may_come_later() {
                    true => Ok(BoundSource {
                        source: Source::Nothing,
                        columns: vec![ScopeColumn::any(qualifier)],
                    }),
                    false => Err(crate::engine::errors::invalid_object(&function.name.to_string()).into()),
                };
            }
            None => {
                let (call, columns) = TableCall::bind(function, &mut binder)?;
                (Source::Call(Box::new(call)), columns, "")
            }
        };
        self.reach = self.reach.max(scope.reach());

        let columns = computed(&Qualifier::default(), columns, self.ctx.collation);
        let name = function.alias.name.clone().unwrap_or_else(|| Ident::new(own_name));
        let alias = TableAlias { name: Some(name), columns: function.alias.columns.clone() };
        renamed(BoundSource { source, columns }, &alias)
    }

    /// Binds PIVOT or UNPIVOT. `query` builds the equivalent query over the columns of the source.
    fn turned(
        &mut self,
        source: &TableSource,
        alias: &TableAlias,
        query: impl FnOnce(&[ScopeColumn]) -> Result<Query, SqlError>,
    ) -> Op<BoundSource> {
        let qualifier = Qualifier::alias(alias.name.as_ref().map_or("", Ident::as_str));
        self.expose(&qualifier)?;
        let columns = FromBinder::new(self.parent, self.ctes, self.ctx, None).source(source, 0)?.columns;
        if Scope::new(&columns, None).is_open() {
            return Ok(BoundSource { source: Source::Nothing, columns: vec![ScopeColumn::any(qualifier)] });
        }
        let plan = bind_query(&query(&columns)?, self.parent, self.ctes, self.ctx)?;
        self.reach = self.reach.max(plan.reach);
        derived(plan, alias)
    }

    /// CHANGETABLE.
    fn changes(&mut self, written: &ChangeTable) -> Op<BoundSource> {
        let name = written.alias.name.as_ref().ok_or_else(errors::changes_unnamed)?;
        let qualifier = Qualifier::alias(name.as_str());
        self.expose(&qualifier)?;
        let table = match TrackedTable::find(&written.table, self.ctes, self.ctx) {
            Err(error) if error.number == errors::NO_OBJECT && self.ctx.env.may_come_later() => {
                return Ok(BoundSource {
                    source: Source::Nothing,
                    columns: vec![ScopeColumn::any(qualifier)],
                });
            }
            found => found?,
        };
        let scope = Scope::new(&[], self.parent);
        let key = of_table(&Qualifier::default(), &table.key_columns);
        let mut binder = Binder::new(&scope, self.ctes, self.ctx);
        let (source, columns) = Changes::bind(written, table, &mut binder)?;
        self.reach = self.reach.max(scope.reach());

        // The key keeps the collations that it has in the table.
        let mut columns = computed(&Qualifier::default(), columns, self.ctx.collation);
        columns.extend(key);
        renamed(BoundSource { source: Source::Changes(Box::new(source)), columns }, &written.alias)
    }

    /// VALUES: each column has the type all its values share.
    fn values(&mut self, rows: &[Vec<Expr>], alias: &TableAlias) -> Op<BoundSource> {
        let scope = Scope::new(&[], self.parent);
        let mut bound = Vec::with_capacity(rows.len());
        for row in rows {
            bound.push(Binder::new(&scope, self.ctes, self.ctx).expressions(row)?);
        }
        self.reach = self.reach.max(scope.reach());

        let width = bound.first().map_or(0, Vec::len);
        if bound.iter().any(|row| row.len() != width) {
            return Err(errors::uneven_values().into());
        }

        let columns: Vec<Column> = (0..width).map(|index| shared_column(&bound, index)).collect();
        let coerced = bound.into_iter().map(|row| {
            row.into_iter().zip(&columns).map(|(value, column)| coerce(value, column.ty)).collect()
        });
        let rows = coerced.collect::<Result<Vec<Vec<Bound>>, SqlError>>()?;

        if alias.columns.is_empty() {
            check_column_names(&columns, alias.name.as_ref().map_or("", Ident::as_str))?;
        }
        renamed(
            BoundSource {
                source: Source::Values(rows),
                columns: computed(&Qualifier::default(), columns, self.ctx.collation),
            },
            alias,
        )
    }

    fn join(
        &mut self,
        kind: JoinKind,
        left: &TableSource,
        right: &TableSource,
        on: Option<&Condition>,
        offset: usize,
    ) -> Op<BoundSource> {
        let left = self.source(left, offset)?;
        let left_width = left.columns.len();
        let right = match kind {
            JoinKind::CrossApply | JoinKind::OuterApply => self.applied(&left, right)?,
            _ => self.source(right, offset + left_width)?,
        };
        let right_width = right.columns.len();

        let mut columns = left.columns;
        columns.extend(right.columns);
        let (on, pairs) = match on {
            None => (None, Vec::new()),
            Some(on) => {
                let scope = Scope::new(&columns, self.parent);
                let on = Binder::new(&scope, self.ctes, self.ctx).condition(on)?;
                self.reach = self.reach.max(scope.reach());
                self.seeks.allow_by(&on, offset);
                let pairs = equal_columns(&on, left_width);
                (Some(on), pairs)
            }
        };

        let padded = match kind {
            JoinKind::Left | JoinKind::OuterApply => left_width..columns.len(),
            JoinKind::Right => 0..left_width,
            JoinKind::Full => 0..columns.len(),
            _ => 0..0,
        };
        columns[padded].iter_mut().for_each(|padded| padded.column.nullable = true);

        let join = Join { kind, left: left.source, right: right.source, left_width, right_width, on, pairs };
        Ok(BoundSource { source: Source::Join(Box::new(join)), columns })
    }

    /// The right side of APPLY, which sees the columns of the left side.
    fn applied(&mut self, left: &BoundSource, right: &TableSource) -> Op<BoundSource> {
        let scope = Scope::new(&left.columns, self.parent);
        let mut inside = FromBinder::new(Some(&scope), self.ctes, self.ctx, None);
        let bound = inside.source(right, 0)?;
        self.reach = self.reach.max(scope.reach());
        Ok(bound)
    }
}
