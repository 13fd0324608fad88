//! The commit of a reply whose answer is lost: the waiter gets the reply once, whether the commit happened or not.
//!
//! A proxy stands between client and server. The predicate of a request runs in the reader just before it commits, so the
//! test says there that the reader's next commit is to be cut off, before or after the server has it.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
use std::time::Duration;

use ssbroker::client::{Body, Broker, DiscardReplies, MessageTypeName, PendingReply, QueueName, Requester};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::objects::Objects;
use crate::support::{Backend, Embedded, until};

/// What happens to the next request that commits: it passes, is lost itself, or loses its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
enum Cut {
    Nothing,
    Request,
    Answer,
    /// The request is lost, and the server is unreachable from then on.
    RequestAndNetwork,
}

/// Forwards connections, and cuts one off when it is told to.
#[derive(Clone)]
struct Proxy {
    port: u16,
    cut: Arc<AtomicU8>,
    is_down: Arc<AtomicBool>,
}

impl Proxy {
    async fn start(server: std::net::SocketAddr) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let proxy = Self { port, cut: Arc::default(), is_down: Arc::default() };
        let forwarding = proxy.clone();
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                tokio::spawn(forwarding.clone().forward(client, TcpStream::connect(server).await.unwrap()));
            }
        });
        proxy
    }

    fn tell(&self, cut: Cut) {
        self.cut.store(cut as u8, Ordering::SeqCst);
    }

    async fn forward(self, mut client: TcpStream, mut server: TcpStream) {
        let (mut up, mut down) = (vec![0; 1 << 16], vec![0; 1 << 16]);
        loop {
            let is_open = tokio::select! {
                read = client.read(&mut up) => match read {
                    Ok(count @ 1..) => self.pass(&up[..count], &mut server).await,
                    _ => false,
                },
                read = server.read(&mut down) => match read {
                    Ok(count @ 1..) => client.write_all(&down[..count]).await.is_ok(),
                    _ => false,
                },
            };
            if !is_open {
                return;
            }
        }
    }

    /// False when the connection is to be cut.
    async fn pass(&self, request: &[u8], server: &mut TcpStream) -> bool {
        let commits = contains(request, "COMMIT TRANSACTION; SELECT @@TRANCOUNT");
        let cut = if commits { self.cut.swap(0, Ordering::SeqCst) } else { 0 };
        let goes_down = cut == Cut::RequestAndNetwork as u8;
        if self.is_down.fetch_or(goes_down, Ordering::SeqCst) || goes_down || cut == Cut::Request as u8 {
            return false;
        }
        let sent = server.write_all(request).await.is_ok();
        if cut == Cut::Answer as u8 {
            // The server answers when it has committed; nobody hears that.
            let _ = server.read(&mut [0; 1]).await;
            return false;
        }
        sent
    }
}

/// Requests are UTF-16.
fn contains(request: &[u8], text: &str) -> bool {
    let wanted: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    request.windows(wanted.len()).any(|window| window == wanted)
}

/// The objects of a test with a broker that connects through the proxy, and another that connects directly.
struct Stage {
    proxy: Proxy,
    objects: Objects,
    direct: Broker,
}

impl Stage {
    async fn start() -> Self {
        let embedded = Embedded::start().await;
        let proxy = Proxy::start(embedded.emulator.address()).await;
        let direct = Broker::connect(&embedded.connection_string()).await.unwrap();
        let through = format!("{};Server=tcp:127.0.0.1,{}", embedded.connection_string(), proxy.port);
        let objects = Objects::create_with(Arc::new(embedded), |_| through.parse().unwrap()).await;
        Self { proxy, objects, direct }
    }

    /// Posts a request whose reply meets this cut when it is first received. Also returns how often it was received.
    async fn post(&self, requester: &Requester, cut: Cut) -> (PendingReply, Arc<AtomicU8>) {
        let (objects, times) = (&self.objects, Arc::new(AtomicU8::new(0)));
        let (counted, cutting) = (Arc::clone(&times), self.proxy.clone());
        let request = requester.request(&*objects.target, &*objects.request, Body::utf8("a"));
        let request = request.contract(&*objects.contract).timeout(Duration::from_secs(60));
        let request = request.until(move |_, _| {
            if counted.fetch_add(1, Ordering::SeqCst) == 0 {
                cutting.tell(cut);
            }
            true
        });
        (request.post().await.unwrap(), times)
    }

