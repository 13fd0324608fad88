//! Ending the conversations of a batch, in its transaction.
//!
//! Ending with an error deletes pending messages. So if a handler may have sent on the conversation, the batch commits
//! first, and a second transaction ends the conversation. If the process dies between the two, the peer gets no error.

use std::collections::BTreeMap;
use std::ops::ControlFlow;

use super::super::consumer::EndRequest;
use super::super::endings::WantedEnd;
use super::super::failure::{Disposal, PoisonAction};
use super::super::rejection;
use super::settle::{Setback, store};
use super::{BatchRun, NOT_NOW};
use crate::client::conversation::Ending;
use crate::client::conversation::guard::{self, EndReport, EndReports, EndRule};
use crate::client::error::{ErrorKind, Result};
use crate::client::receive::Batch;
use crate::client::runtime::{HashMap, Instant};
use crate::client::statements::{self, Failed};
use crate::client::values::{ConversationHandle, DeadLetterCause};

/// The conversations to end, each with the position of the message that leaves the queue only if the conversation
/// is ended with an error.
type WantedEnds = BTreeMap<ConversationHandle, (WantedEnd, Option<usize>)>;

/// A conversation that the batch has tried to end.
#[derive(Debug)]
pub(super) struct Ended {
    pub(super) conversation: ConversationHandle,
    pub(super) report: EndReport,
    /// Whether this batch has added it to the engine's list of conversations to end.
    pub(super) is_new: bool,
    /// The end that follows right after the commit.
    pub(super) after_commit: Option<WantedEnd>,
    /// The reasons of the dead letters that this batch has stored for its rejected messages.
    pub(super) rejections: Vec<String>,
}

