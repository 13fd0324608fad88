//! `flush` and `close` follow messages that another process has sent again on a dialog that the pool never sees.

use std::time::Duration;

use ssbroker::client::{Broker, DialogPool, ErrorKind, PoolOptions};

use super::repairs::ordinary_login;
use crate::client::fixtures::stage::Stage;
use crate::support::Log;

const SHORT: Duration = Duration::from_millis(100);
const EXPIRED: u32 = 8489;
const WRONG_CONTRACT: u32 = 8408;
const HIDE_DIALOGS: &str = "DENY VIEW DEFINITION TO plain";

#[derive(Clone, Copy, Debug)]
enum Kind {
    Slots,
    EndOfStream,
}

const KINDS: [Kind; 2] = [Kind::Slots, Kind::EndOfStream];

/// Two processes with the same options. Only the second one reads the sender's queue.
struct Replicas {
    stage: Stage,
    own: DialogPool,
    other: DialogPool,
}

impl Replicas {
    async fn start(kind: Kind) -> Self {
        let stage = Stage::start().await;
        let login = stage.objects.broker.clone();
        Self::with_login(stage, &login, kind).await
    }

    async fn with_ordinary_login(kind: Kind) -> Self {
        let stage = Stage::start().await;
        let login = ordinary_login(&stage, "GRANT EXECUTE ON SCHEMA::ssbroker TO plain").await;
        Self::with_login(stage, &login, kind).await
    }

    async fn with_login(stage: Stage, login: &Broker, kind: Kind) -> Self {
        let options = PoolOptions::default().width(1).close_timeout(SHORT);
        let options = match kind {
            Kind::Slots => options,
            Kind::EndOfStream => options.try_end_of_stream(&stage.objects.end_of_stream).unwrap(),
        };
        let own = login.dialog_pool(options.clone()).unwrap();
        let other = stage.replica().await.dialog_pool(options).unwrap();
        Self { stage, own, other }
    }

    async fn send(&self, pool: &DialogPool, is_delivered: bool) {
        let objects = &self.stage.objects;
        self.stage.target_takes_messages(is_delivered).await;
        for outcome in objects.send_through(pool, &objects.messages(3)).await.unwrap() {
            outcome.into_result().unwrap();
        }
    }

    async fn fail_and_repair_elsewhere(&self, number: u32) {
        self.stage.fail_all(number).await;
        self.stage.repair_with_a_reader(&self.other, SHORT).await;
    }

    async fn leave_unsent_messages_of_the_other(&self) {
        self.send(&self.other, false).await;
        self.fail_and_repair_elsewhere(WRONG_CONTRACT).await;
    }

    async fn finish(&self, closes: bool) -> ssbroker::Result<()> {
        if closes { self.own.close().await } else { self.own.flush().await }
    }

    async fn assert_waits_for_resent_messages(&self, closes: bool, case: &str) {
        self.send(&self.own, false).await;
        self.fail_and_repair_elsewhere(EXPIRED).await;
        for _ in 0..2 {
            let error = self.finish(closes).await.expect_err(case);
            assert!(error.to_string().contains("are still in the transmission queue"), "{case}: {error}");
        }

        self.stage.target_takes_messages(true).await;
        tokio::time::sleep(Duration::from_secs(120)).await;
        self.finish(closes).await.expect(case);
        assert_eq!(self.stage.objects.waiting().await.len(), 3, "{case}");
    }
}

