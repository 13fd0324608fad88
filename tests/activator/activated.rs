//! Runs the commands of `samples/activated` and `docs/activator/migration.md` as printed, block by block.

use super::daemon::{program, signal, within};
use crate::activator::endpoint::ReservedPort;
use crate::support::require;
use ssbroker::client::{Broker, Message};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;
use tempfile::TempDir;
use tokio::process::Command;

/// The server port on the page. It may be in use on this machine, so the test replaces it.
const PORT: &str = "14330";

/// A copy of the samples and scripts in which the page's commands run. Dropping it stops everything they started.
struct Place {
    root: TempDir,
    port: String,
    _reserved: ReservedPort,
    /// The variables that earlier blocks exported, so that all blocks behave as if they ran in one shell.
    exports: String,
}

impl Place {
    fn new() -> Self {
        let (from, root) = (Path::new(env!("CARGO_MANIFEST_DIR")), TempDir::new().unwrap());
        for folder in ["samples/activated", "samples/python", "sql"] {
            copy(&from.join(folder), &root.path().join(folder));
        }
        let reserved = ReservedPort::new();
        let port = reserved.address().port();
        Self { root, port: port.to_string(), _reserved: reserved, exports: String::new() }
    }

    fn folder(&self) -> PathBuf {
        self.root.path().join("samples/activated")
    }

    /// The shell commands of the sample's page, block by block.
    fn blocks(&self) -> Vec<String> {
        blocks("samples/activated/README.md", "sh").map(|block| block.replace(PORT, &self.port)).collect()
    }

    /// Runs a block in the folder of the page; it must succeed.
    async fn run(&mut self, block: &str) -> (String, String) {
        let path = format!("{}:{}", program().parent().unwrap().display(), std::env::var("PATH").unwrap());
        let folder = self.folder();
        let mut command = Command::new("sh");
        let script = format!("{}{block}", self.exports);
        command.args(["-e", "-c", &script]).current_dir(&folder).env("PATH", path);
        // Processes that a block leaves running must not hold up the test.
        let (out, err) = (folder.join("out"), folder.join("err"));
        command.stdout(fs::File::create(&out).unwrap()).stderr(fs::File::create(&err).unwrap());
        let status = within(command.kill_on_drop(true).status()).await.unwrap();
        let output = Output { status, stdout: fs::read(out).unwrap(), stderr: fs::read(err).unwrap() };
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        assert!(output.status.success(), "{block}\n{}\n{}", text(&output.stdout), text(&output.stderr));
        for line in block.lines().filter(|line| line.starts_with("export ")) {
            self.exports.push_str(line);
            self.exports.push('\n');
        }
        (text(&output.stdout), text(&output.stderr))
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        for file in ["state/pid", "emulator.pid"] {
            if let Ok(pid) = fs::read_to_string(self.folder().join(file)) {
                signal(pid.trim(), "KILL");
            }
        }
    }
}

/// The code blocks of a page that are in the given language.
fn blocks(page: &str, language: &str) -> impl Iterator<Item = String> {
    let text = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join(page)).unwrap();
    let begin = format!("```{language}\n");
    let blocks: Vec<_> =
        text.split(&begin).skip(1).map(|rest| rest.split("```").next().unwrap().to_owned()).collect();
    blocks.into_iter()
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        if path.is_file() {
            fs::copy(&path, to.join(path.file_name().unwrap())).unwrap();
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_commands_of_the_page_lead_to_a_running_daemon() {
    require!("python3");
    let mut place = Place::new();
    let blocks = place.blocks();
    let [look, convert, server, check, start, stop, clean] = &blocks[..] else {
        panic!("the page has other blocks")
    };
    let (said, warnings) = place.run(look).await;
    assert!(said.contains("valid") && warnings.matches("warning").count() == 4, "{said}{warnings}");
    let (said, _) = place.run(convert).await;
    assert!(said.contains("converted.toml: valid"), "{said}");
    assert!(place.run(server).await.0.contains("listening on 127.0.0.1"));
    let (said, _) = place.run(check).await;
    let warned = said.lines().filter(|line| line.starts_with("warning: ")).collect::<Vec<_>>();
    assert!(matches!(warned[..], [one] if one.ends_with("[disabled-unheard]")), "{said}");
    let (said, _) = place.run(start).await;
    for line in ["listening on //orders/Notifications", "launched OrderHandler", "handling ten chairs"] {
        assert!(said.contains(line), "{line} is missing in\n{said}");
    }
    assert_eq!(receipt(&place.port).await, "TEN CHAIRS");
    let (said, _) = place.run(stop).await;
    for line in ["OrderQueueActivation", "listening", "stopped", "exit code 3"] {
        assert!(said.contains(line), "{line} is missing in\n{said}");
    }
    place.run(clean).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_day_of_moving_goes_as_its_page_says_and_back() {
    require!("python3");
    let mut place = Place::new();
    let setting = place.blocks();
    // Sets up the existing server and the activator's login.
    place.run(&setting[2]).await;
    place.run(setting[3].lines().next().unwrap()).await;
    let day: Vec<_> = blocks("docs/activator/migration.md", "sh").collect();
    let [look, convert, ask, start, see, stop, _, _, _] = &day[..] else {
        panic!("the page has other blocks")
    };
    assert!(place.run(look).await.0.contains("valid"));
    place.run(convert).await;
    place.run(ask).await;
    place.run(start).await;
    let (said, _) = place.run(see).await;
    assert!(said.contains("//orders/Notifications") && said.contains("listening"), "{said}");
    assert_eq!(receipt(&place.port).await, "TEN CHAIRS");
    place.run(stop).await;
    // An order arrives while no activator listens. The test receives its notification, as the new activator would have,
    // so the notification is lost.
    let server = connect(&place.port).await;
    let lost = "WAITFOR (RECEIVE * FROM [NotificationQueue]), TIMEOUT 20000";
    server
        .batch(&fs::read_to_string(place.folder().join("send.sql")).unwrap().replace("GO\n", ""))
        .await
        .unwrap();
    assert_eq!(within(server.execute(lost, &[])).await.unwrap().into_rows().len(), 1);
    let wake = blocks("docs/activator/migration.md", "sql").last().unwrap();
    server.batch(&wake).await.unwrap();
    assert_eq!(
        within(server.execute(lost, &[])).await.unwrap().into_rows().len(),
        1,
        "the old service hears nothing"
    );
}

async fn connect(port: &str) -> Broker {
    let connection =
        format!("server=tcp:127.0.0.1,{port};database=Orders;user id=sa;password=Try-it-2024;encrypt=false");
    Broker::connect(&connection).await.unwrap()
}

/// The receipt, as any client sees it.
async fn receipt(port: &str) -> String {
    let broker = connect(port).await;
    let receive =
        "WAITFOR (RECEIVE conversation_group_id, conversation_handle, message_sequence_number, service_name,
        service_contract_name, message_type_name, validation, message_enqueue_time, priority, message_body
        FROM [ReceiptQueue]), TIMEOUT 20000";
    let rows = within(broker.execute(receive, &[])).await.unwrap().into_rows();
    let receipt = Message::from_row(rows.into_iter().next().unwrap()).unwrap();
    receipt.body.to_utf16().unwrap().to_owned()
}
