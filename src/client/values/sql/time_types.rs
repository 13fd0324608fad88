//! The dates and times of `time` as parameters and columns. A column without an offset is taken as UTC.

use std::time::Duration;

use time::{Date, OffsetDateTime, PrimitiveDateTime, Time, UtcOffset};

use super::local_time::{LocalTime, out_of_range};
use super::{FromSqlValue, JULIAN_DAY_OF_YEAR_1, SqlValue};
use crate::client::error::Result;

fn since_midnight(time: Time) -> Duration {
    (time - Time::MIDNIGHT).unsigned_abs()
}

fn to_sql(date: Date, time: Time, offset: Option<i32>) -> SqlValue {
    LocalTime {
        days: date.to_julian_day() - JULIAN_DAY_OF_YEAR_1,
        since_midnight: since_midnight(time),
        offset,
    }
    .into()
}

fn from_sql(local: LocalTime) -> Result<PrimitiveDateTime> {
    let date =
        Date::from_julian_day(local.days.saturating_add(JULIAN_DAY_OF_YEAR_1)).map_err(|_| out_of_range())?;
    Ok(date.with_time(Time::MIDNIGHT + local.since_midnight))
}

impl From<Date> for SqlValue {
    fn from(date: Date) -> Self {
        to_sql(date, Time::MIDNIGHT, None)
    }
}

impl From<Time> for SqlValue {
    fn from(time: Time) -> Self {
        Self::Time(since_midnight(time))
    }
}

impl From<PrimitiveDateTime> for SqlValue {
    fn from(moment: PrimitiveDateTime) -> Self {
        to_sql(moment.date(), moment.time(), None)
    }
}

impl From<OffsetDateTime> for SqlValue {
    fn from(moment: OffsetDateTime) -> Self {
        to_sql(moment.date(), moment.time(), Some(moment.offset().whole_seconds()))
    }
}

impl FromSqlValue for Date {
    fn from_sql_value(value: &SqlValue) -> Result<Self> {
        Ok(from_sql(LocalTime::date_of(value)?)?.date())
    }
}

impl FromSqlValue for Time {
    fn from_sql_value(value: &SqlValue) -> Result<Self> {
        Ok(Self::MIDNIGHT + Duration::from_sql_value(value)?)
    }
}

impl FromSqlValue for PrimitiveDateTime {
    /// For a `datetimeoffset`, this is the local time at its offset.
    fn from_sql_value(value: &SqlValue) -> Result<Self> {
        from_sql(LocalTime::from_sql_value(value)?)
    }
}

impl FromSqlValue for OffsetDateTime {
    fn from_sql_value(value: &SqlValue) -> Result<Self> {
        let local = LocalTime::from_sql_value(value)?;
        let offset = UtcOffset::from_whole_seconds(local.offset.unwrap_or(0)).map_err(|_| out_of_range())?;
        Ok(from_sql(local)?.assume_offset(offset))
    }
}