#[tokio::test(start_paused = true)]
async fn every_kind_of_pool_waits_for_them() {
    for kind in KINDS {
        for closes in [false, true] {
            let case = format!("{kind:?}, closes: {closes}");
            Replicas::start(kind).await.assert_waits_for_resent_messages(closes, &case).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_ordinary_login_waits_for_them_without_the_pump() {
    for kind in KINDS {
        let replicas = Replicas::with_ordinary_login(kind).await;
        replicas.assert_waits_for_resent_messages(false, &format!("{kind:?}")).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_login_that_cannot_see_its_dialogs_does_not_confirm_them() {
    for kind in KINDS {
        for (is_denied_later, closes) in [(false, false), (false, true), (true, false), (true, true)] {
            let replicas = Replicas::with_ordinary_login(kind).await;
            if !is_denied_later {
                replicas.stage.run(HIDE_DIALOGS).await;
            }
            replicas.send(&replicas.own, false).await;
            replicas.stage.run(HIDE_DIALOGS).await;
            replicas.fail_and_repair_elsewhere(EXPIRED).await;

            let case = format!("{kind:?}, denied later: {is_denied_later}, closes: {closes}");
            let error = replicas.finish(closes).await.expect_err(&case);
            let expected = if closes { ErrorKind::PermissionDenied } else { ErrorKind::PendingUnknown };
            assert_eq!(error.kind(), expected, "{case}: {error}");
            assert!(error.to_string().contains("VIEW DEFINITION"), "{case}: {error}");
        }
    }
}

#[tokio::test(start_paused = true)]
async fn ending_a_hidden_dialog_does_not_confirm_them() {
    let replicas = Replicas::with_ordinary_login(Kind::Slots).await;
    // The pool remembers the queue, which it could not find after the denial.
    replicas.send(&replicas.own, true).await;
    replicas.own.close().await.unwrap();

    replicas.send(&replicas.own, false).await;
    replicas.stage.run(HIDE_DIALOGS).await;
    replicas.fail_and_repair_elsewhere(EXPIRED).await;
    for closes in [false, true] {
        let error = replicas.finish(closes).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::PendingUnknown, "closes: {closes}: {error}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_denial_while_the_pool_runs_delays_the_confirmation_until_it_is_revoked() {
    for kind in KINDS {
        for has_dialog_per_message in [false, true] {
            let log = Log::capture();
            let replicas = Replicas::with_ordinary_login(kind).await;
            let (stage, objects) = (&replicas.stage, &replicas.stage.objects);
            let sender =
                replicas.own.sender(&*objects.initiator, &*objects.target).contract(&*objects.contract);
            let sender = if has_dialog_per_message { sender.dialog_per_message() } else { sender };
            for _ in 0..2 {
                sender.send(&*objects.request, "order").await.unwrap();
            }

            let case = format!("{kind:?}, dialog per message: {has_dialog_per_message}");
            stage.run(HIDE_DIALOGS).await;
            let error = sender.flush().await.expect_err(&case);
            assert_eq!(error.kind(), ErrorKind::PendingUnknown, "{case}: {error}");
            assert_eq!(log.lines_with("may be lost"), [""; 0], "{case}");

            stage.run("GRANT VIEW DEFINITION TO plain").await;
            sender.flush().await.expect(&case);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn they_are_reported_once_if_they_become_unsent() {
    for kind in KINDS {
        for (closes, sends_again) in [(false, false), (true, false), (false, true)] {
            let replicas = Replicas::start(kind).await;
            replicas.send(&replicas.own, false).await;
            replicas.fail_and_repair_elsewhere(EXPIRED).await;
            replicas.fail_and_repair_elsewhere(WRONG_CONTRACT).await;
            if sends_again {
                replicas.send(&replicas.own, true).await;
            }

            let case = format!("{kind:?}, closes: {closes}, sends again: {sends_again}");
            let error = replicas.finish(closes).await.expect_err(&case);
            let count = replicas.stage.unsent().await.len();
            assert_eq!(error.kind(), ErrorKind::MessageRefused, "{case}: {error}");
            let moved = if count == 1 { "message was moved" } else { "messages were moved" };
            assert!(error.to_string().contains(&format!(": {count} {moved}")), "{case}: {error}");
            replicas.finish(closes).await.expect(&case);
        }
    }
}

#[tokio::test(start_paused = true)]
async fn they_are_reported_if_flush_itself_repairs_the_new_dialog() {
    let replicas = Replicas::start(Kind::Slots).await;
    replicas.send(&replicas.own, false).await;
    replicas.fail_and_repair_elsewhere(EXPIRED).await;
    replicas.stage.fail_all(WRONG_CONTRACT).await;

    assert_eq!(replicas.own.flush().await.unwrap_err().kind(), ErrorKind::MessageRefused);
    assert_eq!(replicas.stage.unsent().await.len(), 3);
}

#[tokio::test(start_paused = true)]
async fn unsent_messages_from_before_the_first_send_are_not_reported() {
    for kind in KINDS {
        let replicas = Replicas::start(kind).await;
        replicas.leave_unsent_messages_of_the_other().await;
        replicas.send(&replicas.own, true).await;
        replicas.fail_and_repair_elsewhere(EXPIRED).await;
        replicas.own.flush().await.unwrap_or_else(|error| panic!("{kind:?}: {error}"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_dialog_whose_delivery_was_confirmed_is_not_followed() {
    for kind in KINDS {
        let replicas = Replicas::start(kind).await;
        replicas.send(&replicas.own, true).await;
        replicas.own.flush().await.unwrap();
        replicas.fail_and_repair_elsewhere(EXPIRED).await;
        replicas.leave_unsent_messages_of_the_other().await;
        replicas.own.flush().await.unwrap_or_else(|error| panic!("{kind:?}: {error}"));

        // Those rows are older than the next dialog, so they cannot be its messages either.
        replicas.send(&replicas.own, true).await;
        replicas.fail_and_repair_elsewhere(EXPIRED).await;
        replicas.own.flush().await.unwrap_or_else(|error| panic!("{kind:?}: {error}"));
    }
}

#[tokio::test(start_paused = true)]
async fn retire_idle_reports_the_moved_messages_of_the_dialogs_that_it_closes() {
    for kind in [Kind::Slots, Kind::EndOfStream] {
        for (number, expected) in
            [(EXPIRED, ErrorKind::Transient), (WRONG_CONTRACT, ErrorKind::MessageRefused)]
        {
            let replicas = Replicas::start(kind).await;
            replicas.send(&replicas.own, false).await;
            replicas.fail_and_repair_elsewhere(number).await;

            let case = format!("{kind:?}, error {number}");
            replicas.own.retire_idle(Duration::from_secs(3600)).await.expect(&case);
            let error = replicas.own.retire_idle(Duration::ZERO).await.expect_err(&case);
            assert_eq!(error.kind(), expected, "{case}: {error}");
        }
    }
}
