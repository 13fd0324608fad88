//! Further queries for the activator and the scaler: the row counts of a queue, and their own permissions.

use super::Admin;
use super::statements::activator_checks as texts;
use crate::client::error::Result;
use crate::client::statements::{Statement, inspect, snapshot};
use crate::client::values::{QueueLocation, QueueName, Row};
use std::time::Duration;

/// Whether a login may end the conversations of a queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Ownership {
    /// The login's user in the database.
    pub(crate) user: String,
    /// A member of db_owner may end every conversation. The other fields are empty then.
    pub(crate) is_db_owner: bool,
    /// Whether the user is in the role `ssbroker_consumer`; `None` if there is no such role.
    pub(crate) is_consumer: Option<bool>,
    /// Whether the queue's services are hidden from the login. It owns none of them then.
    pub(crate) services_are_hidden: bool,
    /// The services of the queue that another user owns.
    pub(crate) foreign_services: Vec<String>,
    /// The number of open conversations that belong to another user, on those of the queue's services that the login
    /// owns.
    pub(crate) foreign_conversations: u64,
}

/// The messages of a queue at one moment.
#[derive(Debug, Clone, Default)]
pub(crate) struct Census {
    /// The messages that no reader has committed yet.
    pub(crate) unfinished: u64,
    /// How many of them have certainly arrived since the earlier census.
    pub(crate) arrived: u64,
    /// Whether a transaction may hold some of them.
    pub(crate) has_locked: bool,
    /// Whether `unfinished` leaves those out, because the login cannot see the server's row count.
    pub(crate) omits_locked: bool,
    /// If the queue is too long to count, the lowest `queuing_order` of the ready messages that were read.
    pub(crate) first_of_many: Option<i64>,
    /// The server's time.
    pub(crate) taken: Option<String>,
}

