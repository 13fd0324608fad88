//! The view of time zones.

use super::{View, ViewColumn, bit, name, required};
use crate::engine::{DatabaseId, Op, Tx};
use crate::time_zones::Zone;
use crate::value::{SqlType, Timestamp, Value};

pub(super) const VIEWS: &[View] =
    &[View { schema: "sys", name: "time_zone_info", columns: ZONES, rows: zones }];

const ZONES: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("current_utc_offset", SqlType::nvarchar(6)),
    required("is_currently_dst", SqlType::Bit),
];

fn zones(tx: &Tx<'_>, _database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    let now = tx.now().since(Timestamp::from_unix_ticks(0)).as_secs().cast_signed();
    let row = |zone: &Zone| {
        let minutes = zone.offset_at(now);
        let sign = if minutes < 0 { '-' } else { '+' };
        let offset = format!("{sign}{:02}:{:02}", minutes.abs() / 60, minutes.abs() % 60);
        vec![name(&zone.name), name(&offset), bit(zone.is_daylight_saving_at(now))]
    };
    Ok(Zone::all().map(row).collect())
}
