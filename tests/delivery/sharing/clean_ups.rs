//! What operators and deployments do never stops a sender.
//!
//! Three replicas send keys beside a worker that replies, and beside a reader of those replies that has no `repairs`. Each has a
//! restricted login. The messages of one key come from all replicas in turn, some as delayed messages and schedules. A seed draws
//! some incidents, and the run checks that:
//!
//! 1. No send fails, unless its connection was cut.
//! 2. The messages of each key are handled once and in order, and none becomes unsent or stays pending.
//! 3. A message is missing only if other code has ended its dialog.
//! 4. After each incident, the target is shared again without an operator.
//! 5. A deployment hands no slot to the pump.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::Duration;

use fastrand::Rng;
use futures_util::future::join_all;
use ssbroker::client::workers::UnknownType;
use ssbroker::client::{Destination, SendOnce, Table};
use ssbroker::{Body, Broker, Delivery, ErrorKind, HandlerResult, OutgoingMessage};
use ssbroker_emulator::{Fault, Trigger};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::sleep;
use uuid::Uuid;

use crate::delivery::logins::{as_user, create_user};
use crate::delivery::runtime::on_virtual_time;
use crate::delivery::seeds::Selection;
use crate::support::{Embedded, Link, poll};

const REPLICAS: usize = 3;
const KEYS: usize = 3;
const PATIENCE: Duration = Duration::from_secs(120);

const OBJECTS: &str =
    "CREATE QUEUE dbo.Web WITH POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE SERVICE web ON QUEUE dbo.Web;
    CREATE TABLE dbo.Done (id int IDENTITY PRIMARY KEY, body nvarchar(50) NOT NULL);
    CREATE TABLE dbo.Deleted (body nvarchar(50) NULL);
    ALTER ROLE ssbroker_consumer ADD MEMBER worker; GRANT INSERT ON dbo.Done TO worker;";

const TARGET: &str = "CREATE QUEUE dbo.Orders WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE orders AUTHORIZATION worker ON QUEUE dbo.Orders ([DEFAULT]); GRANT RECEIVE ON dbo.Orders TO worker;";

/// Notes the unread messages of `@h`, which its end is about to delete.
const NOTE_UNREAD: &str = "DELETE FROM @unread;
    RECEIVE message_type_name, message_body FROM dbo.Orders INTO @unread WHERE conversation_handle = @h;
    INSERT INTO dbo.Deleted SELECT CAST(body AS nvarchar(50)) FROM @unread WHERE type = N'DEFAULT';";

const VARIABLES: &str = "SET XACT_ABORT ON; DECLARE @h uniqueidentifier, @type sysname, @body varbinary(max);
    DECLARE @unread TABLE (type sysname, body varbinary(max));";

