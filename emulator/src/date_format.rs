//! `SET DATEFORMAT` of the running request.
//!
//! Text is converted to dates in expressions, assignments, arguments and inserts, by functions that have no access to
//! the session. The setting is therefore stored in the task that runs the request.

use std::cell::Cell;

/// The orders of month, day and year. The first is the default.
pub(crate) const FORMATS: [&str; 6] = ["mdy", "dmy", "ymd", "ydm", "myd", "dym"];

tokio::task_local! {
    static FORMAT: Cell<&'static str>;
}

/// The format with this name. Any other name, such as a language, gives the default.
pub(crate) fn by_name(name: &str) -> &'static str {
    FORMATS.into_iter().find(|format| format.eq_ignore_ascii_case(name)).unwrap_or(FORMATS[0])
}

/// Runs a request that begins with this setting.
pub(crate) fn scope<F: Future>(format: &'static str, request: F) -> impl Future<Output = F::Output> {
    FORMAT.scope(Cell::new(format), request)
}

/// Changes the setting for the rest of the request.
pub(crate) fn set(format: &'static str) {
    // Outside a request no text is converted.
    let _ = FORMAT.try_with(|setting| setting.set(format));
}

/// One of [`FORMATS`].
pub(crate) fn current() -> &'static str {
    FORMAT.try_with(Cell::get).unwrap_or(FORMATS[0])
}
