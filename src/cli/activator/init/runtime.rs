//! The module `ssbroker_runtime` that the generated programs import, and the version of a user's copy. Pure.

use std::cmp::Ordering;

const VERSION: &str = env!("CARGO_PKG_VERSION");
/// In a module, the version of the program that wrote it follows these words.
const MARK: &str = "Written by ssbroker ";

pub(super) const PYTHON: Runtime = Runtime {
    file: "ssbroker_runtime.py",
    source: include_str!("python/ssbroker_runtime.py"),
    declarations: None,
};

pub(super) const NODE: Runtime = Runtime {
    file: "ssbroker_runtime.mjs",
    source: include_str!("node/ssbroker_runtime.mjs"),
    declarations: Some(("ssbroker_runtime.d.mts", include_str!("node/ssbroker_runtime.d.mts"))),
};

pub(super) struct Runtime {
    pub(super) file: &'static str,
    source: &'static str,
    /// The name and the text of its file for TypeScript.
    declarations: Option<(&'static str, &'static str)>,
}

impl Runtime {
    /// The name and the text of each file.
    pub(super) fn files(&self) -> Vec<(String, String)> {
        let module = self.source.replacen(&format!("{MARK}VERSION"), &format!("{MARK}{VERSION}"), 1);
        let mut files = vec![(self.file.to_owned(), module)];
        files.extend(self.declarations.map(|(name, text)| (name.to_owned(), text.to_owned())));
        files
    }
}

/// Compares the version of a module with that of the program. The first modules had no version.
pub(super) fn compare_version(module: &str) -> Ordering {
    let version = module.split_once(MARK).map_or("", |(_, rest)| rest);
    numbers(version).cmp(&numbers(VERSION))
}

fn numbers(version: &str) -> Vec<u32> {
    version.split(|it: char| !it.is_ascii_digit()).take(3).map_while(|part| part.parse().ok()).collect()
}
