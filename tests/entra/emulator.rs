//! The emulator accepts the access tokens that it knows, for as long as they are valid.

use std::process::Stdio;

use ssbroker::client::{Broker, BrokerOptions, Result, TokenProvider};
use ssbroker_emulator::{Clock, Emulator};
use tokio::io::{AsyncBufReadExt, BufReader};

use super::server::{HOUR, LOGIN, Server, login_of};
use crate::support::without_server;

struct Fixed(String);

impl TokenProvider for Fixed {
    async fn token(&self) -> Result<String> {
        Ok(self.0.clone())
    }
}

async fn connect(connection: &str, token: &str) -> Result<Broker> {
    let options: BrokerOptions = connection.parse()?;
    Broker::with_options(options.with_token_provider(Fixed(token.to_owned()))).await
}

async fn rejection(connection: &str, token: &str) -> String {
    let error = connect(connection, token).await.unwrap_err();
    assert_eq!(error.server_number(), Some(18456), "{error}");
    assert!(!format!("{error:?}").contains(token));
    error.server().unwrap().to_string()
}

#[tokio::test]
async fn a_token_logs_in_until_it_expires_and_its_session_outlives_it() {
    let (clock, hands) = Clock::manual(Clock::real().now());
    let server = Server::start_with(Emulator::builder().clock(clock)).await;
    let connection = server.connection("Authentication=AccessToken");
    let token = server.emulator.access_tokens().issue(LOGIN, HOUR);
    let broker = connect(&connection, &token).await.unwrap();
    assert!(rejection(&connection, "made-up").await.contains("does not know this token"));

    hands.advance(HOUR);
    assert!(rejection(&connection, &token).await.contains("the token is expired"));
    assert_eq!(login_of(&broker).await, LOGIN);
}

#[tokio::test]
async fn an_external_login_has_no_password_and_can_be_disabled() {
    let server = Server::start().await;
    let query = format!("SELECT type_desc FROM sys.server_principals WHERE name = '{LOGIN}'");
    let kind: String = server.owner.batch(&query).await.unwrap().first_row().unwrap().get(0).unwrap();
    assert_eq!(kind, "EXTERNAL_LOGIN");
    let error = Broker::connect(&server.connection(&format!("User ID={LOGIN};Password="))).await.unwrap_err();
    assert_eq!(error.server_number(), Some(18456));

    server.emulator.access_tokens().accept("chosen-by-the-test", LOGIN, HOUR);
    let connection = server.connection("Authentication=AccessToken");
    connect(&connection, "chosen-by-the-test").await.unwrap();
    server.owner.batch(&format!("ALTER LOGIN [{LOGIN}] DISABLE")).await.unwrap();
    assert!(rejection(&connection, "chosen-by-the-test").await.contains("is disabled"));
}

#[tokio::test]
async fn the_command_writes_a_token_that_logs_in() {
    let folder = tempfile::tempdir().unwrap();
    let mut command = without_server(&["emulator", "--listen", "127.0.0.1:0", "--certificate", "server.pem"]);
    command.args(["--token-file", "sa=token"]).current_dir(folder.path()).kill_on_drop(true);
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
    let first = BufReader::new(child.stdout.take().unwrap()).lines().next_line().await.unwrap().unwrap();
    let address = first.strip_prefix("listening on ").unwrap().replace(':', ",");

    let certificate = folder.path().join("server.pem");
    let connection =
        format!("Server={address};Authentication=AccessToken;ServerCertificate={}", certificate.display());
    let token = std::fs::read_to_string(folder.path().join("token")).unwrap();
    assert_eq!(login_of(&connect(&connection, &token).await.unwrap()).await, "sa");
}