    /// Ends this many requests in one transaction. Only the last one gets a reply.
    async fn answer(&self, count: usize) {
        let queue = QueueName::in_schema("dbo", &*self.objects.target_queue).unwrap();
        let mut receiver = self.direct.receive(queue).open().await.unwrap();
        let mut conversations = Vec::new();
        for _ in 0..count {
            let batch = receiver.next().await.unwrap();
            conversations.push(batch.messages()[0].conversation);
            if conversations.len() < count {
                batch.commit().await.unwrap();
                continue;
            }
            let (mut batch, reply) = (batch, MessageTypeName::new(&*self.objects.reply).unwrap());
            for (number, conversation) in (1..).zip(&conversations) {
                if number == count {
                    batch.send(*conversation, &reply, Body::utf8("late or not")).await.unwrap();
                }
                batch.end(*conversation).await.unwrap();
            }
            batch.commit().await.unwrap();
        }
    }

    async fn until_down(&self) {
        until("the commit is cut off", || self.proxy.is_down.load(Ordering::SeqCst)).await;
    }
}

#[tokio::test]
async fn a_reply_whose_commit_is_in_doubt_reaches_its_waiter_exactly_once() {
    let stage = Stage::start().await;
    crate::support::run_script(&stage.direct, include_str!("../../sql/09-waiters.sql")).await;
    for remembers in [false, true] {
        for cut in [Cut::Nothing, Cut::Request, Cut::Answer] {
            let builder = stage.objects.broker.requester(&*stage.objects.initiator, DiscardReplies);
            let builder = if remembers { builder.remember_as("web") } else { builder };
            let requester = builder.open().await.unwrap();
            let (pending, times) = stage.post(&requester, cut).await;
            stage.answer(1).await;
            let reply =
                pending.reply().await.unwrap_or_else(|error| panic!("{remembers} {cut:?}: {error:?}"));
            assert_eq!(reply.body.to_utf8().unwrap(), "late or not");
            reply.settle().await.unwrap();
            let expected = if cut == Cut::Request { 2 } else { 1 };
            assert_eq!(times.load(Ordering::SeqCst), expected, "{remembers} {cut:?}");
            assert_eq!(requester.stats().delivered, 1);
            assert_eq!(requester.stats().recovered, 0);
        }
    }
}

/// Ending a conversation deletes its EndDialog message, so that message does not show whether a commit happened.
#[tokio::test]
async fn a_reply_behind_an_end_dialog_that_is_gone_is_not_taken_for_committed() {
    let stage = Stage::start().await;
    let requester = stage.objects.broker.requester(&*stage.objects.initiator, DiscardReplies);
    let requester = requester.open().await.unwrap();
    // The first batch has a single message.
    let (first, _) = stage.post(&requester, Cut::Nothing).await;
    stage.answer(1).await;
    first.reply().await.unwrap();

    let (unanswered, _) = stage.post(&requester, Cut::Nothing).await;
    let (answered, times) = stage.post(&requester, Cut::RequestAndNetwork).await;
    stage.answer(2).await;
    stage.until_down().await;
    stage.direct.batch(&format!("END CONVERSATION '{}';", unanswered.conversation())).await.unwrap();
    stage.proxy.is_down.store(false, Ordering::SeqCst);

    answered.reply().await.unwrap();
    assert_eq!((times.load(Ordering::SeqCst), requester.stats().recovered), (2, 0));
}

#[tokio::test]
async fn a_replica_leaves_a_reply_to_a_requester_that_is_reconnecting() {
    let stage = Stage::start().await;
    let initiator = &*stage.objects.initiator;
    let requester = stage.objects.broker.requester(initiator, DiscardReplies).open().await.unwrap();
    let (pending, times) = stage.post(&requester, Cut::RequestAndNetwork).await;
    stage.answer(1).await;
    stage.until_down().await;

    let replica = stage.direct.requester(initiator, DiscardReplies).open().await.unwrap();
    replica.start();
    // Long enough for the replica's first searches, and far shorter than the time allowed for reconnecting.
    tokio::time::sleep(Duration::from_millis(200)).await;
    stage.proxy.is_down.store(false, Ordering::SeqCst);

    pending.reply().await.unwrap();
    assert_eq!((times.load(Ordering::SeqCst), replica.stats().recovered), (2, 0));
}
