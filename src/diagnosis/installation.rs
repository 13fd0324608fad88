//! Checks of the objects that ssbroker has installed in the database: their version, what they lack, and who controls them.

use super::facts::Facts;
use super::finding::Sightings;
use super::fix::{self, Fix};
use crate::client::{Inventory, Part, SCHEMA_VERSION, quote};

/// A finding names at most this many objects.
const MAX_NAMES: usize = 8;

fn listed(names: &[&str]) -> String {
    let more = if names.len() > MAX_NAMES { " and more" } else { "" };
    format!("{}{more}", names[..names.len().min(MAX_NAMES)].join(", "))
}

pub(super) fn outdated(facts: &Facts<'_>, found: &mut Sightings) {
    let inventory = Inventory::of(facts.seen);
    let old = inventory.earlier_versions();
    if let Some(version) = old.iter().map(|(_, version)| version).min() {
        let names = listed(&Vec::from_iter(old.iter().map(|(name, _)| name.as_str())));
        let seen = format!(
            "ssbroker's objects have version {version} instead of {SCHEMA_VERSION}, and lack its fixes: {names}"
        );
        found.add(
            facts.database(),
            seen,
            "the version in the definitions of these procedures",
            upgrade(facts),
        );
        return;
    }

    // Only procedures state a version, and a small installation has none.
    let titles = Vec::from_iter(Part::all().filter(|part| inventory.is_outdated(*part)).map(Part::title));
    if !titles.is_empty() && inventory.later_version().is_none() {
        let seen = format!("ssbroker's tables lack columns of version {SCHEMA_VERSION}: {}", listed(&titles));
        found.add(facts.database(), seen, "sys.columns", upgrade(facts));
    }
}

pub(super) fn incomplete(facts: &Facts<'_>, found: &mut Sightings) {
    let inventory = Inventory::of(facts.seen);
    let lost = Vec::from_iter(Part::all().flat_map(|part| inventory.lost_tables(part)));
    let dropped = Part::all().flat_map(|part| inventory.dropped_objects(part));
    let others = Vec::from_iter(dropped.filter(|object| !lost.contains(object)));
    for (objects, problem) in [
        (lost, "tables of ssbroker are lost, and only a backup has their rows"),
        (others, "objects of ssbroker are missing, so the statements that use them fail"),
    ] {
        if !objects.is_empty() {
            let seen = format!("{problem}: {}", listed(&objects));
            found.add(facts.database(), seen, "sys.objects, compared with the scripts", upgrade(facts));
        }
    }
}

pub(super) fn upgrade(facts: &Facts<'_>) -> Fix {
    let database = &facts.here.name;
    fix::command(
        "ssbroker setup upgrade --yes",
        format!(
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
        let securable = &it.securable;
        let principal = &it.principal;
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
