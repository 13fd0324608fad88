//! Writes a condition as T-SQL that cannot fail, whatever type a migration gives its columns later.
//!
//! A conversion error would doom the writer's transaction. So every column is read as text, which all types convert
//! to, and then with TRY_CAST as the type that it has now. Literals are checked here.

use time::{Date, Month};

use super::super::column_text::exact_text;
use super::super::shape::{Column, Shape};
use super::{Filter, Operand};
use crate::client::quote;
use crate::client::quoted_text;

const EXACT_TYPES: [&str; 9] =
    ["bit", "tinyint", "smallint", "int", "bigint", "decimal", "numeric", "money", "smallmoney"];
/// The greatest precision of a decimal.
const MAX_DIGITS: i32 = 38;

/// The types that can be compared with each other.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Family {
    Number,
    Text,
    Moment,
    Time,
    Guid,
}

impl Filter {
    /// The condition with unqualified columns, or why it does not fit the table.
    pub(in crate::cli::watch) fn to_sql(&self, shape: &Shape) -> Result<String, String> {
        let joined = |parts: &[Filter], word: &str| {
            let parts = parts.iter().map(|part| part.to_sql(shape)).collect::<Result<Vec<_>, _>>()?;
            Ok(format!("({})", parts.join(word)))
        };
        match self {
            Self::Any(parts) => joined(parts, " OR "),
            Self::All(parts) => joined(parts, " AND "),
            Self::Not(inner) => Ok(format!("NOT ({})", inner.to_sql(shape)?)),
            Self::IsNull(column) => Ok(format!("{} IS NULL", quote(&shape.column(column)?.name))),
            Self::Compare(column, operator, other) => {
                let column = shape.column(column)?;
                let scale = common_scale(column, std::slice::from_ref(other), shape)?;
                Ok(format!(
                    "{} {operator} {}",
                    value(column, scale)?.1,
                    operand(other, column, scale, shape)?
                ))
            }
            Self::In(column, values) => {
                let column = shape.column(column)?;
                let scale = common_scale(column, values, shape)?;
                let values = values
                    .iter()
                    .map(|it| operand(it, column, scale, shape))
                    .collect::<Result<Vec<_>, _>>()?;
                Ok(format!("{} IN ({})", value(column, scale)?.1, values.join(", ")))
            }
        }
    }
}

fn is_exact(column: &Column) -> bool {
    EXACT_TYPES.contains(&column.type_name.as_str())
}

/// Whether a literal is compared with the column as a decimal. One with an exponent is a float.
fn is_decimal(number: &str, column: &Column) -> bool {
    is_exact(column) && !number.contains(['e', 'E'])
}

/// The number of decimals with which all exact numbers of a comparison fit into one decimal type. Between two different
/// types of 38 digits, a conversion could round or overflow.
fn common_scale(column: &Column, others: &[Operand], shape: &Shape) -> Result<i32, String> {
    let of_column = |it: &Column| if is_exact(it) { (it.digits - it.scale, it.scale) } else { (0, 0) };
    let count = |digits: &str| i32::try_from(digits.len()).unwrap_or(i32::MAX / 2);
    let (mut whole, mut scale) = of_column(column);
    for other in others {
        let (other_whole, other_scale) = match other {
            Operand::Column(name) => of_column(shape.column(name)?),
            Operand::Number(number) if is_decimal(number, column) => {
                let (whole, decimals) = number.split_once('.').unwrap_or((number, ""));
                (count(whole.trim_start_matches(['-', '+', '0'])), count(decimals.trim_end_matches('0')))
            }
            _ => (0, 0),
        };
        whole = whole.max(other_whole);
        scale = scale.max(other_scale);
    }

    if whole + scale > MAX_DIGITS {
        return Err(format!(
            "--where cannot compare the column {} exactly, because that would need more than {MAX_DIGITS} digits",
            column.name
        ));
    }
    Ok(scale)
}

/// The family of a column, and the expression that reads it. An exact number gets `scale` decimals.
fn value(column: &Column, scale: i32) -> Result<(Family, String), String> {
    let type_name = &column.type_name;
    let name = quote(&column.name);
    let read_as = |target: &str| format!("TRY_CAST({} AS {target})", exact_text(&name, type_name));
    Ok(match (type_name.as_str(), &column.collation) {
        ("char" | "varchar" | "nchar" | "nvarchar", Some(collation)) => {
            (Family::Text, format!("CAST({name} AS nvarchar(max)) COLLATE {collation}"))
        }
        _ if is_exact(column) => (Family::Number, read_as(&format!("decimal({MAX_DIGITS}, {scale})"))),
        ("float" | "real", _) => (Family::Number, read_as(type_name)),
        ("date" | "smalldatetime" | "datetime" | "datetime2" | "datetimeoffset", _) => {
            (Family::Moment, read_as("datetimeoffset"))
        }
        ("time", _) => (Family::Time, read_as("time")),
        ("uniqueidentifier", _) => (Family::Guid, read_as(type_name)),
        _ => {
            return Err(format!("--where can only test the {type_name} column {} with IS NULL", column.name));
        }
    })
}

