//! The totals of all feeds of one application since the daemon started, and the reasons why they are stalled.
//!
//! The feeds write through their [`FeedProgress`](super::FeedProgress); status and metrics read. The totals outlive
//! handler processes and reloads of the configuration.

use super::endpoint_reasons::is_unreachable;
use super::failure_run::FailureRun;
use super::quotes::Audience;
use super::view::BlockingMessage;
use super::warning_table::WarningId;
use super::warnings::NewWarning;
use crate::activator::config::Application;
use crate::activator::launch::LaunchId;
use crate::activator::tasks::clock;
use crate::activator::text::lines::readable_reason;
use crate::activator::text::moments::rfc3339;
use crate::client::engine::{Blocker, Engine, WITHOUT_ORDER, describe_pause};
use crate::client::{MessageKey, QueueName, counted};
use crate::diagnosis::fix::{Fix, Purpose, code, commands, prose};
use crate::diagnosis::recipes::create_tables;
use crate::printable::shell_word;
use prometheus_client::metrics::histogram::Histogram;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant, SystemTime};

/// Upper bounds of the handler duration histogram, in seconds.
const BUCKETS: [f64; 14] =
    [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 10.0, 30.0, 120.0, 600.0];

/// How long the warning about a dead letter lasts if no table shows whether an operator has dealt with it.
const UNSEEN_DEAD_LETTER: Duration = Duration::from_secs(3600);

/// The maximum number of messages that the status lists as blocking their conversations.
const MAX_BLOCKING: usize = 10;

const NO_RESPONSE: &str = "none";

/// The totals of one application.
#[derive(Debug, Clone)]
pub(crate) struct FeedTotals {
    /// Messages that were handled and committed.
    pub(crate) handled: u64,
    /// When the latest of them was committed.
    pub(crate) last_success: Option<SystemTime>,
    /// The failures since then.
    pub(super) failures: Option<FailureRun>,
    /// HTTP requests by the class of their status, such as `2xx`, or `none` without a response.
    pub(super) requests: BTreeMap<String, u64>,
    /// The end of the wait that the endpoint has asked for.
    pub(super) retry_after: Option<(Instant, SystemTime)>,
    /// The engines, which know the messages that wait on the queue for their next attempt.
    engines: Vec<Weak<Engine>>,
    /// Times that a message was deferred for another try.
    pub(crate) retried: u64,
    /// Messages that were dead-lettered.
    pub(crate) dead_lettered: u64,
    /// When and why the latest message was dead-lettered.
    last_dead_letter: Option<(Instant, String)>,
    /// Seconds from handing a message over to the handler's decision.
    pub(crate) durations: Histogram,
    /// Why each running feed that has paused did so.
    paused: BTreeMap<LaunchId, String>,
    /// The reason of a feed whose process ended during a pause. It holds until another feed succeeds.
    ended_paused: Option<String>,
    /// The response with which the endpoint has paused the application.
    pub(super) gone: Option<String>,
    /// Why the queue cannot be read for the endpoint, for each server.
    pub(super) unreadable: BTreeMap<LaunchId, String>,
    /// Why the feed of a process, or a launched worker, last failed to receive or to commit.
    pub(super) feed_error: Option<String>,
    /// For each HTTP request that has no response yet, when its batch began.
    pub(super) unanswered: Vec<Instant>,
    /// How many readers are delivering a batch to the endpoint.
    pub(super) busy_readers: u32,
}

impl Default for FeedTotals {
    fn default() -> Self {
        Self {
            handled: 0,
            last_success: None,
            failures: None,
            requests: ["2xx", "3xx", "4xx", "5xx", NO_RESPONSE].map(|class| (class.to_owned(), 0)).into(),
            retry_after: None,
            engines: Vec::new(),
            retried: 0,
            dead_lettered: 0,
            last_dead_letter: None,
            durations: Histogram::new(BUCKETS),
            paused: BTreeMap::new(),
            ended_paused: None,
            gone: None,
            unreadable: BTreeMap::new(),
            feed_error: None,
            unanswered: Vec::new(),
            busy_readers: 0,
        }
    }
}

