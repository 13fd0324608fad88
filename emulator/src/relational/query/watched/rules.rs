//! The rules of "Creating a Query for Notification": the constructs that a watched query may contain (M151). A query
//! with any construct that the rules do not list cannot be watched.

use std::sync::Arc;

use crate::engine::{Object, ObjectKind, TableDef, TableKey, Tx};
use crate::relational::names::engine_name;
use crate::relational::query::aggregate::AggregateKind;
use crate::tsql::ast::expr::{FunctionArguments, FunctionCall};
use crate::tsql::ast::name::{ObjectName, eq_ignore_case};
use crate::tsql::ast::query::{ForClause, JoinKind, Select, SelectStatement, TableHint, TableSource};
use crate::tsql::ast::{Condition, Expr, SelectItem};
use crate::value::SqlType;

/// Functions that return the same result for the same arguments, regardless of caller and time.
const DETERMINISTIC: [&str; 44] = [
    "ABS",
    "ACOS",
    "ASCII",
    "ASIN",
    "ATAN",
    "ATN2",
    "CEILING",
    "CHAR",
    "COALESCE",
    "CONCAT",
    "CONCAT_WS",
    "COS",
    "COT",
    "DATALENGTH",
    "DATEADD",
    "DATEDIFF",
    "DAY",
    "DEGREES",
    "EXP",
    "FLOOR",
    "ISNULL",
    "LEFT",
    "LEN",
    "LOG",
    "LOWER",
    "LTRIM",
    "MONTH",
    "NULLIF",
    "POWER",
    "RADIANS",
    "REPLACE",
    "REPLICATE",
    "REVERSE",
    "RIGHT",
    "ROUND",
    "RTRIM",
    "SIGN",
    "SIN",
    "SPACE",
    "SQRT",
    "SQUARE",
    "SUBSTRING",
    "TRIM",
    "UPPER",
];

/// Checks a query and collects the tables and variables that it uses.
pub(super) struct Reader<'r, 't> {
    tx: &'r Tx<'t>,
    tables: Vec<(TableKey, Arc<Object>)>,
    variables: Vec<String>,
    /// Whether COUNT_BIG(*) and SUM are allowed here.
    grouped: bool,
}

impl<'r, 't> Reader<'r, 't> {
    /// A reader for the tables that an operation sees.
    pub(super) fn new(tx: &'r Tx<'t>) -> Reader<'r, 't> {
        Reader { tx, tables: Vec::new(), variables: Vec::new(), grouped: false }
    }

    /// The tables and variables of an accepted query.
    pub(super) fn found(self) -> (Vec<TableKey>, Vec<String>) {
        (self.tables.into_iter().map(|(key, _)| key).collect(), self.variables)
    }

    /// Whether the query can be watched.
    pub(super) fn takes(&mut self, statement: &SelectStatement, select: &Select) -> bool {
        let whole = statement.with.tables.is_empty()
            && statement.query.offset.is_none()
            && statement.query.for_clause != Some(ForClause::Browse)
            && !select.distinct
            && select.top.is_none()
            && select.into.is_none()
            && select.having.is_none()
            && !select.from.is_empty();
        whole
            && select.from.iter().all(|source| self.source(source))
            && select.filter.iter().all(|condition| self.condition(condition))
            && select.group_by.iter().all(|key| self.expression(key))
            && self.items(select)
            && statement.query.order_by.iter().all(|item| self.expression(&item.value))
    }

    fn source(&mut self, source: &TableSource) -> bool {
        match source {
            TableSource::Table { name, hints, .. } => {
                let skips = |hint: &TableHint| matches!(hint, TableHint::ReadPast | TableHint::NoLock);
                name.parts.len() == 2 && !hints.iter().any(skips) && self.table(name)
            }
            TableSource::Join { kind: JoinKind::Inner | JoinKind::Cross, left, right, on } => {
                self.source(left)
                    && self.source(right)
                    && on.iter().all(|condition| self.condition(condition))
            }
            _ => false,
        }
    }

    /// A table of the current database, named once, without computed columns.
    fn table(&mut self, name: &ObjectName) -> bool {
        let object = engine_name(name).and_then(|name| self.tx.resolve_object(&name));
        let Ok((key, object)) = object else { return false };
        let ObjectKind::Table(table) = &object.kind else { return false };
        let plain = table.columns.iter().all(|column| column.computed.is_none());
        let again = self.tables.iter().any(|(known, _)| *known == key);
        self.tables.push((key, Arc::clone(&object)));
        plain && !again
    }

