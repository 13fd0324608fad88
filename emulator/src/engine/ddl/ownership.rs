//! ALTER AUTHORIZATION: changes the owner of a securable in a database. Databases and schemas are handled in their own
//! files.
//!
//! As documented, changing the owner drops all permissions on the securable.

use std::sync::Arc;

use super::message_types::refuse_system;
use crate::engine::errors;
use crate::engine::instance::tx::{Op, Tx};
use crate::engine::state::definitions::{
    Certificate, Contract, MessageType, Object, Permission, RemoteServiceBinding, Route, Securable, Service,
    User,
};
use crate::engine::state::ids::PrincipalId;

impl Tx<'_> {
    /// ALTER AUTHORIZATION of a schema object, a broker object or a role. `owner` of `None` is SCHEMA OWNER.
    ///
    /// # Errors
    /// 15151 when the owner is unknown or a required permission is missing; 9663 for the broker's own objects; 40510
    /// for other classes; 3930.
    pub(crate) fn set_owner(&mut self, securable: Securable, name: &str, owner: Option<&str>) -> Op<()> {
        self.require_writable()?;
        self.require_for_ddl(
            &[Permission::TakeOwnership, Permission::Control],
            securable,
            "find",
            "object",
            name,
        )?;

        let owner = owner.map(|owner| self.new_owner(Some(owner))).transpose()?;
        let named = || owner.ok_or_else(|| errors::not_found_or_denied("find", "owner", "SCHEMA OWNER"));
        match securable {
            Securable::Object(database, id) => {
                let Some(old) = self.state().entry::<Object>(database, id).cloned() else { return Ok(()) };
                self.put(database, id, Some(Arc::new(Object { owner, ..Object::clone(&old) })));
            }
            Securable::User(database, id) => {
                let Some(old) = self.state().entry::<User>(database, id).cloned() else { return Ok(()) };
                let owner = Some(named()?);
                self.put(database, id, Some(Arc::new(User { owner, ..User::clone(&old) })));
            }
            _ => self.set_broker_owner(securable, name, named()?)?,
        }

        self.drop_permissions_on(securable);
        Ok(())
    }

    fn set_broker_owner(&mut self, securable: Securable, name: &str, owner: PrincipalId) -> Op<()> {
        match securable {
            Securable::MessageType(database, id) => {
                refuse_system(id.0, "message type", name, 1)?;
                let old = self.state().entry::<MessageType>(database, id).cloned();
                self.put(
                    database,
                    id,
                    old.map(|old| Arc::new(MessageType { owner, ..MessageType::clone(&old) })),
                );
            }
            Securable::Contract(database, id) => {
                refuse_system(id.0, "contract", name, 1)?;
                let old = self.state().entry::<Contract>(database, id).cloned();
                self.put(database, id, old.map(|old| Arc::new(Contract { owner, ..Contract::clone(&old) })));
            }
            Securable::Service(database, id) => {
                refuse_system(id.0, "service", name, 1)?;
                let old = self.state().entry::<Service>(database, id).cloned();
                self.put(database, id, old.map(|old| Arc::new(Service { owner, ..Service::clone(&old) })));
            }
            Securable::Route(database, id) => {
                let old = self.state().entry::<Route>(database, id).cloned();
                self.put(database, id, old.map(|old| Arc::new(Route { owner, ..Route::clone(&old) })));
            }
            Securable::Binding(database, id) => {
                let old = self.state().entry::<RemoteServiceBinding>(database, id).cloned();
                let changed = |old: Arc<RemoteServiceBinding>| {
                    Arc::new(RemoteServiceBinding { owner, ..RemoteServiceBinding::clone(&old) })
                };
                self.put(database, id, old.map(changed));
            }
            Securable::Certificate(database, id) => {
                let old = self.state().entry::<Certificate>(database, id).cloned();
                let changed =
                    |old: Arc<Certificate>| Arc::new(Certificate { owner, ..Certificate::clone(&old) });
                self.put(database, id, old.map(changed));
            }
            _ => return Err(crate::error::SqlError::unsupported("ALTER AUTHORIZATION on this class").into()),
        }
        Ok(())
    }
}
