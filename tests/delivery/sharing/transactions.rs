//! Every committed row has exactly one message, and no other message exists.
//!
//! Replicas with a restricted login run transactions side by side. A seed draws for each whether it uses `transact`, which
//! statements it defers, where its messages go, and whether its caller cancels it. Meanwhile responses are lost, sessions lose
//! deadlocks, the server fails over, and an operator ends dialogs. One target has a worker. The other has a reader that ends each
//! conversation, so its keys go through the pump.

use std::cell::RefCell;
use std::time::Duration;

use fastrand::Rng;
use futures_util::future::join_all;
use ssbroker::{Body, Broker, Delivery, ErrorKind, HandlerResult, Result, Sender, Transaction};
use ssbroker_emulator::{Fault, Trigger};
use tokio::time::{Instant, sleep, timeout};

use crate::delivery::logins::{as_user, create_user};
use crate::delivery::runtime::on_virtual_time;
use crate::delivery::seeds::Selection;
use crate::support::{Embedded, Link, poll, run_script};

const TASKS: usize = 6;
const TRANSACTIONS: usize = 12;
/// `transact` starts no attempt after 30 seconds, and pauses for less than a second before each.
const LAST_REPEAT_AFTER: Duration = Duration::from_secs(29);

const OBJECTS: &str = "CREATE QUEUE dbo.Web WITH POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE SERVICE web ON QUEUE dbo.Web;
    CREATE QUEUE dbo.Orders WITH POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]);
    CREATE QUEUE dbo.Legacy WITH POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE SERVICE legacy ON QUEUE dbo.Legacy ([DEFAULT]);
    CREATE TABLE dbo.Accounts (id int PRIMARY KEY, bookings int NOT NULL); INSERT INTO dbo.Accounts VALUES (0, 0), (1, 0), (2, 0);
    CREATE TABLE dbo.Stored (body nvarchar(50) NOT NULL);
    CREATE TABLE dbo.Arrived (body nvarchar(50) NOT NULL);
    ALTER ROLE ssbroker_sender ADD MEMBER app; GRANT RECEIVE ON dbo.Web TO app; GRANT REFERENCES ON CONTRACT::[DEFAULT] TO app;
    GRANT INSERT ON dbo.Stored TO app; GRANT SELECT, UPDATE ON dbo.Accounts TO app;";

/// Ends the conversation `@h` of `QUEUE`, after it has noted its unread messages.
const READ_AND_END: &str =
    "RECEIVE message_type_name, message_body FROM QUEUE INTO @unread WHERE conversation_handle = @h;
    INSERT INTO dbo.Arrived SELECT CAST(body AS nvarchar(50)) FROM @unread WHERE type = N'DEFAULT';
    END CONVERSATION @h;";
const BEGIN: &str = "SET XACT_ABORT ON; DECLARE @h uniqueidentifier; DECLARE @unread TABLE (type sysname, body varbinary(max));
    BEGIN TRANSACTION;";

/// One row with its message.
struct Booking {
    body: String,
    account: i32,
    sender: Sender,
    is_deferred: bool,
}

struct World {
    server: Embedded,
    admin: Broker,
    replicas: Vec<Broker>,
    _link: Link,
    random: RefCell<Rng>,
    /// The bodies of the transactions that have reported a commit, and of those that have reported that there was none.
    committed: RefCell<Vec<String>>,
    rolled_back: RefCell<Vec<String>>,
}

async fn book(tx: &mut Transaction, bookings: &[Booking]) -> Result<()> {
    const SQL: &str =
        "UPDATE dbo.Accounts SET bookings += 1 WHERE id = @P1; INSERT INTO dbo.Stored VALUES (@P2);";
    for booking in bookings {
        let values = [booking.account.into(), booking.body.as_str().into()];
        if booking.is_deferred {
            tx.execute_deferred(SQL, &values).await?;
        } else {
            tx.execute(SQL, &values).await?;
        }
        tx.send(&booking.sender, "DEFAULT", Body::utf16(&booking.body)).await?;
    }
    Ok(())
}

