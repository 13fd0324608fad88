//! The rule for Error messages, checked error by error. Pure.
//!
//! Each one was given to the user's code, is stored once with its code, is still queued, or is exempt and was logged or
//! printed. A handled one has no row.

use std::collections::BTreeSet;

use ssbroker_emulator::RecordedError;

use super::BY_HAND;
use super::evidence::{Evidence, StoredCause};

const LIFETIME_EXCEEDED: i32 = -8489;
const PUMP_SERVICE: &str = "//ssbroker/pump";
/// The errors of a SEND on a conversation that is over.
const SEND_REFUSED: [i32; 2] = [8426, 8429];
const NOTIFICATIONS: &str = "http://schemas.microsoft.com/SQL/Notifications/PostEventNotification";
/// How the conversation group of a pool's shared dialog begins.
const POOL_GROUP: &str = "55b0c0de-0004-";

/// What has become of an Error message, if the rule allows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fate {
    Handled,
    /// A command has shown it to its user.
    Printed,
    InRejections,
    /// The messages that it has stopped carry its code.
    InUnsent,
    Queued,
    DeletedOnRequest,
    Logged(Exemption),
}

/// Why a line in the log is enough. This list is complete.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Exemption {
    NoPump,
    Notification,
    /// The dialog only wakes the pump, and carries no message of the user.
    PumpsOwnDialog,
    Expiry,
    /// The target has got it, and has not deleted it by an END WITH ERROR of its own.
    TargetsSide,
    /// Service Broker has failed a dialog with pending messages, which were sent again.
    PendingMessages,
    /// Service Broker has failed a shared dialog with nothing pending.
    SharedDialog,
    TimedOutRequest,
    /// The only message of the dialog is a dead letter of the target.
    DeadLetter,
}

impl Evidence {
    /// One line for each breach of the rule.
    pub(crate) fn violations(&self) -> Vec<String> {
        let breaches =
            self.errors.iter().filter_map(|error| Some(describe(error, &self.judge(error).err()?)));
        breaches.chain(self.invented_rejections()).chain(self.unsent_without_cause()).collect()
    }

    pub(crate) fn fates(&self) -> BTreeSet<Fate> {
        self.errors.iter().filter_map(|error| self.judge(error).ok()).collect()
    }

    /// Leaves out the expiries that an END has deleted. The simulation injects an expiry without waiting for locks, so on
    /// real threads it can arrive between an END and its commit, where no client can see it.
    pub(crate) fn ignore_deleted_expiries(&mut self) {
        self.errors.retain(|error| {
            let is_deleted = error.removal.as_ref().is_some_and(|removal| !removal.was_received);
            !is_deleted || code_of(error) != LIFETIME_EXCEEDED
        });
    }

    /// Whether a reader can still get this Error message.
    pub(crate) fn is_queued(&self, error: &RecordedError) -> bool {
        error.removal.is_none() || self.waiting_errors.contains(&error.handle)
    }

    fn judge(&self, error: &RecordedError) -> Result<Fate, String> {
        let is_stored = self.check_rows(error)?;
        let by_hand = error.removal.as_ref().filter(|removal| &*removal.application == BY_HAND);
        let is_handled = self.testimony.handled.contains(&(error.handle, code_of(error)))
            || self.dead_errors.contains(&error.handle)
            || by_hand.is_some_and(|removal| removal.was_received);

        if is_handled {
            let keeps_row = is_stored && !self.watched_by_pump.contains(&error.handle);
            return if keeps_row {
                Err("was handled, but keeps its row".to_owned())
            } else {
                Ok(Fate::Handled)
            };
        }
        if self.is_queued(error) {
            return Ok(Fate::Queued);
        }
        if self.testimony.printed.iter().any(|line| mentions(line, error)) {
            return Ok(Fate::Printed);
        }
        if is_stored {
            return Ok(Fate::InRejections);
        }
        if self.is_in_unsent(error) {
            return Ok(Fate::InUnsent);
        }
        if by_hand.is_some() || self.testimony.ended_on_request.contains(&error.handle) {
            return Ok(Fate::DeletedOnRequest);
        }

        let is_logged = self.log.iter().chain(&self.testimony.logged).any(|line| mentions(line, error));
        match self.exemption(error) {
            Some(exemption) if is_logged => Ok(Fate::Logged(exemption)),
            Some(exemption) => Err(format!("is exempt ({exemption:?}), but was not logged")),
            None if is_logged => Err("was only logged".to_owned()),
            None => Err("has vanished".to_owned()),
        }
    }

