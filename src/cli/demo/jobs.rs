//! The jobs and schedules of the demo's shop.
//!
//! The handlers only pretend to work, and fail for some addresses on purpose. Nothing piles up: a reminder replaces the
//! one before it, the history expires, and the addresses that always fail get one job each.

use std::time::Duration;

use crate::Delivery;
use crate::client::{Body, Broker, Error, HandlerError, HandlerResult, Sender};

pub(super) const OBJECTS: &str = "
    CREATE QUEUE dbo.MailQueue WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE [//shop/mail] ON QUEUE dbo.MailQueue ([DEFAULT]);
    CREATE QUEUE dbo.ReportQueue WITH POISON_MESSAGE_HANDLING (STATUS = OFF);
    CREATE SERVICE [//shop/reports] ON QUEUE dbo.ReportQueue ([DEFAULT]);
    EXEC ssbroker.set_target N'//shop/mail', N'shared';
    EXEC ssbroker.set_target N'//shop/reports', N'shared';
    EXEC ssbroker.set_jobs @queue = N'dbo.MailQueue', @rate = N'120/m', @keep_seconds = 600;
    EXEC ssbroker.set_jobs @queue = N'dbo.ReportQueue', @max_running = 1, @keep_seconds = 3600;";

const CUSTOMERS: [&str; 5] =
    ["ann@example.com", "bob@example.net", BUSY, "dana@example.com", "eve@example.org"];
/// Mail to this address succeeds at its third attempt.
const BUSY: &str = "carl@example.org";
/// Mail to these addresses keeps waiting for a retry.
const FULL: [&str; 2] = ["frank@example.net", "grace@example.com"];
/// Mail to this address becomes a dead letter.
const UNKNOWN: &str = "heidi@example.org";

const MAIL_INTERVAL: Duration = Duration::from_secs(4);
/// Longer than the interval, so that some job is always running.
const MAIL_WORK: Duration = Duration::from_secs(5);
/// The first scheduled report can wait for the seeded one, and a wait of 30 seconds would be a backlog.
const REPORT_WORK: Duration = Duration::from_secs(20);
const HOUR: Duration = Duration::from_secs(3600);

/// The body of a mail job, which ends with the address.
fn mail(subject: &str, to: &str) -> Body {
    Body::utf8(format!("{subject} for {to}"))
}

fn mailer(broker: &Broker) -> Sender {
    broker.sender("//shop/web", "//shop/mail")
}

/// Adds the first jobs and the schedules, so that no page is empty when the console opens.
pub(super) async fn seed(broker: &Broker) -> Result<(), Error> {
    let mailer = mailer(broker);
    let reports = broker.sender("//shop/web", "//shop/reports");
    let mut tx = broker.begin().await?;
    for address in FULL.into_iter().chain([UNKNOWN]) {
        tx.send(&mailer, "DEFAULT", mail("invoice", address)).await?;
    }
    tx.send(&reports, "DEFAULT", "stock report").await?;
    reports.schedule("stock report").cron("* * * * *").save(&mut tx, "DEFAULT", "stock report").await?;
    let nightly = reports.schedule("nightly sales report").cron("0 2 * * *").time_zone("Europe/Berlin");
    nightly.save(&mut tx, "DEFAULT", "sales report").await?;
    tx.commit().await
}

/// Runs the jobs and adds new ones, until it is dropped.
pub(super) async fn run(broker: &Broker) -> Result<(), Error> {
    let mails = broker.worker("dbo.MailQueue", send_mail).jobs(8);
    let reports = broker.worker("dbo.ReportQueue", |_: Delivery| async {
        tokio::time::sleep(REPORT_WORK).await;
        HandlerResult::Ok(())
    });
    tokio::try_join!(mails.run_forever(), reports.jobs(1).run_forever(), serve_customers(broker)).map(drop)
}

async fn send_mail(delivery: Delivery) -> HandlerResult {
    let text = delivery.message().body.to_text()?;
    match text.rsplit(' ').next().unwrap_or_default() {
        UNKNOWN => Err(HandlerError::refuse("SMTP: no such mailbox")),
        BUSY if delivery.attempt() < 3 => Err("SMTP: the server is busy".into()),
        to if FULL.contains(&to) => Err("SMTP: the mailbox is full".into()),
        _ => {
            tokio::time::sleep(MAIL_WORK).await;
            Ok(())
        }
    }
}

/// Sends each customer in turn a receipt, and moves the reminder about that customer's basket.
async fn serve_customers(broker: &Broker) -> Result<(), Error> {
    let mailer = mailer(broker);
    for (number, customer) in (1001_u64..).zip(CUSTOMERS.into_iter().cycle()) {
        let mut tx = broker.begin().await?;
        tx.send(&mailer, "DEFAULT", mail(&format!("receipt {number}"), customer)).await?;
        let reminder = mailer.schedule(format!("basket of {customer}")).after(HOUR);
        reminder.save(&mut tx, "DEFAULT", mail("reminder", customer)).await?;
        tx.commit().await?;
        tokio::time::sleep(MAIL_INTERVAL).await;
    }
    Ok(())
}
