//! Sends an alert to the configured program or webhook.
//!
//! No error contains the webhook URL.

use super::alert::Alert;
use crate::activator::config::{AlertCommand, AlertSettings, AlertUrl};
use crate::activator::http_client::{self, HttpClient};
use crate::activator::process::reaper::Reaper;
use bytes::Bytes;
use http_body_util::Full;
use hyper::header::CONTENT_TYPE;
use hyper::{Method, Request, Uri};
use std::collections::BTreeSet;
use std::io;
use std::process::Stdio;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::process::{Child, Command};

/// Longest time for one attempt.
const CALL_TIMEOUT: Duration = Duration::from_secs(30);
/// The maximum number of bytes of a failed program's stderr that are logged.
const COMPLAINT: usize = 2000;

/// One receiver of alerts.
#[derive(Debug)]
pub(crate) enum Hook {
    Program(Program),
    Webhook(AlertUrl, Box<HttpClient>),
}

#[derive(Debug)]
pub(crate) struct Program {
    command: AlertCommand,
    /// Variables that the program does not inherit.
    secrets: BTreeSet<String>,
    reaper: Reaper,
}

impl Hook {
    /// The configured receivers. An unusable address is logged, and handlers still run.
    pub(crate) fn all(settings: &AlertSettings, secrets: &BTreeSet<String>, reaper: Reaper) -> Vec<Self> {
        let AlertSettings { command, url, .. } = settings.clone();
        let program =
            command.map(|command| Self::Program(Program { command, secrets: secrets.clone(), reaper }));
        let webhook = url.and_then(|url| match client(&url) {
            Ok(client) => Some(Self::Webhook(url, Box::new(client))),
            Err(error) => {
                tracing::error!(
                    target: "activator",
                    "nothing is sent to the address of [alerts]: the system's certificates cannot be read: \
                     {error}"
                );
                None
            }
        });
        program.into_iter().chain(webhook).collect()
    }

    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Program(_) => "the alert command",
            Self::Webhook(..) => "the alert webhook",
        }
    }

    /// Calls the receiver once. The error says why it has not taken the alert.
    pub(super) async fn send(&self, alert: &Alert) -> Result<(), String> {
        let body = Bytes::from(serde_json::to_vec(alert).expect("an alert is plain text"));
        let call = async {
            match self {
                Self::Program(program) => program.run(alert, &body).await,
                Self::Webhook(url, client) => post(client, url, body).await,
            }
        };
        let called = tokio::time::timeout(CALL_TIMEOUT, call).await;
        called.unwrap_or_else(|_| Err(format!("it took longer than {CALL_TIMEOUT:?}")))
    }
}

impl Program {
    async fn run(&self, alert: &Alert, body: &[u8]) -> Result<(), String> {
        let mut program = Command::new(&self.command.program);
        program.args(&self.command.arguments).envs(variables(alert)).kill_on_drop(true);
        program.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(Stdio::piped());
        for secret in &self.secrets {
            program.env_remove(secret);
        }
        let mut child = None;
        let pid = self.reaper.start(|| {
            let started = child.insert(program.spawn()?);
            Ok(started.id().unwrap_or_default())
        });
        let pid = pid.map_err(|error| format!("it cannot be started: {error}"))?;
        let _known = RegisteredChild { reaper: &self.reaper, pid };
        match child {
            Some(child) => hand_over(child, body).await,
            None => Ok(()),
        }
    }
}

/// A child that the reaper leaves to us until it exits or times out.
struct RegisteredChild<'a> {
    reaper: &'a Reaper,
    pid: u32,
}

impl Drop for RegisteredChild<'_> {
    fn drop(&mut self) {
        self.reaper.forget(self.pid);
    }
}

