//! Creates and drops the scratch databases. Only those of one check exist at a time, unless the user keeps some.

use std::path::PathBuf;
use std::time::Duration;

use super::connection::{Connection, Transcript, show};
use super::journal::{Journal, unrecorded};
use super::problem::{Outcome, Problem};
use super::report::{EMULATOR, Server};
use super::scratch::{SERVICES, Scratch};
use super::wait_limit::WaitLimit;
use crate::cli::environment::Environment;
use crate::cli::exit::CliError;
use crate::cli::server::{self, ConnectionString, ServerArguments};
use crate::cli::terminal;
use crate::client::quoted_text;
use crate::client::{Broker, Error, Table, quote};

pub(super) const PREFIX: &str = "ssbroker_verify_";
const LEFTOVERS: &str =
    "SELECT name FROM sys.databases WHERE name LIKE N'ssbroker[_]verify[_]%' ORDER BY name;";
const SERVER: &str = "SELECT CAST(SERVERPROPERTY('ProductVersion') AS nvarchar(128)),
    CAST(SERVERPROPERTY('Edition') AS nvarchar(128)), CAST(SERVERPROPERTY('Collation') AS nvarchar(128)),
    CAST(SERVERPROPERTY('ServerName') AS nvarchar(128)), @@VERSION;";
pub(super) const IS_MANAGED_INSTANCE: &str =
    "SELECT 1 WHERE CAST(SERVERPROPERTY('EngineEdition') AS int) = 8;";
/// Enables Service Broker. A new database already has it enabled, except on some editions.
pub(super) const ENABLE_BROKER: &str =
    "IF EXISTS (SELECT 1 FROM sys.databases WHERE database_id = DB_ID() AND is_broker_enabled = 0)
    ALTER DATABASE CURRENT SET ENABLE_BROKER WITH ROLLBACK IMMEDIATE;";
const PERMISSION_DENIED: u32 = 262;
/// Servers before SQL Server 2019 have no UTF-8 collations.
const INVALID_COLLATION: u32 = 448;
/// Azure SQL Managed Instance rejects SINGLE_USER and DISABLE_BROKER with this error.
pub(super) const OPTION_NOT_SUPPORTED: u32 = 5008;
/// An activated procedure can take a single-user database before the DROP does.
const DROP_ATTEMPTS: u32 = 10;
/// The cleanup does not wait long for a server that is gone.
const CONNECT_RETRIES: u32 = 3;

/// The database that a check needs.
pub(super) struct Setup {
    /// What follows the name in CREATE DATABASE.
    pub(super) create: &'static str,
    /// An option for ALTER DATABASE .. SET.
    pub(super) option: Option<&'static str>,
    /// Whether ssbroker's objects are installed first.
    pub(super) is_installed: bool,
    /// Whether the next check with the same setup can use the database too.
    pub(super) is_shared: bool,
    /// Whether the check also gets an empty second database, named by [`peer_of`].
    pub(super) has_peer: bool,
}

impl Setup {
    pub(super) const SHARED: Self =
        Self { create: "", option: None, is_installed: true, is_shared: true, has_peer: false };
    pub(super) const OWN: Self = Self { is_shared: false, ..Self::SHARED };
    pub(super) const EMPTY: Self = Self { is_installed: false, ..Self::OWN };

    fn can_reuse(&self, other: &Self) -> bool {
        let key = |it: &Self| (it.create, it.option, it.is_installed, it.is_shared);
        self.is_shared && key(self) == key(other)
    }
}

struct Current {
    name: String,
    setup: &'static Setup,
    /// Whether it is prepared, and no check has stopped half-way in it.
    is_reusable: bool,
    is_kept: bool,
}

pub(super) struct Databases {
    /// Connected to the database that the user has named. It only creates and drops others.
    home: Broker,
    connection_string: ConnectionString,
    program: PathBuf,
    keeps: bool,
    /// Whether the server can disconnect the sessions of a database with SINGLE_USER.
    has_single_user: bool,
    current: Option<Current>,
    /// The databases that are left at the end, and why.
    left: Vec<(String, Option<Error>)>,
    steps: usize,
    transcript: Transcript,
    pub(super) journal: Journal,
    pub(super) wait_limit: WaitLimit,
}

