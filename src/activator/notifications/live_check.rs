//! `activator check --live`: checks that the servers are set up as the configuration requires.
//!
//! It connects to every enabled notification service with that service's login, and only reads. It runs the same
//! checks as a running daemon and `doctor`, and also reports what would keep the daemon from starting.

use super::repeated_grants::one_for_each_grant;
use super::roster::{PollRole, Roster};
use super::{endpoint_check, permission_check};
use crate::activator::config::{Application, Config, DeadLetter, FeedSettings, Kind, NotificationService};
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::activator::monitoring::status::{Blocks, Property, WarningId};
use crate::activator::notifications::polling::findings::{self, bracketed};
use crate::activator::notifications::polling::taken_watch::{TakenWatch, withhold_set_up};
use crate::activator::notifications::polling::{concerns_only, missing_queue, rights};
use crate::activator::text::errors;
use crate::admin::queue_snapshot::SessionsOfPoll;
use crate::client::runtime::{HashMap, HashSet};
use crate::client::{
    self, Broker, BrokerOptions, DatabaseState, Error, ErrorKind, QueueLocation, QueueName, QueueState,
    ServiceName, ServiceState, Table, Visible,
};
use crate::diagnosis::fix::{self, Fix, Purpose, prose};
use crate::diagnosis::recipes::create_tables;
use crate::diagnosis::watching::Watcher;
use serde::Serialize;
use std::fmt;

/// The severity of a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum Severity {
    /// The activator still works, with the limitation that the finding describes.
    Warning,
    /// Something does not work until it is fixed.
    Fault,
    /// A permission was denied, so the remaining checks could not run.
    Refused,
    /// The server cannot be reached, or rejects the login.
    Unreachable,
}

/// A problem that the check has found.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct LiveFinding {
    /// Its severity.
    pub severity: Severity,
    /// The application or notification service it is about.
    pub subject: String,
    /// A stable identifier for the kind of problem.
    pub id: &'static str,
    /// What is wrong.
    pub text: String,
    /// The suggested fix, often as T-SQL.
    pub cure: String,
}

/// A [`LiveFinding`] whose fix still has its parts.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Found {
    pub(super) severity: Severity,
    pub(super) subject: String,
    pub(super) id: WarningId,
    pub(super) text: String,
    pub(super) cure: Fix,
}

impl Found {
    fn into_finding(self) -> LiveFinding {
        let Self { severity, subject, id, text, cure } = self;
        LiveFinding { severity, subject, id: id.as_str(), text, cure: cure.to_string() }
    }
}

impl fmt::Display for LiveFinding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let severity = match self.severity {
            Severity::Warning => "warning",
            Severity::Fault => "fault",
            Severity::Refused => "refused",
            Severity::Unreachable => "unreachable",
        };
        write!(f, "{severity}: {}: {} [{}]\n    {}", self.subject, self.text, self.id, self.cure)
    }
}

/// Checks everything that a configuration names on its servers, and connects to its HTTP endpoints without sending
/// a request. An empty result means that no problem was found.
///
/// Dropping the future closes the connections.
pub async fn check_live(config: &Config) -> Vec<LiveFinding> {
    let (servers, endpoints) = tokio::join!(check_servers(config), endpoint_check::check_endpoints(config));
    one_for_each_grant(servers.findings).into_iter().map(Found::into_finding).chain(endpoints).collect()
}

/// The findings that would keep a standby from handling messages after a takeover.
pub(crate) async fn check_takeover(config: &Config) -> Vec<LiveFinding> {
    let Check { mut findings, with_usable_queue, .. } = check_servers(config).await;
    // This is only a warning if the handler receives with a login of its own.
    findings.retain(|found| (found.id, found.severity) != (WarningId::RightReceive, Severity::Warning));
    findings.retain(|found| found.id.blocks().stops_work(with_usable_queue.contains(&found.subject)));
    findings.into_iter().map(Found::into_finding).collect()
}

