//! The fixes that several checks suggest.

use super::{Fix, Prose, after_note, prose, sql, with_commands, with_note};
use crate::client::inspect::snapshot::Database;
use crate::client::{quote, quoted_text, quoted_varchar};
use crate::diagnosis::facts::Facts;
use crate::printable::shell_command;

/// A string literal, with the prefix N only if it needs that.
pub(in crate::diagnosis) fn literal(text: &str) -> String {
    if text.is_ascii() { quoted_varchar(text) } else { quoted_text(text) }
}

/// Statements that run in this database, wherever they are pasted.
pub(in crate::diagnosis) fn in_database(database: &str, statements: &str) -> Fix {
    sql(format!("USE {}; {statements}", quote(database)))
}

/// Enables Service Broker in a database.
pub(in crate::diagnosis) fn enable_broker(facts: &Facts<'_>, database: &Database) -> Fix {
    let statement =
        format!("ALTER DATABASE {} SET ENABLE_BROKER WITH ROLLBACK IMMEDIATE;", quote(&database.name));
    let statement = with_note(&sql(statement), "this ends every other session in it");
    match facts.availability_group(database) {
        None => statement,
        Some(group) => after_note(
            format!(
                "SQL Server rejects this with error 1468 while the database is in {group}. Remove the database \
                 from the group first, and add it again afterwards."
            ),
            &statement,
        ),
    }
}

/// Gives a database an owner that exists on every server: the owner of master, which is `sa` under any name.
pub(in crate::diagnosis) fn new_owner(facts: &Facts<'_>, database: &str) -> Fix {
    let owner = facts.database_named("master").and_then(|master| master.owner.as_deref()).unwrap_or("sa");
    let statement = sql(format!("ALTER AUTHORIZATION ON DATABASE::{} TO {};", quote(database), quote(owner)));
    match facts.database_named(database).is_some_and(|it| it.is_trustworthy) {
        true => with_note(
            &statement,
            "The database is TRUSTWORTHY, so its db_owner members gain the new owner's permissions on the server. \
             Prefer a SQL login with fewer permissions.",
        ),
        false => statement,
    }
}

/// Gives a database a master key that the server can open.
pub(in crate::diagnosis) fn usable_master_key(facts: &Facts<'_>, database: &str) -> Fix {
    const CREATE: &str = "CREATE MASTER KEY ENCRYPTION BY PASSWORD = '<password>';";
    // After a move the key can be encrypted by the service master key of the old server.
    let is_stale = facts.database_named(database).is_some_and(|it| it.has_master_key);
    let drop_old = if is_stale { "ALTER MASTER KEY DROP ENCRYPTION BY SERVICE MASTER KEY; " } else { "" };
    let open = format!(
        "OPEN MASTER KEY DECRYPTION BY PASSWORD = '<password>'; {drop_old}ALTER MASTER KEY ADD ENCRYPTION BY SERVICE \
         MASTER KEY; CLOSE MASTER KEY;"
    );

    let (statements, note) = match facts.has_master_key(database) {
        Some(true) => (open, "Replace <password> with the master key's password.".into()),
        Some(false) if facts.has_remote_route() || !facts.seen.bindings.is_empty() => (
            CREATE.to_owned(),
            with_commands(
                "Replace <password> with a new password. The script of `ssbroker setup print dialog-security` also \
                 creates the key.",
            ),
        ),
        Some(false) => (
            CREATE.to_owned(),
            "Replace <password> with a new password. Dialogs that begin WITH ENCRYPTION = OFF need no key."
                .into(),
        ),
        None => (
            format!(
                "IF NOT EXISTS (SELECT 1 FROM sys.symmetric_keys WHERE name = N'##MS_DatabaseMasterKey##') {CREATE} \
                 ELSE BEGIN {open} END;"
            ),
            "Replace <password> with the master key's password, or with a new one if there is no key.".into(),
        ),
    };
    with_note(&in_database(database, &statements), note)
}

/// Makes this database TRUSTWORTHY, so that its dialogs can reach other databases of the server. `safer` names the
/// alternative.
pub(in crate::diagnosis) fn trust(facts: &Facts<'_>, safer: impl Into<Prose>) -> Fix {
    after_note(
        prose![
            "Safer: ",
            safer,
            ". TRUSTWORTHY lets the db_owner members of this database act as its owner on the whole server.",
        ],
        &sql(format!("ALTER DATABASE {} SET TRUSTWORTHY ON;", quote(&facts.here.name))),
    )
}

/// The command that lists the pooled dialogs to a service, and replaces them with `--yes`.
pub(in crate::diagnosis) fn reroute(service: &str) -> String {
    shell_command("reroute", &[service], "")
}

/// Creates the default route, under another name if its own is taken.
pub(in crate::diagnosis) fn local_route(facts: &Facts<'_>) -> Fix {
    let is_taken = |name: &str| facts.seen.routes.iter().any(|it| it.name.eq_ignore_ascii_case(name));
    let mut name = "AutoCreatedLocal".to_owned();
    while is_taken(&name) {
        name.push('_');
    }
    with_note(
        &facts.sql(&format!("CREATE ROUTE {} WITH ADDRESS = 'LOCAL';", quote(&name))),
        "A service on another server needs a route with that server's address instead.",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn literals_keep_quotes_and_unicode() {
        assert_eq!(literal("it's"), "'it''s'");
        assert_eq!(literal("заказ"), "N'заказ'");
    }
}
