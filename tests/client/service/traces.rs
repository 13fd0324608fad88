//! One trace across sender, worker and reply, recorded by the OpenTelemetry SDK.

use std::time::Duration;

use futures_util::future::try_join_all;
use opentelemetry::Context;
use opentelemetry::trace::{
    FutureExt as _, SpanKind, Status, TraceContextExt as _, Tracer as _, TracerProvider,
};
use opentelemetry_sdk::trace::{InMemorySpanExporter, SdkTracerProvider, SpanData};
use ssbroker::client::Envelope;
use ssbroker::{Delivery, HandlerError, HandlerResult, Sender, with_state};
use ssbroker_emulator::{Fault, Trigger};
use tracing::subscriber::DefaultGuard;
use tracing::{Dispatch, Instrument, Level, info_span};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::layer::SubscriberExt;

use super::{orders, place, shipments, shop, work};

struct Recorder {
    exporter: InMemorySpanExporter,
    /// With a single subscriber, a thread of another test could disable a span for all.
    _second: Dispatch,
    _default: DefaultGuard,
}

impl Recorder {
    fn install() -> Self {
        let exporter = InMemorySpanExporter::default();
        let provider = SdkTracerProvider::builder().with_simple_exporter(exporter.clone()).build();
        let subscriber = tracing_subscriber::registry()
            .with(
                Targets::new()
                    .with_target(module_path!(), Level::INFO)
                    .with_target("ssbroker", Level::INFO)
                    .with_target("ssbroker_emulator", Level::ERROR),
            )
            .with(tracing_opentelemetry::layer().with_tracer(provider.tracer("test")));
        let _second = Dispatch::new(tracing_subscriber::registry());
        Self { exporter, _second, _default: tracing::subscriber::set_default(subscriber) }
    }

    #[track_caller]
    fn span(&self, name: &str) -> SpanData {
        let spans = self.exporter.get_finished_spans().unwrap();
        let names: Vec<_> = spans.iter().map(|span| span.name.to_string()).collect();
        spans.into_iter().find(|span| span.name == name).unwrap_or_else(|| panic!("no {name} in {names:?}"))
    }

    /// Asserts that each span is the parent of the next, and that each consumer also links to its parent.
    #[track_caller]
    fn assert_chain(&self, names: &[&str]) {
        for pair in names.windows(2) {
            let (parent, child) = (self.span(pair[0]).span_context, self.span(pair[1]));
            let found = (child.span_context.trace_id(), child.parent_span_id);
            assert_eq!(found, (parent.trace_id(), parent.span_id()), "{pair:?}");
            let is_linked = child.links.iter().any(|link| link.span_context.span_id() == parent.span_id());
            assert_eq!(is_linked, child.span_kind == SpanKind::Consumer, "{pair:?}");
        }
    }
}

fn attribute(span: &SpanData, key: &str) -> Option<String> {
    span.attributes.iter().find(|it| it.key.as_str() == key).map(|it| it.value.to_string())
}

async fn confirm(delivery: Delivery, shipments: Sender) -> HandlerResult {
    let item = delivery.message().body.to_text()?;
    delivery.send_to(&shipments, "order", &item).await?;
    delivery.reply("reply", item).await
}

async fn expect_teapot(delivery: Delivery) -> HandlerResult {
    match delivery.message().body.to_text()?.as_str() {
        "teapot" => Ok(()),
        _ => Err(HandlerError::refuse("not a teapot")),
    }
}

#[tokio::test(start_paused = true)]
async fn one_trace_leads_from_a_transaction_through_two_workers_and_a_reply() {
    let (shop, recorder) = (shop().await, Recorder::install());
    place(&shop, &orders(&shop).propagate_trace().key(1), "teapot")
        .instrument(info_span!("checkout"))
        .await
        .unwrap();
    let shipments = shop.sender("web", "shipping").contract("plain").propagate_trace();
    work(shop.worker("Incoming", with_state(shipments, confirm)), 1).await;
    work(shop.worker("Shipping", expect_teapot), 1).await;
    work(shop.worker("Web", expect_teapot), 1).await;

    recorder.assert_chain(&[
        "checkout",
        "create orders",
        "process orders",
        "create shipping",
        "process shipping",
    ]);
    recorder.assert_chain(&["process orders", "create", "process web"]);
    assert_eq!(recorder.span("create orders").span_kind, SpanKind::Producer);
    let handling = recorder.span("process web");
    assert_eq!(handling.status, Status::Unset);
    for (key, value) in [
        ("messaging.system", "mssql_service_broker"),
        ("messaging.operation.type", "process"),
        ("messaging.destination.name", "web"),
        ("queue", "[dbo].[Web]"),
        ("message_type", "reply"),
    ] {
        assert_eq!(attribute(&handling, key).as_deref(), Some(value));
    }
    assert!(attribute(&handling, "messaging.message.id").is_some());
    assert_eq!(
        attribute(&handling, "messaging.message.conversation_id"),
        attribute(&handling, "conversation")
    );
}

