//! Finds the Markdown pages of the repository and splits each into code blocks, links, headings and prose.

use std::fs;
use std::path::Path;

use pulldown_cmark::{CodeBlockKind, Event, Options, Parser, Tag, TagEnd};

/// Directories whose pages are checked, besides those in the root of the repository.
const DIRECTORIES: [&str; 9] = [
    "docs",
    "contributing",
    "samples",
    "sql",
    "activator-config",
    "emulator",
    "kerberos",
    "packaging",
    "src/client",
];

#[derive(Default)]
pub(super) struct Page {
    /// The path from the root of the repository.
    pub(super) path: String,
    pub(super) blocks: Vec<Block>,
    /// The destinations of links and images.
    pub(super) links: Vec<String>,
    pub(super) headings: Vec<String>,
    /// The contents of inline code.
    pub(super) code_spans: Vec<String>,
    /// All text outside code, with a line for each paragraph, heading, list item and table cell.
    pub(super) prose: String,
}

pub(super) struct Block {
    /// What follows the opening fence, such as `rust,no_run`. Empty for an indented block.
    pub(super) info: String,
    pub(super) code: String,
}

impl Block {
    pub(super) fn language(&self) -> &str {
        self.info.split(',').next().unwrap()
    }
}

impl Page {
    pub(super) fn read(path: &str) -> Self {
        let mut page = Self { path: path.to_owned(), ..Self::default() };
        let (mut in_block, mut in_heading) = (false, false);
        for event in Parser::new_ext(&read(path), Options::ENABLE_TABLES) {
            if let (true, Event::Text(text) | Event::Code(text)) = (in_heading, &event) {
                page.headings.last_mut().unwrap().push_str(text);
            }
            match event {
                Event::Start(Tag::CodeBlock(kind)) => {
                    let info =
                        if let CodeBlockKind::Fenced(info) = kind { info.to_string() } else { String::new() };
                    page.blocks.push(Block { info, code: String::new() });
                    in_block = true;
                }
                Event::Start(Tag::Heading { .. }) => {
                    page.headings.push(String::new());
                    in_heading = true;
                }
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => {
                    page.links.push(dest_url.to_string());
                }
                Event::End(
                    TagEnd::CodeBlock
                    | TagEnd::Heading(_)
                    | TagEnd::Paragraph
                    | TagEnd::Item
                    | TagEnd::TableCell,
                ) => {
                    (in_block, in_heading) = (false, false);
                    page.prose.push('\n');
                }
                Event::Text(text) if in_block => page.blocks.last_mut().unwrap().code.push_str(&text),
                Event::Text(text) => page.prose.push_str(&text),
                Event::Code(code) => {
                    page.code_spans.push(code.to_string());
                    page.prose.push('…');
                }
                Event::SoftBreak => page.prose.push(' '),
                _ => {}
            }
        }
        page
    }

    /// The code of the blocks in one language, in order.
    pub(super) fn code(&self, language: &str) -> Vec<&str> {
        self.blocks.iter().filter(|block| block.language() == language).map(|block| &*block.code).collect()
    }

    /// Whether a module includes the page in its documentation, which makes its examples doctests.
    pub(super) fn is_in_api_reference(&self) -> bool {
        self.path.starts_with("src/") && self.path.ends_with("/reference.md")
    }

    pub(super) fn is_in_book(&self) -> bool {
        self.path.starts_with("docs/")
    }
}

pub(super) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}

pub(super) fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

pub(super) fn pages() -> Vec<Page> {
    let mut paths = entries("");
    paths.extend(DIRECTORIES.into_iter().flat_map(files_below));
    let pages: Vec<Page> =
        paths.iter().filter(|path| path.ends_with(".md")).map(|path| Page::read(path)).collect();
    assert!(pages.len() > 30, "found only {} pages", pages.len());
    pages
}

/// The paths of all files below a directory, from the root of the repository.
pub(super) fn files_below(directory: &str) -> Vec<String> {
    let expand = |path: String| if root().join(&path).is_dir() { files_below(&path) } else { vec![path] };
    entries(directory).into_iter().flat_map(expand).collect()
}

fn entries(directory: &str) -> Vec<String> {
    let names = fs::read_dir(root().join(directory)).unwrap().map(|entry| entry.unwrap().file_name());
    let mut paths: Vec<String> =
        names.map(|name| Path::new(directory).join(name).display().to_string()).collect();
    paths.sort();
    paths
}