/// The other side of a comparison with this column.
fn operand(operand: &Operand, column: &Column, scale: i32, shape: &Shape) -> Result<String, String> {
    let family = value(column, scale)?.0;
    let cast = |text: String, target: &str| format!("CAST('{text}' AS {target})");
    let sql = match (operand, family) {
        (Operand::Column(other), _) => {
            let other = shape.column(other)?;
            let (other_family, sql) = value(other, scale)?;
            (other_family == family && other.collation == column.collation).then_some(sql)
        }
        (Operand::Number(digits), Family::Number) => {
            let sql = match is_decimal(digits, column) {
                true => format!("CAST({digits} AS decimal({MAX_DIGITS}, {scale}))"),
                false => digits.clone(),
            };
            (digits.chars().filter(char::is_ascii_digit).count() <= 38).then_some(sql)
        }
        (Operand::Text(text), Family::Text) => Some(quoted_text(text)),
        (Operand::Text(text), Family::Moment) => moment(text).map(|text| cast(text, "datetimeoffset")),
        (Operand::Text(text), Family::Time) => time_of_day(text).map(|text| cast(text, "time")),
        (Operand::Text(text), Family::Guid) => {
            uuid::Uuid::try_parse(text).ok().map(|guid| cast(guid.to_string(), "uniqueidentifier"))
        }
        _ => None,
    };

    let expected = match family {
        Family::Number => "a number of up to 38 digits",
        Family::Text => "a 'text', or a column with the same collation",
        Family::Moment => "a date such as '2026-01-31' or '2026-01-31T12:30:00+01:00'",
        Family::Time => "a time such as '12:30:00'",
        Family::Guid => "a GUID in quotes",
    };
    sql.ok_or_else(|| {
        format!(
            "--where compares the {} column {} with {operand}; it needs {expected}",
            column.type_name, column.name
        )
    })
}

/// A number of exactly this many digits, up to a limit.
fn number(text: &str, digits: usize, limit: u16) -> Option<u16> {
    let is_plain = text.len() == digits && text.bytes().all(|byte| byte.is_ascii_digit());
    text.parse().ok().filter(|number| is_plain && *number <= limit)
}

/// Parses `YYYY-MM-DD` or `YYYYMMDD`, with an optional time and offset. Returns a form that the server reads the same
/// way under every language setting.
fn moment(text: &str) -> Option<String> {
    let (day, rest) = text.split_once(['T', ' ']).unwrap_or((text, "00:00"));
    let digits = match day.split('-').collect::<Vec<_>>()[..] {
        [year, month, day] if year.len() == 4 && month.len() == 2 => format!("{year}{month}{day}"),
        _ => day.to_owned(),
    };
    let year = number(digits.get(..4)?, 4, 9999)?;
    let month = number(digits.get(4..6)?, 2, 12)?;
    let day = number(digits.get(6..)?, 2, 31)?;
    let named_month = Month::try_from(u8::try_from(month).ok()?).ok()?;
    let day_of_month = u8::try_from(day).ok()?;
    if year == 0 {
        return None;
    }
    Date::from_calendar_date(year.into(), named_month, day_of_month).ok()?;
    let (clock, offset) = rest.split_at(rest.find(['Z', '+', '-']).unwrap_or(rest.len()));
    if !["", "Z"].contains(&offset) {
        let (hours, minutes) = offset.strip_prefix(['+', '-'])?.split_once(':')?;
        (number(hours, 2, 14)? * 60 + number(minutes, 2, 59)? <= 14 * 60).then_some(())?;
    }
    Some(format!("{year:04}-{month:02}-{day:02}T{}{offset}", time_of_day(clock.trim_end())?))
}

/// `hh:mm`, with optional seconds and up to seven decimals.
fn time_of_day(text: &str) -> Option<String> {
    let mut parts = text.splitn(3, ':');
    let hours = number(parts.next()?, 2, 23)?;
    let minutes = number(parts.next()?, 2, 59)?;
    let seconds = parts.next().unwrap_or("00");
    let (seconds, decimals) = seconds.split_once('.').unwrap_or((seconds, "0"));
    let is_fraction = (1..=7).contains(&decimals.len()) && decimals.bytes().all(|byte| byte.is_ascii_digit());
    if !is_fraction {
        return None;
    }
    let seconds = number(seconds, 2, 59)?;
    Some(format!("{hours:02}:{minutes:02}:{seconds:02}.{decimals}"))
}

#[cfg(test)]
mod tests {
    use super::moment;

    #[test]
    fn only_dates_that_every_language_reads_alike_are_accepted() {
        assert_eq!(moment("20260131").unwrap(), "2026-01-31T00:00:00.0");
        assert_eq!(moment("2024-02-29 12:30").unwrap(), "2024-02-29T12:30:00.0");
        assert_eq!(moment("2026-01-31T12:30:01.25-05:00").unwrap(), "2026-01-31T12:30:01.25-05:00");
        for text in [
            "2026-02-29",
            "01/02/2026",
            "2026-1-31",
            "0000-01-01",
            "2026-01-31T24:00",
            "2026-01-31T10:00+15:00",
            "é",
        ] {
            assert_eq!(moment(text), None, "{text}");
        }
    }
}