impl FeedTotals {
    /// Forgets the reasons for warnings, except for the pauses that an endpoint has asked for, which outlast a takeover.
    pub(super) fn stand_by(&mut self) {
        let before = std::mem::take(self);
        *self = Self {
            handled: before.handled,
            last_success: before.last_success,
            requests: before.requests,
            engines: before.engines,
            retried: before.retried,
            dead_lettered: before.dead_lettered,
            durations: before.durations,
            gone: before.gone,
            retry_after: before.retry_after,
            unanswered: before.unanswered,
            busy_readers: before.busy_readers,
            ..Self::default()
        };
    }

    pub(super) fn add_handled(&mut self, count: u64, now: SystemTime) {
        self.handled += count;
        if count > 0 {
            self.ended_paused = None;
            self.failures = None;
            self.last_success = Some(now);
            self.feed_error = None;
        }
    }

    pub(super) fn add_failure(&mut self, message: MessageKey, reason: &str, now: Instant) {
        self.failures =
            Some(FailureRun::extended(self.failures.take(), message, readable_reason(reason), now));
    }

    pub(super) fn add_request(&mut self, status: Option<u16>) {
        let class = status.map_or_else(|| NO_RESPONSE.to_owned(), |status| format!("{}xx", status / 100));
        *self.requests.entry(class).or_default() += 1;
    }

    /// The feeds of an application share an engine, which counts once.
    pub(super) fn add_engine(&mut self, engine: &Arc<Engine>) {
        let engine = Arc::downgrade(engine);
        self.engines.retain(|known| known.strong_count() > 0 && !known.ptr_eq(&engine));
        self.engines.push(engine);
    }

    /// How many messages wait on the queue for their next attempt.
    pub(super) fn deferred(&self) -> u64 {
        self.engines().map(|engine| engine.deferred_messages() as u64).sum()
    }

    /// The first messages that hold up their conversations.
    pub(super) fn blocking(&self, audience: Audience<'_>, is_http: bool) -> Vec<BlockingMessage> {
        let shown = |Blocker { message: (conversation, sequence), attempts, reason }| BlockingMessage {
            conversation: conversation.to_string(),
            sequence,
            attempts,
            error: readable_reason(&audience.reason(&reason, is_http)),
        };
        self.engines()
            .flat_map(|engine| engine.blockers(MAX_BLOCKING))
            .take(MAX_BLOCKING)
            .map(shown)
            .collect()
    }

    pub(super) fn engines(&self) -> impl Iterator<Item = Arc<Engine>> {
        self.engines.iter().filter_map(Weak::upgrade)
    }

    /// The end of the wait that the endpoint has asked for, unless it has passed.
    pub(super) fn retry_after(&self) -> Option<String> {
        self.retry_after.filter(|(end, _)| *end > clock::now()).map(|(_, end)| rfc3339(end))
    }

    pub(super) fn add_dead_letters(&mut self, count: u64, reason: &str, now: Instant) {
        if count > 0 {
            self.dead_lettered += count;
            self.last_dead_letter = Some((now, readable_reason(reason)));
        }
    }

    pub(super) fn set_paused(&mut self, launch: LaunchId, reason: Option<&str>) {
        self.ended_paused = None;
        match reason {
            Some(reason) => self.paused.insert(launch, readable_reason(reason)),
            None => self.paused.remove(&launch),
        };
    }

    /// The process of a feed has ended. That does not end an outage, so its pause is still reported.
    pub(super) fn feed_ended(&mut self, launch: LaunchId) {
        self.unreadable.remove(&launch);
        if let Some(reason) = self.paused.remove(&launch) {
            self.ended_paused = Some(reason);
        }
    }

