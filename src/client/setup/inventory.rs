//! Compares what a database has of ssbroker's objects with what the scripts create. Pure.
//!
//! The server hides an object from a login without a permission on it. So an object counts as missing only for a login
//! that sees all of them.

use std::collections::BTreeSet;

use super::parts::{ADDED_TABLES, CONDITIONAL_OBJECTS, Part};
use super::script::Detail;
#[cfg(feature = "json")]
use crate::client::inspect::Snapshot;
use crate::client::statements::setup_tables::SCHEMA_VERSION;

/// The start of the name of a watch's procedure, which states the watch's version. The watch's name follows it.
const WATCH_READER: &str = "ssbroker_internal.read:";
/// The same for a table that every watch has.
const WATCH_TABLE: &str = "table ssbroker_internal.position:";

/// The membership of the user that the procedures execute as.
const PUMP_IS_OWNER: &str = "owner ssbroker_pump";
/// Without these, the server cannot start the pump. A disabled queue or activation is no damage, because an
/// administrator may have stopped the pump on purpose.
const NEEDED_TO_START_PUMP: [&str; 4] = [
    PUMP_IS_OWNER,
    "activation ssbroker_internal.pump_queue",
    "service //ssbroker/pump",
    "procedure ssbroker_internal.pump",
];

/// What a login sees of ssbroker's objects in one database.
#[derive(Debug)]
pub(crate) struct Inventory {
    /// The rows of `inventory.sql`.
    pub(super) items: BTreeSet<String>,
    /// The procedures that state a version, with that version.
    pub(super) versions: Vec<(String, i32)>,
}

impl Inventory {
    #[cfg(feature = "json")]
    pub(crate) fn of(snapshot: &Snapshot) -> Self {
        Self {
            items: snapshot.inventory.iter().map(|it| it.name.clone()).collect(),
            versions: snapshot.installed.iter().map(|it| (it.name.clone(), it.version)).collect(),
        }
    }

    pub(super) fn has(&self, item: &str) -> bool {
        self.items.contains(item)
    }

    /// Whether the login is a member of db_owner.
    pub(super) fn is_owner(&self) -> bool {
        self.has("login is owner")
    }

    pub(crate) fn sees_all(&self) -> bool {
        self.has("login sees all")
    }

    /// Whether the procedures for pending messages execute as a user who sees none.
    pub(super) fn has_blind_procedures(&self) -> bool {
        self.has("blind procedures")
    }

    /// Whether an item is known not to exist.
    fn lacks(&self, item: &str) -> bool {
        self.sees_all() && !self.has(item)
    }

    /// Whether the object exists without this detail.
    fn lacks_detail(&self, detail: &Detail) -> bool {
        let is_object = |item: &String| {
            item.split_once(' ').is_some_and(|(kind, name)| kind != "record" && name == detail.object)
        };
        !self.has(&detail.name) && self.items.iter().any(is_object)
    }

    /// Whether anything is left of the part, or of one that needs it.
    pub(crate) fn is_installed(&self, part: Part) -> bool {
        Part::all().filter(|it| *it == part || it.needs().contains(&part)).any(|it| {
            let contents = it.contents();
            contents.objects.iter().chain(&contents.record).any(|item| self.has(item))
        })
    }

    /// `None` if no procedure of the part states a version that the login can read.
    pub(crate) fn version(&self, part: Part) -> Option<i32> {
        let is_own = |name: &str| part.contents().objects.contains(&format!("procedure {name}"));
        self.versions.iter().filter(|(name, _)| is_own(name)).map(|(_, version)| *version).min()
    }

    /// Whether the pump still shares dialogs to targets that it knows nothing about. Its upgrade keeps those in use.
    pub(crate) fn shares_by_default(&self) -> bool {
        const FIRST_SEPARATE_BY_DEFAULT: i32 = 12;
        self.version(Part::Pump).is_some_and(|version| version < FIRST_SEPARATE_BY_DEFAULT)
    }

    /// A procedure of a later version than this program's, with that version.
    pub(crate) fn later_version(&self) -> Option<&(String, i32)> {
        self.versions.iter().find(|(_, version)| *version > SCHEMA_VERSION)
    }

