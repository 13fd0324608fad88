//! `ssbroker demo`: the main job end to end, on trees, on synthetic messages, and with a handler that is killed.

use std::collections::HashMap;
use std::ffi::OsStr;
use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::TryRecvError;
use std::time::Instant;

use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};

#[cfg(unix)]
use crate::support::signals::{self, Signal};
use crate::support::{Unprivileged, blocking_command, until_number, within};

struct Demo {
    code: Option<i32>,
    numbers: Value,
    said: String,
}

impl Demo {
    fn number(&self, name: &str) -> u64 {
        self.numbers[name].as_u64().unwrap_or_else(|| panic!("{name} is missing in {}", self.numbers))
    }

    fn assert_well(&self) {
        assert_eq!(self.code, Some(0), "{}\n{}", self.numbers, self.said);
        for fault in ["lost", "duplicated", "mismatched", "leaked_conversations"] {
            assert_eq!(self.number(fault), 0, "{fault}: {}\n{}", self.numbers, self.said);
        }
        assert_eq!(self.number("verified"), self.number("sent"));
    }
}

fn command(arguments: &[&str]) -> Command {
    let mut command = blocking_command(&["demo", "--json"]);
    command.args(arguments).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

fn finish(child: Child) -> Demo {
    let output = child.wait_with_output().unwrap();
    let stdout = String::from_utf8(output.stdout).unwrap();
    let said = String::from_utf8_lossy(&output.stderr).into_owned();
    let numbers = stdout.lines().last().map(serde_json::from_str).and_then(Result::ok).unwrap_or(Value::Null);
    Demo { code: output.status.code(), numbers, said }
}

fn demo(arguments: &[&str]) -> Demo {
    finish(command(arguments).spawn().unwrap())
}

/// 1,200 files: names with spaces and non-ASCII, empty ones, one of 20 MB.
fn make_tree(root: &Path) {
    for number in 0..1200 {
        let folder =
            root.join(format!("folder {}", number % 12)).join(["plain", "größe", "世界"][number % 3]);
        fs::create_dir_all(&folder).unwrap();
        let size = if number == 600 { 20 << 20 } else { (number % 17) * (number % 13) * 30 };
        let bytes: Vec<u8> = (0..size).map(|at| (at * 31 + number) as u8).collect();
        fs::write(folder.join(format!("file {number} ünïcode.bin")), bytes).unwrap();
    }
}

#[test]
#[ignore = "slow"]
fn a_tree_of_1200_files_is_verified_file_by_file() {
    let tree = tempfile::tempdir().unwrap();
    make_tree(tree.path());
    let demo = demo(&[tree.path().to_str().unwrap()]);
    demo.assert_well();
    assert_eq!((demo.number("sent"), demo.number("skipped")), (1200, 0));
    println!("{}", demo.numbers);
}

#[test]
fn it_says_on_stderr_what_it_does_and_what_to_try_next() {
    let ended = crate::support::Ended::from(blocking_command(&["demo", "--messages", "1"]).output().unwrap());
    assert_eq!(ended.code, Some(0), "{ended:?}");
    for text in [
        "This demo sends",
        "The dialog pool sends 1 message",
        "The activator has launched handler",
        "max = 4",
        "receives messages",
        "The staged Error message reaches the sender",
        "To try next",
    ] {
        assert!(ended.err.contains(text) && !ended.out.contains(text), "{text}: {ended:?}");
    }

    // The staged request is in no count, and its dialog is closed.
    assert!(ended.out.starts_with("1 messages (1.00 KiB) sent, 1 replies verified\n0 lost,"), "{ended:?}");
    assert!(ended.out.ends_with(" 0 conversations left open\neverything verified\n"), "{ended:?}");
}

#[test]
fn with_json_it_prints_no_steps() {
    let demo = demo(&["--messages", "1"]);
    demo.assert_well();
    assert!(!demo.said.lines().any(|line| line.starts_with("- ")), "{}", demo.said);
}

#[test]
fn an_empty_folder_gets_generated_messages() {
    let tree = tempfile::tempdir().unwrap();
    let demo = finish(command(&[]).current_dir(tree.path()).spawn().unwrap());
    demo.assert_well();
    assert!(demo.number("verified") == 200 && !demo.said.contains("no file"), "{}", demo.said);
    let named = self::demo(&[tree.path().to_str().unwrap()]);
    assert!(named.number("verified") == 200 && named.said.contains("no file to send"), "{}", named.said);
}

#[tokio::test]
#[ignore = "slow, portable"]
async fn a_demo_that_keeps_running_has_jobs_in_every_state_and_prints_the_address_of_the_console_last() {
    let tree = tempfile::tempdir().unwrap();
    let mut demo = tokio::process::Command::from(command(&["--keep"]));
    let mut demo = demo.current_dir(tree.path()).kill_on_drop(true).spawn().unwrap();
    let (mut lines, mut printed) = (BufReader::new(demo.stderr.take().unwrap()).lines(), HashMap::new());
    let mut is_explained = false;
    while !printed.contains_key("console") {
        let line = within(lines.next_line()).await.unwrap().unwrap();
        assert!(!line.contains("WARN") && !line.contains("ERROR"), "{line}");
        is_explained |= line.contains("warnings are staged");
        printed.extend(
            line.trim().split_once(' ').map(|(key, value)| (key.to_owned(), value.trim().to_owned())),
        );
    }
    assert!(is_explained);
    assert!(first_page(&printed["console"]).await.contains("its problems are staged"));
    let (server, password) = (printed["server"].replace(':', ","), &printed["password"]);
    let connection =
        format!("Server={server};Database=ssbroker_demo;User ID=sa;Password={password};Encrypt=false");
    let broker = ssbroker::Broker::connect(&connection).await.unwrap();
    while broker.batch("SELECT 1 FROM dbo.Orders WHERE id = 6").await.unwrap().first_row().is_none() {
        assert!(demo.try_wait().unwrap().is_none());
        tokio::time::sleep(std::time::Duration::from_millis(100)).await;
    }
    for rows in [
        "ssbroker.job_counts WHERE running > 0",
        "ssbroker.job_counts WHERE waiting > 0",
        "ssbroker.work_items WITH (NOLOCK) WHERE last_reason LIKE N'%the mailbox is full%'",
        "ssbroker.dead_letters WHERE reason LIKE N'%no such mailbox%'",
        "ssbroker.schedules WHERE name = N'nightly sales report' AND due > SYSUTCDATETIME()",
        "ssbroker.schedules WHERE name = N'basket of ann@example.com'",
    ] {
        until_number(&broker, &format!("SELECT COUNT(*) FROM {rows}"), |count| count > 0).await;
    }
    let later_line = tokio::time::timeout(std::time::Duration::from_millis(100), lines.next_line()).await;
    assert!(later_line.is_err(), "{later_line:?}");
    until_number(&broker, "SELECT COUNT(*) FROM ssbroker.finished_jobs", |count| count > 0).await;
    // What the shutdown logs depends on the work that it interrupts.
    signals::send(demo.id().unwrap(), Signal::SIGTERM);
    while within(lines.next_line()).await.unwrap().is_some() {}
    assert_eq!(within(demo.wait()).await.unwrap().code(), Some(0));
}

/// Signs in with the token in the console's address, and returns the response for the first page.
async fn first_page(url: &str) -> String {
    let (host, query) = url.strip_prefix("http://").unwrap().split_once('/').unwrap();
    let get = async |query: &str, headers: &str| {
        let mut stream = tokio::net::TcpStream::connect(host).await.unwrap();
        let request = format!("GET /{query} HTTP/1.1\r\nHost: {host}\r\n{headers}Connection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut response = String::new();
        within(stream.read_to_string(&mut response)).await.unwrap();
        response
    };

    let signed_in = get(query, "").await;
    let cookie = signed_in.split("set-cookie: ").nth(1).unwrap().split(';').next().unwrap();
    get("", &format!("Cookie: {cookie}\r\n")).await
}

#[test]
fn a_run_that_verifies_nothing_is_not_a_success() {
    let demo = demo(&["--messages", "0"]);
    assert_eq!((demo.code, demo.number("verified")), (Some(1), 0));
}

#[test]
fn an_unreadable_file_is_named_and_skipped_and_the_rest_goes_on() {
    let tree = tempfile::tempdir().unwrap();
    fs::write(tree.path().join("readable"), b"a").unwrap();
    let unreadable = tree.path().join("unreadable");
    fs::write(&unreadable, b"b").unwrap();
    fs::set_permissions(&unreadable, fs::Permissions::from_mode(0o000)).unwrap();
    fs::set_permissions(tree.path(), fs::Permissions::from_mode(0o755)).unwrap();
    fs::set_permissions(tree.path().join("readable"), fs::Permissions::from_mode(0o644)).unwrap();
    let program = Unprivileged::new();
    let mut command = program.command();
    command.args(["demo", "--json"]).arg(tree.path()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let demo = finish(command.spawn().unwrap());
    demo.assert_well();
    assert_eq!((demo.number("sent"), demo.number("skipped")), (1, 1));
    assert!(demo.said.contains("unreadable"), "{}", demo.said);
}

/// Simulates a temp folder: other programs write, replace and delete files, and leave entries that are not regular
/// files.
#[test]
fn a_busy_folder_is_sent_as_far_as_it_can_be_and_nothing_panics() {
    let tree = crate::support::folder_for_socket();
    let root = tree.path().to_owned();
    for number in 0..200 {
        fs::write(root.join(format!("file {number}")), vec![1; number * 50]).unwrap();
    }
    fs::write(root.join(OsStr::from_bytes(b"not \xff text")), b"1").unwrap();
    fs::File::create(root.join("larger than the demo sends")).unwrap().set_len(1 << 40).unwrap();
    assert!(Command::new("mkfifo").arg(root.join("pipe")).status().unwrap().success());
    let _socket = UnixListener::bind(root.join("socket")).unwrap();
    std::os::unix::fs::symlink("nowhere", root.join("dangling")).unwrap();

    let child = command(&[]).current_dir(&root).env("RUST_BACKTRACE", "1").spawn().unwrap();
    let (stop, stopped) = std::sync::mpsc::channel::<()>();
    let others = std::thread::spawn(move || {
        for number in (0..200).cycle() {
            if stopped.try_recv() != Err(TryRecvError::Empty) {
                return;
            }
            // Errors are ignored, because the files may not exist at this moment.
            let (path, other) =
                (root.join(format!("file {number}")), root.join(format!("file {}", 199 - number)));
            let _ = (fs::remove_file(&path), fs::rename(&other, &path), fs::write(&other, vec![2; number]));
        }
    });
    let demo = finish(child);
    drop(stop);
    others.join().unwrap();
    demo.assert_well();
    assert!(demo.number("sent") > 0 && demo.number("skipped") >= 1, "{}", demo.numbers);
    assert!(demo.said.contains("left out 1 files") && !demo.said.contains("panicked"), "{}", demo.said);
}

#[test]
#[ignore = "slow"]
fn handlers_grow_with_the_backlog_each_step_after_a_notification() {
    let demo = demo(&["--messages", "3000", "--size", "64", "--work", "20ms", "--min", "1", "--max", "4"]);
    demo.assert_well();
    assert!(demo.number("max_alive") >= 3, "{}", demo.numbers);
    assert!(demo.number("launches") <= demo.number("notifications"), "{}", demo.numbers);
    println!("{}", demo.numbers);
}

#[cfg(target_os = "linux")]
#[test]
fn an_interruption_kills_no_busy_handler_and_cuts_no_connection() {
    let child = command(&["--messages", "8", "--work", "5m", "--min", "2"]).spawn().unwrap();
    wait_for(|| (handlers_of(child.id()).len() >= 2).then_some(()));
    signals::send(child.id(), Signal::SIGTERM);
    let demo = finish(child);
    let has_warned = ["killing", "lost its connection"].iter().any(|warning| demo.said.contains(warning));
    assert!(demo.code == Some(5) && !has_warned, "{}", demo.said);
}

/// When a handler is killed by SIGKILL mid-run, its messages return to the queue. Another handler answers each exactly
/// once.
#[cfg(target_os = "linux")]
#[test]
fn a_killed_handler_leaves_every_message_verified_once() {
    let child =
        command(&["--messages", "400", "--size", "64", "--work", "5ms", "--max", "2"]).spawn().unwrap();
    let demo_pid = child.id();
    let handler = wait_for(|| handlers_of(demo_pid).first().copied());
    // Wait until the handler is mid-run: it has opened its connection and is working.
    wait_for(|| has_worked(handler).then_some(()));
    signals::send(handler, Signal::SIGKILL);
    let demo = finish(child);
    demo.assert_well();
    assert!(demo.number("launches") >= 2, "{}", demo.numbers);
    println!("{}", demo.numbers);
}

#[test]
fn wrong_usage_is_told_and_exits_with_2() {
    let output = command(&["--messages", "many"]).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    for beyond in
        [&["--messages", "99999999999999999"][..], &["--messages", "1", "--size", "99999999999999999"]]
    {
        assert_eq!(command(beyond).output().unwrap().status.code(), Some(2), "{beyond:?}");
    }
    let output = command(&["/no/such/folder"]).output().unwrap();
    assert_eq!(output.status.code(), Some(2));
    assert!(String::from_utf8_lossy(&output.stderr).contains("cannot read /no/such/folder"));
}

/// Process ids of the digest handlers whose parent is the demo.
fn handlers_of(parent: u32) -> Vec<u32> {
    let processes =
        fs::read_dir("/proc").unwrap().filter_map(|entry| entry.unwrap().file_name().to_str()?.parse().ok());
    processes
        .filter(|pid| parent_of(*pid) == Some(parent) && command_line(*pid).contains("digest-handler"))
        .collect()
}

fn parent_of(pid: u32) -> Option<u32> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    status.lines().find_map(|line| line.strip_prefix("PPid:"))?.trim().parse().ok()
}

/// The subcommand of a process. The trampoline also has the handler's name in its arguments, so only the subcommand
/// identifies a handler.
fn command_line(pid: u32) -> String {
    let line = fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
    let words: Vec<&str> = line.split('\0').collect();
    words.get(1).copied().unwrap_or_default().to_owned()
}

/// A handler sleeps for each message's working time, so a handler that has slept many times has finished starting up.
fn has_worked(pid: u32) -> bool {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).unwrap_or_default();
    let waits = status.lines().find_map(|line| line.strip_prefix("voluntary_ctxt_switches:"));
    waits.and_then(|count| count.trim().parse::<u64>().ok()).is_some_and(|waits| waits > 50)
}

fn wait_for<T>(mut condition: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + crate::support::DEADLINE;
    loop {
        if let Some(value) = condition() {
            return value;
        }
        assert!(Instant::now() < deadline, "the condition did not come true");
        std::thread::yield_now();
    }
}
