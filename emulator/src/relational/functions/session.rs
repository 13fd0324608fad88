//! Functions about the session, the server, the caught error and conversations.

use super::{Call, Function, Parameter, int, of_session, sysname, variant};
use crate::engine::{LoginId, Op, ServerRole, User};
use crate::error::SqlError;
use crate::relational::convert::convert;
use crate::relational::environment::Context;
use crate::unbuilt;
use crate::value::{Length, SqlType, Value};

/// The functions of this file.
pub(super) const FUNCTIONS: &[Function] = &[
    of_session("SUSER_SNAME", &[Parameter::Binary], sysname, login_by_sid),
    of_session("SUSER_NAME", &[Parameter::Int], sysname, login_by_id),
    of_session("SUSER_SID", &[Parameter::Unicode], |_| SqlType::VarBinary(Length::Limited(85)), login_sid),
    of_session("SUSER_ID", &[Parameter::Unicode], int, login_id),
    of_session("SYSTEM_USER", &[], sysname, |_, ctx| Ok(text(&ctx.env.session().login))),
    of_session("ORIGINAL_LOGIN", &[], sysname, |_, ctx| Ok(text(&ctx.env.session().original_login))),
    of_session("USER", &[], sysname, |_, ctx| Ok(text(&acting_user(ctx)))),
    of_session("CURRENT_USER", &[], sysname, |_, ctx| Ok(text(&acting_user(ctx)))),
    of_session("SESSION_USER", &[], sysname, |_, ctx| Ok(text(&acting_user(ctx)))),
    of_session("USER_NAME", &[Parameter::Int], sysname, user_name),
    of_session("USER_ID", &[Parameter::Unicode], int, user_id),
    of_session("DATABASE_PRINCIPAL_ID", &[Parameter::Unicode], int, user_id),
    of_session("IS_MEMBER", &[Parameter::Unicode], int, is_member).requiring(1),
    of_session("IS_ROLEMEMBER", &[Parameter::Unicode], int, is_member).requiring(1),
    of_session("IS_SRVROLEMEMBER", &[Parameter::Unicode, Parameter::Unicode], int, is_server_role_member)
        .requiring(1),
    of_session("HOST_NAME", &[], |_| SqlType::nvarchar(128), |_, ctx| Ok(text(&ctx.env.session().host))),
    of_session(
        "APP_NAME",
        &[],
        |_| SqlType::nvarchar(128),
        |_, ctx| Ok(text(&ctx.env.session().application)),
    ),
    of_session(
        "XACT_STATE",
        &[],
        |_| SqlType::SmallInt,
        |_, ctx| Ok(Value::SmallInt(i16::from(ctx.env.session().xact_state))),
    ),
    of_session(
        "CURRENT_TRANSACTION_ID",
        &[],
        |_| SqlType::BigInt,
        |_, ctx| Ok(Value::BigInt(ctx.tx.transaction().0.cast_signed())),
    ),
    of_session("SCOPE_IDENTITY", &[], |_| SqlType::Decimal { precision: 38, scale: 0 }, scope_identity),
    of_session("ERROR_NUMBER", &[], int, |_, ctx| Ok(of_error(ctx, |error| Value::Int(error.number)))),
    of_session("ERROR_SEVERITY", &[], int, |_, ctx| {
        Ok(of_error(ctx, |error| Value::Int(i32::from(error.severity))))
    }),
    of_session("ERROR_STATE", &[], int, |_, ctx| {
        Ok(of_error(ctx, |error| Value::Int(i32::from(error.state))))
    }),
    of_session("ERROR_LINE", &[], int, |_, ctx| Ok(of_error(ctx, |error| Value::Int(error.line as i32)))),
    of_session(
        "ERROR_MESSAGE",
        &[],
        |_| SqlType::nvarchar(4000),
        |_, ctx| Ok(of_error(ctx, |error| Value::nvarchar(&error.message))),
    ),
    of_session("ERROR_PROCEDURE", &[], sysname, |_, ctx| Ok(of_error(ctx, procedure))),
    of_session(
        "CONTEXT_INFO",
        &[],
        |_| SqlType::VarBinary(Length::Limited(128)),
        |_, ctx| Ok(ctx.env.session().context_info.clone().map_or(Value::Null, Value::Binary)),
    ),
    of_session("CURSOR_STATUS", &[Parameter::Text, Parameter::Text], |_| SqlType::SmallInt, cursor_status)
        .requiring(2),
    of_session("SESSION_CONTEXT", &[Parameter::Unicode], variant, session_context).requiring(1),
    of_session("NEWID", &[], |_| SqlType::UniqueIdentifier, |_, ctx| Ok(Value::Uuid(ctx.tx.new_uuid()))),
    of_session("NEWSEQUENTIALID", &[], |_| SqlType::UniqueIdentifier, sequential_id),
    of_session(
        "GET_TRANSMISSION_STATUS",
        &[Parameter::Uuid],
        |_| SqlType::nvarchar(4000),
        transmission_status,
    )
    .requiring(1),
    of_session("FULLTEXTSERVICEPROPERTY", &[Parameter::Unicode], int, full_text_property).requiring(1),
    of_session("SESSIONPROPERTY", &[Parameter::Unicode], variant, session_property).requiring(1),
    of_session("SERVERPROPERTY", &[Parameter::Unicode], variant, server_property).requiring(1),
];

