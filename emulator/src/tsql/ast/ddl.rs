//! Definition of tables, procedures, schemas and databases.

use super::expr::{Condition, Expr};
use super::name::{DataTypeName, Ident, ObjectName, Span, VariableName};
use super::query::{Query, With};
use super::security::{ExecuteAs, Securable};
use super::security_policy::CreateSecurityPolicy;
use super::statement::Statement;
use super::types::{CreateType, SchemaCollectionDefinition};

/// A definition statement.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum DdlStatement {
    /// `CREATE TABLE`
    CreateTable(CreateTable),
    /// `ALTER TABLE`
    AlterTable(AlterTable),
    /// `CREATE INDEX`
    CreateIndex(Box<CreateIndex>),
    /// `ALTER INDEX {name | ALL} ON table ..`
    AlterIndex(AlterIndex),
    /// `DROP INDEX [IF EXISTS] name ON table`, one entry per index
    DropIndex {
        /// IF EXISTS.
        if_exists: bool,
        /// Index and table.
        indexes: Vec<(Ident, ObjectName)>,
    },
    /// `CREATE SECURITY POLICY`
    CreateSecurityPolicy(CreateSecurityPolicy),
    /// `TRUNCATE TABLE`
    TruncateTable(ObjectName),
    /// `DBCC CHECKIDENT (table [, RESEED [, value]])`
    Reseed {
        /// The table's name as a string or a variable.
        table: Expr,
        /// The new value.
        value: Option<Expr>,
    },
    /// `CREATE | ALTER | CREATE OR ALTER PROCEDURE`
    Procedure(Box<ProcedureDefinition>),
    /// `CREATE | ALTER | CREATE OR ALTER FUNCTION`
    Function(Box<FunctionDefinition>),
    /// `CREATE | ALTER | CREATE OR ALTER VIEW`
    View(Box<ViewDefinition>),
    /// `CREATE | ALTER | CREATE OR ALTER TRIGGER`
    Trigger(Box<TriggerDefinition>),
    /// `ENABLE | DISABLE TRIGGER`
    SwitchTriggers(SwitchTriggers),
    /// `CREATE | ALTER SEQUENCE`
    Sequence(Box<SequenceDefinition>),
    /// `CREATE SYNONYM name FOR object`
    CreateSynonym {
        /// The new name.
        name: ObjectName,
        /// The object it refers to.
        base: ObjectName,
    },
    /// `CREATE TYPE`
    CreateType(CreateType),
    /// `CREATE | ALTER XML SCHEMA COLLECTION`
    SchemaCollection(Box<SchemaCollectionDefinition>),
    /// `CREATE SCHEMA`
    CreateSchema(CreateSchema),
    /// `ALTER SCHEMA schema TRANSFER [class::]object`
    TransferObject {
        /// The destination schema.
        schema: Ident,
        /// The object to transfer.
        object: Securable,
    },
    /// `CREATE DATABASE`
    CreateDatabase(CreateDatabase),
    /// `ALTER DATABASE`
    AlterDatabase(AlterDatabase),
    /// `DROP kind [IF EXISTS] a, b`
    Drop(Drop),
}

/// DROP of anything that is not a broker object.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Drop {
    /// The kind of object.
    pub(crate) kind: DropKind,
    /// IF EXISTS.
    pub(crate) if_exists: bool,
    /// The objects; one or more.
    pub(crate) names: Vec<ObjectName>,
}

/// A kind of object that DROP supports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DropKind {
    /// `TABLE`
    Table,
    /// `VIEW`
    View,
    /// `PROCEDURE`
    Procedure,
    /// `FUNCTION`
    Function,
    /// `TRIGGER`
    Trigger,
    /// `SCHEMA`
    Schema,
    /// `TYPE`
    Type,
    /// `XML SCHEMA COLLECTION`
    SchemaCollection,
    /// `SYNONYM`
    Synonym,
    /// `SECURITY POLICY`
    SecurityPolicy,
    /// `SEQUENCE`
    Sequence,
    /// `DATABASE`
    Database,
    /// `LOGIN`
    Login,
    /// `USER`
    User,
    /// `ROLE`
    Role,
}