impl BatchRun<'_> {
    pub(super) fn wanted_ends(&self) -> WantedEnds {
        let mut ends = BTreeMap::new();
        let mut want = |conversation, wanted: WantedEnd, position: Option<usize>| {
            let position = position.filter(|_| matches!(wanted.rule, EndRule::WithError { .. }));
            match ends.get_mut(&conversation) {
                None => drop(ends.insert(conversation, (wanted, position))),
                Some((earlier, at)) => {
                    WantedEnd::merge(earlier, wanted);
                    *at = Option::or(*at, position);
                }
            }
        };

        let held = &self.messages[..self.held];
        let endings = &self.engine.state().endings;
        if !endings.is_empty() {
            for run in held.chunk_by(|left, right| left.conversation == right.conversation) {
                let conversation = run[0].conversation;
                if let Some(wanted) = endings.get(conversation) {
                    want(conversation, wanted.clone(), None);
                }
            }
        }

        for message in held {
            if let Some(wanted) = WantedEnd::after(message) {
                want(message.conversation, wanted, None);
            }
        }
        for (position, conversation, rule) in self.effects.ends(self.with_effects()) {
            want(conversation, WantedEnd::by(rule), Some(position));
        }

        if let Some(failure) = self.leaving() {
            // Without a dead letter, the message may leave the queue only if its sender gets the error.
            let depends = (failure.disposal == Some(Disposal::EndConversation)).then_some(failure.position);
            if depends.is_some() || failure.notifies_sender {
                want(
                    self.messages[failure.position].conversation,
                    WantedEnd::because_of(&failure.attempt.reason),
                    depends,
                );
            }
        }
        ends
    }

    /// Tries the usual ends with one request for each rule. A conversation without a result needs its own request.
    /// If that leaves nothing else to do, the request also commits.
    async fn end_together(
        &mut self,
        batch: &mut Batch,
        ends: &WantedEnds,
    ) -> Result<HashMap<ConversationHandle, EndReport>> {
        let settings = &self.engine.settings;
        let repairs = self.consumer.repairs_dialogs();
        let mut results = HashMap::default();
        for rule in [EndRule::Requested, EndRule::PeerEnded] {
            let table = settings.waiting_table(&rule);
            let is_usual =
                |wanted: &WantedEnd| wanted.rule == rule && !(repairs && wanted.last_message.is_some());
            let usual: Vec<_> =
                ends.iter().filter(|(_, (it, _))| is_usual(it)).map(|(handle, _)| *handle).collect();
            let commits = !usual.is_empty() && usual.len() == ends.len() && self.may_commit_with_ends();
            if usual.len() < 2 && !commits {
                continue;
            }

            let queue = settings.queue.clone();
            let conversations = usual.clone();
            let endings = batch.on_session(move |session| {
                Box::pin(async move {
                    guard::attempt_each(session, &queue, table, &conversations, &rule, commits).await
                })
            });
            match endings.await {
                Ok(EndReports { reports, commit }) => {
                    results.extend(
                        usual.into_iter().zip(reports).filter(|(_, it)| it.ending != Ending::Pending),
                    );
                    if let Some(outcome) = commit {
                        batch.note_early_commit(outcome);
                    }
                }
                // Ending them one by one shows which conversations this login may not end.
                Err(error) if error.kind() == ErrorKind::PermissionDenied => {}
                Err(error) => return Err(error),
            }
        }
        Ok(results)
    }

    /// Whether nothing would write to the transaction after the conversations are ended.
    fn may_commit_with_ends(&self) -> bool {
        self.consumer.commits_with_ends()
            && self.failure.is_none()
            && self.close_ledger().is_empty()
            && self.effects.forwarded(|it| it.first(self.handled)).is_ok_and(|messages| messages.is_empty())
    }

    pub(super) async fn end_conversations(&mut self, batch: &mut Batch) -> Result<Option<Setback>> {
        let settings = &self.engine.settings;
        let ends = self.wanted_ends();
        let results = self.end_together(batch, &ends).await?;

        for (conversation, (wanted, depends)) in ends {
            // Ending with an error deletes pending messages. Only the commit shows whether those that this
            // transaction has sent are delivered or pending.
            let has_sent =
                matches!(wanted.rule, EndRule::WithError { .. }) && self.effects.has_sent_on(conversation);
            let rule = if has_sent { wanted.rule.before_error() } else { wanted.rule.clone() };
            let ends_after_commit = rule != wanted.rule;
            let rejections = match depends {
                Some(_) => match Box::pin(self.keep_rejected(batch, conversation)).await? {
                    ControlFlow::Continue(reasons) => reasons,
                    ControlFlow::Break(setback) => return Ok(Some(setback)),
                },
                None => Vec::new(),
            };

            let request = EndRequest {
                batch,
                conversation,
                waiting_table: settings.waiting_table(&rule),
                rule,
                last_message: wanted.last_message.as_ref(),
                engine: self.engine,
                sessions: self.sessions,
                result: results.get(&conversation).copied(),
            };
            let Some(report) = self.consumer.end(request).await? else {
                self.engine.defer(&self.messages[0], NOT_NOW);
                return Ok(Some(Setback::ReturnFrom(0)));
            };

            if report.is_shared {
                self.engine.note_shared(conversation);
            }
            let would_lose_others = report.is_shared || report.ending == Ending::Unread;
            if would_lose_others && let Some(setback) = self.instead_of_ending(&wanted.rule, depends) {
                return Ok(Some(setback));
            }
            if report.is_shared {
                continue;
            }

            if report.may_be_shared && wanted.last_message.is_none() {
                let mut own = self.messages.iter().filter(|it| it.conversation == conversation);
                if report.dead_letters > 0 || own.any(|message| message.sequence_number > 0) {
                    self.engine.note_unknown_initiator(conversation);
                }
            }

            let after_commit = ends_after_commit.then(|| wanted.clone());
            // Before the commit, because another reader may get the next batch of the conversation at once.
            let is_new = report.ending != Ending::Ended
                && self.engine.state().endings.postpone(conversation, wanted, Instant::now());
            self.ended.push(Ended { conversation, report, is_new, after_commit, rejections });
        }
        Ok(None)
    }

    /// Stores the dead letters that the rejected messages of a conversation need, and returns their reasons. Returns a
    /// setback if this login cannot store them.
    async fn keep_rejected(
        &mut self,
        batch: &mut Batch,
        conversation: ConversationHandle,
    ) -> Result<ControlFlow<Setback, Vec<String>>> {
        let mut rejected = BTreeMap::new();
        for (position, ended, rule) in self.effects.ends(self.handled) {
            if ended == conversation
                && let Some(reason) = rejection::reason(&self.messages[position], &rule)
            {
                rejected.entry(position).or_insert(reason);
            }
        }

        let none = Ok(ControlFlow::Continue(Vec::new()));
        let Some((&first, reason)) = rejected.first_key_value() else { return none };
        let needed = batch.run(statements::guard::keeps_rejected(conversation)).await?;
        let Some(row) = needed.first_row() else { return none };
        if row.get::<Option<i32>>("may_store")? != Some(1) {
            return match self.engine.settings.retries.action {
                PoisonAction::Park => Ok(ControlFlow::Break(Setback::Refused(first, reason.clone()))),
                PoisonAction::EndConversation => none,
            };
        }

        for (&position, reason) in &rejected {
            let message = self.messages[position].clone();
            let failed = Failed {
                attempts: self.next_attempt(&message).unwrap_or(1),
                message,
                queue: self.engine.queue.to_string(),
                retries: 0,
                reason: reason.clone(),
            };
            store(batch, failed, |it| statements::park_if_possible(it, DeadLetterCause::Refused.as_str()))
                .await?;
        }
        Ok(ControlFlow::Continue(rejected.into_values().collect()))
    }

    /// For a conversation that stays open. Returns a setback if ending it with an error was meant to dispose of the
    /// message at position `depends`.
    fn instead_of_ending(&self, rule: &EndRule, depends: Option<usize>) -> Option<Setback> {
        let (EndRule::WithError { code, description }, Some(position)) = (rule, depends) else { return None };
        match self.leaving().filter(|failure| failure.position == position) {
            Some(failure) if failure.disposal == Some(Disposal::EndConversation) => Some(Setback::CannotEnd),
            Some(_) => None,
            None => Some(Setback::Refused(position, format!("error {code}: {description}"))),
        }
    }

    /// Removes the entries that this batch has added to the list of conversations to end.
    pub(super) fn forget_endings(&mut self) {
        let endings = &mut self.engine.state().endings;
        for ended in self.ended.drain(..) {
            if ended.is_new {
                endings.remove(ended.conversation);
            }
        }
    }
}
