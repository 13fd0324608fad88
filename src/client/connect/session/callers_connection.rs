//! The caller's own connection, on which we run statements in the caller's open transaction.
//!
//! The caller manages its settings and its transaction. This module never begins, commits or rolls back.

use std::fmt;

use futures_util::{AsyncRead, AsyncWrite};
use tiberius::Client;

use super::{Connection, Response, driver_requests};
use crate::client::connect::{SessionPool, Validations};
use crate::client::error::{Error, Result};
use crate::client::statements::Statement;

/// A caller's client, borrowed for one call.
pub(crate) struct Guest<'c, S: AsyncRead + AsyncWrite + Unpin + Send> {
    client: &'c mut Client<S>,
    /// The pool whose limits and cached message type validations apply.
    sessions: SessionPool,
}

impl<'c, S: AsyncRead + AsyncWrite + Unpin + Send> Guest<'c, S> {
    pub(crate) fn new(client: &'c mut Client<S>, sessions: &SessionPool) -> Self {
        Self { client, sessions: sessions.clone() }
    }
}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Connection for Guest<'_, S> {
    async fn run(&mut self, statement: &Statement<'_>) -> Result<Response> {
        driver_requests::execute(self.client, statement).await
    }

    fn max_body(&self) -> Option<usize> {
        self.sessions.options().max_body
    }

    fn validations(&self) -> &Validations {
        self.sessions.validations()
    }

    /// Does nothing: the caller owns the connection and receives the error.
    fn discard(&mut self, _error: &Error) {}
}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> fmt::Debug for Guest<'_, S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Guest").finish_non_exhaustive()
    }
}