/// CREATE TABLE.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CreateTable {
    /// The table; `#name` for a temporary one.
    pub(crate) name: ObjectName,
    /// Columns and constraints in the order written.
    pub(crate) elements: Vec<TableElement>,
    /// ON filegroup.
    pub(crate) filegroup: Option<Ident>,
}

/// One entry of a table definition.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum TableElement {
    /// A column.
    Column(Box<ColumnDefinition>),
    /// A table constraint.
    Constraint(Box<TableConstraint>),
    /// `INDEX name ..` within the table.
    Index(Box<IndexDefinition>),
}

/// A column of a table.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ColumnDefinition {
    /// Its name.
    pub(crate) name: Ident,
    /// A type, or an expression for a computed column.
    pub(crate) content: ColumnContent,
    /// COLLATE.
    pub(crate) collation: Option<Ident>,
    /// `NULL` or `NOT NULL`, when written.
    pub(crate) nullable: Option<bool>,
    /// IDENTITY.
    pub(crate) identity: Option<Identity>,
    /// ROWGUIDCOL.
    pub(crate) row_guid: bool,
    /// Constraints written at the column; their column lists are empty and mean this column.
    pub(crate) constraints: Vec<TableConstraint>,
}

/// What a column holds.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum ColumnContent {
    /// Values of a type.
    Type(DataTypeName),
    /// `AS expression [PERSISTED]`
    Computed {
        /// The expression as written.
        text: String,
        /// The expression.
        value: Expr,
        /// PERSISTED.
        persisted: bool,
    },
}

/// `IDENTITY [(seed, increment)]`, numbers as written with their sign.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Identity {
    /// First value.
    pub(crate) seed: String,
    /// Step.
    pub(crate) increment: String,
}

/// A constraint of a table or column.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct TableConstraint {
    /// Its name.
    pub(crate) name: Option<Ident>,
    /// Its kind and definition.
    pub(crate) kind: ConstraintKind,
}

/// The kind and definition of a constraint.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum ConstraintKind {
    /// `PRIMARY KEY` or `UNIQUE`
    Key {
        /// PRIMARY KEY; UNIQUE otherwise.
        primary: bool,
        /// CLUSTERED or NONCLUSTERED, when written.
        clustered: Option<bool>,
        /// The columns; empty in a column constraint.
        columns: Vec<IndexColumn>,
        /// WITH (ALLOW_PAGE_LOCKS = OFF).
        no_page_locks: bool,
    },
    /// `CHECK (condition)`
    Check {
        /// The condition.
        condition: Condition,
        /// Its text, which the table keeps.
        text: String,
    },
    /// `[FOREIGN KEY (columns)] REFERENCES table [(columns)]`
    ForeignKey {
        /// The referencing columns; empty in a column constraint.
        columns: Vec<Ident>,
        /// The table referred to.
        table: ObjectName,
        /// Its columns; empty means its primary key.
        referenced: Vec<Ident>,
        /// ON DELETE.
        on_delete: ReferentialAction,
        /// ON UPDATE.
        on_update: ReferentialAction,
    },
    /// `DEFAULT value [FOR column]`
    Default {
        /// The value.
        value: Expr,
        /// The column, in ALTER TABLE ADD.
        column: Option<Ident>,
        /// WITH VALUES, in ALTER TABLE ADD: rows that exist get the default although the column may be NULL.
        with_values: bool,
    },
}

/// A column of a key or index.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct IndexColumn {
    /// The column.
    pub(crate) name: Ident,
    /// DESC.
    pub(crate) descending: bool,
}

/// What a foreign key does when the referenced row changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ReferentialAction {
    /// `NO ACTION`, the default.
    NoAction,
    /// `CASCADE`
    Cascade,
    /// `SET NULL`
    SetNull,
    /// `SET DEFAULT`
    SetDefault,
}

/// An index within a table definition.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct IndexDefinition {
    /// Its name.
    pub(crate) name: Ident,
    /// UNIQUE.
    pub(crate) unique: bool,
    /// The columns; empty if the index is declared on a column.
    pub(crate) columns: Vec<IndexColumn>,
    /// CLUSTERED.
    pub(crate) clustered: bool,
    /// The columns of INCLUDE.
    pub(crate) included: Vec<Ident>,
    /// The filter of a filtered index.
    pub(crate) filter: Option<Condition>,
    /// WITH (ALLOW_PAGE_LOCKS = OFF).
    pub(crate) no_page_locks: bool,
}

