//! Finds the links of a page that the crawl follows.

use std::collections::HashSet;

use scraper::ElementRef;
use serde_json::Value;
use url::Url;

use super::{
    Request, currency_links,
    document::{Document, Part},
    paging,
};
use crate::{
    extract::content::{PageContent, Placement},
    hash::PageId,
    urls::{is_same_site, normalize, too_long, with_origin},
};

/// Most bytes of links from one page. With a long `base`, links are far longer than in the page.
const LINKS_SIZE_MAX: usize = 2 * 1024 * 1024;

/// Longest delay of a `meta` refresh that counts as a redirect on a page with items, in seconds. With a longer delay, the
/// page is meant to be read.
const REFRESH_DELAY_MAX: f64 = 1.0;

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

/// Segments of paths below which shops commonly keep their products.
const PRODUCT_SEGMENTS: &[&str] =
    &["artikel", "dp", "item", "p", "prodotto", "product", "producto", "products", "produit", "produkt", "produto"];

/// Adds the links of a page to its content. `next_link` is the next page that the header `Link` names.
pub(super) fn collect(request: &Request<'_>, document: &Document, next_link: Option<&str>, content: &mut PageContent) {
    let plan = request.plan;
    let is_product = content.has_items();
    let explores = plan.explores() && (request.explore || !is_product);
    let next_by_header = next_link.and_then(|link| normalize(request.url, link));
    let mut bytes_left = LINKS_SIZE_MAX;
    content.has_long_link =
        (plan.follow.is_some() || plan.next.is_some() || explores) && has_long_link(request, document);
    if let Some(next) = &plan.next {
        let targets = document.select(next, None).filter_map(target).filter_map(|link| document.link(link));
        content.next = distinct(targets, &mut bytes_left);
    } else if plan.item.is_some() {
        content.next.extend(next_by_header.clone());
    }

    let anchors = elements(document).filter(is_anchor);
    let url_of = |anchor: ElementRef<'_>| document.link(anchor.attr("href")?);
    if let Some(follow) = &plan.follow {
        let in_json = document.json.iter().flat_map(urls_in).filter_map(|link| document.link(link));
        // A pattern with a host also means that host with `www.` or the other scheme.
        let wanted = anchors.filter_map(url_of).chain(in_json).chain(next_by_header).filter_map(|url| {
            if follow.matches(&url) {
                return Some(url);
            }
            let is_elsewhere = (url.scheme(), url.authority()) != (request.url.scheme(), request.url.authority());
            let is_site_alias = is_elsewhere && is_same_site(&url, request.url);
            is_site_alias.then(|| with_origin(request.url, &url)).filter(|url| follow.matches(url))
        });
        content.links = distinct(wanted, &mut bytes_left);
    } else if plan.explores() {
        let mentioned = content.items.iter().filter(|found| found.placement == Placement::Mentioned);
        let mentioned = mentioned.filter_map(|found| Url::parse(&found.item.url).ok());
        let page = if explores { with_carried_currency(request.url, document) } else { request.url.clone() };
        let others = explores.then(|| anchors.filter_map(|anchor| explored_link(&page, document, anchor)));
        // The menus of a product page are those of the lists. Only its links to other products are new.
        let is_new = |url: &Url| !is_product || looks_like_a_product(url) || folder(url) == folder(request.url);
        content.links = distinct(mentioned.chain(others.into_iter().flatten().filter(is_new)), &mut bytes_left);

        if !is_product {
            let stated = elements(document).filter(|element| paging::says_next(*element)).filter_map(url_of);
            let stated = stated.chain(next_by_header).filter(|url| is_within_catalogue(&page, url));
            let numbered = content.links.iter().filter(|url| paging::is_next_page(url, request.url)).cloned();
            content.next = distinct(stated.chain(numbered), &mut bytes_left);
            content.has_load_more = content.next.is_empty() && elements(document).any(paging::is_load_more);
        }
    }

    content.explored = explores;
    content.cut |= bytes_left == 0;
    for (setting, links) in [("next", &content.next), ("follow", &content.links)] {
        if !links.is_empty() {
            content.matched.insert(setting.to_owned());
        }
    }
}

/// Returns the page to which a `meta` element redirects.
pub(super) fn refresh(request: &Request<'_>, document: &Document, has_values: bool) -> Option<Url> {
    let (delay, rest) = document.refresh.as_ref()?.split_once([';', ','])?;
    let link = match rest.split_once('=') {
        Some((name, link)) if name.trim().eq_ignore_ascii_case("url") => link,
        _ => rest,
    };
    let to = document.link(link.trim().trim_matches(['"', '\'']))?;
    let is_at_once = delay.trim().parse::<f64>().ok()? <= REFRESH_DELAY_MAX;
    (to != *request.url && (is_at_once || !has_values)).then_some(to)
}

/// Returns whether a URL is like that of a product. Such pages are visited first.
pub(crate) fn looks_like_a_product(url: &Url) -> bool {
    product_segment_at(url).is_some()
}

