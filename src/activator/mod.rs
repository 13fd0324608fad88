//! The external activator: a daemon that is notified of waiting messages and keeps between min and max handler
//! processes running for each queue.
//!
//! # Theory of operation
//!
//! SQL Server posts one QUEUE_ACTIVATION notification when messages wait in a queue without a reader, and no
//! further one until a RECEIVE has run there. So a notification must not be lost. Acting on one twice does
//! little harm: an extra handler finds an empty queue and exits.
//!
//! 1. A listener for each notification service (`notifications`) receives the message and reads it
//!    ([`notification`]).
//! 2. The event goes through one channel (`inbox`) to one loop (`daemon`), which asks the pure `supervisor` what to do.
//! 3. For a launch, the intent is written to the [`journal`], then the handler is started (`process`), and then its
//!    identity is written. A notification that cannot be acted on now is journalled too.
//! 4. Once that is on disk the listener commits. Whenever the daemon dies, the notification is either on its queue or
//!    in the journal, and every process is in the journal or carries its launch id, so the next start finds them.
//! 5. The activator does not rely on notifications alone. Beside each listener, a task polls for messages
//!    that wait without a reader, and reports problems with queues and event notifications.
//! 6. A task for each process reports its exit, which frees a slot and may start a waiting launch.
//!
//! # Modules
//!
//! The modules from the bottom up. Each imports only earlier ones, which `tests/architecture` checks.
//!
//! | module | contents |
//! |---|---|
//! | `text`, `tasks` | utilities that do not depend on the activator |
//! | [`launch`] | the identity of a launch and of a process, and how a process ended |
//! | `platform` | operating system calls, with the same API on each system |
//! | [`config`] | reads both file formats into one configuration |
//! | [`notification`], `connections` | shared types: events and server connections |
//! | `supervisor` | makes every decision about processes, without a clock or IO of its own |
//! | `inbox` | how events reach the loop |
//! | `state` | state that persists across restarts |
//! | `monitoring` | log, [`status`], [`control`] socket, monitoring |
//! | `feed` | passing messages to handlers that do not receive by themselves |
//! | `http_client`, `http` | posting messages to the endpoints of applications of kind `http` |
//! | `process` | handlers on this machine: start, output, end |
//! | `alerts` | reports warnings to a program or a webhook |
//! | `pair` | which of two activators is the active one |
//! | `scaler` | for KEDA, which starts handlers in pods of their own |
//! | `notifications` | listens for notifications and polls the servers |
//! | `daemon` | combines the other modules: event loop, startup, reload and shutdown |
//! | `test_hooks` | lets a simulation run the daemon on virtual time, with tasks in place of processes |
//!
//! Handlers survive the daemon and are adopted after a restart. The daemon reaches servers only through
//! [`client`](crate::client), and depends on neither the command line nor the emulator.

mod alerts;
pub mod config;
mod connections;
mod daemon;
mod feed;
mod http;
mod http_client;
mod inbox;
pub mod launch;
mod monitoring;
pub mod notification;
mod notifications;
mod pair;
pub(crate) mod platform;
mod process;
#[cfg(feature = "scaler")]
pub mod scaler;
mod state;
mod supervisor;
mod tasks;
#[doc(hidden)]
pub mod test_hooks;
pub(crate) mod text;

pub use daemon::milestone::Milestone;
pub use daemon::{Activator, ActivatorError};
pub(crate) use feed::{AnsweredBody, BodyFields, Content, Decoding, Header, HeaderValues, rfc3339};
pub use inbox::{EventSender, NotHandled};
pub use monitoring::control::{ReloadHandle, Reloaded};
#[cfg(feature = "cli")]
pub(crate) use monitoring::log_lines::{DROPPED_LOG_LINES, set_log_failure};
pub use monitoring::{control, status};
#[cfg(feature = "console")]
pub(crate) use monitoring::{
    fix_markup,
    page::{STYLE, moment},
};
pub use notifications::live_check::{LiveFinding, Severity, check_live};
pub use pair::guard;
#[doc(hidden)]
pub use platform::trampoline;
pub(crate) use platform::{output_pipe, own_program, unbuffered_output};
pub use process::accounts::AccountError;
#[cfg(feature = "cli")]
pub(crate) use process::output::{keep_output, kept_output, last_lines_of};
pub(crate) use process::programs;
pub use state::history::Run;
#[doc(hidden)]
pub use state::journal;
#[cfg(all(feature = "cli", feature = "emulator"))]
pub(crate) use state::state_file::replace as replace_private_file;
pub use supervisor::{OperatorRecord, ProcessRecord, Record};