/// The fields of an alert, for programs that read no JSON. A variable cannot contain a NUL character.
fn variables(alert: &Alert) -> [(&'static str, String); 6] {
    let warning = &alert.warning;
    [
        ("SSBROKER_ALERT_EVENT", alert.event.name()),
        ("SSBROKER_ALERT_SUBJECT", &alert.subject),
        ("SSBROKER_ALERT_ID", &warning.id),
        ("SSBROKER_ALERT_SINCE", &warning.since),
        ("SSBROKER_ALERT_TEXT", &warning.text),
        ("SSBROKER_ALERT_CURE", &warning.cure),
    ]
    .map(|(name, value)| (name, value.replace('\0', "")))
}

async fn hand_over(mut child: Child, body: &[u8]) -> Result<(), String> {
    if let Some(mut input) = child.stdin.take() {
        // The program does not have to read its stdin.
        let _ = input.write_all(body).await;
    }
    let output = child.wait_with_output().await.map_err(|error| error.to_string())?;
    if output.status.success() {
        return Ok(());
    }
    let said =
        String::from_utf8_lossy(&output.stderr[..output.stderr.len().min(COMPLAINT)]).trim().to_owned();
    Err(format!("it exited with {}: {said}", output.status))
}

fn client(url: &AlertUrl) -> io::Result<HttpClient> {
    let url: Uri = url.expose().parse().map_err(io::Error::other)?;
    http_client::for_url(&url, &[], CALL_TIMEOUT)
}

async fn post(client: &HttpClient, url: &AlertUrl, body: Bytes) -> Result<(), String> {
    let request = Request::builder().method(Method::POST).uri(url.expose());
    let request = request.header(CONTENT_TYPE, "application/json").body(Full::new(body));
    let answer = client.request(request.map_err(|_| "the URL is not valid".to_owned())?).await;
    let status = answer.map_err(|error| http_client::explain(&error, "SSL_CERT_FILE"))?.status();
    if status.is_success() { Ok(()) } else { Err(format!("it answered {status}")) }
}

#[cfg(test)]
mod tests {
    use super::Hook;
    use crate::activator::alerts::alert::{Alert, Event};
    use crate::activator::config::testing::Nothing;
    use crate::activator::config::{AlertSettings, parse};
    use crate::activator::monitoring::status::Warning;
    use crate::activator::platform::HAS_DRIVES;
    use crate::activator::process::reaper::Reaper;
    use std::path::Path;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpListener;

    fn alert() -> Alert {
        let warning = Warning {
            id: "queue-off".to_owned(),
            since: "2026-01-01T00:00:00Z".to_owned(),
            text: "queue dbo.Orders is off".to_owned(),
            cure: "ALTER QUEUE dbo.Orders WITH STATUS = ON".to_owned(),
            fix: Default::default(),
        };
        Alert { event: Event::Begun, subject: "orders; rm -rf".to_owned(), warning }
    }

    fn settings(alerts: &str) -> AlertSettings {
        let text = format!(
            "[alerts]\n{alerts}\n[[notification]]\nname = \"//n\"\nconnection = \"server=x\"\n[[app]]\nname = \"a\"\n\
             command = \"x\"\non = {{ database = \"d\", schema = \"s\", queue = \"q\" }}\n"
        );
        parse(Path::new("a.toml"), Path::new("/"), text.as_bytes(), &Nothing).unwrap().config.alerts
    }

    /// Reads one request and responds to it. Returns the body of the request.
    async fn serve(listener: &TcpListener, status: &str) -> String {
        let (mut client, _) = listener.accept().await.unwrap();
        let mut request = Vec::new();
        while !request.ends_with(b"}") {
            assert!(
                client.read_buf(&mut request).await.unwrap() > 0,
                "{}",
                String::from_utf8_lossy(&request)
            );
        }
        let answer = format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n");
        client.write_all(answer.as_bytes()).await.unwrap();
        let request = String::from_utf8(request).unwrap();
        assert!(request.starts_with("POST /hook?key=1 HTTP/1.1"), "{request}");
        request.split_once("\r\n\r\n").unwrap().1.to_owned()
    }

    #[tokio::test]
    async fn the_program_and_the_address_get_the_same_object_and_a_failure_is_reported() {
        if HAS_DRIVES {
            std::io::Write::write_all(&mut std::io::stderr(), b"skipped: the program is a shell\n").unwrap();
            return;
        }
        let folder = tempfile::TempDir::new().unwrap();
        let file = folder.path().join("told");
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let alerts = format!(
            "command = [\"sh\", \"-c\", 'cat > \"$0\"; printf \"\\n%s %s\" \"$SSBROKER_ALERT_EVENT\" \
             \"$SSBROKER_ALERT_SUBJECT\" >> \"$0\"', \"{}\"]\nurl = \"http://{}/hook?key=1\"",
            file.display(),
            listener.local_addr().unwrap()
        );
        let hooks = Hook::all(&settings(&alerts), &Default::default(), Reaper::default());
        let alert = alert();
        let calls = async {
            assert_eq!(hooks[0].send(&alert).await, Ok(()));
            assert!(hooks[1].send(&alert).await.unwrap_err().contains("503"));
            assert_eq!(hooks[1].send(&alert).await, Ok(()));
        };
        let server = async { (serve(&listener, "503 Busy").await, serve(&listener, "204 Done").await) };
        let ((), (first, second)) = tokio::join!(calls, server);
        let expected = serde_json::to_string(&alert).unwrap();
        assert_eq!((first.as_str(), second.as_str()), (expected.as_str(), expected.as_str()));
        let told = std::fs::read_to_string(&file).unwrap();
        assert_eq!(told, format!("{expected}\nbegun orders; rm -rf"));
    }

    /// Environment variables apply to the whole process, so this reruns the test above in a child process.
    #[test]
    fn an_http_address_needs_no_ca_certificates() {
        let empty = tempfile::TempDir::new().unwrap();
        let file = empty.path().join("none.pem");
        std::fs::write(&file, "").unwrap();
        let mut test = std::process::Command::new(std::env::current_exe().unwrap());
        test.arg("the_program_and_the_address_get_the_same_object");
        let ended = test.env("SSL_CERT_DIR", empty.path()).env("SSL_CERT_FILE", &file).output().unwrap();
        let said = String::from_utf8_lossy(&ended.stdout);
        assert!(ended.status.success() && said.contains("1 passed"), "{said}");
    }

    #[test]
    fn nobody_is_told_where_nobody_is_named() {
        assert!(Hook::all(&AlertSettings::default(), &Default::default(), Reaper::default()).is_empty());
    }
}
