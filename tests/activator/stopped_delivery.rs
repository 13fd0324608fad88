//! Whatever stops delivery heals or raises an alert, and nothing else does: two activators with the login of
//! `activator init --login`.

use std::fs;
use std::panic::AssertUnwindSafe;
use std::time::Duration;

use futures_util::{FutureExt, StreamExt, stream};
use ssbroker::activator::status::Warning;

use super::daemon::program;
use super::endpoint::{Answer, Endpoint};
use super::operation::cli;
use super::process::{FINISH_ALL, Process};
use super::site::{status, until, warning};
use crate::pump::stage::Stage;
use crate::support::{DEADLINE, Embedded, InDatabase, poll, run_script};

/// HTTP jobs, a feed of jobs, and a program that receives by itself.
const APPS: [&str; 3] = ["mail", "bills", "legacy"];

const KEYED: &str = "EXEC ssbroker.send N'//mail/client', N'//mail/service', N'waiting', @key = N'k';";
const UNKEYED: &str = "EXEC ssbroker.send N'//mail/client', N'//mail/service', N'waiting';";
const DELAYED: &str =
    "EXEC ssbroker.send N'//mail/client', N'//mail/service', N'waiting', @after_seconds = 9000;";
const YEARLY: &str =
    "EXEC ssbroker.schedule @from = N'//mail/client', @to = N'//mail/service', @name = N'report',
    @text = N'waiting', @cron = N'0 2 1 1 *';";
/// Makes everything that waits for the pump late, without waking the pump.
const BACKDATE: &str = "DECLARE @past datetime2(3) = DATEADD(minute, -2, SYSUTCDATETIME());
    UPDATE ssbroker_internal.schedules SET due = @past, attempt_at = @past;
    UPDATE ssbroker_internal.scheduled SET due = @past; UPDATE ssbroker_internal.outgoing SET stored = @past;";
const PUMP_SLEEPS: &str = "WHILE EXISTS (SELECT 1 FROM sys.dm_broker_activated_tasks)
    OR EXISTS (SELECT 1 FROM ssbroker_internal.pump_queue WITH (NOLOCK)) WAITFOR DELAY '00:00:00.1';";
