//! A time limit covers the whole call, and a connection that is gone is noticed before it is used.

use std::time::Duration;

use futures_util::future::join_all;
use ssbroker::client::setup::Table;
use ssbroker::{Broker, Delivery, ErrorKind};
use tokio::time::Instant;

use crate::client::fixtures::stage::Stage;
use crate::support::{Backend, Embedded, Link, until_number};

const SECOND: Duration = Duration::from_secs(1);

/// The kind of the call's error, and the whole seconds that it took.
async fn failure<T>(call: impl IntoFuture<Output = ssbroker::Result<T>>) -> (Option<ErrorKind>, u64) {
    let start = Instant::now();
    (call.await.err().map(|error| error.kind()), start.elapsed().as_secs())
}

#[tokio::test(start_paused = true)]
async fn calls_return_in_time_while_the_server_is_down_or_silent() {
    for is_silent in [false, true] {
        let stage = Stage::start().await;
        let (objects, link) = (&stage.objects, Link::to(&stage.backend.embedded.emulator).await);
        let (used, unused) = (stage.replica_behind(&link).await, stage.replica_behind(&link).await);
        let request = |broker: &Broker| {
            let request = broker.request(&*objects.initiator, &*objects.target, &*objects.request, "?");
            failure(request.contract(&*objects.contract).timeout(2 * SECOND))
        };
        let sender = stage.sender(&used);
        sender.send(&*objects.request, "m").await.unwrap();
        assert_eq!(request(&used).await, (Some(ErrorKind::ReplyTimeout), 2));
        if is_silent {
            link.hold()
        } else {
            link.cut()
        }
        tokio::time::sleep(SECOND).await;
        let on_its_way = if is_silent { ErrorKind::CommitUnknown } else { ErrorKind::Timeout };
        assert_eq!(request(&used).await, (Some(on_its_way), 2));
        assert_eq!(request(&used).await, (Some(ErrorKind::Timeout), 2));
        assert_eq!(request(&unused).await, (Some(ErrorKind::Timeout), 2));
        assert_eq!(failure(sender.flush()).await, (Some(ErrorKind::Timeout), 7));
        assert_eq!(failure(sender.close()).await, (Some(ErrorKind::Timeout), 7));
        link.restore();
        sender.close().await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn connections_that_were_closed_while_idle_fail_no_send() {
    let stage = Stage::start().await;
    let link = Link::to(&stage.backend.embedded.emulator).await;
    let sender = stage.sender(&stage.replica_behind(&link).await);
    for _ in 0..3 {
        let sends = (0..8).map(async |key| sender.key(key).send(&*stage.objects.request, "m").await);
        join_all(sends).await.into_iter().for_each(Result::unwrap);
        link.cut();
        link.restore();
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    assert_eq!(stage.objects.waiting().await.len(), 24);
}

#[test]
fn a_broker_outlives_the_runtime_that_made_it() {
    let runtime = || tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let running =
        || tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
    let (servers, pong) = (running(), async |delivery: Delivery| delivery.reply("DEFAULT", "pong").await);
    let (server, admin) = servers.block_on(async {
        let server = Embedded::start().await;
        let broker = Broker::connect(&server.connection_string()).await.unwrap();
        let objects = "CREATE QUEUE a; CREATE SERVICE a ON QUEUE a; CREATE QUEUE b; CREATE SERVICE b ON QUEUE b ([DEFAULT])";
        broker.batch(objects).await.unwrap();
        broker.batch("CREATE QUEUE c; CREATE SERVICE c ON QUEUE c ([DEFAULT])").await.unwrap();
        tokio::spawn(broker.worker("b", pong).run_forever());
        (server, broker)
    });
    let broker = runtime().block_on(Broker::connect(&server.connection_string())).unwrap();
    broker.share_dialogs("b");
    let ping = |to| broker.request("a", to, "DEFAULT", "ping");
    for _ in 0..2 {
        runtime().block_on(async {
            assert_eq!(ping("b").await.unwrap().body.as_bytes(), b"pong");
            let mut tx = broker.begin().await.unwrap();
            tx.send(&broker.sender("b", "b"), "DEFAULT", "m").await.unwrap();
            tx.rollback().await.unwrap();
        });
    }
    // A caller is already waiting when the runtime with the reader shuts down.
    let first = running();
    let pending = first.block_on(ping("c").post()).unwrap();
    runtime().block_on(async {
        let mut reply = std::pin::pin!(pending.reply());
        assert!(futures_util::poll!(&mut reply).is_pending());
        tokio::task::spawn_blocking(|| drop(first)).await.unwrap();
        servers.spawn(admin.worker("c", pong).run_forever());
        assert_eq!(reply.await.unwrap().body.as_bytes(), b"pong");
    });
}

/// The reply has left the queue by the time the server answers again, so it must not be dropped.
#[tokio::test(start_paused = true)]
async fn a_reply_whose_commit_outlasts_the_timeout_is_dead_lettered() {
    let stage = Stage::start().await;
    let (objects, link) = (&stage.objects, Link::to(&stage.backend.embedded.emulator).await);
    objects.broker.ensure_tables(&[Table::DeadLetters]).await.unwrap().into_result().unwrap();
    let (broker, held) = (stage.replica_behind(&link).await, link.clone());
    let request = stage.sender(&broker).request(&*objects.request, "?").timeout(SECOND).until(move |_, _| {
        held.hold();
        true
    });
    let replying = async {
        let taken = objects.take(&objects.target_queue).await;
        objects.broker.attach(taken[0].conversation).send(&*objects.reply, "late").await.unwrap();
    };
    assert_eq!(tokio::join!(failure(request), replying).0, (Some(ErrorKind::ReplyTimeout), 3));
    link.restore();
    until_number(&objects.broker, "SELECT COUNT(*) FROM ssbroker.dead_letters", |count| count == 1).await;
}
