//! Kerberos logins of Windows accounts to the emulator through a real KDC, from the library, the activator and the
//! command line. The tests follow `docs/operations/windows-login.md` as printed.
//!
//! The Kerberos library is configured through environment variables, so each login runs in a separate process.

mod domain;
mod server;

use std::io::{BufRead, BufReader};
use std::process::{Command, Output, Stdio};
use std::time::{Duration, Instant};

use ssbroker::client::Broker;

use domain::{Domain, PASSWORD, expect_success};
use server::Server;

/// Tries each connection string in a child process with the settings of `command`. Returns one result line for each.
fn probe(mut command: Command, connections: &[String]) -> Vec<String> {
    command.args(["--ignored", "--exact", "windows_login::connect_as_told", "--nocapture"]);
    let output = command.env("PROBE", connections.join("\n")).output().unwrap();
    expect_success(&output);
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    let lines: Vec<String> =
        said.lines().filter_map(|line| line.split_once("PROBED ")).map(|(_, line)| line.to_owned()).collect();
    assert_eq!(lines.len(), connections.len(), "{said}");
    lines
}

fn this_program(domain: &Domain) -> Command {
    domain.command(std::env::current_exe().unwrap())
}

/// The child process of [`probe`].
#[tokio::test]
#[ignore = "needs a process with Kerberos set up; the tests below start it"]
async fn connect_as_told() {
    let connections = std::env::var("PROBE").unwrap_or_default();
    for connection in connections.lines() {
        println!("PROBED {}", connect(connection).await.unwrap_or_else(|error| error.to_string()));
    }
}

async fn connect(connection: &str) -> ssbroker::client::Result<String> {
    let broker = Broker::connect(connection).await?;
    let results = broker.batch("SELECT SUSER_SNAME() AS name, REPLICATE(N'x', 4000) AS filling").await?;
    let row = results.first_row().unwrap();
    assert_eq!(row.get::<String>("filling")?.len(), 4000);
    row.get::<String>("name")
}

#[test]
#[ignore = "slow"]
fn a_windows_account_logs_in_from_the_library_with_a_keytab_however_the_connection_is_encrypted() {
    let Some(domain) = Domain::start() else { return };
    let server = Server::start(&domain);
    let certificate = domain.path("server.pem");
    let connections = [
        "Encrypt=false".to_owned(),
        "Encrypt=true;TrustServerCertificate=true".to_owned(),
        format!("Encrypt=true;ServerCertificate={}", certificate.display()),
        "Encrypt=danger_plaintext".to_owned(),
        format!("Encrypt=false;Server SPN=MSSQLSvc/localhost:{}", server.port),
        "Encrypt=true".to_owned(),
        format!("ServerCertificate={};HostNameInCertificate=db.corp.example", certificate.display()),
    ];
    let mut command = this_program(&domain);
    command.env("KRB5_CLIENT_KTNAME", make_keytab(&domain)).env("KRB5CCNAME", domain.cache("tickets"));
    let said = probe(command, &connections.map(|rest| server.connection(&rest)));
    let (logged_in, refused) = said.split_at(5);
    assert!(logged_in.iter().all(|line| line == "CORP\\orders"), "{said:?}");
    assert!(
        refused[0].contains("TrustServerCertificate=true") && refused[0].contains("ServerCertificate"),
        "{said:?}"
    );
    assert!(refused[1].contains("HostNameInCertificate"), "{said:?}");
}

#[test]
#[ignore = "slow"]
fn an_old_file_logs_in_to_a_local_server_with_a_self_signed_certificate() {
    let Some(domain) = Domain::start() else { return };
    let server = Server::start(&domain);
    domain.ticket_by_password();
    let check = |keywords: &str| {
        let text = include_str!("../../samples/activated/EAService.config")
            .replace("server=DB1;", &server.connection(keywords))
            .replace("//orders/Notifications", "//notify")
            .replace("OrderQueue", "Orders");
        std::fs::write(domain.path("EAService.config"), text).unwrap();
        let mut command = domain.command(crate::support::PROGRAM);
        command.args(["activator", "check", "--live"]).arg(domain.path("EAService.config"));
        command.env("KRB5CCNAME", domain.cache("orders")).output().unwrap()
    };

    expect_success(&check(""));
    let checked = check("Encrypt=true;");
    let said = String::from_utf8_lossy(&checked.stdout);
    assert!(!checked.status.success() && said.contains("TrustServerCertificate=true"), "{said}");
}

