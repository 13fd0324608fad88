//! Causes the failure of an incident, in the roles of the sender and the target.

use std::time::Duration;

use ssbroker::client::PoolOptions;
use ssbroker::client::workers::UnknownType;
use ssbroker::{Broker, Delivery, ErrorKind, Sender};
use tokio::time::sleep;

use super::incidents::{Call, Caller, Failure, Incident, Login, REJECTED, Route, WITHDRAWN};
use super::processes;
use super::stage::Stage;
use crate::delivery::errors::BY_HAND;
use crate::support::eventually;

const LIFETIME: Duration = Duration::from_secs(20);
/// Enough for a worker or a requester to handle what is in its queue.
const A_MOMENT: Duration = Duration::from_secs(5);
const ORDERS: &str = "WITH (NOLOCK) WHERE message_type_name = N'DEFAULT'";
const REPLY: &str = "SEND ON CONVERSATION @h (N'accepted');";

/// The sending side of an incident.
pub(super) struct Sending<'a> {
    stage: &'a Stage<'a>,
    incident: Incident,
    broker: Broker,
    /// The sender, if the failure uses one and has not closed it.
    sender: Option<Sender>,
}

pub(super) async fn cause<'a>(stage: &'a Stage<'a>, incident: Incident) -> Sending<'a> {
    let user = (incident.login == Login::Documented).then(|| incident.sender());
    let broker = stage.connect(&incident.sender(), user).await;
    let mut sending = Sending { stage, incident, broker, sender: None };
    Box::pin(sending.fail()).await;
    sending
}

