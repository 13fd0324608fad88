//! UTC offsets: SWITCHOFFSET, TODATETIMEOFFSET and AT TIME ZONE.
//!
//! The table below lists the supported zones under their Windows names, with the current daylight saving rules. A
//! conversion for a year before those rules is rejected.

use super::{Call, Function, Parameter, pure};
use crate::error::SqlError;
use crate::relational::convert::calendar::{Civil, weekday};
use crate::relational::convert::{Moment, moment_of};
use crate::relational::errors;
use crate::value::{SqlType, Value};

/// The functions of this file.
pub(super) const FUNCTIONS: &[Function] = &[
    pure("SWITCHOFFSET", &[Parameter::Moment, Parameter::Any], with_offset, switch_offset),
    pure("TODATETIMEOFFSET", &[Parameter::Moment, Parameter::Any], with_offset, to_offset),
];

/// `value AT TIME ZONE zone`, which cannot be called by name.
pub(crate) const AT_TIME_ZONE: Function =
    pure("AT TIME ZONE", &[Parameter::Moment, Parameter::Unicode], with_offset, at_time_zone);

/// When daylight saving time applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Summer {
    /// Never.
    Never,
    /// From the last Sunday of March to the last of October, everywhere at 01:00 UTC.
    Europe,
    /// From the second Sunday of March to the first of November, at 02:00.
    America,
}

/// Name, minutes east of UTC in winter, summer time.
const ZONES: &[(&str, i16, Summer)] = &[
    ("Alaskan Standard Time", -540, Summer::America),
    ("Arabian Standard Time", 240, Summer::Never),
    ("Atlantic Standard Time", -240, Summer::America),
    ("Central Europe Standard Time", 60, Summer::Europe),
    ("Central European Standard Time", 60, Summer::Europe),
    ("Central Standard Time", -360, Summer::America),
    ("China Standard Time", 480, Summer::Never),
    ("Eastern Standard Time", -300, Summer::America),
    ("FLE Standard Time", 120, Summer::Europe),
    ("GMT Standard Time", 0, Summer::Europe),
    ("GTB Standard Time", 120, Summer::Europe),
    ("Greenwich Standard Time", 0, Summer::Never),
    ("Hawaiian Standard Time", -600, Summer::Never),
    ("India Standard Time", 330, Summer::Never),
    ("Korea Standard Time", 540, Summer::Never),
    ("Mountain Standard Time", -420, Summer::America),
    ("Pacific Standard Time", -480, Summer::America),
    ("Romance Standard Time", 60, Summer::Europe),
    ("SE Asia Standard Time", 420, Summer::Never),
    ("Singapore Standard Time", 480, Summer::Never),
    ("South Africa Standard Time", 120, Summer::Never),
    ("Tokyo Standard Time", 540, Summer::Never),
    ("US Mountain Standard Time", -420, Summer::Never),
    ("UTC", 0, Summer::Never),
    ("W. Europe Standard Time", 60, Summer::Europe),
];

/// 100 ns units in a minute.
const MINUTE: i128 = 600_000_000;

fn with_offset(types: &[SqlType]) -> SqlType {
    SqlType::DateTimeOffset(match types.first() {
        Some(SqlType::DateTime2(scale) | SqlType::DateTimeOffset(scale) | SqlType::Time(scale)) => *scale,
        Some(SqlType::DateTime) => 3,
        Some(SqlType::SmallDateTime | SqlType::Date) => 0,
        _ => 7,
    })
}

fn moment(call: &Call<'_>) -> Moment {
    moment_of(&call.arguments[0]).unwrap_or(Moment::BASE)
}

/// Converts a value to another offset, keeping the same instant.
fn seen_from(moment: Moment, offset: i16, ty: SqlType) -> Result<Value, SqlError> {
    let shift = i128::from(offset) - i128::from(moment.offset.unwrap_or(0));
    let moved = moment.plus_ticks(shift * MINUTE).map(|moved| Moment { offset: Some(offset), ..moved });
    moved.and_then(|moved| moved.to_value(ty)).ok_or_else(|| errors::date_overflow("datetimeoffset"))
}

