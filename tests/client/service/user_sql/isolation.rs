//! A lone SET TRANSACTION ISOLATION LEVEL applies to its transaction, and to no other.

use std::time::Duration;

use ssbroker::{Delivery, ErrorKind};

use super::{STORE, Shop, number};
use crate::support::TABLES_WITHOUT_PUMP;

const SERIALIZABLE: &str = "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE";
const LEVEL: &str = "SELECT transaction_isolation_level FROM sys.dm_exec_sessions WHERE session_id = @@SPID";

#[tokio::test(start_paused = true)]
async fn two_serializable_transactions_sell_the_last_piece_once() {
    let shop = Shop::start(&[]).await;
    shop.run("CREATE TABLE dbo.Stock (pieces int); INSERT INTO dbo.Stock VALUES (1)").await;
    let orders = shop.admin.sender("web", "orders");
    let sell = async || {
        let mut tx = shop.admin.begin().await?;
        tx.execute(SERIALIZABLE, &[]).await?;
        assert_eq!(number(tx.execute("SELECT pieces FROM dbo.Stock", &[]).await), 1);
        tokio::time::sleep(Duration::from_secs(1)).await;
        tx.execute("UPDATE dbo.Stock SET pieces = pieces - 1", &[]).await?;
        tx.send(&orders, "DEFAULT", "sold").await?;
        tx.commit().await
    };
    let (one, other) = tokio::join!(sell(), sell());
    assert!(one.and(other).unwrap_err().is_retryable());
    assert_eq!(shop.queued("dbo.Orders").await, ["sold"]);
}

#[tokio::test(start_paused = true)]
async fn the_level_outlasts_an_error_but_not_its_transaction() {
    let shop = Shop::start(&[]).await;
    for end in ["commit", "rollback", "drop", "a statement", "commit"] {
        let mut tx = shop.admin.begin().await.unwrap();
        assert_eq!(number(tx.execute(LEVEL, &[]).await), 2, "before {end}");
        tx.execute(SERIALIZABLE, &[]).await.unwrap();
        tx.execute("SELECT 1 / 0", &[]).await.unwrap_err();
        assert_eq!(number(tx.execute(LEVEL, &[]).await), 4);
        match end {
            "commit" => tx.commit().await.unwrap(),
            "rollback" => tx.rollback().await.unwrap(),
            "drop" => drop(tx),
            _ => drop(tx.execute("ROLLBACK", &[]).await.unwrap_err()),
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// The emulator has no SNAPSHOT, and no server has it after a transaction's first statement.
#[tokio::test(start_paused = true)]
async fn a_transaction_that_cannot_get_its_level_does_not_commit() {
    let shop = Shop::start(&[]).await;
    for (is_first, kind) in [(true, ErrorKind::Unsupported), (false, ErrorKind::Config)] {
        let mut tx = shop.admin.begin().await.unwrap();
        if !is_first {
            tx.execute(STORE, &["early".into()]).await.unwrap();
        }
        let error = tx.execute("SET TRANSACTION ISOLATION LEVEL SNAPSHOT", &[]).await.unwrap_err();
        assert_eq!(error.kind(), kind);
        assert_eq!(tx.commit().await.unwrap_err().kind(), ErrorKind::TransactionDoomed);
    }
    assert_eq!(shop.count("dbo.Done").await, 0);
}

#[tokio::test(start_paused = true)]
async fn a_handler_gets_its_level_and_the_next_one_does_not() {
    for are_jobs in [false, true] {
        let shop = Shop::start(&TABLES_WITHOUT_PUMP).await;
        for _ in 0..3 {
            shop.admin.sender("web", "orders").key(1).send("DEFAULT", "order").await.unwrap();
        }
        let worker = shop.admin.worker("dbo.Orders", |delivery: Delivery| async move {
            let store = format!("INSERT INTO dbo.Done (body) {LEVEL}");
            delivery.execute(&store, &[]).await?;
            delivery.execute(SERIALIZABLE, &[]).await?;
            delivery.execute(&store, &[]).await.map(drop)
        });
        let worker = if are_jobs { worker.jobs(1) } else { worker.max_messages(10) };
        worker.drain_then_exit(Duration::from_secs(1)).run_forever().await.unwrap();
        assert_eq!(shop.texts("SELECT body FROM dbo.Done ORDER BY id").await.concat(), "242424");
    }
}
