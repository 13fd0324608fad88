//! Checks of the objects that ssbroker has installed in the database: their version, and who controls them.

use super::facts::Facts;
use super::finding::Sightings;
use super::fix;
use crate::client::{SCHEMA_VERSION, quote};

/// A finding names at most this many objects.
const MAX_NAMES: usize = 8;

pub(super) fn outdated(facts: &Facts<'_>, found: &mut Sightings) {
    let old: Vec<_> = facts.seen.installed.iter().filter(|it| it.version < SCHEMA_VERSION).collect();
    let Some(version) = old.iter().map(|it| it.version).min() else { return };
    let names: Vec<String> = old
        .iter()
        .take(MAX_NAMES)
        .map(|it| it.name.replacen("ssbroker_internal.read:", "watch ", 1))
        .collect();
    let more = if old.len() > MAX_NAMES { " and more" } else { "" };
    found.add(
        facts.database(),
        format!(
            "ssbroker's objects have version {version} instead of {SCHEMA_VERSION}, and lack its fixes: {}{more}",
            names.join(", ")
        ),
        "the version in the definitions of these procedures",
        upgrade(facts),
    );
}

pub(super) fn upgrade(facts: &Facts<'_>) -> String {
    let database = &facts.here.name;
    fix::command(
        "ssbroker setup upgrade --yes",
        &format!(
            "Run it in database {database} as a member of db_owner. Writers and consumers can keep running."
        ),
    )
}

/// The pump runs as a member of db_owner, and so would a trigger on one of the tables that it writes.
pub(super) fn foreign_control(facts: &Facts<'_>, found: &mut Sightings) {
    // Without VIEW DEFINITION, the members of db_owner are hidden.
    if facts.seen.pump_queue().is_none() || !facts.sees_all() {
        return;
    }
    for it in &facts.seen.controllers {
        let (securable, principal) = (&it.securable, &it.principal);
        let (control, statement, note) = match it.permission.as_str() {
            "" => (
                "owns".to_owned(),
                format!("ALTER AUTHORIZATION ON {securable} TO [dbo];"),
                "This drops the permissions on it, so grant them again. Also check its objects for foreign code.",
            ),
            permission => (
                format!("has {permission} on"),
                format!("REVOKE {permission} ON {securable} FROM {} CASCADE;", quote(principal)),
                "Also check its objects for foreign code.",
            ),
        };
        found.add(
            facts.database(),
            format!("{principal} is not in db_owner but {control} {securable}, and can run code as ssbroker_pump, which is"),
            "sys.schemas, sys.objects and sys.database_permissions",
            fix::with_note(&facts.sql(&statement), note),
        );
    }
}
