//! The errors of statements about certificates: number and text. No text holds a password.
//!
//! The wording is ours. The numbers come from SQL Server's list of errors; the conditions that raise them are assumed.

use crate::error::SqlError;

/// 15208: no such file among those that the instance has written.
pub(crate) fn no_file(file: &str) -> SqlError {
    let text = format!(
        "there is no certificate or private key in '{file}'; this instance knows only what its own BACKUP \
         CERTIFICATE has written"
    );
    SqlError::new(15208, text)
}

/// 15232
pub(crate) fn exists(name: &str) -> SqlError {
    let text = format!("a certificate named '{name}' exists, or the database has this certificate already");
    SqlError::new(15232, text)
}

/// 15240: a file that exists is not replaced.
pub(crate) fn file_not_written(file: &str, most: usize) -> SqlError {
    let text = format!(
        "cannot write to file '{file}': the name is taken, or the instance keeps {most} such files already"
    );
    SqlError::new(15240, text)
}

/// 15246
pub(crate) fn no_key_to_back_up(name: &str) -> SqlError {
    SqlError::new(15246, format!("the private key of certificate '{name}' is not here, so it is not written"))
}

/// 15332
pub(crate) fn key_is_set() -> SqlError {
    SqlError::new(15332, "the certificate has its private key already; remove it before setting another")
}

/// 15353
pub(crate) fn owned_by_role() -> SqlError {
    SqlError::new(15353, "a certificate cannot be owned by a role")
}

/// 15465
pub(crate) fn wrong_password() -> SqlError {
    SqlError::new(15465, "the password of the private key is missing, needless or wrong")
}

/// 15474
pub(crate) fn other_key() -> SqlError {
    SqlError::new(15474, "the private key in the file belongs to another certificate")
}

/// 15563
pub(crate) fn no_key() -> SqlError {
    SqlError::new(15563, "the certificate has no private key")
}
