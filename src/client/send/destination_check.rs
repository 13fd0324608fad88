//! Why messages cannot reach a destination, as far as the catalog shows it.
//!
//! SEND succeeds whatever its target, and a missing service may be created later. So pools and requesters only warn.
//! They name no cause unless the login can be sure of it.

use std::time::Duration;

use crate::client::error::{Error, ErrorKind, Result};
use crate::client::inspect::target::Target;
use crate::client::statements::DialogSpec;
use crate::client::values::{ContractName, ResultSet, Row};

/// Sending works without the check, so it gets less time than other requests.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// The result of a check. The default has found nothing.
#[derive(Clone, Debug, Default)]
pub(crate) struct DestinationCheck {
    /// Says that the target does not accept the contract.
    pub(crate) refusal: Option<String>,
    /// Says that the target does not exist.
    absence: Option<String>,
    /// Names a setting that holds up the messages.
    obstacle: Option<String>,
    /// The activation procedure of the sender's queue.
    procedure: Option<String>,
}

impl DestinationCheck {
    /// Reads the results of `statements/precheck/sql/check_destination.sql`.
    pub(crate) fn read(spec: &DialogSpec, results: &[ResultSet]) -> Result<Self> {
        let [database, service, described @ .., last] = results else { return Err(incomplete()) };
        let last = last.rows().first().ok_or_else(incomplete)?;
        let procedure = last.get("sender_procedure")?;
        let describe =
            |obstacle| format!("messages to \"{}\" are not delivered, because {obstacle}", spec.to);
        if spec.broker_instance.as_deref().is_some_and(|it| !it.eq_ignore_ascii_case("CURRENT DATABASE")) {
            // The target may be elsewhere, but a disabled broker holds up those messages too.
            let obstacle = Target::from_rows(database.rows())?.obstacle.map(describe);
            return Ok(Self { obstacle, procedure, ..Self::default() });
        }

        let target = Target::from_rows(&[database.rows(), service.rows()].concat())?;
        let described = described.first().and_then(|it| it.rows().first());
        let is_missing = is_unknown_here(&target, described)? && !last.get::<bool>("may_be_elsewhere")?;

        let to = &spec.to;
        let contract = spec.contract.as_ref().map_or("DEFAULT", ContractName::as_str);
        let advice = if target.contracts.as_ref().is_some_and(Vec::is_empty) {
            "it has no contract, so it can only send"
        } else {
            "name its contract with `Sender::contract`"
        };
        let refusal = target
            .refuses(contract)
            .then(|| format!("service {to} does not accept the contract {contract}; {advice}"));
        let absence =
            is_missing.then(|| format!("{}; check its name and its case", target.not_found(to.as_str())));
        Ok(Self { refusal, absence, obstacle: target.obstacle.map(describe), procedure })
    }

    /// Why a message would not arrive now.
    pub(crate) fn cause(&self) -> Option<&String> {
        self.refusal.as_ref().or(self.absence.as_ref()).or(self.obstacle.as_ref())
    }

    pub(crate) fn log(&self, spec: &DialogSpec) {
        if let Some(cause) = self.cause() {
            tracing::warn!(from = %spec.from, "messages cannot be delivered: {cause}");
        }
        if let Some(procedure) = &self.procedure {
            tracing::info!(
                from = %spec.from, to = %spec.to, procedure,
                "an activation procedure reads the sender's queue; if it ends a failed dialog, it deletes the \
                 undelivered messages unnoticed, so prefer a sending service whose queue it does not read"
            );
        }
    }
}

/// Whether this database certainly has neither the service nor a route to it. `described` is the row of the procedure
/// `describe_schedule`.
fn is_unknown_here(target: &Target, described: Option<&Row>) -> Result<bool> {
    let Some(row) = described else { return Ok(!target.is_known && !target.may_be_here) };
    let hides_no_route = row.get::<i32>("default_routes")? == 0;
    Ok(hides_no_route && !target.is_known && !row.get::<bool>("is_target_known")?)
}

pub(super) fn incomplete() -> Error {
    Error::new(ErrorKind::Protocol, "the server did not return all results about a destination")
}

/// Runs a check within [`CHECK_TIMEOUT`]. A failure is only logged.
pub(crate) async fn attempt(
    check: impl Future<Output = Result<DestinationCheck>>,
) -> Option<DestinationCheck> {
    match tokio::time::timeout(CHECK_TIMEOUT, check).await {
        Ok(Ok(check)) => return Some(check),
        Ok(Err(error)) => tracing::debug!(%error, "a destination could not be checked"),
        Err(_elapsed) => tracing::debug!("checking a destination took too long"),
    }
    None
}
