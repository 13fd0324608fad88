//! Values that a login may be unable to see, with the permission that it lacks.

use std::fmt;

/// A permission that makes something visible.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Right {
    /// To use the database at all.
    Connect,
    /// SELECT on the queue: whether a message is ready.
    Select,
    /// VIEW DEFINITION on the queue or its database: settings, row counts.
    ViewDefinition,
    /// VIEW DEFINITION on the database: event notifications. Whether the permission on the queue alone shows
    /// them is not known.
    ViewDatabaseDefinition,
    /// VIEW DATABASE STATE (from SQL Server 2022 VIEW DATABASE PERFORMANCE STATE): row counts without the
    /// definition.
    ViewDatabaseState,
    /// VIEW SERVER STATE (from SQL Server 2022 VIEW SERVER PERFORMANCE STATE): the queue monitor.
    ViewServerState,
}

impl fmt::Display for Right {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Connect => "CONNECT",
            Self::Select => "SELECT",
            Self::ViewDefinition | Self::ViewDatabaseDefinition => "VIEW DEFINITION",
            Self::ViewDatabaseState => "VIEW DATABASE STATE",
            Self::ViewServerState => "VIEW SERVER STATE",
        })
    }
}

/// Something that may be hidden from the login.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Visible<T> {
    /// The login can see the value.
    Known(T),
    /// It is hidden; this permission would make it visible.
    Hidden(Right),
}

impl<T> Visible<T> {
    /// Returns the value if it is visible.
    pub fn known(self) -> Option<T> {
        match self {
            Self::Known(value) => Some(value),
            Self::Hidden(_) => None,
        }
    }

    /// Borrows the value.
    pub fn as_ref(&self) -> Visible<&T> {
        match self {
            Self::Known(value) => Visible::Known(value),
            Self::Hidden(right) => Visible::Hidden(*right),
        }
    }

    /// The missing permission, if any.
    pub fn missing(&self) -> Option<Right> {
        match self {
            Self::Known(_) => None,
            Self::Hidden(right) => Some(*right),
        }
    }
}
