//! The W3C trace context of a message, as its envelope carries it. No clock and no tracing library.

use std::fmt;
use std::str::FromStr;

use crate::client::error::{Error, Result};
use crate::client::runtime::random_uuid;

/// The position of a message in a distributed trace: the W3C trace context.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceContext {
    trace_id: u128,
    span_id: u64,
    is_sampled: bool,
    state: Option<String>,
}

impl TraceContext {
    /// Begins a new trace.
    #[must_use]
    pub fn begin(is_sampled: bool) -> Self {
        Self { trace_id: random_uuid().as_u128(), span_id: random_span(), is_sampled, state: None }
    }

    /// Parses a received trace context and its vendor data.
    ///
    /// # Errors
    /// [`ErrorKind::Config`](crate::client::ErrorKind::Config) when `traceparent` does not have the form of
    /// the recommendation.
    pub fn parse(traceparent: &str, tracestate: Option<&str>) -> Result<Self> {
        let trace: Self = traceparent.parse()?;
        Ok(Self { state: tracestate.map(str::to_owned), ..trace })
    }

    /// Returns the context of a new child span in the same trace.
    #[must_use]
    pub fn child(&self) -> Self {
        Self { span_id: random_span(), ..self.clone() }
    }

    /// The trace, the same for all its spans.
    #[must_use]
    pub fn trace_id(&self) -> u128 {
        self.trace_id
    }

    /// The span.
    #[must_use]
    pub fn span_id(&self) -> u64 {
        self.span_id
    }

    /// Whether the sender records the trace.
    #[must_use]
    pub fn is_sampled(&self) -> bool {
        self.is_sampled
    }

    /// Vendor data, the value of `tracestate`.
    #[must_use]
    pub fn state(&self) -> Option<&str> {
        self.state.as_deref()
    }

    /// The value of `traceparent`.
    #[must_use]
    pub fn traceparent(&self) -> String {
        self.to_string()
    }
}

impl fmt::Display for TraceContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "00-{:032x}-{:016x}-{:02x}", self.trace_id, self.span_id, u8::from(self.is_sampled))
    }
}

impl FromStr for TraceContext {
    type Err = Error;

    /// Parses `traceparent`. For a version above 00 it reads only the fields of version 00, as the W3C recommendation
    /// asks.
    fn from_str(text: &str) -> Result<Self> {
        let faulty = || Error::config(format!("'{text}' is not a traceparent"));
        let mut parts = text.split('-');
        let mut number = |digits| lower_hex(parts.next()?, digits);
        let numbers = (|| Some((number(2)?, number(32)?, number(16)?, number(2)?)))();
        let (version, trace_id, span_id, flags) = numbers.ok_or_else(faulty)?;
        let is_longer = parts.next().is_some();
        if version == 0xff || (version == 0 && is_longer) || trace_id == 0 || span_id == 0 {
            return Err(faulty());
        }
        Ok(Self { trace_id, span_id: span_id as u64, is_sampled: flags & 1 == 1, state: None })
    }
}

fn lower_hex(text: &str, digits: usize) -> Option<u128> {
    let is_lower_hex = text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
    (text.len() == digits && is_lower_hex).then(|| u128::from_str_radix(text, 16).ok())?
}

/// A span id may not be zero.
fn random_span() -> u64 {
    random_uuid().as_u64_pair().0.max(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PARENT: &str = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";

    #[test]
    fn a_traceparent_is_read_as_the_recommendation_says() {
        let trace: TraceContext = PARENT.parse().unwrap();
        assert_eq!(trace.traceparent(), PARENT);
        assert!(trace.is_sampled());
        assert!(PARENT.replacen("00", "cc", 1).parse::<TraceContext>().is_ok());
        assert!((PARENT.replacen("00", "cc", 1) + "-more").parse::<TraceContext>().is_ok());
        for faulty in [
            "",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7",
            "00-4BF92F3577B34DA6A3CE929D0E0E4736-00f067aa0ba902b7-01",
            "00-00000000000000000000000000000000-00f067aa0ba902b7-01",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-0000000000000000-01",
            "ff-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01",
            "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01-x",
        ] {
            assert!(faulty.parse::<TraceContext>().is_err(), "{faulty}");
        }
    }
}
