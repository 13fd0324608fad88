//! A session without a wire, and its values as text.

use ssbroker_emulator::instance::Instance;
use ssbroker_emulator::output::{Collected, Event};
use ssbroker_emulator::request::RequestHandler;
use ssbroker_emulator::session::Session;
use ssbroker_emulator::value::Value;
use ssbroker_emulator::{Clock, CoreOptions, LoginId};
use tokio_util::sync::CancellationToken;

use crate::counting_ids::CountingIds;

/// A session of `sa` on an instance of its own.
pub(crate) struct Client(Session);

impl Client {
    pub(crate) fn start() -> Client {
        let instance = Instance::new(CoreOptions::default(), Clock::real(), Box::new(CountingIds(0)));
        Client(Session::internal(&instance, LoginId(1), None, "programs").expect("sa may enter master"))
    }

    pub(crate) async fn run(&mut self, batch: &str) -> Vec<Event> {
        let mut sink = Collected::default();
        self.0.batch(batch.to_owned(), &mut sink, &CancellationToken::new()).await;
        sink.events
    }
}

/// A value as the programs' files write it.
pub(crate) fn shown(value: &Value) -> String {
    match value {
        Value::Null => "NULL".to_owned(),
        Value::Bit(bit) => u8::from(*bit).to_string(),
        Value::TinyInt(number) => number.to_string(),
        Value::SmallInt(number) => number.to_string(),
        Value::Int(number) => number.to_string(),
        Value::BigInt(number) => number.to_string(),
        Value::Decimal(number) => number.to_string(),
        Value::Text(text) | Value::Xml(text) => text.to_string(),
        Value::Binary(bytes) => {
            bytes.iter().fold("0x".to_owned(), |text, byte| text + &format!("{byte:02X}"))
        }
        other => format!("{other:?}"),
    }
}
