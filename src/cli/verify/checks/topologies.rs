//! The library works for restricted users, for several clients at once, and between two databases.

use futures_util::future::try_join_all;

use super::super::databases::{ENABLE_BROKER, peer_of};
use super::super::problem::{Outcome, same};
use super::super::scratch::Scratch;
use super::receiving::{beside_worker, echo};
use super::sending::TYPE;
use crate::client::{Body, Broker, quote};

/// Enough keys to reach each of the 16 slots.
const KEYS: usize = 160;
/// The errors that deny ALTER DATABASE .. SET TRUSTWORTHY.
const NOT_SYSADMIN: [u32; 2] = [5011, 15247];

/// Creates a user who may send from `a_#` to `b_#`.
pub(super) async fn create_sender(scratch: &Scratch, user: &str) -> Outcome {
    let sql = format!(
        "CREATE USER [{user}] WITHOUT LOGIN; ALTER ROLE ssbroker_sender ADD MEMBER [{user}]; GRANT RECEIVE ON [qa_#] TO [{user}];
         GRANT REFERENCES ON CONTRACT::[DEFAULT] TO [{user}]; GRANT SEND ON SERVICE::[b_#] TO [{user}];"
    );
    scratch.run(&sql).await.map(drop)
}

/// Both clients start at once, so that they race for each slot. With two dialogs in a slot, a key would lose its order.
pub(super) async fn shared_dialogs(scratch: &Scratch) -> Outcome<String> {
    let mut clients = Vec::new();
    for user in ["u_#", "v_#"] {
        create_sender(scratch, user).await?;
        clients.push(scratch.connect_as(user).await?);
    }
    let senders: Vec<_> = clients.iter().map(|client| scratch.sender(client)).collect();
    for key in 0..KEYS {
        try_join_all(
            senders.iter().map(async |sender| sender.key(key).send(TYPE, Body::utf8("a message")).await),
        )
        .await?;
    }
    scratch.receive("qb_#", 2 * KEYS).await?;
    let dialogs = "SELECT COUNT(*) FROM sys.conversation_endpoints WITH (NOLOCK) WHERE is_initiator = 1 AND far_service = N'b_#';";
    scratch.expect(dialogs, "16").await?;
    Ok("two restricted clients that start together share the same 16 dialogs".to_owned())
}

/// The users have what `setup print grants` gives them.
pub(super) async fn restricted_users(scratch: &Scratch) -> Outcome<String> {
    scratch
        .run(
            "CREATE USER [v_#] WITHOUT LOGIN; ALTER AUTHORIZATION ON SERVICE::[b_#] TO [v_#]; GRANT RECEIVE ON [qb_#] TO [v_#];
             ALTER ROLE ssbroker_consumer ADD MEMBER [v_#]; ALTER ROLE ssbroker_sender ADD MEMBER [v_#];",
        )
        .await?;
    create_sender(scratch, "u_#").await?;
    scratch.run("ALTER AUTHORIZATION ON SERVICE::[a_#] TO [u_#];").await?;
    let sender = scratch.connect_as("u_#").await?;
    let consumer = scratch.connect_as("v_#").await?;
    exchange(scratch, &sender, &consumer, &scratch.name("b_#")).await?;
    Ok("a sender and a consumer with the documented permissions exchange messages, a request and its reply"
        .to_owned())
}

pub(super) async fn two_databases(scratch: &Scratch) -> Outcome<String> {
    let peer = peer_of(&scratch.database);
    for database in [&scratch.database, &peer] {
        let trusted = scratch.run(&format!("ALTER DATABASE {} SET TRUSTWORTHY ON;", quote(database))).await;
        trusted.map_err(|problem| {
            problem.skip_on(&NOT_SYSADMIN, "only a sysadmin can make a database TRUSTWORTHY")
        })?;
    }
    let consumer = scratch.connect(|options| options.with_database(&peer)).await?;
    // The service has the name of its database, which no other database of the server uses.
    let objects =
        format!("CREATE QUEUE [qb_#]; CREATE SERVICE {} ON QUEUE [qb_#] ([DEFAULT]);", quote(&peer));
    for sql in [ENABLE_BROKER, &objects] {
        consumer.batch(&scratch.statement(sql)).await?;
    }
    scratch.broker.share_dialogs(&peer);
    exchange(scratch, &scratch.broker, &consumer, &peer).await?;
    Ok("messages, a request and its reply cross from one database to another".to_owned())
}

/// Sends messages with a key, one in a transaction, and a request from `a_#` to a service on the consumer's `qb_#`.
async fn exchange(scratch: &Scratch, client: &Broker, consumer: &Broker, service: &str) -> Outcome {
    let sender = client.sender(scratch.name("a_#"), service);
    let bodies = ["the first message", "the second message"].map(Body::utf8);
    sender.key("one").send(TYPE, bodies[0].clone()).await?;
    let mut transaction = client.begin().await?;
    transaction.send(&sender.key("one"), TYPE, bodies[1].clone()).await?;
    transaction.commit().await?;
    same("the messages", &scratch.inbox(consumer, "qb_#").await?.take(bodies.len()).await?, &bodies)?;
    sender.close().await?;
    let ask = async {
        let question = Body::utf8("a question");
        let request = client.request(scratch.name("a_#"), service, TYPE, question.clone());
        same("the reply", &request.timeout(scratch.wait_limit).await?.body, &question)
    };
    beside_worker(scratch, consumer, echo, ask).await
}
