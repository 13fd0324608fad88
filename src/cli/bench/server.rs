//! The benchmark's server: a named one, or an emulator in its own process so that its work does not count as the
//! client's.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use uuid::Uuid;

use super::objects::{MAKE, REMOVE};
use super::remote::Target;
use crate::activator::own_program;
use crate::cli::environment::Environment;
use crate::cli::exit::CliError;
use crate::cli::script;
use crate::cli::server::{ServerArguments, connect};
use crate::client::{Broker, BrokerOptions};

/// The server on which the benchmark's objects have been created.
pub(super) struct Stage {
    options: BrokerOptions,
    owner: Broker,
    /// The server that receives, if it is another one.
    target: Option<(BrokerOptions, Broker)>,
    _embedded: Option<Embedded>,
}

/// The emulator process. Dropping this kills and reaps it, however the run ends.
struct Embedded(Child);

impl Drop for Embedded {
    fn drop(&mut self) {
        // The emulator has no data to save, and may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Stage {
    pub(super) async fn set(server: &ServerArguments, environment: &Environment) -> Result<Self, CliError> {
        let (options, embedded) = if server.is_named(environment) {
            (server.options(environment)?, None)
        } else {
            let (options, embedded) = start_embedded()?;
            (options, Some(embedded))
        };
        let owner = connect(options.clone()).await?;
        script::run(&owner, "remove.sql", REMOVE).await?;
        script::run(&owner, "make.sql", MAKE).await?;
        Ok(Self { options, owner, target: None, _embedded: embedded })
    }

    /// A broker whose requests are counted from zero.
    pub(super) async fn connect(&self) -> Result<Broker, CliError> {
        connect(self.options.clone()).await
    }

    /// Like `connect`, for the receiving server.
    pub(super) async fn connect_to_target(&self) -> Result<Broker, CliError> {
        connect(self.target.as_ref().map_or(&self.options, |(options, _)| options).clone()).await
    }

    /// Moves the receiving side to another server, and checks that a message arrives there.
    pub(super) async fn move_target(&mut self, target: Target) -> Result<(), CliError> {
        let owner = connect(target.options.clone()).await?;
        self.target = Some((target.options.clone(), owner.clone()));
        script::run(&owner, "remove.sql", REMOVE).await?;
        script::run(&owner, "make.sql", MAKE).await?;
        target.link(&self.owner, &owner).await
    }

    /// Removes the objects.
    pub(super) async fn clear(&self) -> Result<(), CliError> {
        let source = script::run(&self.owner, "remove.sql", REMOVE).await;
        if let Some((_, target)) = &self.target {
            script::run(target, "remove.sql", REMOVE).await?;
        }
        source
    }
}

fn start_embedded() -> Result<(BrokerOptions, Embedded), CliError> {
    let failed = || CliError::usage("cannot start the emulator process");
    let password = format!("Aa1-{}", Uuid::new_v4());
    let mut command = Command::new(own_program().map_err(|error| failed().because(error))?);
    command.args(["emulator", "--listen", "127.0.0.1:0", "--database", "bench"]);
    command.env("SSBROKER_EMULATOR_PASSWORD", &password).stdin(Stdio::null()).stdout(Stdio::piped());
    let mut child = command.spawn().map_err(|error| failed().because(error))?;
    let output = child.stdout.take();
    let embedded = Embedded(child);
    let first = output.and_then(|output| BufReader::new(output).lines().next()?.ok());
    let address = first.as_deref().and_then(|line| line.strip_prefix("listening on ")).ok_or_else(failed)?;
    let options = BrokerOptions::new(&address.replace(':', ","), "sa", password)?;
    Ok((options.with_database("bench").trusting_any_certificate(), embedded))
}
