//! The environment of a check: a scratch database, the library, and the program's commands.

use std::ops::Deref;
use std::path::PathBuf;
use std::process::{Output, Stdio};
use std::time::Duration;

use super::connection::Connection;
use super::installing::install;
use super::journal::JOURNAL;
use super::problem::{Outcome, Problem, same};
use crate::cli::server::CONNECTION;
use crate::client::connect::Declaration;
use crate::client::{Batch, Body, Broker, BrokerOptions, MessageKind, Receiver, Sender};

/// The services of a check: `a_#` sends to `b_#`, which is shared as if a worker had read its queue.
pub(super) const SERVICES: &str = "CREATE QUEUE [qa_#]; CREATE SERVICE [a_#] ON QUEUE [qa_#] ([DEFAULT]);
    CREATE QUEUE [qb_#]; CREATE SERVICE [b_#] ON QUEUE [qb_#] ([DEFAULT]);
    IF OBJECT_ID(N'ssbroker_internal.record_reader') IS NOT NULL EXEC ssbroker_internal.record_reader N'[qb_#]';";
/// Begins a dialog `@h` between them.
pub(super) const BEGIN_DIALOG: &str = "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [a_#] TO SERVICE N'b_#' WITH ENCRYPTION = OFF;";
/// Leaves a message of `@h` in the transmission queue.
pub(super) const SEND_NOWHERE: &str = "DECLARE @h uniqueidentifier;
    BEGIN DIALOG @h FROM SERVICE [a_#] TO SERVICE N'nowhere_#' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h (0x01);";
/// Creates the contract `c_#`, which `b_#` does not accept.
pub(super) const REJECTED_CONTRACT: &str = "CREATE CONTRACT [c_#] ([DEFAULT] SENT BY ANY);";
/// Ends the conversations of `b_#`, as a hand-written target does.
pub(super) const END_TARGETS: &str = "DECLARE @h uniqueidentifier;
    WHILE 1 = 1
    BEGIN
        SET @h = (SELECT TOP (1) conversation_handle FROM sys.conversation_endpoints WITH (NOLOCK) WHERE far_service = N'a_#' AND state = 'CO');
        IF @h IS NULL BREAK;
        END CONVERSATION @h;
    END;";
/// Counts the endpoints of both services that are not closed.
pub(super) const OPEN_ENDPOINTS: &str = "SELECT COUNT(*) FROM sys.conversation_endpoints WITH (NOLOCK)
    WHERE far_service IN (N'a_#', N'b_#') AND state <> 'CD';";

/// A check's scratch database. It dereferences to its first session.
pub(super) struct Scratch {
    pub(super) database: String,
    /// It can contain a password.
    pub(super) connection_string: String,
    pub(super) program: PathBuf,
    /// The file in which other processes record their errors.
    pub(super) journal: Outcome<PathBuf>,
    pub(super) broker: Broker,
    pub(super) connection: Connection,
}

impl Deref for Scratch {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.connection
    }
}

impl Scratch {
    pub(super) async fn session(&self) -> Outcome<Connection> {
        self.sibling(&self.broker).await
    }

    /// A client with connections of its own.
    pub(super) async fn connect(
        &self,
        change: impl FnOnce(BrokerOptions) -> BrokerOptions,
    ) -> Outcome<Broker> {
        Ok(Broker::with_options(change(self.broker.options().clone())).await?)
    }

    /// A client whose sessions impersonate a user of this database.
    pub(super) async fn connect_as(&self, user: &str) -> Outcome<Broker> {
        let impersonate = self.statement(&format!("EXECUTE AS USER = N'{user}';"));
        self.connect(|mut options| {
            options.session_setup = Some(impersonate);
            options
        })
        .await
    }

    /// Runs a script to its end. The batches that the server rejects fail the verdict on installing.
    pub(super) async fn script(&self, name: &str, text: &str) -> Outcome {
        Ok(install(&self.broker, name, text).await?)
    }

    /// The product's installers stop at their first error. After such a failure, this runs the whole script to find the
    /// other errors.
    pub(super) async fn complete_if_failed<T>(
        &self,
        installed: &Outcome<T>,
        name: &str,
        text: &str,
    ) -> Outcome {
        match installed {
            Err(Problem::Failed(_)) => self.script(name, text).await,
            _ => Ok(()),
        }
    }

    /// With the pump, the target is shared by its record.
    pub(super) fn sender(&self, broker: &Broker) -> Sender {
        broker.sessions().declared_targets().insert(&self.name("b_#"), Declaration::WithoutPump);
        broker.sender(self.name("a_#"), self.name("b_#"))
    }

    /// Runs a command of the program in this database. Its words are separated by spaces.
    pub(super) async fn try_command(&self, line: &str) -> Outcome<Output> {
        self.output_of(&self.name(line).split(' ').collect::<Vec<_>>()).await
    }

    /// Like `try_command`, but the command must succeed. Returns its standard output.
    pub(super) async fn command(&self, line: &str) -> Outcome<String> {
        self.command_with(&self.name(line).split(' ').collect::<Vec<_>>()).await
    }

    /// Like `command`, for arguments that must stay as they are, such as paths.
    pub(super) async fn command_with(&self, arguments: &[&str]) -> Outcome<String> {
        let output = self.output_of(arguments).await?;
        if !output.status.success() {
            let mut problem = Problem::from_text(String::from_utf8_lossy(&output.stderr).trim());
            if let Problem::Failed(failure) = &mut problem {
                failure.seen = both_streams(&output);
            }
            return Err(problem.with_sql(&format!("ssbroker {}", arguments.join(" "))));
        }
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }

    async fn output_of(&self, arguments: &[&str]) -> Outcome<Output> {
        let mut command = tokio::process::Command::new(&self.program);
        command.args(arguments).env(CONNECTION, &self.connection_string).env(JOURNAL, self.journal.clone()?);
        let output = command.stdin(Stdio::null()).kill_on_drop(true).output().await;
        output.map_err(|error| Problem::Skipped(format!("cannot start {}: {error}", self.program.display())))
    }

    pub(super) async fn inbox(&self, broker: &Broker, queue: &str) -> Outcome<Inbox> {
        let queue = self.name(queue);
        Ok(Inbox {
            receiver: broker.receive(queue.as_str()).target_warning(None).open().await?,
            queue,
            wait_limit: self.wait_limit,
        })
    }

    /// Receives at least `count` texts.
    pub(super) async fn receive(&self, queue: &str, count: usize) -> Outcome<Vec<String>> {
        let bodies = self.inbox(&self.broker, queue).await?.take(count).await?;
        bodies.iter().map(|body| Ok(body.to_text()?)).collect()
    }

    /// Receives these texts, in this order.
    pub(super) async fn expect_messages(&self, queue: &str, texts: &[&str]) -> Outcome {
        same("the messages", &self.receive(queue, texts.len()).await?, &texts)
    }

    pub(super) async fn expect_in_any_order(&self, queue: &str, texts: &[&str]) -> Outcome {
        let mut received = self.receive(queue, texts.len()).await?;
        received.sort();
        let mut expected = texts.to_vec();
        expected.sort_unstable();
        same("the sorted messages", &received, &expected)
    }

    /// Sends texts on one dialog to the empty queue `qb_#`, and waits until they are there.
    pub(super) async fn enqueue(&self, texts: &[&str]) -> Outcome {
        let sender = self.sender(&self.broker).key("one");
        for text in texts {
            sender.send("DEFAULT", Body::utf8(*text)).await?;
        }
        self.wait_for("SELECT COUNT(*) FROM [qb_#] WITH (NOLOCK) WHERE status = 1;", &texts.len().to_string())
            .await
    }
}

/// All that a command has printed, or else its exit status.
pub(super) fn both_streams(output: &Output) -> String {
    let streams =
        [&output.stdout, &output.stderr].map(|bytes| String::from_utf8_lossy(bytes).trim().to_owned());
    match streams.join("\n").trim() {
        "" => output.status.to_string(),
        text => text.to_owned(),
    }
}

pub(super) async fn next_batch(scratch: &Scratch, receiver: &mut Receiver) -> Outcome<Batch> {
    let missing =
        || Problem::timed_out("a message", format!("none within {} seconds", scratch.wait_limit.as_secs()));
    receiver.next_within(scratch.wait_limit).await?.ok_or_else(missing)
}

/// Reads the messages of a queue with the library's receiver.
pub(super) struct Inbox {
    receiver: Receiver,
    queue: String,
    wait_limit: Duration,
}

impl Inbox {
    /// Receives at least `count` bodies, in the order of their arrival.
    pub(super) async fn take(&mut self, count: usize) -> Outcome<Vec<Body>> {
        let mut bodies = Vec::new();
        while bodies.len() < count {
            let Some(mut batch) = self.receiver.next_within(self.wait_limit).await? else {
                let seen = format!("{} arrived within {} seconds", bodies.len(), self.wait_limit.as_secs());
                return Err(Problem::timed_out(format!("{count} or more messages in {}", self.queue), seen));
            };
            let messages = batch.take_messages().into_iter();
            bodies.extend(messages.filter(|it| it.kind == MessageKind::User).map(|it| it.body));
            batch.commit().await?;
        }
        Ok(bodies)
    }
}
