//! The KEDA scaler on the emulator, queried by a gRPC client in the same way as KEDA queries it.

mod client;
mod operation;

use super::daemon::program;
use super::shared_queue;
use super::site::Site;
use crate::activator::endpoint::ReservedPort;
use crate::support::DEADLINE;
use client::ExternalScalerClient;
use ssbroker::activator::scaler;
use ssbroker::activator::scaler::protocol::{
    GetMetricSpecResponse, GetMetricsRequest, GetMetricsResponse, IsActiveResponse, ScaledObjectRef,
};
use ssbroker::client::{BrokerOptions, ServiceName};
use std::time::{Duration, Instant};
use tokio::net::TcpListener;
use tonic::codec::Streaming;
use tonic::transport::Channel;
use tonic::{Code, Status};

/// A scaler for the queues of `site`, and a client of it.
async fn scaler(site: &Site) -> ExternalScalerClient<Channel> {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let connection = site.embedded.emulator.connection_string("Sales") + ";application name=scaler";
    let options = BrokerOptions::from_connection_string(&connection).unwrap();
    tokio::spawn(scaler::serve(listener, options, Some(ServiceName::new("//notify").unwrap())));
    ExternalScalerClient::connect(address).await.unwrap()
}

fn object(metadata: &[(&str, &str)]) -> ScaledObjectRef {
    let scaler_metadata =
        metadata.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
    ScaledObjectRef { name: "orders".to_owned(), namespace: "shop".to_owned(), scaler_metadata }
}

