//! The database in which the incidents of a seed are played, and the accounts at their end.

use std::cell::{RefCell, RefMut};
use std::collections::BTreeSet;
use std::time::Duration;

use ssbroker::Broker;
use ssbroker::client::Row;
use ssbroker_emulator::Emulator;
use ssbroker_emulator::RecordedError;
use tokio::time::sleep;
use uuid::Uuid;

use super::incidents::{Incident, Login, Reader, Start};
use super::{failures, readers};
use crate::delivery::errors::{BY_HAND, Evidence, Fate, Testimony, code_of};
use crate::delivery::logins::{as_user, create_user, run_printed_grants};
use crate::delivery::world::DATABASE;
use crate::support::{Embedded, Log, run_script};

/// The pump has checked a new dialog after this time.
const FIRST_CHECKS: Duration = Duration::from_secs(45);
/// It has checked every dialog again after this time.
const SETTLING: Duration = Duration::from_secs(11 * 60);
/// The pump leaves an Error message in its queue for a day.
const PASS_A_DAY: &str = "UPDATE ssbroker_internal.unread_errors SET noted = DATEADD(day, -1, noted);
    UPDATE ssbroker_internal.rejections SET noted = DATEADD(day, -1, noted);";

pub(super) struct Stage<'a> {
    pub(super) server: Embedded,
    pub(super) log: &'a Log,
    /// The library with the login `sa`.
    pub(super) admin: Broker,
    by_hand: Broker,
    testimony: RefCell<Testimony>,
    violations: RefCell<Vec<String>>,
}

impl<'a> Stage<'a> {
    pub(super) async fn create(server: Embedded, log: &'a Log) -> Self {
        server.emulator.record_errors();
        let admin = server.create_database(DATABASE).await;
        admin.install().await.unwrap().into_result().unwrap();
        for name in ["mail", "bills"] {
            admin.job_queue(name).create().await.unwrap();
        }
        run_script(&admin, include_str!("objects.sql")).await;

        let by_hand = Broker::connect(&connection_string(&server.emulator, BY_HAND, None)).await.unwrap();
        Self { server, log, admin, by_hand, testimony: RefCell::default(), violations: RefCell::default() }
    }

    /// Without a user, the login is `sa`.
    pub(super) fn connection_string(&self, application: &str, user: Option<String>) -> String {
        connection_string(&self.server.emulator, application, user)
    }

    pub(super) async fn connect(&self, application: &str, user: Option<String>) -> Broker {
        Broker::connect(&self.connection_string(application, user)).await.unwrap()
    }

    /// Runs hand-written T-SQL. A failover has cut the pooled connections, so those errors are retried.
    pub(super) async fn run(&self, sql: &str) -> Vec<Row> {
        for _ in 0..50 {
            match self.by_hand.batch(sql).await {
                Ok(results) => return results.into_rows(),
                Err(error) => assert!(error.is_connection_lost(), "{sql}: {error:?}"),
            }
        }
        panic!("{sql}: no connection works")
    }

    pub(super) async fn count(&self, rows: &str) -> i32 {
        self.run(&format!("SELECT COUNT(*) FROM {rows};")).await[0].get(0).unwrap()
    }

