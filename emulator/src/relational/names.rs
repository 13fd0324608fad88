//! Names of objects as the engine takes them.

use crate::engine;
use crate::error::SqlError;
use crate::tsql::ast::ObjectName;

/// A name as written, for the engine.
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
