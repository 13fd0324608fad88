//! `console`: shows a database's Service Broker in a browser, and repairs stored messages.
//!
//! `routes` passes each request through `access` to one of the `pages` or `actions`. `poll` takes one snapshot of a
//! database for all open tabs, `problems` adds the activator's reports to the findings of `doctor`, and `visit` passes
//! the result to a page. `databases` monitors the server's other databases. Nothing here writes T-SQL.

mod access;
mod actions;
mod body;
mod counters;
mod databases;
mod delay;
mod depths;
mod ids;
mod job_list;
mod observation;
mod pace;
mod pages;
mod poll;
mod problems;
mod rates;
mod reasons;
mod routes;
mod stored;
mod tasks;
mod timelines;
mod visit;
mod waiting;

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::net::TcpListener;

use super::environment::Environment;
use super::exit::{CliError, ExitStatus};
use super::input;
use super::server::ServerArguments;
use super::stop::StopSignals;
use super::terminal;
use crate::activator::config;
use crate::client::Broker;

use access::Access;
use databases::Databases;
use tasks::Tasks;

/// The size limit of a token file in bytes.
const TOKEN_FILE_LIMIT: u64 = 1024;

#[derive(Debug, clap::Args)]
pub(super) struct Arguments {
    /// Address to listen on; one that is not a loopback address needs --token-file
    #[arg(long, value_name = "ADDRESS:PORT", default_value = "127.0.0.1:0")]
    listen: SocketAddr,
    /// Remove every action that changes something
    #[arg(long)]
    read_only: bool,
    /// Also show the applications of the activator that runs with this configuration
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Also show the applications of the activator with this state folder, which overrides that of --config
    #[arg(long, value_name = "DIR")]
    state: Option<PathBuf>,
    /// Read the access token from this file [default: a new token at each start]
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// Accept this host name in requests, such as that of a proxy; can be repeated
    #[arg(long, value_name = "NAME", requires = "token_file")]
    host: Vec<String>,
    #[command(flatten)]
    server: ServerArguments,
}

pub(super) async fn run(arguments: Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    let token = arguments.token_file.as_deref().map(read_token).transpose()?;
    if token.is_none() && !arguments.listen.ip().is_loopback() {
        return Err(CliError::usage(format!(
            "other machines can reach {}, so the console needs --token-file there, and a TLS proxy in front of it",
            arguments.listen.ip()
        )));
    }

    let state_dir = match arguments.state {
        Some(folder) => Ok(Some(folder)),
        None => arguments.config.as_deref().map(config::state_dir).transpose(),
    };
    let settings = Settings {
        listen: arguments.listen,
        is_read_only: arguments.read_only,
        state_dir: state_dir.map_err(|error| CliError::usage("cannot use --config").because(error))?,
        token,
        hosts: arguments.host,
        is_demo: false,
    };

    let mut signals = StopSignals::listen()?;
    let serve = async {
        let server = Server::bind(arguments.server.connect(environment).await?, settings).await?;
        terminal::say(format_args!("listening on {}", server.url()));
        if arguments.token_file.is_some() {
            terminal::remark("to sign in, add ?token= and the content of the token file to this address");
        }
        server.serve().await
    };
    tokio::select! {
        outcome = serve => outcome?,
        () = signals.next() => {}
    }
    Ok(ExitStatus::Done)
}

fn read_token(file: &Path) -> Result<String, CliError> {
    let bytes = input::read_within_fixed_limit(file, TOKEN_FILE_LIMIT)?;
    let decoded = crate::activator::text::file::decode(&bytes, None)
        .map_err(|error| input::cannot_read(file).because(error.suggesting("save it as UTF-8")))?;
    let token = decoded.text.trim().to_owned();
    access::check_token(&token)
        .map_err(|problem| CliError::usage(format!("the token in {} {problem}", file.display())))?;
    Ok(token)
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// How a console is run.
pub(super) struct Settings {
    listen: SocketAddr,
    is_read_only: bool,
    /// The state folder of the activator to show.
    state_dir: Option<PathBuf>,
    /// `None` generates a random token.
    token: Option<String>,
    hosts: Vec<String>,
    /// Whether the first page says that its problems are staged.
    is_demo: bool,
}

impl Settings {
    /// The console of `demo --keep`, on a free loopback port. It also shows the activator with this state folder.
    pub(super) fn demo(state_dir: PathBuf) -> Self {
        let listen = SocketAddr::from(([127, 0, 0, 1], 0));
        Self {
            listen,
            is_read_only: false,
            state_dir: Some(state_dir),
            token: None,
            hosts: Vec::new(),
            is_demo: true,
        }
    }
}

/// The state that all requests share.
struct Console {
    access: Access,
    state_dir: Option<PathBuf>,
    databases: Databases,
    tasks: Tasks,
    is_demo: bool,
}

/// A console that has bound its port and taken its first snapshot.
pub(super) struct Server {
    listener: TcpListener,
    console: Arc<Console>,
    url: String,
}

impl Server {
    pub(super) async fn bind(broker: Broker, settings: Settings) -> Result<Self, CliError> {
        let Settings { listen, is_read_only, state_dir, token, hosts, is_demo } = settings;
        let failed =
            |error| CliError::usage(format!("cannot listen on {listen}")).because(error).or_refused();
        let listener = TcpListener::bind(listen).await.map_err(failed)?;
        let address = listener.local_addr().map_err(failed)?;
        // A token from a file outlives the process, so it is never printed.
        let (token, url) = match token {
            Some(token) => (token, format!("http://{address}/")),
            None => {
                let token = uuid::Uuid::new_v4().simple().to_string();
                (token.clone(), format!("http://{address}/?token={token}"))
            }
        };
        let access = Access { token, address, hosts, is_read_only };
        let databases = Databases::start(broker, state_dir.clone()).await?;
        let console = Arc::new(Console { access, state_dir, databases, tasks: Tasks::default(), is_demo });
        Ok(Self { listener, console, url })
    }

    /// The address to open in a browser.
    pub(super) fn url(&self) -> &str {
        &self.url
    }

    /// Serves until it is dropped.
    pub(super) async fn serve(self) -> Result<(), CliError> {
        let serve = axum::serve(self.listener, routes::router(&self.console));
        tokio::select! {
            outcome = serve => outcome.map_err(|error| CliError::failed("the console has stopped").because(error)),
            never = self.console.databases.run() => match never {},
        }
    }
}
