//! Logins of Microsoft Entra ID principals, which have no password and log in with an access token.

use crate::engine::instance::core::Core;
use crate::engine::state::definitions::Login;
use crate::engine::state::ids::{FoldedName, LoginId};

impl Login {
    /// Whether it was created FROM EXTERNAL PROVIDER.
    pub(crate) fn is_external(&self) -> bool {
        self.password.is_external()
    }
}

impl Core {
    /// The login of that name, unless it is disabled.
    pub(crate) fn enabled_login(&self, name: &str) -> Option<LoginId> {
        self.state.logins.find(&FoldedName::new(name)).filter(|login| !login.disabled).map(|login| login.id)
    }
}