/// One of seven settings as 1 or 0.
fn session_property(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let bit = match call.string(0).to_ascii_uppercase().as_str() {
        "ANSI_NULLS" => 32,
        "ANSI_PADDING" => 16,
        "ANSI_WARNINGS" => 8,
        "ARITHABORT" => 64,
        "CONCAT_NULL_YIELDS_NULL" => 4096,
        "NUMERIC_ROUNDABORT" => 8192,
        "QUOTED_IDENTIFIER" => 256,
        _ => return Ok(Value::Null),
    };
    match ctx.env.global("@@OPTIONS") {
        Some((_, Value::Int(options))) => Ok(Value::Int(i32::from(options & bit != 0))),
        _ => Ok(Value::Null),
    }
}

fn text(text: &str) -> Value {
    Value::nvarchar(text)
}

/// The text of an optional argument: `None` when it was left out, `Some(None)` for NULL.
fn argument(call: &Call<'_>) -> Option<Option<String>> {
    let value = call.arguments.first()?;
    Some((!value.is_null()).then(|| call.string(0)))
}

fn login_by_sid(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let wanted = match call.arguments.first() {
        None => return Ok(text(&ctx.env.session().login)),
        Some(Value::Binary(sid)) => sid.clone(),
        Some(_) => return Ok(Value::Null),
    };
    let mut logins = ctx.tx.state().logins.iter();
    let found = logins.find(|login| *login.sid == *wanted);
    Ok(found.map_or(Value::Null, |login| text(&login.name)))
}

fn login_by_id(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    match call.arguments.first() {
        None => Ok(text(&ctx.env.session().login)),
        Some(Value::Int(id)) => {
            let login = ctx.tx.state().logins.get(LoginId(*id));
            Ok(login.map_or(Value::Null, |login| text(&login.name)))
        }
        Some(_) => Ok(Value::Null),
    }
}

fn login_named(call: &Call<'_>, ctx: &Context<'_, '_>) -> Option<std::sync::Arc<crate::engine::Login>> {
    let name = argument(call).unwrap_or_else(|| Some(ctx.env.session().login.to_string()))?;
    login_of_name(&name, ctx)
}

fn login_of_name(name: &str, ctx: &Context<'_, '_>) -> Option<std::sync::Arc<crate::engine::Login>> {
    let state = ctx.tx.state();
    // A contained user's login is visible only to that user.
    let own = ctx.tx.principal().login.and_then(|login| state.logins.get(login));
    own.into_iter()
        .chain(state.server_logins())
        .find(|login| crate::engine::same_name(&login.name, name))
        .cloned()
}

fn login_sid(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let login = login_named(call, ctx);
    Ok(login.map_or(Value::Null, |login| Value::Binary(login.sid.to_vec().into())))
}

fn login_id(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    Ok(login_named(call, ctx).map_or(Value::Null, |login| Value::Int(login.id.0)))
}

/// The name of the session's user, or of the user that a function with EXECUTE AS runs as.
fn acting_user(ctx: &Context<'_, '_>) -> String {
    let acting = ctx.tx.principal().user;
    let user = find_user(ctx, |user| user.id == acting);
    user.map_or_else(|| ctx.env.session().user.to_string(), |user| user.name.to_string())
}

fn user_name(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    match call.arguments.first() {
        None => Ok(text(&acting_user(ctx))),
        Some(Value::Int(id)) => {
            let user = find_user(ctx, |user| user.id.0 == *id);
            Ok(user.map_or(Value::Null, |user| text(&user.name)))
        }
        Some(_) => Ok(Value::Null),
    }
}

fn user_id(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let Some(name) = argument(call).unwrap_or_else(|| Some(acting_user(ctx))) else {
        return Ok(Value::Null);
    };
    let user = user_named(ctx, &name);
    Ok(user.map_or(Value::Null, |user| Value::Int(user.id.0)))
}

fn user_named(ctx: &Context<'_, '_>, name: &str) -> Option<std::sync::Arc<User>> {
    ctx.tx.state().database(ctx.tx.database())?.users.find(&crate::engine::FoldedName::new(name)).cloned()
}

fn find_user(ctx: &Context<'_, '_>, wanted: impl Fn(&User) -> bool) -> Option<std::sync::Arc<User>> {
    let database = ctx.tx.state().database(ctx.tx.database())?;
    database.users.iter().find(|user| wanted(user)).cloned()
}

