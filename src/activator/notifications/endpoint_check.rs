//! The part of `activator check --live` that connects to HTTP endpoints. It sends no request.

use super::live_check::{LiveFinding, Severity};
use crate::activator::config::{Application, Config};
use crate::activator::http_client;
use crate::activator::monitoring::status::WarningId;
use futures_util::{StreamExt, stream};

const CONCURRENT_CHECKS: usize = 16;

pub(super) async fn check_endpoints(config: &Config) -> Vec<LiveFinding> {
    let checks: Vec<_> = config.applications.iter().filter(|app| app.enabled).map(|app| check(app)).collect();
    let findings: Vec<_> = stream::iter(checks).buffered(CONCURRENT_CHECKS).collect().await;
    findings.into_iter().flatten().collect()
}

async fn check(app: &Application) -> Option<LiveFinding> {
    let http = app.kind.http()?;
    let reason =
        http_client::try_connecting(&http.url, &http.authorities, http.connect_timeout()).await.err()?;
    Some(LiveFinding {
        severity: Severity::Fault,
        subject: app.name.clone(),
        id: WarningId::EndpointUnreachable.as_str(),
        text: format!("cannot connect to the endpoint: {}", http_client::explain(&reason, "http.ca")),
        cure: "start the endpoint, or correct http.url or http.ca; messages wait until then".to_owned(),
    })
}
