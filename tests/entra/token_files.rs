//! `Access Token=${file:PATH}` is read for each new connection.

use ssbroker::client::{Broker, BrokerOptions, ErrorKind};

use super::server::{HOUR, LOGIN, Server, login_of};

fn options(server: &Server) -> BrokerOptions {
    server.connection(&format!("Access Token=${{file:{}}}", server.file("token").display())).parse().unwrap()
}

#[tokio::test]
async fn each_connection_reads_the_file_again() {
    let server = Server::start().await;
    let (options, tokens) = (options(&server), server.emulator.access_tokens());
    std::fs::write(server.file("token"), tokens.issue(LOGIN, HOUR) + "\n").unwrap();
    assert_eq!(login_of(&Broker::with_options(options.clone()).await.unwrap()).await, LOGIN);

    // As Windows PowerShell writes it.
    let text = format!("\u{feff}{}\r\n", tokens.issue("sa", HOUR));
    std::fs::write(server.file("token"), text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>())
        .unwrap();
    assert_eq!(login_of(&Broker::with_options(options).await.unwrap()).await, "sa");
}

#[tokio::test]
async fn a_file_without_a_token_is_an_error_that_can_be_retried_and_does_not_quote_it() {
    let server = Server::start().await;
    let long = "s3cret".repeat(6000);
    for (content, reason) in [
        (None, "cannot read the access token from"),
        (Some("\n"), "the token is empty"),
        (Some("{\n  \"accessToken\": \"s3cret\"\n}"), "one line of ASCII"),
        (Some(&long), "longer than 32 KiB"),
    ] {
        content.inspect(|content| std::fs::write(server.file("token"), content).unwrap());
        let error = Broker::with_options(options(&server)).await.unwrap_err();
        assert!(error.kind() == ErrorKind::Connect && error.to_string().contains(reason), "{error}");
        assert!(!format!("{error:?}").contains("s3cret"));
    }
}

#[tokio::test]
async fn the_longest_token_logs_in_from_the_string_itself_and_does_not_print() {
    let server = Server::start().await;
    let token = "s3cret-t".repeat(4096);
    server.emulator.access_tokens().accept(&token, LOGIN, HOUR);
    let broker = Broker::connect(&server.connection(&format!("Access Token={token}"))).await.unwrap();
    assert_eq!(login_of(&broker).await, LOGIN);
    assert!(!format!("{broker:?}").contains("s3cret"));
}