async fn handle(delivery: Delivery) -> HandlerResult {
    let body = delivery.message().body.to_text()?;
    delivery.execute_deferred("INSERT INTO dbo.Arrived VALUES (@P1)", &[body.into()]).await
}

impl World {
    async fn start(seed: u64, server: Embedded) -> Self {
        let admin = server.create_database("Shop").await;
        admin.install().await.unwrap().into_result().unwrap();
        run_script(&admin, include_str!("../../../sql/18-roles.sql")).await;
        admin.batch(&(create_user("app") + OBJECTS)).await.unwrap();

        let link = Link::to(&server.emulator).await;
        link.delay(1..=3, seed);
        let connection = as_user(&link.route(&server.emulator.connection_string("Shop")), "app");
        let options = format!("{connection};Encrypt=danger_plaintext;Application Name=producer");
        let replicas = join_all((0..2).map(|_| async { Broker::connect(&options).await.unwrap() })).await;

        let random = RefCell::new(Rng::with_seed(seed));
        Self {
            server,
            admin,
            replicas,
            _link: link,
            random,
            committed: RefCell::default(),
            rolled_back: RefCell::default(),
        }
    }

    fn draw(&self, below: u64) -> u64 {
        self.random.borrow_mut().u64(..below)
    }

    fn draw_booking(&self, replica: &Broker, body: String) -> Booking {
        let sender = replica.sender("web", ["orders", "legacy"][self.draw(2) as usize]);
        let sender = match self.draw(5) {
            0 => sender,
            1 => sender.delay(Duration::from_millis(200)),
            _ => sender.key(self.draw(4)),
        };
        Booking { body, account: self.draw(3) as i32, sender, is_deferred: self.draw(3) > 0 }
    }

    async fn run_transaction(&self, replica: &Broker, name: &str) {
        let lines = 0..=self.draw(3);
        let bookings = Vec::from_iter(lines.map(|line| self.draw_booking(replica, format!("{name}.{line}"))));
        let repeats = self.draw(2) == 0;
        let work = async {
            if repeats {
                return replica.transact(async |tx| book(tx, &bookings).await).await;
            }
            let mut tx = replica.begin().await?;
            book(&mut tx, &bookings).await?;
            tx.commit().await
        };

        let patience = if self.draw(6) == 0 { self.draw(20) } else { 600_000 };
        let begun = Instant::now();
        let outcome = match timeout(Duration::from_millis(patience), work).await {
            Ok(Ok(())) => &self.committed,
            Ok(Err(error)) if error.kind() != ErrorKind::CommitUnknown => {
                let was_to_repeat = repeats && begun.elapsed() < LAST_REPEAT_AFTER;
                assert!(error.is_retryable() && !was_to_repeat, "{name}: {error:?}");
                &self.rolled_back
            }
            Ok(Err(_)) | Err(_) => return,
        };
        outcome.borrow_mut().extend(bookings.into_iter().map(|booking| booking.body));
    }

    async fn traffic(&self) {
        let task = async |task: usize| {
            for number in 0..TRANSACTIONS {
                self.run_transaction(&self.replicas[task % 2], &format!("{task}.{number}")).await;
                sleep(Duration::from_millis(self.draw(100))).await;
            }
        };
        join_all((0..TASKS).map(task)).await;
    }

    async fn disturb(&self) -> ! {
        let faults = self.server.emulator.faults();
        loop {
            sleep(Duration::from_millis(self.draw(150))).await;
            let trigger = match self.draw(3) {
                0 => Trigger::commit(),
                1 => Trigger::statement().containing("dbo.Stored"),
                _ => Trigger::statement().containing("SEND ON"),
            };
            match self.draw(8) {
                0 => self.clean_up().await,
                1 => faults.fail_over(),
                draw => {
                    let fault =
                        [Fault::CutBefore, Fault::CutAfter, Fault::Deadlock][draw as usize % 3].clone();
                    faults.plan(trigger.of_application("producer"), fault);
                }
            }
        }
    }

