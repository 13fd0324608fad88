//! `ssbroker init --remove`: what it leaves of the configuration, and what its script leaves of the database.

use std::fs;

use super::init::Project;
use super::teams::PASSWORD;
use crate::support::until_number;

/// Everything of Service Broker that is not ssbroker's own, with its settings and its owner.
const CATALOG: &str = "SELECT CONCAT(N'queue ', name, is_receive_enabled, is_poison_message_handling_enabled) FROM sys.service_queues
    WHERE name <> N'pump_queue';
    SELECT CONCAT(N'service ', name, N' ', USER_NAME(principal_id)) FROM sys.services WHERE name <> N'//ssbroker/pump';
    SELECT CONCAT(N'notification ', name) FROM sys.event_notifications;
    SELECT CONCAT(N'user ', name) FROM sys.database_principals WHERE name LIKE N'%owner';
    SELECT CONCAT(N'object ', name) FROM sys.objects WHERE schema_id = SCHEMA_ID(N'dbo') AND type <> 'IT';
    SELECT CONCAT(N'dialog to ', far_service) FROM sys.conversation_endpoints
    WHERE state <> 'CD' AND far_service NOT LIKE N'//ssbroker/%';
    SELECT CONCAT(N'pending to ', to_service_name) FROM sys.transmission_queue;";

const SEND: &str = "DECLARE @h uniqueidentifier;
    BEGIN DIALOG @h FROM SERVICE [//mail/client] TO SERVICE N'//mail/service' WITH ENCRYPTION = OFF;
    SEND ON CONVERSATION @h (N'teapot');";
const RECEIVE: &str =
    "DECLARE @t uniqueidentifier; RECEIVE TOP (1) @t = conversation_handle FROM dbo.mail_queue;";
const OTHER_SERVICE: &str = "CREATE QUEUE dbo.Other; CREATE SERVICE other ON QUEUE dbo.Other ([DEFAULT]);";

impl Project {
    async fn catalog(&self) -> Vec<String> {
        let results = self.server.batch(CATALOG).await;
        let rows = results.sets().iter().flat_map(|set| set.rows());
        let mut entries: Vec<String> = rows.map(|row| row.get(0).unwrap()).collect();
        entries.sort();
        entries
    }

    /// The application `mail` is in the database, and `mail-removal.sql` and `consent.sql` would remove it.
    async fn before_removal(options: &str) -> Self {
        let project = Self::new().await;
        project.server.batch(OTHER_SERVICE).await;
        project.init(options).await;
        project.write_removal().await;
        project
    }

    async fn write_removal(&self) {
        self.run("init mail --remove", 0).await;
        let script = self.read("mail-removal.sql");
        self.write("consent.sql", &script.replace("@delete_messages bit = 0", "@delete_messages bit = 1"));
    }

    async fn remove(&self, code: i32) -> String {
        self.run("setup run mail-removal.sql", code).await
    }
}

fn dead_letter(queue: &str, service: &str) -> String {
    format!(
        "INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
            conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason)
        VALUES (SYSUTCDATETIME(), N'[dbo].[{queue}]', N'{service}', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1,
            N'refused', N'');"
    )
}

async fn assert_removes_each(kinds: &[&str]) {
    let project = Project::new().await;
    let objects = format!(
        "CREATE LOGIN w WITH PASSWORD = N'{PASSWORD}'; {OTHER_SERVICE}
        CREATE TABLE dbo.A (id int PRIMARY KEY); CREATE TABLE dbo.B (id int PRIMARY KEY);"
    );
    project.server.batch(&objects).await;
    if kinds.iter().any(|it| it.contains("--watch")) {
        for table in ["A", "B"] {
            project.run(&format!("watch add dbo.{table} --capture trigger --yes"), 0).await;
        }
    }
    let before = project.catalog().await;

    for options in kinds {
        project.run(&format!("init mail --force {options}"), 0).await;
        project.run("setup run setup.sql", 0).await;
        if project.count("sys.services WHERE name = N'//mail/client'").await == 1 {
            project.server.batch(SEND).await;
            project.server.batch(RECEIVE).await;
        }
        assert_ne!(project.catalog().await, before, "{options}");

        assert!(project.run("init mail --remove", 0).await.contains("stop the activator"), "{options}");
        assert!(project.remove(0).await.starts_with("Removed the event notification mail_"), "{options}");
        assert_eq!(project.catalog().await, before, "{options}");

        assert!(project.remove(0).await.starts_with("Nothing was removed"), "{options}");
        assert_eq!(project.catalog().await, before, "{options}");
        assert!(!project.read("activator.toml").contains("[[app]]"), "{options}");
    }
}

