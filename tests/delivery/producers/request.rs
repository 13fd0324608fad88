//! Requests from one or several replicas of a service. They wait for their replies until the end of the run.

use std::sync::Arc;
use std::time::Duration;

use ssbroker::client::{Broker, ErrorKind, PendingReply};

use super::{Origin, all_accepted};
use crate::delivery::scenario::{MessageId, Order};
use crate::delivery::world::{ORDER, TARGET, World};

/// The first replica is the application itself.
pub(super) async fn replicas(world: &World, count: usize) -> Vec<Broker> {
    let mut replicas = vec![world.application.clone()];
    for _ in 1..count {
        replicas.push(Broker::connect(&world.connection_string()).await.unwrap());
    }
    replicas
}

pub(super) async fn send(origin: &Origin, replicas: &[Broker], orders: &[&Order]) {
    let world = &origin.world;
    for &order in orders {
        let replica = &replicas[order.number % replicas.len()];
        let mut request = replica
            .request(&*origin.service, TARGET, ORDER, order.body().into_bytes())
            .contract(origin.contract);
        if world.scenario.settings.is_some_and(|settings| settings.impatient) {
            request = request.timeout(Duration::from_millis(1));
        }
        match request.post().await {
            Ok(pending) => {
                origin.note(&[order], Ok(all_accepted(&[order])));
                tokio::spawn(wait(Arc::clone(world), replica.clone(), order.number, pending));
            }
            Err(error) => {
                origin.note(&[order], Err(error.into()));
                world.ledger().abandoned.insert(order.number);
            }
        }
    }
}

/// Keeps the replica alive until the end of the run, so that it also sees late replies.
async fn wait(world: Arc<World>, _replica: Broker, number: usize, pending: PendingReply) {
    let handle = pending.conversation().as_uuid();
    let reply = pending.reply().await;
    match reply.as_ref().map_err(|error| (error.kind(), error.conversation_error())) {
        Err((_, Some(cause))) => _ = world.ledger().errors.handled.insert((handle, cause.code)),
        Err((ErrorKind::ReplyTimeout, _)) => _ = world.ledger().errors.timed_out.insert(handle),
        _ => {}
    }

    match reply {
        // A reply to another request is not noted, so the checks report this one as lost.
        Ok(reply) if MessageId::in_body(reply.body.as_bytes()) != Some(MessageId::Reply(number)) => {}
        Ok(_) => _ = world.ledger().answered.insert(number),
        // The conversation is over. A reply that was sent before must not vanish with it.
        Err(error) if error.kind() == ErrorKind::RequestFailed => _ = world.ledger().refused.insert(number),
        Err(error) if error.kind() == ErrorKind::NoReply => {}
        Err(_) => _ = world.ledger().abandoned.insert(number),
    }
    std::future::pending().await
}
