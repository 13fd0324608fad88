//! The environment of a new process: a large shared set of variables, plus a few of its own.
//!
//! The shared variables are not copied for each launch. Pure.

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fmt;
use std::sync::Arc;

/// Environment variables by name. Values may be secrets, so `Debug` shows only the names.
#[derive(Clone, Default)]
pub(crate) struct Environment {
    shared: Arc<BTreeMap<OsString, OsString>>,
    own: BTreeMap<OsString, OsString>,
}

impl Environment {
    /// Returns a copy with these variables added. They replace existing variables with the same names.
    pub(crate) fn with(&self, variables: impl IntoIterator<Item = (OsString, OsString)>) -> Self {
        let mut extended = self.clone();
        extended.own.extend(variables);
        extended
    }

    pub(crate) fn get(&self, name: &str) -> Option<&OsStr> {
        let name = OsStr::new(name);
        self.own.get(name).or_else(|| self.shared.get(name)).map(OsString::as_os_str)
    }

    /// Names and values sorted by name, as Windows requires.
    pub(crate) fn variables(&self) -> Vec<(&OsString, &OsString)> {
        let mut all = Vec::with_capacity(self.shared.len() + self.own.len());
        let mut shared = self.shared.iter().peekable();
        for (name, value) in &self.own {
            all.extend(std::iter::from_fn(|| shared.next_if(|(other, _)| *other < name)));
            let _replaced = shared.next_if(|(other, _)| *other == name);
            all.push((name, value));
        }
        all.extend(shared);
        all
    }
}

impl<N: Into<OsString>, V: Into<OsString>> FromIterator<(N, V)> for Environment {
    fn from_iter<I: IntoIterator<Item = (N, V)>>(variables: I) -> Self {
        let shared = variables.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
        Self { shared: Arc::new(shared), own: BTreeMap::new() }
    }
}

impl fmt::Debug for Environment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.variables().into_iter().map(|(name, _)| name)).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::Environment;

    #[test]
    fn own_variables_replace_shared_ones_for_one_process_only_and_no_value_is_shown() {
        let shared = Environment::from_iter([("E", "1"), ("B", "2"), ("C", "3")]);
        let own = shared.with([("D", "4"), ("C", "5"), ("A", "6")].map(|it| (it.0.into(), it.1.into())));
        let values: String = own.variables().iter().map(|(_, value)| value.to_str().unwrap()).collect();
        assert_eq!(values, "62541");
        assert_eq!([own.get("C"), own.get("E"), shared.get("C")].map(Option::unwrap), ["5", "1", "3"]);
        assert_eq!(format!("{own:?}"), r#"["A", "B", "C", "D", "E"]"#);
    }
}
