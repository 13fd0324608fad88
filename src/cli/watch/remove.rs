//! `watch remove`.

use super::definition::{Names, check_name};
use super::target::{Removal, Target};
use super::{Named, catalog, script};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};

pub(super) async fn run(arguments: &Named, environment: &Environment) -> Result<ExitStatus, CliError> {
    check_name(&arguments.name, "see `ssbroker watch list`").map_err(CliError::usage)?;
    let mut target = Target::connect(&arguments.common, environment).await?;
    let (name, queues) = match target.find(&arguments.name).await? {
        Some(stored) => (stored.watch.name.clone(), Some(stored.watch.queues())),
        None => match catalog::orphan(&target.broker, &arguments.name).await? {
            Some(name) => (name.clone(), Some(vec![Names::of(&name, "")])),
            None => (arguments.name.clone(), None),
        },
    };
    let removal = Removal { what: "watch", name: &name, queue_name: &name, queues };
    target.remove(&removal, &script::remove(&name)?).await?;
    Ok(ExitStatus::Done)
}
