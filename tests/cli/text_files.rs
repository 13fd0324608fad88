//! Scripts, bodies, topologies, secrets and configurations as users save them, and the limits on their size.

use std::fs;

use ssbroker::client::sql::SqlValue;
use tempfile::TempDir;

use super::at_server::AtServer;
use super::messages::SHOP;
use crate::support::{Ended, without_server};

const SEND: [&str; 5] =
    ["send", "//shop/web", "//shop/orders", "--contract=//shop/order", "--type=//shop/new"];

/// The text as different tools save it.
pub(super) fn saved_forms(text: &str) -> [Vec<u8>; 4] {
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    [
        text.trim_end().into(),
        windows.clone().into(),
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect(),
    ]
}

/// Removes and returns the bodies of the one conversation in the order queue.
pub(super) async fn queued(server: &AtServer) -> Vec<Vec<u8>> {
    let rows = server.batch("RECEIVE message_body FROM dbo.OrderQueue").await.into_rows();
    let body = |value: &SqlValue| if let SqlValue::Bytes(bytes) = value { bytes.clone() } else { Vec::new() };
    rows.iter().map(|row| body(&row.values()[0])).collect()
}

/// Runs the program in `folder`.
async fn run_in(folder: &TempDir, arguments: &[&str]) -> Ended {
    without_server(arguments).current_dir(folder).output().await.unwrap().into()
}

#[tokio::test]
async fn messages_and_rows_of_a_script_are_shown_in_order_and_before_an_error() {
    let server = AtServer::start("").await;
    let script =
        "USE Sales; PRINT N'Zoë'; BEGIN TRAN; SELECT 1 AS a; RAISERROR('step %d', 10, 1, 2) WITH NOWAIT;
        COMMIT; SELECT 2 AS b; PRINT 'ssbroker'\nGO\nPRINT 'last'; SELECT 3 AS c; THROW 50000, 'failed', 1;";
    let ended = server.run_with(&["setup", "run", "-"], script.as_bytes()).await;
    assert_eq!(ended.out, "Zoë\na\n1\nstep 2\nb\n2\nssbroker\nlast\nc\n3\n", "{ended:?}");
    assert!(ended.code == Some(1) && ended.err.contains("failed"), "{ended:?}");
}

#[tokio::test]
async fn a_script_from_windows_includes_files_in_any_encoding() {
    let folder = TempDir::new().unwrap();
    fs::create_dir_all(folder.path().join("db/My Parts")).unwrap();
    let mut script =
        ":setvar Name \"Zoë\" -- who\r\nSELECT CAST('a\r\nb' AS varbinary(9)) AS b\r\nGO -- end\r\n"
            .to_owned();
    for (index, bytes) in saved_forms("PRINT N'$(Name) ä'\n").iter().enumerate() {
        fs::write(folder.path().join(format!("db/My Parts/Part{index}.sql")), bytes).unwrap();
        script += &format!(":r \".\\my parts\\part{index}.sql\" -- part\r\n");
    }
    fs::write(folder.path().join("db/main.sql"), script).unwrap();
    let run = ["setup", "run", "--embedded", "db/main.sql"];
    let ended = run_in(&folder, &run).await;
    assert_eq!(ended.out, format!("b\n0x610D0A62\n{}", "Zoë ä\n".repeat(4)), "{ended:?}");
    fs::write(folder.path().join("db/My Parts/Part0.sql"), b"\n-- J\xfcrgen").unwrap();
    let error = run_in(&folder, &run).await.err;
    // A file system that ignores case opens the path as the script spells it.
    let ignores_case = folder.path().join("DB").exists();
    let place = if ignores_case { "part0.sql: line 2: " } else { "Part0.sql: line 2: " };
    assert!(error.contains(place) && error.contains("save it as UTF-8"), "{error}");
    assert!(!error.contains("--code-page"), "it would garble the other files: {error}");
}

