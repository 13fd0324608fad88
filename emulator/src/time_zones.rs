//! The time zones that SQL Server knows, under their Windows names.
//!
//! SQL Server reads the rules from Windows. Here, Unicode's CLDR names a zone of the IANA database for each Windows
//! name. That database is compiled in, so the results do not depend on the machine.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use icu_time::provider::Baked;
use icu_time::zone::iana::IanaParserExtended;
use jiff::Timestamp;
use jiff::tz::{Offset, TimeZone, TimeZoneDatabase};

/// 1996-01-01. Windows knows little of the changes before it, so its offsets differ from those of IANA.
const FIRST_SECOND: i64 = 820_454_400;
/// 9999-12-20, which is after that year's last clock change, and within the range of `jiff`.
const LAST_SECOND: i64 = 253_401_264_000;

/// By their names in lower case.
static ZONES: LazyLock<BTreeMap<String, Zone>> = LazyLock::new(|| {
    let windows = Baked::SINGLETON_TIMEZONE_IDENTIFIERS_WINDOWS_V1;
    let database = TimeZoneDatabase::bundled();
    let zone = |(key, index): (String, usize)| {
        // The region 001 marks the zone that represents a Windows name.
        let name = key.strip_suffix("/001")?;
        let id = windows.bcp47_ids.get(index)?;
        let iana = IanaParserExtended::new().iter().find(|it| it.time_zone == id)?;
        let rules = database.get(iana.canonical).ok()?;
        Some((name.to_ascii_lowercase(), Zone { name: name.to_owned(), rules }))
    };
    windows.map.iter().filter_map(zone).collect()
});

/// One zone. Times are seconds since 1970-01-01, and offsets are minutes east of UTC.
pub(crate) struct Zone {
    pub(crate) name: String,
    rules: TimeZone,
}

impl Zone {
    /// All zones, in the order of their names.
    pub(crate) fn all() -> impl Iterator<Item = &'static Zone> {
        ZONES.values()
    }

    /// The zone with this name, ignoring case.
    pub(crate) fn named(name: &str) -> Option<&'static Zone> {
        ZONES.get(&name.to_ascii_lowercase())
    }

    /// Whether the offsets at this time can be trusted to be those of Windows.
    pub(crate) fn is_known_at(&self, second: i64) -> bool {
        let first = timestamp(FIRST_SECOND);
        second >= FIRST_SECOND
            || self
                .rules
                .following(first)
                .take(4)
                .all(|change| change.offset() == self.rules.to_offset(first))
    }

    pub(crate) fn offset_at(&self, utc: i64) -> i16 {
        minutes(self.rules.to_offset(timestamp(utc)))
    }

    pub(crate) fn is_daylight_saving_at(&self, utc: i64) -> bool {
        self.rules.to_offset_info(timestamp(utc)).dst().is_dst()
    }

    /// The offset that turns a local time into UTC. For a time that a clock change skips or repeats, that is the offset
    /// from before the change.
    pub(crate) fn offset_of_local(&self, local: i64) -> i16 {
        use jiff::tz::AmbiguousOffset::{Fold, Gap, Unambiguous};
        match self.rules.to_ambiguous_timestamp(Offset::UTC.to_datetime(timestamp(local))).offset() {
            Unambiguous { offset } | Gap { before: offset, .. } | Fold { before: offset, .. } => {
                minutes(offset)
            }
        }
    }
}

fn timestamp(second: i64) -> Timestamp {
    Timestamp::from_second(second.clamp(FIRST_SECOND, LAST_SECOND)).unwrap_or(Timestamp::UNIX_EPOCH)
}

fn minutes(offset: Offset) -> i16 {
    i16::try_from(offset.seconds() / 60).unwrap_or_default()
}
