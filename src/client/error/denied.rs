//! Reads the permission and the object from the server's error for a denied permission, and says what to grant.
//!
//! The words depend on the language of the login. The permission is in capitals in every language, and the names are in
//! quotes, in the order object, database, schema.

use super::server_codes::{
    OBJECT_DENIED, PERMISSION_DENIED, SERVER_PERMISSION_DENIED, STATEMENT_PERMISSION_DENIED,
};
use super::server_error::{ServerError, one_line};
use crate::client::values::quote;

/// The text for such an error; `None` for any other error, and for one that cannot be read.
pub(super) fn explain(error: &ServerError) -> Option<String> {
    let (number, message) = (error.number, one_line(&error.message));
    if ![PERMISSION_DENIED, OBJECT_DENIED, STATEMENT_PERMISSION_DENIED, SERVER_PERMISSION_DENIED]
        .contains(&number)
    {
        return None;
    }
    let mark = message.chars().find(|character| matches!(character, '\'' | '"'))?;
    let parts: Vec<&str> = message.split(mark).collect();
    let is_capitals = |word: &&str| word.len() > 2 && word.chars().all(|letter| letter.is_ascii_uppercase());
    let permission = parts[0].split_whitespace().filter(is_capitals).collect::<Vec<_>>().join(" ");
    // A name with a quote in it gives another number of parts.
    let object = match (number, parts.as_slice()) {
        (OBJECT_DENIED, [_, name, _]) => {
            return Some(format!(
                "the object {name} does not exist, or a permission on it is missing (server error {number}); for the \
                 queue of a service, ask an administrator to run GRANT RECEIVE ON that queue TO the login's user"
            ));
        }
        _ if permission.is_empty() => return None,
        // Of the objects without a schema, only a contract needs REFERENCES in the library's statements.
        (PERMISSION_DENIED, [_, name, _, _, _, "", _]) if permission == "REFERENCES" => {
            format!(" ON CONTRACT::{}", quote(name))
        }
        (PERMISSION_DENIED, [_, name, _, _, _, "", _]) => format!(" ON {}", quote(name)),
        (PERMISSION_DENIED, [_, name, _, _, _, schema, _]) => {
            format!(" ON {}.{}", quote(schema), quote(name))
        }
        (STATEMENT_PERMISSION_DENIED | SERVER_PERMISSION_DENIED, _) => String::new(),
        _ => return None,
    };
    let grantee = if number == SERVER_PERMISSION_DENIED { "the login" } else { "the login's user" };
    Some(format!(
        "permission denied (server error {number}); ask an administrator to run GRANT {permission}{object} TO {grantee}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_grant_is_read_from_messages_in_several_languages() {
        for (number, message, grant) in [
            (
                229,
                "The EXECUTE permission was denied on the object 'send', database 'Shop', schema 'ssbroker'.",
                "EXECUTE ON [ssbroker].[send] TO",
            ),
            (
                229,
                "Permission VIEW DEFINITION refusée sur l objet \"a]b\", base \"Shop\", schéma \"dbo\".",
                "VIEW DEFINITION ON [dbo].[a]]b] TO",
            ),
            (
                262,
                "CREATE TABLE permission denied in database 'Shop'.",
                "GRANT CREATE TABLE TO the login's user",
            ),
            (
                300,
                "VIEW SERVER STATE permission was denied on object 'server', database 'master'.",
                "GRANT VIEW SERVER STATE TO the login",
            ),
        ] {
            let text = explain(&ServerError::new(number, message)).unwrap();
            assert!(text.contains(grant), "{text}");
        }
    }

    #[test]
    fn a_message_that_cannot_be_read_gives_no_grant() {
        let ambiguous =
            "The SELECT permission was denied on the object 'it's', database 'Shop', schema 'dbo'.";
        for (number, message) in [(229, ambiguous), (229, "denied"), (208, "Invalid object name 'X'.")] {
            assert_eq!(explain(&ServerError::new(number, message)), None);
        }
    }
}
