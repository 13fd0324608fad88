//! Connection strings, which are never printed, and the `${env:NAME}` and `${file:PATH}` references in them.
//!
//! The caller's [`Resolver`] reads the environment and the files.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};

use crate::client::{BrokerOptions, embed_value, expects_access_token};

const UNCLOSED: &str = "a reference that begins with '${' has no closing '}'";

/// Resolves a configuration's references to environment variables and files.
pub trait Resolver {
    /// The value of an environment variable, `None` if it is not set.
    fn environment(&self, name: &str) -> Option<String>;

    /// The content of a secret file.
    ///
    /// # Errors
    /// An I/O error if the file cannot be read as text.
    fn file(&self, path: &Path) -> io::Result<String>;

    /// The content of a certificate file, which can be much larger than a secret. The default reads it with
    /// [`file`](Self::file).
    ///
    /// # Errors
    /// An I/O error if the file cannot be read as text.
    fn certificates(&self, path: &Path) -> io::Result<String> {
        self.file(path)
    }

    /// Returns a warning about a secret file that was read, for example about its permissions. The default returns
    /// `None`.
    fn doubt_about_file(&self, _path: &Path) -> Option<String> {
        None
    }

    /// Validates a connection string once its references are resolved. Returns a warning if it is valid but
    /// asks for a feature that is not built in.
    ///
    /// # Errors
    /// The reason, as a text that holds no secret. The default accepts everything.
    fn check_connection(&self, _connection: &str) -> Result<Option<String>, String> {
        Ok(None)
    }
}

/// An ADO.NET connection string with everything resolved. Neither `Debug` nor `Display` shows any of it.
#[derive(Clone, PartialEq, Eq)]
pub struct ConnectionString(String);

impl ConnectionString {
    /// Wraps `text`.
    #[must_use]
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    /// The whole text, password included. For the driver and for handlers that ask for it; never for a log.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }

    /// The environment variables that a login with Microsoft Entra ID takes its credentials from.
    pub(crate) fn login_variables(&self) -> Vec<String> {
        self.credentials().into_iter().map(|(name, _)| name).collect()
    }

    /// The same variables with their values.
    pub(super) fn credentials(&self) -> Vec<(String, String)> {
        let Ok(options) = BrokerOptions::from_connection_string(&self.0) else { return Vec::new() };
        options
            .secret_variables()
            .into_iter()
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }
}

impl fmt::Debug for ConnectionString {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ConnectionString(hidden)")
    }
}

impl fmt::Display for ConnectionString {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("(hidden)")
    }
}

/// The secret files that `written` refers to. Relative paths are resolved against `folder`.
pub(crate) fn files(written: &str, folder: &Path) -> impl Iterator<Item = PathBuf> {
    references(written, "${file:").map(|path| folder.join(path))
}

/// A warning for each secret file of `written` whose secret ends with a space.
pub(super) fn trailing_spaces(written: &str, folder: &Path, resolver: &dyn Resolver) -> Vec<String> {
    let ends_with_space = |path: &PathBuf| {
        let Ok(text) = resolver.file(path) else { return false };
        let secret = without_blank_lines(&text);
        // A space after a whole connection string is ignored.
        secret.ends_with(char::is_whitespace) && BrokerOptions::from_connection_string(secret).is_err()
    };
    let warning = |path: PathBuf| {
        format!(
            "the secret in '{}' ends with a space, which counts as part of it; in cmd.exe, `echo SECRET > FILE` adds one",
            path.display()
        )
    };
    files(written, folder).filter(ends_with_space).map(warning).collect()
}

/// The environment variables that `written` refers to.
pub(crate) fn variables(written: &str) -> impl Iterator<Item = &str> {
    references(written, "${env:")
}

fn references<'t>(written: &'t str, kind: &'static str) -> impl Iterator<Item = &'t str> {
    written.split(kind).skip(1).filter_map(|rest| rest.split_once('}')).map(|(name, _)| name)
}