/// NULL for a role that does not exist.
fn is_member(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let name = call.string(0);
    let role = user_named(ctx, &name);
    Ok(role.map_or(Value::Null, |role| Value::Int(i32::from(ctx.tx.is_member(role.id)))))
}

fn is_server_role_member(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let name = call.string(0);
    if name.eq_ignore_ascii_case("public") {
        return Ok(Value::Int(1));
    }
    let login = match call.arguments.len() {
        1 => ctx.env.session().login.to_string(),
        _ => call.string(1),
    };
    let login = login_of_name(&login, ctx);
    let answer = ServerRole::by_name(&name).zip(login).map(|(role, login)| login.roles.contains(&role));
    Ok(answer.map_or(Value::Null, |member| Value::Int(i32::from(member))))
}

/// SQL Server orders identifiers by their last six bytes first, so a counter goes there.
fn sequential_id(_: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let counter = ctx.tx.next_row_version(crate::engine::DatabaseId(1));
    Ok(Value::Uuid(uuid::Uuid::from_u128(ctx.tx.new_uuid().as_u128() >> 48 << 48 | u128::from(counter))))
}

fn scope_identity(_: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let identity = ctx.env.session().scope_identity.map_or(Value::Null, Value::BigInt);
    Ok(convert(identity, SqlType::Decimal { precision: 38, scale: 0 }, None, true)?)
}

fn cursor_status(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    Ok(Value::SmallInt(ctx.env.cursor_status(&call.string(0), &call.string(1))))
}

fn session_context(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let kept = ctx.env.session().context.get(call.string(0).as_str());
    Ok(kept.map_or(Value::Null, |kept| kept.value.clone()))
}

fn of_error(ctx: &Context<'_, '_>, part: impl Fn(&SqlError) -> Value) -> Value {
    ctx.env.session().error.as_ref().map_or(Value::Null, part)
}

fn procedure(error: &SqlError) -> Value {
    if error.procedure.is_empty() { Value::Null } else { Value::nvarchar(&error.procedure) }
}

fn transmission_status(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    match call.arguments.first() {
        Some(Value::Uuid(handle)) => Ok(text(&ctx.tx.transmission_status(*handle))),
        _ => Ok(Value::Null),
    }
}

/// Reports that full-text search is not installed. Scripts check this before they enable it.
fn full_text_property(call: &Call<'_>, _: &mut Context<'_, '_>) -> Op<Value> {
    let known = call.string(0).eq_ignore_ascii_case("IsFullTextInstalled");
    Ok(if known { Value::Int(0) } else { Value::Null })
}

/// Properties of the server; NULL for names the server does not know either.
fn server_property(call: &Call<'_>, ctx: &mut Context<'_, '_>) -> Op<Value> {
    let name = call.string(0).to_lowercase();
    let server = ctx.env.session().server_name.clone();
    Ok(match name.as_str() {
        "servername" => text(&server),
        "machinename" | "computernamephysicalnetbios" => text(server.split('\\').next().unwrap_or(&server)),
        "instancename" => server.split_once('\\').map_or(Value::Null, |(_, instance)| text(instance)),
        "productversion" | "resourceversion" => text("15.0.4000.0"),
        "productlevel" => text("RTM"),
        "productmajorversion" => text("15"),
        "productminorversion" => text("0"),
        "productbuild" => text("4000"),
        "edition" => text("Developer Edition (64-bit)"),
        "editionid" => Value::BigInt(-2_117_995_310),
        "engineedition" => Value::Int(3),
        "collation" => text(crate::value::Collation::DEFAULT.name()),
        "collationid" => Value::Int(872_468_488),
        "lcid" => Value::Int(1033),
        "sqlcharset" => Value::TinyInt(1),
        "sqlcharsetname" => text("iso_1"),
        "sqlsortorder" => Value::TinyInt(52),
        "sqlsortordername" => text("nocase_iso"),
        "licensetype" => text("DISABLED"),
        "processid" => Value::Int(i32::try_from(std::process::id()).unwrap_or(i32::MAX)),
        "isclustered"
        | "isfulltextinstalled"
        | "ishadrenabled"
        | "isintegratedsecurityonly"
        | "islocaldb"
        | "issingleuser"
        | "isxtpsupported"
        | "ispolybaseinstalled"
        | "isadvancedanalyticsinstalled"
        | "isbigdatacluster"
        | "isexternalauthenticationonly"
        | "isexternalgovernanceenabled"
        | "isserversuspendedforsnapshotbackup"
        | "istempdbmetadatamemoryoptimized"
        | "suspendeddatabasecount"
        | "filestreamconfiguredlevel"
        | "filestreameffectivelevel" => Value::Int(0),
        "comparisonstyle" => Value::Int(196_609),
        _ => unbuilt::property(&call.string(0))?,
    })
}
