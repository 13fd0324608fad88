//! One request for a page: its database and parameters, the latest snapshot, its links, and reads with a time limit.

use std::str::FromStr;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

use axum::extract::FromRequestParts;
use axum::http::Uri;
use axum::http::request::Parts;
use axum::response::Response;
use tokio::time::Instant;

use super::observation::Observation;
use super::poll::{Poll, Polled};
use super::tasks::Progress;
use super::{Console, pages};
use crate::cli::exit::CliError;
use crate::cli::terminal;
use crate::client::Broker;

/// The time limit for the reads of one part of a page.
const READ_TIMEOUT: Duration = Duration::from_secs(20);
/// The limit for all reads of a page that shows a running action, so that a stalled server does not hide that action.
const READ_TIMEOUT_DURING_ACTION: Duration = Duration::from_secs(2);
/// The header that the page's script sends when it refreshes the live parts.
const REFRESH_HEADER: &str = "x-console-refresh";
/// The parameter that names a database other than that of the connection. It is in every address and not in a
/// cookie, so that a switch in one tab cannot redirect the actions of another.
const DATABASE: &str = "database";
/// The parameter with the number of the action that led to a page.
pub(super) const TASK: &str = "task";

/// The parameter with the filter of the list on which an action began, so that the action can lead back to it.
const LIST: &str = "list";

/// The fields of a query string or a form.
#[derive(Clone, Debug, Default)]
pub(super) struct Fields(Vec<(String, String)>);

impl Fields {
    pub(super) fn parse(encoded: &[u8]) -> Self {
        Self(form_urlencoded::parse(encoded).into_owned().collect())
    }

    pub(super) fn of_query(uri: &Uri) -> Self {
        Self::parse(uri.query().unwrap_or_default().as_bytes())
    }

    pub(super) fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(key, _)| key == name).map(|(_, value)| value.as_str())
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.all(name).next()
    }

    /// A field's value, or an empty text.
    pub(super) fn text(&self, name: &str) -> &str {
        self.get(name).unwrap_or_default()
    }

    /// `None` if the field is missing or invalid.
    pub(super) fn parsed<T: FromStr>(&self, name: &str) -> Option<T> {
        self.get(name)?.parse().ok()
    }

    /// The fields of the list on which an action began. Without a [`list_field`], they are the page's own.
    pub(super) fn of_list(&self) -> Self {
        self.get(LIST).map_or_else(|| self.clone(), |list| Self::parse(list.as_bytes()))
    }

    fn except(&self, names: &[&str]) -> impl Iterator<Item = (&str, &str)> {
        let fields = self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        fields.filter(move |(name, _)| !names.contains(name))
    }
}

/// Carries the fields of a list through the pages of an action, which may select only some of its rows.
pub(super) fn list_field(fields: &[(&str, String)]) -> (&'static str, String) {
    (LIST, form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish())
}

/// The address of the page `to` as seen from the page `from`.
///
/// All addresses are relative, so the console works under whatever path a proxy gives it.
fn address<'a>(from: &str, to: &str, fields: impl IntoIterator<Item = (&'a str, &'a str)>) -> String {
    let root = match from.matches('/').count() {
        0 | 1 => "./".to_owned(),
        depth => "../".repeat(depth - 1),
    };
    let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).finish();
    format!("{root}{}{}{query}", to.trim_start_matches('/'), if query.is_empty() { "" } else { "?" })
}

/// The address of a request without its token.
pub(super) fn without_token(uri: &Uri) -> String {
    address(uri.path(), uri.path(), Fields::of_query(uri).except(&["token"]))
}

/// What was read for a part of a page, or the explanation to show in its place.
pub(super) type Loaded<T> = Result<T, String>;

pub(super) struct Visit {
    pub(super) console: Arc<Console>,
    /// The poll of the database that the page is about.
    pub(super) poll: Arc<Poll>,
    pub(super) polled: Polled,
    pub(super) query: Fields,
    /// The progress of the action that led here. It is read before the snapshot, so a page that reports an outcome also
    /// shows its effect.
    pub(super) progress: Option<Progress>,
    pub(super) path: String,
    is_refresh: bool,
    began: Instant,
    /// When the first part was read that does not update by itself.
    read_at: OnceLock<SystemTime>,
}

impl FromRequestParts<Arc<Console>> for Visit {
    type Rejection = Response;

