//! The condition of `--where`. Pure.
//!
//! The user's text is never pasted into a script: `parse` reads it into a tree, and `sql` writes T-SQL from that
//! tree and from the types of the columns.

mod parse;
mod sql;

use std::fmt;

use crate::client::{quote, quoted_varchar};

/// A condition on the columns of one row.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Filter {
    Any(Vec<Filter>),
    All(Vec<Filter>),
    Not(Box<Filter>),
    /// The left side is always a column.
    Compare(String, &'static str, Operand),
    In(String, Vec<Operand>),
    IsNull(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Operand {
    Column(String),
    /// Digits, with an optional sign, point and exponent.
    Number(String),
    Text(String),
}

impl Filter {
    /// The names of its columns, with repetitions.
    pub(super) fn columns(&mut self) -> Vec<&mut String> {
        let (column, operands) = match self {
            Self::Any(parts) | Self::All(parts) => return parts.iter_mut().flat_map(Self::columns).collect(),
            Self::Not(inner) => return inner.columns(),
            Self::Compare(column, _, other) => (column, std::slice::from_mut(other)),
            Self::In(column, values) => (column, &mut values[..]),
            Self::IsNull(column) => (column, &mut [][..]),
        };
        let others = operands.iter_mut().filter_map(|operand| match operand {
            Operand::Column(name) => Some(name),
            Operand::Number(_) | Operand::Text(_) => None,
        });
        std::iter::once(column).chain(others).collect()
    }
}

/// The form in which a condition is stored and shown. Parsing it gives the same condition.
impl fmt::Display for Filter {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let part = |part: &Filter| match part {
            Self::Any(_) | Self::All(_) => format!("({part})"),
            _ => part.to_string(),
        };
        match self {
            Self::Any(parts) => f.write_str(&parts.iter().map(part).collect::<Vec<_>>().join(" OR ")),
            Self::All(parts) => f.write_str(&parts.iter().map(part).collect::<Vec<_>>().join(" AND ")),
            Self::Not(inner) => write!(f, "NOT {}", part(inner)),
            Self::Compare(column, operator, other) => write!(f, "{} {operator} {other}", quote(column)),
            Self::In(column, values) => {
                let values: Vec<String> = values.iter().map(Operand::to_string).collect();
                write!(f, "{} IN ({})", quote(column), values.join(", "))
            }
            Self::IsNull(column) => write!(f, "{} IS NULL", quote(column)),
        }
    }
}

impl fmt::Display for Operand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Column(name) => f.write_str(&quote(name)),
            Self::Number(digits) => f.write_str(digits),
            Self::Text(text) => f.write_str(&quoted_varchar(text)),
        }
    }
}
