//! Control characters in names, reasons and bodies are printed as escapes, and suggested commands can be pasted.

use serde_json::Value;

use super::stored::start_with_tables;
use crate::support::Ended;

/// An escape sequence, a C1 control, DEL, a bidi override and a carriage return.
const HOSTILE: &str = "a\u{1b}[31m\u{9b}\u{7f}\u{202e}\rz";

fn assert_printable(line: &[&str], ended: &Ended) {
    let all = format!("{}{}", ended.out, ended.err);
    assert!(all.contains("u202e"), "{line:?} does not show the text: {ended:?}");
    assert!(!all.contains(|c: char| c == '\u{202e}' || c.is_control() && c != '\n'), "{line:?}: {ended:?}");
}

#[tokio::test]
async fn no_command_prints_a_control_character() {
    let server = start_with_tables().await;
    server
        .batch(&format!(
            "CREATE QUEUE dbo.[{HOSTILE}] WITH STATUS = OFF;
             CREATE SERVICE off_duty ON QUEUE dbo.[{HOSTILE}];
             CREATE SERVICE [{HOSTILE}] ON QUEUE dbo.OrderQueue ([DEFAULT]);
             INSERT ssbroker.dead_letters VALUES (SYSUTCDATETIME(), N'q', N's', N'c', N'two' + NCHAR(10) + N'lines',
                 NEWID(), NEWID(), 0, 1, N'refused', N'{HOSTILE}', 0x1B5B);
             DECLARE @h uniqueidentifier;
             BEGIN DIALOG @h FROM SERVICE [//shop/web] TO SERVICE N'{HOSTILE}' WITH ENCRYPTION = OFF;
             SEND ON CONVERSATION @h (N'body');"
        ))
        .await;
    let missing = format!("dbo.[no {HOSTILE}]");
    let lines: [&[&str]; 9] = [
        &["queues"],
        &["dialogs"],
        &["top", "--rounds", "1"],
        &["doctor"],
        &["dlq", "list"],
        &["end", "--service", "//shop/web"],
        &["routes", "explain", "//shop/web", HOSTILE],
        &["peek", &missing],
        &["queues", HOSTILE],
    ];
    for line in lines {
        assert_printable(line, &server.run(line).await);
    }
    assert_eq!(server.run(&["dlq", "list"]).await.out.lines().count(), 2, "a row stays on its line");
    assert_eq!(server.run(&["dlq", "show", "1", "--raw"]).await.out, "\u{1b}[", "a pipe gets the bytes");

    let json: [(&[&str], &str); 3] = [
        (&["dlq", "list", "--json"], "reason"),
        (&["peek", "dbo.OrderQueue"], "service"),
        (&["receive", "dbo.OrderQueue", "--max", "1"], "service"),
    ];
    for (line, field) in json {
        let ended = server.run(line).await;
        assert_printable(line, &ended);
        assert_eq!(serde_json::from_str::<Value>(&ended.out).unwrap()[field], HOSTILE, "{line:?}");
    }
}

#[cfg(unix)]
#[tokio::test]
async fn the_command_in_a_fix_of_doctor_names_its_queue_in_a_shell() {
    let name = "O'Brien $HOME `x` \"y\"";
    let script =
        format!("CREATE QUEUE dbo.[{name}] WITH STATUS = OFF; CREATE SERVICE s ON QUEUE dbo.[{name}];");
    let ended = super::at_server::AtServer::start(&script).await.run(&["doctor", "--json"]).await;
    let report: Value = serde_json::from_str(&ended.out).unwrap();
    let finding = report["findings"].as_array().unwrap().iter().find(|it| it["id"] == "queue-off").unwrap();
    let (_, command) = finding["cure"].as_str().unwrap().split_once("ssbroker peek ").unwrap();
    let (word, _) = command.split_once(')').unwrap();
    let word = word.trim_end_matches(['`', ' ']);
    let mut shell = tokio::process::Command::new("sh");
    let output = shell.args(["-c", &format!("printf %s {word}")]).output().await.unwrap();
    assert_eq!(Ended::from(output).out, format!("[dbo].[{name}]"));
}
