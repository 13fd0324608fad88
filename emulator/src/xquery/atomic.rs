//! Atomic values: their types, text form and comparison.
//!
//! Untyped text takes the type of the other operand. Text that is not a valid value of that type is incomparable.

use std::cmp::Ordering;

use super::ast::Comparison;
use super::number::{Number, decimal_from, double_from};

/// A value.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Atomic {
    /// Untyped text from a document.
    Untyped(String),
    /// `xs:string`
    String(String),
    /// `xs:boolean`
    Boolean(bool),
    /// A number.
    Number(Number),
    /// A value that is represented only by its text.
    Textual(Textual, String),
}

/// Types whose values are compared by their canonical text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Textual {
    /// `xs:dateTime`, `xs:date`, `xs:time` without a zone
    Moment,
    /// `xs:base64Binary`
    Binary,
}

/// A type that a value can be cast to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum AtomicType {
    Untyped,
    String,
    Boolean,
    Integer,
    Decimal,
    Double,
}

impl AtomicType {
    /// The type of a name in the namespace of XML Schema.
    pub(super) fn by_name(name: &str) -> Option<AtomicType> {
        Some(match name {
            "string" => AtomicType::String,
            "boolean" => AtomicType::Boolean,
            "integer" | "int" | "long" => AtomicType::Integer,
            "decimal" => AtomicType::Decimal,
            "double" | "float" => AtomicType::Double,
            _ => return None,
        })
    }
}

impl Atomic {
    /// A whole number.
    pub(crate) fn integer(value: i128) -> Atomic {
        Atomic::Number(Number::Integer(value))
    }

    /// A number with a decimal point, from its text.
    pub(crate) fn decimal(text: &str) -> Option<Atomic> {
        decimal_from(text).map(|value| Atomic::Number(Number::Decimal(value)))
    }

    /// A double.
    pub(crate) fn double(value: f64) -> Atomic {
        Atomic::Number(Number::Double(value))
    }

    /// Its text.
    pub(crate) fn text(&self) -> String {
        match self {
            Atomic::Untyped(text) | Atomic::String(text) | Atomic::Textual(_, text) => text.clone(),
            Atomic::Boolean(value) => value.to_string(),
            Atomic::Number(number) => number.text(),
        }
    }

    /// The value as a number, if it is one or is untyped text that parses as one.
    pub(super) fn number(&self) -> Option<Number> {
        match self {
            Atomic::Number(number) => Some(*number),
            Atomic::Untyped(text) => double_from(text).map(Number::Double),
            _ => None,
        }
    }

    /// Casts the value to another type; `None` if that is not possible.
    pub(super) fn cast(&self, to: AtomicType) -> Option<Atomic> {
        let text = self.text();
        Some(match (to, self) {
            (AtomicType::Untyped, _) => Atomic::Untyped(text),
            (AtomicType::String, _) => Atomic::String(text),
            (AtomicType::Boolean, Atomic::Number(number)) => Atomic::Boolean(number.double() != 0.0),
            (AtomicType::Boolean, _) => Atomic::Boolean(boolean_from(&text)?),
            (AtomicType::Integer, Atomic::Number(number)) => match number {
                Number::Integer(value) => Atomic::integer(*value),
                Number::Decimal(value) => Atomic::integer(value / super::number::ONE),
                Number::Double(value) => Atomic::integer(value.is_finite().then_some(value.trunc() as i128)?),
            },
            (AtomicType::Integer, _) => Atomic::integer(text.trim().parse().ok()?),
            (AtomicType::Decimal, Atomic::Number(Number::Double(value))) => {
                Atomic::decimal(&format!("{value:.10}"))?
            }
            (AtomicType::Decimal, _) => Atomic::decimal(&text)?,
            (AtomicType::Double, Atomic::Number(number)) => Atomic::double(number.double()),
            (AtomicType::Double, _) => Atomic::double(double_from(&text)?),
        })
    }
}

fn boolean_from(text: &str) -> Option<bool> {
    match text.trim() {
        "true" | "1" => Some(true),
        "false" | "0" => Some(false),
        _ => None,
    }
}

/// How two values compare; `None` when one of them is not a valid value of the other's type.
pub(super) fn order(left: &Atomic, right: &Atomic) -> Option<Ordering> {
    match (left, right) {
        (Atomic::Number(_), _) | (_, Atomic::Number(_)) => left.number()?.compare(right.number()?),
        (Atomic::Boolean(left), right) => Some(left.cmp(&as_boolean(right)?)),
        (left, Atomic::Boolean(right)) => Some(as_boolean(left)?.cmp(right)),
        (Atomic::Textual(Textual::Moment, _), _) | (_, Atomic::Textual(Textual::Moment, _)) => {
            Some(moment(&left.text()).cmp(&moment(&right.text())))
        }
        _ => Some(left.text().as_str().cmp(right.text().as_str())),
    }
}

fn as_boolean(value: &Atomic) -> Option<bool> {
    match value {
        Atomic::Boolean(value) => Some(*value),
        other => boolean_from(&other.text()),
    }
}

/// The text of a date or time without trailing zeros in its fraction.
fn moment(text: &str) -> String {
    let text = text.trim();
    if text.contains('.') {
        text.trim_end_matches('0').trim_end_matches('.').to_owned()
    } else {
        text.to_owned()
    }
}

/// Whether a comparison holds.
pub(super) fn holds(op: Comparison, left: &Atomic, right: &Atomic) -> bool {
    order(left, right).is_some_and(|order| match op {
        Comparison::Equal => order.is_eq(),
        Comparison::NotEqual => order.is_ne(),
        Comparison::Less => order.is_lt(),
        Comparison::LessOrEqual => order.is_le(),
        Comparison::Greater => order.is_gt(),
        Comparison::GreaterOrEqual => order.is_ge(),
    })
}
