//! No script and no suggested fix breaks a secured pair, and `doctor` on the target names its own faults.

use super::mail::{self, CLIENT, SERVICE, assert_works};
use super::manual_steps::{EAST, Servers, Step, WEST, steps_under};
use super::{column, output_of};
use crate::support::{eventually, require, until_number};

/// Runs the T-SQL that `doctor` suggests on both servers, whatever its severity.
async fn apply_fixes(servers: &Servers) {
    for server in [WEST, EAST] {
        for finding in servers.findings(server).await {
            assert!(!finding.cure.contains("DROP ROUTE"), "{finding:#?}");
            if ["USE ", "ALTER ", "IF ", "/*"].iter().any(|start| finding.cure.starts_with(start)) {
                servers.databases[server].batch(&finding.cure).await.unwrap();
                assert_works(servers, &finding.cure).await;
            }
        }
    }
}

#[tokio::test]
#[ignore = "slow"]
async fn a_job_and_its_reply_arrive_after_every_script_and_every_fix() {
    let mut servers = mail::start().await;
    let mut steps = steps_under("Two servers");
    for (server, side) in [(WEST, "from"), (EAST, "to")] {
        let topics =
            ["enable", "objects", "grants"].map(|it| format!("{it} --topology shop.toml --side {side}"));
        steps.extend(topics.into_iter().chain(["tables".to_owned()]).map(|command| Step { server, command }));
    }
    steps.push(Step { server: EAST, command: "activation --topology shop.toml".to_owned() });
    // A renewal passes through states in which a certificate is inactive on purpose.
    let renewal = steps_under("Renewing certificates").into_iter();
    steps.extend(renewal.map(|it| Step { command: it.command.replace("2032", "2132"), ..it }));
    for step in steps {
        servers.run(&step).await;
        assert_works(&servers, &step.command).await;
        apply_fixes(&servers).await;
    }
    // On the sender, `init` creates a namesake of the target service, as one schema on both servers would.
    for (server, words) in [(EAST, "--dir a"), (EAST, "--dir a --add --force --login ea"), (WEST, "--dir c")]
    {
        servers.succeed(server, &format!("activator init mail --jobs --language python {words}")).await;
        servers.succeed(server, &format!("setup run {}/setup.sql", &words[6..7])).await;
        assert_works(&servers, words).await;
        apply_fixes(&servers).await;
    }
    let target = &servers.databases[EAST];
    assert!(
        column(target, &format!("SELECT name FROM sys.services WHERE name = '{CLIENT}'")).await.is_empty()
    );
    target
        .batch(&format!("CREATE QUEUE namesake; CREATE SERVICE [{CLIENT}] ON QUEUE namesake"))
        .await
        .unwrap();
    apply_fixes(&servers).await;
    assert_works(&servers, "a namesake of the client service").await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_script_that_would_break_the_pair_stops_and_says_why() {
    let servers = mail::start().await;
    let names = format!("--from {CLIENT} --from-queue mail_replies --to {SERVICE} --to-queue mail_queue");
    for broker in &servers.databases[..2] {
        broker.batch("CREATE LOGIN other WITH PASSWORD = 'Secret-123'").await.unwrap();
    }
    for (server, command, reason) in [
        (EAST, format!("grants {names} --side to --activator-login other"), "dialog security"),
        (WEST, format!("grants {names} --side from --from-user other"), "dialog security"),
        (
            EAST,
            format!("forwarding {names} --to-address TCP://db2:4022 --from-address TCP://db1:4022"),
            "This server has the service",
        ),
    ] {
        let (is_success, said) = output_of(servers.try_run(&Step { server, command: command.clone() }).await);
        assert!(!is_success && said.contains(reason), "{command}: {said}");
        assert_works(&servers, &command).await;
    }

    servers.succeed(EAST, "activator init mail --jobs --language python --login other").await;
    let (_, said) = servers.attempt(EAST, "setup run setup.sql").await;
    let consent = said.split_once("this script again:").unwrap().1;
    servers.databases[EAST].batch(&consent[..=consent.rfind("];").unwrap()]).await.unwrap();
    let (is_success, said) = servers.attempt(EAST, "setup run setup.sql").await;
    assert!(!is_success, "{said}");
    assert_works(&servers, "init with another login").await;
    let hand_over = said.split_once("run ALTER").unwrap().1.split(';').next().unwrap();
    servers.databases[EAST].batch(&format!("ALTER{hand_over}")).await.unwrap();
    servers.succeed(EAST, "setup run setup.sql").await;
    assert_works(&servers, "the certificate was handed over").await;
}

#[tokio::test]
async fn doctor_on_the_target_names_its_faults() {
    let servers = mail::start().await;
    assert_works(&servers, "the set-up").await;
    let (sender, target) = (&servers.databases[WEST], &servers.databases[EAST]);
    let new_owner = format!(
        "CREATE USER other WITHOUT LOGIN; ALTER AUTHORIZATION ON SERVICE::[{SERVICE}] TO other;
         GRANT SEND ON SERVICE::[{SERVICE}] TO ShopWeb"
    );
    let ids = async || servers.problems(EAST).await.into_iter().map(|it| it.id).collect::<Vec<_>>();
    assert!(ids().await.is_empty(), "{:?}", ids().await);
    for (fault, id) in [
        ("ALTER MASTER KEY DROP ENCRYPTION BY SERVICE MASTER KEY", "target-without-master-key"),
        (&new_owner, "target-without-certificate"),
    ] {
        target.batch(fault).await.unwrap();
        assert_eq!(ids().await, [id]);
        let fix = servers.problems(EAST).await.remove(0).cure;
        target.batch(&fix.replace("<password>", "Key-pass-123")).await.unwrap();
        assert_works(&servers, &fix).await;
        assert!(ids().await.is_empty(), "{:?}", ids().await);
    }

    let route = |address: &str| format!("ALTER ROUTE [{CLIENT} 1] WITH ADDRESS = '{address}'");
    for (address, reason) in [("TCP://db1-old:4022", "host name"), ("TCP://db1:4023", "port")] {
        target.batch(&route(address)).await.unwrap();
        mail::send(sender, "job", "NULL").await;
        eventually(|| async {
            let problems = servers.problems(EAST).await;
            let is_named =
                problems.iter().any(|it| it.id == "return-route-broken" && it.seen.contains(reason));
            is_named.then_some(()).ok_or_else(|| format!("{problems:#?}"))
        })
        .await;
    }
    target.batch(&route("TCP://db1:4022")).await.unwrap();
    // This makes the sender try again without its backoff.
    sender.batch(&format!("ALTER ROUTE [{SERVICE} 1] WITH ADDRESS = 'TCP://db2:4022'")).await.unwrap();
    until_number(sender, "SELECT COUNT(*) FROM sys.transmission_queue WITH (NOLOCK)", |count| count == 0)
        .await;
    assert!(!ids().await.contains(&"return-route-broken"));
}

#[cfg(unix)]
#[tokio::test]
async fn the_manual_runs_jobs_on_a_second_server_with_a_restricted_login() {
    require!("python3");
    use super::manual_steps::commands_under;

    let mut servers = Servers::in_real_time(super::manual_steps::block_under(mail::HEADING, "toml")).await;
    servers.connect().await;
    let mut commands = commands_under(mail::HEADING);
    let run = commands.pop().unwrap();
    for Step { server, command } in commands {
        match command.strip_prefix("setup print ").and_then(|it| it.split_once(" | ")) {
            Some((print, _)) => drop(servers.set_up(server, print).await),
            None => drop(servers.succeed(server, &command).await),
        }
    }
    // The starter program replies if it is given a message type.
    let configuration = servers.read("activator.toml").replace(".py\"]", ".py\", \"DEFAULT\"]");
    servers.write("activator.toml", &configuration);
    let mut activator = servers.command(run.server, &run.command);
    activator.stderr(std::process::Stdio::null());
    let _activator = activator.env("SSBROKER_CONNECTION", servers.connection_of(EAST, "ea")).spawn().unwrap();

    let sender = &servers.databases[WEST];
    sender.batch("EXEC ssbroker.set_target N'//mail/service', N'shared'").await.unwrap();
    for _ in 0..20 {
        mail::send(sender, "job", "NULL").await;
    }
    assert_eq!(mail::await_bodies(sender, "mail_replies", 20).await.len(), 20);
    let errors =
        "SELECT message_type_name FROM mail_replies WITH (NOLOCK) WHERE message_type_name <> 'DEFAULT'";
    assert!(column(sender, errors).await.is_empty());
}
