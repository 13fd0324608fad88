//! Commands that cannot show everything say so: a table is missing, or a list is shortened.

use super::at_server::AtServer;
use super::messages::SHOP;
use super::stored::start_with_tables;
use crate::support::{Ended, TABLES_WITHOUT_PUMP, without_server};

#[tokio::test]
async fn a_missing_table_is_reported_with_a_command_that_creates_it() {
    let server = AtServer::start(SHOP).await;
    let lines: [&[&str]; 7] = [
        &["dlq", "list"],
        &["dlq", "show", "1"],
        &["dlq", "requeue", "--all", "--yes"],
        &["dlq", "purge", "--older-than", "1d", "--yes"],
        &["unsent", "list"],
        &["unsent", "resend", "--all", "--yes"],
        &["requests"],
    ];
    for line in lines {
        let ended = server.run(line).await;
        assert_eq!(ended.code, Some(1), "{line:?}: {ended:?}");
        assert!(
            ended.err.contains("ssbroker setup print tables | ssbroker setup run -"),
            "{line:?}: {ended:?}"
        );
    }
    let script = Ended::from(without_server(&["setup", "print", "tables"]).output().await.unwrap()).out;
    for _ in 0..2 {
        let ended = server.run_with(&["setup", "run", "-"], script.as_bytes()).await;
        assert_eq!(ended.code, Some(0), "{ended:?}");
    }
    let tables = [&TABLES_WITHOUT_PUMP[..], &[ssbroker::client::Table::Leases]].concat();
    assert!(server.owner.verify_tables(&tables).await.unwrap().is_complete());
}

const THREE_OF_EACH: &str = "
    INSERT ssbroker.dead_letters SELECT SYSUTCDATETIME(), N'q', N's', N'c', N't', NEWID(), NEWID(), 0, 1, N'refused',
        N'bad', 0x61 FROM GENERATE_SERIES(1, 3);
    INSERT ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, reason,
        message_body) SELECT SYSUTCDATETIME(), N'a', N'b', N'c', N't', N'bad', 0x61 FROM GENERATE_SERIES(1, 3);
    INSERT ssbroker.waiters SELECT NEWID(), N'r', NULL, SYSUTCDATETIME(), SYSUTCDATETIME(), NULL, 0, NULL, NULL
        FROM GENERATE_SERIES(1, 3);
    DECLARE @h uniqueidentifier;
    BEGIN DIALOG @h FROM SERVICE [//shop/web] TO SERVICE '//shop/orders' ON CONTRACT [//shop/order]
        WITH ENCRYPTION = OFF;
    SEND ON CONVERSATION @h MESSAGE TYPE [//shop/new] (N'1');
    SEND ON CONVERSATION @h MESSAGE TYPE [//shop/new] (N'2');
    SEND ON CONVERSATION @h MESSAGE TYPE [//shop/new] (N'3');";

#[tokio::test]
async fn a_shortened_list_says_so_on_standard_error_and_a_whole_one_does_not() {
    let server = start_with_tables().await;
    server.batch(THREE_OF_EACH).await;
    for (line, advice) in [
        ("dlq list --json", "--after 2"),
        ("unsent list --json", "--after 2"),
        ("requests --json", "--max"),
        ("peek dbo.OrderQueue", "--max"),
    ] {
        let words: Vec<&str> = line.split(' ').collect();
        let short = server.run(&[&words[..], &["--max", "2"]].concat()).await;
        assert_eq!(short.out.lines().count(), 2, "{line}: {short:?}");
        assert!(short.err.contains("than the 2 shown") && short.err.contains(advice), "{line}: {short:?}");
        let whole = server.run(&[&words[..], &["--max", "3"]].concat()).await;
        assert_eq!((whole.out.lines().count(), whole.err.as_str()), (3, ""), "{line}");
    }
}

#[tokio::test]
async fn top_says_how_many_queues_it_leaves_out() {
    let queues: String = (1..=15).map(|number| format!("CREATE QUEUE dbo.Q{number};")).collect();
    let ended = AtServer::start(&queues).await.run(&["top", "--rounds", "1"]).await;
    assert!(ended.out.contains("and 3 more; see ssbroker queues"), "{ended:?}");
}
