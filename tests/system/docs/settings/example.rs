//! Reads the comments of `symphony.example.toml`.
//!
//! A comment stands directly above its key or table, which may be commented out itself. It may end with `Default: ….`
//! and then with `Roles: ….` A line `- NAME: …` in it describes a key inside the value.

use std::collections::BTreeMap;

use crate::docs::markdown::Page;

const FILE: &str = "node-linux/symphony.example.toml";

/// What the file says about a key or a table.
pub(super) struct Comment {
    /// The meaning, in Markdown.
    pub(super) text: String,
    /// A default that depends on other things, in words.
    pub(super) default: Option<String>,
    pub(super) roles: Option<String>,
    /// The value of the key in the file.
    pub(super) value: Option<String>,
}

/// The comments, by paths such as `node.id`.
#[derive(Default)]
pub(super) struct Example {
    keys: BTreeMap<String, Comment>,
    tables: BTreeMap<String, Comment>,
}

impl Example {
    pub(super) fn read() -> Self {
        let mut example = Self::default();
        let mut table = String::new();
        let mut comment = Vec::new();
        let file = Page::read(FILE);
        for line in file.text.lines().map(|line| line.trim_start_matches(['#', ' '])) {
            let assignment = line.split_once(" = ").filter(|(key, _)| is_path(key));
            if let Some((key, value)) = assignment {
                let path = format!("{table}.{key}");
                let comment = example.describe(&path, &comment, Some(value));
                example.keys.entry(path).or_insert(comment);
            } else if line.starts_with('[') && is_path(line.trim_matches(['[', ']'])) {
                table = line.trim_matches(['[', ']']).to_owned();
                let comment = example.describe(&table, &comment, None);
                example.tables.insert(table.clone(), comment);
            } else if !line.is_empty() {
                comment.push(line);
                continue;
            }
            comment.clear();
        }
        example
    }

    /// Returns the comment of a key, or else that of a table.
    pub(super) fn comment(&self, path: &str) -> &Comment {
        let comment = self.keys.get(path).or(self.tables.get(path)).filter(|comment| !comment.text.is_empty());
        comment.unwrap_or_else(|| panic!("{FILE} has no comment on {path}"))
    }

    /// Returns the comment of a table, if it names roles.
    pub(super) fn heading(&self, path: &str) -> Option<&Comment> {
        self.tables.get(path).filter(|comment| comment.roles.is_some())
    }

    /// Returns the comment in these lines, and stores those on the inner keys.
    fn describe(&mut self, path: &str, lines: &[&str], value: Option<&str>) -> Comment {
        let mut own = Vec::new();
        for line in lines {
            match line.strip_prefix("- ").and_then(|line| line.split_once(": ")) {
                Some((key, text)) => drop(self.keys.insert(format!("{path}.{key}"), Comment::parse(text, None))),
                None => own.push(*line),
            }
        }
        Comment::parse(&own.join(" "), value)
    }
}

impl Comment {
    fn parse(text: &str, value: Option<&str>) -> Self {
        let (text, roles) = split_ending(text, " Roles: ");
        let (text, default) = split_ending(text, " Default: ");
        let words: Vec<_> = text.split(' ').map(link_page).collect();
        Self { text: words.join(" "), default, roles, value: value.map(str::to_owned) }
    }
}

fn is_path(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|letter| letter.is_ascii_lowercase() || matches!(letter, '_' | '.'))
}

/// Splits the last sentence off, if it begins with `label`.
fn split_ending<'a>(text: &'a str, label: &str) -> (&'a str, Option<String>) {
    match text.split_once(label) {
        Some((text, ending)) => (text, Some(ending.trim_end_matches('.').to_owned())),
        None => (text, None),
    }
}

/// Turns a word such as `docs/feeds.md` into a link.
fn link_page(word: &str) -> String {
    match word.strip_prefix("docs/").and_then(|word| word.split_once(".md")) {
        Some((page, punctuation)) => format!("[{page}.md]({page}.md){punctuation}"),
        None => word.to_owned(),
    }
}