    /// Returns whether the error has a row in `ssbroker.rejections`.
    fn check_rows(&self, error: &RecordedError) -> Result<bool, String> {
        let rows: Vec<&StoredCause> = self.rejections.iter().filter(|row| is_of(row, error)).collect();
        match rows[..] {
            [] => Ok(false),
            [row] if row.reason != description_of(error) => Err(format!("is stored as {:?}", row.reason)),
            [_] if self.is_no_rejection(error) => Err("is stored, although it rejects no message".to_owned()),
            [_] => Ok(true),
            _ => Err(format!("has {} rows", rows.len())),
        }
    }

    /// Whether a row for this error would raise a false warning, or repeat what `ssbroker.unsent` says.
    fn is_no_rejection(&self, error: &RecordedError) -> bool {
        let code = code_of(error);
        // With a single message, a dialog of the pump may also be a separate one.
        let is_shared = is_pooled(error) || (self.may_be_shared(error) && error.sent_messages > 1);
        let is_routine = (error.dropped_messages > 0 || is_shared) && !self.has_left_messages(error);
        code == LIFETIME_EXCEEDED || (code < 0 && (!error.is_initiator || is_routine))
    }

    /// Whether a reader has taken this Error message and left undelivered messages of its dialog without its code.
    fn has_left_messages(&self, error: &RecordedError) -> bool {
        let was_received = error.removal.as_ref().is_some_and(|removal| removal.was_received);
        let has_unsent =
            self.unsent.iter().any(|row| row.handle == error.handle) && !self.is_in_unsent(error);
        was_received && (has_unsent || self.pending.contains(&error.handle))
    }

    /// The pump stores the messages that it takes back from a target under the sender's handle.
    fn is_in_unsent(&self, error: &RecordedError) -> bool {
        let sender = error.peer.filter(|_| !error.is_initiator);
        self.unsent
            .iter()
            .any(|row| is_of(row, error) || (Some(row.handle) == sender && row.code == Some(code_of(error))))
    }

    fn may_be_shared(&self, error: &RecordedError) -> bool {
        is_pooled(error) || self.testimony.sharing_services.contains(&*error.service)
    }

    fn exemption(&self, error: &RecordedError) -> Option<Exemption> {
        let (code, testimony) = (code_of(error), &self.testimony);
        let is_dead_letter =
            error.sent_messages == 1 && error.peer.is_some_and(|peer| self.dead_messages.contains(&peer));
        let is_harmless = code < 0 && !self.has_left_messages(error);
        let is_own_deletion = code > 0 && testimony.rejected_too_late.contains(&error.handle);
        let exemptions = [
            (Exemption::NoPump, !self.has_pump),
            (Exemption::Notification, &*error.contract == NOTIFICATIONS),
            (Exemption::PumpsOwnDialog, &*error.service == PUMP_SERVICE),
            (Exemption::Expiry, code == LIFETIME_EXCEEDED),
            (Exemption::TargetsSide, !error.is_initiator && !is_own_deletion),
            (Exemption::PendingMessages, is_harmless && error.dropped_messages > 0),
            (Exemption::SharedDialog, is_harmless && self.may_be_shared(error)),
            (Exemption::TimedOutRequest, testimony.timed_out.contains(&error.handle)),
            (Exemption::DeadLetter, code > 0 && is_dead_letter),
        ];
        exemptions.into_iter().find_map(|(exemption, applies)| applies.then_some(exemption))
    }

