//! The nine settings of the workload, which follow the data push that Microsoft's Service Broker team published.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::activator::config::parse_duration;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, clap::Args)]
#[command(next_help_heading = "What is pushed")]
pub(super) struct Knobs {
    /// Number of messages
    #[arg(long, value_name = "NUMBER", default_value_t = Self::default().messages, value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    pub(super) messages: u64,
    /// Size of each message in bytes
    #[arg(long, value_name = "BYTES", default_value_t = Self::default().size, value_parser = clap::value_parser!(u32).range(8..=100_000_000))]
    pub(super) size: u32,
    /// Time that the target spends on each message
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = parse_duration)]
    pub(super) work: Duration,
    /// Send in this many rounds, each with one transaction per dialog
    #[arg(long, value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) transactions: u64,
    /// Pause between two rounds
    #[arg(long, value_name = "TIME", default_value = "0s", value_parser = parse_duration)]
    pub(super) pause: Duration,
    /// Number of dialogs to spread the messages over
    #[arg(long, value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) dialogs: u64,
    /// Replace a dialog after this many messages [default: never]
    #[arg(long, value_name = "MESSAGES", value_parser = clap::value_parser!(u64).range(1..))]
    pub(super) recycle: Option<u64>,
    /// Number of readers on the target's queue
    #[arg(long, value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub(super) readers: u32,
    /// Maximum number of messages per RECEIVE
    #[arg(long, value_name = "MESSAGES", default_value_t = Self::default().receive, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub(super) receive: u32,
}

impl Default for Knobs {
    fn default() -> Self {
        Self {
            messages: 10_000,
            size: 1_000,
            work: Duration::ZERO,
            transactions: 1,
            pause: Duration::ZERO,
            dialogs: 1,
            recycle: None,
            readers: 1,
            receive: 1_000,
        }
    }
}

impl Knobs {
    /// The number of messages that `dialog` sends in round `go`. The shares add up to the total number of messages.
    pub(super) fn share(&self, go: u64, dialog: u64) -> u64 {
        share(share(self.messages, self.transactions, go), self.dialogs, dialog)
    }
}

/// The size of part `index` when `whole` is split into `parts`. The remainder goes to the first parts.
fn share(whole: u64, parts: u64, index: u64) -> u64 {
    whole / parts + u64::from(index < whole % parts)
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::Knobs;

    #[derive(Parser)]
    struct Program {
        #[command(flatten)]
        knobs: Knobs,
    }

    #[test]
    fn remainders_are_sent_too() {
        for (messages, transactions, dialogs) in [(10, 3, 4), (10_000, 7, 13), (3, 5, 2), (1, 1, 9)] {
            let arguments =
                format!("x --messages {messages} --transactions {transactions} --dialogs {dialogs}");
            let Program { knobs } = Program::try_parse_from(arguments.split(' ')).unwrap();
            let shares = (0..transactions).flat_map(|go| (0..dialogs).map(move |dialog| (go, dialog)));
            assert_eq!(shares.map(|(go, dialog)| knobs.share(go, dialog)).sum::<u64>(), messages);
        }
    }
}