    /// The queue is empty, so no message waits for a feed that has ended.
    pub(super) fn queue_emptied(&mut self) {
        self.ended_paused = None;
    }

    /// The warning about dead letters for an application whose dead-letter table cannot be read.
    pub(super) fn recent_dead_letters(
        &self,
        application: &Application,
        now: Instant,
        audience: Audience<'_>,
    ) -> Option<NewWarning> {
        let (_, reason) = self.last_dead_letter.as_ref().filter(|(at, _)| now < *at + UNSEEN_DEAD_LETTER)?;
        let app = &application.name;
        let reason = audience.reason(reason, application.kind.http().is_some());
        Some(NewWarning {
            id: WarningId::DeadLetters,
            text: format!(
                "messages of {app} have failed permanently ({} since the activator started); the latest: \
                 {reason}",
                self.dead_lettered
            ),
            cure: prose![
                "see the log; to keep and requeue such messages, create the dead-letter table with ",
                create_tables(),
                " or sql/05-dead-letters.sql, and add the activator's user to the role ssbroker_consumer",
            ]
            .into(),
        })
    }

    /// Only a failure to connect shows that an endpoint is down. Any other failure can also be the message's fault.
    fn pause_warning(&self, application: &Application, reason: &str) -> NewWarning {
        let app = &application.name;
        let on = &application.on;
        let is_http = application.kind.http().is_some();
        let blocked: usize = self.engines().map(|engine| engine.blocked_conversations()).sum();
        let is_down = is_http && is_unreachable(reason);

        if application.kind.runs_jobs() {
            let state = if is_down {
                format!("the endpoint of {app} is down")
            } else {
                format!("the jobs of {app} fail")
            };
            return NewWarning {
                id: WarningId::ConsumerPaused,
                text: format!("{state}, so each handler retries at most one job a second; the last error: {reason}"),
                cure: "check the handler and the systems it depends on; the first success restores the full speed".into(),
            };
        }

        if is_down {
            let blocked = counted(blocked, "conversation");
            return NewWarning {
                id: WarningId::ConsumerPaused,
                text: format!("the endpoint of {app} is down, which blocks {blocked} so far: {reason}"),
                cure: "check the endpoint and [app.http]; the activator keeps trying and resumes by itself"
                    .into(),
            };
        }

        let queue_word = QueueName::in_schema(&*on.schema, &*on.queue).map_or("QUEUE".to_owned(), shell_word);
        let (state, handler) = match is_http {
            true => (format!("messages for the endpoint of {app} wait"), "endpoint"),
            false => {
                (format!("the feed of {app} has paused because different messages fail in a row"), "handler")
            }
        };
        NewWarning {
            id: WarningId::ConsumerPaused,
            text: format!("{state}; {}; the last error: {reason}", describe_pause(blocked)),
            cure: Fix::from(prose![
                format!("check the {handler} and the systems it depends on; "),
                "the activator probes and resumes when a message succeeds; if the messages are bad, ",
                code(format!("ssbroker dlq add {queue_word} --failing --yes")),
                " moves them to the dead letters; ",
                WITHOUT_ORDER,
            ])
            .with_purpose(Purpose::FreeQueue),
        }
    }

    fn failure_warning(&self, application: &Application, audience: Audience<'_>) -> Option<NewWarning> {
        let run = self.failures.as_ref().filter(|run| run.needs_warning(clock::now()))?;
        let app = &application.name;
        let is_http = application.kind.http().is_some();
        let reason = audience.reason(&run.last_reason, is_http);
        let handler = if is_http { "endpoint" } else { "handler" };
        Some(NewWarning {
            id: WarningId::ConsumerFailing,
            text: format!(
                "{app} has handled no message for over a minute, and {} attempts have failed; the last error: {reason}",
                run.count
            ),
            cure: format!(
                "check the {handler} and the systems it depends on; the first success ends this warning"
            )
            .into(),
        })
    }