    fn invented_rejections(&self) -> impl Iterator<Item = String> {
        let invented =
            self.rejections.iter().filter(|row| !self.errors.iter().any(|error| is_of(row, error)));
        invented.map(|row| format!("no Error message matches this rejection: {row:?}"))
    }

    /// The unsent messages of a failed dialog have the code of an Error that one of its sides has got. A reply that came
    /// after the failure was never on the dialog, and has the error of its own SEND.
    fn unsent_without_cause(&self) -> BTreeSet<String> {
        let breach = |row: &StoredCause| {
            let error = self.errors.iter().find(|error| error.handle == row.handle)?;
            let mut causes = self.errors.iter().filter(|each| each.conversation == error.conversation);
            // A session that ends the dialog after such a reader finds no Error message.
            let remover = error.removal.as_ref().map(|removal| &*removal.application);
            let is_unknown =
                row.code.is_none() && remover.is_some_and(|name| self.testimony.cannot_end.contains(name));
            let has_cause = is_unknown || causes.any(|each| Some(code_of(each)) == row.code);
            (!has_cause)
                .then(|| describe(error, &format!("has left unsent messages with the code {:?}", row.code)))
        };
        let was_sent = |row: &&StoredCause| !row.code.is_some_and(|code| SEND_REFUSED.contains(&code));
        self.unsent.iter().filter(was_sent).filter_map(breach).collect()
    }
}

fn is_of(row: &StoredCause, error: &RecordedError) -> bool {
    row.handle == error.handle && row.code == Some(code_of(error))
}

fn is_pooled(error: &RecordedError) -> bool {
    error.group.to_string().starts_with(POOL_GROUP)
}

pub(crate) fn code_of(error: &RecordedError) -> i32 {
    element(error, "Code").parse().unwrap()
}

fn description_of(error: &RecordedError) -> String {
    let entities = [("&lt;", "<"), ("&gt;", ">"), ("&apos;", "'"), ("&amp;", "&")];
    let text = element(error, "Description").to_owned();
    entities.into_iter().fold(text, |text, (entity, character)| text.replace(entity, character))
}

fn element<'a>(error: &'a RecordedError, name: &str) -> &'a str {
    let (_, rest) = error.xml.split_once(&format!("<{name}>")).unwrap();
    rest.split_once(&format!("</{name}>")).unwrap().0
}

/// Whether a line has the code and the handle of the error.
pub(crate) fn mentions(line: &str, error: &RecordedError) -> bool {
    has_word(line, &code_of(error).to_string()) && has_word(line, &error.handle.to_string())
}

fn has_word(line: &str, word: &str) -> bool {
    line.split(|c: char| !c.is_ascii_alphanumeric() && c != '-').any(|each| each.eq_ignore_ascii_case(word))
}

fn describe(error: &RecordedError, breach: &str) -> String {
    let RecordedError { service, handle, removal, .. } = error;
    let side = if error.is_initiator { "initiator" } else { "target" };
    let remover = removal.as_ref().map(|removal| {
        let how = if removal.was_received { "received" } else { "deleted" };
        format!("; {how} by {:?}", removal.application)
    });
    format!("{service}: error {} {breach} ({side} {handle}{})", code_of(error), remover.unwrap_or_default())
}

/// The audit must notice each kind of breach, also those that the product does not commit.
mod tests {
    use ssbroker_emulator::ErrorRemoval;
    use uuid::Uuid;

    use super::*;

    const HANDLE: Uuid = Uuid::from_u128(0xAB);

    /// An Error for an initiator, which a worker has removed in a database with the pump.
    fn removed(code: i32) -> Evidence {
        let error = RecordedError {
            handle: HANDLE,
            conversation: Uuid::from_u128(1),
            peer: Some(Uuid::from_u128(2)),
            group: Uuid::from_u128(3),
            sent_messages: 1,
            is_initiator: true,
            service: "web".into(),
            contract: "DEFAULT".into(),
            xml: format!("<Error><Code>{code}</Code><Description>can&apos;t pay</Description></Error>"),
            dropped_messages: 0,
            removal: Some(ErrorRemoval { application: "worker".into(), was_received: true }),
        };
        Evidence { errors: vec![error], has_pump: true, ..Evidence::default() }
    }

