//! What an error means around a failover: whether its connection is still usable, whether a commit may have
//! happened, and whether connecting again can help.

use super::{Advice, Detail, Error, ErrorKind, ServerError};

impl Error {
    /// Whether the connection no longer leads to the writable copy of the database.
    pub(crate) fn is_failover(&self) -> bool {
        self.kind() == ErrorKind::Failover || self.server().is_some_and(ServerError::is_reconfiguration)
    }

    /// Whether a request reached an old primary and had no effect, so that a new connection can repeat it.
    pub(crate) fn is_rejected_by_old_primary(&self) -> bool {
        self.is_failover()
            && self.kind() != ErrorKind::CommitUnknown
            && self.inner.detail != Some(Detail::MayConnectLater)
    }

    /// Classifies the error of a request that commits. If the response was lost or the server ended the session, the
    /// commit may have happened, and the kind becomes `CommitUnknown`.
    pub(crate) fn into_commit_outcome(mut self) -> Self {
        let is_unknown =
            matches!(self.kind(), ErrorKind::ConnectionLost | ErrorKind::Timeout | ErrorKind::Protocol)
                || self
                    .server()
                    .is_some_and(|server| server.ends_connection() || server.is_reconfiguration());
        if !is_unknown || self.kind() == ErrorKind::CommitUnknown {
            return self;
        }
        self.inner.kind = ErrorKind::CommitUnknown;
        self.during("the outcome of the commit is unknown")
    }

    /// Classifies the error of a connection attempt. A server that starts or fails over rejects logins with more error
    /// numbers than any list covers, so every number is retryable except those that blame the account. Retrying a wrong
    /// password could lock the account. A rejected access token may only have expired.
    pub(crate) fn into_connect_outcome(mut self, uses_token: bool) -> Self {
        let is_permanent = match self.server() {
            Some(_) => self.advice() == Some(Advice::FixLogin) && !uses_token,
            None => matches!(
                self.kind(),
                ErrorKind::Config | ErrorKind::Tls | ErrorKind::Unsupported | ErrorKind::LoginFailed
            ),
        };
        if self.kind() == ErrorKind::Statement {
            self.inner.kind = ErrorKind::LoginFailed;
        }
        if is_permanent { self } else { self.connecting_may_succeed_later() }
    }

    /// Makes the error of an attempt to connect retryable, whatever its kind.
    pub(crate) fn connecting_may_succeed_later(mut self) -> Self {
        self.inner.detail = Some(Detail::MayConnectLater);
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn server(number: u32, class: u8) -> Error {
        Error::from_server(ServerError { class, ..ServerError::new(number, "text") })
    }

    #[test]
    fn an_error_that_ends_the_session_leaves_a_commit_unknown_and_does_not_advise_a_retry() {
        for (number, class) in [(40197, 17), (40143, 16), (40540, 16), (596, 21), (9002, 21), (99_999, 20)] {
            let error = server(number, class).into_commit_outcome().into_commit_outcome();
            assert_eq!(error.kind(), ErrorKind::CommitUnknown, "{error}");
            assert!(
                error.is_connection_lost() && !error.is_retryable() && !error.is_rejected_by_old_primary()
            );
            let text = error.to_string();
            assert!(text.matches("unknown").count() == 1 && !text.contains("try again"), "{text}");
        }
        for number in [3906, 1205, 9002, 40501] {
            let error = server(number, 17).into_commit_outcome();
            assert!(error.kind() != ErrorKind::CommitUnknown && error.is_retryable(), "{error}");
        }
    }

    #[test]
    fn a_rejected_login_is_retryable_unless_the_account_is_at_fault() {
        for number in [4060, 4064, 904, 942, 976, 17187, 40166, 99_999] {
            let error = server(number, 14).into_connect_outcome(false);
            assert!(error.is_retryable() && !error.is_rejected_by_old_primary(), "{error}");
        }
        assert_eq!(server(99_999, 14).into_connect_outcome(false).kind(), ErrorKind::LoginFailed);
        for number in [18452, 18456, 18470, 18486, 18487, 18488] {
            assert!(!server(number, 14).into_connect_outcome(false).is_retryable(), "{number}");
        }
        assert!(server(18456, 14).into_connect_outcome(true).is_retryable());
        assert!(!Error::new(ErrorKind::Tls, "untrusted").into_connect_outcome(true).is_retryable());
    }
}