impl Databases {
    pub(super) async fn connect(
        server: &ServerArguments,
        environment: &Environment,
        program: PathBuf,
        keeps: bool,
    ) -> Result<Self, CliError> {
        let connection_string = server.to_connection_string(environment)?;
        let options =
            connection_string.options()?.with_command_timeout(None).with_connect_retries(CONNECT_RETRIES);
        let journal = Journal::start();
        let home = server::connect(options).await?;

        let has_single_user = home.batch(IS_MANAGED_INSTANCE).await?.first_row().is_none();
        for row in home.batch(LEFTOVERS).await?.into_rows() {
            let name: String = row.get(0)?;
            terminal::remark(format_args!(
                "the database {name} is from another run. If that has ended, drop it with: {}",
                drop_statement(&name, has_single_user)
            ));
        }

        let transcript = Transcript::default();
        Ok(Self {
            home,
            connection_string,
            program,
            keeps,
            has_single_user,
            current: None,
            left: Vec::new(),
            steps: 0,
            transcript,
            journal,
            wait_limit: WaitLimit::Full,
        })
    }

    pub(super) async fn server(&self) -> Result<Server, CliError> {
        let rows = self.home.batch(SERVER).await?.into_rows();
        let property =
            |at: usize| rows.first().and_then(|row| row.get::<String>(at).ok()).unwrap_or_default();
        let emulator = property(4).contains("ssbroker emulator");
        Ok(Server {
            name: format!("{} at {}", property(3), self.home.options().describe_server()),
            version: property(0),
            edition: if emulator { EMULATOR.to_owned() } else { property(1) },
            collation: property(2),
            emulator,
        })
    }

    pub(super) fn home(&self) -> &Broker {
        &self.home
    }

    /// Gives the next check its database and its services. The outer error ends the whole run.
    pub(super) async fn scratch(&mut self, setup: &'static Setup) -> Result<Outcome<Scratch>, CliError> {
        self.steps += 1;
        let reusable = self.current.as_ref().filter(|it| it.is_reusable && it.setup.can_reuse(setup));
        let (name, prepared) = match reusable {
            Some(current) => (current.name.clone(), Ok(())),
            None => self.create(setup).await?,
        };
        let connection_string = self.connection_string.with_database(&name)?;
        Ok(async {
            prepared?;
            let scratch = self.open(&name, &connection_string).await?;
            scratch.run(SERVICES).await?;
            Ok(scratch)
        }
        .await)
    }

    async fn create(&mut self, setup: &'static Setup) -> Result<(String, Outcome), CliError> {
        self.drop_current().await;
        let name = format!("{PREFIX}{}", uuid::Uuid::new_v4().simple());
        let connection_string = self.connection_string.with_database(&name)?;

        // Record the database first, so that it is also dropped if CREATE DATABASE is interrupted.
        let is_kept = self.keeps && self.steps == 1;
        self.current = Some(Current { name: name.clone(), setup, is_reusable: false, is_kept });

        let create = format!("CREATE DATABASE {} {};", quote(&name), setup.create);
        let prepared = match self.at_home(&create).await {
            Err(error) if error.server_number() == Some(PERMISSION_DENIED) => {
                self.current = None;
                return Err(self.missing_permission().await);
            }
            Err(error) if error.server_number() == Some(INVALID_COLLATION) => {
                self.current = None;
                return Ok((name, Err(Problem::Absent(format!("the server rejects {}", setup.create)))));
            }
            // The database may exist all the same.
            Err(error) if error.is_unreachable() || error.server().is_none() => {
                Err(Problem::from(error).with_sql(&create))
            }
            Err(error) => {
                self.current = None;
                return Ok((name, Err(Problem::from(error).with_sql(&create))));
            }
            Ok(()) => self.prepare(&name, &connection_string, setup).await,
        };

        self.current.iter_mut().for_each(|current| current.is_reusable = prepared.is_ok());
        Ok((name, prepared))
    }

    async fn prepare(&self, name: &str, connection_string: &ConnectionString, setup: &Setup) -> Outcome {
        if let Some(option) = setup.option {
            let alter = format!("ALTER DATABASE {} SET {option};", quote(name));
            self.at_home(&alter).await.map_err(|error| Problem::from(error).with_sql(&alter))?;
        }
        if setup.has_peer {
            let create = format!("CREATE DATABASE {};", quote(&peer_of(name)));
            self.at_home(&create).await.map_err(|error| Problem::from(error).with_sql(&create))?;
        }
        let scratch = self.open(name, connection_string).await?;
        scratch.run(ENABLE_BROKER).await?;
        if setup.is_installed {
            scratch.script("ssbroker's tables", &Table::script_of_all()).await?;
        }
        Ok(())
    }

