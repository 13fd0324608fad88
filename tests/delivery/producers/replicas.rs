//! The processes of a producer that uses a dialog pool. They take turns, and one of them may restart.

use ssbroker::Broker;

use crate::delivery::scenario::Scenario;
use crate::delivery::world::World;

/// How many processes each such producer has.
pub(in crate::delivery) fn count(scenario: &Scenario) -> usize {
    [1, 2, 1, 3][(scenario.seed / 2 % 4) as usize]
}

/// Whether the first process stops without closing between the waves, and another takes its place.
pub(in crate::delivery) fn restart(scenario: &Scenario) -> bool {
    scenario.seed % 5 < 2
}

/// The broker of a new process, unless a fault keeps it from connecting.
pub(super) async fn start(world: &World) -> Option<Broker> {
    let broker = Broker::connect(&world.connection_string()).await.ok()?;
    Some(crate::support::sharing(broker, &[crate::delivery::world::TARGET]))
}
