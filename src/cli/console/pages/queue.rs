//! One queue: its state, its next messages, its conversations, and the messages that have yet to reach it.

use axum::response::Response;
use maud::{Markup, html};

use super::parts::{
    self, SAMPLE, age_or_dash, attachment, badge, empty, first_line, hidden_fields, known, loaded,
    message_body, moment, number, paged_table, post_button, properties, reason, table, tiles,
};
use super::{applications, chart, frame, missing, problem, retries, stored_list};
use crate::admin::repairs::RetryCount;
use crate::cli::console::actions::queue::MAX_FREED;
use crate::cli::console::job_list::Only;
use crate::cli::console::observation::QueueView;
use crate::cli::console::problems::Health;
use crate::cli::console::rates::{Outlook, Trend};
use crate::cli::console::reasons;
use crate::cli::console::stored::Store;
use crate::cli::console::visit::Visit;
use crate::cli::inspect::view::{DialogRow, OutboxRow};
use crate::client::inspect::snapshot::{Blocker, QUEUED_MESSAGES};
use crate::client::{Error, Message, QueueName, counted};
use crate::diagnosis::age;

/// The messages on one page.
const SHOWN: u32 = 20;
/// How many characters of each body are shown.
const BODY_LIMIT: usize = 2_000;

pub(super) fn address(visit: &Visit, queue: &QueueView) -> String {
    visit.link("/queue", &[("name", &queue.row.queue)])
}

/// A link to the queue with this quoted name, or any other name as it is.
pub(super) fn link_or_name(visit: &Visit, name: &str) -> Markup {
    match visit.seen().queue(name) {
        Some(queue) => html! { a href=(address(visit, queue)) { (queue.label) } },
        None => html! { (name) },
    }
}

/// How the queue's unfinished messages change. A job that fails has left the queue, but is not finished.
pub(super) fn trend(visit: &Visit, queue: &QueueView) -> Option<Trend> {
    let history = visit.poll.history();
    let rates = if queue.jobs().is_some() { &history.unfinished_rates } else { &history.depth_rates };
    rates.trend(queue.id)
}

/// `None` for a queue that is empty, or that has no trend yet.
pub(super) fn outlook(visit: &Visit, queue: &QueueView) -> Option<Outlook> {
    let unfinished = queue.unfinished().filter(|count| *count > 0)?;
    let trend = trend(visit, queue)?;
    if queue.is_paused() || queue.row.receive == Some(false) {
        return Some(Outlook::NotDraining);
    }
    Some(trend.outlook(unfinished, failed(visit, queue)))
}

/// The queue's messages and jobs that wait for another attempt, with the messages that they hold up.
fn failed(visit: &Visit, queue: &QueueView) -> i64 {
    let seen = visit.seen();
    let name = queue.row.queue.to_lowercase();
    let of_queue = |counts: &[RetryCount]| -> i64 {
        counts.iter().filter(|it| it.queue.to_lowercase() == name).map(|it| it.count).sum()
    };

    // A postponed job waits too, although it has not failed.
    let jobs = of_queue(&seen.waiting.jobs).max(queue.jobs().map_or(0, |jobs| jobs.waiting));
    let blockers = seen.snapshot.blockers.iter().filter(|it| it.queue == queue.id);
    let blocked: i64 = blockers.map(|it| 1 + it.behind).sum();
    jobs + blocked + of_queue(&seen.waiting.retries) + of_queue(&seen.waiting.requeued)
}

/// The jobs that have finished in the last minute.
pub(super) fn finished(queue: &QueueView) -> Markup {
    html! {
        @match queue.jobs().map(|jobs| jobs.finished_last_minute) {
            Some(Some(count)) => (number(count)),
            Some(None) => span.muted title="Enable it with ssbroker jobs set QUEUE --keep 1d" { "no history" },
            None => "–",
        }
    }
}

pub(super) fn change(visit: &Visit, queue: &QueueView) -> Markup {
    html! {
        @match trend(visit, queue).map(|trend| trend.last_minute) {
            None => span.muted title="Not measured yet" { "…" },
            Some(0) => "0",
            Some(rate) => { (if rate > 0 { "+" } else { "−" }) (number(rate.unsigned_abs())) },
        }
    }
}

