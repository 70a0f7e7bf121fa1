//! Chooses the links of a page where no setting says which to follow. The crawl searches them for pages with items.

use scraper::ElementRef;
use url::Url;

use super::{
    Request,
    content::{PageContent, Placement},
    document::Document,
    links::{distinct, elements, is_anchor},
    paging,
};
use crate::{page_reader::LinkFilter, urls::is_same_site};

/// Endings of files that are no pages.
const FILES: &[&str] = &[
    "avif", "css", "csv", "doc", "docx", "exe", "gif", "gz", "ico", "jpeg", "jpg", "js", "json", "mp3", "mp4", "pdf",
    "png", "rss", "svg", "txt", "webm", "webp", "xls", "xlsx", "xml", "zip",
];

/// Segments of the paths of pages about the visitor. A request for such a page may have an effect, such as a logout.
const PRIVATE_SEGMENTS: &[&str] = &[
    "account",
    "basket",
    "cart",
    "checkout",
    "compare",
    "customer",
    "login",
    "logoff",
    "logout",
    "my-account",
    "panier",
    "register",
    "search",
    "sign-in",
    "sign-out",
    "signin",
    "signout",
    "warenkorb",
    "wishlist",
];

/// Prefixes of parameters that act, or show a list in another order.
const SKIPPED_PARAMETERS: &[&str] =
    &["action", "add", "dir", "filter", "logout", "order", "remove", "replytocom", "share", "sort"];

/// Segments of paths below which shops commonly keep their items.
const ITEM_SEGMENTS: &[&str] =
    &["artikel", "dp", "item", "p", "prodotto", "product", "producto", "products", "produit", "produkt", "produto"];

/// Adds the pages of the items that a page mentions to its links. If the crawl `explores` the page, also adds its other
/// links, and its next page. The links use up `bytes_left`.
pub(super) fn collect(
    request: &Request<'_>,
    document: &Document,
    next_by_header: Option<Url>,
    explores: bool,
    content: &mut PageContent,
    bytes_left: &mut usize,
) {
    let mentioned = content.items.iter().filter(|found| found.placement == Placement::Mentioned);
    let mentioned = mentioned.filter_map(|found| Url::parse(&found.item.url).ok());
    if !explores {
        content.links = distinct(mentioned, bytes_left);
        return;
    }

    let has_items = content.has_items();
    let passes = link_filter(request, document);
    let url_of = |element: ElementRef<'_>| document.link(element.attr("href")?);
    let is_candidate = |url: &Url| is_same_site(url, request.url) && may_lead_to_items(url);
    // The menus of an item's page are those of the lists. Only its links to other items are new.
    let is_new = |url: &Url| !has_items || looks_like_an_item(url) || folder(url) == folder(request.url);
    let anchors = elements(document).filter(is_anchor);
    let anchors = anchors.filter(|anchor| !anchor.attr("rel").is_some_and(|rel| rel.contains("nofollow")));
    let others = anchors.filter_map(|anchor| {
        url_of(anchor).filter(|url| is_candidate(url) && is_new(url) && passes(url, &paging::label(anchor)))
    });
    content.links = distinct(mentioned.chain(others), bytes_left);
    if has_items {
        return;
    }

    let stated = elements(document).filter(|element| paging::says_next(*element)).filter_map(url_of);
    let stated = stated.chain(next_by_header).filter(|url| is_candidate(url) && passes(url, ""));
    let numbered = content.links.iter().filter(|url| paging::is_next_page(url, request.url)).cloned();
    content.next = distinct(stated.chain(numbered), bytes_left);
    content.has_load_more = content.next.is_empty() && elements(document).any(paging::is_load_more);
}

/// Returns whether a URL is like that of an item. Such pages are visited first.
pub(crate) fn looks_like_an_item(url: &Url) -> bool {
    item_segment_at(url).is_some()
}

/// Returns the part of a path that tells an item from others. That leaves out the collection of
/// `/collections/sale/products/lamp`, and the language of `/de/product/lamp`.
pub(crate) fn item_path(url: &Url) -> &str {
    url.path().trim_end_matches('/').get(item_segment_at(url).unwrap_or(0)..).unwrap_or_default()
}

/// Returns the position of the last folder in a path that is among the [`ITEM_SEGMENTS`].
fn item_segment_at(url: &Url) -> Option<usize> {
    let mut folders = folder(url);
    loop {
        let (rest, last) = folders.rsplit_once('/')?;
        if ITEM_SEGMENTS.contains(&last) {
            return Some(rest.len());
        }
        folders = rest;
    }
}

/// Returns the application's test for the links of a page.
fn link_filter(request: &Request<'_>, document: &Document) -> LinkFilter {
    let links: Vec<_> = elements(document).filter(is_anchor).filter_map(|anchor| anchor.attr("href")).collect();
    let resolve = |link: &str| document.link(link).filter(|url| is_same_site(url, request.url));
    request.plan.reader.link_filter(std::slice::from_ref(request.url), &links, &resolve)
}

/// Returns the path without its last segment.
fn folder(url: &Url) -> &str {
    url.path().trim_end_matches('/').rsplit_once('/').map_or("", |(folder, _)| folder)
}

fn may_lead_to_items(url: &Url) -> bool {
    let path = url.path().to_ascii_lowercase();
    let is_file = path.rsplit_once('.').is_some_and(|(_, ending)| FILES.contains(&ending));
    let is_private = path.split(['/', '.']).any(|segment| PRIVATE_SEGMENTS.contains(&segment));
    let query = url.query().unwrap_or_default().to_ascii_lowercase();
    let is_skipped = |pair: &str| {
        SKIPPED_PARAMETERS.iter().any(|name| pair.starts_with(name))
            || pair.split(['=', '/']).skip(1).any(|value| PRIVATE_SEGMENTS.contains(&value))
    };
    !is_file && !is_private && !query.split('&').any(is_skipped)
}
