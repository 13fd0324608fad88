//! The call escape of ODBC: `{CALL procedure(?, ?)}` and `{? = CALL procedure}`.
//!
//! Pure.

use crate::error::SqlError;
use crate::interpreter::errors;

/// Returns the name of the procedure that an escape calls. The call has one parameter for each `?` marker.
///
/// # Errors
/// 102 if the text is not a call escape; 40510 if it contains values instead of `?` markers.
pub(super) fn procedure_of(escape: &str) -> Result<&str, SqlError> {
    let inside = escape.trim().strip_prefix('{').and_then(|rest| rest.strip_suffix('}'));
    let call = inside.map(without_return_mark).and_then(after_call);
    let call = call.ok_or_else(|| errors::no_call_escape(escape))?;
    let (name, marks) = match call.strip_suffix(')').and_then(|call| call.split_once('(')) {
        Some((name, marks)) => (name.trim_end(), marks),
        None => (call, ""),
    };
    if name.is_empty() || name.contains(['(', ')']) {
        return Err(errors::no_call_escape(escape));
    }
    if !marks.trim().is_empty() && marks.split(',').any(|mark| mark.trim() != "?") {
        return Err(SqlError::unsupported("values other than ? in {CALL ..}"));
    }
    Ok(name)
}

/// Strips a leading `? =`, which requests the return status. The status is sent either way.
fn without_return_mark(call: &str) -> &str {
    let call = call.trim();
    let marked = call.strip_prefix('?').and_then(|rest| rest.trim_start().strip_prefix('='));
    marked.map_or(call, str::trim_start)
}

/// Returns the text after the keyword CALL.
fn after_call(call: &str) -> Option<&str> {
    let (word, rest) = call.split_once(char::is_whitespace)?;
    word.eq_ignore_ascii_case("CALL").then(|| rest.trim())
}

#[cfg(test)]
mod tests {
    use super::procedure_of;

    #[test]
    fn escapes_name_their_procedure() {
        for escape in [
            "{CALL dbo.p(?)}",
            " { call dbo.p ( ?, ? ) } ",
            "{call dbo.p}",
            "{? = call dbo.p()}",
            "{?=CALL dbo.p(?)}",
        ] {
            assert_eq!(procedure_of(escape).unwrap(), "dbo.p", "{escape}");
        }
    }

    #[test]
    fn anything_else_is_refused() {
        for (escape, number) in [
            ("EXEC dbo.p", 102),
            ("{CALL}", 102),
            ("{fn now()}", 102),
            ("{CALL (?)}", 102),
            ("{CALL p(1)}", 40510),
        ] {
            assert_eq!(procedure_of(escape).unwrap_err().number, number, "{escape}");
        }
    }
}
