//! What idle applications cost the server.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};

use ssbroker::client::Body;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::task::AbortOnDropHandle;

use super::stage::{APP, Stage, application};
use crate::activator::endpoint::{Answer, Endpoint};
use crate::activator::site::{status, until};
use crate::support;

/// Passes connections on to the emulator, and keeps what each client has sent.
struct Tap {
    connection: String,
    sent: Arc<Mutex<Vec<Vec<u8>>>>,
    _serving: AbortOnDropHandle<()>,
}

impl Tap {
    async fn before(stage: &Stage) -> Self {
        let (listener, emulator) =
            (TcpListener::bind("127.0.0.1:0").await.unwrap(), &stage.site.embedded.emulator);
        let (port, password, server) =
            (listener.local_addr().unwrap().port(), emulator.password(), emulator.address());
        let connection = format!(
            "Server=127.0.0.1,{port};Database=Sales;User ID=sa;Password={password};Encrypt=danger_plaintext"
        );
        let sent = Arc::<Mutex<Vec<Vec<u8>>>>::default();
        let all = Arc::clone(&sent);
        let serving = tokio::spawn(async move {
            for number in 0.. {
                let (client, server) =
                    (listener.accept().await.unwrap().0, TcpStream::connect(server).await.unwrap());
                client.set_nodelay(true).and(server.set_nodelay(true)).unwrap();
                let ((mut requests, mut to_client), (mut responses, mut to_server)) =
                    (client.into_split(), server.into_split());
                let (all, mut piece) = (Arc::clone(&all), vec![0; 1 << 16]);
                all.lock().unwrap().push(Vec::new());
                tokio::spawn(async move { tokio::io::copy(&mut responses, &mut to_client).await });
                tokio::spawn(async move {
                    while let Ok(length @ 1..) = requests.read(&mut piece).await {
                        all.lock().unwrap()[number].extend(&piece[..length]);
                        let _ = to_server.write_all(&piece[..length]).await;
                    }
                });
            }
        });
        Self { connection, sent, _serving: AbortOnDropHandle::new(serving) }
    }

    fn count(&self, sql: &str) -> usize {
        let (wanted, sent) = (Body::utf16(sql).into_bytes(), self.sent.lock().unwrap().concat());
        sent.windows(wanted.len()).filter(|window| *window == wanted).count()
    }
}

#[tokio::test]
async fn idle_applications_share_the_session_query_and_keep_one_connection_each() {
    const APPS: u64 = 12;
    let (stage, endpoint) = (Stage::new().await, Endpoint::start(|_| Answer::status(200)));
    stage.site.run("CREATE DATABASE Other").await;
    let mut apps = String::new();
    for number in 1..APPS {
        let database = if number % 2 == 0 { "Sales" } else { "Other" };
        stage.site.run(&format!("USE {database}; CREATE QUEUE dbo.q{number}; USE Sales")).await;
        let app = application(&endpoint.url(), "max = 4").replace("Sales", database);
        apps += &app.replace("Hooks", &format!("q{number}")).replace(APP, &format!("a{number}"));
    }
    apps += &application(&endpoint.url(), "max = 4");
    let (tap, counters) = (Tap::before(&stage).await, stage.site.embedded.emulator.server_counters());
    let before = counters.connections_open.load(Ordering::Relaxed);
    let daemon = stage.site.daemon_as(&stage.state(), &tap.connection, &apps);
    until(&stage.state(), APP, |app| app.depth).await;
    support::until("the readers", || tap.count("AS requeued,") >= APPS as usize).await;

    // A poll rightly asks again for each database while any session is blocked, as readers can be when they start. Later
    // polls bring the average below two, which a query for each application never reaches.
    support::eventually(|| async {
        status(&stage.state()).await;
        let (sessions, catalogs) = (tap.count("AS runs_here"), tap.count("AS contract FROM"));
        let is_shared = (1..=2 * catalogs).contains(&sessions);
        is_shared.then_some(()).ok_or(format!("{sessions} session queries beside {catalogs} catalog queries"))
    })
    .await;
    assert_eq!(tap.count("AS first_ready"), 0, "the check for a stall counts no empty queue");
    // Two for the notification service, and a pool of four for each database.
    let open = || counters.connections_open.load(Ordering::Relaxed) - before;
    support::until("the documented number of connections", || open() <= APPS + 2 + 2 * 4).await;
    daemon.stop().await;
}