/// ALTER INDEX.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct AlterIndex {
    /// The index; `None` for ALL.
    pub(crate) index: Option<Ident>,
    /// The table.
    pub(crate) table: ObjectName,
    /// What changes.
    pub(crate) action: IndexAction,
}

/// What ALTER INDEX does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum IndexAction {
    /// `SET (ALLOW_PAGE_LOCKS = ..)`
    AllowPageLocks(bool),
    /// DISABLE.
    Disable,
    /// REBUILD, which enables the index.
    Rebuild,
}

/// CREATE INDEX.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct CreateIndex {
    /// The table.
    pub(crate) table: ObjectName,
    /// The index.
    pub(crate) index: IndexDefinition,
    /// WITH (IGNORE_DUP_KEY = ON).
    pub(crate) ignore_duplicates: bool,
    /// WITH (DROP_EXISTING = ON).
    pub(crate) drop_existing: bool,
    /// ON filegroup.
    pub(crate) filegroup: Option<Ident>,
}

/// ALTER TABLE.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct AlterTable {
    /// The table.
    pub(crate) name: ObjectName,
    /// What to do to it.
    pub(crate) action: AlterTableAction,
}

/// What ALTER TABLE does.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum AlterTableAction {
    /// `[WITH CHECK | NOCHECK] ADD ..`
    Add {
        /// Columns and constraints.
        elements: Vec<TableElement>,
        /// NOCHECK: rows that exist need not satisfy the constraints.
        no_check: bool,
    },
    /// `DROP COLUMN ..` and `DROP CONSTRAINT ..`, which may be mixed
    Drop(Vec<AlterTableDrop>),
    /// `ALTER COLUMN name type ..`
    AlterColumn(Box<ColumnDefinition>),
    /// `[WITH CHECK | NOCHECK] {CHECK | NOCHECK} CONSTRAINT {ALL | names}`; no names means ALL
    CheckConstraint {
        /// CHECK; NOCHECK otherwise.
        check: bool,
        /// WITH CHECK: the rows that exist have to satisfy them.
        validate: bool,
        /// The constraints.
        names: Vec<Ident>,
    },
    /// `{ENABLE | DISABLE} TRIGGER {ALL | names}`; no names means ALL
    EnableTrigger {
        /// ENABLE; DISABLE otherwise.
        enable: bool,
        /// The triggers.
        names: Vec<Ident>,
    },
    /// `ENABLE CHANGE_TRACKING [WITH (TRACK_COLUMNS_UPDATED = {ON | OFF})]`
    EnableChangeTracking {
        /// TRACK_COLUMNS_UPDATED.
        columns: bool,
    },
    /// `DISABLE CHANGE_TRACKING`
    DisableChangeTracking,
    /// `SET (LOCK_ESCALATION = ..)`, by its number in `sys.tables`.
    LockEscalation(u8),
}

/// One entry of ALTER TABLE DROP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AlterTableDrop {
    /// A column; a constraint otherwise.
    pub(crate) column: bool,
    /// IF EXISTS.
    pub(crate) if_exists: bool,
    /// Its name.
    pub(crate) name: Ident,
}

/// How a module statement treats an existing module.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum ModuleAction {
    /// `CREATE`
    Create,
    /// `ALTER`
    Alter,
    /// `CREATE OR ALTER`
    CreateOrAlter,
}

/// A stored procedure.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ProcedureDefinition {
    /// Create, alter or either.
    pub(crate) action: ModuleAction,
    /// Its name.
    pub(crate) name: ObjectName,
    /// Its parameters.
    pub(crate) parameters: Vec<Parameter>,
    /// WITH.
    pub(crate) options: ModuleOptions,
    /// Its body, up to the end of the batch. Lines are those of the batch, as ERROR_LINE() counts them.
    pub(crate) body: Vec<Statement>,
    /// Every label of the body.
    pub(crate) labels: Vec<Ident>,
    /// The whole definition: the module's text runs from the first byte of the batch to here.
    pub(crate) text: Span,
}

