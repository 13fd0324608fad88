//! The public items that commit d29c1d16 added, used as they were declared.

#![allow(dead_code)]

use std::time::Duration;

use ssbroker::activator::config::AlertSettings;
use ssbroker::client::server_codes::{MONEY_TEXT_INVALID, PRINCIPAL_RUNS_MODULE, ROLE_HAS_MEMBERS};
use ssbroker::client::{Broker, Result, Verification};

const CODES: [u32; 3] = [MONEY_TEXT_INVALID, PRINCIPAL_RUNS_MODULE, ROLE_HAS_MEMBERS];

async fn install(broker: &Broker) -> Result<Verification> {
    broker.install().await
}

fn warnings(verification: &Verification) -> &[String] {
    verification.warnings()
}

fn stalled_after(settings: &AlertSettings) -> Option<Duration> {
    settings.stalled_after
}