#[tokio::test]
async fn a_printed_script_keeps_a_variable_inside_a_name() {
    let server = AtServer::start("").await;
    let print =
        |to| ["setup", "print", "objects", "--from=web$(", "--from-queue=Replies", to, "--to-queue=Q$(PATH)"];
    let script = server.run(&print("--to=orders$(PATH)$(SsbrokerDollar)")).await.out;
    for _ in 0..2 {
        let ended = server.run_with(&["setup", "run", "-"], script.as_bytes()).await;
        assert_eq!(ended.code, Some(0), "{ended:?}");
    }
    let names = "SELECT s.name COLLATE DATABASE_DEFAULT + N' ' + q.name AS names FROM sys.services s JOIN sys.service_queues q \
                 ON q.object_id = s.service_queue_id WHERE s.service_id > 65535 ORDER BY s.name";
    let rows = server.batch(names).await.into_rows();
    let names: Vec<String> = rows.iter().map(|row| row.get("names").unwrap()).collect();
    assert_eq!(names, ["orders$(PATH)$(SsbrokerDollar) Q$(PATH)", "web$( Replies"]);
    assert_eq!(server.run(&print("--to=a\nGO\nb")).await.code, Some(2));
}

#[tokio::test]
async fn an_encoding_for_a_body_file_is_applied_or_rejected() {
    let (server, send) = (AtServer::start(SHOP).await, |options: &[&'static str]| {
        [&SEND[..], &["--file", "-"], options].concat()
    });
    for file in saved_forms("<ä/>") {
        for (encoding, expected) in [("utf-16", &b"<\0\xe4\0/\0>\0"[..]), ("windows-1252", b"<\xe4/>")] {
            let ended = server.run_with(&send(&["--encoding", encoding]), &file).await;
            assert_eq!(queued(&server).await, [expected], "{ended:?}");
        }
    }
    for (form, encoding, code) in
        [("bytes", "utf-16", 2), ("xml", "utf-16", 2), ("xml", "windows-1252", 2), ("xml", "utf-8", 0)]
    {
        let ended = server.run_with(&send(&["--as", form, "--encoding", encoding]), "<ä/>".as_bytes()).await;
        assert!(ended.code == Some(code) && ended.err.contains("--encoding") == (code == 2), "{ended:?}");
    }
    assert_eq!(queued(&server).await, ["<ä/>".as_bytes()]);
}

#[tokio::test]
async fn a_body_file_is_read_in_its_encoding() {
    let server = AtServer::start(SHOP).await;
    let latin = b"<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?>\r\n<a>Zo\xeb</a>";
    let japanese = b"<?xml version='1.0' encoding='Shift_JIS'?><a>\x92\x8d</a>";
    for (options, file, sent) in [
        (&["--as=xml"][..], &latin[..], &latin[..]),
        (&["--as=xml"], japanese, japanese),
        (&["--code-page=1252", "--encoding=utf-8"], b"Zo\xeb\r\n", "Zoë\r\n".as_bytes()),
        (&["--as=text", "--encoding=utf-8"], b"7\x012\x015\n", b"7\x012\x015\n"),
        (&["--code-page=utf-16le", "--encoding=utf-8"], b"\x34\x04\x30\x04", "да".as_bytes()),
        (&["--as=base64"], &saved_forms("AP\n8=\n")[2], b"\0\xff"),
    ] {
        let ended = server.run_with(&[&SEND[..], options, &["-"]].concat(), file).await;
        assert_eq!(queued(&server).await, [sent], "{ended:?}");
    }
}

#[tokio::test]
async fn a_configuration_and_its_secret_are_read_in_every_saved_form() {
    let server = AtServer::start("").await;
    let folder = TempDir::new().unwrap();
    let config = format!(
        "# Aufträge\n[[notification]]\nname = 'events'\nconnection = '{}'\n[[app]]\nname = 'a'\ncommand = 'a'\n\
         on = {{ database = 'Sales', schema = 'dbo', queue = 'Orders' }}\n",
        server.connection_of("sa", "${file:secret}")
    );
    for (config, secret) in
        saved_forms(&config).iter().zip(saved_forms(&format!("{}\n\n", server.password())))
    {
        fs::write(folder.path().join("a.toml"), config).unwrap();
        fs::write(folder.path().join("secret"), secret).unwrap();
        // Exit code 1 means that the login succeeded and the service is missing. A wrong password gives 3.
        let ended = run_in(&folder, &["activator", "check", "--live", "a.toml"]).await;
        assert!(ended.code == Some(1) && ended.out.contains("valid"), "{ended:?}");
    }
    fs::write(folder.path().join("a.toml"), b"\n\n# Auftr\xe4ge").unwrap();
    let error = run_in(&folder, &["activator", "check", "a.toml"]).await.err;
    assert!(error.contains("line 3: ") && error.contains("save it as UTF-8"), "{error}");
}

