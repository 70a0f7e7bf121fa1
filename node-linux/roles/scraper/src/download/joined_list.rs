//! Joins the pages of a list into one file: the first page, with the rows of the others behind its own.
//!
//! For example, `{"total": 3, "items": [a, b]}` and `{"total": 3, "items": [c]}` become
//! `{"total": 3, "items": [a, b,c]}`. Only the bytes of the rows are copied. All else is from the first page.

use super::{
    json_page,
    list_page::{Format, ListPage},
    paging::is_part_of_error,
    row_count::RowCount,
};

/// The pages of a list so far.
pub(super) struct JoinedList {
    first: ListPage,
    /// For each part of the first page, the rows of the later pages.
    additions: Vec<Vec<u8>>,
    pub(super) pages: usize,
    pub(super) rows: RowCount,
}

impl JoinedList {
    pub(super) fn new(first: ListPage) -> Self {
        let additions = vec![Vec::new(); first.structure.parts.len()];
        Self { rows: first.structure.rows.clone(), first, additions, pages: 1 }
    }

    pub(super) fn format(&self) -> Format {
        self.first.format
    }

    /// Returns the size of the file, in bytes.
    pub(super) fn size(&self) -> usize {
        self.first.body.len() + self.additions.iter().map(Vec::len).sum::<usize>()
    }

    /// Returns whether a page has rows like the first. An error that is sent with the status 200 has none.
    pub(super) fn is_continued_by(&self, page: &ListPage) -> bool {
        let main = self.first.structure.parts.iter().max_by_key(|part| part.range.len());
        let own = page.structure.parts.iter().find(|part| main.is_some_and(|main| main.name == part.name));
        let Some((main, own)) = main.zip(own).filter(|_| page.format == self.format()) else { return false };
        let rows = page.rows_of(own);
        if !matches!(self.format(), Format::Json | Format::JsonLines) || rows.trim_ascii().is_empty() {
            return true;
        }
        let Some(first) = json_page::first_names(self.first.rows_of(main)) else { return true };
        json_page::first_names(rows).is_some_and(|names| is_like_row(&names, &first))
    }

    /// Adds the rows of a page that [continues](Self::is_continued_by) the list.
    pub(super) fn add(&mut self, page: &ListPage) {
        for (part, addition) in self.first.structure.parts.iter().zip(&mut self.additions) {
            let own = page.structure.parts.iter().find(|own| own.name == part.name);
            let Some(rows) = own.map(|own| page.rows_of(own)).filter(|rows| !rows.trim_ascii().is_empty()) else {
                continue;
            };

            let is_first_row = addition.is_empty() && self.first.rows_of(part).trim_ascii().is_empty();
            let before = if addition.is_empty() { self.first.body.get(..part.range.end) } else { Some(&**addition) };
            let has_line_end = before.and_then(<[u8]>::last).is_some_and(|last| matches!(last, b'\r' | b'\n'));
            match self.first.format {
                Format::Json if !is_first_row => addition.push(b','),
                Format::JsonLines | Format::Text if !has_line_end => addition.push(b'\n'),
                _ => {}
            }
            addition.extend_from_slice(rows);
        }
        self.pages += 1;
        self.rows.add_page(&page.structure.rows);
    }

    /// Returns the file. A single page stays as it is.
    pub(super) fn into_file(self) -> Vec<u8> {
        let mut file = self.first.body;
        // From the end, so that the places of the earlier parts stay.
        for (part, addition) in self.first.structure.parts.iter().zip(self.additions).rev() {
            file.splice(part.range.end..part.range.end, addition);
        }
        file
    }
}

/// Returns whether an object is a row like the `first`, by the names of their members.
///
/// One shared name is enough, unless the object looks like an error: `{"code": …, "message": …}` shares `code` with a
/// product, but has a further member, and only names that errors have.
fn is_like_row(names: &[String], first: &[String]) -> bool {
    let shared = names.iter().filter(|name| first.contains(name)).count();
    let is_error = shared < names.len() && names.iter().all(|name| is_part_of_error(name));
    first.is_empty() || (shared > 0 && !is_error)
}

#[cfg(test)]
mod tests {
    use super::{super::seen_rows::SeenRows, *};

    /// Returns the joined pages; none if one does not continue the list.
    fn joined(pages: &[&str]) -> Option<String> {
        let mut seen = SeenRows::default();
        let mut list = JoinedList::new(ListPage::parse(pages[0].into(), None, &mut seen));
        for page in &pages[1..] {
            let page = ListPage::parse((*page).into(), Some(list.format()), &mut seen);
            list.is_continued_by(&page).then(|| list.add(&page))?;
        }
        String::from_utf8(list.into_file()).ok()
    }

    #[test]
    fn the_rows_of_later_pages_follow_those_of_the_first() {
        for (pages, expected) in [
            (["\u{feff}[1,2]\n", " [ ]", "\u{feff}[3]"], "\u{feff}[1,2,3]\n"),
            (["[]", "[1]", "[2]"], "[1,2]"),
            (
                [r#"{"b":[0],"d":{"a":[1,2]},"n":1}"#, r#"{"d":{"a":[3]},"b":[9]}"#, r#"{"d":{"a":[4]}}"#],
                r#"{"b":[0,9],"d":{"a":[1,2,3,4]},"n":1}"#,
            ),
            (["{\"a\":1}\n{\"a\":2}", "{\"a\":[3]}\n", "{\"a\":4}"], "{\"a\":1}\n{\"a\":2}\n{\"a\":[3]}\n{\"a\":4}"),
            (["a;b\r\n1;2\r\n", "\u{feff}a;b\r\n;4", "a;b\r\n5;6"], "a;b\r\n1;2\r\n;4\n5;6"),
            (
                [
                    "<?xml version='1.0'?><l><p a='1'/></l>",
                    "<l/>",
                    "<?xml version='1.0'?>\n<l><n>3</n><p><a>2</a></p></l>",
                ],
                "<?xml version='1.0'?><l><p a='1'/><p><a>2</a></p></l>",
            ),
        ] {
            assert_eq!(joined(&pages).as_deref(), Some(expected));
        }
    }

    #[test]
    fn an_error_or_a_cut_page_does_not_continue_a_list() {
        for pages in [
            ["[1]", "[2,"],
            [r#"[{"sku":"A"},{"sku":"B"}]"#, r#"[{"errorCode":"LIMIT","message":"limit"}]"#],
            [r#"[{"code":"A","price":1}]"#, r#"[{"code":"LIMIT","message":"limit"}]"#],
            [r#"[{"sku":"A"}]"#, r#"["slow down"]"#],
            ["[1]", r#"{"error":"slow down"}"#],
            [r#"{"items":[1,2],"errors":[]}"#, r#"{"errors":["slow down"]}"#],
            ["{\"a\":1}\n{\"a\":2}", r#"{"error":"slow down"}"#],
            ["a;b\n1;2", "Slow down"],
            ["<l><p/></l>", "<error>slow down</error>"],
            ["<l><p/></l>", "<l><p/>"],
            ["PK\x03\x04", "PK\x03\x04"],
        ] {
            assert_eq!(joined(&pages), None, "{pages:?}");
        }
    }
}
