//! Connection URLs on the command line and in the activator's configuration, and passwords in the wrong place.

use super::at_server::AtServer;
use super::messages::SHOP;
use crate::support::{Ended, without_server};

const MARK: &str = "Zq7marked";

#[tokio::test]
async fn every_form_of_url_reaches_the_server() {
    let server = AtServer::start(SHOP).await;
    server
        .batch("CREATE LOGIN app WITH PASSWORD = 'p@ss;W/0rd'; ALTER SERVER ROLE sysadmin ADD MEMBER app;")
        .await;
    let address = server.emulator().address();
    for url in [
        format!(
            "jdbc:sqlserver://{address};databaseName=Sales;user=app;password={{p@ss;W/0rd}};trustServerCertificate=true"
        ),
        format!("sqlserver://{address};database=Sales;user=app;password={{p@ss;W/0rd}};encrypt=false"),
        format!("sqlserver://app:p%40ss%3BW%2F0rd@{address}?database=Sales&encrypt=disable"),
        format!(
            "mssql+pyodbc://app:p%40ss%3BW%2F0rd@{address}/Sales?driver=ODBC+Driver+18&TrustServerCertificate=yes"
        ),
    ] {
        let ended = Ended::from(without_server(&["queues", "--connection", &url]).output().await.unwrap());
        assert!(ended.code == Some(0) && ended.out.contains("OrderQueue"), "{url}: {ended:?}");
    }
}

#[tokio::test]
async fn a_password_in_the_wrong_place_of_a_command_line_is_not_repeated() {
    // No command gets as far as connecting.
    let string = format!("Server=127.0.0.1,1;User ID=sa;Password={MARK}");
    let url = format!("mssql://sa:{MARK}@127.0.0.1:1/Sales");
    let (assignment, attached) = (format!("password={MARK}"), format!("--max={url}"));
    let lines: [&[&str]; 12] = [
        &[&url],
        &["queues", &string],
        &["queues", "-S", &url, "-U", "sa"],
        &["queues", "-S", &string],
        &["queues", "-S", "127.0.0.1,1", "-U", &url],
        &["queues", "-S", "127.0.0.1,1", "-d", &string],
        &["queues", "--connection", "Server=127.0.0.1,1;Password=two", MARK],
        &["queues", "-l", &string],
        &["peek", "dbo.Q", &attached],
        &["doctor", &string],
        &["activator", "check", &url],
        &["setup", "run", "-v", &assignment, "-"],
    ];
    for line in lines {
        let ended = Ended::from(without_server(line).output().await.unwrap());
        assert_eq!(ended.code, Some(2), "{line:?}: {ended:?}");
        assert!(
            ended.err.starts_with("error: ") && !format!("{ended:?}").contains(MARK),
            "{line:?}: {ended:?}"
        );
    }
    let ended =
        Ended::from(without_server(&["queues", "--connection", &url, "--jsno"]).output().await.unwrap());
    assert!(ended.err.contains("'--jsno'") && !ended.err.contains(MARK), "{ended:?}");
}

#[tokio::test]
async fn a_configuration_that_cannot_be_read_does_not_show_its_password() {
    let folder = tempfile::tempdir().unwrap();
    let toml =
        |value: String| ("activator.toml", format!("[[notification]]\nname = \"n\"\nconnection = {value}\n"));
    let reference = include_str!("../../activator-config/EAService.config");
    let (before, _) = reference.rsplit_once("<Unencrypted>").unwrap();
    let (_, after) = reference.rsplit_once("</Unencrypted>").unwrap();
    let xml = |password: String| {
        let string = format!("server=db;user id=u;password={password}");
        ("EAService.config", format!("{before}<Unencrypted>{string}</Unencrypted>{after}"))
    };
    for (name, text) in [
        toml(format!("mssql://sa:{MARK}@db")),
        toml(format!("\"server=db;user=u;password=a\"{MARK}\"")),
        toml(format!("\"server=db;user=u;password=a\\{MARK}\"")),
        toml(format!("\"server=db;user=u;\npassword={MARK}\"")),
        toml(format!("\"server=db;user=u;password=a;b=c;{MARK}=d;e\"")),
        toml(format!("\"postgres://u:{MARK}@db?a=b\"")),
        xml(format!("a<{MARK}")),
        xml(format!("a<{MARK}>b")),
        xml(format!("a<{MARK}/>b")),
        xml(format!("a</{MARK}>b")),
        xml(format!("a<{MARK}:x/>")),
        xml(format!("a&{MARK};")),
    ] {
        let file = folder.path().join(name);
        std::fs::write(&file, &text).unwrap();
        let output = without_server(&["activator", "check", file.to_str().unwrap()]).output().await.unwrap();
        let ended = Ended::from(output);
        assert!(ended.code == Some(1) && !format!("{ended:?}").contains(MARK), "{text}: {ended:?}");
    }
}
