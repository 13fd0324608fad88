//! `watch remove`.

use super::definition::{Names, check_name};
use super::target::{Removal, Target};
use super::{Named, catalog, dropped, script};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};

pub(super) async fn run(arguments: &Named, environment: &Environment) -> Result<ExitStatus, CliError> {
    check_name(&arguments.name, "see `ssbroker watch list`").map_err(CliError::usage)?;
    let mut target = Target::connect(&arguments.common, environment).await?;
    let stored = target.find(&arguments.name).await?.map(|stored| stored.watch);
    let (name, queues) = match &stored {
        Some(watch) => (watch.name.clone(), Some(watch.queues())),
        None => match catalog::orphan(&target.broker, &arguments.name).await? {
            Some(name) => (name.clone(), Some(vec![Names::of(&name, "")])),
            None => (arguments.name.clone(), None),
        },
    };
    let mut objects = Vec::new();
    if queues.is_some() {
        objects = dropped::with_watch(&target.broker, &name).await?;
    }
    for subscriber in stored.iter().flat_map(|watch| &watch.subscribers) {
        objects.push(format!("the subscriber {}", subscriber.name));
        objects
            .extend(dropped::with_subscriber(&target.broker, &Names::of(&subscriber.queue_name, "")).await?);
    }
    let removal = Removal { what: "watch", name: &name, queue_name: &name, queues, objects };
    target.remove(&removal, &script::remove(&name)?).await?;
    Ok(ExitStatus::Done)
}
