//! Keeps an outage from causing a flood of logins. All brokers of a process that log in alike share a gate, at which one
//! connection probes while the others wait for its result. `login_pace.rs` decides the times.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use tokio::sync::broadcast;

use super::login_pace::{Failure, LoginPace, LoginPermit, STABLE_AFTER};
use super::options::{BrokerOptions, Login, TokenSource};
use super::session::{RequestCounter, Session};
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::runtime::{Instant, random_fraction};
use crate::client::statements;

/// Pools get this head start for each turn. A caller may only want to read, which a read-only database allows, and must
/// not wait behind all the receivers that look for the primary.
const POOL_HEAD_START: Duration = Duration::from_millis(5);

/// What a connection is opened for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Pooled,
    Dedicated,
    /// A dedicated connection that has to know its broker instance.
    Receiving,
}

#[derive(Debug)]
pub(crate) struct LoginGate {
    options: BrokerOptions,
    pace: Mutex<LoginPace>,
    /// Wakes the waiting connections when the pace changes, with the error if a login has failed.
    changes: broadcast::Sender<Option<Error>>,
    /// Whether a login has succeeded, which shows that the options are right.
    has_logged_in: AtomicBool,
}

/// The login of one connection, through which it reports its loss.
#[derive(Clone, Debug)]
pub(super) struct Admitted {
    gate: Arc<LoginGate>,
    turn: LoginPermit,
    at: Instant,
}

impl LoginGate {
    /// The gate for these options. It remembers failures for as long as anybody holds it.
    pub(crate) fn of(options: &BrokerOptions) -> Arc<Self> {
        static IN_USE: Mutex<Vec<Weak<LoginGate>>> = Mutex::new(Vec::new());
        let mut gates = IN_USE.lock().unwrap_or_else(PoisonError::into_inner);
        gates.retain(|gate| gate.strong_count() > 0);
        if let Some(gate) =
            gates.iter().filter_map(Weak::upgrade).find(|it| log_in_alike(&it.options, options))
        {
            return gate;
        }

        let changes = broadcast::Sender::new(1);
        let gate = Arc::new(Self {
            options: options.clone(),
            pace: Mutex::default(),
            changes,
            has_logged_in: AtomicBool::new(false),
        });
        gates.push(Arc::downgrade(&gate));
        gate
    }

    /// One attempt to connect. If another connection fails while this one waits, that counts as the attempt.
    pub(super) async fn connect(
        self: &Arc<Self>,
        options: &BrokerOptions,
        requests: RequestCounter,
        purpose: Purpose,
    ) -> Result<(Session, Admitted)> {
        let Ok(turn) = tokio::time::timeout(options.connect_timeout, self.wait_for_turn(purpose)).await
        else {
            let server = options.describe_server();
            let text = format!("new connections to {server} keep failing, or its database is read-only");
            return Err(Error::new(ErrorKind::Connect, text));
        };
        let turn = turn?;

        let (session, is_read_only) = Box::pin(log_in(options, requests, purpose, turn))
            .await
            .map_err(|error| self.explain(error))
            .inspect_err(|error| self.note_failure(turn, Failure::Login, Some(error.clone())))?;
        self.has_logged_in.store(true, Ordering::Relaxed);

        let at = Instant::now();
        self.pace().logged_in(turn, is_read_only, at);
        // Sending fails only if no connection is waiting.
        let _ = self.changes.send(None);
        Ok((session, Admitted { gate: Arc::clone(self), turn, at }))
    }

    /// Whether the latest login was a probe that found the database read-only.
    pub(super) fn has_found_read_only(&self) -> bool {
        self.pace().is_read_only
    }

    async fn wait_for_turn(&self, purpose: Purpose) -> Result<LoginPermit> {
        let mut changes = self.changes.subscribe();
        loop {
            let next = match self.pace().take_turn(Instant::now()) {
                Ok(turn) => return Ok(turn),
                Err(next) if purpose == Purpose::Pooled => next,
                Err(next) => next + POOL_HEAD_START,
            };
            if let Ok(Ok(Some(error))) = tokio::time::timeout_at(next, changes.recv()).await {
                return Err(error);
            }
        }
    }

    fn explain(&self, error: Error) -> Error {
        if self.has_logged_in.load(Ordering::Relaxed) { error.after_successful_login() } else { error }
    }

    fn note_failure(&self, turn: LoginPermit, failure: Failure, error: Option<Error>) {
        if self.pace().failed(turn, failure, random_fraction(), Instant::now()) {
            let _ = self.changes.send(error);
        }
    }

    fn pace(&self) -> MutexGuard<'_, LoginPace> {
        self.pace.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Admitted {
    /// Records the error that has ended the connection. A timeout is the client's own decision.
    pub(super) fn note_loss(&self, error: &Error) {
        if self.at.elapsed() < STABLE_AFTER && error.kind() != ErrorKind::Timeout {
            let failure = if error.is_failover() { Failure::NotPrimary } else { Failure::Lost };
            self.gate.note_failure(self.turn, failure, None);
        }
    }
}

/// Returns the session, and whether its database is known to be read-only.
async fn log_in(
    options: &BrokerOptions,
    requests: RequestCounter,
    purpose: Purpose,
    turn: LoginPermit,
) -> Result<(Session, bool)> {
    let mut session = Session::connect(options, requests, purpose).await?;
    if !turn.checks_database {
        return Ok((session, false));
    }
    let found = session.batch(statements::IF_READ_ONLY).await.map_err(Error::connecting_may_succeed_later)?;
    Ok((session, found.first_row().is_some()))
}

/// Whether the options agree in all that can decide a login, so that the error of one is true for the other.
fn log_in_alike(one: &BrokerOptions, other: &BrokerOptions) -> bool {
    fn settings(it: &BrokerOptions) -> impl PartialEq {
        (
            (
                &it.host,
                it.port,
                &it.instance,
                it.browser_port,
                it.multi_subnet_failover,
                it.address_preference,
            ),
            (
                it.encryption,
                it.trust_server_certificate,
                &it.certificate_authority,
                &it.host_name_in_certificate,
            ),
            (&it.database, it.read_only, &it.application_name, &it.workstation, &it.server_spn),
            (&it.protocol, it.connect_timeout, it.packet_size, &it.session_setup),
        )
    }
    settings(one) == settings(other) && is_same_identity(&one.login, &other.login)
}

fn is_same_identity(one: &Login, other: &Login) -> bool {
    match (one, other) {
        (Login::Sql { user, password }, Login::Sql { user: other_user, password: other_password }) => {
            user == other_user && password == other_password
        }
        #[cfg(feature = "ntlm")]
        (
            Login::Windows { user, password },
            Login::Windows { user: other_user, password: other_password },
        ) => user == other_user && password == other_password,
        (Login::Integrated, Login::Integrated) => true,
        (Login::Token(Some(one)), Login::Token(Some(other))) => match (one, other) {
            (TokenSource::Provider(one), TokenSource::Provider(other)) => Arc::ptr_eq(one, other),
            (TokenSource::Fixed(one), TokenSource::Fixed(other)) => one == other,
            (TokenSource::File(one), TokenSource::File(other)) => one == other,
            #[cfg(feature = "entra")]
            (TokenSource::Entra(one), TokenSource::Entra(other)) => Arc::ptr_eq(one, other),
            _ => false,
        },
        _ => false,
    }
}
