//! One response of a list: where its rows are, and what it says about further pages.

use std::ops::Range;

use super::{json_page, paging::Paging, row_count::RowCount, seen_rows::SeenRows, xml_page};

const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// Bytes that tell a text from a workbook or an archive.
const HEAD_SIZE: usize = 1024;

/// A response with rows.
pub(super) struct ListPage {
    pub(super) body: Vec<u8>,
    pub(super) format: Format,
    pub(super) structure: Structure,
}

/// The format of a page.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Format {
    Json,
    JsonLines,
    Xml,
    /// Lines below a line of headings, as in CSV.
    Text,
    /// A workbook, an archive, a web page or a damaged file. Its rows are not found.
    Other,
}

/// What was found in a page.
#[derive(Default)]
pub(super) struct Structure {
    /// In their order in the body.
    pub(super) parts: Vec<Part>,
    pub(super) rows: RowCount,
    pub(super) paging: Paging,
}

/// A run of rows, which the part with the same name on the next page continues.
pub(super) struct Part {
    /// The path of an array, the name of the root element, or the line of headings.
    pub(super) name: Vec<u8>,
    pub(super) range: Range<usize>,
}

impl ListPage {
    /// Finds the rows. `first` is the format of the list's first page, because one line of JSON fits two formats.
    pub(super) fn parse(body: Vec<u8>, first: Option<Format>, seen: &mut SeenRows) -> Self {
        seen.begin_page();
        let text = body.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&body).trim_ascii_start();
        let start = body.len() - text.len();
        let is_binary = text.iter().take(HEAD_SIZE).any(|byte| byte.is_ascii_control() && !byte.is_ascii_whitespace());

        let document = |seen: &mut SeenRows| json_page::parse(text, seen).map(|found| (Format::Json, found));
        let lines = |seen: &mut SeenRows| json_page::parse_lines(text, seen).map(|found| (Format::JsonLines, found));
        let found = match text.first() {
            _ if is_binary => None,
            Some(b'{') if first == Some(Format::JsonLines) => lines(seen),
            Some(b'{') => document(seen).or_else(|| lines(seen)),
            Some(b'[') => document(seen),
            Some(b'<') => xml_page::parse(text, seen).map(|found| (Format::Xml, found)),
            _ => Some((Format::Text, parse_text(text, seen))),
        };

        let (format, mut structure) = found.unwrap_or((Format::Other, Structure::default()));
        for Part { range, .. } in &mut structure.parts {
            *range = start + range.start..start + range.end;
        }
        Self { body, format, structure }
    }

    /// Returns the bytes of a part's rows.
    pub(super) fn rows_of(&self, part: &Part) -> &[u8] {
        self.body.get(part.range.clone()).unwrap_or_default()
    }
}

fn parse_text(text: &[u8], seen: &mut SeenRows) -> Structure {
    let headings = text.split(|byte| matches!(byte, b'\r' | b'\n')).next().unwrap_or_default();
    let is_line_end = |byte: &&u8| matches!(byte, b'\r' | b'\n');
    let start = headings.len() + text.iter().skip(headings.len()).take_while(is_line_end).count();
    let lines = records(text).skip(1).filter(|line| !line.is_empty());
    let part = Part { name: headings.to_vec(), range: start..text.len() };
    Structure { parts: vec![part], rows: RowCount::from_lines(lines, seen), ..Structure::default() }
}

