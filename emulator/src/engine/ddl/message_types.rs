//! CREATE, ALTER and DROP MESSAGE TYPE; CREATE and DROP CONTRACT (spec 1.2, 1.3).

use std::sync::Arc;

use super::objects::ObjectName;
use crate::engine::broker::delivery::failure_texts::DeliveryFailure;
use crate::engine::broker::error_numbers;
use crate::engine::errors;
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::UndoableEntity;
use crate::engine::state::definitions::{
    BrokerPriority, Contract, ContractUsage, Effect, Endpoint, MessageType, Permission, Reach, Securable,
    Service, Validation,
};
use crate::engine::state::ids::{ContractId, DatabaseId, MessageTypeId, SchemaCollectionId};
use crate::error::SqlError;

/// First id of user-made message types, contracts and services; lower ones are the system's (spec 1.1).
pub(in crate::engine) const FIRST_USER_ID: i32 = 65536;

/// Who may send messages of a type on a contract.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SentBy {
    /// SENT BY INITIATOR
    Initiator,
    /// SENT BY TARGET
    Target,
    /// SENT BY ANY
    Any,
}

impl Tx<'_> {
    /// CREATE MESSAGE TYPE. Errors: 262, 2714 (U-37), 15151.
    pub(crate) fn create_message_type(
        &mut self,
        name: &str,
        owner: Option<&str>,
        validation: Validation,
    ) -> Op<()> {
        self.require_writable()?;
        let database = self.database();
        self.require(Permission::CreateMessageType, Securable::Database(database))?;
        let collection = self.collection_of(&validation)?;
        if self.state().message_type(database, name).is_some() {
            return Err(errors::name_taken(name, 10).into());
        }
        let owner = self.new_owner(owner)?;
        let id = self.allocate::<MessageType>(database);
        self.put_definition(id, MessageType { id, name: name.into(), owner, validation, collection });
        Ok(())
    }

    /// ALTER MESSAGE TYPE. Messages already in a queue keep the definition they arrived with. Errors: 9663, 15151.
    pub(crate) fn alter_message_type(&mut self, name: &str, validation: Validation) -> Op<()> {
        self.require_writable()?;
        let collection = self.collection_of(&validation)?;
        let old = self.own_message_type(name, "alter")?;
        self.put_definition(old.id, MessageType { validation, collection, ..MessageType::clone(&old) });
        Ok(())
    }

    /// DROP MESSAGE TYPE. Errors: 3716 while a contract uses it, 9663, 15151.
    pub(crate) fn drop_message_type(&mut self, name: &str) -> Op<()> {
        self.require_writable()?;
        let old = self.own_message_type(name, "drop")?;
        let database = self.database();
        let uses =
            |contract: &Arc<Contract>| contract.usages.iter().any(|usage| usage.message_type == old.id);
        if self.database_state(database).contracts.iter().any(uses) {
            return Err(errors::bound_to_others("message type", name).state(10).into());
        }
        self.drop_permissions_on(Securable::MessageType(database, old.id));
        self.drop_definition::<MessageType>(old.id);
        Ok(())
    }

    /// CREATE CONTRACT. Errors: 262, 2714 (U-37), 8403, 8492, 15151.
    pub(crate) fn create_contract(
        &mut self,
        name: &str,
        owner: Option<&str>,
        types: &[(&str, SentBy)],
    ) -> Op<()> {
        self.require_writable()?;
        let database = self.database();
        self.require(Permission::CreateContract, Securable::Database(database))?;
        if self.state().contract(database, name).is_some() {
            return Err(errors::name_taken(name, 11).into());
        }
        let owner = self.new_owner(owner)?;
        let usages = self.usages(types)?;
        if !usages.iter().any(|usage| usage.by_initiator) {
            return Err(error_numbers::contract_without_initiator(name).into());
        }
        let id = self.allocate::<Contract>(database);
        self.put_definition(id, Contract { id, name: name.into(), owner, usages });
        Ok(())
    }

    /// DROP CONTRACT: conversations on it end in error (-8487). Errors: 3716 while a service or priority
    /// refers to it, 9663, 15151.
    pub(crate) fn drop_contract(&mut self, name: &str) -> Op<()> {
        self.require_writable()?;
        let database = self.database();
        let found = self.state().contract(database, name).cloned();
        let old = found.ok_or_else(|| errors::not_found_or_denied("drop", "contract", name))?;

        self.require_for_ddl(
            &[Permission::Alter],
            Securable::Contract(database, old.id),
            "drop",
            "contract",
            name,
        )?;
        refuse_system(old.id.0, "contract", name, 8)?;
        if self.is_contract_used(old.id) {
            return Err(errors::bound_to_others("contract", name).state(11).into());
        }

        self.fail_conversations_on(old.id);
        self.drop_permissions_on(Securable::Contract(database, old.id));
        self.drop_definition::<Contract>(old.id);
        Ok(())
    }

    /// Both sides of the contract's conversations get an Error.
    fn fail_conversations_on(&mut self, contract: ContractId) {
        let endpoints = self.state().endpoints.of_database(self.database());
        let open: Vec<Arc<Endpoint>> = endpoints.filter(|it| it.contract == contract).cloned().collect();
        for endpoint in open {
            self.push_fault(&endpoint, &DeliveryFailure::remote_contract_dropped());
            // A peer in this database is in the list itself.
            self.push_peer_fault(
                &endpoint,
                &DeliveryFailure::remote_contract_dropped(),
                Some(endpoint.database),
            );
        }
    }

    /// Schedules an Error for the peer of an endpoint, unless the peer is in the database `except`.
    pub(super) fn push_peer_fault(
        &mut self,
        endpoint: &Endpoint,
        fault: &DeliveryFailure,
        except: Option<DatabaseId>,
    ) {
        match self.state().endpoints.side(endpoint.conversation_id, !endpoint.is_initiator).cloned() {
            Some(peer) if Some(peer.database) != except => self.push_fault(&peer, fault),
            None if endpoint.inbound.reach != Reach::Local => {
                self.push_effect(Effect::FailRemotePeer(
                    endpoint.handle,
                    fault.code,
                    fault.text.as_str().into(),
                ));
            }
            _ => {}
        }
    }

    /// Schedules an Error for an endpoint, unless its application has ended it.
    pub(super) fn push_fault(&mut self, endpoint: &Endpoint, fault: &DeliveryFailure) {
        if !endpoint.own.ended {
            self.push_effect(Effect::Fail(endpoint.handle, fault.code, fault.text.as_str().into()));
        }
    }

    /// Stores a catalog entry of the current database that affects routing, monitors or delivery.
    pub(in crate::engine) fn put_definition<T: UndoableEntity>(&mut self, id: T::Id, value: T) {
        self.put(self.database(), id, Some(Arc::new(value)));
        self.push_effect(Effect::CatalogChanged);
    }

    /// Removes a catalog entry that affects routing, monitors or delivery.
    pub(in crate::engine) fn drop_definition<T: UndoableEntity>(&mut self, id: T::Id) {
        self.put::<T>(self.database(), id, None);
        self.push_effect(Effect::CatalogChanged);
    }

    /// The collection that a validation names. Requires REFERENCES on it (M011).
    fn collection_of(&self, validation: &Validation) -> Result<Option<SchemaCollectionId>, SqlError> {
        let Validation::ValidXml(written) = validation else { return Ok(None) };
        let name = ObjectName::of_text(written).unwrap_or_default();
        let found = self.permitted_collection(&name, Permission::References);
        let missing = || errors::not_found_or_denied("find", "xml schema collection", &name.name);
        found.map(|it| Some(it.id)).ok_or_else(missing)
    }

    fn is_contract_used(&self, contract: ContractId) -> bool {
        let database = self.database_state(self.database());
        let mut services = database.services.iter().map(|service: &Arc<Service>| &service.contracts);
        let mut priorities =
            database.priorities.iter().map(|priority: &Arc<BrokerPriority>| priority.contract);
        services.any(|contracts| contracts.contains(&contract))
            || priorities.any(|named| named == Some(contract))
    }

    fn own_message_type(&self, name: &str, action: &str) -> Result<Arc<MessageType>, SqlError> {
        let database = self.database();
        let found = self.state().message_type(database, name).cloned();
        let found = found.ok_or_else(|| errors::not_found_or_denied(action, "message type", name))?;
        let securable = Securable::MessageType(database, found.id);
        self.require_for_ddl(&[Permission::Alter], securable, action, "message type", name)?;
        let state = if action == "drop" { 9 } else { 1 };
        refuse_system(found.id.0, "message type", name, state)?;
        Ok(found)
    }

    fn usages(&self, types: &[(&str, SentBy)]) -> Result<Vec<ContractUsage>, SqlError> {
        let mut usages: Vec<ContractUsage> = Vec::with_capacity(types.len());
        for (name, sent_by) in types {
            let message_type = self.referenced_message_type(name)?;
            if usages.iter().any(|usage| usage.message_type == message_type) {
                return Err(error_numbers::message_type_repeated(name));
            }
            usages.push(ContractUsage {
                message_type,
                by_initiator: *sent_by != SentBy::Target,
                by_target: *sent_by != SentBy::Initiator,
            });
        }
        Ok(usages)
    }

    fn referenced_message_type(&self, name: &str) -> Result<MessageTypeId, SqlError> {
        let database = self.database();
        let found = self.state().message_type(database, name).map(|message_type| message_type.id);
        let allowed = |id| self.has_permission(Permission::References, Securable::MessageType(database, id));
        // System types may be used by everybody.
        let found = found.filter(|id| id.0 < FIRST_USER_ID || allowed(*id));
        found.ok_or_else(|| errors::not_found_or_denied("find", "message type", name))
    }
}

/// Rejects a change to a system object with 9663, whose state identifies the statement (M006).
pub(in crate::engine) fn refuse_system(id: i32, kind: &str, name: &str, state: u8) -> Result<(), SqlError> {
    if id < FIRST_USER_ID { Err(error_numbers::system_object(kind, name).state(state)) } else { Ok(()) }
}
