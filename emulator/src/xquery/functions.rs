//! The built-in functions, applied to the items of their arguments.

use std::cmp::Ordering;

use super::ast::{Comparison, Operator};
use super::atomic::{Atomic, AtomicType, holds, order};
use super::evaluate::{Item, atomized};
use super::number::{Number, Rounding, apply};

/// A function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Function {
    Avg,
    Ceiling,
    Concat,
    Contains,
    Count,
    Data,
    DistinctValues,
    Empty,
    False,
    Floor,
    Last,
    LocalName,
    LowerCase,
    Max,
    Min,
    NamespaceUri,
    Not,
    Number,
    Position,
    Round,
    String,
    StringLength,
    Substring,
    Sum,
    True,
    UpperCase,
}

/// Functions that SQL Server has and this library does not.
pub(super) const MISSING: [&str; 4] =
    ["id", "expanded-QName", "local-name-from-QName", "namespace-uri-from-QName"];

/// Names with the minimum and maximum number of arguments.
const FUNCTIONS: [(&str, Function, usize, usize); 26] = [
    ("avg", Function::Avg, 1, 1),
    ("ceiling", Function::Ceiling, 1, 1),
    ("concat", Function::Concat, 2, usize::MAX),
    ("contains", Function::Contains, 2, 2),
    ("count", Function::Count, 1, 1),
    ("data", Function::Data, 1, 1),
    ("distinct-values", Function::DistinctValues, 1, 1),
    ("empty", Function::Empty, 1, 1),
    ("false", Function::False, 0, 0),
    ("floor", Function::Floor, 1, 1),
    ("last", Function::Last, 0, 0),
    ("local-name", Function::LocalName, 0, 1),
    ("lower-case", Function::LowerCase, 1, 1),
    ("max", Function::Max, 1, 1),
    ("min", Function::Min, 1, 1),
    ("namespace-uri", Function::NamespaceUri, 0, 1),
    ("not", Function::Not, 1, 1),
    ("number", Function::Number, 0, 1),
    ("position", Function::Position, 0, 0),
    ("round", Function::Round, 1, 1),
    ("string", Function::String, 0, 1),
    ("string-length", Function::StringLength, 0, 1),
    ("substring", Function::Substring, 2, 3),
    ("sum", Function::Sum, 1, 1),
    ("true", Function::True, 0, 0),
    ("upper-case", Function::UpperCase, 1, 1),
];

impl Function {
    /// The function of a name.
    pub(super) fn by_name(name: &str) -> Option<Function> {
        FUNCTIONS.iter().find(|(known, ..)| *known == name).map(|(_, function, ..)| *function)
    }

    /// Its name.
    pub(super) fn name(self) -> &'static str {
        FUNCTIONS.iter().find(|(_, function, ..)| *function == self).map_or("", |(name, ..)| name)
    }

    /// The minimum and maximum number of arguments.
    pub(super) fn arguments(self) -> (usize, usize) {
        let found = FUNCTIONS.iter().find(|(_, function, ..)| *function == self);
        found.map_or((0, 0), |(_, _, least, most)| (*least, *most))
    }

    /// Whether it uses the context item when it has no argument.
    pub(super) fn takes_context(self) -> bool {
        self.arguments() == (0, 1)
    }

    /// Applies a function that depends only on its arguments.
    pub(super) fn call(self, arguments: &[Vec<Item>]) -> Vec<Item> {
        let first = arguments.first().map(Vec::as_slice).unwrap_or_default();
        let value = match self {
            Function::Data => return atomized(first).into_iter().map(Item::Atomic).collect(),
            Function::DistinctValues => return distinct(atomized(first)),
            Function::Count => Some(Atomic::integer(first.len() as i128)),
            Function::Empty => Some(Atomic::Boolean(first.is_empty())),
            Function::True => Some(Atomic::Boolean(true)),
            Function::False => Some(Atomic::Boolean(false)),
            Function::Sum | Function::Avg => total(self, &atomized(first)),
            Function::Min => extreme(&atomized(first), Ordering::Less),
            Function::Max => extreme(&atomized(first), Ordering::Greater),
            Function::Number => Some(number(first)),
            Function::Ceiling => rounded(first, Rounding::Ceiling),
            Function::Floor => rounded(first, Rounding::Floor),
            Function::Round => rounded(first, Rounding::Nearest),
            Function::Substring => substring(arguments),
            _ => Some(self.of_text(arguments)),
        };
        value.map(Item::Atomic).into_iter().collect()
    }

    fn of_text(self, arguments: &[Vec<Item>]) -> Atomic {
        let text = |place: usize| arguments.get(place).map_or_else(String::new, |items| string(items));
        match self {
            Function::Concat => Atomic::String(arguments.iter().map(|items| string(items)).collect()),
            Function::Contains => Atomic::Boolean(text(0).contains(&text(1))),
            Function::StringLength => Atomic::integer(text(0).encode_utf16().count() as i128),
            Function::LowerCase => Atomic::String(text(0).to_lowercase()),
            Function::UpperCase => Atomic::String(text(0).to_uppercase()),
            Function::LocalName | Function::NamespaceUri => Atomic::String(self.of_name(arguments)),
            _ => Atomic::String(text(0)),
        }
    }

    fn of_name(self, arguments: &[Vec<Item>]) -> String {
        let Some(Item::Node(node)) = arguments.first().and_then(|items| items.first()) else {
            return String::new();
        };
        let name = node.document.name(node.id);
        let part = name.map(|name| if self == Function::LocalName { &name.local } else { &name.namespace });
        part.cloned().unwrap_or_default()
    }
}

