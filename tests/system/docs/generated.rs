//! Keeps the generated blocks of a page equal to what the program says.
//!
//! A block stands between `<!-- generated: NAME -->` and `<!-- end -->`. The text around the blocks is written by hand.

use std::{collections::BTreeMap, env, fs};

use super::markdown::Page;

const START: &str = "<!-- generated: ";
const END: &str = "<!-- end -->";

/// If this variable is set, the tests rewrite their pages.
const UPDATE: &str = "UPDATE_PAGES";

/// Fails unless the page has exactly these blocks, with this content. `command` runs the calling test.
pub(super) fn check(name: &str, command: &str, mut blocks: BTreeMap<String, String>) {
    let page = Page::read(name);
    let mut parts = page.text.split(START);
    let mut text = parts.next().unwrap().to_owned();
    for part in parts {
        let (block, rest) = part.split_once(" -->").unwrap();
        let (_old, prose) = rest.split_once(END).unwrap_or_else(|| panic!("{name}: {block:?} has no {END}"));
        let content = blocks.remove(block).unwrap_or_else(|| panic!("{name}: {block:?} is unknown, or is there twice"));
        text += &format!("{START}{block} -->\n\n{}\n\n{END}{prose}", content.trim());
    }
    let missing: Vec<_> = blocks.keys().map(|block| format!("{START}{block} -->{END}")).collect();
    assert!(missing.is_empty(), "{name} needs a section with each of {missing:?}");

    if env::var_os(UPDATE).is_some() {
        return fs::write(page.path(), text).unwrap();
    }
    let difference = page.text.lines().zip(text.lines()).find(|(old, new)| old != new);
    let (old, new) = difference.unwrap_or_default();
    assert!(page.text == text, "{name} is out of date. Run `{UPDATE}=1 {command}`.\n   page: {old}\nprogram: {new}");
}

/// Returns a table in Markdown.
pub(super) fn table<const COLUMNS: usize>(head: [&str; COLUMNS], rows: &[[String; COLUMNS]]) -> String {
    let mut text = format!("| {} |\n{}|\n", head.join(" | "), "|---".repeat(COLUMNS));
    for row in rows {
        let cells: Vec<_> = row.iter().map(|cell| cell.trim().replace('|', "\\|")).collect();
        text += &format!("| {} |\n", cells.join(" | "));
    }
    text
}

/// Joins alternatives, as in "a, b or c".
pub(super) fn one_of(choices: &[String]) -> String {
    match choices {
        [first @ .., last] if !first.is_empty() => format!("{} or {last}", first.join(", ")),
        _ => choices.concat(),
    }
}