impl Admin<'_> {
    /// Whether a consumer of ssbroker is recorded as the reader of a queue in this database.
    pub(crate) async fn has_consumer(self, database: &str, queue: &QueueName) -> Result<bool> {
        let text = snapshot::queues_with_consumer(database, [queue.quoted().as_str()].into_iter());
        Ok(!self.rows(&Statement::look(text)).await?.is_empty())
    }

    /// Counting the rows of a queue stops at this number.
    pub(crate) const MOST_COUNTED: u32 = 100_000;

    /// Counts the messages that can be received and are not locked, up to [`Self::MOST_COUNTED`].
    pub(crate) async fn count_ready(self, queue: &QueueLocation) -> Result<u64> {
        self.count(&texts::unlocked_rows(queue, true, Self::MOST_COUNTED)).await
    }

    /// Counts the rows that cannot be received and are not locked, up to [`Self::MOST_COUNTED`]. These are mostly
    /// messages that `RETENTION = ON` keeps.
    pub(crate) async fn count_retained(self, queue: &QueueLocation) -> Result<u64> {
        self.count(&texts::unlocked_rows(queue, false, Self::MOST_COUNTED)).await
    }

    /// Counts the messages of the queue with this `object_id`.
    pub(crate) async fn census(
        self,
        queue: &QueueLocation,
        id: Option<i32>,
        earlier: &Census,
    ) -> Result<Census> {
        let row =
            self.only_row(&texts::census(queue, id, earlier.taken.as_deref(), Self::MOST_COUNTED)).await?;
        let ready = row.get::<i64>("ready")?;
        let retained = row.get::<i64>("retained")?;
        let with_locked = row.get::<Option<i64>>("depth")?.map(|depth| ready.max(depth - retained));
        let is_cut_off = ready.max(retained) >= i64::from(Self::MOST_COUNTED);
        Ok(Census {
            unfinished: with_locked.unwrap_or(ready).unsigned_abs(),
            arrived: row.get::<i64>("arrived")?.unsigned_abs(),
            has_locked: with_locked.is_none_or(|all| all > ready),
            omits_locked: with_locked.is_none(),
            first_of_many: row.get::<Option<i64>>("first_ready")?.filter(|_| is_cut_off),
            taken: row.get("taken")?,
        })
    }

    /// Whether messages can be received from a queue; `None` if it is missing or hidden.
    pub(crate) async fn is_queue_enabled(self, queue: &QueueLocation) -> Result<Option<bool>> {
        let results = self.session().await?.execute(&inspect::queue_settings(queue)).await?;
        results.first_row().map(|row| row.get("is_receive_enabled")).transpose()
    }

    /// Whether the queue with this `object_id` has poison message handling on; `None` if that is hidden.
    pub(crate) async fn detects_poison(self, queue: &QueueLocation, id: i32) -> Result<Option<bool>> {
        let results = self.session().await?.execute(&texts::poison_handling(queue, id)).await?;
        results.first_row().map_or(Ok(None), |row| row.get("detects_poison"))
    }

    /// The time since the monitor of the queue with this `object_id` last asked for a reader.
    pub(crate) async fn activation_age(self, database: &str, id: i32) -> Result<Option<Duration>> {
        let age =
            self.only_row(&texts::activation_age(database, id)).await?.get::<Option<i64>>("milliseconds")?;
        Ok(age.and_then(|age| u64::try_from(age).ok()).map(Duration::from_millis))
    }

    /// Whether the login has a permission on an object; `None` if the object is missing or hidden.
    pub(crate) async fn has_permission(self, object: &str, permission: &str) -> Result<Option<bool>> {
        let row = self.only_row(&texts::object_permission(object, permission)).await?;
        let is_granted = is_set(&row, "granted")?;
        Ok(row.get::<Option<i32>>("id")?.map(|_| is_granted))
    }

    /// Whether another activator may listen in the connection's database. The server does not show on which queue a
    /// session waits, so any other receiver with this program's name counts.
    pub(crate) async fn may_have_other_listener(self) -> Result<bool> {
        is_set(&self.only_row(&Statement::look(texts::SEVERAL_RECEIVERS)).await?, "are_several")
    }

    /// The connection's database, and the login's user in it.
    pub(crate) async fn database_user(self) -> Result<(String, String)> {
        let row = self.only_row(&Statement::look(texts::DATABASE_USER)).await?;
        Ok((row.get("database_name")?, row.get("user_name")?))
    }

    /// Whether the login sees every object of the connection's database.
    pub(crate) async fn sees_definitions(self) -> Result<bool> {
        is_set(&self.only_row(&Statement::look(texts::DATABASE_USER)).await?, "sees_definitions")
    }

    /// Whether the login may end the conversations of a queue in the connection's database.
    pub(crate) async fn ownership(self, queue: &QueueName) -> Result<Ownership> {
        let user = self.only_row(&Statement::look(texts::DATABASE_USER)).await?;
        let mut ownership = Ownership {
            user: user.get("user_name")?,
            is_db_owner: is_set(&user, "is_db_owner")?,
            is_consumer: user.get::<Option<i32>>("is_consumer")?.map(|is_member| is_member == 1),
            services_are_hidden: false,
            foreign_services: Vec::new(),
            foreign_conversations: 0,
        };
        if ownership.is_db_owner {
            return Ok(ownership);
        }
        let services = self.session().await?.execute(&texts::ownership(queue)).await?.into_rows();
        ownership.services_are_hidden = services.is_empty() && !is_set(&user, "sees_definitions")?;
        for service in services {
            if is_set(&service, "is_owned")? {
                ownership.foreign_conversations += service.get::<i64>("conversations")?.unsigned_abs();
            } else {
                ownership.foreign_services.push(service.get("name")?);
            }
        }
        Ok(ownership)
    }

    async fn count(self, statement: &Statement<'_>) -> Result<u64> {
        Ok(self.only_row(statement).await?.get::<i64>("messages")?.unsigned_abs())
    }
}

fn is_set(row: &Row, column: &str) -> Result<bool> {
    Ok(row.get::<Option<i32>>(column)? == Some(1))
}
