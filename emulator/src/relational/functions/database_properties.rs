//! DATABASEPROPERTYEX and DATABASEPROPERTY: the state and the options of a database.

use super::{Call, Function, Parameter, int, of_session, variant};
use crate::engine::{Database, Op, UserAccess};
use crate::relational::environment::Context;
use crate::unbuilt;
use crate::value::Value;

/// The functions of this file.
pub(super) const FUNCTIONS: &[Function] = &[
    of_session("DATABASEPROPERTYEX", &[Parameter::Unicode, Parameter::Unicode], variant, database_property)
        .requiring(2),
    of_session("DATABASEPROPERTY", &[Parameter::Unicode, Parameter::Unicode], int, old_database_property)
        .requiring(2),
];

fn database_property(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let state = ctx.tx.state();
    let Some(database) = state.database_by_name(&call.string(0)) else { return Ok(Value::Null) };
    let property = call.string(1).to_lowercase();
    Ok(match property.as_str() {
        "status" => Value::nvarchar("ONLINE"),
        "collation" => Value::nvarchar(database.def.collation.name()),
        "updateability" => {
            Value::nvarchar(if database.def.is_read_only() { "READ_ONLY" } else { "READ_WRITE" })
        }
        "useraccess" => Value::nvarchar(user_access(&database.def)),
        "version" => Value::Int(904),
        "lcid" => Value::Int(1033),
        "recovery" => Value::nvarchar(database.def.recovery_model().1),
        "ischangetrackingenabled" => Value::TinyInt(database.def.change_tracking.is_some().into()),
        "isautocreatestatistics" => {
            Value::Int((!database.def.has_option("AUTO_CREATE_STATISTICS", "OFF")).into())
        }
        "isautoupdatestatistics" => {
            Value::Int((!database.def.has_option("AUTO_UPDATE_STATISTICS", "OFF")).into())
        }
        "isautocreatestatisticsincremental"
        | "isclone"
        | "isdatabasesuspendedforsnapshotbackup"
        | "isfulltextenabled"
        | "isinstandby"
        | "ismergepublished"
        | "ispublished"
        | "issubscribed"
        | "issyncwithbackup"
        | "isverifiedclone"
        | "isxtpsupported" => Value::Int(0),
        _ => match DATABASE_OPTIONS.iter().find(|(name, ..)| *name == property) {
            Some((_, option, value)) => Value::Int(database.def.has_option(option, value).into()),
            None => unbuilt::property(&call.string(1))?,
        },
    })
}

/// Properties that say whether an option of the database has a value.
const DATABASE_OPTIONS: [(&str, &str, &str); 16] = [
    ("isansinulldefault", "ANSI_NULL_DEFAULT", "ON"),
    ("isansinullsenabled", "ANSI_NULLS", "ON"),
    ("isansipaddingenabled", "ANSI_PADDING", "ON"),
    ("isansiwarningsenabled", "ANSI_WARNINGS", "ON"),
    ("isarithmeticabortenabled", "ARITHABORT", "ON"),
    ("isautoclose", "AUTO_CLOSE", "ON"),
    ("isautoshrink", "AUTO_SHRINK", "ON"),
    ("isclosecursorsoncommitenabled", "CURSOR_CLOSE_ON_COMMIT", "ON"),
    ("islocalcursorsdefault", "CURSOR_DEFAULT", "LOCAL"),
    ("ismemoryoptimizedelevatetosnapshotenabled", "MEMORY_OPTIMIZED_ELEVATE_TO_SNAPSHOT", "ON"),
    ("isnullconcat", "CONCAT_NULL_YIELDS_NULL", "ON"),
    ("isnumericroundabortenabled", "NUMERIC_ROUNDABORT", "ON"),
    ("isparameterizationforced", "PARAMETERIZATION", "FORCED"),
    ("isquotedidentifiersenabled", "QUOTED_IDENTIFIER", "ON"),
    ("isrecursivetriggersenabled", "RECURSIVE_TRIGGERS", "ON"),
    ("istornpagedetectionenabled", "PAGE_VERIFY", "TORN_PAGE_DETECTION"),
];

fn user_access(database: &Database) -> &'static str {
    match database.user_access {
        UserAccess::Single => "SINGLE_USER",
        UserAccess::Restricted => "RESTRICTED_USER",
        UserAccess::Multi => "MULTI_USER",
    }
}

/// The predecessor of DATABASEPROPERTYEX. It returns only integers.
fn old_database_property(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let Some(database) = ctx.tx.state().database_by_name(&call.string(0)) else { return Ok(Value::Null) };
    Ok(match call.string(1).to_lowercase().as_str() {
        "isreadonly" => Value::Int(database.def.is_read_only().into()),
        "issingleuser" => Value::Int((database.def.user_access == UserAccess::Single).into()),
        "isdboonly" => Value::Int((database.def.user_access == UserAccess::Restricted).into()),
        "istrunclog" => Value::Int((database.def.recovery_model().1 == "SIMPLE").into()),
        "isbulkcopy" => Value::Int((database.def.recovery_model().1 == "BULK_LOGGED").into()),
        "isoffline" | "issuspect" | "isinload" | "isnotrecovered" | "isemergencymode" | "isdetached"
        | "isinrecovery" | "isshutdown" => Value::Int(0),
        _ => Some(database_property(call, ctx)?).filter(|it| matches!(it, Value::Int(_))).unwrap_or_default(),
    })
}