pub(super) fn empty_in(visit: &Visit, queue: &QueueView) -> Markup {
    let are_all_running = queue.jobs().is_some_and(|jobs| Some(jobs.running) == queue.unfinished());
    html! {
        @match outlook(visit, queue) {
            None => "–",
            Some(_) if queue.is_paused() => span.muted { "paused" },
            Some(Outlook::EmptyIn(seconds)) => {
                (age(seconds))
                @if failed(visit, queue) > 0 { " " span.muted { "+ retries" } }
            },
            Some(Outlook::Retrying) => span.muted { "retrying" },
            Some(Outlook::NotDraining) if are_all_running => span.muted { "all running" },
            Some(Outlook::NotDraining) => span.muted { "not draining" },
        }
    }
}

pub(super) fn state(queue: &QueueView) -> &'static str {
    match queue.health {
        _ if queue.row.receive == Some(false) => "Disabled",
        Health::Stuck => "Stuck",
        _ if queue.is_paused() => "Paused",
        Health::Warning => "Warning",
        Health::Unknown => "Unknown",
        Health::Good => "Healthy",
    }
}

pub(super) fn readers(queue: &QueueView) -> Markup {
    match queue.readers() {
        Some(_) if queue.row.monitor.is_none() && queue.running_application().is_none() => html! {
            span.muted title="The server counts readers only for a queue with activation or an event notification" { "–" }
        },
        readers => known(readers),
    }
}

pub(in crate::cli::console) async fn page(visit: Visit) -> Response {
    let seen = visit.seen();
    let Some(queue) = seen.queue(visit.query.text("name")) else {
        return missing(&visit, "/", "No such queue");
    };

    let after = visit.query.parsed("after").unwrap_or(i64::MIN);
    let (messages, delayed) = tokio::join!(
        visit.read(messages_after(&visit, after, SHOWN + 1)),
        visit.read(visit.broker().admin().delayed_messages_for(Some(queue.id), retries::DELAYED + 1)),
    );

    let has_service = |names: [&String; 2]| names.iter().any(|name| queue.services.contains(name));
    let outbox: Vec<_> = seen.outbox.iter().filter(|row| has_service([&row.from, &row.to])).collect();
    let is_here =
        |row: &&DialogRow| queue.services.contains(if row.side == "initiator" { &row.from } else { &row.to });

    let content = html! {
        div #queue data-live {
            (summary(&visit, queue))
            @for each in seen.problems.iter().filter(|it| it.concerns(queue)).take(parts::PAGE) { (problem::card(&visit, each)) }
            (blockers(&visit, queue))
        }
        header.section { h2 { "Next messages" } a.button href=(visit.link_with(&[("after", None)])) { "Reload" } }
        (loaded(&messages, |messages| message_list(&visit, queue, messages)))
        (retries::delayed_list(&delayed))
        div #traffic data-live {
            (waiting_to_be_sent(&visit, &outbox))
            (conversations(&visit, &seen.dialogs.iter().filter(is_here).collect::<Vec<_>>()))
        }
    };
    frame(&visit, "/", &queue.label, &content)
}

pub(in crate::cli::console) async fn download(visit: Visit) -> Response {
    let position: i64 = visit.query.parsed("position").unwrap_or(i64::MIN);
    let found = visit.read(messages_after(&visit, position.saturating_sub(1), 1)).await;
    attachment(
        found.map(|found| found.into_iter().find(|(at, _)| *at == position).map(|(_, message)| message.body)),
    )
}

async fn messages_after(visit: &Visit, after: i64, count: u32) -> Result<Vec<(i64, Message)>, Error> {
    visit
        .broker()
        .admin()
        .first_arrivals(&QueueName::new(visit.query.text("name"))?.into(), after, count)
        .await
}

