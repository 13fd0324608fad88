//! The subject of a diagnosis: two services, a queue, or everything.

use super::facts::Facts;
use super::finding::Subject;
use super::nearest::nearest_queue;
use crate::client::inspect::Snapshot;

/// Limits a diagnosis to some services or a queue. The default includes everything.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Focus {
    from: Option<String>,
    to: Option<String>,
    queue: Option<String>,
}

impl Focus {
    /// Focuses on the initiating service, the target service, or both.
    #[must_use]
    pub fn services(from: Option<String>, to: Option<String>) -> Self {
        Self { from, to, queue: None }
    }

    /// Focuses on a queue and its services. `dbo.Orders` and `[dbo].[Orders]` are the same.
    #[must_use]
    pub fn queue(name: &str) -> Self {
        Self { queue: Some(plain(name)), ..Self::default() }
    }

    /// An error text if the queue or the initiating service is not in the snapshot, with a similar name if there is
    /// one. Otherwise `None`.
    #[must_use]
    pub fn unknown(&self, snapshot: &Snapshot) -> Option<String> {
        let database = snapshot.database();
        if let Some(name) = &self.queue {
            let known = snapshot.queues.iter().map(|queue| format!("{}.{}", queue.schema, queue.name));
            let known: Vec<String> = known.collect();
            let is_known = known.iter().any(|full| is_queue(full, name));
            return (!is_known).then(|| {
                let near = nearest_queue(name, &known);
                let near = near.map(|near| format!("; there is {near}")).unwrap_or_default();
                format!("this login sees no queue {name} in database {database}{near}")
            });
        }
        let name = self.from.as_ref()?;
        if snapshot.services.iter().any(|service| service.name == *name) {
            return None;
        }
        let near = snapshot.services.iter().find(|it| it.name.to_lowercase() == name.to_lowercase());
        let near = near
            .map(|near| format!("; there is {}, and service names are case-sensitive", near.name))
            .unwrap_or_default();
        Some(format!("this login sees no service {name} in database {database}{near}"))
    }

    pub(super) fn pair(&self) -> Option<(&str, &str)> {
        Some((self.from.as_deref()?, self.to.as_deref()?))
    }

    /// The services and queues that the focus includes.
    pub(super) fn scope(&self, facts: &Facts<'_>) -> Scope {
        if *self == Self::default() && facts.seen.conversation.is_none() {
            return Scope(None);
        }

        let mut services: Vec<String> = self.from.iter().chain(&self.to).cloned().collect();
        let mut queues = Vec::new();
        if let Some(name) = &self.queue {
            let meant = facts.seen.queues.iter();
            let meant = meant.filter(|queue| is_queue(&format!("{}.{}", queue.schema, queue.name), name));
            queues.extend(meant.map(|queue| queue.id));
        }

        if let Some(conversation) = &facts.seen.conversation {
            services.push(conversation.far_service.clone());
            services.extend(
                facts
                    .seen
                    .services
                    .iter()
                    .filter(|it| it.id == conversation.service)
                    .map(|it| it.name.clone()),
            );
        }

        services.extend(
            facts.seen.services.iter().filter(|it| queues.contains(&it.queue)).map(|it| it.name.clone()),
        );
        queues.extend(facts.seen.services.iter().filter(|it| services.contains(&it.name)).map(|it| it.queue));
        Scope(Some((services, queues)))
    }
}

/// Whether `name`, which may omit the schema, refers to the queue `full`.
fn is_queue(full: &str, name: &str) -> bool {
    let full = plain(full);
    full == name || full.rsplit('.').next() == Some(name)
}

/// The name without brackets and in lowercase, because queue names are compared case-insensitively.
fn plain(name: &str) -> String {
    name.replace(['[', ']'], "").to_lowercase()
}

/// The services and queues in focus. `None` means all.
pub(super) struct Scope(Option<(Vec<String>, Vec<i32>)>);

impl Scope {
    /// A subject without any particular service or queue is always included.
    pub(super) fn includes(&self, subject: &Subject) -> bool {
        let Some((services, queues)) = &self.0 else { return true };
        let is_general = subject.services.is_empty() && subject.queues.is_empty();
        is_general
            || subject.services.iter().any(|it| services.contains(it))
            || subject.queues.iter().any(|it| queues.contains(it))
    }
}
