//! Compares docs/commands.md with `symphony --help`.

use super::{markdown::Page, reader::Place};

/// Both must have the same groups, with the same commands in the same order.
pub(super) fn the_list_is_that_of_the_help() {
    let help = Place::new().run("symphony --help");
    let mut in_help = Vec::new();
    for group in help.split("\n\n").filter(|paragraph| paragraph.starts_with("Commands")) {
        let (heading, rows) = group.split_once(":\n").unwrap();
        // A wrapped description is indented further, and so has no name.
        let names = rows.lines().filter_map(|row| row.strip_prefix("  ")?.split(' ').next());
        in_help.push(heading);
        in_help.extend(names.filter(|name| !name.is_empty()));
    }

    let page = Page::read("docs/commands.md");
    let on_page = page
        .text
        .lines()
        .filter_map(|line| line.strip_prefix("## ").or_else(|| line.strip_prefix("| [`")?.split('`').next()));
    assert_eq!(on_page.collect::<Vec<_>>(), in_help);
}