#[tokio::test]
async fn a_minimal_application_leaves_the_catalog_as_it_was() {
    assert_removes_each(&["--minimal --kind launch -- sh", "--minimal --queue Other --login ea -- sh"]).await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn each_kind_of_application_leaves_the_catalog_as_it_was() {
    assert_removes_each(&[
        "--language shell --reply",
        "--jobs --login ea --url http://127.0.0.1:9/",
        "--kind launch --database Sales -- sh",
        "--kind worker --login ea --worker-login w --sender-login shop -- sh",
        "--kind worker --queue Other --login ea --worker-login w --sender-login shop -- sh",
        "--watch A --url http://127.0.0.1:9/",
        "--watch A --watch B --login ea -- sh",
    ])
    .await;
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_message_in_any_place_stops_the_script_until_the_user_consents() {
    let project = Project::new().await;
    project.server.batch(OTHER_SERVICE).await;
    let before = project.catalog().await;
    let call = |procedure: &str, to: &str, more: &str| {
        format!("EXEC ssbroker.{procedure} @from = N'//mail/client', @to = N'{to}', @text = N'x'{more};")
    };
    let disabled = "ALTER QUEUE dbo.mail_queue WITH STATUS = OFF;";

    for (statements, place) in [
        (SEND.to_owned(), "[dbo].[mail_queue] (queued: 1)"),
        (format!("{SEND} {RECEIVE} SEND ON CONVERSATION @t (N'reply');"), "[dbo].[mail_replies] (queued: 1)"),
        (format!("{disabled} {SEND}"), "(pending: 1)"),
        (dead_letter("mail_queue", "//mail/service"), "(dead letters: 1)"),
        (dead_letter("earlier_name", "//mail/service"), "ssbroker.dead_letters (rows: 1)"),
        (call("send", "//mail/service", ", @after_seconds = 3600"), "(delayed: 1)"),
        (call("schedule", "//mail/service", ", @name = N'n', @cron = N'0 0 29 2 *'"), "(schedules: 1)"),
        (call("send", "other", ", @after_seconds = 3600"), "ssbroker_internal.scheduled (rows: 1)"),
    ] {
        project.init("--jobs").await;
        project.write_removal().await;
        project.server.batch(&(dead_letter("Other", "other") + &statements)).await;
        let installed = project.catalog().await;

        let printed = project.remove(1).await;

        assert!(printed.contains(place), "{place}: {printed}");
        assert_eq!(project.catalog().await, installed, "{place}");
        project.run("setup run consent.sql", 0).await;
        assert_eq!(project.catalog().await, before, "{place}");
        for rows in [
            "ssbroker.dead_letters WHERE service_name <> N'other'",
            "ssbroker_internal.scheduled",
            "ssbroker_internal.schedules",
            "ssbroker.job_queues",
            "ssbroker_internal.targets",
        ] {
            assert_eq!(project.count(rows).await, 0, "{place}: {rows}");
        }
    }
    assert_eq!(project.count("ssbroker.dead_letters").await, 8);
}

#[tokio::test]
async fn a_message_that_is_committed_while_the_script_runs_is_not_deleted() {
    let project = Project::before_removal("--minimal").await;
    let waiting = "SELECT COUNT(*) FROM sys.dm_exec_requests WHERE blocking_session_id <> 0";
    let mut sender = project.server.owner.begin().await.unwrap();
    sender.execute(SEND, &[]).await.unwrap();

    let commit = async {
        until_number(&project.server.owner, waiting, |count| count > 0).await;
        sender.commit().await.unwrap();
    };
    let (printed, ()) = tokio::join!(project.remove(1), commit);

    assert!(printed.contains("still has messages"), "{printed}");
    until_number(&project.server.owner, "SELECT COUNT(*) FROM dbo.mail_queue", |count| count == 1).await;
}

#[tokio::test]
async fn another_services_message_that_arrives_after_the_count_stays_with_its_sender() {
    let project = Project::before_removal("--minimal").await;
    let script = project.read("mail-removal.sql");
    let step = "    -- 4. ";
    assert!(script.contains(step));
    project.write(
        "mail-removal.sql",
        &script.replace(step, &format!("EXEC sp_getapplock N'gate', 'Shared';\n{step}")),
    );
    let mut gate = project.server.owner.begin().await.unwrap();
    gate.execute("EXEC sp_getapplock N'gate', 'Exclusive';", &[]).await.unwrap();

    let send = async {
        let waiting = "SELECT COUNT(*) FROM sys.dm_exec_requests WHERE blocking_session_id <> 0";
        until_number(&project.server.owner, waiting, |count| count > 0).await;
        project.server.batch(&SEND.replace("[//mail/client]", "other")).await;
        gate.commit().await.unwrap();
    };
    tokio::join!(project.remove(0), send);

    assert_eq!(project.count("sys.transmission_queue WHERE message_body IS NOT NULL").await, 1);
}

#[tokio::test]
async fn a_peer_keeps_its_unread_messages_and_gets_no_error() {
    let project = Project::before_removal("--minimal").await;
    let forward = SEND.replace("//mail/service", "other").replace("//mail/client", "//mail/service");
    let request = SEND.replace("[//mail/client]", "other");
    project.server.batch(&forward).await;
    project.server.batch(&format!("{request} {RECEIVE} SEND ON CONVERSATION @t (N'reply');")).await;

    project.remove(0).await;

    assert_eq!(project.count("sys.services WHERE name LIKE N'//mail/%'").await, 0);
    for (kind, count) in [("DEFAULT", 2), ("%/EndDialog", 2), ("%/Error", 0)] {
        assert_eq!(
            project.count(&format!("dbo.Other WHERE message_type_name LIKE N'{kind}'")).await,
            count,
            "{kind}"
        );
    }
}

#[tokio::test]
async fn a_queue_or_a_sending_service_that_others_use_stays() {
    let project = Project::before_removal("--minimal").await;
    project.server.batch("CREATE SERVICE lodger ON QUEUE dbo.mail_queue ([DEFAULT]);").await;
    project.server.batch(&SEND.replace("//mail/service", "other")).await;

    let printed = project.remove(0).await;

    assert!(
        printed.contains("Kept //mail/client and its queue, because it also sends to other."),
        "{printed}"
    );
    assert!(printed.contains("Kept [dbo].[mail_queue], because it has another service."), "{printed}");
    assert_eq!(project.count("sys.services WHERE name = N'//mail/service'").await, 0);
    project.server.batch(&SEND.replace("//mail/service", "lodger")).await;
    assert_eq!(project.count("dbo.mail_queue").await, 1);
}

#[tokio::test]
async fn a_reply_queue_that_another_application_reads_without_notifications_stays() {
    let project = Project::new().await;
    project.init("--minimal").await;
    let reader =
        "\n[[app]]\nname = 'confirm'\non = { schema = 'dbo', queue = 'mail_replies' }\ncommand = 'sh'\n";
    project.write("activator.toml", &(project.read("activator.toml") + reader));
    project.write_removal().await;

    let printed = project.remove(0).await;

    assert!(printed.contains("because it is read by the application confirm."), "{printed}");
    assert_eq!(project.count("sys.service_queues WHERE name = N'mail_replies'").await, 1);
}

#[tokio::test]
async fn a_second_teams_removal_spares_the_application_of_the_same_name() {
    let project = Project::new().await;
    project.init("--minimal").await;
    let before = project.catalog().await;
    project.run("init tests --minimal --dir lab -- sh", 0).await;
    project.run("init mail --add --dir lab -- sh", 0).await;
    project.run("init mail --remove --dir lab", 0).await;

    let printed = project.run("setup run lab/mail-removal.sql", 0).await;

    assert!(printed.contains("another application serves it"), "{printed}");
    assert_eq!(project.catalog().await, before);
}

#[tokio::test]
async fn a_served_queue_keeps_its_messages_even_with_the_names_of_init() {
    let project = Project::new().await;
    let objects = "CREATE QUEUE mail_queue; CREATE SERVICE [//mail/service] ON QUEUE mail_queue ([DEFAULT]);
        CREATE QUEUE mail_replies; CREATE SERVICE [//mail/client] ON QUEUE mail_replies;";
    project.server.batch(objects).await;
    project.server.batch(SEND).await;
    let before = project.catalog().await;
    project.init("--minimal --queue mail_queue").await;
    project.write_removal().await;
    project.server.batch(&dead_letter("mail_queue", "//mail/service")).await;

    assert!(project.remove(1).await.contains("messages: [dbo].[mail_queue] (dead letters: 1)."));
    project.run("setup run consent.sql", 0).await;

    assert_eq!(project.catalog().await, before);
    assert_eq!((project.count("dbo.mail_queue").await, project.count("ssbroker.dead_letters").await), (1, 0));
}

#[tokio::test]
async fn the_notification_service_stays_for_the_others_and_a_later_application_creates_it_again() {
    let project = Project::new().await;
    project.init("--minimal").await;
    project.run("init bills --add -- sh", 0).await;
    project.run("setup run bills-setup.sql", 0).await;
    project.server.batch("EXEC sp_rename N'dbo.mail_queue', N'Renamed';").await;

    assert!(project.run("init mail --remove", 0).await.contains("--add --force"));
    project.remove(0).await;
    assert_eq!(project.count("sys.service_queues WHERE is_ms_shipped = 0").await, 3);
    project.run("activator check --live", 0).await;

    project.run("init bills --remove", 0).await;
    project.run("setup run bills-removal.sql", 0).await;
    assert_eq!(project.count("sys.service_queues WHERE is_ms_shipped = 0").await, 0);

    project.run("init next --add -- sh", 0).await;
    project.run("setup run next-setup.sql", 0).await;
    project.run("activator check --live", 0).await;
}

const HEAD: &str =
    "# Ours\n[[notification]]\nname = '//a/notifications'\nconnection = '${env:SSBROKER_CONNECTION}'\n";
const FIRST: &str = "\n[[app]] # stays\nname = 'a'\non = { schema = 'dbo', queue = 'A' }\ncommand = 'sh'\nargs = [\"\"\"\n[[app]]\n\"\"\"]\n";
const REMOVED: &str = "\n  [[ \"app\" ]]\n\"name\" = \"mail\" # goes\non.schema = 'dbo'\non.queue = 'mail_queue'\nkind = 'feed'\n\
    command = 'sh'\nargs = [\n  '[state]', # ]\n  \"\"\"\n# no comment\n\"\"\",\n]\n";
const BETWEEN: &str = "\n# Der Zustand gehört uns\n[state]\ndir = 'state'\n";
const SUBTABLE: &str = "\n[app.feed]\nnotify_sender = true\n";
const LAST: &str =
    "\n# The last one\n[[app]]\nname = 'z'\ncommand = 'sh'\n[app.on]\nschema = 'dbo'\nqueue = 'Z'";

#[tokio::test]
async fn the_rest_of_the_configuration_keeps_its_bytes() {
    let project = Project::new().await;
    let path = project.folder.path().join("activator.toml");
    let sections =
        ([HEAD, FIRST, REMOVED, BETWEEN, SUBTABLE, LAST].concat(), [HEAD, FIRST, BETWEEN, LAST].concat());
    let app = |name: &str| {
        format!("{{ name = '{name}', on = {{ schema = 'dbo', queue = '{name}' }}, command = 'sh' }}")
    };
    let inline = (
        format!("app = [\n{}, # one\n{},\n]\n{HEAD}", app("mail"), app("z")),
        format!("app = [\n # one\n{},\n]\n{HEAD}", app("z")),
    );
    let ways_to_save: [fn(&str) -> Vec<u8>; 4] = [
        |text| text.into(),
        |text| text.replace('\n', "\r").into(),
        |text| format!("\u{feff}{}", text.replace('\n', "\r\n")).into(),
        |text| format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect(),
    ];

    for (before, after) in [sections, inline] {
        for save in ways_to_save {
            fs::write(&path, save(&before)).unwrap();

            project.run("init mail --remove", 0).await;

            assert_eq!(fs::read(&path).unwrap(), save(&after), "{before}");
            assert_eq!(fs::read(path.with_extension("toml.bak")).unwrap(), save(&before));
        }
    }
}

#[tokio::test]
async fn a_mistake_is_named_and_changes_no_file() {
    let project = Project::new().await;
    assert!(project.run("init mail --remove", 2).await.contains("does not exist"));

    for (text, line, expected) in [
        ([HEAD, FIRST].concat(), "init mail --remove", "has no application mail; it has a"),
        ([HEAD, FIRST].concat(), "init a --remove --login ea", "--login"),
        ([HEAD, FIRST, "max = four\n"].concat(), "init a --remove", "max = four"),
    ] {
        project.write("activator.toml", &text);
        let printed = project.run(line, 2).await;

        assert!(printed.contains(expected), "{printed}");
        assert_eq!(project.read("activator.toml"), text);
        assert_eq!(fs::read_dir(&project.folder).unwrap().count(), 1);
    }
}
