//! Every command and option still exists with its default, and the commands exit with the same codes.

use super::{RELEASE, restore};

/// The commands that the help does not list. A running activator starts the last three.
const HIDDEN: &str = "ssbroker manual
ssbroker digest-handler
  --work VALUE
ssbroker activator service run
  --name VALUE
  --config VALUE
  --lenient
ssbroker guard-handlers
  --state VALUE
  --activator VALUE
  --started VALUE
ssbroker launch-handler
";

/// The topics of `setup print`.
const TOPICS: &str = "enable,objects,activation,grants,dialog-security,dialog-trust,transport-security,\
    transport-trust,routes,forwarding,teardown";

#[test]
fn every_command_and_option_exists() {
    RELEASE.check_options(HIDDEN, TOPICS);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow, portable"]
async fn the_commands_exit_with_the_same_codes() {
    RELEASE.check_commands(&restore().await).await;
}
