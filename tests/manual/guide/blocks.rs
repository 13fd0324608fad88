//! Hands out the code blocks of a page in reading order, so that a test can skip none unnoticed.

use std::collections::VecDeque;

use crate::manual::page::{Block, Page};

pub(super) struct Blocks {
    path: &'static str,
    unread: VecDeque<Block>,
}

impl Blocks {
    pub(super) fn of(path: &'static str) -> Self {
        Self { path, unread: Page::read(path).blocks.into() }
    }

    /// Only the blocks in one language, for a page whose other blocks have tests of their own.
    pub(super) fn of_language(path: &'static str, language: &str) -> Self {
        let mut blocks = Self::of(path);
        blocks.unread.retain(|block| block.language() == language);
        blocks
    }

    /// The next block, which must be in this language.
    #[track_caller]
    pub(super) fn next(&mut self, language: &str) -> String {
        let Some(block) = self.unread.pop_front() else { panic!("{} has no further block", self.path) };
        assert_eq!(block.language(), language, "the next block of {} is:\n{}", self.path, block.code);
        block.code
    }

    /// Checks that the next block is the whole module `name` in the source `copies`.
    #[track_caller]
    pub(super) fn next_is_module(&mut self, copies: &str, name: &str) {
        let code = self.next("rust");
        let module = format!("mod {name} {{\n{code}}}");
        assert!(
            without_layout(copies).contains(&without_layout(&module)),
            "copy this block of {} into the test:\n{module}",
            self.path
        );
    }

    /// Checks that the next block is the end of a file that another test or a sample has.
    #[track_caller]
    pub(super) fn next_ends_file(&mut self, source: &str) {
        let code = self.next("rust");
        assert!(source.ends_with(&code), "{} has another program:\n{code}", self.path);
    }

    /// Checks that the test has read the whole page.
    #[track_caller]
    pub(super) fn finish(self) {
        let unread: Vec<String> = self.unread.into_iter().map(|block| block.code).collect();
        assert!(unread.is_empty(), "no test runs these blocks of {}:\n{}", self.path, unread.join("\n"));
    }
}

/// Removes what rustfmt may change in a copy, and the visibility that the copy needs.
fn without_layout(code: &str) -> String {
    code.replace("pub(crate) ", "").replace(|letter: char| letter.is_whitespace() || letter == ',', "")
}