    pub(super) fn testimony(&self) -> RefMut<'_, Testimony> {
        self.testimony.borrow_mut()
    }

    pub(super) fn report(&self, incident: Incident, violation: &str) {
        self.violations.borrow_mut().push(format!("{}: {violation}", incident.sender()));
    }

    /// The Error messages that this service has got so far.
    pub(super) fn errors_of(&self, service: &str) -> Vec<RecordedError> {
        let mut errors = self.server.emulator.recorded_errors();
        errors.retain(|error| &*error.service == service);
        errors
    }

    /// Creates the queues, services and users of an incident.
    pub(super) async fn prepare(&self, incident: Incident) {
        let (sender, target) = (incident.sender(), incident.target());
        let mut script = format!(
            "CREATE QUEUE dbo.{sender}; CREATE SERVICE {sender} ON QUEUE dbo.{sender};
             CREATE QUEUE dbo.{target}; CREATE SERVICE {target} ON QUEUE dbo.{target} ([DEFAULT]);"
        );
        match incident.login {
            Login::Owner => {}
            Login::Documented => {
                script += &(create_user(&sender) + &create_user(&target));
                for contract in ["unaccepted", "numbers"] {
                    script += &format!("GRANT REFERENCES ON CONTRACT::{contract} TO {sender};");
                }
            }
            Login::OnlyReceive => {
                script += &format!("{} GRANT RECEIVE ON dbo.{sender} TO {sender};", create_user(&sender));
            }
        }
        self.run(&script).await;

        if incident.login == Login::Documented {
            let side = |side: &str, name: &str| {
                format!("--{side} {name} --{side}-queue {name} --{side}-user {name}")
            };
            run_printed_grants(&self.admin, &format!("{} {}", side("from", &sender), side("to", &target)))
                .await;
        }
        if incident.login == Login::OnlyReceive {
            self.testimony().cannot_end.insert(incident.reader_name());
        }
    }

    /// Plays all of an incident but a reader that starts hours later.
    pub(super) async fn begin(&self, incident: Incident) {
        let sending = failures::cause(self, incident).await;
        if incident.start == Start::AfterPump {
            sleep(FIRST_CHECKS).await;
        }
        if incident.start != Start::HoursLater {
            readers::read(self, incident, sending.sender()).await;
        }
        sending.finish().await;
    }

    pub(super) async fn finish(&self, incident: Incident) {
        if incident.start == Start::HoursLater {
            readers::read(self, incident, None).await;
        }
        readers::end_outage(self, incident).await;
    }

    /// Audits the errors once the pump has settled, and again after it has given up waiting for readers. Returns all
    /// violations, and the fates that errors have had.
    pub(super) async fn audit(&self, incidents: &[Incident]) -> (BTreeSet<String>, BTreeSet<Fate>) {
        sleep(SETTLING).await;
        let settled = self.evidence().await;
        incidents.iter().for_each(|incident| self.check_occurrence(*incident));

        self.run(PASS_A_DAY).await;
        sleep(SETTLING).await;
        let aged = self.evidence().await;

        let mut violations: BTreeSet<String> = self.violations.take().into_iter().collect();
        for evidence in [&settled, &aged] {
            violations.extend(evidence.violations());
        }
        for handle in &settled.watched_by_pump {
            if !settled.errors.iter().any(|error| error.handle == *handle && settled.is_queued(error)) {
                violations.insert(format!("the pump still waits for a reader of {handle}"));
            }
        }
        violations.extend(aged.watched_by_pump.iter().map(|handle| format!("{handle} is open after a day")));
        (violations, &settled.fates() | &aged.fates())
    }

    async fn evidence(&self) -> Evidence {
        let testimony = async || {
            let rows = self.run("SELECT handle, code FROM dbo.Handled;").await;
            let mut testimony = self.testimony().clone();
            testimony
                .handled
                .extend(rows.iter().map(|row| (row.get::<Uuid>(0).unwrap(), row.get::<i32>(1).unwrap())));
            testimony
        };
        Evidence::collect(
            &[&self.server.emulator],
            async |sql: &str| self.run(sql).await,
            self.log,
            testimony,
        )
        .await
    }

    /// An incident that has caused no Error, or whose reader has not taken it, would test nothing.
    fn check_occurrence(&self, incident: Incident) {
        let Some(code) = incident.failure.code() else { return };
        let errors = [self.errors_of(&incident.sender()), self.errors_of(&incident.target())].concat();
        let Some(error) = errors.iter().find(|error| code_of(error) == code) else {
            return self.report(incident, &format!("the error {code} has not occurred"));
        };

        let remover = error.removal.as_ref().map(|removal| removal.application.to_string());
        let reader = (incident.reader != Reader::Nobody).then(|| incident.reader_name());
        if incident.failure.waits_for_reader() && remover != reader {
            self.report(incident, &format!("{remover:?} has taken the error instead of {reader:?}"));
        }
    }
}

fn connection_string(emulator: &Emulator, application: &str, user: Option<String>) -> String {
    let server = emulator.connection_string(DATABASE);
    let connection = format!("{server};Encrypt=danger_plaintext;Application Name={application}");
    user.map(|user| as_user(&connection, &user)).unwrap_or(connection)
}
