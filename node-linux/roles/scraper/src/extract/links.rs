//! Finds the links of a page that the crawl follows.

use std::collections::HashSet;

use scraper::ElementRef;
use serde_json::Value;
use url::Url;

use super::{
    Request,
    document::{Document, Part},
    search::{self, looks_like_an_item},
};
use crate::{
    extract::content::PageContent,
    hash::PageId,
    urls::{is_same_site, normalize, too_long, with_origin},
};

/// Most bytes of links from one page. With a long `base`, links are far longer than in the page.
const LINKS_SIZE_MAX: usize = 2 * 1024 * 1024;

/// Longest delay of a `meta` refresh that counts as a redirect on a page with items, in seconds. With a longer delay, the
/// page is meant to be read.
const REFRESH_DELAY_MAX: f64 = 1.0;

/// Adds the links of a page to its content. `next_link` is the next page that the header `Link` names.
pub(super) fn collect(request: &Request<'_>, document: &Document, next_link: Option<&str>, content: &mut PageContent) {
    let plan = request.plan;
    let explores = plan.explores() && (request.explore || !content.has_items());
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

    if let Some(follow) = &plan.follow {
        let in_html = elements(document).filter(is_anchor).filter_map(|anchor| document.link(anchor.attr("href")?));
        let in_json = document.json.iter().flat_map(urls_in).filter_map(|link| document.link(link));
        // A pattern with a host also means that host with `www.` or the other scheme.
        let wanted = in_html.chain(in_json).chain(next_by_header).filter_map(|url| {
            if follow.matches(&url) {
                return Some(url);
            }
            let is_elsewhere = (url.scheme(), url.authority()) != (request.url.scheme(), request.url.authority());
            let is_site_alias = is_elsewhere && is_same_site(&url, request.url);
            is_site_alias.then(|| with_origin(request.url, &url)).filter(|url| follow.matches(url))
        });
        content.links = distinct(wanted, &mut bytes_left);
    } else if plan.explores() {
        search::collect(request, document, next_by_header, explores, content, &mut bytes_left);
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

pub(super) fn elements(document: &Document) -> impl Iterator<Item = ElementRef<'_>> {
    document.html.iter().flat_map(|html| html.root_element().descendent_elements())
}

/// Returns whether a link would be followed if it were shorter.
fn has_long_link(request: &Request<'_>, document: &Document) -> bool {
    let plan = request.plan;
    let long = |link| too_long(&document.base, link);
    let is_wanted = |url: Url| match &plan.follow {
        Some(follow) => (is_same_site(&url, request.url) && follow.matches(&url)) || follow.allows_other_origin(&url),
        None => plan.explores() && is_same_site(&url, request.url) && looks_like_an_item(&url),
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

pub(super) fn is_anchor(element: &ElementRef<'_>) -> bool {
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

/// Returns the URLs without duplicates, until `bytes_left` is used up.
pub(super) fn distinct(all: impl Iterator<Item = Url>, bytes_left: &mut usize) -> Vec<Url> {
    let mut seen = HashSet::new();
    let fits = |url: &Url| {
        *bytes_left = bytes_left.saturating_sub(url.as_str().len());
        *bytes_left > 0
    };
    all.filter(|url| seen.insert(PageId::from_url(url))).take_while(fits).collect()
}