#[tokio::test(start_paused = true)]
async fn a_request_and_its_reply_share_the_trace() {
    let (shop, recorder) = (shop().await, Recorder::install());
    let request = shop.request("web", "orders", "order", "teapot").contract("plain").propagate_trace();
    let worker = work(shop.worker("Incoming", with_state(shipments(&shop), confirm)), 1);
    let (reply, ()) = tokio::join!(request.into_future().instrument(info_span!("checkout")), worker);
    let reply = reply.unwrap();
    assert_eq!(reply.body.to_text().unwrap(), "teapot");
    recorder.assert_chain(&["checkout", "send orders", "process orders", "create"]);
    let carried = reply.envelope().unwrap().unwrap().trace_context().unwrap();
    assert_eq!(recorder.span("create").span_context.span_id(), carried.span_id().into());
}

#[tokio::test(start_paused = true)]
async fn bodies_stay_as_they_are_without_the_option_and_under_a_validation() {
    let (shop, recorder) = (shop().await, Recorder::install());
    let checked = shop.sender("web", "orders").contract("checked").propagate_trace().key(1);
    orders(&shop).send("order", "raw").await.unwrap();
    checked.send("xml", "<a/>").await.unwrap();
    checked.send("end", "").await.unwrap();
    let own = Envelope::new("inside").header("tenant", "7").unwrap();
    checked.send("order", own.clone()).await.unwrap();

    let messages = shop.peek(ssbroker::QueueName::new("Incoming").unwrap(), None, 9).await.unwrap();
    let bodies: Vec<_> = messages[..3].iter().map(|message| message.body.as_bytes()).collect();
    assert_eq!(bodies, [&b"raw"[..], b"<a/>", b""]);
    let traced = messages[3].envelope().unwrap().unwrap();
    assert_eq!(
        (traced.body(), traced.message_id(), traced.get_text("tenant")),
        (own.body(), own.message_id(), Some("7"))
    );
    assert!(traced.trace_context().is_some() && traced.get("trace-replies").is_none());

    work(shop.worker("Incoming", expect_teapot), 1).await;
    let failed = recorder.span("process orders");
    assert!(matches!(failed.status, Status::Error { .. }) && attribute(&failed, "error.type").is_some());
}

#[tokio::test(start_paused = true)]
async fn the_first_concurrent_sends_keep_the_order_of_their_key() {
    let (shop, _recorder) = (shop().await, Recorder::install());
    let sender = orders(&shop).propagate_trace().key(1);
    let slow = Fault::DelayAnswer(Duration::from_secs(1));
    shop.emulator().faults().plan(Trigger::request().containing("validation"), slow);

    let numbers: Vec<String> = (0..20).map(|number| number.to_string()).collect();
    let sends = numbers.iter().map(|number| sender.send("order", number.clone()));
    try_join_all(sends).instrument(info_span!("checkout")).await.unwrap();

    let messages = shop.peek(ssbroker::QueueName::new("Incoming").unwrap(), None, 99).await.unwrap();
    let received: Vec<String> = messages.iter().map(|message| message.body.to_text().unwrap()).collect();
    assert_eq!(received, numbers);
    assert!(messages.iter().all(|message| message.envelope().unwrap().is_some()));
}

#[tokio::test(start_paused = true)]
async fn the_first_concurrent_sends_keep_a_context_that_has_no_tracing_span() {
    let shop = shop().await;
    let sender = orders(&shop).propagate_trace();
    let provider = SdkTracerProvider::builder().build();
    let context = Context::new().with_span(provider.tracer("test").start("checkout"));
    try_join_all((0..5).map(|_| sender.send("order", "teapot"))).with_context(context).await.unwrap();

    let messages = shop.peek(ssbroker::QueueName::new("Incoming").unwrap(), None, 9).await.unwrap();
    assert_eq!(messages.iter().filter_map(|it| it.envelope().unwrap()?.trace_context()).count(), 5);
}
