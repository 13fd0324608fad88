//! The console's addresses, and the headers of every response.

use std::sync::Arc;

use axum::Router;
use axum::extract::{DefaultBodyLimit, Request, State};
use axum::http::header::{
    CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, REFERRER_POLICY, SET_COOKIE, X_CONTENT_TYPE_OPTIONS,
};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};

use super::access::Decision;
use super::pages::{
    applications, find, job, job_queues, map, overview, queue, retries, retries_confirm, schedules,
    stored_list, stored_message, watches,
};
use super::visit::{Fields, without_token};
use super::{Console, actions, body, pages};
use crate::activator::STYLE;

const SCRIPT: &str = include_str!("assets/console.js");
const ICON: &str = include_str!("assets/icon.svg");

const POLICY: &str = "default-src 'none'; style-src 'self'; script-src 'self'; img-src 'self'; connect-src 'self'; \
    form-action 'self'; base-uri 'none'; frame-ancestors 'none'";

/// Fits the largest editable body, in which one byte can take nine characters when form-encoded, and the longest id
/// list.
const FORM_LIMIT: usize = 10 * body::EDITABLE_BYTES;

pub(super) fn router(console: &Arc<Console>) -> Router {
    let asset = |media_type, text| get(move || async move { ([(CONTENT_TYPE, media_type)], text) });
    Router::new()
        .route("/", get(overview::overview))
        .route("/findings", get(overview::findings))
        .route("/find", get(find::page))
        .route("/map", get(map::page))
        .route("/queue", get(queue::page))
        .route("/queue/body", get(queue::download))
        .route("/queue/dead-letter", post(actions::queue::dead_letter))
        .route("/queue/enable", post(actions::queue::enable))
        .route("/queue/free", get(queue::confirm_freeing).post(actions::queue::free))
        .route("/retries", get(retries::page))
        .route("/retries/confirm", get(retries_confirm::page))
        .route("/retries/job", get(job::page))
        .route("/retries/body", get(job::download))
        .route("/retries/settings", get(job_queues::page).post(actions::retries::steer))
        .route("/retries/change", post(actions::retries::change))
        .route("/schedules", get(schedules::page))
        .route("/schedules/confirm", get(schedules::confirm))
        .route("/schedules/change", post(actions::schedules::change))
        .route("/watches", get(watches::list))
        .route("/watch", get(watches::one))
        .route("/applications", get(applications::list))
        .route("/application", get(applications::one))
        .route("/application/pause", post(actions::application::pause))
        .route("/application/resume", post(actions::application::resume))
        .route("/{store}", get(stored_list::page))
        .route("/{store}/confirm", get(stored_list::confirm))
        .route("/{store}/change", post(actions::stored::change))
        .route("/{store}/message", get(stored_message::page).post(actions::stored::edit))
        .route("/{store}/body", get(stored_message::download))
        .route("/console.css", asset("text/css; charset=utf-8", STYLE))
        .route("/console.js", asset("text/javascript; charset=utf-8", SCRIPT))
        .route("/icon.svg", asset("image/svg+xml", ICON))
        .fallback(pages::not_found)
        .layer(DefaultBodyLimit::max(FORM_LIMIT))
        .layer(middleware::from_fn_with_state(Arc::clone(console), guard))
        .with_state(Arc::clone(console))
}

async fn guard(State(console): State<Arc<Console>>, request: Request, next: Next) -> Response {
    let query = Fields::of_query(request.uri());
    let response = match console.access.decide(request.method(), query.get("token"), request.headers()) {
        Decision::Allow => next.run(request).await,
        Decision::SignIn(cookie) => {
            ([(SET_COOKIE, cookie)], Redirect::to(&without_token(request.uri()))).into_response()
        }
        Decision::Deny(status, reason) => (status, format!("{reason}\n")).into_response(),
    };
    let headers = [
        (CONTENT_SECURITY_POLICY, POLICY),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (CACHE_CONTROL, "no-store"),
        // With `no-referrer`, a browser would send `Origin: null` with the console's own forms.
        (REFERRER_POLICY, "same-origin"),
    ];
    (headers, response).into_response()
}
