//! Databases, schemas and schema objects: tables, queues, procedures.

use std::collections::BTreeMap;
use std::sync::Arc;

use uuid::Uuid;

use super::{ChangeRetention, TriggerDef, TypeReference};
use crate::engine::state::ids::{DatabaseId, LoginId, ObjectId, PrincipalId, SchemaId};
use crate::value::{Column, NamedCollation, SqlType, Timestamp};

/// Who may access a database (`user_access` of `sys.databases`).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum UserAccess {
    /// `MULTI_USER`
    #[default]
    Multi,
    /// `SINGLE_USER`: one session at a time; blocks delivery (spec 1.10).
    Single,
    /// `RESTRICTED_USER`: members of db_owner and sysadmin only.
    Restricted,
}

/// A database, without what it contains (`sys.databases`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Database {
    /// `database_id`
    pub id: DatabaseId,
    /// Name, compared by the default collation.
    pub name: Arc<str>,
    /// `service_broker_guid`
    pub broker_guid: Uuid,
    /// `is_broker_enabled`
    pub broker_enabled: bool,
    /// `is_honor_broker_priority_on`
    pub honor_priority: bool,
    /// `is_trustworthy_on`
    pub trustworthy: bool,
    /// Who may access it.
    pub user_access: UserAccess,
    /// The login that is `dbo` here.
    pub owner: LoginId,
    /// `create_date`
    pub created: Timestamp,
    /// Change tracking, where it is on.
    pub change_tracking: Option<ChangeRetention>,
    /// Other options set by ALTER DATABASE SET: upper-case name and value.
    pub options: BTreeMap<Arc<str>, Arc<str>>,
    /// `collation_name`
    pub(crate) collation: NamedCollation,
}

impl Database {
    /// Whether it is a system database.
    pub(crate) fn is_system(&self) -> bool {
        self.id.0 < FIRST_USER_DATABASE
    }

    /// Whether READ COMMITTED reads versions of rows instead of waiting for them (READ_COMMITTED_SNAPSHOT).
    pub(crate) fn reads_versions(&self) -> bool {
        self.has_option(READ_COMMITTED_SNAPSHOT, "ON")
    }

    /// Whether an option has been set to that value.
    pub(crate) fn has_option(&self, option: &str, value: &str) -> bool {
        self.options.get(option).is_some_and(|set| set.eq_ignore_ascii_case(value))
    }

    /// `recovery_model` and its name. Nothing is logged here, whichever it is.
    pub(crate) fn recovery_model(&self) -> (u8, &'static str) {
        let set =
            [(1, "FULL"), (2, "BULK_LOGGED")].into_iter().find(|(_, it)| self.has_option("RECOVERY", it));
        set.unwrap_or((3, "SIMPLE"))
    }

    /// `is_read_only`
    pub(crate) fn is_read_only(&self) -> bool {
        self.has_option("READ_ONLY", "ON")
    }

    /// Whether it may have users with passwords.
    pub(crate) fn is_contained(&self) -> bool {
        self.has_option("CONTAINMENT", "PARTIAL")
    }

    /// The default is the level of SQL Server 2019, whose grammar the parser follows.
    pub(crate) fn compatibility_level(&self) -> u8 {
        self.options.get("COMPATIBILITY_LEVEL").and_then(|level| level.parse().ok()).unwrap_or(150)
    }

    /// The collation of its objects' names. A contained database always ignores their case.
    pub(crate) fn name_collation(&self) -> NamedCollation {
        if self.is_contained() { NamedCollation::DEFAULT } else { self.collation }
    }
}

/// First id of user databases; the system databases come before.
pub(in crate::engine) const FIRST_USER_DATABASE: i32 = 5;

/// The option behind [`Database::reads_versions`].
pub(crate) const READ_COMMITTED_SNAPSHOT: &str = "READ_COMMITTED_SNAPSHOT";

/// A schema (`sys.schemas`).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Schema {
    /// `schema_id`
    pub id: SchemaId,
    /// Name, compared by the default collation.
    pub name: Arc<str>,
    /// Owner.
    pub owner: PrincipalId,
}

/// A schema object (`sys.objects`).
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Object {
    /// `object_id`
    pub id: ObjectId,
    /// The schema it lives in.
    pub schema: SchemaId,
    /// Name, unique in its schema by the default collation.
    pub name: Arc<str>,
    /// Explicit owner; `None` means the schema's owner (`principal_id` NULL).
    pub owner: Option<PrincipalId>,
    /// `create_date`
    pub created: Timestamp,
    /// `modify_date`
    pub modified: Timestamp,
    /// `is_ms_shipped`
    pub is_system: bool,
    /// What it is.
    pub kind: ObjectKind,
}

