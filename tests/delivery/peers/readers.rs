//! The readers of a sender's queue that run in this process. Those that get an Error message note it in `dbo.Handled`.

use std::time::Duration;

use ssbroker::client::workers::UnknownType;
use ssbroker::client::{LongHandler, PoisonAction, PoisonPolicy, SqlValue, WorkItem};
use ssbroker::{Broker, DeliveryRef, HandlerError, HandlerResult, Message, MessageKind, Sender};
use ssbroker_emulator::{Fault, Trigger};
use tokio::time::sleep;

use super::incidents::{Incident, Login, OnError, Reader};
use super::processes;
use super::stage::Stage;

pub(super) const NOTE_HANDLED: &str = "INSERT INTO dbo.Handled VALUES (@P1, @P2);";
/// Enough for a worker to use up the attempts of a message, also after a lost connection.
const SHIFT: Duration = Duration::from_secs(30);
const OUTAGE: Duration = Duration::from_secs(60);

/// Runs the reader of an incident for a while. `sender` is the sender of the incident, if that still runs.
pub(super) async fn read(stage: &Stage<'_>, incident: Incident, sender: Option<&Sender>) {
    let queue = incident.sender();
    match incident.reader {
        Reader::Nobody => {}
        Reader::Worker(on_error) | Reader::Jobs(on_error) => {
            plan_cut(stage, incident);
            run_worker(stage, incident, on_error).await;
        }
        Reader::RepairingWorker => {
            let broker = connect(stage, incident).await;
            let sender = sender.cloned().unwrap_or_else(|| broker.sender(&*queue, incident.target()));
            let worker = broker.worker(queue, UnknownType::Ignore).repairs(sender.pool());
            worker.run_until(sleep(SHIFT)).await.unwrap();
        }
        Reader::LongWorker => {
            connect(stage, incident).await.long_worker(queue, IgnoreReplies).run(sleep(SHIFT)).await.unwrap();
        }
        Reader::Receiver => {
            receive(&connect(stage, incident).await, &queue, incident.login != Login::OnlyReceive)
                .await
                .unwrap();
        }
        Reader::Process(process) => processes::read(stage, incident, process).await,
    }
}

/// Lets a worker succeed after one that has postponed its errors.
pub(super) async fn end_outage(stage: &Stage<'_>, incident: Incident) {
    if matches!(incident.reader, Reader::Worker(OnError::Postpones) | Reader::Jobs(OnError::Postpones)) {
        sleep(OUTAGE).await;
        run_worker(stage, incident, OnError::Succeeds).await;
    }
}

/// The values for [`NOTE_HANDLED`].
pub(super) fn handled(message: &Message, code: i32) -> [SqlValue; 2] {
    [message.conversation.as_uuid().into(), code.into()]
}

pub(super) fn user_of(incident: Incident) -> Option<String> {
    (incident.login != Login::Owner).then(|| incident.sender())
}

async fn connect(stage: &Stage<'_>, incident: Incident) -> Broker {
    stage.connect(&incident.reader_name(), user_of(incident)).await
}

fn plan_cut(stage: &Stage<'_>, incident: Incident) {
    if let Some(is_committed) = incident.cut_commit {
        let fault = if is_committed { Fault::CutAfter } else { Fault::CutBefore };
        stage.server.emulator.faults().plan(Trigger::commit().of_application(incident.reader_name()), fault);
    }
}

async fn run_worker(stage: &Stage<'_>, incident: Incident, on_error: OnError) {
    let mut worker = connect(stage, incident).await.worker(incident.sender(), UnknownType::Ignore);
    if matches!(incident.reader, Reader::Jobs(_)) {
        worker = worker.jobs(2);
    }
    if on_error == OnError::FailsWithoutDeadLetter {
        worker = worker.poison(PoisonPolicy::new(2, PoisonAction::EndConversation));
    }
    if on_error != OnError::Missing {
        worker = worker.on_error(move |delivery, error| async move {
            delivery.execute(NOTE_HANDLED, &handled(delivery.message(), error.code)).await?;
            match on_error {
                OnError::Missing | OnError::Succeeds => Ok(()),
                OnError::Postpones => Err(HandlerError::retry_after(OUTAGE, "an outage")),
                OnError::Fails | OnError::FailsWithoutDeadLetter => Err("every attempt fails".into()),
            }
        });
    }
    worker.run_until(sleep(SHIFT)).await.unwrap();
}

async fn receive(broker: &Broker, queue: &str, may_end: bool) -> ssbroker::Result<()> {
    let mut receiver = broker.receive(queue).open().await?;
    while let Some(mut batch) = receiver.next_within(SHIFT).await? {
        for message in batch.take_messages() {
            if let MessageKind::Error(error) = &message.kind {
                batch.execute(NOTE_HANDLED, &handled(&message, error.code)).await?;
            }
        }

        if may_end {
            batch.execute_and_commit("SELECT 1 AS one;", &[]).await?;
        } else {
            batch.commit().await?;
        }
    }
    receiver.close().await;
    Ok(())
}

struct IgnoreReplies;

impl LongHandler for IgnoreReplies {
    type Output = ();

    async fn work(&self, _: &WorkItem) -> HandlerResult {
        Ok(())
    }

    async fn complete(&self, (): (), _: &mut DeliveryRef<'_>) -> HandlerResult {
        Ok(())
    }
}