#[tokio::test]
async fn a_secret_that_ends_with_a_space_is_named_as_the_cause() {
    let server = AtServer::start("").await;
    let folder = TempDir::new().unwrap();
    let config = format!(
        "[[notification]]\nname = 'events'\nconnection = '{}'\n[[app]]\nname = 'a'\ncommand = 'a'\n\
         on = {{ schema = 'dbo', queue = 'Orders' }}\nenv = {{ SSBROKER_CONNECTION = '${{file:connection}}' }}\n",
        server.connection_of("sa", "${file:secret}")
    );
    fs::write(folder.path().join("a.toml"), config).unwrap();
    fs::write(folder.path().join("secret"), format!("{} \r\n", server.password())).unwrap();
    fs::write(folder.path().join("connection"), "Server=db;User ID=w;Password=x \r\n").unwrap();

    let ended = run_in(&folder, &["activator", "check", "--live", "a.toml"]).await;

    let printed = ended.out + &ended.err;
    assert!(printed.contains("secret' ends with a space"), "{printed}");
    assert!(printed.contains("the password ends with a space"), "{printed}");
    assert!(!printed.contains("connection' ends") && !printed.contains(server.password()), "{printed}");
}

#[tokio::test]
async fn every_command_that_reads_a_file_has_a_size_limit() {
    let folder = TempDir::new().unwrap();
    fs::write(folder.path().join("f"), [b'x'; 1025]).unwrap();
    for command in [
        "send a b --file f",
        "send a b --lines --file f",
        "request a b --file f",
        "dlq edit 1 --file f",
        "setup run --embedded f",
        "setup print objects --topology f",
        "emulator --listen 127.0.0.1:0 --script f",
        "doctor f",
        "bench push --against f",
        "activator convert f",
    ] {
        let arguments: Vec<&str> = command.split(' ').chain(["--max-input=1KiB"]).collect();
        let ended = run_in(&folder, &arguments).await;
        assert!(
            ended.err.contains("larger than 1KiB; raise the limit with --max-input"),
            "{command}: {ended:?}"
        );
        assert_eq!(ended.code, Some(2), "{command}");
    }
}

#[tokio::test]
async fn a_certificate_file_has_a_size_limit_with_and_without_direct_requests() {
    let (server, folder) = (AtServer::start(SHOP).await, TempDir::new().unwrap());
    let file = folder.path().join("large.pem");
    fs::File::create(&file).unwrap().set_len((16 << 20) + 1).unwrap();
    let certificate = format!("Encrypt=true;ServerCertificate={}", file.display());
    let connection =
        server.connection_of("sa", "unused").replace("TrustServerCertificate=true", &certificate);
    for direct in [true, false] {
        let connection = format!("{connection};Direct Requests={direct}");
        let ended = run_in(&folder, &["queues", "--connection", &connection]).await;
        assert!(ended.err.contains("larger than 16 MiB"), "{direct}: {ended:?}");
    }
}

#[tokio::test]
async fn deep_or_endless_errors_in_a_configuration_give_a_short_report() {
    let folder = TempDir::new().unwrap();
    for (name, text, reason) in [
        ("a.toml", format!("a = {}", "[".repeat(100_000)), "not valid TOML"),
        ("a.toml", "=\n".repeat(1_500), "more than 1000 problems"),
        ("a.config", "<a>".repeat(100_000), "nested more than 64 deep"),
    ] {
        fs::write(folder.path().join(name), text).unwrap();
        let ended = run_in(&folder, &["activator", "check", name]).await;
        let report = ended.out + &ended.err;
        assert!(
            ended.code == Some(1) && report.contains(reason) && report.lines().count() < 1_010,
            "{report}"
        );
    }
}