/// CREATE or ALTER SEQUENCE. An omitted option is `None`; an option negated with NO is `Some(None)`.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct SequenceDefinition {
    /// CREATE; ALTER otherwise.
    pub(crate) create: bool,
    /// Its name.
    pub(crate) name: ObjectName,
    /// AS.
    pub(crate) data_type: Option<DataTypeName>,
    /// START WITH or RESTART WITH.
    pub(crate) start: Option<i64>,
    /// RESTART.
    pub(crate) restart: bool,
    /// INCREMENT BY.
    pub(crate) increment: Option<i64>,
    /// MINVALUE.
    pub(crate) minimum: Option<Option<i64>>,
    /// MAXVALUE.
    pub(crate) maximum: Option<Option<i64>>,
    /// CYCLE.
    pub(crate) cycles: Option<bool>,
    /// CACHE.
    pub(crate) cache: Option<Option<u32>>,
}

/// A user function.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct FunctionDefinition {
    /// Create, alter or either.
    pub(crate) action: ModuleAction,
    /// Its name.
    pub(crate) name: ObjectName,
    /// Its parameters.
    pub(crate) parameters: Vec<Parameter>,
    /// What a call yields.
    pub(crate) result: FunctionResult,
    /// RETURNS NULL ON NULL INPUT.
    pub(crate) null_on_null: bool,
    /// The rest of WITH.
    pub(crate) options: ModuleOptions,
    /// The statements between BEGIN and END; empty for an inline function.
    pub(crate) body: Vec<Statement>,
    /// The whole definition, as for procedures.
    pub(crate) text: Span,
}

/// What a call of a user function yields.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum FunctionResult {
    /// `RETURNS type`
    Value(DataTypeName),
    /// `RETURNS TABLE AS RETURN (SELECT ..)`
    Query {
        /// WITH before the query.
        with: With,
        /// The rows.
        query: Box<Query>,
    },
    /// `RETURNS @rows TABLE (..)`
    Rows {
        /// The variable that the body fills.
        variable: VariableName,
        /// Its columns and constraints.
        elements: Vec<TableElement>,
    },
}

/// A view.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct ViewDefinition {
    /// Create, alter or either.
    pub(crate) action: ModuleAction,
    /// Its name.
    pub(crate) name: ObjectName,
    /// Its column names, when written.
    pub(crate) columns: Vec<Ident>,
    /// WITH before the query.
    pub(crate) with: With,
    /// Its rows.
    pub(crate) query: Query,
    /// WITH ENCRYPTION.
    pub(crate) encryption: bool,
    /// WITH SCHEMABINDING.
    pub(crate) schema_binding: bool,
    /// The whole definition, as for procedures.
    pub(crate) text: Span,
}

/// A trigger of a table.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct TriggerDefinition {
    /// Create, alter or either.
    pub(crate) action: ModuleAction,
    /// Its name.
    pub(crate) name: ObjectName,
    /// The table.
    pub(crate) table: ObjectName,
    /// WITH.
    pub(crate) options: ModuleOptions,
    /// INSTEAD OF; AFTER or FOR otherwise.
    pub(crate) instead_of: bool,
    /// What fires it.
    pub(crate) events: Vec<TriggerAction>,
    /// NOT FOR REPLICATION.
    pub(crate) not_for_replication: bool,
    /// Its body, up to the end of the batch.
    pub(crate) body: Vec<Statement>,
    /// Every label of the body.
    pub(crate) labels: Vec<Ident>,
    /// The whole definition, as for procedures.
    pub(crate) text: Span,
}

/// What fires a trigger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TriggerAction {
    /// `INSERT`
    Insert,
    /// `UPDATE`
    Update,
    /// `DELETE`
    Delete,
}

/// `{ENABLE | DISABLE} TRIGGER {ALL | names} ON table`
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct SwitchTriggers {
    /// ENABLE; DISABLE otherwise.
    pub(crate) enable: bool,
    /// The triggers; `None` means ALL.
    pub(crate) triggers: Option<Vec<ObjectName>>,
    /// Their table.
    pub(crate) table: ObjectName,
}

/// A parameter of a procedure or of sp_executesql.
#[derive(Debug, Clone, PartialEq)]
pub(crate) struct Parameter {
    /// Its name.
    pub(crate) name: VariableName,
    /// Its type; for a cursor parameter the type name is `cursor`.
    pub(crate) data_type: DataTypeName,
    /// Its default: a constant, NULL, or a bare word as a string.
    pub(crate) default: Option<Expr>,
    /// OUTPUT.
    pub(crate) output: bool,
    /// READONLY, for table types.
    pub(crate) read_only: bool,
}

