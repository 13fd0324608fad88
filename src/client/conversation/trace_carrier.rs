//! Puts the trace context of a span on outgoing messages, in an envelope.
//!
//! The target would reject an envelope as the body of a message type that has a validation. Such messages go
//! without a trace, and so do the replies under their contract.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

use tokio::sync::OwnedMutexGuard;
use tracing::Span;

use crate::client::connect::SessionPool;
use crate::client::error::{Error, Result};
use crate::client::runtime::HashMap;
use crate::client::statements::precheck;
use crate::client::telemetry;
use crate::client::values::{ContractName, OutgoingMessage};

/// A fair lock for the calls that wait while one reads the validations. It holds the error if that has failed.
type Line = tokio::sync::Mutex<Option<Error>>;

/// Remembers which message types of each contract have a validation.
#[derive(Debug, Default)]
pub(crate) struct TraceCarrier(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    validated_types: HashMap<Option<ContractName>, Arc<[String]>>,
    /// Exists only while a call is in it.
    line: Weak<Line>,
}

impl TraceCarrier {
    /// Like [`add_trace`](Self::add_trace), for calls that must not overtake each other while the validations are read.
    /// Later calls wait until the returned guard is dropped.
    pub(crate) async fn add_trace_in_order(
        &self,
        sessions: &SessionPool,
        contract: Option<&ContractName>,
        span: &Span,
        messages: &mut [OutgoingMessage],
    ) -> Result<Option<OwnedMutexGuard<Option<Error>>>> {
        let Some(line) = self.line_for(contract, span) else {
            return self.add_trace(sessions, contract, span, messages).await.map(|()| None);
        };

        // The waiting calls share a failure. During an outage they would otherwise time out one after another.
        let mut failure = line.lock_owned().await;
        if failure.is_none()
            && let Err(error) = self.add_trace(sessions, contract, span, messages).await
        {
            self.state().line = Weak::new();
            *failure = Some(error);
        }
        match &*failure {
            Some(error) => Err(error.clone()),
            None => Ok(Some(failure)),
        }
    }

    /// Returns `None` if no call waits, and this one has nothing to read.
    fn line_for(&self, contract: Option<&ContractName>, span: &Span) -> Option<Arc<Line>> {
        let mut state = self.state();
        if let Some(line) = state.line.upgrade() {
            return Some(line);
        }
        if state.validated_types.contains_key(&contract.cloned()) || telemetry::context_of(span).is_none() {
            return None;
        }
        let line = Arc::default();
        state.line = Arc::downgrade(&line);
        Some(line)
    }

    /// Does nothing if `span` is not part of a trace.
    pub(crate) async fn add_trace(
        &self,
        sessions: &SessionPool,
        contract: Option<&ContractName>,
        span: &Span,
        messages: &mut [OutgoingMessage],
    ) -> Result<()> {
        let Some(trace) = telemetry::context_of(span) else { return Ok(()) };
        let validated = self.validated_types(sessions, contract).await?;
        for message in messages {
            if !validated.iter().any(|name| name == message.message_type.as_str()) {
                message.body.add_trace(&trace, validated.is_empty());
            }
        }
        Ok(())
    }

    async fn validated_types(
        &self,
        sessions: &SessionPool,
        contract: Option<&ContractName>,
    ) -> Result<Arc<[String]>> {
        let key = contract.cloned();
        let known = self.state().validated_types.get(&key).cloned();
        if let Some(names) = known {
            return Ok(names);
        }
        let rows = sessions.get().await?.execute(&precheck::validated_types(contract)).await?.into_rows();
        let names = rows.iter().map(|row| row.get("name")).collect::<Result<Arc<[String]>>>()?;
        self.state().validated_types.insert(key, Arc::clone(&names));
        Ok(names)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