/// Splits a table at the line breaks that are outside quoted cells. A quote within a cell, as in `5" disk`, opens none.
fn records(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut is_quoted = false;
    let mut may_open = true;
    text.split(move |byte| {
        let is_closing = is_quoted && *byte == b'"';
        if *byte == b'"' {
            is_quoted = !is_quoted && may_open;
        }
        // A doubled quote closes the cell and opens it again.
        may_open = is_closing || b",;\t|\r\n".contains(byte);
        !is_quoted && matches!(byte, b'\r' | b'\n')
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether the rows of these pages reach a total.
    fn reach(total: usize, pages: [&str; 2]) -> bool {
        let mut seen = SeenRows::default();
        let mut rows = RowCount::default();
        for page in pages {
            rows.add_page(&ListPage::parse(page.into(), None, &mut seen).structure.rows);
        }
        rows.reaches(total)
    }

    #[test]
    fn equal_variants_of_different_products_count_towards_the_total() {
        let json = |sku| format!(r#"[{{"sku": "{sku}", "variants": [{{"size": "S"}}, {{"size": "M"}}]}}]"#);
        assert!(reach(4, [&json("A"), &json("B")]));
        let xml = |skus: [&str; 2]| {
            let shirts = skus.map(|sku| format!(r#"<shirt sku="{sku}"><size n="S"/><size n="M"/></shirt>"#));
            format!("<list>{}</list>", shirts.concat())
        };
        assert!(reach(8, [&xml(["A", "B"]), &xml(["C", "D"])]));
    }

    #[test]
    fn a_repeated_row_is_known_by_its_id_unless_the_rows_of_a_page_share_ids() {
        assert!(!reach(3, [r#"[{"id": 1, "at": 1}, {"id": 2, "at": 2}]"#, r#"[{"id": 2, "at": 3}]"#]));
        assert!(reach(3, [r#"[{"id": 1, "size": "S"}, {"id": 1, "size": "M"}]"#, r#"[{"id": 1, "size": "L"}]"#]));
    }

    #[test]
    fn a_cell_with_several_lines_is_one_row() {
        let first = "sku,text\nA,\"two \"\"long\"\"\nlines\"\nB,5\" disk\nC,plain\n";
        assert!(reach(4, [first, "sku,text\nD,last\n"]));
        assert!(!reach(4, [first, "sku,text\nC,plain\n"]));
    }

    fn structure(body: &str) -> Structure {
        ListPage::parse(body.into(), None, &mut SeenRows::default()).structure
    }

    #[test]
    fn the_url_of_the_next_page_is_found_around_the_rows() {
        for body in [
            r#"{"next": "\/p?a=1&b=2", "results": [{"next": "/other"}]}"#,
            r#"{"items": [], "_links": {"next": {"href": "/p?a=1&b=2"}}}"#,
            r#"{"items": [], "links": [{"rel": "self", "href": "/p"}, {"rel": "next", "href": "/p?a=1&b=2"}]}"#,
            r#"{"hydra:member": [], "hydra:view": {"hydra:next": "/p?a=1&b=2"}}"#,
            r#"{"items": [], "next": "/p?a=1&b=2", "truncated": false}"#,
            r#"<rss><channel><atom:link rel="next" href="/p?a=1&amp;b=2"/><item/></channel></rss>"#,
            "<list><next_page>/p?a=1&amp;b=2</next_page><p><next>/other</next></p></list>",
        ] {
            assert_eq!(structure(body).paging.next_url(), Some("/p?a=1&b=2"), "{body}");
        }
    }

    #[test]
    fn an_error_with_the_status_200_is_noticed_and_keeps_the_earlier_total() {
        for body in [
            r#"{"success": false, "data": []}"#,
            "<response><error>slow down</error></response>",
            r#"{"status": "error", "data": []}"#,
            r#"{"code": 429, "data": []}"#,
            "<response><error><text>slow down</text></error></response>",
        ] {
            let mut paging = structure(body).paging;
            assert!(paging.has_error(), "{body}");
            paging.inherit_totals(structure(r#"{"total_count": 3, "data": [1, 2], "error": null}"#).paging);
            assert_eq!(paging.announces_more(2, &RowCount::new(2)), Some("total_count"));
        }
    }

    #[test]
    fn xml_in_latin_1_names_its_next_page() {
        let page = ListPage::parse(
            b"<l><next>/2</next><p><name>T\xfcr</name></p></l>".to_vec(),
            None,
            &mut SeenRows::default(),
        );
        assert_eq!(page.structure.paging.next_url(), Some("/2"));
    }

    #[test]
    fn a_whole_list_announces_nothing_however_its_rows_are_grouped() {
        for body in [
            r#"<l count="3"><c><p a="1"/><p a="2"/></c><c><p a="3"/></c></l>"#,
            r#"<l count="3"><c><product a="1"/><product a="2"/></c><c><product a="2"/><product a="3"/></c></l>"#,
            r#"<l count="4"><cup a="1"/><cup a="2"/><bowl a="3"/><bowl a="4"/></l>"#,
            r#"<l><items sku="A" count="50"/><items sku="B" count="70"/></l>"#,
            r#"{"count": 3, "categories": [{"goods": [{}, {}]}, {"goods": [{}]}]}"#,
            r#"{"count": 3, "cups": [{}, {}], "bowls": [{}], "offset": 0}"#,
        ] {
            let Structure { rows, paging, .. } = structure(body);
            assert_eq!(paging.announces_more(1, &rows), None, "{body}");
        }
    }

    #[test]
    fn only_a_list_that_goes_on_announces_more() {
        for (body, expected) in [
            (r#"{"data": [1, 2], "has_more": true}"#, Some("has_more")),
            (r#"{"data": [1, 2], "meta": {"total": 3}, "count": 2}"#, Some("meta/total")),
            (r#"{"data": [1, 2], "page": 1, "totalPages": 2}"#, Some("totalPages")),
            (r#"{"data": [1, 2], "count": 2, "nextPageToken": "/abc"}"#, Some("nextPageToken")),
            (r#"{"data": {"nodes": [1], "pageInfo": {"hasNextPage": true}}}"#, Some("data/pageInfo/hasNextPage")),
            (r#"<list total="3"><p a="1"/><p a="2"/></list>"#, Some("total")),
            (r#"{"hydra:member": [1], "hydra:totalItems": 2}"#, Some("hydra:totalItems")),
            (r#"{"data": [1], "pagingMetadata": {"total": 2}}"#, Some("pagingMetadata/total")),
            (r#"{"hits": {"total": {"value": 2}, "hits": [1]}}"#, Some("hits/total/value")),
            (r#"{"Products": [1], "ProductsCount": 2}"#, Some("ProductsCount")),
            (r#"{"records": [1], "offset": "itrA/recB"}"#, Some("offset")),
            (r#"{"Items": [1], "LastEvaluatedKey": {"id": {"S": "A"}}}"#, Some("LastEvaluatedKey/id/S")),
            (r#"<r><products total="3"><p a="1"/><p a="2"/></products></r>"#, Some("total")),
            ("<r><paginationOutput><totalPages>3</totalPages></paginationOutput></r>", Some("totalPages")),
            (r#"<l total="3"><shop a="1"/><p a="1"/><p a="2"/></l>"#, Some("total")),
            (r#"{"total": 2, "data": [{"images": [{}, {}]}]}"#, Some("total")),
            (r#"{"data": [1, 2], "has_more": 1}"#, Some("has_more")),
            (r#"{"products": {"total": 3, "items": [1, 2]}}"#, Some("products/total")),
            (r#"{"total_count": 3, "data": [{"a": 1}, {"a": 2}], "brands": [1, 2, 3]}"#, Some("total_count")),
            (r#"<l total="3"><p><i a="1"/><i a="2"/></p><p><i a="3"/><i a="4"/></p></l>"#, Some("total")),
            (r#"{"data": [1, 2], "total": 2, "next": null, "pages": 1, "stock": {"total": 70}}"#, None),
            (r#"{"data": [1, 2], "next_cursor": "abc", "has_more": false, "next_update": "monday"}"#, None),
            (r#"[{"total": 9, "has_more": true}]"#, None),
            (r#"{"sku": "A", "total": 9}"#, None),
            ("<list><count>1</count><offer><count>50</count></offer></list>", None),
        ] {
            let Structure { rows, paging, .. } = structure(body);
            assert_eq!(paging.announces_more(1, &rows), expected, "{body}");
        }
    }
}
