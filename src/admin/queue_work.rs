//! The work that remains for one queue, in every place where its messages can wait.

use super::Admin;
use super::statements::queue_work as texts;
use crate::client::{Error, ErrorKind, QueueName, Result, Row};

/// The server stops counting a place at this number.
pub(crate) const MOST_COUNTED: u64 = 100_000;

/// The messages of a queue in one place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Work {
    /// Its name in `sql/pump/11-queue-work.sql`.
    pub(crate) place: String,
    pub(crate) count: u64,
    /// Whether the queue has drained only when this place is empty.
    pub(crate) is_awaited: bool,
}

impl Work {
    fn read(row: &Row) -> Result<Self> {
        let count = row.get::<i64>("count")?.unsigned_abs();
        Ok(Self { place: row.get("place")?, count, is_awaited: row.get("is_awaited")? })
    }
}

impl Admin<'_> {
    /// The places that have messages of this queue. It fails, and names the grant, unless the login can count them all.
    pub(crate) async fn queue_work(self, queue: &QueueName) -> Result<Vec<Work>> {
        let name = queue.quoted();
        let access = self.only_row(&texts::access(&name)).await?;
        let flag = |column: &str| access.get::<bool>(column);
        let id = access.get::<Option<i32>>("id")?;
        let user = access.get::<Option<String>>("user_name")?.unwrap_or_else(|| "[USER]".to_owned());

        if id.is_none() && flag("sees_definitions")? {
            return Err(self.not_found(format!("the queue {name} does not exist")).await);
        }
        let may_read = flag("may_read")?;
        let Some(id) = id.filter(|_| may_read) else {
            let doubt = if id.is_none() { ", or it does not exist" } else { "" };
            let text = format!(
                "this login may not read the queue {name}{doubt}; an administrator can run: GRANT SELECT ON {name} TO {user};"
            );
            return Err(Error::new(ErrorKind::PermissionDenied, text));
        };

        let may_call = flag("may_call")?;
        if !may_call && !flag("is_owner")? {
            let text = format!(
                "outside db_owner, a login sees pending messages only through ssbroker_internal.queue_work, which is \
                 missing or denied; an administrator can upgrade the pump with `ssbroker setup upgrade`, or run: \
                 ALTER ROLE [db_owner] ADD MEMBER {user};"
            );
            return Err(Error::new(ErrorKind::PermissionDenied, text));
        }

        self.rows(&texts::count(id, may_call)).await?.iter().map(Work::read).collect()
    }
}
