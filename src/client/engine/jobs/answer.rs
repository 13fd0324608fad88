//! Reads the response to a request that changes or takes leases (`statements/jobs/exchange.rs`).

use std::time::Duration;

use uuid::Uuid;

use super::board::{Answer, LeasedRow};
use super::held::Missed;
use crate::client::error::Result;
use crate::client::runtime::HashMap;
use crate::client::statements::jobs::{JobSchema, missed_changes};
use crate::client::values::{ConversationHandle, Message, Results, Row};

/// `lease` is the one under which the request has taken rows.
pub(super) fn read_answer(results: Results, lease: Uuid) -> Result<Answer> {
    let mut answer = Answer::default();
    let mut sharing = HashMap::default();
    for row in results.into_rows() {
        match row.columns().first().map(String::as_str) {
            Some("missed") => {
                for (index, is_locked) in missed_changes(&row.get::<Vec<u8>>("missed")?) {
                    answer.missed.insert(index, if is_locked { Missed::Locked } else { Missed::Lost });
                }
            }
            Some("id") => answer.rows.push(LeasedRow {
                key: (row.get("id")?, lease),
                attempts: number(&row, "attempts")?,
                last_reason: row.get("last_reason")?,
                lost_leases: number(&row, "lost_leases")?,
                postponements: number(&row, "postponements")?,
                stored_for: span(&row, "stored_for")?.unwrap_or_default(),
                failing_for: span(&row, "failing_for")?.unwrap_or_default(),
                waits: flag(&row, "waits")?,
                bytes: usize::try_from(row.get::<i64>("bytes")?).unwrap_or(usize::MAX),
                is_shared: None,
                message: Message::from_row(row)?,
            }),
            Some("checked_handle") => {
                sharing.insert(row.get::<ConversationHandle>("checked_handle")?, flag(&row, "is_shared")?);
            }
            _ => {
                answer.has_rows = flag(&row, "has_rows")?;
                answer.wait = span(&row, "wait")?;
                answer.has_messages = flag(&row, "has_messages")?;
                answer.meets_requester = flag(&row, "meets_requester")?;
                answer.meets_last_attempt = flag(&row, "meets_last_attempt")?;
                answer.limit_wait =
                    row.get::<Option<i32>>("limit_wait")?.map(|wait| milliseconds(wait.into()));
                answer.schema = read_schema(&row)?;
            }
        }
    }

    for row in &mut answer.rows {
        row.is_shared = sharing.get(&row.message.conversation).copied();
    }
    Ok(answer)
}

pub(super) fn read_schema(row: &Row) -> Result<Option<JobSchema>> {
    Ok(row.get::<Option<i32>>("job_schema")?.map(JobSchema::from_number))
}

pub(super) fn flag(row: &Row, column: &'static str) -> Result<bool> {
    Ok(number(row, column)? > 0)
}

fn number(row: &Row, column: &'static str) -> Result<u32> {
    Ok(row.get::<i32>(column)?.max(0).unsigned_abs())
}

pub(super) fn span(row: &Row, column: &'static str) -> Result<Option<Duration>> {
    Ok(row.get::<Option<i64>>(column)?.map(milliseconds))
}

fn milliseconds(number: i64) -> Duration {
    Duration::from_millis(number.max(0).unsigned_abs())
}
