//! The links in the documents of the Linux packages lead to files that the packages contain.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Component, Path, PathBuf};
use std::process::Command;

use pulldown_cmark::{Event, Options, Parser, Tag};

use super::{read, root};

/// The source of each installed file, by `packaging/files`. Sources below `made/` are in the folder `made`.
fn installed_files(made: &Path) -> BTreeMap<PathBuf, PathBuf> {
    let mut files = BTreeMap::new();
    for entry in read("packaging/files").lines().filter(|line| line.starts_with("file")) {
        let words: Vec<&str> = entry.split_whitespace().collect();
        let target = Path::new(words[2]);

        for source in words[3..].iter().flat_map(|pattern| matches(pattern, made)) {
            let is_folder = words[2].ends_with('/');
            let path = if is_folder { target.join(source.file_name().unwrap()) } else { target.to_owned() };
            files.insert(path, source);
        }
    }
    files
}

/// The existing files of a pattern, which has at most one `*`, in its last part.
fn matches(pattern: &str, made: &Path) -> Vec<PathBuf> {
    let path = pattern.strip_prefix("made/").map_or_else(|| root().join(pattern), |name| made.join(name));
    let name = path.file_name().unwrap().to_str().unwrap();
    let Some((start, end)) = name.split_once('*') else { return vec![path] };

    let entries = fs::read_dir(path.parent().unwrap()).into_iter().flatten().map(Result::unwrap);
    let fits = |name: &str| name.starts_with(start) && name.ends_with(end);
    entries.filter(|entry| fits(entry.file_name().to_str().unwrap())).map(|entry| entry.path()).collect()
}

/// The files that a page links to or shows, without anchors.
fn linked_files(page: &str) -> Vec<String> {
    let links = Parser::new_ext(page, Options::ENABLE_TABLES).filter_map(|event| match event {
        Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) => Some(dest_url),
        _ => None,
    });
    let files = links.map(|link| link.split('#').next().unwrap().to_owned());
    files.filter(|file| !file.is_empty() && !file.contains(':')).collect()
}

fn without_dots(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for part in path.components() {
        if part == Component::ParentDir {
            plain.pop();
        } else {
            plain.push(part);
        }
    }
    plain
}

#[test]
fn every_link_of_an_installed_page_leads_to_an_installed_file() {
    crate::support::set_deadline();
    let made = tempfile::tempdir().unwrap();
    assert!(Command::new(root().join("packaging/relink")).arg(made.path()).status().unwrap().success());
    let files = installed_files(made.path());

    let mut links = Vec::new();
    for (page, source) in files.iter().filter(|(path, _)| path.extension().is_some_and(|it| it == "md")) {
        let linked = linked_files(&fs::read_to_string(source).unwrap());
        links.extend(linked.iter().map(|file| (page, without_dots(&page.with_file_name(file)))));
    }
    assert!(links.len() > 500, "found only {} links", links.len());

    links.retain(|(_, target)| !files.contains_key(target));
    assert!(links.is_empty(), "these pages link to files that are not installed: {links:#?}");
}