/// The next active/inactive value of a stream.
async fn next(stream: &mut Streaming<IsActiveResponse>) -> bool {
    tokio::time::timeout(DEADLINE, stream.message()).await.unwrap().unwrap().unwrap().result
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "has an upper bound on real time"]
async fn a_queue_with_messages_wakes_its_deployment_at_once_over_one_session_however_many_ask() {
    let names: Vec<String> = (0..8).map(|number| format!("Q{number}")).collect();
    let queues: Vec<&str> = names.iter().map(String::as_str).collect();
    let site = Site::new(&queues).await;
    let client = scaler(&site).await;
    // Three ScaledObjects for each queue, which ask at the same time.
    let streams = queues.iter().cycle().take(24).map(|queue| {
        let (queue, mut client) = (format!("dbo.{queue}"), client.clone());
        async move {
            let object = object(&[("queue", &queue), ("scalerAddress", "scaler:9466")]);
            let mut stream = client.stream_is_active(object).await.unwrap().into_inner();
            assert!(!next(&mut stream).await, "{queue} is empty");
            stream
        }
    });
    let mut streams = futures_util::future::join_all(streams).await;
    let count = "SELECT COUNT(*) AS n FROM sys.dm_exec_sessions WHERE program_name = N'scaler';";
    let sessions: i32 = site.run(count).await.first_row().unwrap().get("n").unwrap();
    assert_eq!(sessions, 1);

    let mut took = Vec::new();
    for (queue, stream) in queues.iter().zip(&mut streams) {
        let begun = Instant::now();
        site.send(queue, 1).await;
        assert!(next(stream).await);
        took.push(begun.elapsed());
    }
    took.sort();
    println!("from the send to the word that wakes: median {:.1?}, longest {:.1?}", took[4], took[7]);
    assert!(took[4] < Duration::from_millis(400), "notifications are not what wakes: {took:?}");

    // The queue's other ScaledObjects become active too, and the queue becomes inactive once it is empty.
    assert!(next(&mut streams[8]).await);
    site.run("RECEIVE * FROM dbo.Q0;").await;
    assert!(!next(&mut streams[0]).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_length_of_a_queue_is_the_metric_and_bad_metadata_is_told_what_to_write() {
    let site = Site::new(&["Orders"]).await;
    let mut client = scaler(&site).await;
    site.send("Orders", 7).await;
    let orders = object(&[("queue", "dbo.Orders"), ("database", "Sales"), ("messagesPerReplica", "5")]);
    assert!(client.is_active(orders.clone()).await.unwrap().into_inner().result);
    let spec = client.get_metric_spec(orders.clone()).await.unwrap().into_inner().metric_specs.remove(0);
    assert_eq!((spec.target_size, spec.target_size_float), (5, 5.0));
    let request =
        GetMetricsRequest { scaled_object_ref: Some(orders), metric_name: spec.metric_name.clone() };
    let value = client.get_metrics(request).await.unwrap().into_inner().metric_values.remove(0);
    assert_eq!((value.metric_name, value.metric_value, value.metric_value_float), (spec.metric_name, 7, 7.0));

    let mut refused =
        async |metadata: &[(&str, &str)]| -> Status { client.is_active(object(metadata)).await.unwrap_err() };
    let missing = refused(&[]).await;
    assert!(
        missing.code() == Code::InvalidArgument && missing.message().contains("'queue' is missing"),
        "{missing}"
    );
    let unknown = refused(&[("queue", "dbo.Order")]).await;
    assert!(
        unknown.code() == Code::NotFound && unknown.message().contains("no queue [dbo].[Order]"),
        "{unknown}"
    );
    let elsewhere = refused(&[("queue", "dbo.Orders"), ("database", "Nowhere")]).await;
    assert!(
        elsewhere.code() == Code::NotFound && elsewhere.message().contains("does not exist"),
        "{elsewhere}"
    );

    // Dropping one queue does not keep the scaler from reading the others.
    site.run("DROP SERVICE [//Orders]; DROP QUEUE dbo.Orders; CREATE QUEUE dbo.Orders;").await;
    assert!(!client.is_active(object(&[("queue", "dbo.Orders")])).await.unwrap().into_inner().result);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_metric_has_only_the_jobs_that_their_queue_allows_to_run() {
    let site = Site::new(&["Paused", "Limited"]).await;
    let broker = ssbroker::Broker::connect(&site.embedded.emulator.connection_string("Sales")).await.unwrap();
    broker.ensure_tables(&[ssbroker::client::Table::WorkItems]).await.unwrap().into_result().unwrap();
    site.run(
        "EXEC ssbroker.set_jobs N'Paused', @paused = 1; EXEC ssbroker.set_jobs N'Limited', @max_running = 2;",
    )
    .await;
    let mut client = scaler(&site).await;
    for (queue, expected) in [("Paused", 0), ("Limited", 2)] {
        site.send(queue, 7).await;
        let object = object(&[("queue", &format!("dbo.{queue}"))]);
        assert_eq!(client.is_active(object.clone()).await.unwrap().into_inner().result, expected > 0);
        let request =
            GetMetricsRequest { scaled_object_ref: Some(object), metric_name: "messages".to_owned() };
        assert_eq!(
            client.get_metrics(request).await.unwrap().into_inner().metric_values[0].metric_value,
            expected
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_scaler_leaves_application_messages_on_its_queue_and_takes_the_notifications_behind_them() {
    let site = Site::new(&["Orders"]).await;
    shared_queue::share(&site).await;
    let mut client = scaler(&site).await;
    let mut stream = client.stream_is_active(object(&[("queue", "dbo.Orders")])).await.unwrap().into_inner();
    assert!(!next(&mut stream).await);
    site.send("Orders", 1).await;
    assert!(next(&mut stream).await);
    shared_queue::only_the_application_is_left(&site).await;
    site.run("DROP EVENT NOTIFICATION OrdersActivation ON QUEUE dbo.Orders;").await;
    shared_queue::until(&site, shared_queue::OPEN_NOTIFICATIONS, 0).await;
    shared_queue::only_the_application_is_left(&site).await;
}

/// The `args` list and the trigger's `metadata` entries in `packaging/keda.yaml`.
fn manifest() -> (Vec<String>, Vec<(String, String)>) {
    let text = include_str!("../../../packaging/keda.yaml");
    let plain = |value: &str| value.trim().trim_matches('"').to_owned();
    let arguments = text.split("args: [").nth(1).unwrap().split(']').next().unwrap();
    let trigger = text.split("type: external-push\n      metadata:\n").nth(1).unwrap();
    let metadata = trigger.lines().map_while(|line| line.trim().split_once(": "));
    (
        arguments.split(", ").map(plain).collect(),
        metadata.map(|(key, value)| (key.to_owned(), plain(value))).collect(),
    )
}

/// Uses the manifest and the statements of docs/activator/kubernetes.md as a user would.
#[tokio::test(flavor = "multi_thread")]
async fn the_manifest_for_keda_and_its_page_wake_a_deployment() {
    let site = Site::new(&[]).await;
    site.run(
        "CREATE QUEUE dbo.OrderQueue; CREATE SERVICE [//OrderQueue] ON QUEUE dbo.OrderQueue ([DEFAULT]);",
    )
    .await;
    let page = include_str!("../../../docs/activator/kubernetes.md");
    for statement in page.split("```sql\n").nth(1).unwrap().split("```").next().unwrap().split(';') {
        site.run(statement).await;
    }
    let reserved = ReservedPort::new();
    let port = reserved.address().port();
    let (arguments, metadata) = manifest();
    let address = format!("127.0.0.1:{port}");
    let mut program = tokio::process::Command::new(program());
    program.args(arguments.iter().map(|one| one.replace("0.0.0.0:9466", &address)));
    program.env("SSBROKER_CONNECTION", site.embedded.emulator.connection_string("Sales"));
    let _scaler = program.kill_on_drop(true).spawn().unwrap();
    let connect = async {
        loop {
            match ExternalScalerClient::connect(format!("http://{address}")).await {
                Ok(client) => return client,
                Err(_) => tokio::time::sleep(Duration::from_millis(20)).await,
            }
        }
    };
    let mut client = tokio::time::timeout(DEADLINE, connect).await.unwrap();
    let metadata: Vec<(&str, &str)> = metadata.iter().map(|(key, value)| (&**key, &**value)).collect();
    assert!(metadata.len() == 3, "{metadata:?}");
    let mut stream = client.stream_is_active(object(&metadata)).await.unwrap().into_inner();
    assert!(!next(&mut stream).await);
    site.send("OrderQueue", 1).await;
    assert!(next(&mut stream).await);
}

/// Compares each field and method of the generated code with the `.proto` file.
#[test]
fn the_generated_code_fits_the_protocol() {
    let proto = include_str!("../../../src/activator/scaler/externalscaler.proto");
    let code = include_str!("../../../src/activator/scaler/protocol.rs");
    let (mut message, mut seen) = ("", 0);
    for line in proto.lines().map(str::trim) {
        if let Some(name) = line.strip_prefix("message ") {
            let head = format!("pub struct {} {{", name.trim_end_matches(" {"));
            message = code.split_once(&head).unwrap_or_else(|| panic!("{head} is missing")).1;
            message = message.split_once("\n}").unwrap().0;
        } else if let Some(method) = line.strip_prefix("rpc ") {
            let name = method.split_once('(').unwrap().0;
            assert!(code.contains(&format!("\"/externalscaler.ExternalScaler/{name}\"")), "{name}");
            seen += 1;
        } else if let Some((field, tag)) =
            line.trim_end_matches(';').split_once(" = ").filter(|_| !line.contains("syntax"))
        {
            let (kind, name) = field.rsplit_once(' ').unwrap();
            let kind = match kind {
                "string" | "bool" | "int64" | "double" => kind.to_owned(),
                "map<string, string>" => "map = \"string, string\"".to_owned(),
                repeated if repeated.starts_with("repeated ") => "message, repeated".to_owned(),
                _ => "message, optional".to_owned(),
            };
            let snake: String = name
                .chars()
                .flat_map(|c| c.is_uppercase().then_some('_').into_iter().chain(c.to_lowercase()))
                .collect();
            let expected = format!("#[prost({kind}, tag = \"{tag}\")] pub {snake}:");
            let plain = message.split_whitespace().collect::<Vec<_>>().join(" ");
            assert!(plain.contains(&expected), "{expected}\n{plain}");
            seen += 1;
        }
    }
    assert_eq!(seen, 4 + 14);
}