/// The kinds of schema objects.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum ObjectKind {
    /// `SQ`
    Queue(QueueDef),
    /// `U`
    Table(TableDef),
    /// `P` and other modules kept as text
    Procedure(ModuleDef),
    /// `TR`
    Trigger(TriggerDef),
    /// `SO`
    Sequence(super::SequenceDef),
    /// `SN`
    Synonym(super::SynonymDef),
    /// `SP`
    SecurityPolicy(super::SecurityPolicyDef),
}

impl ObjectKind {
    /// `type` of `sys.objects`.
    pub(crate) fn type_code(&self) -> &'static str {
        match self {
            ObjectKind::Queue(_) => "SQ",
            ObjectKind::Table(_) => "U",
            ObjectKind::Procedure(module) => module.kind.type_code(),
            ObjectKind::Trigger(trigger) => trigger.module.kind.type_code(),
            ObjectKind::Sequence(_) => "SO",
            ObjectKind::Synonym(_) => "SN",
            ObjectKind::SecurityPolicy(_) => "SP",
        }
    }

    /// What it is called in messages.
    pub(crate) fn title(&self) -> &'static str {
        match self {
            ObjectKind::Queue(_) => "queue",
            ObjectKind::Table(_) => "table",
            ObjectKind::Procedure(module) => module.kind.title(),
            ObjectKind::Trigger(trigger) => trigger.module.kind.title(),
            ObjectKind::Sequence(_) => "sequence object",
            ObjectKind::Synonym(_) => "synonym",
            ObjectKind::SecurityPolicy(_) => "security policy",
        }
    }

    /// `type_desc` of `sys.objects`.
    pub(crate) fn type_description(&self) -> &'static str {
        match self {
            ObjectKind::Queue(_) => "SERVICE_QUEUE",
            ObjectKind::Table(_) => "USER_TABLE",
            ObjectKind::Procedure(module) => module.kind.type_description(),
            ObjectKind::Trigger(trigger) => trigger.module.kind.type_description(),
            ObjectKind::Sequence(_) => "SEQUENCE_OBJECT",
            ObjectKind::Synonym(_) => "SYNONYM",
            ObjectKind::SecurityPolicy(_) => "SECURITY_POLICY",
        }
    }
}

/// A queue's options (spec 1.4).
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct QueueDef {
    /// `is_receive_enabled`
    pub receive_enabled: bool,
    /// `is_enqueue_enabled`
    pub enqueue_enabled: bool,
    /// `is_retention_enabled`
    pub retention: bool,
    /// `is_poison_message_handling_enabled`
    pub poison_handling: bool,
    /// Internal activation, if the clause was ever given and not dropped.
    pub activation: Option<Activation>,
}

impl Default for QueueDef {
    /// A fresh queue: on, without retention, poison handling on, no activation.
    fn default() -> QueueDef {
        QueueDef {
            receive_enabled: true,
            enqueue_enabled: true,
            retention: false,
            poison_handling: true,
            activation: None,
        }
    }
}

/// Internal activation of a queue.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Activation {
    /// `is_activation_enabled`
    pub enabled: bool,
    /// Database of the procedure when the DDL named another one (U-51).
    pub database: Option<Arc<str>>,
    /// Schema of the procedure.
    pub schema: Arc<str>,
    /// Name of the procedure.
    pub procedure: Arc<str>,
    /// `max_readers`, 0 to 32767.
    pub max_readers: u16,
    /// The user that the procedure runs as.
    pub execute_as: ActivationUser,
}

/// EXECUTE AS of an activation clause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ActivationUser {
    /// SELF or a named user, resolved when the statement ran.
    User(PrincipalId),
    /// OWNER: the queue's owner at the time of the start (catalog value -2).
    Owner,
}

impl ActivationUser {
    /// `execute_as_principal_id`
    pub(crate) fn catalog_value(self) -> i32 {
        match self {
            ActivationUser::User(user) => user.0,
            ActivationUser::Owner => -2,
        }
    }
}

