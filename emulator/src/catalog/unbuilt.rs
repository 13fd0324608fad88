//! Views of the schema `sys` that SQL Server has and that are not there, so that they are refused (40510)
//! rather than said not to exist (208).

/// Whether SQL Server has such a view.
pub(crate) fn is_unbuilt(schema: Option<&str>, name: &str) -> bool {
    let in_sys = schema.is_some_and(|schema| schema.eq_ignore_ascii_case("sys"));
    in_sys && UNBUILT.iter().any(|known| known.eq_ignore_ascii_case(name))
}

/// Their names; one that is built loses its line.
const UNBUILT: &[&str] = &["sysindexes"];

#[cfg(test)]
mod tests {
    use super::{UNBUILT, is_unbuilt};
    use crate::catalog::find;

    #[test]
    fn no_view_that_is_there_is_listed() {
        let there: Vec<_> = UNBUILT.iter().filter(|name| find(Some("sys"), name).is_some()).collect();
        assert!(there.is_empty(), "{there:?}");
    }

    #[test]
    fn only_views_of_the_server_count() {
        assert!(is_unbuilt(Some("SYS"), "Sysindexes"));
        assert!(!is_unbuilt(Some("sys"), "nothing"));
        assert!(!is_unbuilt(None, "sysindexes"));
    }
}