fn summary(visit: &Visit, queue: &QueueView) -> Markup {
    let row = &queue.row;
    let or_none = |names: &[String]| html! { @if names.is_empty() { "none" } @else { (names.join(", ")) } };
    let notified =
        row.notifies.iter().map(|service| format!("an event notification to the service {service}"));
    let activation: Vec<String> = row.activation.iter().cloned().chain(notified).collect();

    let mut facts = vec![("Services", or_none(&queue.services)), ("Activation", or_none(&activation))];
    if let Some(app) = &queue.application {
        let link = html! { a href=(applications::address(visit, app)) { (app.name) } };
        facts.push(("Application", link));
        facts.push(("Running handlers", html! { (app.running) " of " (app.max) }));
    }

    if row.outside > 0 {
        facts.push(("In the pump or requeued", html! { (number(row.outside)) " of its messages" }));
    }

    let list_of =
        |only: Only| visit.link("/retries", &[("queue", row.queue.as_str()), (Only::FIELD, only.word())]);
    if let Some(jobs) = queue.jobs() {
        let counts = format!("{} running, {} waiting", number(jobs.running), number(jobs.waiting + jobs.due));
        facts.push(("Jobs", html! { a href=(list_of(Only::Jobs)) { (counts) } }));
        facts.push(("Finished per minute", finished(queue)));
        facts.extend(jobs.limits().map(|limits| ("Limit", html! { (limits) })));
    }

    let dead_letters = stored_list::address_of_failed(visit, Some(&row.queue));
    for (title, address, total) in [
        ("Retries", list_of(Only::Retries), visit.seen().retries()),
        (Store::DeadLetters.title(), dead_letters, visit.seen().dead_letters()),
    ] {
        if total.count > 0 {
            facts.push((title, html! { a href=(address) { "Show those of this queue" } }));
        }
    }

    html! {
        header.page { h1 { (queue.label) } (badge(queue.health, state(queue))) }
        (tiles([
            ("Messages", known(row.messages)),
            ("Oldest", html! { (age_or_dash(row.oldest_seconds)) }),
            ("Change per minute", change(visit, queue)),
            ("Empty in", empty_in(visit, queue)),
            ("Readers", readers(queue)),
        ]))
        div.columns { (chart::large(visit, queue.id)) div.card { (properties(facts)) } }
    }
}

/// Lists the failed messages that block a queue, as `dlq add --failing` does, and asks for confirmation.
pub(in crate::cli::console) async fn confirm_freeing(visit: Visit) -> Response {
    if !visit.can_change() {
        return missing(&visit, "/", "No such page");
    }
    let Some(queue) = visit.seen().queue(visit.query.text("name")) else {
        return missing(&visit, "/", "No such page");
    };
    let list = async {
        visit.broker().dead_letters().list_failing(&QueueName::new(&queue.row.queue)?, MAX_FREED).await
    };
    let content = parts::confirming(&visit.read(list).await, |failing| {
        let listed: Vec<String> =
            failing.iter().map(|it| format!("{}/{}", it.conversation, it.sequence)).collect();
        let messages = counted(failing.len(), "failed message");
        let rows = failing.iter().take(SAMPLE).map(|it| {
            html! {
                th.wide scope="row" { (reason(&reasons::summary(&it.reason))) }
                td { code { (it.conversation) } }
                td.number data-label="Behind it" { (number(it.behind)) }
            }
        });
        let details = html! {
            p {
                "This moves " (messages) " to the dead letters, so that the later ones of their conversations are handled. "
                strong { "During an outage, it moves good messages." } " You can requeue them afterwards."
            }
            (table(&["Last error", "Conversation", "#Behind it"], rows))
            (parts::and_more(failing.len(), SAMPLE))
            p {
                "If more bad messages follow, it can also move those that fail next, until none has failed for five seconds or "
                (number(MAX_FREED)) " have moved."
            }
            (hidden_fields(&[("name", queue.row.queue.clone()), ("messages", listed.join(" "))]))
        };
        let buttons = html! {
            button name="action" value="failing" { "Also move those that fail next" }
            button.primary name="action" value="listed" { "Move " (messages) }
        };
        let action = visit.to("/queue/free");
        let back = address(&visit, queue);
        (!failing.is_empty())
            .then(|| parts::confirmation(&format!("Free {}", queue.label), &details, &buttons, action, back))
    });
    frame(&visit, "/", &queue.label, &content)
}

