//! Which messages keep a deployment running, and a rotated password.

use super::client::ExternalScalerClient;
use super::{next, object, scaler};
use crate::activator::daemon::{program, within};
use crate::activator::endpoint::ReservedPort;
use crate::activator::site::{Site, login};
#[cfg(unix)]
use crate::activator::stored_messages::{add_dead_letter, add_retry};
use ssbroker::activator::scaler::protocol::{GetMetricsRequest, ScaledObjectRef};
use ssbroker::client::QueueName;
use std::time::Duration;
use tonic::Code;
use tonic::transport::Channel;

/// Whether the queue is active, and its metric.
async fn state(client: &mut ExternalScalerClient<Channel>, object: &ScaledObjectRef) -> (bool, i64) {
    let request = GetMetricsRequest { scaled_object_ref: Some(object.clone()), metric_name: String::new() };
    let metric = client.get_metrics(request).await.unwrap().into_inner().metric_values[0].metric_value;
    (client.is_active(object.clone()).await.unwrap().into_inner().result, metric)
}

#[tokio::test(flavor = "multi_thread")]
async fn messages_in_flight_count_and_retained_ones_and_those_of_a_disabled_queue_do_not() {
    let site = Site::new(&["Orders"]).await;
    site.run("ALTER QUEUE dbo.Orders WITH RETENTION = ON;").await;
    let (mut client, orders) = (scaler(&site).await, object(&[("queue", "dbo.Orders")]));
    site.send("Orders", 2).await;
    assert_eq!(state(&mut client, &orders).await, (true, 2));

    site.run("ALTER QUEUE dbo.Orders WITH STATUS = OFF;").await;
    assert_eq!(state(&mut client, &orders).await, (false, 0));
    site.run("ALTER QUEUE dbo.Orders WITH STATUS = ON;").await;

    site.run("RECEIVE conversation_handle FROM dbo.Orders;").await;
    let mut receiver = site.owner.receive(QueueName::new("dbo.Orders").unwrap()).open().await.unwrap();
    let in_flight = receiver.next().await.unwrap();
    assert_eq!(state(&mut client, &orders).await, (true, 1));
    in_flight.commit().await.unwrap();
    assert_eq!(state(&mut client, &orders).await, (false, 0));
}

#[cfg(unix)]
#[tokio::test(flavor = "multi_thread")]
async fn requeued_letters_and_due_retries_wake_a_deployment() {
    let site = Site::new(&["Orders", "Returns"]).await;
    site.owner.install().await.unwrap().into_result().unwrap();
    add_retry(&site, "Orders", -1).await;
    add_retry(&site, "Returns", 1).await;
    site.run("UPDATE ssbroker.retries SET retries = 1;").await;
    add_dead_letter(&site, "Orders", "requeued").await;
    add_dead_letter(&site, "Returns", "refused").await;
    let mut client = scaler(&site).await;

    assert_eq!(state(&mut client, &object(&[("queue", "dbo.Orders")])).await, (true, 2));
    assert_eq!(state(&mut client, &object(&[("queue", "dbo.Returns")])).await, (false, 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn each_scaled_object_becomes_active_above_its_own_threshold() {
    let site = Site::new(&["Orders"]).await;
    let mut client = scaler(&site).await;
    let patient = object(&[("queue", "dbo.Orders"), ("activationThreshold", "2")]);
    let mut eager = client.stream_is_active(object(&[("queue", "dbo.Orders")])).await.unwrap().into_inner();
    let mut stream = client.stream_is_active(patient.clone()).await.unwrap().into_inner();
    assert!(!next(&mut eager).await && !next(&mut stream).await);
    site.send("Orders", 2).await;
    assert!(next(&mut eager).await);
    assert_eq!(state(&mut client, &patient).await, (false, 2));
    site.send("Orders", 1).await;
    assert!(next(&mut stream).await);

    let misspelt = object(&[("queue", "dbo.Orders"), ("activationTreshold", "2")]);
    let error = client.get_metric_spec(misspelt).await.unwrap_err();
    assert_eq!(error.code(), Code::InvalidArgument);
    assert!(error.message().contains("did you mean activationThreshold?"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_scaler_reads_a_rotated_password_file_and_needs_only_select_on_the_queue() {
    let (site, folder) = (Site::new(&["Orders"]).await, tempfile::tempdir().unwrap());
    let connection = login(&site).await.replace("Secret-456", "${file:password}");
    site.run("GRANT SELECT, VIEW DEFINITION ON dbo.Orders TO ea;").await;
    site.send("Orders", 1).await;
    std::fs::write(folder.path().join("password"), "Secret-456\n").unwrap();
    let reserved = ReservedPort::new();
    let address = reserved.address().to_string();
    let mut command = tokio::process::Command::new(program());
    command.args(["scaler", "--listen", &address]).env("SSBROKER_CONNECTION", connection);
    command.current_dir(folder.path()).stderr(std::process::Stdio::null());
    let _scaler = command.kill_on_drop(true).spawn().unwrap();
    let until = async |wanted: Result<bool, Code>| loop {
        if let Ok(mut client) = ExternalScalerClient::connect(format!("http://{address}")).await {
            let answer = client.is_active(object(&[("queue", "dbo.Orders")])).await;
            if answer.map(|answer| answer.into_inner().result).map_err(|error| error.code()) == wanted {
                return;
            }
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    };
    within(until(Ok(true))).await;

    site.run("ALTER LOGIN ea WITH PASSWORD = 'Secret-789';").await;
    site.embedded.emulator.faults().fail_over();
    within(until(Err(Code::PermissionDenied))).await;
    std::fs::write(folder.path().join("password"), "Secret-789\n").unwrap();
    within(until(Ok(true))).await;
}
