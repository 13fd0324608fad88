//! The naming convention for a job queue: `mail` stands for the objects that `ssbroker init mail` creates.

/// The two queues and two services of one name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct JobNames {
    /// The queue of the jobs, without its schema.
    pub(crate) queue: String,
    /// The queue of the sending service, without its schema.
    pub(crate) reply_queue: String,
    /// The service that gets the jobs.
    pub(crate) service: String,
    /// The service that sends them.
    pub(crate) client: String,
}

impl JobNames {
    /// The schema of both queues.
    pub(crate) const SCHEMA: &str = "dbo";

    pub(crate) fn of(name: &str) -> Self {
        Self {
            queue: format!("{name}_queue"),
            reply_queue: format!("{name}_replies"),
            service: format!("//{name}/service"),
            client: format!("//{name}/client"),
        }
    }

    /// A name also appears in file names and command lines.
    pub(crate) fn is_valid(name: &str) -> bool {
        name.chars().all(|c| c.is_alphanumeric() || c == '-' || c == '_')
            && (1..=100).contains(&name.len())
            && !name.starts_with('-')
    }
}
