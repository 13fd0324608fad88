//! What a seed selects: the database, the kind of pool and the login.

use std::time::Duration;

use ssbroker::client::{Broker, PoolOptions, Table};

use crate::delivery::logins::{as_user, create_user, run_printed_grants};
use crate::support::run_script;

pub(super) const SHORT: Duration = Duration::from_millis(200);
/// It hides nothing that the user owns.
pub(super) const DENY_DEFINITIONS: &str = "DENY VIEW DEFINITION TO web;";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Default,
    EndOfStream,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Login {
    Administrator,
    /// It has the printed grants, and so owns its service.
    Owner,
    /// The same, and it is denied VIEW DEFINITION. It still sees its dialogs.
    DeniedOwner,
    /// It does not own its service, so the denial hides its dialogs. Only the first process has this login, because
    /// it cannot repair a dialog.
    Hidden,
}

/// Any 24 consecutive seeds have all combinations of pump, kind and login.
#[derive(Clone, Copy, Debug)]
pub(super) struct Setting {
    pub(super) has_pump: bool,
    pub(super) kind: Kind,
    pub(super) login: Login,
    has_rate: bool,
    /// Whether a message was stuck long before any pool began to send.
    pub(super) has_old_message: bool,
    /// The round before which VIEW DEFINITION is denied.
    pub(super) denial: Option<usize>,
}

impl Setting {
    pub(super) fn of(seed: u64) -> Self {
        let has_pump = !(seed / 4).is_multiple_of(2);
        let login =
            [Login::Hidden, Login::Administrator, Login::Owner, Login::DeniedOwner][(seed % 4) as usize];
        let is_denied = matches!(login, Login::Hidden | Login::DeniedOwner);

        Self {
            has_pump,
            kind: [Kind::Default, Kind::Default, Kind::EndOfStream][(seed % 3) as usize],
            login,
            has_rate: seed % 5 % 2 == 1,
            // Any other login counts pending messages of any age.
            has_old_message: seed % 7 >= 3 && !is_denied && (has_pump || login == Login::Administrator),
            denial: is_denied.then_some([0, 0, 1, 3, 0][(seed % 5) as usize]),
        }
    }

    /// Creates ssbroker's objects, and the user `web` if a process needs it.
    pub(super) async fn prepare(self, admin: &Broker) {
        let sending = if self.has_pump { Table::SendProcedure } else { Table::Sending };
        let tables = [Table::DeadLetters, sending];
        admin.ensure_tables(&tables).await.unwrap().into_result().unwrap();
        if self.login == Login::Administrator {
            return;
        }

        // Without the pump, `ensure_tables` creates no procedure, and it never creates the roles.
        if !self.has_pump {
            run_script(admin, include_str!("../../../sql/07-sending.sql")).await;
        }
        admin.batch(&create_user("web")).await.unwrap();
        run_printed_grants(
            admin,
            "--from web --from-queue web --from-user web --to orders --to-queue orders",
        )
        .await;

        let mut grants = String::new();
        if !self.has_pump {
            grants += "GRANT SELECT ON ssbroker.unsent TO web;";
        }
        if self.login == Login::Hidden {
            grants += "ALTER AUTHORIZATION ON SERVICE::web TO dbo;";
        }
        run_script(admin, &grants).await;
    }

    pub(super) fn login_of(self, process: usize) -> Login {
        if self.login == Login::Hidden && process > 0 { Login::Administrator } else { self.login }
    }

    pub(super) fn connection_of(self, process: usize, of_administrator: &str) -> String {
        match self.login_of(process) {
            Login::Administrator => of_administrator.to_owned(),
            _ => as_user(of_administrator, "web"),
        }
    }

    pub(super) fn options(self) -> PoolOptions {
        let options = PoolOptions::default().close_timeout(SHORT);
        let options = if self.has_rate { options.rate(20.0, 2) } else { options };
        match self.kind {
            Kind::Default => options,
            Kind::EndOfStream => options.try_end_of_stream("DEFAULT").unwrap().max_sends(3),
        }
    }
}

#[test]
fn the_seeds_of_the_gate_combine_every_kind_with_every_login_and_with_a_rate() {
    let settings: Vec<_> = (0..super::IN_GATE).map(Setting::of).collect();
    for kind in [Kind::Default, Kind::EndOfStream] {
        assert!(settings.iter().any(|it| it.kind == kind && it.has_rate), "{kind:?}");
        for login in [Login::Administrator, Login::Owner, Login::DeniedOwner, Login::Hidden] {
            assert!(settings.iter().any(|it| (it.kind, it.login) == (kind, login)), "{kind:?}, {login:?}");
        }
    }
}