/// Replaces the references in `written`. Relative paths are resolved against `folder`, the configuration's folder.
///
/// A reference that is the whole text is inserted unchanged. Inside a connection string it must be the whole value of a
/// keyword, and is quoted there if it contains a character that would end the value. In a URL it is percent-encoded.
///
/// A file reference for `Access Token` stays a reference, with an absolute path, because the client reads the file for
/// each connection.
pub(crate) fn resolve(
    written: &str,
    folder: &Path,
    resolver: &dyn Resolver,
) -> Result<ConnectionString, String> {
    let mut resolved = String::with_capacity(written.len());
    let mut rest = written;

    while let Some((before, name, after)) = next_reference(rest)? {
        let mut value = look_up(name, folder, resolver)?;
        resolved.push_str(before);
        if let Some(path) = name.strip_prefix("file:").filter(|_| expects_access_token(&resolved)) {
            let path = folder.join(path);
            value = format!("${{file:{}}}", std::path::absolute(&path).unwrap_or(path).display());
        }

        if resolved.is_empty() && after.is_empty() {
            resolved.push_str(&value);
        } else if let Some(embedded) = embed_value(&resolved, &value, after) {
            resolved.push_str(&embedded);
        } else {
            return Err(format!(
                "${{{name}}} must be the whole value of a keyword, as in password=${{{name}}}"
            ));
        }
        rest = after;
    }

    resolved.push_str(rest);
    Ok(ConnectionString(resolved))
}

/// Replaces the references in any other text, such as `Bearer ${file:token}`, without quoting their values. An empty
/// value is an error, because a failed export of a secret leaves an empty value.
pub(super) fn substitute(written: &str, folder: &Path, resolver: &dyn Resolver) -> Result<String, String> {
    let mut resolved = String::new();
    let mut rest = written;
    while let Some((before, name, after)) = next_reference(rest)? {
        let value = look_up(name, folder, resolver)?;
        if value.trim().is_empty() {
            return Err(format!("${{{name}}} is empty; give it a value, or remove the reference"));
        }
        resolved.extend([before, &value]);
        rest = after;
    }
    Ok(resolved + rest)
}

/// Replaces the references in a value of `env`, in which any other `${` is ordinary text, as in a password. Returns the
/// text, and a warning for each reference whose value is empty.
pub(super) fn substitute_in_variable(
    written: &str,
    folder: &Path,
    resolver: &dyn Resolver,
) -> Result<(String, Vec<String>), String> {
    let mut resolved = String::new();
    let mut rest = written;
    let mut warnings = Vec::new();
    while let Some(start) = find_reference(rest) {
        let (name, after) = rest[start + "${".len()..].split_once('}').ok_or(UNCLOSED)?;
        let value = look_up(name, folder, resolver)?;
        if value.contains('\0') {
            return Err(format!("${{{name}}} contains a NUL character"));
        }
        if value.is_empty() {
            warnings.push(format!("${{{name}}} is empty"));
        }

        resolved.extend([&rest[..start], &value]);
        rest = after;
    }
    Ok((resolved + rest, warnings))
}

/// The position of the first `${env:` or `${file:`.
pub(super) fn find_reference(text: &str) -> Option<usize> {
    ["${env:", "${file:"].iter().filter_map(|kind| text.find(kind)).min()
}

/// Splits a text at its first reference: the text before it, what is between the braces, and the text after it.
fn next_reference(text: &str) -> Result<Option<(&str, &str, &str)>, String> {
    let Some((before, reference)) = text.split_once("${") else { return Ok(None) };
    let (name, after) = reference.split_once('}').ok_or(UNCLOSED)?;
    Ok(Some((before, name, after)))
}

fn look_up(reference: &str, folder: &Path, resolver: &dyn Resolver) -> Result<String, String> {
    match reference.split_once(':') {
        Some(("env", name)) if !name.is_empty() => {
            resolver.environment(name).ok_or_else(|| format!("environment variable '{name}' is not set"))
        }
        Some(("file", path)) if !path.is_empty() => {
            let path = folder.join(path);
            match resolver.file(&path) {
                Ok(text) => Ok(without_blank_lines(&text).to_owned()),
                Err(error) => Err(format!("cannot read secret file '{}': {error}", path.display())),
            }
        }
        // The text is not repeated, because it may be part of a password.
        _ => Err("a '${...}' is not understood; write ${env:NAME} or ${file:PATH}".to_owned()),
    }
}

