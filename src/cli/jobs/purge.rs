//! `jobs purge`: deletes finished jobs from the history.

use super::list;
use crate::admin::Place;
use crate::admin::jobs::{BodyPart, JobTable};
use crate::cli::environment::Environment;
use crate::cli::exit::{CliError, ExitStatus};
use crate::cli::purge::{Purge, selection};
use crate::cli::selector::{LISTED, SelectorArguments, ShortNames};
use crate::cli::server::ServerArguments;

#[derive(Debug, clap::Args)]
#[command(group = selection(), mut_arg("ids", |ids| ids.value_name("ID").help("Ids, as the list shows them")))]
pub(in crate::cli) struct Arguments {
    #[command(flatten)]
    purge: Purge,
    #[command(flatten)]
    filter: SelectorArguments,
    #[command(flatten)]
    server: ServerArguments,
}

pub(super) async fn run(arguments: &Arguments, environment: &Environment) -> Result<ExitStatus, CliError> {
    if arguments.filter.texts.error.is_some() {
        return Err(CliError::usage("--error cannot be used here, because the history keeps no errors"));
    }
    let broker = arguments.server.connect(environment).await?;
    let selector = arguments.purge.narrow(arguments.filter.resolve(&broker, ShortNames::Rejected).await?);
    if !arguments.purge.yes {
        let jobs =
            broker.admin().list_jobs(JobTable::Finished, &selector, None, LISTED, BodyPart::Start).await?;
        list::print(&jobs, false, "no finished job matches")?;
    }
    arguments.purge.run(&broker, &Place::History, &selector, "finished job").await
}
