//! What `jobs pause` concludes from two samples of a queue.

use ssbroker_emulator::Emulator;

use crate::client::{Broker, Table};

const BEGIN: &str = "BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'mail' WITH ENCRYPTION = OFF;";
const SEND: &str = "SEND ON CONVERSATION @h ('x');";
const FORGET: &str = "END CONVERSATION @h;";
const TAKE: &str = "RECEIVE TOP (1) @target = conversation_handle FROM dbo.mail;";
const END: &str = "END CONVERSATION @target;";

/// Runs some steps before the first sample, and others between the two.
async fn sees_a_start(before: &[&str], between: &[&str]) -> bool {
    let emulator = Emulator::builder().start().await.unwrap();
    let broker = Broker::connect(&emulator.connection_string("msdb")).await.unwrap();
    let objects = "CREATE QUEUE dbo.web; CREATE SERVICE web ON QUEUE dbo.web;
                   CREATE QUEUE dbo.mail; CREATE SERVICE mail ON QUEUE dbo.mail ([DEFAULT]);";
    broker.batch(objects).await.unwrap();
    broker.ensure_tables(&[Table::DeadLetters, Table::WorkItems]).await.unwrap().into_result().unwrap();
    let sample_after = async |steps: &[&str]| {
        let variables = "DECLARE @h uniqueidentifier, @target uniqueidentifier, @n int = 0;
                         SELECT @h = conversation_handle FROM sys.conversation_endpoints WHERE is_initiator = 1;";
        broker.batch(&format!("{variables} {}", steps.join(" "))).await.unwrap();
        broker.admin().job_activity("[dbo].[mail]").await.unwrap()
    };
    let earlier = sample_after(before).await;
    sample_after(between).await.has_starts_since(&earlier)
}

#[tokio::test]
async fn a_message_that_came_and_went_is_a_start_whatever_else_waits() {
    assert!(sees_a_start(&[], &[BEGIN, SEND, TAKE]).await);
    assert!(sees_a_start(&[], &[BEGIN, SEND, TAKE, SEND]).await);
    assert!(sees_a_start(&[BEGIN, SEND, TAKE], &[SEND, TAKE, SEND]).await);
    assert!(sees_a_start(&[BEGIN, SEND, TAKE], &[SEND, TAKE, BEGIN, SEND]).await);
    assert!(sees_a_start(&[BEGIN, SEND], &[TAKE, SEND]).await);
}

#[tokio::test]
async fn a_consumer_that_ends_each_conversation_is_seen() {
    assert!(sees_a_start(&[], &[BEGIN, SEND, TAKE, END]).await);
    assert!(sees_a_start(&[], &[BEGIN, SEND, FORGET, TAKE, END]).await);
}

#[tokio::test]
async fn arrivals_and_the_end_of_earlier_work_are_not_starts() {
    assert!(!sees_a_start(&[], &[BEGIN, SEND, SEND, BEGIN, SEND, FORGET]).await);
    assert!(!sees_a_start(&[BEGIN, SEND, TAKE], &[SEND]).await);
    assert!(!sees_a_start(&[BEGIN, SEND, TAKE], &[FORGET]).await);
    assert!(!sees_a_start(&[BEGIN, SEND, TAKE, END], &[FORGET]).await);
}

#[tokio::test]
async fn rows_beyond_the_size_of_a_sample_are_not_starts() {
    let many = |steps: &[&str]| format!("WHILE @n < 1100 BEGIN {} SET @n += 1; END;", steps.join(" "));
    assert!(!sees_a_start(&[], &[BEGIN, &many(&[SEND]), BEGIN, SEND]).await);
    assert!(!sees_a_start(&[&many(&[BEGIN, SEND, TAKE])], &[FORGET]).await);
}
