//! Statements about one conversation: END CONVERSATION, MOVE CONVERSATION, BEGIN CONVERSATION TIMER and
//! GET_TRANSMISSION_STATUS (spec 2.6 to 2.9).
//!
//! These statements change the endpoint's own side while holding the lock of its group. Their effects on the peer, the
//! queue and timers are deferred to the commit.

use std::sync::Arc;
use std::time::Duration;

use uuid::Uuid;

use super::error_numbers::{self, Naming};
use super::system_messages::{error_body, names};
use crate::engine::instance::locks::{LockDuration, LockMode, Resource};
use crate::engine::instance::statement::Op;
use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::{
    Effect, Endpoint, EndpointState, MessageKind, OwnSide, PendingSend, Permission, Securable, User,
};
use crate::error::SqlError;

/// Longest timer in seconds (M073).
const LONGEST_TIMER: i32 = i32::MAX - 1;

/// The forms of END CONVERSATION.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum End {
    /// Plain: the peer gets an EndDialog message.
    Plain,
    /// WITH ERROR: the peer gets an Error message.
    Error {
        /// Code, above 0.
        code: i32,
        /// DESCRIPTION
        text: String,
    },
    /// WITH CLEANUP: removes everything on this side without notifying the peer.
    Cleanup,
}

impl Tx<'_> {
    /// Ends this side of a conversation. Errors: 8426, 8165 for a code that is not positive, 28006, 229.
    /// Waits for the lock of the group.
    pub(crate) fn end_conversation(&mut self, handle: Uuid, end: &End) -> Op<()> {
        self.require_writable()?;
        if let End::Error { code, .. } = end
            && *code <= 0
        {
            return Err(error_numbers::number_out_of_range("ERROR", i64::from(*code), i32::MAX)
                .state(3)
                .into());
        }
        let endpoint = match end {
            End::Cleanup => self.lock_endpoint(handle, Naming::End)?,
            _ => self.locked_endpoint(handle, Naming::End)?,
        };
        self.require_owner(&endpoint, "END CONVERSATION")?;
        match end {
            End::Cleanup => self.clean_up(&endpoint)?,
            _ => self.finish_side(&endpoint, end),
        }
        self.core.broker.counters.conversations_ended += 1;
        Ok(())
    }

    /// Moves a conversation into another group of the same service. Errors: 8426, 8439, 229. Waits for the
    /// locks of both groups.
    pub(crate) fn move_conversation(&mut self, handle: Uuid, group: Uuid) -> Op<()> {
        self.require_writable()?;
        let endpoint = self.locked_endpoint(handle, Naming::Move)?;
        let known = self.state().groups.get(&group);
        if known.is_none_or(|it| (it.database, it.service) != (endpoint.database, endpoint.service)) {
            return Err(error_numbers::destination_group_invalid(group).into());
        }
        self.lock_group(group)?;
        self.require_owner(&endpoint, "MOVE CONVERSATION")?;
        self.put_endpoint(handle, Some(Arc::new(Endpoint { group, ..Endpoint::clone(&endpoint) })));
        self.drop_empty_group(endpoint.group);
        Ok(())
    }

    /// Sets or replaces the endpoint's timer, in seconds from now. Errors: 8426, 8410, 8458, 8165, 229. Waits
    /// for the lock of the group. The timer runs once the transaction commits.
    pub(crate) fn begin_timer(&mut self, handle: Uuid, seconds: i64) -> Op<()> {
        self.require_writable()?;
        let in_range = (1..=i64::from(LONGEST_TIMER)).contains(&seconds);
        let wait = u64::try_from(seconds).ok().filter(|_| in_range).map(Duration::from_secs);
        let wait = wait
            .ok_or_else(|| error_numbers::number_out_of_range("TIMEOUT", seconds, LONGEST_TIMER).state(2))?;
        let endpoint = self.locked_endpoint(handle, Naming::Timer)?;
        self.require(Permission::Send, Securable::Service(endpoint.database, endpoint.service))?;
        let state = endpoint.state();
        if state == EndpointState::Error {
            return Err(error_numbers::state_forbids_timer(state.description()).into());
        }
        let due = self.now().plus(wait);
        if due > endpoint.expires {
            return Err(error_numbers::timer_beyond_lifetime().into());
        }
        self.push_effect(Effect::SetTimer(handle, due));
        Ok(())
    }

    /// Why the oldest pending message of a conversation is held, or else why its last acknowledgement could not leave.
    /// Empty if neither applies or the handle is unknown.
    pub(crate) fn transmission_status(&self, handle: Uuid) -> String {
        let mut pending = self.state().transmission.of_handle(handle);
        let status = pending.find(|row| !row.arrived).map(|row| row.status.to_string());
        let of_acknowledgement = || {
            let failed = &self.core.broker.transport.failed_acknowledgements;
            self.state().endpoints.get(handle).and(failed.get(&handle)).cloned()
        };
        status.or_else(of_acknowledgement).unwrap_or_default()
    }

    /// Locks the group of a handle and returns its endpoint, provided that this side has not ended.
    pub(super) fn locked_endpoint(&mut self, handle: Uuid, named_by: Naming) -> Op<Arc<Endpoint>> {
        self.lock_endpoint(handle, named_by)?;
        Ok(self.open_endpoint(self.database(), handle, named_by)?)
    }

    /// Locks the group of a handle and returns its endpoint, even an ended one. The endpoint is read again once the
    /// lock is held.
    fn lock_endpoint(&mut self, handle: Uuid, named_by: Naming) -> Op<Arc<Endpoint>> {
        let unknown = || error_numbers::handle_not_found(handle, named_by);
        let group = self.endpoint_in(self.database(), handle).ok_or_else(unknown)?.group;
        self.lock_group(group)?;
        Ok(self.endpoint_in(self.database(), handle).ok_or_else(unknown)?)
    }

    /// Removes a group that has lost its last member.
    pub(super) fn drop_empty_group(&mut self, group: Uuid) {
        if self.state().endpoints.of_group(group).next().is_none() {
            self.put_group(group, None);
        }
    }

    /// Locks a conversation group to the end of the transaction, or waits for it (spec 2.10).
    pub(in crate::engine) fn lock_group(&mut self, group: Uuid) -> Op<()> {
        self.lock(Resource::Group(group), LockMode::X, LockDuration::Transaction)
    }

    /// Replaces the part of an endpoint that records its own application's actions.
    pub(super) fn put_own_side(&mut self, endpoint: &Endpoint, own: OwnSide) {
        self.put_endpoint(endpoint.handle, Some(Arc::new(Endpoint { own, ..endpoint.clone() })));
    }

    fn clean_up(&mut self, endpoint: &Endpoint) -> Result<(), SqlError> {
        if endpoint.state() == EndpointState::Closed && !self.is_member(User::DB_OWNER) {
            return Err(error_numbers::only_owner_may_clean_up());
        }
        self.put_own_side(endpoint, OwnSide { ended: true, removed: true, ..endpoint.own.clone() });
        self.push_effect(Effect::DropPending(endpoint.handle));
        self.push_effect(Effect::Settle(endpoint.handle));
        Ok(())
    }

    /// Ends the broker's side of one of its own dialogs, in any state.
    pub(super) fn end_quietly(&mut self, endpoint: &Endpoint) {
        if !is_finished(endpoint.state()) {
            self.finish_side(endpoint, &End::Plain);
        }
    }

    fn finish_side(&mut self, endpoint: &Endpoint, end: &End) {
        let own = OwnSide { ended: true, ..endpoint.own.clone() };
        match endpoint.state() {
            // U-22: nothing was ever sent, so there is no peer to notify.
            EndpointState::StartedOutbound => self.put_own_side(endpoint, OwnSide { removed: true, ..own }),
            EndpointState::Conversing => self.announce_end(endpoint, own, end),
            // The peer already knows. Messages still pending for it are dropped (spec 4.2).
            _ => {
                self.put_own_side(endpoint, own);
                self.push_effect(Effect::DropPending(endpoint.handle));
            }
        }
        self.push_effect(Effect::Settle(endpoint.handle));
    }

    /// Sends an EndDialog after the earlier messages, or an Error that replaces the pending messages.
    fn announce_end(&mut self, endpoint: &Endpoint, own: OwnSide, end: &End) {
        let sequence = own.send_sequence;
        let (kind, message_type, body) = match end {
            End::Error { code, text } => (MessageKind::Error, names::ERROR, Some(error_body(*code, text))),
            _ => (MessageKind::EndDialog, names::END_DIALOG, None),
        };
        if kind == MessageKind::Error {
            self.push_effect(Effect::DropPending(endpoint.handle));
        }

        let end_dialog_sequence = Some(sequence);
        self.put_own_side(endpoint, OwnSide { send_sequence: sequence + 1, end_dialog_sequence, ..own });

        let send = PendingSend {
            handle: endpoint.handle,
            sequence,
            kind,
            message_type: message_type.into(),
            body,
            message_id: self.new_uuid(),
            sent: self.now(),
            target: None,
        };
        self.push_effect(Effect::Send(send));
    }

    /// The owner of the conversation, db_owner and sysadmin may end and move it (spec 1.11).
    fn require_owner(&self, endpoint: &Endpoint, action: &str) -> Result<(), SqlError> {
        if self.is_member(endpoint.owner) || self.is_member(User::DB_OWNER) {
            return Ok(());
        }
        Err(error_numbers::not_the_owner(action, endpoint.handle))
    }
}

/// Whether this side has finished the conversation, though its row may still exist.
pub(in crate::engine) fn is_finished(state: EndpointState) -> bool {
    matches!(state, EndpointState::DisconnectedOutbound | EndpointState::Closed)
}