/// WITH of a module.
#[derive(Debug, Clone, PartialEq, Default)]
pub(crate) struct ModuleOptions {
    /// EXECUTE AS.
    pub(crate) execute_as: Option<ExecuteAs>,
    /// ENCRYPTION.
    pub(crate) encryption: bool,
    /// RECOMPILE.
    pub(crate) recompile: bool,
    /// SCHEMABINDING.
    pub(crate) schema_binding: bool,
}

/// CREATE SCHEMA.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CreateSchema {
    /// The schema; absent when only AUTHORIZATION was written, and the schema is named after the owner.
    pub(crate) name: Option<Ident>,
    /// AUTHORIZATION.
    pub(crate) owner: Option<Ident>,
}

/// CREATE DATABASE; files and sizes are parsed and not kept.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct CreateDatabase {
    /// The database.
    pub(crate) name: Ident,
    /// CONTAINMENT.
    pub(crate) containment: Option<Ident>,
    /// COLLATE.
    pub(crate) collation: Option<Ident>,
    /// WITH or FOR ATTACH: options by their words in upper case, e.g. `TRUSTWORTHY ON`, `ENABLE_BROKER`.
    pub(crate) options: Vec<String>,
}

/// ALTER DATABASE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct AlterDatabase {
    /// The database; absent for `CURRENT`.
    pub(crate) name: Option<Ident>,
    /// What to do to it.
    pub(crate) action: AlterDatabaseAction,
}

/// What ALTER DATABASE does.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum AlterDatabaseAction {
    /// `SET options [WITH termination]`
    Set {
        /// One or more options.
        options: Vec<DatabaseOption>,
        /// How to handle sessions that block the change.
        termination: Option<Termination>,
    },
    /// `MODIFY NAME = name`
    Rename(Ident),
    /// `COLLATE name`
    Collate(Ident),
}

/// An option of ALTER DATABASE SET.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum DatabaseOption {
    /// `ENABLE_BROKER`
    EnableBroker,
    /// `DISABLE_BROKER`
    DisableBroker,
    /// `NEW_BROKER`
    NewBroker,
    /// `ERROR_BROKER_CONVERSATIONS`
    ErrorBrokerConversations,
    /// `HONOR_BROKER_PRIORITY {ON | OFF}`
    HonorBrokerPriority(bool),
    /// `TRUSTWORTHY {ON | OFF}`
    Trustworthy(bool),
    /// `SINGLE_USER`
    SingleUser,
    /// `RESTRICTED_USER`
    RestrictedUser,
    /// `MULTI_USER`
    MultiUser,
    /// `CHANGE_TRACKING = {ON [(..)] | OFF}`; absent for OFF
    ChangeTracking(Option<RetentionOptions>),
    /// `CHANGE_TRACKING (..)`
    ChangeRetention(RetentionOptions),
    /// Any other option: its name in upper case and the words of its value in upper case, possibly empty.
    Other {
        /// The option.
        name: String,
        /// Its value.
        value: String,
    },
}

impl DatabaseOption {
    /// Whether it is a change tracking option, which must be the only option in its statement.
    pub(crate) fn is_change_tracking(&self) -> bool {
        matches!(self, DatabaseOption::ChangeTracking(_) | DatabaseOption::ChangeRetention(_))
    }
}

/// `(CHANGE_RETENTION = n unit, AUTO_CLEANUP = {ON | OFF})`. Omitted options are `None`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct RetentionOptions {
    /// CHANGE_RETENTION.
    pub(crate) retention: Option<(u32, RetentionUnit)>,
    /// AUTO_CLEANUP.
    pub(crate) auto_cleanup: Option<bool>,
}

/// The unit of CHANGE_RETENTION.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RetentionUnit {
    /// `DAYS`
    Days,
    /// `HOURS`
    Hours,
    /// `MINUTES`
    Minutes,
}

/// The termination clause of ALTER DATABASE SET.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Termination {
    /// `WITH ROLLBACK IMMEDIATE`
    RollbackImmediate,
    /// `WITH ROLLBACK AFTER n [SECONDS]`
    RollbackAfter(u32),
    /// `WITH NO_WAIT`
    NoWait,
}
