//! How long a database retains change tracking data.

use std::time::Duration;

/// The change tracking of a database (`sys.change_tracking_databases`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct ChangeRetention {
    /// `retention_period`
    pub period: u32,
    /// `retention_period_units`
    pub unit: RetentionUnit,
    /// `is_auto_cleanup_on`
    pub auto_cleanup: bool,
}

impl Default for ChangeRetention {
    /// Two days, with automatic cleanup of older changes.
    fn default() -> ChangeRetention {
        ChangeRetention { period: 2, unit: RetentionUnit::Days, auto_cleanup: true }
    }
}

impl ChangeRetention {
    /// The age at which a change may be cleaned up; `None` means never.
    pub(crate) fn age(&self) -> Option<Duration> {
        let minutes = match self.unit {
            RetentionUnit::Minutes => 1,
            RetentionUnit::Hours => 60,
            RetentionUnit::Days => 24 * 60,
        };
        self.auto_cleanup.then(|| Duration::from_secs(u64::from(self.period) * minutes * 60))
    }
}

/// The unit of a retention period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RetentionUnit {
    /// `MINUTES`
    Minutes,
    /// `HOURS`
    Hours,
    /// `DAYS`
    Days,
}

impl RetentionUnit {
    /// `retention_period_units`
    pub(crate) fn code(self) -> u8 {
        match self {
            RetentionUnit::Minutes => 1,
            RetentionUnit::Hours => 2,
            RetentionUnit::Days => 3,
        }
    }

    /// `retention_period_units_desc`
    pub(crate) fn name(self) -> &'static str {
        match self {
            RetentionUnit::Minutes => "MINUTES",
            RetentionUnit::Hours => "HOURS",
            RetentionUnit::Days => "DAYS",
        }
    }
}
