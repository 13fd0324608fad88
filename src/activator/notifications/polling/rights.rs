//! Which permissions a login lacks on a queue, the effect of each, and the statement that grants it.
//!
//! Pure, like the rest of `findings`.

use super::findings::{bracketed, in_schema, quoted};
use crate::activator::config::QueueAddress;
use crate::activator::monitoring::status::WarningId;
use crate::activator::monitoring::status::warnings::NewWarning;
use crate::client::{DatabaseState, QueueState, Right};
use crate::diagnosis::fix::{self, Fix, Purpose};

/// One warning for each missing permission.
pub(super) fn missing(on: &QueueAddress, state: &QueueState) -> Vec<NewWarning> {
    let mut missing = vec![state.details.missing(), state.ready.missing(), state.depth.missing()];
    missing.extend([state.monitor.missing(), state.notifications.missing()]);
    let mut rights: Vec<Right> = missing.into_iter().flatten().collect();
    rights.sort_unstable();
    rights.dedup();

    let mut warnings: Vec<_> = rights.into_iter().map(|right| one(on, &state.database, right)).collect();
    // The queue monitor is optional for a login that can see the waiting messages itself.
    if state.ready.missing().is_none() {
        warnings.retain(|warning| warning.id != WarningId::RightServerState);
    }
    warnings
}

/// The warning for one missing permission, with its effect.
fn one(on: &QueueAddress, database: &DatabaseState, right: Right) -> NewWarning {
    let login = bracketed(&database.login);
    let queue = in_schema(on);
    let in_database = format!("USE {};", bracketed(&database.database));

    let (id, lost, cure) = match right {
        Right::Connect => (
            WarningId::RightConnect,
            "its queue cannot be polled, so a lost notification is never detected",
            fix::sql(format!("{in_database} CREATE USER {login} FOR LOGIN {login};")),
        ),
        Right::Select => (
            WarningId::RightSelect,
            "waiting messages cannot be counted; only the queue monitor, if it is visible, shows a lost \
             notification",
            grant(format!("{in_database} GRANT SELECT ON {queue} TO {login};")),
        ),
        Right::ViewDefinition => (
            WarningId::RightViewDefinition,
            "a disabled queue and a missing event notification are not detected",
            grant(format!("{in_database} GRANT VIEW DEFINITION TO {login};")),
        ),
        Right::ViewDatabaseDefinition => (
            WarningId::RightEventNotifications,
            "its event notifications cannot be checked",
            grant(format!("{in_database} GRANT VIEW DEFINITION TO {login};")),
        ),
        Right::ViewDatabaseState => (
            WarningId::RightDatabaseState,
            "the number of messages is not shown",
            grant(format!("{in_database} GRANT VIEW DATABASE STATE TO {login};")),
        ),
        _ => (
            WarningId::RightServerState,
            "the queue monitor is not visible, so the activator has to guess whether a handler received or a \
             notification was lost",
            fix::with_note(
                &grant(format!("USE master; GRANT VIEW SERVER STATE TO {login};")),
                "or, from SQL Server 2022, VIEW SERVER PERFORMANCE STATE",
            ),
        ),
    };

    let text = format!("login {} lacks {right} for {}: {lost}", database.login, quoted(on));
    NewWarning { id, text, cure }
}

/// The warning for a queue that is to be re-enabled by a login without ALTER on it.
pub(crate) fn no_alter(on: &QueueAddress, state: &QueueState) -> NewWarning {
    let login = &state.database.login;
    let database = bracketed(&on.database);
    let bracketed_login = bracketed(login);
    NewWarning {
        id: WarningId::RightAlter,
        text: format!("login {login} lacks ALTER for {}: it cannot be re-enabled", quoted(on)),
        cure: grant(format!("USE {database}; GRANT ALTER ON {} TO {bracketed_login};", in_schema(on))),
    }
}

/// The warning for a queue that the activator must receive from, with a login that lacks RECEIVE on it.
pub(crate) fn no_receive(on: &QueueAddress, state: &QueueState) -> NewWarning {
    let login = &state.database.login;
    NewWarning {
        id: WarningId::RightReceive,
        text: format!(
            "login {login} lacks RECEIVE on {}: no messages can be received for the handler",
            quoted(on)
        ),
        cure: grant_receive(on, login),
    }
}

/// The warning for a queue whose rows the security policy hides from a member of `ssbroker_consumer`.
pub(super) fn hidden_rows(on: &QueueAddress, login: &str) -> NewWarning {
    NewWarning {
        id: WarningId::TableUnseen,
        text: format!(
            "login {login} is in ssbroker_consumer but lacks RECEIVE on {}: its jobs and retries are hidden, so \
             they raise no warning when they stall",
            quoted(on)
        ),
        cure: grant_receive(on, login),
    }
}

fn grant(statements: String) -> Fix {
    fix::sql(statements).with_purpose(Purpose::Grant)
}

fn grant_receive(on: &QueueAddress, login: &str) -> Fix {
    let database = bracketed(&on.database);
    let statements = format!("USE {database}; GRANT RECEIVE ON {} TO {};", in_schema(on), bracketed(login));
    fix::sql(statements).with_purpose(Purpose::GrantReceive)
}
