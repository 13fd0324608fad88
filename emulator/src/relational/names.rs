//! Converts object names to the engine's form.

use crate::engine;
use crate::error::SqlError;
use crate::tsql::ast::ObjectName;

/// Converts a parsed name to the engine's form.
///
/// # Errors
/// 40510 for names with a linked server.
pub(crate) fn engine_name(name: &ObjectName) -> Result<engine::ObjectName, SqlError> {
    if let Some(server) = name.server() {
        return Err(SqlError::unsupported(format!("linked server {server}")));
    }
    let part = |part: Option<&crate::tsql::ast::Ident>| part.map(|part| part.as_str().to_owned());
    Ok(engine::ObjectName {
        database: part(name.database()),
        schema: part(name.schema()),
        name: name.name().as_str().to_owned(),
    })
}