    /// The procedures and the watches of earlier versions, each with its version.
    pub(crate) fn earlier_versions(&self) -> Vec<(String, i32)> {
        let earlier = self.versions.iter().filter(|(_, version)| *version < SCHEMA_VERSION);
        earlier.map(|(name, version)| (name.replacen(WATCH_READER, "watch ", 1), *version)).collect()
    }

    fn has_earlier_version(&self, part: Part) -> bool {
        self.version(part).is_some_and(|version| version < SCHEMA_VERSION)
    }

    pub(crate) fn is_outdated(&self, part: Part) -> bool {
        self.has_earlier_version(part) || part.contents().columns.iter().any(|it| self.lacks_detail(it))
    }

    /// Whether the part lacks an object or an index, or cannot run.
    pub(super) fn is_incomplete(&self, part: Part) -> bool {
        self.missing_objects(part).next().is_some()
            || part.contents().indexes.iter().any(|it| self.lacks_detail(it))
            || part == Part::Sending && self.lacks(PUMP_IS_OWNER)
            || part == Part::Pump && self.cannot_start_pump()
    }

    pub(super) fn cannot_start_pump(&self) -> bool {
        self.is_installed(Part::Pump) && NEEDED_TO_START_PUMP.iter().any(|item| self.lacks(item))
    }

    /// Whether a role lacks a permission that the part gives it. Only an owner sees those of other users.
    pub(super) fn lacks_permissions(&self, part: Part) -> bool {
        self.is_owner() && part.contents().permissions.iter().any(|it| self.lacks_detail(it))
    }

    pub(super) fn lacks_record(&self, part: Part) -> bool {
        part.contents().record.as_deref().is_some_and(|record| self.lacks(record))
    }

    /// The objects of this version that an installed part lacks. A later version may have removed any of them.
    fn missing_objects(&self, part: Part) -> impl Iterator<Item = &'static str> {
        let is_checked = self.is_installed(part) && self.later_version().is_none();
        let is_expected = move |object: &str| {
            let conditions = CONDITIONAL_OBJECTS.iter().find(|(name, _)| *name == object);
            conditions.is_none_or(|(_, items)| items.iter().all(|item| self.has(item)))
        };
        let objects = part.contents().objects.iter().map(String::as_str);
        objects.filter(move |object| is_checked && self.lacks(object) && is_expected(object))
    }

    /// The tables that the part has had, and that are gone with their rows.
    pub(crate) fn lost_tables(&self, part: Part) -> Vec<&'static str> {
        // A script creates the procedure with its version last. Without that, it may have stopped before the table.
        let has_existed = |table: &str| {
            let added = ADDED_TABLES.iter().find(|(name, _)| *name == table).map_or(1, |(_, added)| *added);
            part.has_only_tables() || self.version(part).is_some_and(|version| version >= added)
        };
        self.missing_objects(part).filter(|it| it.starts_with("table ") && has_existed(it)).collect()
    }

    /// The objects that the part should have and lacks. Until every part is upgraded, only its tables are known.
    pub(crate) fn dropped_objects(&self, part: Part) -> Vec<&'static str> {
        match Part::all().any(|it| self.has_earlier_version(it)) {
            true => self.lost_tables(part),
            false => self.missing_objects(part).collect(),
        }
    }

    /// The dropped tables of single watches, such as `ssbroker_internal.changes:Orders`.
    pub(crate) fn lost_watch_tables(&self) -> impl Iterator<Item = &str> {
        let sees_all = self.sees_all();
        self.items.iter().filter_map(|item| item.strip_prefix("absent ")).filter(move |_| sees_all)
    }

    /// The names of the watches whose own objects are outdated or missing.
    pub(crate) fn watches_to_upgrade(&self) -> Vec<&str> {
        let earlier = self.versions.iter().filter(|(_, version)| *version < SCHEMA_VERSION);
        let outdated = earlier.filter_map(|(name, _)| name.strip_prefix(WATCH_READER));
        let all = self.items.iter().filter_map(|item| item.strip_prefix(WATCH_TABLE));
        let without_reader = all.filter(|name| self.lacks(&format!("procedure {WATCH_READER}{name}")));
        let without_table = self.lost_watch_tables().filter_map(|table| Some(table.split_once(':')?.1));
        BTreeSet::from_iter(outdated.chain(without_reader).chain(without_table)).into_iter().collect()
    }
}