/// The keytab of `orders`, made with its password.
fn make_keytab(domain: &Domain) -> String {
    let keytab = domain.path("orders.keytab");
    let script = format!(
        "printf '%s\\n' 'addent -password -p orders@CORP.EXAMPLE -k 1 -f' '{PASSWORD}' 'wkt {}' | ktutil",
        keytab.display()
    );
    expect_success(&domain.command("sh").args(["-c", &script]).output().unwrap());
    format!("FILE:{}", keytab.display())
}

#[test]
#[ignore = "slow"]
fn every_cause_of_a_failed_login_is_told_with_its_cure() {
    let Some(domain) = Domain::start() else { return };
    let server = Server::start(&domain);
    let here = [server.connection("Encrypt=false")];
    let with = |cache: &str| {
        let mut command = this_program(&domain);
        command.env("KRB5CCNAME", domain.cache(cache));
        command
    };
    let expect = |said: Vec<String>, words: &[&str]| {
        assert!(words.iter().all(|word| said[0].contains(word)), "{words:?} are not all in {said:?}");
    };
    domain.ticket("short", 1);
    expect(probe(with("none"), &here), &["no Kerberos ticket", "kinit", "KRB5_CLIENT_KTNAME"]);
    domain.ticket("stranger", 600);
    expect(probe(with("stranger"), &here), &["no login for the account", "CREATE LOGIN", "18456"]);
    let elsewhere = [here[0].replace("localhost", "127.0.0.1")];
    let spn = format!("setspn -S MSSQLSvc/127.0.0.1:{}", server.port);
    expect(probe(with("stranger"), &elsewhere), &[&spn, "not by an address"]);
    // A ticket is still valid during the second in which it expires.
    let begun = Instant::now();
    let expired = loop {
        let said = probe(with("short"), &here);
        if !said[0].contains("18456") || begun.elapsed() > Duration::from_secs(30) {
            break said;
        }
    };
    expect(expired, &["ticket has expired", "kinit"]);
    let nothing = "[libdefaults]\n dns_lookup_kdc = false\n dns_canonicalize_hostname = false\n";
    std::fs::write(domain.path("bare.conf"), nothing).unwrap();
    let mut bare = with("stranger");
    bare.env("KRB5_CONFIG", domain.path("bare.conf"));
    expect(
        probe(bare, &[here[0].replace("localhost", "127.0.0.1")]),
        &["domain controller is not known", "krb5.conf"],
    );
    // The server's key is not the one that the ticket was made for.
    let listener = format!("MSSQLSvc/listener:{}", server.port);
    domain.add_service(&listener);
    std::fs::copy(domain.path("stranger.keytab"), domain.path("server.keytab")).unwrap();
    let other = [format!("{};Server SPN={listener}", here[0])];
    expect(
        probe(with("stranger"), &other),
        &["cannot check the ticket", "setspn -Q", "Extended Protection", "18452"],
    );
    domain.stop();
    let mut unheard = with("new");
    unheard.env("KRB5_CLIENT_KTNAME", domain.path("stranger.keytab"));
    let impatient = [format!("{};Connect Timeout=2", here[0])];
    expect(probe(unheard, &impatient), &["no domain controller answers", "port 88"]);
}

/// FreeTDS, which pymssql uses, has its own implementation of the Kerberos login.
#[test]
#[ignore = "slow"]
fn a_foreign_client_logs_in_to_the_embedded_broker_with_its_ticket() {
    let (Some(cache), Some(domain)) = (crate::foreign::installed(), Domain::start()) else { return };
    let server = Server::start(&domain);
    domain.ticket_by_password();
    let script = [
        "import pymssql",
        &format!("server = dict(server='localhost', port='{}', database='Orders')", server.port),
        "cursor = pymssql.connect(tds_version='7.4', **server).cursor()",
        "cursor.execute('SELECT SUSER_SNAME()')",
        "print(cursor.fetchone()[0])",
    ];
    let mut command = domain.command(cache.join("python/bin/python"));
    command.args(["-c", &script.join("\n")]).env("KRB5CCNAME", domain.cache("orders"));
    let output = command.output().unwrap();
    expect_success(&output);
    assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), "CORP\\orders");
}