    /// Ends the target's side of one dialog to the worker.
    async fn clean_up(&self) {
        let open = "SELECT TOP (1) @h = e.conversation_handle
            FROM sys.conversation_endpoints AS e WITH (NOLOCK) JOIN sys.services AS s ON s.service_id = e.service_id
            WHERE s.name = N'orders' AND e.state = 'CO';";
        self.end_conversation(open, "dbo.Orders").await;
    }

    async fn read_by_hand(&self) -> ! {
        let waiting =
            "SELECT TOP (1) @h = conversation_handle FROM dbo.Legacy WITH (NOLOCK) ORDER BY queuing_order;";
        loop {
            self.end_conversation(waiting, "dbo.Legacy").await;
            sleep(Duration::from_millis(20)).await;
        }
    }

    async fn end_conversation(&self, choose: &str, queue: &str) {
        let end = READ_AND_END.replace("QUEUE", queue);
        let sql = format!("{BEGIN} {choose} IF @h IS NOT NULL BEGIN SET NOCOUNT ON; {end} END; COMMIT;");
        if let Err(error) = self.admin.batch(&sql).await {
            assert!(
                error.dialog_is_over() || error.is_retryable() || error.is_connection_lost(),
                "{error:?}"
            );
        }
    }

    async fn bodies(&self, table: &str) -> Vec<String> {
        let sql = format!("SELECT body FROM {table} ORDER BY body;");
        self.admin.batch(&sql).await.unwrap().deserialize().unwrap()
    }

    async fn audit(&self) {
        self.server.emulator.faults().clear();
        for replica in &self.replicas {
            // This repairs the dialogs that a clean-up has ended. It may not wait for the slow reader.
            if let Err(error) = replica.sender("web", "orders").flush().await {
                assert!(error.is_retryable(), "{error:?}");
            }
        }

        let waiting = "SELECT (SELECT COUNT(*) FROM ssbroker_internal.outgoing) + (SELECT COUNT(*) FROM ssbroker.delayed_messages)
            + (SELECT COUNT(*) FROM dbo.Orders WHERE message_type_name = N'DEFAULT')
            + (SELECT COUNT(*) FROM dbo.Legacy WHERE message_type_name = N'DEFAULT');";
        let is_drained = || async {
            sleep(Duration::from_secs(1)).await;
            let count: i32 = self.admin.batch(waiting).await.unwrap().first_row().unwrap().get(0).unwrap();
            if count == 0 { Ok(()) } else { Err(count) }
        };
        poll(Duration::from_secs(300), is_drained).await.unwrap();

        let stored = self.bodies("dbo.Stored").await;
        assert!(stored.windows(2).all(|pair| pair[0] != pair[1]), "a statement has run twice: {stored:?}");
        assert_eq!(self.bodies("dbo.Arrived").await, stored);
        assert!(self.committed.borrow().iter().all(|body| stored.contains(body)));
        assert!(self.rolled_back.borrow().iter().all(|body| !stored.contains(body)));
        assert!(self.committed.borrow().len() > TASKS * TRANSACTIONS / 2, "{:?}", self.committed);
    }
}

async fn play(seed: u64, server: Embedded) {
    println!("SSBROKER_SIM_SEED={seed}");
    let world = World::start(seed, server).await;
    let run = async {
        tokio::select! {
            biased;
            () = world.traffic() => {}
            never = world.disturb() => never,
        }
        world.audit().await;
    };
    let beside_reader = async {
        tokio::select! {
            biased;
            () = run => {}
            never = world.read_by_hand() => never,
        }
    };
    world.admin.worker("dbo.Orders", handle).readers(2).run_until(beside_reader).await.unwrap();
}

fn simulate(seeds: std::ops::Range<u64>) {
    let selection = Selection::from_environment(seeds);
    let start = std::time::Instant::now();
    for seed in (0..).map_while(|played| selection.seed(played, start.elapsed())) {
        on_virtual_time(seed, async |server| play(seed, server).await);
    }
}

#[test]
#[ignore = "slow, portable"]
fn every_committed_row_has_exactly_one_message() {
    simulate(0..3);
}

#[test]
#[ignore = "slow"]
fn further_seeds_keep_rows_and_messages_together() {
    simulate(3..50);
}