/// Returns the part of a path that tells a product from others. That leaves out the collection of
/// `/collections/sale/products/lamp`, and the language of `/de/product/lamp`.
pub(crate) fn product_path(url: &Url) -> &str {
    url.path().trim_end_matches('/').get(product_segment_at(url).unwrap_or(0)..).unwrap_or_default()
}

/// Returns the position of the last folder in a path that is among the [`PRODUCT_SEGMENTS`].
fn product_segment_at(url: &Url) -> Option<usize> {
    let mut folders = folder(url);
    loop {
        let (rest, last) = folders.rsplit_once('/')?;
        if PRODUCT_SEGMENTS.contains(&last) {
            return Some(rest.len());
        }
        folders = rest;
    }
}

/// Returns the target of a link, if the search for products follows it.
fn explored_link(page: &Url, document: &Document, anchor: ElementRef<'_>) -> Option<Url> {
    if anchor.attr("rel").is_some_and(|rel| rel.contains("nofollow")) {
        return None;
    }
    let url = document.link(anchor.attr("href")?).filter(|url| is_within_catalogue(page, url))?;
    (!currency_links::is_label(&paging::label(anchor))).then_some(url)
}

fn is_within_catalogue(page: &Url, url: &Url) -> bool {
    is_same_site(url, page) && may_lead_to_products(url) && !currency_links::is_switch(url, page)
}

/// See [`currency_links::with_carried_currency`]. Most pages have no currency in any link, and only their queries are parsed.
fn with_carried_currency(page: &Url, document: &Document) -> Url {
    let targets = || elements(document).filter(is_anchor).filter_map(|anchor| anchor.attr("href"));
    let mut with_query = targets().filter(|link| link.contains('?')).filter_map(|link| document.link(link));
    if !with_query.any(|url| currency_links::has_choice(&url)) {
        return page.clone();
    }
    let links: Vec<_> =
        targets().filter_map(|link| document.link(link)).filter(|url| is_same_site(url, page)).collect();
    currency_links::with_carried_currency(page, &links)
}

fn elements(document: &Document) -> impl Iterator<Item = ElementRef<'_>> {
    document.html.iter().flat_map(|html| html.root_element().descendent_elements())
}

/// Returns whether a link would be followed if it were shorter.
fn has_long_link(request: &Request<'_>, document: &Document) -> bool {
    let plan = request.plan;
    let long = |link| too_long(&document.base, link);
    let is_wanted = |url: Url| match &plan.follow {
        Some(follow) => (is_same_site(&url, request.url) && follow.matches(&url)) || follow.allows_other_origin(&url),
        None => plan.explores() && is_same_site(&url, request.url) && looks_like_a_product(&url),
    };
    let mut next = plan.next.iter().flat_map(|next| document.select(next, None)).filter_map(target).filter_map(long);
    let anchors = elements(document).filter(is_anchor);
    let links = anchors.filter_map(|anchor| anchor.attr("href")).chain(document.json.iter().flat_map(urls_in));
    next.next().is_some() || links.filter_map(long).any(is_wanted)
}

/// Returns the link of a match: its own, the first in it, or the one around it.
fn target(part: Part<'_>) -> Option<&str> {
    match part {
        Part::Element(element) => element.attr("href").or_else(|| {
            let ancestors = element.ancestors().filter_map(ElementRef::wrap);
            element.descendent_elements().chain(ancestors).filter(is_anchor).find_map(|anchor| anchor.attr("href"))
        }),
        Part::Json(value) => value.as_str(),
    }
}

fn is_anchor(element: &ElementRef<'_>) -> bool {
    matches!(element.value().name(), "a" | "area")
}

/// Returns the texts in a JSON value that are URLs or absolute paths.
fn urls_in(root: &Value) -> Vec<&str> {
    let mut urls = Vec::new();
    let mut rest = vec![root];
    while let Some(value) = rest.pop() {
        match value {
            Value::String(text) if ["/", "http://", "https://"].iter().any(|start| text.starts_with(start)) => {
                urls.push(text.as_str());
            }
            Value::Array(values) => rest.extend(values.iter().rev()),
            Value::Object(members) => rest.extend(members.values().rev()),
            _ => {}
        }
    }
    urls
}

/// Returns the path without its last segment.
fn folder(url: &Url) -> &str {
    url.path().trim_end_matches('/').rsplit_once('/').map_or("", |(folder, _)| folder)
}

fn may_lead_to_products(url: &Url) -> bool {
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

/// Returns the URLs without duplicates, until `bytes_left` is used up.
fn distinct(all: impl Iterator<Item = Url>, bytes_left: &mut usize) -> Vec<Url> {
    let mut seen = HashSet::new();
    let fits = |url: &Url| {
        *bytes_left = bytes_left.saturating_sub(url.as_str().len());
        *bytes_left > 0
    };
    all.filter(|url| seen.insert(PageId::from_url(url))).take_while(fits).collect()
}