/// This client uses SPNEGO, as Microsoft's clients and servers do with each other.
#[test]
#[ignore = "slow"]
fn microsofts_client_logs_in_to_the_embedded_broker_with_its_ticket() {
    let Some(cache) = crate::foreign::installed() else { return };
    let client = cache.join("sqlclient");
    if !client.join("venv/bin/python").exists() {
        crate::support::skip("the client sqlclient is not installed");
        return;
    }
    let Some(domain) = Domain::start() else { return };
    let server = Server::start(&domain);
    domain.ticket_by_password();
    let mut command = domain.command(client.join("venv/bin/python"));
    let libraries = format!("{}:{}", domain.libraries(), client.join("openssl").display());
    let connection = format!("Server=localhost,{};Integrated Security=true;Encrypt=false", server.port);
    command
        .arg(concat!(env!("CARGO_MANIFEST_DIR"), "/tests/windows_login/sqlclient.py"))
        .arg(&cache)
        .arg(connection)
        .env("LD_LIBRARY_PATH", libraries)
        .env("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1")
        .env("COMPlus_EnableDiagnostics", "0")
        .env("KRB5CCNAME", domain.cache("orders"));
    let output = command.output().unwrap();
    expect_success(&output);
    assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), "CORP\\orders");
}

/// The commands of the page, one block after the other, with the test's own server in place of the page's.
#[test]
#[ignore = "slow"]
fn the_page_leads_to_a_daemon_that_logs_in_as_a_windows_account() {
    let Some(domain) = Domain::start() else { return };
    let server = Server::start(&domain);
    let page =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/operations/windows-login.md"))
            .unwrap();
    let page = page.replace("db.corp.example:1433", &format!("localhost:{}", server.port));
    let page = page.replace("Server=db.corp.example;", &format!("Server=localhost,{};", server.port));
    let blocks: Vec<&str> =
        page.split("```sh\n").skip(1).map(|rest| rest.split("```").next().unwrap()).collect();
    let [keytab, ticket, configure, check, run] = blocks[..] else { panic!("the page has other blocks") };
    let shell = |script: &str| -> Command {
        let program = std::path::Path::new(crate::support::PROGRAM).parent().unwrap();
        let settings = "export KRB5_CLIENT_KTNAME=FILE:$PWD/orders.keytab";
        let script = format!("PATH={}:$PATH; PASSWORD={PASSWORD}; {settings}\n{script}", program.display());
        let mut command = domain.command("sh");
        command
            .args(["-e", "-c", &script])
            .current_dir(domain.path(""))
            .env("KRB5CCNAME", domain.cache("page"));
        command.env("CERTIFICATE", domain.path("server.pem"));
        command
    };
    let follow = |block: &str| -> String {
        let output: Output = shell(block).output().unwrap();
        expect_success(&output);
        String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned()
    };
    assert!(follow(keytab).contains("orders@CORP.EXAMPLE"));
    let said = follow(ticket);
    assert!(said.contains("krbtgt/CORP.EXAMPLE") && said.contains("MSSQLSvc/localhost"), "{said}");
    follow(configure);
    let said = follow(check);
    assert!(said.contains("no problems were found on the servers"), "{said}");
    let mut daemon = shell(&format!("exec {run}")).stderr(Stdio::piped()).spawn().unwrap();
    let log = BufReader::new(daemon.stderr.take().unwrap()).lines();
    let mut said = Vec::new();
    let listens = log.map_while(Result::ok).any(|line| {
        said.push(line);
        said.last().is_some_and(|line| line.contains("listening on //notify"))
    });
    daemon.kill().unwrap();
    daemon.wait().unwrap();
    assert!(listens, "{said:#?}");
}
