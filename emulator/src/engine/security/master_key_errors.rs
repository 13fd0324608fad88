//! The errors of statements about master keys: number and text. No text holds a password.
//!
//! The wording is ours; numbers and states are measured unless they say "assumed".

use crate::engine::errors;
use crate::error::SqlError;

/// 15151: the database has no master key, or the permission to use it is missing.
pub(crate) fn missing(action: &str) -> SqlError {
    errors::not_found_or_denied(action, "symmetric key", "master key")
}

/// 15240: the backup cannot be written. Assumed: a file that exists is not replaced.
pub(crate) fn backup_not_written(file: &str, most: usize) -> SqlError {
    let text = format!(
        "cannot write the key to file '{file}': the name is taken, or {most} backups of keys exist already"
    );
    SqlError::new(15240, text)
}

/// 15313: the password does not open the key.
pub(crate) fn wrong_decryptor() -> SqlError {
    SqlError::new(15313, "the key is not encrypted by the given password").state(11)
}

/// 15315: the session has not opened the key. Assumed for the master key.
pub(crate) fn not_open() -> SqlError {
    SqlError::new(15315, "the key 'master key' is not open in this session; open it before").state(7)
}

/// 15282: the name or the guid of a symmetric key is taken.
pub(crate) fn key_exists(name: &str) -> SqlError {
    SqlError::new(15282, format!("the symmetric key '{name}', or one with the same identity, exists already"))
}

/// 15315: the session has not opened the symmetric key.
pub(crate) fn key_not_open(name: &str) -> SqlError {
    SqlError::new(15315, format!("the key '{name}' is not open in this session; open it before"))
}

/// 15317: no backup under that name.
pub(crate) fn backup_missing(file: &str) -> SqlError {
    let text =
        format!("the master key file '{file}' does not exist; this instance knows its own backups only");
    SqlError::new(15317, text).state(2)
}

/// 15329: RESTORE would replace a key that cannot be used, and what it protects would be lost.
pub(crate) fn present_key_closed() -> SqlError {
    SqlError::new(
        15329,
        "the current master key cannot be decrypted; open it in this session, or give it up with FORCE",
    )
}

/// 15466: the password does not decrypt the backup. Assumed.
pub(crate) fn decryption_failed() -> SqlError {
    SqlError::new(15466, "the backup of the key cannot be decrypted with the given password")
}

/// 15558: the key has no such protection, or no other password.
pub(crate) fn encryption_not_dropped(by: &str) -> SqlError {
    SqlError::new(
        15558,
        format!("cannot drop the encryption by {by}: the key has none, or no other password"),
    )
}

/// 15578
pub(crate) fn exists() -> SqlError {
    SqlError::new(15578, "there is already a master key in the database; drop it before making another")
}

/// 15579
pub(crate) fn encryption_exists() -> SqlError {
    SqlError::new(15579, "the key is encrypted by the same password already")
}

/// 15581: the key exists, and neither the service master key nor the session opens it.
pub(crate) fn closed() -> SqlError {
    SqlError::new(15581, "create a master key in the database, or open it in this session, before this")
        .state(7)
}

/// 33062
pub(crate) fn password_too_short(shortest: usize) -> SqlError {
    SqlError::new(
        33062,
        format!("the password is too short for the password policy: it needs {shortest} characters"),
    )
}

/// 33064
pub(crate) fn password_too_simple(kinds: usize) -> SqlError {
    let text = format!(
        "the password is too simple for the password policy: it needs {kinds} of upper case, lower case, \
         digits and others"
    );
    SqlError::new(33064, text)
}
