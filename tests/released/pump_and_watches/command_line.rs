//! Every command and option still exists with its default, and the commands exit with the same codes.

use super::{RELEASE, restore};

/// The new command that the help does not list. A running activator starts it.
const HIDDEN: &str = "ssbroker keep-output
  --state VALUE
";

/// The new topic of `setup print`.
const TOPICS: &str = "tables";

#[test]
fn every_command_and_option_exists() {
    RELEASE.check_options(HIDDEN, TOPICS);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, portable"]
async fn the_commands_exit_with_the_same_codes() {
    RELEASE.check_commands(&restore().await).await;
}
