//! Finds out how a list continues, where no setting says so.

use scraper::ElementRef;
use url::Url;

/// Names under which a query or a path has the number of a page.
const PAGE_NAMES: &[&str] = &["p", "page", "paged", "pagenumber", "pg", "seite"];

/// Texts of controls that append to a list, and parts of their classes, as lower-case letters.
const LOAD_MORE: &[&str] = &["loadmore", "showmoreproducts", "showmoreresults", "viewmoreproducts"];

/// Most bytes of a control's text that are read.
const LABEL_SIZE_MAX: usize = 64;

/// Returns whether an element has the relation `next`.
pub(super) fn says_next(element: ElementRef<'_>) -> bool {
    element.attr("rel").is_some_and(|rel| rel.split_whitespace().any(|word| word.eq_ignore_ascii_case("next")))
}

/// Returns whether a link leads from a list to its page with the next number.
pub(super) fn is_next_page(link: &Url, list: &Url) -> bool {
    let (link_path, link_number) = page_number(link);
    let (list_path, list_number) = page_number(list);
    link_path == list_path && link_number.checked_sub(1) == Some(list_number)
}

/// Returns whether an element is a button such as "Load more".
pub(super) fn is_load_more(element: ElementRef<'_>) -> bool {
    let has_no_target = || element.attr("href").is_none_or(|it| it.starts_with('#') || it.starts_with("javascript:"));
    let is_button = element.value().name() == "button" || (element.value().name() == "a" && has_no_target());
    let has_words = |text: &str| {
        let letters: String = text.chars().filter(char::is_ascii_alphabetic).collect();
        LOAD_MORE.iter().any(|words| letters.to_ascii_lowercase().contains(words))
    };
    is_button
        && element.attr("disabled").is_none()
        && (["class", "id"].iter().filter_map(|name| element.attr(name)).any(has_words) || has_words(&label(element)))
}

/// Returns the beginning of an element's text.
pub(super) fn label(element: ElementRef<'_>) -> String {
    // Nested elements would make the time grow with the square of their number.
    let texts = element.descendants().take(LABEL_SIZE_MAX).filter_map(|node| node.value().as_text());
    texts.flat_map(|text| text.trim().chars()).take(LABEL_SIZE_MAX).collect()
}

/// Returns the path of a list, and the number of its page.
fn page_number(url: &Url) -> (&str, u32) {
    let is_name = |name: &str| PAGE_NAMES.iter().any(|known| known.eq_ignore_ascii_case(name));
    let path = url.path().trim_end_matches('/');
    let in_path = || {
        let (rest, number) = path.rsplit_once('/')?;
        Some((rest.strip_suffix("/page")?, number.parse().ok()?))
    };
    let in_query = url.query_pairs().find(|(name, _)| is_name(name)).and_then(|(_, number)| number.parse().ok());
    in_path().unwrap_or((path, in_query.unwrap_or(1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_next_page_has_the_same_path_and_the_next_number() {
        let url = |path: &str| Url::parse(&format!("http://h.example{path}")).unwrap();
        for (list, link, expected) in [
            ("/lamps", "/lamps?page=2", true),
            ("/lamps/page/2/", "/lamps/page/3/", true),
            ("/", "/page/2", true),
            ("/lamps?p=2", "/lamps?p=4", false),
            ("/lamps", "/chairs?page=2", false),
            ("/p/1", "/p/2", false),
        ] {
            assert_eq!(is_next_page(&url(link), &url(list)), expected, "{list} {link}");
        }
    }
}