    async fn open(&self, name: &str, connection_string: &ConnectionString) -> Outcome<Scratch> {
        let broker = Broker::with_options(connection_string.options()?.with_command_timeout(None)).await?;
        let connection =
            Connection::open(&broker, self.steps, self.transcript.clone(), self.wait_limit.duration())
                .await?;
        Ok(Scratch {
            database: name.to_owned(),
            connection_string: connection_string.expose().to_owned(),
            program: self.program.clone(),
            journal: self.journal.path(),
            broker,
            connection,
        })
    }

    async fn at_home(&self, sql: &str) -> Result<(), Error> {
        self.transcript.add(sql);
        unrecorded(self.home.batch(sql)).await.map(drop)
    }

    async fn missing_permission(&self) -> CliError {
        let login = self.home.batch("SELECT SUSER_SNAME();").await.map(|results| show(&results.into_rows()));
        CliError::refused(format!(
            "this login may not create a database. Ask an administrator to run: USE [master]; GRANT CREATE ANY DATABASE TO {};",
            quote(login.as_deref().unwrap_or("LOGIN"))
        ))
    }

    /// The database of the last check.
    pub(super) fn current_name(&self) -> Option<&str> {
        self.current.as_ref().map(|current| current.name.as_str())
    }

    /// Gives the next check a new database, because the remains of a failed check could fail it too.
    pub(super) fn stop_sharing(&mut self) {
        self.current.iter_mut().for_each(|current| current.is_reusable = false);
    }

    /// With `--keep`, the database of the last check stays.
    pub(super) fn keep_if_asked(&mut self) {
        self.current.iter_mut().for_each(|current| current.is_kept = self.keeps);
    }

    async fn drop_current(&mut self) {
        let Some(Current { name, is_kept, setup, .. }) = &self.current else { return };
        let names = std::iter::once(name.clone()).chain(setup.has_peer.then(|| peer_of(name)));
        let is_kept = *is_kept;
        for name in names {
            if is_kept {
                self.left.push((name, None));
            } else if let Err(error) = self.drop_database(&name).await {
                self.left.push((name, Some(error)));
            }
        }
        self.current = None;
    }

    async fn drop_database(&mut self, name: &str) -> Result<(), Error> {
        let mut attempt = 1;
        loop {
            let sql = format!(
                "IF DB_ID(N'{name}') IS NOT NULL BEGIN {} END;",
                drop_statement(name, self.has_single_user)
            );
            match self.at_home(&sql).await {
                // The first attempt may have used a connection from before a failover.
                Err(error) if (error.is_unreachable() && attempt > 1) || attempt == DROP_ATTEMPTS => {
                    return Err(error);
                }
                Err(error) if error.server_number() == Some(OPTION_NOT_SUPPORTED) => {
                    self.has_single_user = false
                }
                Err(_) => tokio::time::sleep(Duration::from_millis(500)).await,
                Ok(()) => return Ok(()),
            }
            attempt += 1;
        }
    }

    /// Drops the last database and names those that are left. Returns whether no DROP has failed.
    pub(super) async fn clean_up(&mut self) -> bool {
        self.drop_current().await;
        for (name, error) in &self.left {
            let why = error
                .as_ref()
                .map_or_else(|| "is kept".to_owned(), |it| format!("could not be dropped: {it}"));
            terminal::remark(format_args!(
                "the database {name} {why}. Drop it with: {}",
                drop_statement(name, self.has_single_user)
            ));
        }
        self.left.iter().all(|(_, error)| error.is_none())
    }

    pub(super) fn transcript(&self) -> String {
        self.transcript.to_json_lines()
    }
}

/// The name of the second database of a check.
pub(super) fn peer_of(name: &str) -> String {
    format!("{name}_peer")
}

/// Disconnects the sessions of a database, and drops it.
fn drop_statement(name: &str, has_single_user: bool) -> String {
    let disconnect = match has_single_user {
        true => format!("ALTER DATABASE {} SET SINGLE_USER WITH ROLLBACK IMMEDIATE;", quote(name)),
        // A session can end by itself before its KILL.
        false => format!(
            "DECLARE @kill nvarchar(max) = (SELECT CONCAT(N'BEGIN TRY KILL ', session_id, N'; END TRY BEGIN CATCH END CATCH; ') \
             FROM sys.dm_exec_sessions WHERE database_id = DB_ID({}) AND session_id <> @@SPID FOR XML PATH('')); EXEC (@kill);",
            quoted_text(name)
        ),
    };
    format!("{disconnect} DROP DATABASE {};", quote(name))
}