    /// Checks that every column has a unique name, and that a grouped query includes `COUNT_BIG(*)`.
    fn items(&mut self, select: &Select) -> bool {
        self.grouped = !select.group_by.is_empty();
        let mut names: Vec<&str> = Vec::new();
        for item in &select.items {
            let SelectItem::Value { value, alias } = item else { return false };
            let name = match (alias, value) {
                (Some(alias), _) => alias.as_str(),
                (None, Expr::Column(column)) => column.name().as_str(),
                _ => return false,
            };
            if names.iter().any(|known| eq_ignore_case(known, name)) || !self.expression(value) {
                return false;
            }
            names.push(name);
        }
        let counts = |item: &SelectItem| match item {
            SelectItem::Value { value: Expr::Function(call), .. } => counts_rows(call),
            _ => false,
        };
        !std::mem::take(&mut self.grouped) || select.items.iter().any(counts)
    }

    fn expression(&mut self, expr: &Expr) -> bool {
        match expr {
            Expr::Literal(_) => true,
            Expr::Variable(name) => {
                self.variables.push(name.as_str().to_owned());
                true
            }
            Expr::Column(name) => self.column(name).is_some(),
            Expr::Unary { operand, .. } | Expr::Collate { operand, .. } | Expr::Cast { operand, .. } => {
                self.expression(operand)
            }
            Expr::Convert { operand, style, .. } => {
                self.expression(operand) && style.iter().all(|style| self.expression(style))
            }
            Expr::Binary { left, right, .. } => self.expression(left) && self.expression(right),
            Expr::SimpleCase { operand, branches, otherwise } => {
                self.expression(operand)
                    && branches
                        .iter()
                        .all(|(value, result)| self.expression(value) && self.expression(result))
                    && otherwise.iter().all(|otherwise| self.expression(otherwise))
            }
            Expr::SearchedCase { branches, otherwise } => {
                branches.iter().all(|(when, result)| self.condition(when) && self.expression(result))
                    && otherwise.iter().all(|otherwise| self.expression(otherwise))
            }
            Expr::Iif { condition, then, otherwise } => {
                self.condition(condition) && self.expression(then) && self.expression(otherwise)
            }
            Expr::Function(call) => self.call(call),
            _ => false,
        }
    }

    /// Type and nullability of a column that can be watched: no text, ntext or image.
    fn column(&self, name: &ObjectName) -> Option<bool> {
        let own = name.name().as_str();
        let definition = |object: &Arc<Object>| match &object.kind {
            ObjectKind::Table(table) => nullability(table, own),
            _ => None,
        };
        self.tables.iter().find_map(|(_, object)| definition(object))
    }

    fn call(&mut self, call: &FunctionCall) -> bool {
        if call.over.is_some() || call.distinct || call.name.parts.len() != 1 {
            return false;
        }
        if counts_rows(call) {
            return self.grouped;
        }
        let name = call.name.name().as_str();
        let arguments = call.arguments.as_slice();
        if matches!(AggregateKind::by_name(name), Some(AggregateKind::Sum)) {
            let never_null = |expr: &Expr| match expr {
                Expr::Column(column) => self.column(column) == Some(false),
                _ => false,
            };
            return self.grouped && arguments.iter().all(never_null);
        }
        // The date part argument is parsed like a column name, so skip it.
        let values = if takes_date_part(name) { arguments.get(1..).unwrap_or_default() } else { arguments };
        DETERMINISTIC.iter().any(|known| known.eq_ignore_ascii_case(name))
            && values.iter().all(|argument| self.expression(argument))
    }

    fn condition(&mut self, condition: &Condition) -> bool {
        match condition {
            Condition::And(list) | Condition::Or(list) => list.iter().all(|it| self.condition(it)),
            Condition::Not(inner) => self.condition(inner),
            Condition::Compare { left, right, .. } => self.expression(left) && self.expression(right),
            Condition::IsNull { operand, .. } => self.expression(operand),
            Condition::Like { operand, pattern, escape, .. } => {
                self.expression(operand)
                    && self.expression(pattern)
                    && escape.iter().all(|escape| self.expression(escape))
            }
            Condition::Between { operand, low, high, .. } => {
                self.expression(operand) && self.expression(low) && self.expression(high)
            }
            Condition::InList { operand, list, .. } => {
                self.expression(operand) && list.iter().all(|item| self.expression(item))
            }
            _ => false,
        }
    }
}

/// `COUNT_BIG(*)`
fn counts_rows(call: &FunctionCall) -> bool {
    call.name.name().is("COUNT_BIG") && call.arguments == FunctionArguments::Star
}

/// Whether a column may be NULL. Returns `None` if the column does not exist or cannot be watched.
fn nullability(table: &TableDef, name: &str) -> Option<bool> {
    let column = table.columns.iter().find(|column| eq_ignore_case(&column.column.name, name))?;
    let old = matches!(column.column.ty, SqlType::Text | SqlType::NText | SqlType::Image);
    (!old).then_some(column.column.nullable)
}

fn takes_date_part(function: &str) -> bool {
    function.eq_ignore_ascii_case("DATEADD") || function.eq_ignore_ascii_case("DATEDIFF")
}