    fn row(code: i32) -> StoredCause {
        StoredCause { handle: HANDLE, code: Some(code), reason: "can't pay".to_owned() }
    }

    fn logged(code: i32) -> Evidence {
        Evidence { log: vec![format!("failed conversation={HANDLE:X} code={code}")], ..removed(code) }
    }

    #[track_caller]
    fn assert_breach(evidence: &Evidence, text: &str) {
        let violations = evidence.violations();
        assert!(violations.iter().any(|line| line.contains(text)), "{violations:?}");
    }

    #[track_caller]
    fn assert_fate(evidence: &Evidence, fate: Fate) {
        assert_eq!((evidence.violations(), evidence.fates()), (vec![], [fate].into()));
    }

    #[test]
    fn an_error_needs_one_row_with_its_code_and_text() {
        let with_rows = |rejections| Evidence { rejections, ..removed(402) };
        assert_fate(&with_rows(vec![row(402)]), Fate::InRejections);
        assert_breach(&with_rows(vec![]), "has vanished");
        assert_breach(&logged(402), "was only logged");
        assert_breach(&with_rows(vec![row(402), row(402)]), "has 2 rows");
        assert_breach(&with_rows(vec![row(403)]), "no Error message matches");
        assert_breach(&with_rows(vec![StoredCause { reason: String::new(), ..row(402) }]), "is stored as");
    }

    #[test]
    fn a_handled_error_has_no_row_once_the_pump_has_settled() {
        let mut evidence = Evidence { rejections: vec![row(402)], ..removed(402) };
        evidence.testimony.handled.insert((HANDLE, 402));
        assert_breach(&evidence, "keeps its row");

        evidence.watched_by_pump.insert(HANDLE);
        assert_fate(&evidence, Fate::Handled);
    }

    #[test]
    fn an_exempt_error_is_logged_with_its_handle_and_code_and_is_not_stored() {
        assert_fate(&logged(-8489), Fate::Logged(Exemption::Expiry));
        assert_breach(&removed(-8489), "was not logged");
        assert_breach(&Evidence { log: logged(-84890).log, ..removed(-8489) }, "was not logged");
        assert_breach(&Evidence { rejections: vec![row(-8489)], ..logged(-8489) }, "rejects no message");
    }

    #[test]
    fn sharing_and_pending_messages_excuse_only_service_brokers_own_errors() {
        for (code, is_exempt) in [(-8470, true), (402, false)] {
            let (mut shared, mut pending) = (logged(code), logged(code));
            shared.testimony.sharing_services.insert("web".to_owned());
            pending.errors[0].dropped_messages = 1;
            assert_eq!([shared.violations().is_empty(), pending.violations().is_empty()], [is_exempt; 2]);
        }
        assert_breach(&logged(-8470), "was only logged");
    }

    #[test]
    fn an_error_that_leaves_pending_messages_behind_has_to_be_stored() {
        let mut evidence = logged(-8408);
        evidence.testimony.sharing_services.insert("web".to_owned());
        evidence.pending.insert(HANDLE);
        assert_breach(&evidence, "was only logged");

        evidence.rejections.push(row(-8408));
        assert_fate(&evidence, Fate::InRejections);
    }

    #[test]
    fn a_target_must_store_only_the_error_that_its_own_rejection_deletes() {
        let mut evidence = logged(409);
        evidence.errors[0].is_initiator = false;
        assert_fate(&evidence, Fate::Logged(Exemption::TargetsSide));

        evidence.testimony.rejected_too_late.insert(HANDLE);
        assert_breach(&evidence, "was only logged");
    }

    #[test]
    fn unsent_messages_have_the_code_of_their_dialog() {
        assert_fate(&Evidence { unsent: vec![row(-8408)], ..removed(-8408) }, Fate::InUnsent);
        let unsent = vec![row(-8408), StoredCause { code: None, ..row(0) }];
        assert_breach(&Evidence { unsent, ..removed(-8408) }, "unsent messages with the code None");
    }
}
