//! Shared helpers for the engine's tests: an instance with predictable ids, sessions, and shorthands for calls.

use crate::counting_ids::CountingIds;
use crate::engine::instance::core::{Core, CoreOptions};
use crate::engine::instance::sessions::LoginInfo;
use crate::engine::instance::statement::{Call, Op, Step};
use crate::engine::instance::tx::Tx;
use crate::engine::state::definitions::{Login, Secret};
use crate::engine::state::ids::{LoginId, SessionId};
use crate::error::SqlError;
use crate::value::Timestamp;

/// The moment tests start at.
pub(super) const START: Timestamp = Timestamp::from_unix_ticks(17_600_000_000_000_000);

/// An instance with the database `db` (id 5), owned by sa, whose password is `sa`.
pub(super) fn core() -> Core {
    let options = CoreOptions { sa_password: Some(Secret::new("sa")), ..CoreOptions::default() };
    let mut core = Core::new(options, Box::new(CountingIds(0)), START);
    let session = open(&mut core, Login::SA, "master").unwrap();
    done(&mut core, session, |tx| tx.create_database("db"));
    core.close_session(session, START);
    core
}

/// A call by that session at `START`.
pub(super) fn call(session: SessionId) -> Call {
    Call { session, now: START }
}

/// A session of sa in `db`.
pub(super) fn session(core: &mut Core) -> SessionId {
    open(core, Login::SA, "db").unwrap()
}

/// A session of that login in a database.
pub(super) fn open(core: &mut Core, login: LoginId, database: &str) -> Result<SessionId, SqlError> {
    let info = LoginInfo {
        login,
        database: Some(database.to_string()),
        host: "host".to_string(),
        application: "test".to_string(),
    };
    core.open_session(&info, START)
}

/// Runs a statement that must complete.
pub(super) fn done<T>(core: &mut Core, session: SessionId, f: impl FnOnce(&mut Tx<'_>) -> Op<T>) -> T {
    match core.statement(&call(session), f) {
        Ok(Step::Done(value)) => value,
        Ok(Step::Blocked(wait)) => panic!("the statement blocked on {:?}", wait.on),
        Err(error) => panic!("the statement failed: {error}"),
    }
}

/// Runs a statement that must fail, and returns its error number.
pub(super) fn fails<T>(core: &mut Core, session: SessionId, f: impl FnOnce(&mut Tx<'_>) -> Op<T>) -> i32 {
    match core.statement(&call(session), f) {
        Ok(Step::Done(_)) => panic!("the statement did not fail"),
        Ok(Step::Blocked(wait)) => panic!("the statement blocked on {:?}", wait.on),
        Err(error) => error.number,
    }
}

/// Whether a statement blocks; it must not fail.
pub(super) fn blocks<T>(core: &mut Core, session: SessionId, f: impl FnOnce(&mut Tx<'_>) -> Op<T>) -> bool {
    match core.statement(&call(session), f) {
        Ok(step) => matches!(step, Step::Blocked(_)),
        Err(error) => panic!("the statement failed: {error}"),
    }
}
