//! Each method of `Authentication` logs a command in, and each failure is explained without a secret.

use ssbroker_emulator::Emulator;
use tokio::process::Command;

use super::endpoint::{Answer, HEADER_SECRET, TokenEndpoint};
use super::server::Server;

const PRINCIPAL: &str = "Authentication=Active Directory Service Principal;User ID=app;Password=app/s3cret";
const MANAGED: &str = "Authentication=Active Directory Managed Identity";
const RESOURCE: &str = "https%3A%2F%2Fdatabase.windows.net%2F";

fn queues(server: &Server, endpoint: &TokenEndpoint, login: &str) -> Command {
    let mut command = endpoint.program(&["queues"]);
    command.env("SSBROKER_CONNECTION", server.connection(login));
    command
}

/// Runs the command, expects the exit code, and returns its standard error.
async fn expect_exit(code: i32, command: &mut Command, endpoint: &TokenEndpoint) -> String {
    let output = command.output().await.unwrap();
    let said = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(code), "{said}");
    endpoint.assert_no_secret_in(&said);
    said
}

#[tokio::test]
async fn a_managed_identity_logs_in_with_user_id_as_its_client_id() {
    let server = Server::start().await;
    let endpoint = TokenEndpoint::start(&server, &[]).await;
    for login in
        [MANAGED, "Authentication=ActiveDirectoryMSI;UID=mine", "authentication=activedirectorydefault"]
    {
        expect_exit(0, &mut queues(&server, &endpoint, login), &endpoint).await;
    }
    let request =
        |more| format!("GET /msi/token?api-version=2019-08-01&resource={RESOURCE}{more} {HEADER_SECRET} ");
    assert_eq!(endpoint.requests(), [request(""), request("&client_id=mine"), request("")]);
}

#[tokio::test]
async fn a_service_principal_uses_the_tenant_of_the_environment_or_else_that_of_the_server() {
    let server = Server::start_with(Emulator::builder().token_authority("https://login.invalid/named")).await;
    let endpoint = TokenEndpoint::start(&server, &[]).await;
    expect_exit(0, queues(&server, &endpoint, PRINCIPAL).env("AZURE_TENANT_ID", "set"), &endpoint).await;
    expect_exit(0, &mut queues(&server, &endpoint, PRINCIPAL), &endpoint).await;
    let variables =
        [("AZURE_CLIENT_ID", "app"), ("AZURE_CLIENT_SECRET", "app/s3cret"), ("AZURE_TENANT_ID", "set")];
    let mut by_default = queues(&server, &endpoint, "Authentication=Active Directory Default");
    expect_exit(0, by_default.envs(variables), &endpoint).await;

    let form = format!(
        "client_id=app&client_secret=app%2Fs3cret&grant_type=client_credentials&scope={RESOURCE}%2F.default"
    );
    let expected = ["set", "named", "set"].map(|tenant| format!("POST /{tenant}/oauth2/v2.0/token - {form}"));
    assert_eq!(endpoint.requests(), expected);
}

#[tokio::test]
async fn a_workload_identity_exchanges_the_token_of_its_file() {
    let server = Server::start().await;
    let endpoint = TokenEndpoint::start(&server, &[]).await;
    std::fs::write(server.file("federated"), "federated-s3cret").unwrap();
    let mut command = queues(&server, &endpoint, "Authentication=ActiveDirectoryWorkloadIdentity");
    command.envs([("AZURE_CLIENT_ID", "pod"), ("AZURE_TENANT_ID", "corp")]);
    let said = expect_exit(2, &mut command, &endpoint).await;
    assert!(said.contains("needs the variable AZURE_FEDERATED_TOKEN_FILE"), "{said}");

    expect_exit(0, command.env("AZURE_FEDERATED_TOKEN_FILE", server.file("federated")), &endpoint).await;
    let request = endpoint.requests().concat();
    assert!(
        request.starts_with("POST /corp/oauth2/v2.0/token - client_assertion=federated-s3cret&"),
        "{request}"
    );
    assert!(request.contains("&client_id=pod&"), "{request}");
}

#[tokio::test]
async fn a_failing_endpoint_is_retried() {
    let server = Server::start().await;
    let endpoint =
        TokenEndpoint::start(&server, &[Answer::Status(503), Answer::Malformed, Answer::Status(429)]).await;
    expect_exit(0, &mut queues(&server, &endpoint, MANAGED), &endpoint).await;
    assert_eq!(endpoint.requests().len(), 4);
}

#[tokio::test]
async fn a_rejected_secret_is_reported_at_once_and_is_not_repeated() {
    let server = Server::start().await;
    let endpoint = TokenEndpoint::start(&server, &[Answer::Status(401), Answer::Status(400)]).await;
    for (login, expected) in [(PRINCIPAL, "HTTP 401: AADSTS7000215"), (MANAGED, "HTTP 400")] {
        let said = expect_exit(3, &mut queues(&server, &endpoint, login), &endpoint).await;
        assert!(said.contains("cannot get an access token") && said.contains(expected), "{said}");
    }
    assert_eq!(endpoint.requests().len(), 2);
}

#[tokio::test]
async fn an_unsupported_method_names_the_supported_ones_and_no_function() {
    let server = Server::start().await;
    let endpoint = TokenEndpoint::start(&server, &[]).await;
    for method in
        ["Active Directory Password;UID=u;PWD=s3cret", "ActiveDirectoryInteractive", "Magic", "AccessToken"]
    {
        let mut command = queues(&server, &endpoint, &format!("Authentication={method}"));
        let said = expect_exit(2, &mut command, &endpoint).await;
        assert!(said.contains("Active Directory Managed Identity") && !said.contains("::"), "{said}");
    }
    assert!(endpoint.requests().is_empty());
}
