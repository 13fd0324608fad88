//! A job queue under the one name that the command line and T-SQL also use.

use super::Broker;
use crate::client::connect::Declaration;
use crate::client::error::{Error, Result};
use crate::client::send::{Destination, Sender};
use crate::client::setup::Topology;
use crate::client::values::{JobNames, QueueName, QueueSettings};
use crate::client::work::{Handler, Worker};

/// How many jobs a worker runs at once, as in the configuration of `ssbroker init --jobs`.
const DEFAULT_JOBS: usize = 16;

/// A job queue; made by [`Broker::job_queue`].
///
/// The name `mail` stands for the objects of `ssbroker init mail`. Jobs go from the service `//mail/client` to
/// `//mail/service`, whose queues are `dbo.mail_replies` and `dbo.mail_queue`.
#[derive(Clone, Debug)]
pub struct JobQueue {
    broker: Broker,
    name: String,
}

impl Broker {
    /// Names a job queue, and sends no request. The name is case-sensitive, and has 1 to 100 letters, digits,
    /// hyphens and underscores. An invalid name is reported when the queue is used.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(broker: ssbroker::Broker, send_mail: impl ssbroker::Handler) -> ssbroker::Result<()> {
    /// broker.install().await?.into_result()?;
    /// let mail = broker.job_queue("mail");
    /// mail.create().await?;
    /// mail.sender().send("DEFAULT", "ann@example.com").await?;
    /// mail.worker(send_mail).run_until(tokio::signal::ctrl_c()).await?;
    /// # Ok(()) }
    /// ```
    #[must_use]
    pub fn job_queue(&self, name: &str) -> JobQueue {
        JobQueue { broker: self.clone(), name: name.to_owned() }
    }
}

impl JobQueue {
    /// Creates the two queues and two services where they are missing. Every replica may call it at every start, before
    /// or after the script of `ssbroker init`. A worker also needs the tables of [`Broker::install`].
    ///
    /// Existing objects are never altered. They may have further contracts and other settings. A disabled queue causes
    /// only a warning in the log, because its messages wait until it is enabled.
    ///
    /// The login of a sender or a consumer cannot create these objects, and sees only some of them. If it sees one of
    /// the two queues, the call succeeds, and a warning in the log names what it could not check.
    ///
    /// Unlike `ssbroker init`, this does not record that the queue's reader keeps dialogs open. The first worker does
    /// that, so each job that is added before it starts has a dialog of its own. For such a job,
    /// [`end_with_error`](crate::Delivery::end_with_error) commits the handler's statements, and the sender gets the
    /// error. Later jobs share dialogs: their statements are rolled back, and the sender gets no error. In both cases
    /// the job becomes a dead letter.
    ///
    /// # Errors
    /// As [`Broker::ensure_objects`]. [`ObjectDiffers`](crate::ErrorKind::ObjectDiffers) if the broker is disabled, a
    /// service has another queue, or the target service does not accept the contract `DEFAULT`. It is also returned if
    /// a service is missing and its queue already belongs to another one.
    ///
    /// # Cancellation
    /// As [`Broker::ensure_objects`].
    pub async fn create(&self) -> Result<()> {
        let names = self.names()?;
        let queue = QueueName::in_schema(JobNames::SCHEMA, names.queue)?;
        let reply_queue = QueueName::in_schema(JobNames::SCHEMA, names.reply_queue)?;

        let topology = Topology::allowing_changes()
            .queue(queue.clone(), QueueSettings::default())
            .queue(reply_queue.clone(), QueueSettings::default())
            .service(&*names.service, queue, ["DEFAULT"])
            .service(&*names.client, reply_queue, [] as [&str; 0]);
        self.broker.ensure_objects(&topology).await?.into_result()
    }

    /// Returns the sender that adds jobs, alone or [in a transaction](crate::Transaction::send).
    ///
    /// In a database without the pump, the jobs share dialogs without a call of [`Broker::share_dialogs`].
    #[must_use]
    pub fn sender(&self) -> Sender {
        let destination = self.names().and_then(|names| {
            self.broker.sessions().declared_targets().insert(&names.service, Declaration::WithoutPump);
            Destination::new(names.client, names.service)
        });
        self.broker.opened().dialogs(&self.broker).sender_to(destination)
    }

    /// Builds a worker that runs up to 16 jobs at once. [`Worker::jobs`] sets another number.
    pub fn worker<H: Handler>(&self, handler: H) -> Worker<H> {
        let queue = self.names().and_then(|names| QueueName::in_schema(JobNames::SCHEMA, names.queue));
        Worker::new(self.broker.sessions().clone(), queue, handler).jobs(DEFAULT_JOBS)
    }

    fn names(&self) -> Result<JobNames> {
        if !JobNames::is_valid(&self.name) {
            return Err(Error::config(format!(
                "{:?} is not a valid name for a job queue; use 1 to 100 letters, digits, hyphens and underscores, \
                 such as \"mail\" for dbo.mail_queue",
                self.name
            )));
        }
        Ok(JobNames::of(&self.name))
    }
}
