//! The short form of the activator's soak tests. Each prints the measured result for its goals.

use super::daemon::program;
use crate::client::soaks::{self, Budget};

/// Goals D5 and D6. The long form: `cargo run --release --example soak -- d5-limits --minutes N`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn d5_d6_whatever_happens_every_message_is_read_and_max_is_kept() {
    println!("{}", soaks::limits::run(Budget::times(2), &program()).await.unwrap());
}

/// Goal D9. The long form: `cargo run --release --example soak -- d9-pair --minutes N`.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "slow"]
async fn d9_whatever_happens_to_one_of_a_pair_the_other_takes_over_and_max_is_kept() {
    println!("{}", soaks::pair::run(Budget::times(4), &program()).await.unwrap());
}
