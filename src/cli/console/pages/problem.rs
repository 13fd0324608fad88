//! A problem as a card, with its advice, the link to its page and the button that fixes it.

use maud::{Markup, html};

use super::parts::{WITH_COPY_BUTTONS, class, post_button};
use super::stored_list;
use crate::activator::fix_markup;
use crate::activator::text::address::Address;
use crate::cli::console::problems::{Health, Page, Problem, Remedy};
use crate::cli::console::stored::Store;
use crate::cli::console::visit::Visit;
use crate::diagnosis::fix::with_commands;
use crate::printable;

pub(super) fn card(visit: &Visit, problem: &Problem) -> Markup {
    let (tone, word) = match problem.health {
        Health::Stuck => (class(problem.health), "Stuck"),
        Health::Warning => (class(problem.health), "Warning"),
        Health::Unknown => (class(problem.health), "Unknown"),
        Health::Good => ("info", "Note"),
    };

    let fix = match &visit.console.state_dir {
        Some(folder) => Address::new(folder, None).complete(problem.fix.clone()),
        None => problem.fix.clone(),
    };
    let remedy = problem.remedy.as_ref().filter(|_| visit.can_change()).map(|it| remedy(visit, it));
    let link = problem.page.as_ref().and_then(|page| link(visit, page));

    html! {
        article class={ "finding " (tone) } {
            header { span class={ "badge " (tone) } { (word) } h2 { (problem.subject) } code { (problem.id) } }
            @for line in &problem.seen { p { (printable::lines(line)) } }
            (fix_markup::parts(&fix, WITH_COPY_BUTTONS))
            footer {
                @if let Some(remedy) = remedy { (remedy) }
                @if let Some((label, address)) = link { a.button href=(address) { (label) } }
                @if !problem.evidence.is_empty() {
                    details { summary { "Evidence" } p { (printable::line(&problem.evidence)) } }
                }
            }
        }
    }
}

pub(super) fn sentence(text: Option<&'static str>) -> Markup {
    html! { @if let Some(text) = text { (fix_markup::parts(&with_commands(text).into(), WITH_COPY_BUTTONS)) } }
}

fn remedy(visit: &Visit, remedy: &Remedy) -> Markup {
    let post = |path, name: &String, label| {
        post_button(visit, path, &[("name", name.clone()), ("back", visit.path.clone())], label, true)
    };
    let ask = |address: String, label: &str| html! { a.button.primary href=(address) { (label) } };
    match remedy {
        Remedy::EnableQueue(queue) => post("/queue/enable", queue, "Enable the queue"),
        Remedy::ResumeApplication(name) => post("/application/resume", name, "Resume"),
        Remedy::ResumeJobs(queue) => post_button(
            visit,
            "/retries/settings",
            &[("queue", queue.clone()), ("action", "resume".to_owned())],
            "Resume",
            true,
        ),
        Remedy::FreeQueue(queue) => ask(visit.link("/queue/free", &[("name", queue)]), "Free the queue…"),
        Remedy::RunRetries(queue) => {
            ask(visit.link("/retries/confirm", &[("queue", queue.as_str()), ("action", "run")]), "Run now…")
        }
    }
}

/// The label and address of a page. `None` on that page itself.
fn link(visit: &Visit, page: &Page) -> Option<(&'static str, String)> {
    let (label, path, field) = match page {
        Page::Database(name) => return Some(("Open the database", visit.overview_of(name))),
        Page::Queue(name) => ("Open the queue", "/queue", Some(("name", name))),
        Page::DeadLetters(queue) => {
            return Some(("Open the dead letters", stored_list::address_of_failed(visit, queue.as_deref())));
        }
        Page::Schedules => ("Open the schedules", "/schedules", None),
        Page::Unsent => ("Open the unsent messages", Store::Unsent.path(), None),
        Page::Retries(queue) => {
            ("Open the jobs and retries", "/retries", queue.as_ref().map(|it| ("queue", it)))
        }
        Page::Watch(name) => ("Open the watch", "/watch", Some(("name", name))),
        Page::Application(name) => ("Open the application", "/application", Some(("name", name))),
        Page::Applications => ("Open the applications", "/applications", None),
    };
    let is_here = visit.path == path && field.is_none_or(|(name, value)| visit.query.text(name) == value);
    (!is_here).then(|| (label, visit.link(path, field.as_slice())))
}