    fn lost_transaction_warning(&self, app: &str) -> Option<NewWarning> {
        let repeated = self.engines().find_map(|engine| engine.repeated_message())?;
        let (conversation, sequence) = repeated.message;
        Some(NewWarning {
            id: WarningId::TransactionLost,
            text: format!(
                "{app} has lost its connection {} times after it had passed message {sequence} of conversation \
                 {conversation} to its handler, and runs that message again each time",
                repeated.losses
            ),
            cure: "a proxy, gateway or firewall may have an idle limit that is shorter than the handler; raise that \
                   limit, or set jobs = true if the messages need no order, because a job keeps no transaction open".into(),
        })
    }

    fn denied_end_warning(&self, application: &Application) -> Option<NewWarning> {
        self.engines().any(|engine| engine.may_not_end()).then(|| NewWarning {
            id: WarningId::RightEndConversation,
            text: format!(
                "conversations of {} stay open, because the activator's login may not END CONVERSATION on {}",
                application.name, application.on
            ),
            cure: prose![
                "make the login's user the owner of the queue's service, because no GRANT helps; ",
                commands::check_live(),
                " prints the statements; the next conversation that ends clears this warning",
            ]
            .into(),
        })
    }

    /// The warnings about the feeds of `app`.
    pub(super) fn warnings(&self, application: &Application, audience: Audience<'_>) -> Vec<NewWarning> {
        let app = &application.name;
        let is_http = application.kind.http().is_some();
        let shown = |reason: &String| audience.reason(reason, is_http);

        // The engine of an endpoint runs all the time, whereas that of a feed can be left without a handler.
        let outage = match is_http {
            true => {
                self.engines().find_map(|engine| engine.pause_reason()).map(|reason| readable_reason(&reason))
            }
            false => self.paused.values().next().or(self.ended_paused.as_ref()).cloned(),
        };
        let outage = outage.as_ref().map(shown);

        let held = self.retry_after().map(|end| NewWarning {
            id: WarningId::ConsumerPaused,
            text: format!(
                "the endpoint of {app} has asked with Retry-After for no requests until {end}, so its messages wait{}",
                outage.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default()
            ),
            cure: prose!["wait, or end the wait with ", commands::resume(app)].into(),
        });
        let paused = outage.map(|reason| self.pause_warning(application, &reason));

        let gone = self.gone.as_ref().filter(|_| is_http).map(shown).map(|reason| NewWarning {
            id: WarningId::EndpointGone,
            text: format!("{app} is paused because {reason}"),
            cure: prose!["restore the endpoint or change http.url, then run ", commands::resume(app)].into(),
        });

        let feed_error = self.feed_error.as_ref().map(shown);
        let unreadable = self.unreadable.values().next().map(shown).or(feed_error).map(|reason| NewWarning {
            id: WarningId::CannotReceive,
            text: format!("cannot receive messages for {app}: {reason}"),
            cure: prose!["find the cause with ", commands::check_live(), "; the activator keeps trying"]
                .into(),
        });

        let kept =
            self.engines().find_map(|engine| engine.kept_error()).map(|it| readable_reason(&it.to_string()));
        let blocked = kept.as_ref().map(shown).map(|reason| NewWarning {
            id: WarningId::ConsumerBlocked,
            text: format!("{app} cannot dead-letter a message, so its conversation waits: {reason}"),
            cure: prose![
                "create the dead-letter table in the queue's database with ",
                create_tables(),
                " or sql/05-dead-letters.sql, and add the activator's user to the role ssbroker_consumer; the message \
                 stays in the queue until then",
            ]
            .into(),
        });

        let stalled = held.or(paused).or_else(|| self.failure_warning(application, audience));
        let denied_end = self.denied_end_warning(application);
        let repeated = self.lost_transaction_warning(app);
        [stalled, blocked, gone, repeated, unreadable, denied_end].into_iter().flatten().collect()
    }
}