/// `+02:00`, or a number of minutes.
fn offset(value: &Value) -> Result<i16, SqlError> {
    let minutes = match value {
        Value::Int(minutes) => i16::try_from(*minutes).ok(),
        Value::Text(text) => minutes_of(text.to_string().trim()),
        _ => None,
    };
    let minutes = minutes.filter(|minutes| (-840..=840).contains(minutes));
    minutes.ok_or_else(errors::bad_time_zone_offset)
}

fn minutes_of(text: &str) -> Option<i16> {
    let (sign, rest) = match text.split_at_checked(1)? {
        ("+", rest) => (1, rest),
        ("-", rest) => (-1, rest),
        _ => return None,
    };
    let (hours, minutes) = rest.split_once(':')?;
    let (hours, minutes): (i16, i16) = (hours.parse().ok()?, minutes.parse().ok()?);
    (hours <= 14 && minutes < 60).then_some(sign * (hours * 60 + minutes))
}

fn switch_offset(call: &Call<'_>) -> Result<Value, SqlError> {
    seen_from(moment(call), offset(&call.arguments[1])?, call.ty)
}

fn to_offset(call: &Call<'_>) -> Result<Value, SqlError> {
    attached(Moment { offset: None, ..moment(call) }, offset(&call.arguments[1])?, call.ty)
}

/// Attaches an offset without changing the local date and time.
fn attached(local: Moment, offset: i16, ty: SqlType) -> Result<Value, SqlError> {
    let moment = Moment { offset: Some(offset), ..local };
    moment.to_value(ty).ok_or_else(|| errors::date_overflow("datetimeoffset"))
}

fn at_time_zone(call: &Call<'_>) -> Result<Value, SqlError> {
    let name = call.string(1);
    let zone = ZONES.iter().find(|(known, ..)| known.eq_ignore_ascii_case(&name));
    let Some((_, winter, summer)) = zone else {
        return Err(match name.to_lowercase().ends_with("standard time") || name.starts_with("UTC") {
            true => SqlError::unsupported(format!("the time zone {name}")),
            false => errors::unknown_time_zone(&name),
        });
    };
    let moment = moment(call);
    // The comparison uses the zone's standard (winter) time.
    let shift = match moment.offset {
        Some(offset) => i128::from(*winter) - i128::from(offset),
        None => 0,
    };
    let clock = moment.plus_ticks(shift * MINUTE).ok_or_else(|| errors::date_overflow("datetimeoffset"))?;
    let is_summer = in_summer(clock, *winter, *summer)?;
    let offset = winter + if is_summer { 60 } else { 0 };
    match moment.offset {
        Some(_) => seen_from(moment, offset, call.ty),
        None => attached(moment, offset, call.ty),
    }
}

/// Whether daylight saving time applies at `clock`, given in standard time. For a wall-clock time, an hour that occurs
/// twice resolves to the later occurrence.
fn in_summer(clock: Moment, winter: i16, summer: Summer) -> Result<bool, SqlError> {
    let year = Civil::from_days(clock.days).year;
    let sunday = |month: i32, which: i32| -> i128 {
        let first = Civil { year, month, day: 1 }.days().unwrap_or(0);
        let first_sunday = first + (7 - weekday(first)) % 7;
        let day = match which {
            // The last Sunday is in the last seven days of the month.
            0 => {
                let last = Civil { year, month, day: 31 }.days().unwrap_or(first);
                last - weekday(last)
            }
            number => first_sunday + (number - 1) * 7,
        };
        i128::from(day) * i128::from(Moment::TICKS_PER_DAY)
    };
    let (first_year, begins, ends) = match summer {
        Summer::Never => return Ok(false),
        Summer::Europe => {
            let hour = (i128::from(winter) + 60) * MINUTE;
            (1996, sunday(3, 0) + hour, sunday(10, 0) + hour)
        }
        Summer::America => (2007, sunday(3, 2) + 120 * MINUTE, sunday(11, 1) + 60 * MINUTE),
    };
    if year < first_year {
        return Err(SqlError::unsupported(format!("AT TIME ZONE for years before {first_year}")));
    }
    let now = clock.total_ticks();
    Ok((begins..ends).contains(&now))
}
