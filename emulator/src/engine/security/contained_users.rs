//! Users with a password in a contained database.
//!
//! Each has its own login, which belongs to the database. That login is hidden from server-level statements and views,
//! and is dropped with the user.

use std::sync::Arc;

use crate::engine::{
    Core, DatabaseId, FoldedName, Login, LoginId, Op, Secret, State, Tx, User, UserKind, errors,
};
use crate::error::SqlError;

impl State {
    /// The setting `contained database authentication`.
    pub(crate) fn allows_contained_users(&self) -> bool {
        self.database(DatabaseId(1))
            .is_some_and(|master| master.def.has_option("CONTAINED_AUTHENTICATION", "ON"))
    }

    /// The logins of the server itself.
    pub(crate) fn server_logins(&self) -> impl Iterator<Item = &Arc<Login>> {
        self.logins.iter().filter(|login| login.contained_in.is_none())
    }

    /// The login that holds a user's password, if the user has one.
    fn contained_login(&self, user: &User) -> Option<&Arc<Login>> {
        let UserKind::Login(login) = user.kind else { return None };
        self.logins.get(login).filter(|login| login.contained_in.is_some())
    }
}

impl Core {
    /// Checks a password. A user of the database that the client asks for hides a login of the same name.
    ///
    /// # Errors
    /// 18456 for any failure.
    pub(crate) fn verify_login_to(
        &self,
        database: &str,
        user: &str,
        password: &str,
    ) -> Result<LoginId, SqlError> {
        let found =
            self.state.database_by_name(database).and_then(|it| it.users.find(&FoldedName::new(user)));
        match found.and_then(|user| self.state.contained_login(user)) {
            None => self.verify_login(user, password),
            Some(login) if login.password.matches(password) && self.state.allows_contained_users() => {
                Ok(login.id)
            }
            Some(_) => Err(errors::login_failed(user)),
        }
    }
}

impl Tx<'_> {
    /// Checks that a database may get this value of CONTAINMENT.
    pub(in crate::engine) fn check_containment(
        &self,
        database: DatabaseId,
        value: &str,
    ) -> Result<(), SqlError> {
        match value {
            "PARTIAL" if self.state().allows_contained_users() => Ok(()),
            "PARTIAL" => Err(SqlError::new(
                12824,
                "The sp_configure value 'contained database authentication' must be set to 1 in order to create \
                 or alter a contained database.",
            )),
            "NONE" if self.state().logins.iter().all(|login| login.contained_in != Some(database)) => Ok(()),
            "NONE" => Err(SqlError::new(
                12809,
                "You must remove all users with password before setting the containment property to NONE.",
            )),
            _ => Err(SqlError::with_severity(102, 15, format!("Incorrect syntax near '{value}'."))),
        }
    }

    /// The login of a new user with a password.
    pub(super) fn add_contained_login(&mut self, name: &str, password: &str) -> Op<LoginId> {
        let database = Arc::clone(&self.database_state(self.database()).def);
        if !database.is_contained() {
            let text = "You can only create a user with a password in a contained database.";
            return Err(SqlError::new(33233, text).into());
        }
        let login = self.new_login(name, Secret::new(password), &database.name);
        let id = login.id;
        self.put_login(id, Some(Arc::new(Login { contained_in: Some(database.id), ..login })));
        Ok(id)
    }

    /// Gives a user's own login the user's name, and a new password if there is one.
    pub(super) fn change_contained_login(&mut self, user: &User, password: Option<&str>) -> Op<()> {
        let Some(login) = self.state().contained_login(user) else {
            let text =
                "The parameter PASSWORD cannot be provided for users that cannot authenticate in a database.";
            return password.map_or(Ok(()), |_| Err(SqlError::new(33234, text).into()));
        };
        let password = password.map_or_else(|| login.password.clone(), Secret::new);
        let changed = Login { name: Arc::clone(&user.name), password, ..Login::clone(login) };
        self.put_login(changed.id, Some(Arc::new(changed)));
        Ok(())
    }

    /// Removes the logins of a database's users, or only the login that `of` has.
    pub(in crate::engine) fn remove_contained_logins(&mut self, database: DatabaseId, of: Option<&User>) {
        let logins = self.state().logins.iter().filter(|login| login.contained_in == Some(database));
        let ids =
            logins.map(|login| login.id).filter(|id| of.is_none_or(|user| user.kind == UserKind::Login(*id)));
        ids.collect::<Vec<_>>().into_iter().for_each(|id| self.put_login(id, None));
    }
}