/// Removes the final newline and the blank lines around a secret. Spaces on its own line are part of it.
fn without_blank_lines(text: &str) -> &str {
    const LINE_ENDS: [char; 2] = ['\r', '\n'];
    let Some(first) = text.find(|character: char| !character.is_whitespace()) else {
        return text.trim_matches(LINE_ENDS);
    };
    let last = text.trim_end().len();
    let start = text[..first].rfind(LINE_ENDS).map_or(0, |at| at + 1);
    let end = text[last..].find(LINE_ENDS).map_or(text.len(), |at| last + at);
    &text[start..end]
}

#[cfg(test)]
mod tests {
    use super::{Resolver, resolve, substitute_in_variable, without_blank_lines};
    use std::io;
    use std::path::Path;

    struct Fixed;

    impl Resolver for Fixed {
        fn environment(&self, name: &str) -> Option<String> {
            match name {
                "PLAIN" => Some("s3cret".to_owned()),
                "ODD" => Some("a;b'c=".to_owned()),
                "BOTH" => Some("a\"b'c".to_owned()),
                _ => None,
            }
        }

        fn file(&self, path: &Path) -> io::Result<String> {
            if path != Path::new("/run/secrets/ea") {
                return Err(io::Error::from(io::ErrorKind::NotFound));
            }
            Ok("from file\r\n".to_owned())
        }
    }

    fn resolved(text: &str) -> Result<String, String> {
        resolve(text, Path::new("/run/secrets"), &Fixed).map(|connection| connection.expose().to_owned())
    }

    #[test]
    fn references_are_replaced_and_quoted_where_needed() {
        assert_eq!(resolved("user=x;password=${env:PLAIN};a=b").unwrap(), "user=x;password=s3cret;a=b");
        assert_eq!(resolved("password=${file:/run/secrets/ea}").unwrap(), "password=from file");
        assert_eq!(resolved("password=${file:ea}").unwrap(), "password=from file", "from the folder given");
        assert_eq!(resolved("password=${env:ODD}").unwrap(), "password=\"a;b'c=\"");
        assert_eq!(resolved("password=${env:BOTH};x=y").unwrap(), "password=\"a\"\"b'c\";x=y");
        assert_eq!(resolved("${env:ODD}").unwrap(), "a;b'c=");
        assert_eq!(resolved("no reference $ { }").unwrap(), "no reference $ { }");
    }

    #[test]
    fn a_variable_keeps_what_is_no_reference_and_rejects_what_cannot_be_resolved() {
        let substitute = |text| substitute_in_variable(text, Path::new("/run/secrets"), &Fixed);
        for (text, expected) in [
            ("a:${env:PLAIN}:${file:ea}", "a:s3cret:from file"),
            ("p${x}${ ${env:PLAIN}${", "p${x}${ s3cret${"),
        ] {
            assert_eq!(substitute(text), Ok((expected.to_owned(), Vec::new())));
        }

        for (text, part) in [
            ("${env:PLAIN}${env:NONE}", "'NONE' is not set"),
            ("${env:PLAIN}${file:none}", "cannot read secret file"),
            ("${env:}", "not understood"),
            ("${env:PLAIN}${file:", "no closing"),
        ] {
            let error = substitute(text).unwrap_err();
            assert!(error.contains(part) && !error.contains("s3cret"), "{error}");
        }
    }

    #[test]
    fn blank_lines_around_a_secret_are_not_part_of_it() {
        for text in [" p w ", " p w \n", " p w \r\n\r\n", "\r\n \n p w \r \t\n"] {
            assert_eq!(without_blank_lines(text), " p w ", "{text:?}");
        }
    }

    #[test]
    fn a_bad_reference_is_named_and_no_value_is_shown() {
        for (text, part) in [
            ("password=${env:NONE}", "'NONE' is not set"),
            ("password=${file:/nope}", "'/nope'"),
            ("password=${vault:x}", "not understood"),
            ("password=a${s3cret}", "not understood"),
            ("password=${env:PLAIN", "closing"),
            ("password=x${env:PLAIN}", "whole value"),
        ] {
            let message = resolved(text).unwrap_err();
            assert!(message.contains(part), "{message}");
            assert!(!message.contains("s3cret"));
        }
    }

    #[test]
    fn a_connection_string_never_prints() {
        let connection = resolve("server=db;password=${env:PLAIN}", Path::new("/"), &Fixed).unwrap();
        assert!(!format!("{connection:?} {connection}").contains("s3cret"));
        assert!(!format!("{connection:?} {connection}").contains("db"));
    }
}
