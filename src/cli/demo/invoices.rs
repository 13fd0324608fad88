//! The shop's invoices, which show how the activator scales: a [`Launch`] worker, and a burst for it every minute.
//!
//! The application scales as one from `init` does: the activator launches `MIN` processes, and a second later one for
//! each waiting dialog, up to `MAX`. A burst keeps those busy for longer than the console's pause between two polls. No
//! invoice waits for 30 seconds, which the console would call a backlog. The handler only sleeps.

use std::path::Path;
use std::time::Duration;

use tokio::time::{MissedTickBehavior, interval, sleep};

use super::stage::{DATABASE, WORKERS};
use crate::cli::exit::{CliError, ExitStatus};
use crate::client::{Body, Broker, Error, HandlerResult, Sender};
use crate::{Delivery, Launch};

pub(in crate::cli) const APPLICATION: &str = WORKERS;

pub(super) const OBJECTS: &str = "
    CREATE QUEUE dbo.InvoiceQueue WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE [//shop/invoices] ON QUEUE dbo.InvoiceQueue ([DEFAULT]);
    CREATE EVENT NOTIFICATION InvoiceActivation ON QUEUE dbo.InvoiceQueue FOR QUEUE_ACTIVATION
        TO SERVICE '//ssbroker/Notifications', 'current database';
    CREATE EVENT NOTIFICATION InvoiceDisabled ON QUEUE dbo.InvoiceQueue FOR BROKER_QUEUE_DISABLED
        TO SERVICE '//ssbroker/Notifications', 'current database';
    EXEC ssbroker.set_target N'//shop/invoices', N'shared';";

const MIN: u32 = 2;
const MAX: u32 = 5;
const WORK: Duration = Duration::from_secs(1);

const BURST_INTERVAL: Duration = Duration::from_secs(60);
/// A burst consists of this many transactions, each with `INVOICES` messages. If the invoices came singly, each of the
/// first ones would find no unread message and raise a notification, so that all processes would start at once.
const TRANSACTIONS: u32 = 5;
const INVOICES: u32 = 18;
const SPACING: Duration = Duration::from_secs(2);

/// The keys of the activator's `[[app]]` table.
pub(super) fn application(program: &Path) -> String {
    format!(
        "name = \"{APPLICATION}\"\non = {{ database = \"{DATABASE}\", schema = \"dbo\", queue = \"InvoiceQueue\" }}\n\
         command = {program}\nargs = [\"demo-worker\"]\nmin = {MIN}\nmax = {MAX}\nscale = \"backlog\"\n",
        program = toml::Value::from(program.display().to_string()),
    )
}

/// The whole program that the activator launches.
pub(in crate::cli) async fn work() -> Result<ExitStatus, CliError> {
    Launch::connect().await?.worker(print_invoice).run_forever().await?;
    Ok(ExitStatus::Done)
}

async fn print_invoice(_invoice: Delivery) -> HandlerResult {
    sleep(WORK).await;
    Ok(())
}

/// Sends the bursts, until it is dropped.
pub(super) async fn send_bursts(broker: &Broker) -> Result<(), Error> {
    let sender = broker.sender("//shop/web", "//shop/invoices");
    let mut bursts = interval(BURST_INTERVAL);
    bursts.set_missed_tick_behavior(MissedTickBehavior::Delay);

    loop {
        bursts.tick().await;

        for transaction in 0..TRANSACTIONS {
            send_invoices(broker, &sender, transaction * INVOICES + 1).await?;
            sleep(SPACING).await;
        }
    }
}

async fn send_invoices(broker: &Broker, sender: &Sender, first: u32) -> Result<(), Error> {
    let mut tx = broker.begin().await?;
    for number in first..first + INVOICES {
        // Only one process at a time can read a dialog, so the keys spread the burst over the dialogs of the pool.
        tx.send(&sender.key(number), "DEFAULT", Body::utf8(format!("invoice {number}"))).await?;
    }
    tx.commit().await
}
