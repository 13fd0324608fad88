//! The part of `activator check --live` that checks the permissions to end conversations and to use the tables.
//!
//! Each finding has the T-SQL that grants what is missing. A missing table is reported by `live_check`.

use super::live_check::Severity;
use super::polling::findings::bracketed;
use crate::activator::config::{Application, Config, NotificationService};
use crate::activator::connections::is_in_database;
use crate::activator::monitoring::status::WarningId;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::admin::activator_checks::Ownership;
use crate::client::inspect::snapshot::read::look_at;
use crate::client::{self, Broker, BrokerOptions, QueueName, WATCH_SCHEMA, quoted_text};
use crate::diagnosis::fix::{self, Fix, Purpose, code, prose};
use crate::diagnosis::recipes::create_tables;
use crate::diagnosis::{Focus, judge};

/// An object in the schema `ssbroker`, and the permissions that its user needs.
type Need = (&'static str, &'static [&'static str]);

const READ_AND_WRITE: &[&str] = &["SELECT", "INSERT", "UPDATE", "DELETE"];
/// A feed uses each of these objects if it exists.
const OF_FEEDS: [Need; 7] = [
    ("attempts", READ_AND_WRITE),
    ("dead_letters", READ_AND_WRITE),
    ("retries", READ_AND_WRITE),
    ("unsent", &["INSERT"]),
    ("count_pending", &["EXECUTE"]),
    ("pending_messages", &["EXECUTE"]),
    ("is_shared_dialog", &["EXECUTE"]),
];
/// Without these, the activator can neither resume a watch after NEW_BROKER nor report that it is stale.
const OF_WATCHES: [Need; 2] = [("resume_watches", &["EXECUTE"]), ("watch_states", &["EXECUTE"])];
const OF_JOBS: Need = ("work_items", READ_AND_WRITE);
const OF_HISTORY: Need = ("runs", &["SELECT", "INSERT", "DELETE"]);
const OF_PAIR: Need = ("leases", &["SELECT", "INSERT", "UPDATE"]);

/// Checks the tables of `[history]` and `[pair]`. `broker` is connected to the database of `service`.
pub(super) async fn of_service(
    broker: &Broker,
    config: &Config,
    service: &NotificationService,
) -> client::Result<Option<NewWarning>> {
    let history = (config.history.table.as_ref() == Some(&service.name)).then_some(OF_HISTORY);
    let pair = config.pair.as_ref().filter(|pair| pair.lease == service.name).map(|_| OF_PAIR);
    let needs: Vec<Need> = history.into_iter().chain(pair).collect();
    missing_on_objects(broker, &needs).await
}

/// Checks that a database still has its owner. `own` is the connection of `service`.
pub(super) async fn lost_owner(
    own: &Broker,
    service: &NotificationService,
    database: &str,
) -> client::Result<Option<NewWarning>> {
    const PARTS: [&str; 2] = ["databases", "ownership"];
    let options = BrokerOptions::from_connection_string(service.connection.expose())?;
    let snapshot = if is_in_database(&options, database) {
        look_at(own.sessions(), &PARTS).await?
    } else {
        let other = Broker::with_options(options.with_database(database).with_max_pool_size(1)).await?;
        look_at(other.sessions(), &PARTS).await?
    };

    let finding = judge(&snapshot, &Focus::default())
        .findings
        .into_iter()
        .find(|it| it.id == WarningId::DatabaseOwnerGone.as_str());
    Ok(finding.and_then(NewWarning::of_finding))
}

/// Checks an application whose handler receives with a login of its own. The activator then still needs RECEIVE and the
/// role, because it sees the queue's rows in ssbroker's tables only with both.
pub(super) async fn hidden_rows(
    service: &NotificationService,
    app: &Application,
    can_receive: bool,
) -> client::Result<Vec<NewWarning>> {
    let options = BrokerOptions::from_connection_string(service.connection.expose())?;
    let broker = Broker::with_options(options.with_database(&app.on.database).with_max_pool_size(1)).await?;
    let queue = QueueName::in_schema(&app.on.schema, &app.on.queue)?;
    let Ownership { user, is_db_owner, is_consumer, .. } = broker.admin().ownership(&queue).await?;
    // A database without the role has no such tables.
    if is_db_owner || is_consumer.is_none() {
        return Ok(Vec::new());
    }

    let effect =
        "so requeued dead letters, retries and jobs launch no handler, and some warnings are never raised";
    let mut found = Vec::new();
    if !can_receive {
        found.push(NewWarning {
            id: WarningId::RightReceive,
            text: format!("user {user} lacks RECEIVE on {}, {effect}", app.on),
            cure: fix::sql(format!(
                "USE {}; GRANT RECEIVE ON {} TO {};",
                bracketed(&app.on.database),
                queue.quoted(),
                bracketed(&user)
            ))
            .with_purpose(Purpose::GrantReceive),
        });
    }
    if is_consumer == Some(false) {
        found.push(NewWarning {
            id: WarningId::TableUnseen,
            text: format!("user {user} is not in the role ssbroker_consumer, {effect}"),
            cure: join_consumers(app, &user),
        });
    }
    Ok(found)
}

fn join_consumers(app: &Application, user: &str) -> Fix {
    grant(format!(
        "USE {}; ALTER ROLE ssbroker_consumer ADD MEMBER {};",
        bracketed(&app.on.database),
        bracketed(user)
    ))
}

fn grant(statements: String) -> Fix {
    fix::sql(statements).with_purpose(Purpose::Grant)
}

/// Checks an application that receives with the activator's login: a feed, or a handler that is passed the
/// connection string.
pub(super) async fn of_app(
    service: &NotificationService,
    app: &Application,
) -> client::Result<Vec<(Severity, NewWarning)>> {
    let options = BrokerOptions::from_connection_string(service.connection.expose())?;
    let broker = Broker::with_options(options.with_database(&app.on.database).with_max_pool_size(1)).await?;
    let ownership = broker.admin().ownership(&QueueName::in_schema(&app.on.schema, &app.on.queue)?).await?;

    // The pump ends both sides of a watch's dialogs.
    let is_watch = app.on.schema.eq_ignore_ascii_case(WATCH_SCHEMA);
    let mut found = Vec::from_iter(cannot_end(app, &ownership).filter(|_| !is_watch));

    if app.kind.feed().is_some() && !ownership.is_db_owner {
        let of_jobs = app.kind.feed().and_then(|feed| feed.jobs).map(|_| OF_JOBS);
        let needs: Vec<_> = OF_FEEDS.into_iter().chain(of_jobs).collect();
        if let Some(mut missing) = missing_on_objects(&broker, &needs).await? {
            // A grant on the tables would show the rows of every team.
            if ownership.is_consumer == Some(false) {
                missing.cure = join_consumers(app, &ownership.user);
            }
            found.push((Severity::Fault, missing));
        }

        // The role has the procedures wherever they are installed, and `init --minimal` leaves them out on purpose.
        if ownership.is_consumer != Some(true)
            && broker.admin().has_permission("ssbroker.count_pending", "EXECUTE").await?.is_none()
        {
            found.push((Severity::Warning, no_procedures(app, &ownership.user)));
        }
    }

    if is_watch {
        found.extend(missing_on_objects(&broker, &OF_WATCHES).await?.map(|found| (Severity::Warning, found)));
    }
    Ok(found)
}

async fn missing_on_objects(broker: &Broker, needs: &[Need]) -> client::Result<Option<NewWarning>> {
    let mut missing = Vec::new();
    for (object, permissions) in needs {
        let object = format!("ssbroker.{object}");
        let mut denied = Vec::new();
        for permission in *permissions {
            if broker.admin().has_permission(&object, permission).await? == Some(false) {
                denied.push(*permission);
            }
        }
        if !denied.is_empty() {
            missing.push(format!("{} ON {object}", denied.join(", ")));
        }
    }
    if missing.is_empty() {
        return Ok(None);
    }

    let (database, user) = broker.admin().database_user().await?;
    let grants: String =
        missing.iter().map(|what| format!(" GRANT {what} TO {};", bracketed(&user))).collect();
    Ok(Some(NewWarning {
        id: WarningId::RightTables,
        text: format!("user {user} in database {database} lacks {}", missing.join("; ")),
        cure: grant(format!("USE {};{grants}", bracketed(&database))),
    }))
}

/// Only the owner of a conversation and members of db_owner may end it. An incoming conversation belongs to the
/// user that owned the target service when its first message arrived.
fn cannot_end(app: &Application, ownership: &Ownership) -> Option<(Severity, NewWarning)> {
    let Ownership { user, foreign_services, foreign_conversations, .. } = ownership;
    let on = &app.on;
    let name = bracketed(user);
    let in_database = format!("USE {};", bracketed(&on.database));
    let db_owner = format!("ALTER ROLE db_owner ADD MEMBER {name};");
    let not_owned = |services: String, cure: Fix| {
        let mut text =
            format!("user {user} may not END CONVERSATION on {on}, because it does not own {services}");
        if app.kind.feed().is_none() {
            text += "; if the owner is the handler's own login, keep that owner, and replace pass_connection by \
                     SSBROKER_CONNECTION in env";
        }
        Some((Severity::Fault, NewWarning { id: WarningId::RightEndConversation, text, cure }))
    };

    if ownership.services_are_hidden {
        let reveal = grant(format!("{in_database} GRANT VIEW DEFINITION TO {name};"));
        let cure = fix::with_note(&reveal, "then check again for the services");
        return not_owned("any service of that queue".to_owned(), cure);
    }

    if !foreign_services.is_empty() {
        let changes: String = foreign_services.iter().map(|service| change_owner(service, user)).collect();
        // The methods of xml need QUOTED_IDENTIFIER, which sqlcmd turns off.
        let change = grant(format!(
            "{in_database} SET QUOTED_IDENTIFIER ON; DECLARE @senders nvarchar(max) = N'';{changes} EXEC (@senders);"
        ));
        let note = format!(
            "the new owner needs SEND on every service that these begin dialogs with; instead of all this: {db_owner}"
        );
        let cure = fix::with_note(&change, note);
        return not_owned(format!("service {}", foreign_services.join(", ")), cure);
    }

    let text = format!(
        "user {user} may not END CONVERSATION on {foreign_conversations} of the open conversations of {on}, \
         because another user began them or owned their service when they began"
    );
    let cure =
        fix::with_note(&grant(format!("{in_database} {db_owner}")), "until those conversations have ended");
    (*foreign_conversations > 0)
        .then_some((Severity::Warning, NewWarning { id: WarningId::RightEndExisting, text, cure }))
}

/// Changing the owner drops the permissions on a service, so the statements that restore SEND are collected first.
/// Like the scripts of `setup print`, it stops if dialog security uses a certificate of the present owner.
fn change_owner(service: &str, user: &str) -> String {
    let on_service = format!("ON SERVICE::{} TO ", bracketed(service));
    let stop_if_secured = format!(
        " IF EXISTS (SELECT 1 FROM sys.services AS s JOIN sys.certificates AS c ON c.principal_id = s.principal_id WHERE \
         s.name = {} AND c.pvt_key_encryption_type = 'MK' AND c.expiry_date > GETUTCDATE() AND (EXISTS (SELECT 1 FROM \
         sys.certificates WHERE pvt_key_encryption_type = 'NA') OR EXISTS (SELECT 1 FROM sys.database_permissions WHERE \
         class = 17 AND major_id = s.service_id AND grantee_principal_id = 0))) THROW 50000, N'Dialog security uses the \
         certificate of the present owner. Hand it over first, with ALTER AUTHORIZATION ON CERTIFICATE.', 1;",
        quoted_text(service)
    );
    format!(
        "{stop_if_secured} SET @senders += ISNULL((SELECT CASE p.state WHEN 'D' THEN N'DENY' ELSE N'GRANT' END + {} + \
         QUOTENAME(USER_NAME(p.grantee_principal_id)) + N';' FROM sys.database_permissions AS p JOIN sys.services \
         AS s ON s.service_id = p.major_id WHERE p.class = 17 AND p.type = 'SN' AND s.name = {} AND \
         p.grantee_principal_id <> USER_ID({}) FOR XML PATH(''), TYPE).value('.', 'nvarchar(max)'), N''); \
         ALTER AUTHORIZATION {on_service}{};",
        quoted_text(&format!(" SEND {on_service}")),
        quoted_text(service),
        quoted_text(user),
        bracketed(user)
    )
}

fn no_procedures(app: &Application, user: &str) -> NewWarning {
    NewWarning {
        id: WarningId::FeedProcedures,
        text: format!(
            "procedure ssbroker.count_pending does not exist in database {}, or user {user} does not see it; \
             without it a conversation that has failed stays open",
            app.on.database
        ),
        cure: Fix::from(prose![
            "create it with ",
            create_tables(),
            ", then ",
            code(format!("ALTER ROLE ssbroker_consumer ADD MEMBER {};", bracketed(user))),
        ])
        .with_purpose(Purpose::Grant),
    }
}
