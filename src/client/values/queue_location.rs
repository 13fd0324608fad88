//! Where a queue is: its name, and the database if that is not the one of the connection.

use std::fmt;

use super::names::{QueueName, quote};

/// A queue and its database. Without a database, that of the connection applies.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct QueueLocation {
    database: Option<String>,
    queue: QueueName,
}

impl QueueLocation {
    /// A queue in a database of the same server.
    #[must_use]
    pub fn in_database(database: impl Into<String>, queue: QueueName) -> Self {
        Self { database: Some(database.into()), queue }
    }

    /// The database, if one is named.
    #[must_use]
    pub fn database(&self) -> Option<&str> {
        self.database.as_deref()
    }

    /// The queue within its database.
    #[must_use]
    pub fn queue(&self) -> &QueueName {
        &self.queue
    }

    /// The name as quoted identifiers for a T-SQL text.
    #[must_use]
    pub fn quoted(&self) -> String {
        // With a database but no schema, two dots select the login's default schema.
        let gap = if self.database.is_some() && self.queue.schema().is_none() { "." } else { "" };
        format!("{}{gap}{}", self.prefix(), self.queue.quoted())
    }

    /// The prefix for the name of a view in that database.
    pub(crate) fn prefix(&self) -> String {
        self.database.as_deref().map(|database| format!("{}.", quote(database))).unwrap_or_default()
    }
}

impl From<QueueName> for QueueLocation {
    fn from(queue: QueueName) -> Self {
        Self { database: None, queue }
    }
}

impl From<&QueueName> for QueueLocation {
    fn from(queue: &QueueName) -> Self {
        queue.clone().into()
    }
}

impl From<&Self> for QueueLocation {
    fn from(location: &Self) -> Self {
        location.clone()
    }
}

impl fmt::Display for QueueLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.quoted())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_location_is_written_with_the_parts_it_has() {
        let queue = QueueName::in_schema("dbo", "a]b").unwrap();
        assert_eq!(QueueLocation::from(&queue).quoted(), "[dbo].[a]]b]");
        assert_eq!(QueueLocation::in_database("Sales", queue).quoted(), "[Sales].[dbo].[a]]b]");
        let bare = QueueLocation::in_database("Sales", QueueName::new("q").unwrap());
        assert_eq!(bare.quoted(), "[Sales]..[q]");
    }
}