/// Like `check_live`, but without checking the HTTP endpoints.
async fn check_servers(config: &Config) -> Check<'_> {
    let placed = vec![false; config.applications.len()];
    let mut check = Check {
        config,
        findings: Vec::new(),
        placed,
        roster: Roster::default(),
        owners: HashSet::default(),
        with_usable_queue: HashSet::default(),
    };

    let mut servers = HashMap::default();
    for (index, service) in config.notifications.iter().enumerate().filter(|(_, service)| service.enabled) {
        match check.service(index, service).await {
            Ok(server) => servers.extend(server.map(|server| (index, server))),
            Err(error) => check.failure(&service.name, &error),
        }
        if !servers.contains_key(&index) {
            check.roster.failed(index);
        }
    }

    for (position, app) in config.applications.iter().enumerate().filter(|(_, app)| app.enabled) {
        check.placed[position] = check.on_each_server(&mut servers, app).await;
    }
    check.nowhere();
    check
}

/// The server disables a queue after this many rollbacks in a row.
const DISABLING_ROLLBACKS: u32 = 5;

/// The database and login with which tables are checked, and the subject of the findings.
#[derive(Clone, Copy)]
struct TableScope<'a> {
    subject: &'a str,
    database: &'a str,
    login: &'a str,
}

struct Check<'a> {
    config: &'a Config,
    findings: Vec<Found>,
    /// Whether the queue of the application at the same position was found anywhere.
    placed: Vec<bool>,
    roster: Roster,
    /// The databases whose owner was checked, each with the position of its notification service.
    owners: HashSet<(usize, String)>,
    /// The applications that have a queue without a finding of [`Blocks::Queue`].
    with_usable_queue: HashSet<String>,
}

/// The connection of a notification service.
struct Server {
    broker: Broker,
    here: DatabaseState,
    sessions: SessionsOfPoll,
}

