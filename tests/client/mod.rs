//! The client library against a server: the emulator, or one named by the environment.

mod cancelling_cases;
mod closing;
mod collations;
mod connections;
mod dead_letters;
mod delayed;
mod delayed_batches;
mod delivery;
mod dialog_pools;
mod driver_cases;
mod ending;
mod engine;
mod envelopes;
mod error_numbers;
mod failover;
mod failures;
pub(crate) mod fake_server;
mod first_sight;
mod handled_once;
mod hostile_servers;
mod job_queues;
mod jobs;
mod keyed_order;
mod large_bodies;
mod logins;
mod long_work;
mod lost_answers;
mod moved_rows;
pub(crate) mod objects;
mod once;
mod outbox;
mod pending_procedures;
mod performance_cases;
mod real_answers;
mod real_servers;
mod receiving;
mod reconnect;
mod rejections;
mod repair_rule;
mod repairs;
mod replicas;
mod request_recovery;
mod requests;
mod resending;
mod sending;
mod sending_cases;
mod service;
pub(crate) mod several_addresses;
mod shared_dialogs;
mod shared_pools;
mod shared_replies;
mod soaking;
mod stage;
#[cfg(feature = "metrics")]
mod telemetry;
mod time_limits;
mod topology;
mod transactions;
mod unsent;
mod work;
mod worker_faults;
mod worker_settings;
mod workers;

/// The soak tests of `samples/soak`, which run here with small budgets.
#[path = "../../samples/soak/soaks/mod.rs"]
pub(crate) mod soaks;
