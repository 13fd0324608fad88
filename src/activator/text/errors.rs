//! Formats any error as text.

use std::error::Error;
use std::fmt::Write;

/// Formats an error and its chain of sources as one line.
pub(crate) fn chain(error: &dyn Error) -> String {
    let mut text = error.to_string();
    let mut next = error.source();
    while let Some(cause) = next {
        write!(text, ": {cause:#}").expect("writing to a string does not fail");
        next = cause.source();
    }
    text
}

#[cfg(test)]
mod tests {
    use super::chain;
    use std::io;

    #[test]
    fn an_error_is_told_with_all_its_causes() {
        let inner = io::Error::other(io::Error::other("deep"));
        assert_eq!(chain(&io::Error::other(inner)), "deep");
        let outer = crate::client::Error::new(crate::client::ErrorKind::Connect, "no connection")
            .with_cause(io::Error::other("refused"));
        assert_eq!(chain(&outer), "no connection: refused");
    }
}