impl Sending<'_> {
    pub(super) fn sender(&self) -> Option<&Sender> {
        self.sender.as_ref()
    }

    /// A successful `flush` must leave nothing in `ssbroker.unsent`.
    pub(super) async fn finish(self) {
        let Some(sender) = &self.sender else { return };
        match sender.flush().await {
            Ok(()) => match self.unsent().await {
                0 => {}
                count => self.report(&format!("flush has succeeded, although {count} messages are unsent")),
            },
            Err(error) if error.kind() == ErrorKind::MessageRefused && self.unsent().await > 0 => {}
            Err(error) => self.report(&format!("flush has failed: {error}")),
        }
    }

    async fn fail(&mut self) {
        let target = self.incident.target();
        match self.incident.failure {
            Failure::Rejection(route) => {
                self.send(route, "DEFAULT").await;
                self.reject("").await;
            }
            Failure::ReplyAndRejection => {
                self.send(Route::Sender, "DEFAULT").await;
                self.reject(REPLY).await;
            }
            Failure::RejectionAndExpiry => {
                self.send_with_lifetime(Sender::dialog_per_message).await;
                sleep(LIFETIME - Duration::from_millis(300)).await;
                self.reject("").await;
                sleep(Duration::from_secs(1)).await;
            }
            Failure::RejectionByWorker => {
                self.send(Route::Sender, "DEFAULT").await;
                self.await_orders(1).await;
                let reject =
                    |delivery: Delivery| async move { delivery.end_with_error(REJECTED, "declined").await };
                self.target().await.worker(target, reject).run_until(sleep(A_MOMENT)).await.unwrap();
            }
            Failure::PooledRejection(call) => self.reject_before(call).await,
            Failure::RejectedRequest(caller) => self.reject_request(caller).await,
            Failure::Withdrawal => self.withdraw().await,
            Failure::EarlyWithdrawal => {
                self.stage.run(&self.order_to_withdraw().await).await;
                let worker = self.target().await.worker(target, UnknownType::Ignore);
                worker.run_until(sleep(A_MOMENT)).await.unwrap();
            }
            Failure::DroppedService(route) => {
                for _ in 0..2 {
                    self.send(route, "DEFAULT").await;
                }
                self.await_orders(2).await;
                self.stage.run(&format!("DROP SERVICE {target};")).await;
            }
            Failure::RefusedContract(route) => self.send(route, "unaccepted").await,
            Failure::InvalidBody => self.send_invalid_body().await,
            Failure::Cleanup => {
                self.send(Route::SenderWithKey, "DEFAULT").await;
                self.receive_and("END CONVERSATION @h WITH CLEANUP;").await;
                self.send(Route::SenderWithKey, "DEFAULT").await;
            }
            Failure::Expiry => {
                self.send_with_lifetime(Sender::dialog_per_message).await;
                self.receive_and("").await;
                sleep(LIFETIME).await;
            }
            Failure::ExpiryBeforeReading => self.expire_before_reading().await,
            Failure::EndWhileDisabled => self.end_while_disabled().await,
        }
    }

    async fn send(&mut self, route: Route, contract: &str) {
        let (from, to) = (self.incident.sender(), self.incident.target());
        let procedure = format!("EXEC ssbroker.send @from = N'{from}', @to = N'{to}', @text = N'order'");
        match route {
            Route::Procedure => drop(self.broker.batch(&procedure).await.unwrap()),
            Route::ProcedureWithKey => {
                self.stage.run(&format!("EXEC ssbroker.set_target N'{to}', N'shared';")).await;
                self.stage.testimony().sharing_services.insert(from);
                self.broker.batch(&format!("{procedure}, @key = N'customer'")).await.unwrap();
            }
            Route::Sender | Route::SenderWithKey => {
                if route == Route::SenderWithKey {
                    self.broker.share_dialogs(&to);
                }
                let sender = self.broker.sender(from, to).contract(contract);
                let sender = if route == Route::Sender { sender } else { sender.key("customer") };
                self.sender.get_or_insert(sender).send("DEFAULT", "order").await.unwrap();
            }
            Route::Dialog => {
                let dialog = self.broker.dialog(from, to).contract(contract).begin().await.unwrap();
                dialog.send("DEFAULT", "order").await.unwrap();
            }
        }
    }

    async fn send_invalid_body(&self) {
        let (from, to) = (self.incident.sender(), self.incident.target());
        self.stage
            .run(&format!(
                "ALTER SERVICE {to} (ADD CONTRACT numbers); EXEC ssbroker.set_target N'{to}', N'shared';"
            ))
            .await;
        self.stage.testimony().sharing_services.insert(from.clone());

        let sends = ["0", "1", "2"].map(|number| {
            format!(
                "EXEC ssbroker.send @from = N'{from}', @to = N'{to}', @contract = N'numbers', @type = N'number',
                     @key = N'customer', @text = N'<n>{number}</n>';"
            )
        });
        // The procedure would reject this body, but one that it has stored can miss a later schema.
        let invalidate = format!(
            "UPDATE ssbroker_internal.outgoing WITH (ROWLOCK, READPAST, READCOMMITTEDLOCK)
             SET message_body = CAST(N'<n>many</n>' AS varbinary(max))
             WHERE from_service_name = N'{from}' AND message_body = CAST(N'<n>0</n>' AS varbinary(max));"
        );
        self.stage.run(&format!("BEGIN TRANSACTION; {} {invalidate} COMMIT;", sends.concat())).await;
        eventually(|| async { self.stage.errors_of(&from).first().map(drop).ok_or("no error") }).await;
    }

    async fn send_with_lifetime(&mut self, choose_dialog: fn(Sender) -> Sender) {
        let pool = self.broker.dialog_pool(PoolOptions::default().lifetime(LIFETIME)).unwrap();
        let sender = choose_dialog(pool.sender(self.incident.sender(), self.incident.target()));
        self.sender.insert(sender).send("DEFAULT", "order").await.unwrap();
    }

    async fn await_orders(&self, count: i32) {
        let rows = format!("dbo.{} {ORDERS}", self.incident.target());
        eventually(|| async { (self.stage.count(&rows).await >= count).then_some(()).ok_or(&rows) }).await;
    }

    /// Receives a message at the target, and runs `statements` in that transaction.
    async fn receive_and(&self, statements: &str) {
        self.await_orders(1).await;
        let target = self.incident.target();
        let script = format!(
            "DECLARE @h uniqueidentifier; BEGIN TRANSACTION;
             WAITFOR (RECEIVE TOP (1) @h = conversation_handle FROM dbo.{target}); {statements} COMMIT;"
        );
        self.stage.run(&script).await;
    }

    async fn reject(&self, first: &str) {
        let end = format!("END CONVERSATION @h WITH ERROR = {REJECTED} DESCRIPTION = N'can''t pay <now>';");
        self.receive_and(&format!("{first}{end}")).await;
    }

    async fn reject_before(&mut self, call: Call) {
        self.send(Route::SenderWithKey, "DEFAULT").await;
        self.reject("").await;

        let sender = self.sender.take().unwrap();
        match call {
            Call::Send => sender.send("DEFAULT", "next order").await.unwrap(),
            Call::Flush => sender.flush().await.unwrap(),
            Call::Close => sender.close().await.unwrap(),
        }
    }

    async fn reject_request(&self, caller: Caller) {
        let (stage, from, to) = (self.stage, self.incident.sender(), self.incident.target());
        if caller == Caller::IsCommand {
            let user = (self.incident.login == Login::Documented).then(|| from.clone());
            let arguments = ["request", &from, &to, "quote", "--wait", "10m"];
            tokio::join!(processes::run_command(stage, self.incident, user, &arguments), self.reject(REPLY));
            return;
        }

        let request = self.broker.request(from, to, "DEFAULT", "quote").timeout(A_MOMENT);
        let pending = request.post().await.unwrap();
        let handle = pending.conversation().as_uuid();
        match caller {
            Caller::Waits => {
                let (reply, ()) = tokio::join!(pending.reply(), self.reject(""));
                let code = reply.unwrap_err().conversation_error().unwrap().code;
                stage.testimony().handled.insert((handle, code));
            }
            Caller::HasTimedOut => {
                assert_eq!(pending.reply().await.unwrap_err().kind(), ErrorKind::ReplyTimeout);
                stage.testimony().timed_out.insert(handle);
                self.reject("").await;
            }
            Caller::HasGone => {
                drop(pending);
                self.reject("").await;
            }
            Caller::GetsReply | Caller::IsCommand => {
                drop(tokio::join!(pending.reply(), self.reject(REPLY)).0.unwrap())
            }
        }
        sleep(A_MOMENT).await;
    }

    /// Sends an order, and returns the statement that withdraws it.
    async fn order_to_withdraw(&self) -> String {
        let dialog =
            self.broker.dialog(self.incident.sender(), self.incident.target()).begin().await.unwrap();
        dialog.send("DEFAULT", "order").await.unwrap();
        let handle = dialog.handle().as_uuid();
        format!("END CONVERSATION '{handle}' WITH ERROR = {WITHDRAWN} DESCRIPTION = N'withdrawn';")
    }

    async fn withdraw(&self) {
        let (to, withdraw) = (self.incident.target(), self.order_to_withdraw().await);
        let sender = self.stage.connect(BY_HAND, None).await;
        let handler = move |delivery: Delivery| {
            let (sender, withdraw) = (sender.clone(), withdraw.clone());
            async move {
                sender.batch(&withdraw).await?;
                delivery.end_with_error(REJECTED, "no stock").await
            }
        };
        self.target().await.worker(&*to, handler).run_until(sleep(A_MOMENT)).await.unwrap();
        let handles = self.stage.errors_of(&to).into_iter().map(|error| error.handle);
        self.stage.testimony().rejected_too_late.extend(handles);
    }

    /// The target deletes the order. The pool cannot prevent that, so it must have warned.
    async fn expire_before_reading(&mut self) {
        let target = self.incident.target();
        self.stage.run(&format!("EXEC ssbroker.set_target N'{target}', N'shared';")).await;
        self.send_with_lifetime(|sender| sender.key("customer")).await;
        sleep(LIFETIME + A_MOMENT).await;
        self.receive_and("END CONVERSATION @h;").await;
        assert_eq!(self.stage.count(&format!("dbo.{target} {ORDERS}")).await, 0);

        let lines = self.stage.log.lines_with("lifetime");
        let names_target =
            |line: &String| line.split(|c: char| !c.is_alphanumeric() && c != '_').any(|word| word == target);
        if !lines.iter().any(|line| line.contains("WARN") && names_target(line)) {
            self.report("an order has expired unread, and the pool has not warned of its lifetime");
        }
    }

    /// The sender cannot see the end while the queue is disabled, and none of its orders may be lost.
    async fn end_while_disabled(&mut self) {
        const ORDERS_IN_STEP: i32 = 4;
        let (stage, from, target) = (self.stage, self.incident.sender(), self.incident.target());
        stage.run(&format!("EXEC ssbroker.set_target N'{target}', N'shared';")).await;
        stage.testimony().sharing_services.insert(from.clone());
        let end_all = format!(
            "DECLARE @h uniqueidentifier;
             WHILE 1 = 1 BEGIN
                 SELECT @h = conversation_handle FROM sys.conversation_endpoints
                 WHERE far_service = N'{from}' AND state = 'CO';
                 IF @@ROWCOUNT = 0 BREAK;
                 END CONVERSATION @h;
             END;"
        );
        let read_and_disable = format!(
            "WHILE EXISTS (SELECT 1 FROM dbo.{target}) BEGIN RECEIVE message_body FROM dbo.{target}; END;
             ALTER QUEUE dbo.{target} WITH STATUS = OFF;"
        );
        for step in [read_and_disable, end_all, format!("ALTER QUEUE dbo.{target} WITH STATUS = ON;")] {
            for _ in 0..ORDERS_IN_STEP {
                self.send(Route::Procedure, "DEFAULT").await;
            }
            sleep(A_MOMENT).await;
            stage.run(&step).await;
        }

        sleep(Duration::from_secs(90)).await;
        let kept = stage.count(&format!("dbo.{target} {ORDERS}")).await + self.unsent().await;
        if kept != 2 * ORDERS_IN_STEP {
            self.report(&format!("{kept} of {} orders for a disabled queue are left", 2 * ORDERS_IN_STEP));
        }
    }

    /// The library, for a worker of the target.
    async fn target(&self) -> Broker {
        let target = self.incident.target();
        self.stage.connect(&target, (self.incident.login == Login::Documented).then(|| target.clone())).await
    }

    async fn unsent(&self) -> i32 {
        let sender = self.incident.sender();
        self.stage
            .count(&format!("ssbroker.unsent WITH (NOLOCK) WHERE from_service_name = N'{sender}'"))
            .await
    }

    fn report(&self, violation: &str) {
        self.stage.report(self.incident, violation);
    }
}
