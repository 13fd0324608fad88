//! Messages that wait in the transmission queue: reading them, and keeping them in `ssbroker.unsent` before
//! their conversation is ended.

use crate::client::connect::Session;
use crate::client::error::{Error, ErrorKind, Result};
use crate::client::statements::{self, DialogSpec, Statement};
use crate::client::values::{
    ContractName, ConversationHandle, ErrorBody, MessageTypeName, OutgoingMessage, Row, ServiceName, SqlValue,
};

/// The endpoint of a conversation, as the catalog shows it.
pub(crate) struct Endpoint {
    pub(crate) state: String,
    pub(crate) is_initiator: bool,
    /// Whether this login sees our service in the catalog, and so can look up its queue.
    #[cfg_attr(not(feature = "activator"), allow(dead_code, reason = "only the commands need it"))]
    pub(crate) sees_service: bool,
    pub(crate) spec: DialogSpec,
}

/// What this login may do with pending messages.
#[derive(Clone, Copy)]
pub(crate) struct Access {
    reads_view: bool,
    runs_procedure: bool,
    /// Whether `ssbroker.unsent` exists and this login may insert into it.
    pub(crate) keeps_unsent: bool,
}

impl Access {
    pub(crate) async fn read(session: &mut Session) -> Result<Self> {
        let results = session.execute(&Statement::look(statements::PENDING_RIGHTS)).await?;
        let row = results.first_row().ok_or_else(|| {
            Error::new(ErrorKind::Protocol, "the server did not return the permissions of this login")
        })?;
        let is = |column: &str| row.get::<Option<i32>>(column).map(|flag| flag == Some(1));
        Ok(Self {
            reads_view: is("readable")?,
            runs_procedure: is("lent")?,
            keeps_unsent: is("unsent_table")?,
        })
    }

    /// Whether it can read the transmission queue, directly or through `ssbroker.pending_messages`.
    pub(crate) fn sees_pending(self) -> bool {
        self.reads_view || self.runs_procedure
    }

    /// The contract of a conversation's pending messages.
    async fn read_contract(
        self,
        session: &mut Session,
        conversation: ConversationHandle,
    ) -> Result<Option<ContractName>> {
        if !self.runs_procedure {
            return Ok(None);
        }
        let rows = session.execute(&statements::contract_lent(conversation)).await?.into_rows();
        let Some(row) = rows.last() else { return Ok(None) };
        match row.get::<Option<String>>("contract")? {
            Some(name) => Ok(Some(ContractName::new(name)?)),
            None => Ok(None),
        }
    }

    /// The next pending messages after the sequence number `after`, each with its own sequence number.
    pub(crate) async fn read_page(
        self,
        session: &mut Session,
        conversation: ConversationHandle,
        after: i64,
    ) -> Result<Vec<(i64, OutgoingMessage)>> {
        let statement = match self.reads_view {
            true => statements::pending_messages(conversation, after),
            false => statements::pending_messages_lent(conversation, after),
        };
        session.execute(&statement).await?.into_rows().into_iter().map(pending_message).collect()
    }
}

/// Reads the endpoint of a conversation with the services and contract of its dialog.
pub(crate) async fn read_endpoint(
    session: &mut Session,
    conversation: ConversationHandle,
) -> Result<Option<Endpoint>> {
    let endpoint = read_visible_parts(session, conversation).await?;
    Ok(endpoint.filter(|endpoint| endpoint.spec.contract.is_some()))
}

/// Like [`read_endpoint`], but only leaves out a contract that this login cannot see. A target needs no permission on it.
async fn read_visible_parts(
    session: &mut Session,
    conversation: ConversationHandle,
) -> Result<Option<Endpoint>> {
    let results = session.execute(&statements::endpoint(conversation)).await?;
    let Some(row) = results.first_row() else { return Ok(None) };
    let mut spec = DialogSpec::new(
        ServiceName::new(row.get::<String>("from_service")?)?,
        ServiceName::new(row.get::<String>("to_service")?)?,
    );
    spec.contract = match row.get::<Option<String>>("contract")? {
        Some(name) => Some(ContractName::new(name)?),
        None => None,
    };
    spec.broker_instance = row.get("broker_instance")?;
    let is_initiator = row.get::<i32>("is_initiator")? != 0;
    Ok(Some(Endpoint {
        state: row.get("state")?,
        is_initiator,
        sees_service: row.get("sees_service")?,
        spec,
    }))
}

/// Copies the pending messages of a conversation that can no longer deliver them to `ssbroker.unsent`, and
/// returns how many there were. The caller ends the conversation in the same transaction.
///
/// Returns `None` and writes nothing if the conversation is still active, or if this login cannot read or
/// keep its pending messages.
pub(super) async fn copy_to_unsent(
    session: &mut Session,
    conversation: ConversationHandle,
    error: Option<&ErrorBody>,
) -> Result<Option<u64>> {
    let Some(mut endpoint) = read_visible_parts(session, conversation).await? else { return Ok(None) };
    let reason = match (error, endpoint.state.trim()) {
        (Some(error), "DI" | "ER") => error.to_string().chars().take(1_500).collect(),
        (None, "DI") => "the peer ended the conversation".to_owned(),
        (None, "ER") => "the conversation failed".to_owned(),
        _ => return Ok(None),
    };
    let access = Access::read(session).await?;
    if !access.sees_pending() {
        return Ok(None);
    }
    if endpoint.spec.contract.is_none() {
        let Some(contract) = access.read_contract(session, conversation).await? else { return Ok(None) };
        endpoint.spec.contract = Some(contract);
    }

    let mut copied = 0;
    let mut after = -1;
    loop {
        let page = access.read_page(session, conversation, after).await?;
        let Some((last, _)) = page.last() else { return Ok(Some(copied)) };
        if !access.keeps_unsent {
            return Ok(None);
        }
        after = *last;
        for (sequence, message) in &page {
            let code = error.map(|error| error.code);
            let statement = statements::note_unsent(
                &endpoint.spec,
                Some(conversation),
                Some(*sequence),
                message,
                code,
                &reason,
            );
            session.execute(&statement).await?;
        }
        copied += page.len() as u64;
    }
}

fn pending_message(mut row: Row) -> Result<(i64, OutgoingMessage)> {
    let message_type = MessageTypeName::new(row.get::<String>("message_type_name")?)?;
    let body = match row.take("message_body")? {
        SqlValue::Bytes(bytes) => bytes,
        _ => Vec::new(),
    };
    Ok((row.get("message_sequence_number")?, OutgoingMessage::new(message_type, body)))
}