const CLEAN_UP: &str = "DECLARE @all nvarchar(max) = N'';
    SELECT @all += CONCAT(N'END CONVERSATION ''', conversation_handle, N''' WITH CLEANUP;')
    FROM sys.conversation_endpoints WHERE far_service = N'//ssbroker/pump'; EXEC (@all);";

/// The alert about the symptom, which depends on no check of a cause. Every fault that leaves a visible message due has it.
const STALLED: &str = "mail delivery-stalled";

struct Fault {
    /// Batches that cause it. Those that send `waiting` expect that message to arrive in the end.
    steps: &'static [&'static str],
    /// The alerts that both activators must raise, each as `APP ID`. Without any, the fault must heal.
    alerts: &'static [&'static str],
    /// What an operator does if the first alert's fix is advice. Otherwise that fix is run as it is printed.
    follow_advice: Option<&'static str>,
}

const fn fault(steps: &'static [&'static str], alerts: &'static [&'static str]) -> Fault {
    Fault { steps, alerts, follow_advice: None }
}

impl Fault {
    const fn advises(self, fix: &'static str) -> Self {
        Self { follow_advice: Some(fix), ..self }
    }
}

const FAULTS: &[Fault] = &[
    fault(&["DENY INSERT, UPDATE ON ssbroker.work_items TO ea;", UNKEYED], &["mail jobs-overdue", STALLED])
        .advises("GRANT INSERT, UPDATE ON ssbroker.work_items TO ea;"),
    fault(&["DROP ROUTE AutoCreatedLocal;", UNKEYED], &["mail held-no-route", STALLED]),
    fault(&[YEARLY, PUMP_SLEEPS, CLEAN_UP, BACKDATE], &[]),
    fault(&[DELAYED, PUMP_SLEEPS, CLEAN_UP, BACKDATE], &[]),
    fault(&["DENY EXECUTE ON ssbroker.resume_watches TO ea;", YEARLY, PUMP_SLEEPS, CLEAN_UP, BACKDATE], &["mail pump-stopped", STALLED]),
    fault(&[DELAYED, "ALTER DATABASE Shop SET NEW_BROKER WITH ROLLBACK IMMEDIATE;", BACKDATE], &["bills notification-elsewhere"]),
    fault(&["ALTER QUEUE ssbroker_internal.pump_queue WITH STATUS = OFF;", YEARLY, BACKDATE], &["mail pump-stopped", "mail schedule-overdue", STALLED]),
    fault(&[PUMP_SLEEPS, "ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (STATUS = OFF);", DELAYED, BACKDATE], &["mail pump-stopped", "mail delayed-overdue", STALLED]),
    fault(&[PUMP_SLEEPS, "ALTER QUEUE ssbroker_internal.pump_queue WITH ACTIVATION (MAX_QUEUE_READERS = 0);", KEYED, BACKDATE], &["mail pump-stopped", "mail pump-late", STALLED]),
    fault(&[DELAYED, PUMP_SLEEPS, "ALTER ROLE db_owner DROP MEMBER ssbroker_pump;", BACKDATE], &["mail pump-stopped", STALLED]),
    fault(&[DELAYED, PUMP_SLEEPS, "DENY VIEW DEFINITION TO ssbroker_pump;", BACKDATE], &["mail pump-stopped"]),
    fault(&[DELAYED, PUMP_SLEEPS, "DROP SERVICE [//ssbroker/pump];", BACKDATE], &["mail pump-stopped", STALLED]),
    fault(&["DROP TABLE ssbroker.delayed_messages;", DELAYED, BACKDATE], &["mail pump-unseen"])
        .advises("ssbroker setup print tables | ssbroker setup run -"),
    fault(&["DROP INDEX ix_work_items_conversation ON ssbroker.work_items;", UNKEYED], &["mail index-unusable", STALLED]),
    fault(&["ALTER DATABASE Shop SET READ_ONLY WITH ROLLBACK IMMEDIATE;"], &["mail database-read-only"]),
    fault(&["ALTER DATABASE Shop SET DISABLE_BROKER WITH ROLLBACK IMMEDIATE;", KEYED], &["mail broker-disabled", STALLED]),
    fault(&["ALTER QUEUE dbo.mail_queue WITH STATUS = OFF;", YEARLY, BACKDATE], &["mail queue-disabled", "mail schedule-failing", STALLED]),
    fault(&["DROP SERVICE [//mail/service];"], &["mail queue-without-service"])
        .advises("CREATE SERVICE [//mail/service] AUTHORIZATION ea ON QUEUE dbo.mail_queue ([DEFAULT]);
            GRANT SEND ON SERVICE::[//mail/service] TO mail_client_owner;"),
    fault(&["REVOKE RECEIVE ON dbo.mail_queue FROM ea;", UNKEYED], &["mail right-receive", STALLED]),
    fault(&["EXEC ssbroker.set_jobs N'dbo.mail_queue', @paused = 1;", UNKEYED], &["mail jobs-paused"])
        .advises("ssbroker jobs resume dbo.mail_queue"),
    fault(&[YEARLY, "UPDATE ssbroker_internal.schedules SET skipped = 3;"], &["mail schedule-skipped"])
        .advises("ssbroker schedule run report"),
    fault(
        &["INSERT INTO ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason,
               message_body)
           VALUES (SYSUTCDATETIME(), N'//mail/client', N'//mail/service', N'DEFAULT', N'DEFAULT', N'rejected',
               CAST(N'waiting' AS varbinary(max)));"],
        &["mail messages-unsent"],
    )
    .advises("ssbroker unsent resend --all --yes"),
];

struct Deployment {
    stage: Stage,
    endpoint: Endpoint,
    activators: [Process; 2],
    /// The set-up script of the first application.
    script: String,
}

impl Deployment {
    async fn start() -> Self {
        let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
        let connection = stage.login("ea").await;
        let endpoint = Endpoint::start(|_| Answer::status(204).after(Duration::from_millis(100)));
        let script = init(&stage, "mail", &["--jobs", "--url", &endpoint.url()]).await;
        init(&stage, "bills", &["--jobs", "--", "sh"]).await;
        init(&stage, "legacy", &["--kind", "launch", "--", "sh"]).await;
        let slow_feed = FINISH_ALL.replace("echo", "sleep 0.2; echo");
        let rest = format!(
            r#"[[notification]]
            name = "//bills/notifications"
            connection = '''{connection}'''
            [[notification]]
            name = "//legacy/notifications"
            connection = '''{connection}'''
            [alerts]
            stalled_after = "20s"
            command = ["sh", "-c", 'echo "$SSBROKER_ALERT_EVENT $SSBROKER_ALERT_SUBJECT $SSBROKER_ALERT_ID" >> alerts']
            [[app]]
            name = "mail"
            on = {{ database = "Shop", schema = "dbo", queue = "mail_queue" }}
            kind = "http"
            jobs = true
            max = 2
            http = {{ url = "{url}" }}
            [[app]]
            name = "bills"
            on = {{ database = "Shop", schema = "dbo", queue = "bills_queue" }}
            kind = "feed"
            jobs = true
            max = 2
            command = "sh"
            args = ["-c", '''{slow_feed}''']
            [[app]]
            name = "legacy"
            on = {{ database = "Shop", schema = "dbo", queue = "legacy_queue" }}
            pass_connection = true
            command = "sh"
            args = ["-c", 'sleep 2; exec "$0" receive dbo.legacy_queue --max 10', '''{program}''']"#,
            url = endpoint.url(),
            program = program().display(),
        );
        let activators = [(); 2].map(|()| start_activator(&connection, &rest));
        for activator in &activators {
            activator.ready().await;
        }
        Self { stage, endpoint, activators, script }
    }

    /// The warnings of both activators. Asking for them makes the activators poll, instead of once a minute.
    async fn warnings(&self) -> Vec<Warning> {
        let mut all = Vec::new();
        for activator in &self.activators {
            let status = status(activator.state()).await.expect("the activator is running");
            all.extend(status.apps.into_iter().flat_map(|app| app.warnings));
            all.extend(status.listeners.into_iter().flat_map(|listener| listener.warnings));
        }
        all
    }

    /// Some warnings take a minute, and so does the server's next attempt to deliver.
    async fn until(&self, what: &str, holds: impl Fn(&[Warning]) -> bool) {
        let check = || async {
            tokio::time::sleep(Duration::from_secs(1)).await;
            let warnings = self.warnings().await;
            if holds(&warnings) { Ok(()) } else { Err(warnings) }
        };
        if let Err(warnings) = poll(3 * DEADLINE, check).await {
            panic!("{what}: {warnings:#?}\n{}", self.activators[0].log());
        }
    }

    async fn until_alert(&self, line: &str) {
        let has_it = |activator: &Process| {
            fs::read_to_string(activator.file("alerts")).unwrap_or_default().lines().any(|it| it == line)
        };
        self.until(line, |_| self.activators.iter().all(has_it)).await;
    }

    /// Runs a fix, which is T-SQL or a pipeline of commands.
    async fn apply(&self, fix: &str) {
        if !fix.starts_with("ssbroker ") {
            self.stage.sql(fix).await;
            return;
        }
        let mut piped = String::new();
        for command in fix.split("  #").next().unwrap().split(" | ") {
            let arguments: Vec<&str> = command.split(' ').skip(1).collect();
            let output = self.stage.run_with(&arguments, &piped).await;
            assert!(output.status.success(), "{command}: {output:?}");
            piped = String::from_utf8(output.stdout).unwrap();
        }
    }

    async fn work_off_backlog(&self) {
        let requests = self.endpoint.seen().len() + 50;
        for app in APPS {
            let send = format!("EXEC ssbroker.send N'//{app}/client', N'//{app}/service', N'job'");
            self.stage
                .sql(
                    &format!("{send}; {send}; {send}; {send}, @key = N'k'; {send}, @after_seconds = 2;")
                        .repeat(10),
                )
                .await;
        }
        self.until("the backlog is delivered", |_| self.endpoint.seen().len() >= requests).await;
        for rows in ["dbo.bills_queue", "dbo.legacy_queue", "ssbroker.work_items"] {
            self.warnings().await;
            self.stage.has(0, &format!("{rows} WITH (NOLOCK)")).await;
        }
    }
}

/// Starts an activator whose first notification service is that of `mail`.
fn start_activator(connection: &str, rest: &str) -> Process {
    let mut activator = Process::configured(connection, rest);
    let text = fs::read_to_string(activator.file("activator.toml")).unwrap();
    activator.replace("activator.toml", &text.replace("//notify", "//mail/notifications"));
    activator.start();
    activator
}

/// Runs the script of `activator init`, and returns it.
async fn init(stage: &Stage, app: &str, handler: &[&str]) -> String {
    let folder = tempfile::tempdir().unwrap();
    let common = ["activator", "init", app, "--login", "ea", "--dir", folder.path().to_str().unwrap()];
    stage.succeed(&[&common[..], handler].concat()).await;
    let script = fs::read_to_string(folder.path().join("setup.sql")).unwrap();
    run_script(&stage.broker, &script).await;
    script
}

async fn cause_and_fix(fault: &Fault) {
    let site = Deployment::start().await;
    for step in fault.steps {
        site.stage.sql(step).await;
    }
    for alert in fault.alerts {
        site.until_alert(&format!("begun {alert}")).await;
    }
    if let Some((app, id)) = fault.alerts.first().and_then(|alert| alert.split_once(' ')) {
        let activator = &site.activators[0];
        let sample = format!("ssbroker_activator_warning{{app=\"{app}\",id=\"{id}\"}} 1");
        activator.page("/metrics", |page| page.contains(&sample)).await;
        let printed = warning(activator.state(), app, id).await.cure;
        site.apply(fault.follow_advice.unwrap_or(&printed)).await;
        // Each queue has its own event notification.
        if id.starts_with("notification-") {
            site.apply(&warning(activator.state(), "legacy", id).await.cure).await;
        }
    }
    let has_arrived = |text: &str| site.endpoint.texts().iter().any(|it| it == text);
    // This comes first, because another message would wake the pump.
    if fault.steps.iter().any(|step| step.contains("N'waiting'")) {
        site.until(&format!("the message arrives after {:?}", fault.steps), |_| has_arrived("waiting")).await;
    }
    site.stage.sql(&KEYED.replace("waiting", "afterwards")).await;
    site.until(&format!("all is healthy after {:?}", fault.steps), |warnings| {
        warnings.is_empty() && has_arrived("afterwards")
    })
    .await;
    for alert in fault.alerts {
        site.until_alert(&format!("ended {alert}")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn each_fault_heals_or_raises_an_alert_that_its_fix_ends() {
    // The cases mostly wait. So several run at once, and one run reports every failure.
    let cases = stream::iter(FAULTS).map(|fault| async move {
        AssertUnwindSafe(cause_and_fix(fault)).catch_unwind().await.err().map(|_| fault.steps)
    });
    let outcomes: Vec<_> = cases.buffer_unordered(7).collect().await;
    let failed: Vec<_> = outcomes.into_iter().flatten().collect();
    assert!(failed.is_empty(), "{failed:#?}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn without_a_fault_no_warning_is_raised_through_backlogs_idle_time_and_a_deployment() {
    let mut site = Deployment::start().await;
    site.stage.sql(YEARLY).await;
    site.work_off_backlog().await;
    // Long enough for the pump to sleep and wake, and for two polls of the tables.
    tokio::time::sleep(Duration::from_secs(12)).await;
    assert_eq!(site.warnings().await, []);

    let deploy = async {
        run_script(&site.stage.broker, &site.script).await;
        site.stage.succeed(&["setup", "upgrade", "--yes"]).await;
        assert!(cli(site.activators[0].state(), &["restart"]).await.status.success());
    };
    tokio::join!(deploy, site.work_off_backlog());
    for activator in &mut site.activators {
        activator.terminate().await;
        activator.start();
        activator.ready().await;
    }
    site.work_off_backlog().await;

    assert_eq!(site.warnings().await, []);
    for activator in &site.activators {
        // The log has every warning, however brief.
        assert!(!activator.log().contains("to fix it"), "{}", activator.log());
        assert!(!activator.file("alerts").exists());
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn the_alert_about_rejected_messages_quotes_each_pair_to_its_own_application() {
    let site = Deployment::start().await;
    for sender in ["shop", "till"] {
        site.stage
            .sql(&format!(
                "INSERT INTO ssbroker_internal.rejections
                    (noted, conversation_handle, from_service_name, to_service_name, error_code, reason, to_queue_id)
                 VALUES (SYSUTCDATETIME(), NEWID(), N'{sender}', N'//legacy/service', 402, N'{sender} is closed',
                    OBJECT_ID(N'dbo.legacy_queue'));"
            ))
            .await;
    }
    site.until_alert("begun legacy messages-rejected").await;
    let quotes_both = |it: &Warning| it.text.contains("shop is closed") && it.text.contains("till is closed");
    site.until("each activator has one warning", |all| all.len() == 2 && all.iter().all(quotes_both)).await;

    site.apply(&site.warnings().await[0].cure).await;
    site.until_alert("ended legacy messages-rejected").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn objects_that_init_leaves_out_are_no_warning_and_no_damage() {
    let endpoint = Endpoint::start(|_| Answer::status(204));
    let url = endpoint.url();
    let http = format!("kind = \"http\"\nhttp = {{ url = \"{url}\" }}");
    let cases: [(&[&str], String); 4] = [
        (&["--url", &url], http.clone()),
        (&["--minimal", "--url", &url], http.clone()),
        (&["--minimal", "--jobs", "--url", &url], http + "\njobs = true"),
        (&["--minimal", "--kind", "launch", "--", "sh"], "command = \"sh\"".to_owned()),
    ];
    for (options, keys) in cases {
        let stage = Stage::empty(InDatabase::create(Embedded::start().await, "Shop").await).await;
        let connection = stage.login("ea").await;
        init(&stage, "mail", options).await;
        let on = r#"{ database = "Shop", schema = "dbo", queue = "mail_queue" }"#;
        let activator = start_activator(&connection, &format!("[[app]]\nname = \"mail\"\non = {on}\n{keys}"));
        let warnings = until(activator.state(), "mail", |app| app.depth.map(|_| app.warnings.clone())).await;
        assert_eq!(warnings, [], "{options:?}");
        assert_eq!(stage.succeed(&["setup", "upgrade"]).await, "", "{options:?}");
    }
}