#[derive(Clone, Copy, Debug)]
enum Incident {
    /// An operator ends the target's side of all dialogs, with these options.
    CleanUp(&'static str),
    /// An operator ends the sender's side of all dialogs beside a backlog, with these options.
    SenderCleanUp(&'static str),
    /// A deployment drops and creates the target's queue and service.
    NewQueue,
    /// A reader that ends each conversation replaces the worker for a while.
    Takeover,
    /// All replicas close beside a backlog, and others replace them, with another login if `true`.
    Restart(bool),
    /// Connections are cut around their commits during a clean-up.
    Cuts,
    /// All replicas store messages for later and close. Those become due before their successors start.
    Deployment,
    /// All dialogs fail beside a backlog, and all connections are closed.
    Failure,
}

impl Incident {
    /// The first seed is the shortest run that needs each part of the recovery.
    fn draw(seed: u64, random: &mut Rng) -> Vec<Self> {
        use Incident::{CleanUp, Cuts, Deployment, Failure, NewQueue, Restart, SenderCleanUp, Takeover};
        if seed == 0 {
            return vec![
                Deployment,
                Restart(true),
                Failure,
                SenderCleanUp("WITH CLEANUP"),
                CleanUp("WITH CLEANUP"),
            ];
        }

        let with_error = "WITH ERROR = 1 DESCRIPTION = N'by hand'";
        let mut all = [
            CleanUp(""),
            CleanUp("WITH CLEANUP"),
            CleanUp(with_error),
            SenderCleanUp(with_error),
            SenderCleanUp(""),
            SenderCleanUp("WITH CLEANUP"),
            NewQueue,
            Takeover,
            Restart(false),
            Restart(true),
            Cuts,
            Deployment,
            Failure,
        ];
        random.shuffle(&mut all);
        all[..4].to_vec()
    }
}

/// How a message is sent.
#[derive(Clone, Copy, Debug)]
enum Way {
    Now,
    InTransaction,
    Once,
    Delayed(Duration),
    Scheduled(Duration),
}

impl Way {
    fn draw(random: &mut Rng) -> Self {
        let delay = Duration::from_millis(random.u64(1..50));
        match random.u8(..10) {
            0 | 1 => Self::InTransaction,
            2 | 3 => Self::Once,
            4 => Self::Delayed(delay),
            5 => Self::Scheduled(delay),
            _ => Self::Now,
        }
    }
}

/// A worker in a task.
struct Running {
    stop: oneshot::Sender<()>,
    task: JoinHandle<ssbroker::Result<ssbroker::StopReason>>,
}

impl Running {
    fn start(worker: ssbroker::Worker<impl ssbroker::Handler>) -> Self {
        let (stop, stopped) = oneshot::channel();
        Self { stop, task: tokio::spawn(worker.run_until(stopped)) }
    }

    async fn stop(self) {
        drop(self.stop);
        self.task.await.unwrap().unwrap();
    }
}

/// Takes long enough for a message on another dialog to overtake this one, and replies to every fourth.
async fn handle(delivery: Delivery) -> HandlerResult {
    let body = delivery.message().body.to_text()?;
    sleep(Duration::from_millis(20)).await;
    delivery.execute("INSERT INTO dbo.Done (body) VALUES (@P1)", &[body.as_str().into()]).await?;
    if body.ends_with(['0', '4']) {
        delivery.reply("DEFAULT", "done").await?;
    }
    Ok(())
}

struct World {
    server: Embedded,
    link: Link,
    admin: Broker,
    random: RefCell<Rng>,
    logins: usize,
    replicas: Vec<Broker>,
    reader_of_replies: Option<Running>,
    worker: Option<Running>,
    next_number: Cell<u64>,
    may_be_cut: Cell<bool>,
    accepted: RefCell<Vec<String>>,
}

impl World {
    async fn start(seed: u64, server: Embedded) -> Self {
        let admin = server.create_database("Shop").await;
        let tables = [Table::SendProcedure, Table::DeadLetters, Table::Sending];
        admin.ensure_tables(&tables).await.unwrap().into_result().unwrap();
        let roles = include_str!("../../../sql/18-roles.sql");
        crate::support::run_script(&admin, roles).await;
        admin.batch(&[&create_user("worker"), OBJECTS, TARGET].concat()).await.unwrap();

        let link = Link::to(&server.emulator).await;
        link.delay(1..=3, seed);
        let mut world = Self {
            server,
            link,
            admin,
            random: RefCell::new(Rng::with_seed(seed)),
            logins: 0,
            replicas: Vec::new(),
            reader_of_replies: None,
            worker: None,
            next_number: Cell::new(0),
            may_be_cut: Cell::new(false),
            accepted: RefCell::default(),
        };
        world.start_worker().await;
        world.wait_for("SELECT ssbroker_internal.target_rule(N'orders')", "shared by record").await;
        world.start_replicas(true).await;
        world
    }

    async fn connect(&self, login: &str, application: &str) -> Broker {
        let connection = self.link.route(&self.server.emulator.connection_string("Shop"));
        let options = format!(
            "{};Encrypt=danger_plaintext;Application Name={application}",
            as_user(&connection, login)
        );
        Broker::connect(&options).await.unwrap()
    }

    async fn start_worker(&mut self) {
        let broker = self.connect("worker", "worker").await;
        // There is a reader for each key's next dialog too, so that it can overtake the previous one.
        self.worker = Some(Running::start(broker.worker("dbo.Orders", handle).readers(6)));
    }

    async fn stop_worker(&mut self) {
        self.worker.take().unwrap().stop().await;
    }

    async fn start_replicas(&mut self, has_new_login: bool) {
        self.logins += usize::from(has_new_login);
        let login = format!("sender{}", self.logins);
        if has_new_login {
            let grants = format!(
                "ALTER ROLE ssbroker_sender ADD MEMBER {login}; ALTER ROLE ssbroker_consumer ADD MEMBER {login};
                 GRANT RECEIVE ON dbo.Web TO {login}; GRANT REFERENCES ON CONTRACT::[DEFAULT] TO {login};"
            );
            self.admin.batch(&(create_user(&login) + &grants)).await.unwrap();
        }

        self.replicas = join_all((0..REPLICAS).map(|_| self.connect(&login, "producer"))).await;
        let replies = self.connect(&login, "replies").await.worker("dbo.Web", UnknownType::Ignore);
        if let Some(previous) = self.reader_of_replies.replace(Running::start(replies)) {
            previous.stop().await;
        }
    }

    async fn wait_for(&self, query: &str, expected: &str) {
        let sql = format!("SELECT CAST(({query}) AS nvarchar(100));");
        let check = || async {
            let found: String = self.admin.batch(&sql).await.unwrap().first_row().unwrap().get(0).unwrap();
            if found == expected {
                return Ok(());
            }
            sleep(Duration::from_millis(500)).await;
            Err(found)
        };
        if let Err(found) = poll(PATIENCE, check).await {
            panic!("{query} is {found}, and not {expected}");
        }
    }

    /// A stored message takes its place in the order when it is due, so the key's next one waits for that.
    async fn send(&self, key: usize) {
        let way = Way::draw(&mut self.random.borrow_mut());
        self.send_in(way, key).await;
        if matches!(way, Way::Delayed(_) | Way::Scheduled(_)) {
            self.wait_until_released(key).await;
        }
    }

    async fn wait_until_released(&self, key: usize) {
        // A due schedule becomes a delayed message, so it is counted first.
        let stored = |table| format!("SELECT COUNT(*) FROM {table} WITH (NOLOCK) WHERE order_key = N'{key}'");
        sleep(Duration::from_millis(200)).await;
        self.wait_for(&stored("ssbroker_internal.schedules"), "0").await;
        self.wait_for(&stored("ssbroker.delayed_messages"), "0").await;
    }

    /// A body reads `KEY NUMBER`.
    async fn send_in(&self, way: Way, key: usize) {
        let number = self.next_number.replace(self.next_number.get() + 1);
        let text = format!("{key} {number:05}");
        let body = Body::utf16(&text);
        let replica = &self.replicas[self.random.borrow_mut().usize(..REPLICAS)];

        let sender = replica.sender("web", "orders").key(key.to_string());
        let sending = async {
            match way {
                Way::InTransaction => {
                    let mut tx = replica.begin().await?;
                    tx.send(&sender, "DEFAULT", body).await?;
                    tx.commit().await
                }
                Way::Once => {
                    let destination = Destination::new("web", "orders")?.key(key.to_string());
                    let message =
                        (Uuid::from_u64_pair(1, number), OutgoingMessage::new("DEFAULT".parse()?, body));
                    match sender.pool().send_once(&destination, &[message]).await?.remove(0) {
                        SendOnce::Failed(error) => Err(error),
                        _ => Ok(()),
                    }
                }
                Way::Now => sender.send("DEFAULT", body).await,
                Way::Delayed(delay) => sender.delay(delay).send("DEFAULT", body).await,
                Way::Scheduled(delay) => {
                    sender.schedule(&text).after(delay).save(&mut replica.clone(), "DEFAULT", body).await
                }
            }
        };

        match sending.await {
            Ok(()) => self.accepted.borrow_mut().push(text),
            Err(error) => {
                let is_cut = matches!(error.kind(), ErrorKind::CommitUnknown | ErrorKind::ConnectionLost);
                assert!(is_cut && self.may_be_cut.get(), "{text} was rejected in way {way:?}: {error:?}");
            }
        }
    }

    /// Sends this many messages with each key, up to `pause` milliseconds apart.
    async fn traffic(&self, count: usize, pause: u64) {
        let of_key = async |key| {
            for _ in 0..count {
                self.send(key).await;
                let pause = self.random.borrow_mut().u64(pause / 2..=pause);
                sleep(Duration::from_millis(pause)).await;
            }
        };
        join_all((0..KEYS).map(of_key)).await;
    }

    /// Runs `end` for the target's side of each open dialog, each in a transaction of its own.
    async fn for_each_dialog(&self, end: &str) {
        let open = "SELECT conversation_handle FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE far_service = N'web' AND state = 'CO';";
        for row in self.admin.batch(open).await.unwrap().into_rows() {
            let handle: Uuid = row.get(0).unwrap();
            let sql =
                format!("{VARIABLES} SET @h = '{handle}'; BEGIN TRANSACTION; {NOTE_UNREAD} {end} COMMIT;");
            if let Err(error) = self.admin.batch(&sql).await {
                assert!(error.dialog_is_over(), "{error:?}");
            }
        }
    }

    async fn end_senders_sides(&self, options: &str) {
        let open = "SELECT conversation_handle FROM sys.conversation_endpoints WITH (NOLOCK)
            WHERE far_service = N'orders' AND state = 'CO';";
        for row in self.admin.batch(open).await.unwrap().into_rows() {
            let handle: Uuid = row.get(0).unwrap();
            self.admin.batch(&format!("END CONVERSATION '{handle}' {options};")).await.unwrap();
        }
    }

    async fn clean_up(&self, options: &str) {
        let ending = async {
            sleep(Duration::from_millis(100)).await;
            self.for_each_dialog(&format!("END CONVERSATION @h {options};")).await;
        };
        // The pauses let the reader of replies find a failed dialog before its sender does.
        tokio::join!(self.traffic(4, 200), ending);
    }

    async fn read_and_end(&self) -> ! {
        let sql = format!(
            "{VARIABLES} BEGIN TRANSACTION;
             WAITFOR (RECEIVE TOP (1) @h = conversation_handle, @type = message_type_name, @body = message_body FROM dbo.Orders), TIMEOUT 200;
             IF @type = N'DEFAULT' INSERT INTO dbo.Done (body) VALUES (CAST(@body AS nvarchar(50)));
             IF @h IS NOT NULL BEGIN {NOTE_UNREAD} END CONVERSATION @h; END;
             COMMIT;"
        );
        loop {
            self.admin.batch(&sql).await.unwrap();
        }
    }

    async fn cause(&mut self, incident: Incident) {
        match incident {
            Incident::CleanUp(options) => self.clean_up(options).await,
            Incident::SenderCleanUp(options) => {
                self.stop_worker().await;
                self.traffic(5, 10).await;
                self.end_senders_sides(options).await;
                self.traffic(3, 10).await;
                self.start_worker().await;
                self.traffic(3, 30).await;
            }
            Incident::NewQueue => {
                self.stop_worker().await;
                self.traffic(2, 10).await;
                self.for_each_dialog("").await;
                let deploy = format!("DROP SERVICE orders; DROP QUEUE dbo.Orders; {TARGET}");
                self.admin.batch(&deploy).await.unwrap();
                self.traffic(3, 50).await;
                self.start_worker().await;
            }
            Incident::Takeover => {
                self.stop_worker().await;
                self.traffic(2, 10).await;
                let traffic = async {
                    self.traffic(6, 100).await;
                    self.wait_until_drained().await;
                };
                tokio::select! {
                    biased;
                    () = traffic => {}
                    never = self.read_and_end() => never,
                }
                sleep(Duration::from_secs(1)).await;
                self.start_worker().await;
            }
            Incident::Restart(has_new_login) => {
                self.stop_worker().await;
                self.traffic(5, 10).await;
                self.close_replicas().await;
                self.start_replicas(has_new_login).await;
                self.traffic(2, 10).await;
                self.start_worker().await;
            }
            Incident::Cuts => {
                self.may_be_cut.set(true);
                let faults = self.server.emulator.faults();
                let commit = || Trigger::commit().of_application("producer");
                let _planned = [Fault::CutBefore, Fault::CutAfter].map(|fault| faults.plan(commit(), fault));
                self.clean_up("").await;
                let _planned = [Fault::CutAfter, Fault::CutBefore].map(|fault| faults.plan(commit(), fault));
                self.traffic(4, 50).await;
            }
            Incident::Deployment => self.deploy().await,
            Incident::Failure => self.fail_all_dialogs().await,
        }
    }

    async fn close_replicas(&self) {
        for replica in &self.replicas {
            replica.sender("web", "orders").close().await.unwrap();
        }
    }

    /// The first restart ends the dialogs, so that the stored messages are the first of their slots.
    async fn deploy(&mut self) {
        self.wait_until_drained().await;
        self.stop_worker().await;
        self.close_replicas().await;
        self.start_replicas(false).await;

        let delay = Duration::from_secs(3);
        for key in 0..KEYS {
            self.send_in(if key % 2 == 0 { Way::Delayed(delay) } else { Way::Scheduled(delay) }, key).await;
        }
        self.close_replicas().await;
        for key in 0..KEYS {
            self.wait_until_released(key).await;
        }

        self.start_replicas(false).await;
        self.traffic(2, 10).await;
        let handed =
            self.texts("SELECT CAST(slot AS nvarchar(36)) FROM ssbroker_internal.handed_slots;").await;
        assert_eq!(handed, [""; 0], "a deployment has handed slots to the pump");
        self.start_worker().await;
    }

    async fn fail_all_dialogs(&mut self) {
        self.stop_worker().await;
        self.reader_of_replies.take().unwrap().stop().await;
        self.traffic(5, 10).await;

        let fail = "ALTER DATABASE CURRENT SET ERROR_BROKER_CONVERSATIONS WITH ROLLBACK IMMEDIATE;";
        self.admin.batch(fail).await.unwrap();
        self.admin = Broker::connect(&self.server.emulator.connection_string("Shop")).await.unwrap();
        self.start_replicas(false).await;
        self.traffic(3, 10).await;
        self.start_worker().await;
        self.traffic(3, 30).await;
    }

    async fn wait_until_drained(&self) {
        let waiting = "(SELECT COUNT(*) FROM ssbroker_internal.outgoing WITH (NOLOCK))
            + (SELECT COUNT(*) FROM sys.transmission_queue WITH (NOLOCK) WHERE is_conversation_error = 0 AND is_end_of_dialog = 0)
            + (SELECT COUNT(*) FROM dbo.Orders WITH (NOLOCK) WHERE message_type_name = N'DEFAULT')";
        self.wait_for(waiting, "0").await;
    }

    /// Lets the worker take back the ends while the pump has a backlog, which a new dialog could overtake.
    async fn recover(&mut self) {
        self.wait_until_drained().await;
        // The pump and the senders notice the last ends.
        self.traffic(1, 10).await;
        sleep(Duration::from_secs(15)).await;

        self.stop_worker().await;
        self.traffic(6, 10).await;
        let pass_time = "UPDATE ssbroker_internal.foreign_ends SET noted = DATEADD(minute, -2, noted);";
        self.admin.batch(pass_time).await.unwrap();
        self.start_worker().await;
        self.traffic(6, 30).await;

        self.wait_until_drained().await;
        self.wait_for("SELECT ssbroker_internal.target_rule(N'orders')", "shared by record").await;
        self.wait_for("SELECT COUNT(*) FROM ssbroker_internal.handed_slots WITH (NOLOCK)", "0").await;
        self.traffic(2, 10).await;
        self.wait_for("SELECT COUNT(*) FROM ssbroker_internal.handed_slots WITH (NOLOCK)", "0").await;
    }

    async fn texts(&self, query: &str) -> Vec<String> {
        self.admin.batch(query).await.unwrap().into_rows().iter().map(|row| row.get(0).unwrap()).collect()
    }

    async fn audit(&mut self) {
        self.wait_until_drained().await;
        self.stop_worker().await;
        let unsent = self.texts("SELECT CONCAT(CAST(message_body AS nvarchar(50)), N': ', reason) FROM ssbroker.unsent WHERE to_service_name = N'orders';").await;
        assert_eq!(unsent, [""; 0]);

        let done = self.texts("SELECT body FROM dbo.Done ORDER BY id;").await;
        let mut latest = BTreeMap::new();
        for body in &done {
            let (key, number) = body.split_once(' ').unwrap();
            assert!(
                latest.insert(key, number) < Some(number),
                "{body} is repeated or out of order: {done:?}"
            );
        }

        let deleted = self.texts("SELECT body FROM dbo.Deleted;").await;
        let accepted = self.accepted.borrow();
        let missing =
            Vec::from_iter(accepted.iter().filter(|body| !done.contains(body) && !deleted.contains(body)));
        assert_eq!(missing, [""; 0]);
        assert!(done.len() > accepted.len() / 2, "only {} of {} were handled", done.len(), accepted.len());
    }
}

async fn play(seed: u64, server: Embedded) {
    let mut world = World::start(seed, server).await;
    let incidents = Incident::draw(seed, &mut world.random.borrow_mut());
    println!("SSBROKER_SIM_SEED={seed}: {incidents:?}");

    world.traffic(2, 10).await;
    for incident in incidents {
        world.cause(incident).await;
        if matches!(incident, Incident::Restart(_) | Incident::Deployment) {
            world.wait_until_drained().await;
        } else {
            world.recover().await;
        }
    }
    world.audit().await;
}

fn simulate(seeds: std::ops::Range<u64>) {
    let selection = Selection::from_environment(seeds);
    let start = std::time::Instant::now();
    for seed in (0..).map_while(|played| selection.seed(played, start.elapsed())) {
        on_virtual_time(seed, async |server| play(seed, server).await);
    }
}

#[test]
fn a_new_login_and_a_clean_up_stop_no_sender_and_reorder_no_key() {
    simulate(0..1);
}

#[test]
#[ignore = "slow, portable"]
fn more_seeds_stop_no_sender() {
    simulate(1..5);
}

#[test]
#[ignore = "slow"]
fn further_seeds_stop_no_sender() {
    simulate(5..25);
}
