//! Compares the table of commands in docs/configuration.md with `symphony --help`.

use super::{markdown::Page, reader::Place};

/// Both must have the same groups, with the same commands in the same order.
pub(super) fn the_list_is_that_of_the_help() {
    let help = Place::new().run("symphony --help");
    let mut in_help = Vec::new();
    for group in help.split("\n\n").filter(|paragraph| paragraph.starts_with("Commands")) {
        let (heading, rows) = group.split_once(":\n").unwrap();
        // A wrapped description is indented further, and so has no name.
        let names = rows.lines().filter_map(|row| row.strip_prefix("  ")?.split(' ').next());
        in_help.push(heading.trim_start_matches("Commands to "));
        in_help.extend(names.filter(|name| !name.is_empty()));
    }

    let page = Page::read("docs/configuration.md");
    let (_, table) = page.text.split_once("| commands to | names |\n|---|---|\n").unwrap();
    let mut on_page = Vec::new();
    for row in table.lines().map_while(|line| line.strip_prefix("| ")) {
        let (purpose, links) = row.split_once(" | ").unwrap();
        on_page.push(purpose);
        on_page.extend(links.split('`').skip(1).step_by(2));
    }
    assert_eq!(on_page, in_help);
}
