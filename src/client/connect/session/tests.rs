//! Tests of the clean, busy and broken states of sessions and of how the pool treats them, against a scripted TDS
//! server.

use tokio::net::TcpListener;

use super::super::session_pool::SessionPool;
use super::testing::ScriptedServer;
use super::*;

/// Polls a request often enough to have it written, then drops it.
async fn drop_half_way(request: impl Future) {
    drop(tokio::time::timeout(Duration::from_millis(50), request).await);
}

#[tokio::test]
async fn a_request_that_was_dropped_leaves_the_session_unusable() {
    let mut session = ScriptedServer::start().await.session().await;
    drop_half_way(session.batch("HANG")).await;
    assert!(!session.is_clean());
    let error = session.batch("SELECT 1").await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionLost, "{error}");
}

#[tokio::test]
async fn a_request_that_was_never_polled_does_not_matter() {
    let mut session = ScriptedServer::start().await.session().await;
    drop(session.batch("HANG"));
    session.batch("SELECT 1").await.unwrap();
    assert!(session.is_clean());
}

#[tokio::test]
async fn a_server_error_leaves_the_session_usable_unless_it_is_fatal() {
    let mut session = ScriptedServer::start().await.session().await;
    let error = session.batch("ERROR 8429 16").await.unwrap_err();
    assert!(error.dialog_is_over() && session.is_clean(), "{error:?}");
    session.batch("SELECT 1").await.unwrap();
    let error = session.batch("ERROR 99999 21").await.unwrap_err();
    assert!(error.is_connection_lost() && !session.is_clean(), "{error:?}");
}

#[tokio::test]
async fn a_closed_socket_is_a_lost_connection_and_during_a_commit_an_unknown_outcome() {
    let server = ScriptedServer::start().await;
    let mut session = server.session().await;
    let error = session.batch("CLOSE").await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ConnectionLost, "{error:?}");
    let mut session = server.session().await;
    session.begin().await.unwrap();
    assert!(session.in_transaction());
    session.batch("LOSE").await.unwrap();
    let error = session.commit().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::CommitUnknown, "{error:?}");
    assert!(!session.is_clean());
}

#[tokio::test]
async fn a_request_beyond_its_limit_fails_and_gives_the_session_up() {
    let mut session = ScriptedServer::start().await.session().await;
    session.set_request_timeout(Some(Duration::from_millis(20)));
    let error = session.batch("HANG").await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Timeout, "{error:?}");
    assert!(!session.is_clean());
}

#[tokio::test]
async fn every_request_is_counted() {
    let server = ScriptedServer::start().await;
    let counter = RequestCounter::default();
    let mut session = Session::connect(&server.options(), counter.clone(), Purpose::Pooled).await.unwrap();
    let set_up = counter.sent();
    session.begin().await.unwrap();
    session.save("here").await.unwrap();
    session.execute(&Statement::new("SELECT 1")).await.unwrap();
    session.rollback_to("here").await.unwrap();
    session.rollback_if_open().await.unwrap();
    assert!(!session.in_transaction());
    assert_eq!(counter.sent() - set_up, 5);
}

#[tokio::test]
async fn a_reset_asks_to_keep_the_transaction_only_if_one_is_open() {
    let server = ScriptedServer::start().await;
    let mut session = server.session().await;
    let reset_flags = || server.last_request()[0][1] & 0x18;

    // This server does not report its settings, so each reset is sent at once to restore them.
    session.note_user_sql();
    session.clear_user_state().await;
    assert_eq!(reset_flags(), 0x08);

    session.begin().await.unwrap();
    assert_eq!(reset_flags(), 0);
    session.note_user_sql();
    session.clear_user_state().await;
    assert_eq!(reset_flags(), 0x10);
}

#[tokio::test]
async fn the_pool_reuses_a_clean_session_and_discards_any_other() {
    let server = ScriptedServer::start().await;
    let pool = SessionPool::new(server.options());
    pool.prove().await.unwrap();
    for _ in 0..3 {
        pool.get().await.unwrap().batch("SELECT 1").await.unwrap();
    }
    assert_eq!(server.logins(), 1);
    {
        let mut session = pool.get().await.unwrap();
        drop_half_way(session.batch("HANG")).await;
    }
    pool.get().await.unwrap().batch("SELECT 1").await.unwrap();
    assert_eq!(server.logins(), 2, "after a dropped request");
    pool.get().await.unwrap().begin().await.unwrap();
    pool.get().await.unwrap().batch("SELECT 1").await.unwrap();
    assert_eq!(server.logins(), 3, "after a transaction left open");
}

#[tokio::test]
async fn a_caller_waits_for_the_acquire_timeout_and_learns_why() {
    let server = ScriptedServer::start().await;
    let pool = SessionPool::new(server.options().with_acquire_timeout(Duration::from_millis(50)));
    // On a busy machine, the login can take longer than the timeout.
    let first = async {
        loop {
            if let Ok(session) = pool.get().await {
                return session;
            }
        }
    };
    let _taken = tokio::time::timeout(Duration::from_secs(60), first).await.unwrap();
    let exhausted = pool.get().await.unwrap_err();
    assert_eq!(exhausted.kind(), ErrorKind::PoolExhausted);
    assert!(exhausted.is_retryable() && !exhausted.is_connection_lost(), "{exhausted}");
    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let silent = BrokerOptions::new(&format!("127.0.0.1,{}", silent.local_addr().unwrap().port()), "u", "p");
    let pool = SessionPool::new(silent.unwrap().with_acquire_timeout(Duration::from_millis(50)));
    assert_eq!(pool.get().await.unwrap_err().kind(), ErrorKind::Timeout, "no connection is in use");
    let reserved = super::testing::closed_port();
    let unused = reserved.local_addr().unwrap().port();
    let nobody = BrokerOptions::new(&format!("127.0.0.1,{unused}"), "u", "p").unwrap();
    let pool = SessionPool::new(nobody.with_acquire_timeout(Duration::from_millis(300)));
    let error = pool.get().await.unwrap_err();
    assert!(matches!(error.kind(), ErrorKind::Connect), "{error:?}");
    assert!(error.to_string().contains(&unused.to_string()), "{error}");
}

#[tokio::test]
async fn a_short_wait_blames_the_pool_only_if_that_is_full() {
    let limit = Duration::from_millis(50);
    let server = ScriptedServer::start().await;
    let pool = SessionPool::new(server.options());
    let _taken = pool.get().await.unwrap();
    assert_eq!(pool.get_within(limit).await.unwrap_err().kind(), ErrorKind::PoolExhausted);

    let silent = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let closed = super::testing::closed_port();
    for port in [silent.local_addr().unwrap().port(), closed.local_addr().unwrap().port()] {
        let pool = SessionPool::new(BrokerOptions::new(&format!("127.0.0.1,{port}"), "u", "p").unwrap());
        let error = pool.get_within(limit).await.unwrap_err();
        assert!(
            error.kind() == ErrorKind::Connect && error.to_string().starts_with("the server "),
            "{error}"
        );
    }
}

#[tokio::test]
async fn a_commit_that_leaves_the_transaction_open_fails_and_rolls_back() {
    let mut session = ScriptedServer::start().await.session().await;
    session.begin().await.unwrap();
    assert_eq!(session.commit().await.unwrap_err().kind(), ErrorKind::TransactionDoomed);
    assert!(session.is_reusable());
}
