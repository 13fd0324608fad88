//! No accepted message is deleted: a seeded simulation on the emulator, and the documented examples run together.
//!
//! A seed selects a scenario (`scenario`): producers, consumers, handler behaviour, tables and faults. `run` plays it
//! with `producers`, `consumers` and `faults` in a `world` of its own, and then lets healthy workers drain the queues.
//! `checks` compares the `ledger` of sent messages with a `census` of where they are. The seed fixes the scenario but
//! not the thread schedule, so a race may need several runs of its seed.
//!
//! | Variable | Effect |
//! |---|---|
//! | `SSBROKER_SIM_SEED` | Run only this seed and print the product's log |
//! | `SSBROKER_SIM_FIRST_SEED` | Start at this seed (default 0) |
//! | `SSBROKER_SIM_MINUTES` | Run further seeds for this long and print progress (default: 200 seeds) |
//!
//! To add a way to send or receive, add a variant to `ProducerKind` or `ConsumerKind`, offer it in
//! `scenario/generate.rs`, and implement it in `producers` or `consumers`.

mod census;
mod checks;
mod consumers;
mod examples;
mod faults;
mod ledger;
mod producers;
mod run;
mod scenario;
mod seeds;
mod world;

/// The simulation occupies every processor, and the examples have timeouts that users would choose. So they take turns.
static PROCESSORS: tokio::sync::RwLock<()> = tokio::sync::RwLock::const_new(());

#[test]
fn the_simulation_loses_no_accepted_message() {
    let _alone = PROCESSORS.blocking_write();
    let summary = seeds::run(seeds::Selection::from_environment());
    println!("{summary}");
    assert!(summary.failed.is_empty(), "{summary}");
    assert!(summary.accepted > 0, "no send succeeded, so nothing was checked");
}