impl Check<'_> {
    async fn service(
        &mut self,
        index: usize,
        service: &NotificationService,
    ) -> client::Result<Option<Server>> {
        let options =
            BrokerOptions::from_connection_string(service.connection.expose())?.with_max_pool_size(1);
        self.roster.add(index, &service.name, options.clone());
        let broker = Broker::with_options(options).await?;
        let Some(here) = broker.inspect_database(None).await? else { return Ok(None) };
        self.roster.connected(index, &here);

        let name = ServiceName::new(&*service.name)?;
        match broker.inspect_service(&name).await? {
            Some(state) => self.notification_queue(&broker, service, &here, &state).await?,
            None => {
                let sees_definitions = broker.admin().sees_definitions().await?;
                let found = findings::missing_service(&service.name, &here, sees_definitions);
                self.add(Severity::Fault, &service.name, found);
            }
        }

        if self.config.history.table.as_ref() == Some(&service.name) {
            let place = TableScope { subject: &service.name, database: &here.database, login: &here.login };
            self.tables(&broker, Table::Runs, WarningId::HistoryTable, place, Severity::Fault, "").await?;
        }
        if self.config.pair.as_ref().is_some_and(|pair| pair.lease == service.name) {
            let place = TableScope { subject: &service.name, database: &here.database, login: &here.login };
            self.tables(&broker, Table::Leases, WarningId::PairTable, place, Severity::Fault, "").await?;
        }

        if let Some(found) = permission_check::of_service(&broker, self.config, service).await? {
            self.add(Severity::Fault, &service.name, found);
        }
        self.owner(index, &broker, &here.database).await?;
        Ok(Some(Server { broker, here, sessions: SessionsOfPoll::default() }))
    }

    async fn owner(&mut self, index: usize, broker: &Broker, database: &str) -> client::Result<()> {
        let service = &self.config.notifications[index];
        if self.owners.insert((index, database.to_lowercase()))
            && let Some(found) = permission_check::lost_owner(broker, service, database).await?
        {
            self.add(Severity::Fault, &service.name, found);
        }
        Ok(())
    }

    /// Checks an application through the services that would poll it. Returns whether any server has its database.
    async fn on_each_server(&mut self, servers: &mut HashMap<usize, Server>, app: &Application) -> bool {
        let mut inspected = Vec::new();
        for index in self.roster.line(app) {
            if let Some(server) = servers.get(&index)
                && self.roster.role(index, app) != PollRole::None
            {
                let state = inspect(&server.broker, app).await;
                if let Ok(state) = &state {
                    self.roster.saw(index, app, state.as_ref());
                }
                inspected.extend(state.transpose().map(|state| (index, state)));
            }
        }

        let is_placed = !inspected.is_empty();
        inspected.retain(|(index, _)| self.roster.role(*index, app) == PollRole::Poll);

        for (index, state) in inspected {
            let Some(server) = servers.get_mut(&index) else { continue };
            let checked = match state {
                Ok(state) => self.app(index, server, app, state).await,
                Err(error) => Err(error),
            };
            let Err(error) = checked else { continue };
            if error.kind() == ErrorKind::Failover
                && concerns_only(&app.on.database, Some(&server.here.database), &error)
            {
                self.add(Severity::Fault, &app.name, findings::unseen(&app.on, &errors::chain(&error)));
            } else {
                self.failure(&self.config.notifications[index].name, &error);
            }
        }
        is_placed
    }

    async fn notification_queue(
        &mut self,
        broker: &Broker,
        service: &NotificationService,
        here: &DatabaseState,
        state: &ServiceState,
    ) -> client::Result<()> {
        let Some(queue) = broker.inspect_queue(&state.queue).await? else { return Ok(()) };
        let login = bracketed(&here.login);
        if !queue.can_receive {
            self.add(
                Severity::Fault,
                &service.name,
                NewWarning {
                    id: WarningId::RightReceive,
                    text: format!("login {} lacks RECEIVE on {}", here.login, state.queue),
                    cure: fix::sql(format!("GRANT RECEIVE ON {} TO {login};", state.queue))
                        .with_purpose(Purpose::GrantReceive),
                },
            );
        }

        if state.contracts.missing().is_some() {
            self.add(
                Severity::Warning,
                &service.name,
                NewWarning {
                    id: WarningId::ContractHidden,
                    text: format!(
                        "login {} cannot see whether {} has the event notification contract",
                        here.login, service.name
                    ),
                    cure: fix::sql(format!(
                        "USE {}; GRANT VIEW DEFINITION TO {login};",
                        bracketed(&here.database)
                    ))
                    .with_purpose(Purpose::Grant),
                },
            );
        }

        let mut found = findings::of_service(&service.name, state, &queue);
        if queue.ready == Visible::Known(true) {
            let services: Vec<String> =
                self.config.notifications.iter().map(|one| one.name.clone()).collect();
            let survey = broker.admin().survey_notifications(&state.queue, &services).await?;
            if survey.conversations.is_empty() {
                found.retain(|found| found.id != WarningId::NotificationsWait);
            }
            found.extend(
                survey.foreign.map(|(other, kind)| findings::shared_queue(&state.queue, &other, &kind)),
            );
        }

        for found in found {
            self.add(severity(found.id), &service.name, found);
        }
        Ok(())
    }

    async fn app(
        &mut self,
        index: usize,
        server: &mut Server,
        app: &Application,
        state: QueueState,
    ) -> client::Result<()> {
        let service = &self.config.notifications[index];
        let Server { broker, here, sessions } = server;
        self.server_name(app, &here.server_name);
        if state.details == Visible::Known(None) {
            let found = missing_queue(broker, self.config, app).await?;
            self.add(Severity::Fault, &app.name, found);
            return Ok(());
        }

        let known_services: Vec<String> =
            self.config.notifications.iter().map(|one| one.name.clone()).collect();
        let to = self.roster.addressee(index, &state);
        let watcher = Watcher {
            service: &to.service,
            broker: to.broker,
            known_services: &known_services,
            reenables: app.reenable.is_some(),
            busy_seconds: 0,
        };
        let snapshot = broker.admin().snapshot_of_queue(&state, sessions).await?;

        let first_finding = self.findings.len();
        let all = findings::of_queue(&app.on, &state, &snapshot, &watcher);
        if all.iter().all(|found| found.id.blocks() != Blocks::Queue) {
            self.with_usable_queue.insert(app.name.clone());
        }
        for found in all.into_iter().filter(|found| findings::concerns(app, found)) {
            let is_needed = found.id == WarningId::DisabledUnheard && watcher.reenables;
            self.add(if is_needed { Severity::Fault } else { severity(found.id) }, &app.name, found);
        }

        if state.database.is_accessible {
            self.owner(index, broker, &app.on.database).await?;
        }
        if watcher.reenables && !state.can_alter {
            self.add(Severity::Fault, &app.name, rights::no_alter(&app.on, &state));
        }

        if state.database.is_accessible && (app.pass_connection || app.kind.feed().is_some()) {
            if !state.can_receive {
                self.add(Severity::Fault, &app.name, rights::no_receive(&app.on, &state));
            }
            for (severity, found) in permission_check::of_app(service, app).await? {
                self.add(severity, &app.name, found);
            }
        } else if state.database.is_accessible
            && !app.is_legacy()
            && (!state.can_receive || app.own_connection().is_some())
        {
            for found in permission_check::hidden_rows(service, app, state.can_receive).await? {
                self.add(Severity::Warning, &app.name, found);
            }
        }

        if let Some(taken) = TakenWatch::find(app, &state, &known_services) {
            self.findings[first_finding..].iter_mut().for_each(|found| withhold_set_up(&mut found.cure));
            self.add(Severity::Warning, &app.name, taken.warning(&snapshot));
        }

        match &app.kind {
            Kind::Feed(settings) => self.feed(service, app, &state, settings).await,
            Kind::Launch | Kind::Resident => self.stop_of_readers(broker, app, &state).await,
        }
    }

    /// Warns if one stop can roll back enough readers to disable the queue, and nothing would enable it again.
    async fn stop_of_readers(
        &mut self,
        broker: &Broker,
        app: &Application,
        state: &QueueState,
    ) -> client::Result<()> {
        if app.max < DISABLING_ROLLBACKS || app.reenable.is_some() {
            return Ok(());
        }
        // If the setting is hidden, it probably has its default, which is on.
        if let Visible::Known(Some(details)) = &state.details
            && broker.admin().detects_poison(&location(app)?, details.id).await? == Some(false)
        {
            return Ok(());
        }

        let text = format!(
            "a stop, a takeover or a rename can interrupt {} busy handlers at once; each is a rollback, and poison \
             message handling disables {} after five in a row, until an administrator enables it",
            app.max, app.on
        );
        let cure = "add `reenable = {}` to the application, which needs ALTER on the queue".into();
        self.add(Severity::Warning, &app.name, NewWarning { id: WarningId::ReenableMissing, text, cure });
        Ok(())
    }

    /// Checks the tables that the activator needs to receive for a handler and to dead-letter failed messages.
    async fn feed(
        &mut self,
        service: &NotificationService,
        app: &Application,
        state: &QueueState,
        settings: &FeedSettings,
    ) -> client::Result<()> {
        if !state.database.is_accessible {
            return Ok(());
        }

        let options = BrokerOptions::from_connection_string(service.connection.expose())?;
        let options = options.with_database(&app.on.database).with_max_pool_size(1);
        let broker = Broker::with_options(options).await?;
        let place =
            TableScope { subject: &app.name, database: &app.on.database, login: &state.database.login };

        if settings.jobs.is_some() {
            return self.jobs(&broker, app).await;
        }
        if !settings.schedule().is_empty() {
            let needed = format!("; {}.retry_schedule needs it", app.kind.name());
            self.tables(&broker, Table::Retries, WarningId::FeedTables, place, Severity::Fault, &needed)
                .await?;
        }

        // With "end", a conversation that carries a single message needs no table.
        let severity = match settings.dead_letter {
            DeadLetter::Table => Severity::Fault,
            DeadLetter::EndConversation => Severity::Warning,
        };
        let lost = "; without it a message that fails permanently can stay in the queue, and hold up its \
                    conversation group";
        self.tables(&broker, Table::DeadLetters, WarningId::FeedTables, place, severity, lost).await
    }

    async fn jobs(&mut self, broker: &Broker, app: &Application) -> client::Result<()> {
        if let Some(found) = findings::jobs_on_watch(app) {
            self.add(Severity::Warning, &app.name, found);
        }
        match client::verify_tables(broker.sessions(), &client::JOB_TABLES).await {
            Err(error) if error.kind() == ErrorKind::ObjectMissing => {
                let text = format!("jobs cannot run in database {}: {error}", app.on.database);
                let cure = prose!["run ", create_tables(), " there"].into();
                self.add(Severity::Fault, &app.name, NewWarning { id: WarningId::FeedTables, text, cure });
                Ok(())
            }
            verified => verified,
        }
    }

    /// Checks that ssbroker's tables exist and have the expected definition. `lost` describes the effect of a missing
    /// table.
    async fn tables(
        &mut self,
        broker: &Broker,
        wanted: Table,
        id: WarningId,
        TableScope { subject, database, login }: TableScope<'_>,
        severity: Severity,
        lost: &str,
    ) -> client::Result<()> {
        let tables = broker.verify_tables(&[wanted]).await?;
        let role = if id == WarningId::FeedTables { " without the role ssbroker_consumer" } else { "" };
        for found in tables.missing() {
            let text = format!("{found} in database {database}, or login {login} cannot see it{role}{lost}");
            self.add(severity, subject, NewWarning { id, text, cure: found.statement.as_str().into() });
        }
        for found in tables.different() {
            let text = found.to_string();
            let cure = fix::sql(&found.statement);
            self.add(severity, subject, NewWarning { id, text, cure });
        }
        Ok(())
    }

    fn server_name(&mut self, app: &Application, actual: &str) {
        let Some(wanted) = &app.on.server else { return };
        if wanted.to_lowercase() == actual.to_lowercase() {
            return;
        }
        let (severity, means) = match app.strict_server {
            true => (Severity::Fault, "with strict_server no handler is launched for it"),
            false => (Severity::Warning, "its handlers are launched anyway"),
        };
        self.add(
            severity,
            &app.name,
            NewWarning {
                id: WarningId::ServerName,
                text: format!(
                    "it is configured for server {wanted}, but the server's name is {actual}; {means}"
                ),
                cure: format!(
                    "set the server to {actual}; to accept any server, remove `server` from a TOML file, or leave \
                     the element ServerName of an EAService.config empty"
                ).into(),
            },
        );
    }

    /// Reports the applications whose database is on none of the servers, unless a server was unreachable.
    fn nowhere(&mut self) {
        if self.findings.iter().any(|found| found.severity == Severity::Unreachable) {
            return;
        }
        for (position, app) in self.config.applications.iter().enumerate() {
            if app.enabled && !self.placed[position] {
                self.findings.push(Found {
                    severity: Severity::Fault,
                    subject: app.name.clone(),
                    id: WarningId::DatabaseMissing,
                    text: format!("no server has a database {} that the login can see", app.on.database),
                    cure: "correct `on.database`, or add the notification service of its server".into(),
                });
            }
        }
    }

    fn failure(&mut self, service: &str, error: &Error) {
        let severity = match error.kind() {
            ErrorKind::PermissionDenied => Severity::Refused,
            _ if error.is_unreachable() => Severity::Unreachable,
            _ => Severity::Fault,
        };
        let cure = match error.server() {
            Some(_) => "see the server's error message",
            None => "fix that, or correct the connection string of the notification service",
        };
        let cure = cure.into();
        self.add(severity, service, NewWarning { id: WarningId::Server, text: errors::chain(error), cure });
    }

    fn add(&mut self, severity: Severity, subject: &str, found: NewWarning) {
        let NewWarning { id, text, cure } = found;
        let finding = Found { severity, subject: subject.to_owned(), id, text, cure };
        // Two notification services may see the same queue.
        if !self.findings.contains(&finding) {
            self.findings.push(finding);
        }
    }
}

async fn inspect(broker: &Broker, app: &Application) -> client::Result<Option<QueueState>> {
    broker.inspect_queue(location(app)?).await
}

fn location(app: &Application) -> client::Result<QueueLocation> {
    let queue = QueueName::in_schema(&app.on.schema, &app.on.queue)?;
    Ok(QueueLocation::in_database(&app.on.database, queue))
}

/// The severity of a finding from the inspection of a queue.
fn severity(id: WarningId) -> Severity {
    if id.is(Property::Minor) { Severity::Warning } else { Severity::Fault }
}