    async fn from_request_parts(parts: &mut Parts, console: &Arc<Console>) -> Result<Self, Response> {
        let query = Fields::of_query(&parts.uri);
        let progress = query.parsed(TASK).and_then(|number| console.tasks.progress(number));
        let (poll, problem) = match console.databases.open(query.get(DATABASE)).await {
            Ok(poll) => (poll, None),
            Err(error) => (console.databases.home(), Some(terminal::chain(&error))),
        };
        let visit = Self {
            console: Arc::clone(console),
            polled: poll.latest().await,
            poll,
            query,
            progress,
            path: parts.uri.path().to_owned(),
            is_refresh: parts.headers.contains_key(REFRESH_HEADER),
            began: Instant::now(),
            read_at: OnceLock::new(),
        };
        match problem {
            None => Ok(visit),
            Some(problem) => Err(pages::no_database(&visit, &problem)),
        }
    }
}

impl Visit {
    pub(super) fn seen(&self) -> &Observation {
        &self.polled.observation
    }

    pub(super) fn broker(&self) -> &Broker {
        self.poll.broker()
    }

    pub(super) fn can_change(&self) -> bool {
        !self.console.access.is_read_only
    }

    /// The field that keeps a link or a form in this database.
    pub(super) fn database_field(&self) -> Option<(&'static str, &str)> {
        let is_home = Arc::ptr_eq(&self.poll, &self.console.databases.home());
        (!is_home).then(|| (DATABASE, self.seen().snapshot.database()))
    }

    /// The address of a page about this database.
    pub(super) fn to(&self, path: &str) -> String {
        address(&self.path, path, self.database_field())
    }

    /// Like `to`, with query parameters.
    pub(super) fn link(&self, path: &str, fields: &[(&str, impl AsRef<str>)]) -> String {
        let fields = fields.iter().map(|(name, value)| (*name, value.as_ref()));
        address(&self.path, path, fields.chain(self.database_field()))
    }

    /// The address of this page with these parameters changed or, for `None`, removed.
    pub(super) fn link_with(&self, changed: &[(&str, Option<String>)]) -> String {
        let replaced: Vec<&str> = changed.iter().map(|(name, _)| *name).chain([TASK]).collect();
        let new = changed.iter().filter_map(|(name, value)| Some((*name, value.as_deref()?)));
        address(&self.path, &self.path, self.query.except(&replaced).chain(new))
    }

    /// The address of a database's overview.
    pub(super) fn overview_of(&self, database: &str) -> String {
        address(&self.path, "/", [(DATABASE, database)])
    }

    /// The address of the stylesheet, the script or the icon.
    pub(super) fn asset(&self, path: &str) -> String {
        address(&self.path, path, [])
    }

    /// `None` if the page has read nothing apart from the poll.
    pub(super) fn read_at(&self) -> Option<SystemTime> {
        self.read_at.get().copied()
    }

    /// Reads from the server for a part of the page that does not update by itself. A refresh reads nothing, so an
    /// open tab adds no load.
    pub(super) async fn read<T, E>(&self, read: impl Future<Output = Result<T, E>>) -> Loaded<T>
    where
        CliError: From<E>,
    {
        if self.is_refresh {
            return Err(String::new());
        }

        self.read_at.get_or_init(SystemTime::now);
        if self.polled.failure.as_ref().is_some_and(|failure| failure.is_unreachable) {
            return Err("The server cannot be reached. Reload this page when it is back.".to_owned());
        }

        // The script reloads the page when the action has ended.
        let is_acting = matches!(self.progress, Some(Progress::Running { .. }));
        let deadline =
            if is_acting { self.began + READ_TIMEOUT_DURING_ACTION } else { Instant::now() + READ_TIMEOUT };
        match tokio::time::timeout_at(deadline, read).await {
            Ok(outcome) => outcome.map_err(|error| terminal::chain(&CliError::from(error))),
            Err(_elapsed) if is_acting => {
                Err("This part is read again when the action has ended.".to_owned())
            }
            Err(_elapsed) => {
                Err(format!("The server did not answer within {} seconds.", READ_TIMEOUT.as_secs()))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::without_token;

    #[test]
    fn signing_in_keeps_the_path_and_stays_on_the_site() {
        for (request, location) in [
            ("/?token=t", "./"),
            ("/dead-letters/message?id=7&token=t", "../dead-letters/message?id=7"),
            ("//other.example/?token=t", "../../other.example/"),
            ("/https:other.example?token=t", "./https:other.example"),
        ] {
            assert_eq!(without_token(&request.parse().unwrap()), location);
        }
    }
}