/// A table's shape.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct TableDef {
    /// Columns in order.
    pub columns: Vec<TableColumn>,
    /// Primary key, unique constraints and indexes.
    pub keys: Vec<KeyDef>,
    /// CHECK constraints.
    pub checks: Vec<CheckDef>,
    /// FOREIGN KEY constraints.
    pub foreign_keys: Vec<super::ForeignKeyDef>,
    /// Tables that have, or had, foreign keys to this one.
    pub referenced_by: Vec<ObjectId>,
    /// Its triggers, in order of creation.
    pub triggers: Vec<ObjectId>,
    /// The highest id that a column has had.
    pub last_column: u16,
    /// `lock_escalation` of `sys.tables`. Locks are never escalated here.
    pub(crate) lock_escalation: u8,
    /// ALLOW_PAGE_LOCKS = OFF for the heap of a table without a clustered index.
    pub(crate) heap_without_page_locks: bool,
    /// The security policies that have a predicate on it, enabled or not.
    pub(crate) policies: Vec<ObjectId>,
}

/// A CHECK constraint.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CheckDef {
    /// Its name.
    pub name: Arc<str>,
    /// Text of the condition; the interpreter evaluates it.
    pub condition: Arc<str>,
    /// NOCHECK
    pub disabled: bool,
    /// Whether the table may contain rows that were never checked.
    pub not_trusted: bool,
}

impl TableDef {
    /// Gives new columns their ids. Those of dropped ones are not used again.
    pub(in crate::engine) fn number_columns(&mut self) {
        for column in self.columns.iter_mut().filter(|column| column.id == 0) {
            self.last_column += 1;
            column.id = self.last_column;
        }
    }

    /// The primary key.
    pub(crate) fn primary_key(&self) -> Option<&KeyDef> {
        self.keys.iter().find(|key| key.primary)
    }

    /// Position of the column of that name.
    pub(crate) fn column_index(&self, name: &str) -> Option<usize> {
        self.columns.iter().position(|column| crate::engine::state::ids::same_name(&column.column.name, name))
    }

    /// Keys and indexes with their `index_id`: 1 for the clustered one, the others from 2 on.
    pub(crate) fn numbered_keys(&self) -> impl Iterator<Item = (i32, &KeyDef)> {
        let mut last = 1;
        self.keys.iter().map(move |key| {
            last += i32::from(!key.options.clustered);
            (if key.options.clustered { 1 } else { last }, key)
        })
    }

    /// The clustered key or index.
    pub(crate) fn clustered_key(&self) -> Option<&KeyDef> {
        self.keys.iter().find(|key| key.options.clustered)
    }

    /// The key of this table that a foreign key refers to, with its `index_id`.
    pub(crate) fn referenced_key(&self, foreign: &super::ForeignKeyDef) -> Option<(i32, &KeyDef)> {
        self.numbered_keys().find(|(_, key)| {
            key.identifies_rows()
                && key.columns.len() == foreign.referenced.len()
                && key.columns.iter().all(|place| foreign.referenced.contains(&self.columns[*place].id))
        })
    }

    /// The name of the column with this id.
    pub(crate) fn column_name(&self, id: u16) -> Option<&str> {
        self.columns.iter().find(|column| column.id == id).map(|it| it.column.name.as_str())
    }

    /// The constraints, each with its `type` and `type_desc` in `sys.objects`.
    pub(crate) fn constraints(&self) -> impl Iterator<Item = (&Arc<str>, &'static str, &'static str)> {
        let keys = self.keys.iter().filter(|key| key.constraint).map(|key| match key.primary {
            true => (&key.name, "PK", "PRIMARY_KEY_CONSTRAINT"),
            false => (&key.name, "UQ", "UNIQUE_CONSTRAINT"),
        });
        let defaults = self.columns.iter().filter_map(|column| column.default_name.as_ref());
        keys.chain(self.foreign_keys.iter().map(|key| (&key.name, "F", "FOREIGN_KEY_CONSTRAINT")))
            .chain(self.checks.iter().map(|check| (&check.name, "C", "CHECK_CONSTRAINT")))
            .chain(defaults.map(|name| (name, "D", "DEFAULT_CONSTRAINT")))
    }

    /// Position and (seed, increment) of the identity column.
    pub(crate) fn identity(&self) -> Option<(usize, (i64, i64))> {
        self.columns.iter().enumerate().find_map(|(index, column)| Some((index, column.identity?)))
    }
}

/// A column of a table.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct TableColumn {
    /// `column_id`, starting at 1; 0 until the column is added to a table.
    pub id: u16,
    /// Name, type, nullability, collation.
    pub column: Column,
    /// Text of the DEFAULT expression; the interpreter evaluates it.
    pub default: Option<Arc<str>>,
    /// Name of the DEFAULT constraint, if it was given one.
    pub default_name: Option<Arc<str>>,
    /// IDENTITY (seed, increment).
    pub identity: Option<(i64, i64)>,
    /// Text of the expression of a computed column.
    pub computed: Option<Arc<str>>,
    /// The alias type or schema collection that it was declared with.
    pub reference: Option<TypeReference>,
    /// The full collation. `column` records only whether it is case-sensitive.
    pub(crate) collation: NamedCollation,
}

