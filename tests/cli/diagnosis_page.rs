//! `docs/operations/troubleshooting.md`: its commands run, and what it names exists.

use ssbroker::diagnosis::CHECKS;

use super::at_server::AtServer;

const SET_UP: &str = "CREATE QUEUE dbo.Web; CREATE QUEUE dbo.Orders;
GO
CREATE SERVICE [//web] ON QUEUE dbo.Web; CREATE SERVICE [//orders] ON QUEUE dbo.Orders ([DEFAULT]);";

/// The handle that the page shows.
const EXAMPLE: &str = "5d1f7a52-0f3e-4c58-9f43-2f0f6f0f9c11";

fn page() -> String {
    std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/operations/troubleshooting.md"))
        .unwrap()
}

#[tokio::test]
async fn every_command_of_the_page_runs() {
    let server = AtServer::start(SET_UP).await;
    let begin = "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//orders' WITH \
                 ENCRYPTION = OFF; SEND ON CONVERSATION @h ('x'); SELECT CAST(@h AS nvarchar(36)) AS handle;";
    let handle: String = server.batch(begin).await.first_row().unwrap().get("handle").unwrap();
    let folder = tempfile::tempdir().unwrap();
    let page = page();
    let blocks = page.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    let commands: Vec<&str> =
        blocks.flat_map(str::lines).filter(|line| line.starts_with("ssbroker ")).collect();
    assert!(commands.len() >= 15, "{commands:?}");
    for command in commands {
        let line = command.replace(EXAMPLE, &handle);
        let arguments: Vec<&str> = line.split(' ').skip(1).collect();
        let ended = server.command(&arguments).current_dir(folder.path()).output().await.unwrap();
        let said =
            format!("{}{}", String::from_utf8_lossy(&ended.stdout), String::from_utf8_lossy(&ended.stderr));
        assert_eq!(ended.status.code(), Some(0), "{command}: {said}");
    }
}

#[tokio::test]
async fn the_batch_that_ends_a_conversation_deletes_no_message() {
    let server = AtServer::start(SET_UP).await;
    let count = async |rows: &str| server.batch(&format!("SELECT 1 FROM {rows}")).await.into_rows().len();
    let begin = "DECLARE @h uniqueidentifier; BEGIN DIALOG @h FROM SERVICE [//web] TO SERVICE '//orders' WITH \
                 ENCRYPTION = OFF; SEND ON CONVERSATION @h ('order'); SELECT @h = conversation_handle FROM dbo.Orders; \
                 ALTER QUEUE dbo.Web WITH STATUS = OFF; SEND ON CONVERSATION @h ('reply'); \
                 SELECT CAST(@h AS nvarchar(36)) AS handle;";
    let handle: String = server.batch(begin).await.first_row().unwrap().get("handle").unwrap();
    let batch =
        page().split("```sql\n").nth(1).unwrap().split("```").next().unwrap().replace(EXAMPLE, &handle);
    let end = async || server.run_with(&["setup", "run", "-"], batch.as_bytes()).await;

    assert!(end().await.err.contains("has not failed"));
    let fail = "DECLARE @h uniqueidentifier = (SELECT conversation_handle FROM sys.conversation_endpoints WHERE \
                far_service = '//orders'); END CONVERSATION @h WITH CLEANUP; ALTER QUEUE dbo.Web WITH STATUS = ON; \
                WHILE NOT EXISTS (SELECT 1 FROM sys.conversation_endpoints WHERE state = 'ER') \
                WAITFOR DELAY '00:00:00.010';";
    server.batch(fail).await;
    assert!(end().await.err.contains("Receive the unread messages first"));
    assert_eq!(count("dbo.Orders WHERE message_type_name = N'DEFAULT'").await, 1);
    server.batch("RECEIVE * FROM dbo.Orders").await;
    assert_eq!(end().await.code, Some(0));
    assert_eq!(count("dbo.undelivered WHERE CAST(body AS varchar(10)) = 'reply'").await, 1);
    assert_eq!(count("sys.conversation_endpoints WHERE state = 'ER'").await, 0);
}

#[test]
fn every_finding_the_page_names_exists() {
    let page = page();
    let names = page.split('`').skip(1).step_by(2);
    let is_finding =
        |name: &&str| name.contains('-') && name.chars().all(|c| c.is_ascii_lowercase() || c == '-');
    let named: Vec<&str> = names.filter(is_finding).filter(|name| !name.starts_with('-')).collect();
    assert!(named.len() >= 12, "{named:?}");
    for name in named {
        assert!(CHECKS.iter().any(|check| check.id == name), "{name}");
    }
}