fn blockers(visit: &Visit, queue: &QueueView) -> Markup {
    let blockers: Vec<_> = visit.seen().snapshot.blockers.iter().filter(|it| it.queue == queue.id).collect();
    let row = |blocker: &Blocker| {
        let fields = [
            ("name", queue.row.queue.clone()),
            ("conversation", blocker.conversation.clone()),
            ("sequence", blocker.sequence.to_string()),
        ];
        html! {
            td { code.handle { (blocker.conversation.to_lowercase()) } }
            td.number data-label="Message" { (blocker.sequence) }
            td.number data-label="Counted attempts" { (blocker.attempts) }
            td.number data-label="Behind it" { (number(blocker.behind)) }
            td.wide { (reason(&reasons::summary(&blocker.reason))) }
            td.actions { (post_button(visit, "/queue/dead-letter", &fields, "Move to dead letters", false)) }
        }
    };
    html! {
        @if !blockers.is_empty() {
            h2 { "Blocked conversations" }
            (table(&["Conversation", "#Message", "#Counted attempts", "#Behind it", "Last error", parts::ACTIONS], blockers.into_iter().map(row)))
        }
    }
}

fn message_list(visit: &Visit, queue: &QueueView, messages: &[(i64, Message)]) -> Markup {
    let (shown, more) = messages.split_at(messages.len().min(SHOWN as usize));
    let download = |position: &i64| {
        visit.link("/queue/body", &[("name", &queue.row.queue), ("position", &position.to_string())])
    };
    html! {
        @if shown.is_empty() {
            (empty("No message is waiting", &html! { "Messages that a reader is handling are not shown." }))
        }
        @if queue.row.inside().is_some_and(|depth| depth > QUEUED_MESSAGES.into()) {
            p.notice { "These are the oldest of the first " (number(QUEUED_MESSAGES)) " messages that the server has stored, which are not always the oldest of all." }
        }
        @for (position, message) in shown {
            article.message {
                header {
                    h3 { (message.message_type) }
                    span.muted {
                        "message " (message.sequence_number) " of " code { (message.conversation.as_uuid()) }
                        " · priority " (message.priority)
                        @if let Some(at) = message.enqueued_at { " · " (moment(at)) }
                    }
                }
                (message_body(&message.body, BODY_LIMIT, &download(position)))
            }
        }
        @if let Some((position, _)) = shown.last().filter(|_| !more.is_empty()) {
            div.pager { a.button href=(visit.link_with(&[("after", Some(position.to_string()))])) rel="next" { "Next" } }
        }
    }
}

/// The messages in the transmission queue, in the pump's log, or overdue. Nothing if there are none.
pub(super) fn waiting_to_be_sent(visit: &Visit, rows: &[&OutboxRow]) -> Markup {
    let row = |row: &&OutboxRow| {
        html! {
            td { (row.from) } td { (row.to) } td { (row.place) }
            td.number { (number(row.messages)) }
            td.number { (age(row.oldest_seconds)) }
            td { (row.reason.map_or_else(|| first_line(&row.status), str::to_owned)) }
        }
    };
    html! {
        @if !rows.is_empty() {
            h2 #waiting { "Waiting to be sent" }
            (paged_table(visit, "waiting", &["From", "To", "Where", "#Messages", "#Oldest", "Why"], rows, row))
        }
    }
}

fn conversations(visit: &Visit, rows: &[&DialogRow]) -> Markup {
    let row = |row: &&DialogRow| {
        html! {
            td { (row.from) } td { (row.to) } td { (row.side) } td { (row.state) }
            td.number { (number(row.count)) }
            td { code { (row.example.to_lowercase()) } }
        }
    };
    html! {
        h2 #conversations { "Conversations" }
        @if rows.is_empty() {
            (empty("No conversations", &html! { "They appear when a service of this queue sends or receives a message." }))
        } @else {
            (paged_table(visit, "dialogs", &["From", "To", "Side here", "State", "#Count", "Example"], rows, row))
        }
    }
}
