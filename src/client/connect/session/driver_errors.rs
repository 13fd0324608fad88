//! Translates the driver's errors into ours. Independent of sessions and statements.

use std::io;

use tiberius::error::Error as DriverError;

use crate::client::error::{Error, ErrorKind, ServerError};

/// The error of a request.
pub(super) fn translate(error: DriverError) -> Error {
    match error {
        DriverError::Server(token) => Error::from_server(ServerError {
            state: token.state(),
            class: token.class(),
            server: token.server().to_owned(),
            procedure: token.procedure().to_owned(),
            line: token.line(),
            ..ServerError::new(token.code(), token.message())
        }),
        DriverError::Io { kind, ref message } => lost(io::Error::new(kind, message.clone())),
        // Parameters are sent as Unicode, so only a result can have a code page.
        DriverError::Encoding(_) => {
            let text =
                "cannot read a column's text in its code page; cast the column to nvarchar in the query";
            Error::new(ErrorKind::Value, text).with_cause(error)
        }
        DriverError::Conversion(_) | DriverError::BulkInput(_) => {
            Error::new(ErrorKind::Value, "cannot encode a value for the server").with_cause(error)
        }
        other => Error::new(ErrorKind::Protocol, "the server's response is not valid").with_cause(other),
    }
}

/// Translates the error of a connection attempt, where a failure points to the peer or the login.
pub(super) fn translate_connect(error: DriverError) -> Error {
    match error {
        DriverError::Io { kind, ref message } => {
            Error::new(ErrorKind::Connect, "cannot connect").with_cause(io::Error::new(kind, message.clone()))
        }
        DriverError::Protocol(_) => {
            Error::new(ErrorKind::Connect, "the peer does not answer like SQL Server").with_cause(error)
        }
        other => translate(other),
    }
}

/// The error of a socket during a request.
pub(super) fn lost(cause: io::Error) -> Error {
    Error::new(ErrorKind::ConnectionLost, "the connection was lost").with_cause(cause)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unknown_code_page_is_an_error_in_reading_that_names_the_cast() {
        let error = translate(DriverError::Encoding("unsupported encoding".into()));
        assert_eq!(error.kind(), ErrorKind::Value);
        assert!(error.to_string().contains("cast the column to nvarchar"), "{error}");
    }

    #[test]
    fn a_broken_socket_is_a_lost_connection_and_while_connecting_a_failed_connection() {
        let broken = || DriverError::Io { kind: io::ErrorKind::BrokenPipe, message: "pipe".into() };
        assert_eq!(translate(broken()).kind(), ErrorKind::ConnectionLost);
        assert_eq!(translate_connect(broken()).kind(), ErrorKind::Connect);
        assert_eq!(translate(DriverError::Protocol("what".into())).kind(), ErrorKind::Protocol);
    }
}