impl TableColumn {
    /// Changes its collation.
    pub(crate) fn set_collation(&mut self, collation: NamedCollation) {
        self.collation = collation;
        self.column.collation = collation.of_values();
    }

    /// A plain column.
    pub(crate) fn new(column: Column) -> TableColumn {
        TableColumn {
            id: 0,
            collation: column.collation.into(),
            column,
            default: None,
            default_name: None,
            identity: None,
            computed: None,
            reference: None,
        }
    }
}

/// A primary key, unique constraint or index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct KeyDef {
    /// Name of constraint or index.
    pub name: Arc<str>,
    /// Positions of its columns, in key order.
    pub columns: Vec<usize>,
    /// PRIMARY KEY.
    pub primary: bool,
    /// Whether two rows may not have the same key.
    pub unique: bool,
    /// A constraint (2627) rather than an index (2601).
    pub constraint: bool,
    /// WITH IGNORE_DUP_KEY.
    pub ignore_duplicates: bool,
    /// Clustering, order, included columns and filter.
    pub options: super::IndexOptions,
}

/// Kinds of modules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ModuleKind {
    /// CREATE PROCEDURE
    Procedure,
    /// CREATE VIEW
    View,
    /// CREATE FUNCTION ... RETURNS scalar
    ScalarFunction,
    /// CREATE FUNCTION ... RETURNS TABLE
    TableFunction,
    /// CREATE FUNCTION ... RETURNS @rows TABLE (...)
    MultiStatementFunction,
    /// CREATE TRIGGER
    Trigger,
}

impl ModuleKind {
    /// `type` of `sys.objects`.
    pub(crate) fn type_code(self) -> &'static str {
        match self {
            ModuleKind::Procedure => "P",
            ModuleKind::View => "V",
            ModuleKind::ScalarFunction => "FN",
            ModuleKind::TableFunction => "IF",
            ModuleKind::MultiStatementFunction => "TF",
            ModuleKind::Trigger => "TR",
        }
    }

    /// What it is called in messages.
    pub(crate) fn title(self) -> &'static str {
        match self {
            ModuleKind::Procedure => "procedure",
            ModuleKind::View => "view",
            ModuleKind::ScalarFunction => "function",
            ModuleKind::TableFunction | ModuleKind::MultiStatementFunction => "table valued function",
            ModuleKind::Trigger => "trigger",
        }
    }

    /// `type_desc` of `sys.objects`.
    pub(crate) fn type_description(self) -> &'static str {
        match self {
            ModuleKind::Procedure => "SQL_STORED_PROCEDURE",
            ModuleKind::View => "VIEW",
            ModuleKind::ScalarFunction => "SQL_SCALAR_FUNCTION",
            ModuleKind::TableFunction => "SQL_INLINE_TABLE_VALUED_FUNCTION",
            ModuleKind::MultiStatementFunction => "SQL_TABLE_VALUED_FUNCTION",
            ModuleKind::Trigger => "SQL_TRIGGER",
        }
    }
}

/// A parameter of a module, or the unnamed return value of a scalar function.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ModuleParameter {
    /// Its name with the `@`.
    pub name: Arc<str>,
    /// Its type; `None` for a table.
    pub ty: Option<SqlType>,
    /// The user-defined type or schema collection that it was declared with.
    pub reference: Option<TypeReference>,
    /// OUTPUT
    pub output: bool,
}

/// A module: its text, which only the interpreter understands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ModuleDef {
    /// What it is.
    pub kind: ModuleKind,
    /// The whole CREATE statement.
    pub text: Arc<str>,
    /// How many parameters it has; an activation procedure must have none (9653).
    pub parameters: usize,
    /// Its parameters, and the return value of a scalar function.
    pub signature: Vec<ModuleParameter>,
    /// EXECUTE AS of the module: the user it runs as, `None` for the caller.
    pub execute_as: Option<PrincipalId>,
    /// `QUOTED_IDENTIFIER` when it was created.
    pub quoted_identifier: bool,
    /// Names of a view's columns, as they were when it was defined.
    pub columns: Vec<Arc<str>>,
    /// WITH ENCRYPTION.
    pub(crate) encrypted: bool,
    /// WITH SCHEMABINDING.
    pub(crate) schema_bound: bool,
}

impl ModuleDef {
    /// The text that catalog views show.
    pub(crate) fn definition(&self) -> Option<&str> {
        (!self.encrypted).then_some(&self.text)
    }
}
