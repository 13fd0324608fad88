//! FOR XML and FOR JSON: queries whose rows become one text.
//!
//! | file | holds |
//! |---|---|
//! | `levels` | AUTO: which columns belong to which table, and which rows go together |
//! | `json` | FOR JSON |
//! | `xml` | FOR XML: modes, options, the whole text |
//! | `template` | what a row becomes: elements, attributes, text |
//! | `names` | names of columns as names of elements |

mod json;
mod levels;
mod names;
mod template;
mod xml;

use super::plan::{Body, Plan};
use crate::engine::Op;
use crate::error::SqlError;
use crate::relational::environment::Context;
use crate::relational::expression::scope::{Frame, ScopeColumn};
use crate::relational::expression::{Node, is_json_text};
use crate::tsql::ast::query::{ForClause, QueryBody, TableSource};
use crate::value::{Column, Length, SqlType, Text, Value};
use crate::xquery::Namespaces;
use json::JsonForm;
use xml::XmlForm;

/// A query with its FOR XML or FOR JSON format.
#[derive(Debug)]
pub(crate) struct WrittenPlan {
    rows: Plan,
    form: Form,
}

#[derive(Debug)]
enum Form {
    Json(JsonForm),
    Xml(XmlForm),
}

/// What is known of the columns of a query beyond their types.
#[derive(Debug, Default)]
pub(super) struct Origins {
    /// The source table of each column; `None` for computed columns.
    tables: Vec<Option<String>>,
    /// The first table of FROM, if there is one.
    first: Option<String>,
    /// Which columns are JSON text.
    json: Vec<bool>,
}

impl Origins {
    /// The origins for a set operation, whose columns belong to the first table of the first query.
    pub(super) fn of_combined(body: &QueryBody) -> Origins {
        let first = match body {
            QueryBody::SetOperation { left, .. } => return Origins::of_combined(left),
            QueryBody::Select(select) => select.from.first(),
        };
        let first = match first {
            Some(TableSource::Table { name, alias, .. }) => {
                Some(alias.as_ref().map_or_else(|| name.to_string(), |alias| alias.as_str().to_owned()))
            }
            _ => None,
        };
        Origins { first, ..Origins::default() }
    }

    /// The origins for a SELECT over the given columns.
    pub(super) fn of(plan: &Plan, sources: &[ScopeColumn]) -> Origins {
        let Body::Select(select) = &plan.body else { return Origins::default() };

        let table = |column: &ScopeColumn| {
            let qualifier = &column.qualifier;
            let schema = qualifier.schema.as_ref().map(|schema| format!("{schema}."));
            format!("{}{}", schema.unwrap_or_default(), qualifier.name)
        };
        let source = |node: &Node| match node {
            Node::Column { level: 0, index } => Some(*index),
            _ => None,
        };

        let items = &select.items[..plan.columns.len()];
        let tables = items.iter().map(|item| {
            let index = source(&item.node)?;
            let index = match &select.group {
                None => index,
                Some(group) => source(&group.keys.get(index)?.node)?,
            };
            sources.get(index).map(table)
        });

        Origins {
            tables: tables.collect(),
            first: sources.iter().find(|column| !column.hidden).map(table),
            json: items.iter().map(is_json_text).collect(),
        }
    }
}

/// Builds the plan of a query with FOR XML or FOR JSON, which returns one row with one column. `origins` describes the
/// columns of `rows`.
///
/// # Errors
/// Errors for names and options that the clause does not accept; 40510 for unsupported features.
pub(super) fn written(
    rows: Plan,
    clause: Option<&ForClause>,
    origins: &Origins,
    namespaces: &Namespaces,
) -> Result<Plan, SqlError> {
    let long = SqlType::NVarChar(Length::Max);
    let (form, name, ty) = match clause {
        None | Some(ForClause::Browse) => return Ok(rows),
        Some(ForClause::Json(clause)) => (
            Form::Json(JsonForm::new(clause, &rows.columns, origins)?),
            "JSON_F52E2B61-18A1-11d1-B105-00805F49916B",
            long,
        ),
        Some(ForClause::Xml(clause)) => {
            let form = Form::Xml(XmlForm::new(clause, &rows.columns, origins, namespaces)?);
            if clause.as_type {
                (form, "", SqlType::Xml)
            } else {
                (form, "XML_F52E2B61-18A1-11d1-B105-00805F49916B", long)
            }
        }
    };
    let reach = rows.reach;
    Ok(Plan {
        columns: vec![Column::new(name, ty)],
        carried: 0,
        body: Body::Written(Box::new(WrittenPlan { rows, form })),
        order: Vec::new(),
        top: None,
        skip: None,
        fetch: None,
        reach,
    })
}

impl WrittenPlan {
    /// The text as one row; no row when the query has none, but NULL for FOR XML .. TYPE.
    pub(super) fn rows(&self, outer: Option<&Frame<'_>>, ctx: &mut Context<'_, '_>) -> Op<Vec<Vec<Value>>> {
        let rows = self.rows.run(outer, None, ctx)?;
        ctx.tx.size_limit().check_sum(rows.iter().flatten())?;
        let value = match &self.form {
            Form::Xml(form) if rows.is_empty() && form.as_type => Value::Null,
            _ if rows.is_empty() => return Ok(Vec::new()),
            Form::Xml(form) if form.as_type => Value::Xml(Text::unicode(&form.text(&rows)?)),
            Form::Xml(form) => Value::nvarchar(&form.text(&rows)?),
            Form::Json(form) => Value::Text(Text::from_units(form.text(&rows), true)),
        };
        Ok(vec![vec![ctx.tx.size_limit().checked(value)?]])
    }

    /// Whether the text is JSON.
    pub(super) fn is_json(&self) -> bool {
        matches!(self.form, Form::Json(_))
    }
}

/// The number of characters per row when a SELECT sends FOR XML or FOR JSON text. The client concatenates the rows.
const CHUNK: usize = 2033;

/// Splits the text of a top-level FOR XML or FOR JSON into the rows in which the server sends it.
pub(super) fn in_chunks(plan: &Plan, rows: Vec<Vec<Value>>) -> Vec<Vec<Value>> {
    let is_text = matches!(&plan.body, Body::Written(_)) && plan.columns[0].ty != SqlType::Xml;
    match rows.as_slice() {
        [row] if is_text => match row.as_slice() {
            [Value::Text(text)] if text.units().len() > CHUNK => {
                let chunk = |units: &[u16]| vec![Value::Text(Text::from_units(units.to_vec(), true))];
                text.units().chunks(CHUNK).map(chunk).collect()
            }
            _ => rows,
        },
        _ => rows,
    }
}
