//! Runs a batch and reports its rows and its messages (PRINT, RAISERROR up to severity 10) in the server's order.
//!
//! The driver has no API for messages. It only logs them, as `tracing` events that look like its other debug
//! events. So a listener first has the server print a known text and remembers which call site logs it.

use std::fmt;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use futures_util::TryStreamExt;
use tiberius::QueryItem;
use tracing::callsite::Identifier;
use tracing::field::Field;
use tracing::instrument::WithSubscriber;
use tracing::subscriber::NoSubscriber;
use tracing::{Dispatch, Event, Level, Metadata, Subscriber};
use tracing_subscriber::layer::{Context, Layer, SubscriberExt};

use super::driver_requests::{acknowledged, from_wire};
use super::{Driver, Session, bounded};
use crate::client::error::Result;
use crate::client::values::SqlValue;

/// The text that the server prints to identify the call site.
const PROBE: &str = "ssbroker";
/// The server sends this after every USE. It is not output of the script.
const DATABASE_CHANGED: &str = "Changed database context to '";

/// One piece of a batch's output.
#[derive(Debug)]
pub(crate) enum BatchOutput {
    /// A result set begins.
    Columns(Vec<String>),
    Row(Vec<SqlValue>),
    Message(String),
}

/// Passes the output of batches to a function as it arrives.
pub(crate) struct OutputListener {
    output: Arc<Output>,
    dispatch: Dispatch,
    /// While only one dispatcher exists, `tracing` disables a call site for all threads if a thread without a
    /// subscriber reaches it first. A second dispatcher prevents that.
    _second: Dispatch,
}

impl OutputListener {
    /// Makes a listener, at the cost of one request on `session`.
    pub(crate) async fn attach(session: &mut Session, show: fn(BatchOutput)) -> Result<Self> {
        let output = Arc::new(Output {
            show,
            call_site: OnceLock::new(),
            columns: Mutex::new(None),
            databases: Mutex::default(),
        });
        let second = Dispatch::new(NoSubscriber::default());
        let dispatch = Dispatch::new(tracing_subscriber::registry().with(Messages(Arc::clone(&output))));
        let listener = Self { output, dispatch, _second: second };
        listener.batch(session, &format!("PRINT N'{PROBE}';")).await?;
        Ok(listener)
    }

    /// Whether the driver logs messages. If not, only rows are shown.
    pub(crate) fn hears_messages(&self) -> bool {
        self.output.call_site.get().is_some()
    }

    /// The databases that USE has entered since the last call. A server that reports USE in another language than
    /// English gives none, and its message is shown instead.
    pub(crate) fn take_databases(&self) -> Vec<String> {
        std::mem::take(&mut self.output.databases.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Runs a batch. Output that precedes an error is shown, too.
    pub(crate) async fn batch(&self, session: &mut Session, text: &str) -> Result<()> {
        let timeout = session.start_with_driver().await?;
        let request = stream(&mut session.driver, text, &self.output).with_subscriber(self.dispatch.clone());
        let outcome = bounded(timeout, acknowledged(request)).await;
        self.output.replace_columns(None);
        session.finish(outcome, text)?.into_results().map(drop)
    }
}

/// What the listener shares with the subscriber that receives the driver's events.
struct Output {
    show: fn(BatchOutput),
    call_site: OnceLock<Identifier>,
    /// Column names wait for the next output, so that a SELECT that fails at once shows nothing.
    columns: Mutex<Option<Vec<String>>>,
    databases: Mutex<Vec<String>>,
}

impl Output {
    fn replace_columns(&self, next: Option<Vec<String>>) -> Option<Vec<String>> {
        std::mem::replace(&mut self.columns.lock().unwrap_or_else(PoisonError::into_inner), next)
    }

    /// Shows the pending column names, and stores `next` as the new pending ones.
    fn show_columns(&self, next: Option<Vec<String>>) {
        if let Some(names) = self.replace_columns(next) {
            (self.show)(BatchOutput::Columns(names));
        }
    }

    fn message(&self, text: String) {
        match text.strip_prefix(DATABASE_CHANGED).and_then(|rest| rest.strip_suffix("'.")) {
            Some(name) => self.databases.lock().unwrap_or_else(PoisonError::into_inner).push(name.to_owned()),
            None => self.show(BatchOutput::Message(text)),
        }
    }

    fn show(&self, piece: BatchOutput) {
        self.show_columns(None);
        (self.show)(piece);
    }
}

/// The driver decodes a token only when the next item is requested, so messages and rows keep their order.
async fn stream(driver: &mut Driver, text: &str, output: &Output) -> tiberius::Result<()> {
    let mut items = driver.simple_query(text).await?;
    while let Some(item) = items.try_next().await? {
        match item {
            QueryItem::Metadata(metadata) => {
                output.show_columns(Some(metadata.columns().iter().map(|it| it.name().to_owned()).collect()));
            }
            QueryItem::Row(row) => output.show(BatchOutput::Row(row.into_iter().map(from_wire).collect())),
        }
    }
    output.show_columns(None);
    Ok(())
}

/// Picks the server's messages from the driver's log events.
struct Messages(Arc<Output>);

impl<S: Subscriber> Layer<S> for Messages {
    fn enabled(&self, metadata: &Metadata<'_>, _: Context<'_, S>) -> bool {
        metadata.is_event() && *metadata.level() == Level::DEBUG && metadata.target().starts_with("tiberius")
    }

    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        let mut text = String::new();
        event.record(&mut |field: &Field, value: &dyn fmt::Debug| {
            if field.name() == "message" {
                text = format!("{value:?}");
            }
        });
        let site = event.metadata().callsite();
        match self.0.call_site.get() {
            None if text == PROBE => drop(self.0.call_site.set(site)),
            Some(known) if *known == site => self.0.message(text),
            _ => {}
        }
    }
}
