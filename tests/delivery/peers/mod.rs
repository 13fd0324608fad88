//! ssbroker beside peers that reject, reply late, set timers and disappear. Every Error message is accounted for.
//!
//! A seed plays its `incidents` on a `stage`: each has one of the `failures`, and one of the `readers` or `processes` on
//! the sender's queue. Then `job_queues` plays hours of traffic with failovers, and the late readers follow.

mod failures;
mod incidents;
mod job_queues;
mod processes;
mod readers;
mod stage;

use std::collections::BTreeSet;
use std::ops::Range;

use fastrand::Rng;
use futures_util::future::join_all;

use super::errors::{Exemption, Fate};
use super::runtime::on_virtual_time;
use super::seeds::Selection;
use crate::support::Log;
use incidents::Incident;
use stage::Stage;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Readers {
    /// Some of those in this process, without the hours of traffic.
    Few,
    InThisProcess,
    /// These need real time, so their seeds do not replay the same run.
    Processes,
}

impl Readers {
    /// Every seed must lead at least one Error message to each of these.
    fn fates(self) -> BTreeSet<Fate> {
        use Exemption::{DeadLetter, Expiry, PendingMessages, SharedDialog, TargetsSide, TimedOutRequest};
        let exemptions = [Expiry, TargetsSide, PendingMessages, SharedDialog, TimedOutRequest, DeadLetter];
        let mut fates = BTreeSet::from([Fate::Handled, Fate::InRejections]);
        match self {
            Self::Few => return BTreeSet::from([Fate::Handled]),
            Self::InThisProcess => {
                fates.extend([Fate::InUnsent, Fate::Queued]);
                fates.extend(exemptions.map(Fate::Logged));
            }
            Self::Processes => fates.extend([Fate::Printed]),
        }
        fates
    }
}

async fn play(stage: &Stage<'_>, seed: u64, readers: Readers) -> Vec<Incident> {
    let mut random = Rng::with_seed(seed);
    let incidents = match readers {
        Readers::Few => incidents::few(&mut random),
        Readers::InThisProcess => incidents::in_this_process(&mut random),
        Readers::Processes => incidents::with_processes(&mut random),
    };
    for incident in &incidents {
        stage.prepare(*incident).await;
    }

    if readers == Readers::Processes {
        // A process lets the clock run, so another incident's waits would take real time.
        for incident in &incidents {
            stage.begin(*incident).await;
        }
    } else {
        join_all(incidents.iter().map(|incident| stage.begin(*incident))).await;
    }

    if readers == Readers::InThisProcess {
        job_queues::play(stage, random, seed % 2 == 1).await;
        join_all(incidents.iter().map(|incident| stage.finish(*incident))).await;
    }
    incidents
}

fn check(seed: u64, readers: Readers) {
    let log = Log::without_driver(Selection::is_single());
    let (incidents, (violations, fates)) = on_virtual_time(seed, async |server| {
        let stage = Stage::create(server, &log).await;
        let incidents = play(&stage, seed, readers).await;
        let accounts = stage.audit(&incidents).await;
        (incidents, accounts)
    });

    let with_incident = |violation: &String| {
        let service = violation.split(':').next().unwrap();
        let incident = incidents.iter().find(|it| service == it.sender() || service == it.target());
        incident.map_or_else(|| violation.clone(), |incident| format!("{violation}\n    {incident:?}"))
    };
    let report: Vec<String> = violations.iter().map(with_incident).collect();
    assert!(report.is_empty(), "seed {seed} failed:\n{}", report.join("\n"));
    assert_eq!(&readers.fates() - &fates, BTreeSet::new(), "seed {seed} has not tested these fates");
}

fn simulate(seeds: Range<u64>, readers: Readers) {
    let selection = Selection::from_environment(seeds);
    let start = std::time::Instant::now();
    for seed in (0..).map_while(|played| selection.seed(played, start.elapsed())) {
        println!("SSBROKER_SIM_SEED={seed}");
        check(seed, readers);
    }
}

#[test]
fn every_rejection_is_accounted_for() {
    simulate(0..1, Readers::Few);
}

#[test]
#[ignore = "slow, portable"]
fn every_error_reply_timer_and_endpoint_is_accounted_for() {
    simulate(0..1, Readers::InThisProcess);
}

#[test]
#[ignore = "slow"]
fn further_seeds_account_for_every_error_and_endpoint() {
    simulate(1..10, Readers::InThisProcess);
}

#[test]
#[ignore = "slow"]
fn feeds_http_and_commands_lose_no_error() {
    simulate(0..1, Readers::Processes);
}

#[test]
#[ignore = "slow"]
fn further_seeds_with_feeds_http_and_commands_lose_no_error() {
    simulate(1..4, Readers::Processes);
}