/// The text of the single item; empty if there is no item.
pub(super) fn string(items: &[Item]) -> String {
    items.first().map_or_else(String::new, Item::text)
}

fn number(items: &[Item]) -> Atomic {
    let value = items.first().and_then(|item| item.atomized().cast(AtomicType::Double));
    value.unwrap_or(Atomic::double(f64::NAN))
}

fn rounded(items: &[Item], how: Rounding) -> Option<Atomic> {
    items.first()?.atomized().number().map(|number| Atomic::Number(number.rounded(how)))
}

/// For an empty sequence, `sum` is 0 and `avg` is empty. Text that is not a number makes both empty.
fn total(function: Function, values: &[Atomic]) -> Option<Atomic> {
    let mut sum = Number::Integer(0);
    for value in values {
        sum = apply(Operator::Add, sum, value.number()?)?;
    }
    match function {
        Function::Sum => Some(Atomic::Number(sum)),
        _ if values.is_empty() => None,
        _ => apply(Operator::Divide, sum, Number::Integer(values.len() as i128)).map(Atomic::Number),
    }
}

/// The minimum or maximum value. Untyped text is compared as a number.
fn extreme(values: &[Atomic], wanted: Ordering) -> Option<Atomic> {
    let typed = |value: &Atomic| match value {
        Atomic::Untyped(_) => value.number().map(Atomic::Number),
        value => Some(value.clone()),
    };
    let mut best: Option<Atomic> = None;
    for value in values {
        let value = typed(value)?;
        if best.as_ref().is_none_or(|best| order(&value, best) == Some(wanted)) {
            best = Some(value);
        }
    }
    best
}

fn distinct(values: Vec<Atomic>) -> Vec<Item> {
    let mut seen = std::collections::HashSet::new();
    let mut kept: Vec<Atomic> = Vec::new();
    for value in values {
        let is_new = match &value {
            Atomic::Untyped(text) | Atomic::String(text) => seen.insert(text.clone()),
            other => !kept.iter().any(|known| holds(Comparison::Equal, known, other)),
        };
        if is_new {
            kept.push(value);
        }
    }
    kept.into_iter().map(Item::Atomic).collect()
}

/// Characters from a position on, counted from 1; both numbers are rounded first.
fn substring(arguments: &[Vec<Item>]) -> Option<Atomic> {
    let position = |place: usize| -> Option<f64> {
        let number = arguments.get(place)?.first()?.atomized().number()?;
        Some(number.rounded(Rounding::Nearest).double())
    };
    let start = position(1)?;
    let end = if arguments.len() > 2 { start + position(2)? } else { f64::INFINITY };
    let text = string(&arguments[0]);
    let kept = text.chars().zip(1..).filter(|(_, at)| f64::from(*at) >= start && f64::from(*at) < end);
    Some(Atomic::String(kept.map(|(c, _)| c).collect()))
}
