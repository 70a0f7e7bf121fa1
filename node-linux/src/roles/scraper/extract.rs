//! Extracts items and links from the text of a page.

use std::collections::{BTreeMap, HashSet};

use scraper::{ElementRef, Html, Selector};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sha2::{Digest, Sha256};
use symphony_adapters::item::Item;
use symphony_extract::{
    html::{Deadline, Unreadable, parse},
    money, number,
    text::{fold, text_of},
};
use url::Url;

use super::{
    address::normalize,
    plan::{FieldPlan, SitePlan},
};
use crate::config::FieldKind;

/// Longest title, in bytes. It is short because every item of a page may have the title of the page.
const TITLE_MAX: usize = 1024;

/// Most bytes of items from one page. Nested items can have far more text than their page.
const ITEMS_SIZE_MAX: usize = 4 * 1024 * 1024;

/// Most bytes of links from one page. With a long `base`, links are far longer than in the page.
const LINKS_SIZE_MAX: usize = 2 * 1024 * 1024;

/// Content of a page.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct PageContent {
    pub(super) items: Vec<Item>,
    /// Links that match `follow`, without duplicates, in the order of the page.
    pub(super) links: Vec<Url>,
    /// Links to the next page.
    pub(super) next: Vec<Url>,
    /// Number of items without their key or a required field.
    pub(super) incomplete: u64,
    /// Whether items or links were left out because of a limit.
    #[serde(default)]
    pub(super) cut: bool,
}

/// Extracts the content of a page. Its items get the time `scraped_at_ms`.
///
/// # Errors
/// [`Unreadable`] if the page exceeds a limit.
pub(super) fn extract(
    plan: &SitePlan,
    url: &Url,
    body: &str,
    scraped_at_ms: i64,
    deadline: Deadline,
) -> Result<PageContent, Unreadable> {
    let html = parse(body, deadline)?;
    let base = base_of(&html, url);
    let mut content = PageContent::default();
    let mut room = LINKS_SIZE_MAX;
    if let Some(next) = &plan.next {
        content.next = take_links(html.select(next), &base, &mut room, |_| true);
    }
    if let (Some(follow), Ok(anchors)) = (&plan.follow, Selector::parse("a[href], area[href]")) {
        content.links = take_links(html.select(&anchors), &base, &mut room, |url| follow.is_match(url.as_str()));
    }
    content.cut = room == 0;
    if plan.items_on.as_ref().is_none_or(|pattern| pattern.is_match(url.as_str())) {
        deadline.check()?;
        take_items(plan, url, &html, &base, scraped_at_ms, deadline, &mut content)?;
    }
    Ok(content)
}

fn take_items(
    plan: &SitePlan,
    url: &Url,
    html: &Html,
    base: &Url,
    scraped_at_ms: i64,
    deadline: Deadline,
    content: &mut PageContent,
) -> Result<(), Unreadable> {
    let elements: Box<dyn Iterator<Item = ElementRef<'_>>> = match &plan.item {
        Some(selector) => Box::new(html.select(selector)),
        None => Box::new(std::iter::once(html.root_element())),
    };
    let page_title = cut_title(&page_title(html));
    let mut size = 0;
    for (index, element) in elements.enumerate() {
        let Some(fields) = read_fields(plan, element, base, deadline)? else {
            content.incomplete += 1;
            continue;
        };
        // Without a key, the order tells several items on one page apart.
        let key = match &plan.key {
            Some(name) => fields.get(name).map(as_text).unwrap_or_default(),
            None if index == 0 => url.to_string(),
            None => format!("{url} {}", index + 1),
        };
        if key.is_empty() {
            content.incomplete += 1;
            continue;
        }
        let id = item_id(&plan.name, &key);
        let title = match &plan.title {
            Some(name) => fields.get(name).map(as_text).unwrap_or_default(),
            None => page_title.clone(),
        };
        let title = cut_title(if title.is_empty() { &key } else { &title });
        let item = Item { id, site: plan.name.clone(), url: url.to_string(), title, fields, scraped_at_ms };
        size += size_of_item(&item);
        if size > ITEMS_SIZE_MAX {
            content.cut = true;
            break;
        }
        content.items.push(item);
    }
    Ok(())
}

/// Copies the beginning of a title, so that the rest of its memory is freed.
fn cut_title(title: &str) -> String {
    title.get(..title.floor_char_boundary(TITLE_MAX)).unwrap_or_default().to_owned()
}

/// Returns the approximate size of an item in memory, in bytes.
pub(super) fn size_of_item(item: &Item) -> usize {
    let size_of_value = |value: &Value| value.as_str().map_or(100, str::len);
    let fields = item.fields.iter().map(|(name, value)| 100 + name.len() + size_of_value(value));
    size_of::<Item>() + item.id.len() + item.site.len() + item.url.len() + item.title.len() + fields.sum::<usize>()
}

/// Returns the id of an item, which depends on the site and the key.
pub(super) fn item_id(site: &str, key: &str) -> String {
    digest(&(site, key))
}

/// Returns a hash of a value, as 32 hexadecimal digits.
pub(super) fn digest<T: Serialize>(value: &T) -> String {
    let bytes = serde_json::to_vec(value).unwrap_or_default();
    let mut digest = hex::encode(Sha256::digest(bytes));
    digest.truncate(32);
    digest
}

/// Returns the value of a field as text.
pub(super) fn as_text(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Object(money) => {
            let part = |name: &str| money.get(name).and_then(Value::as_str).unwrap_or_default();
            format!("{} {}", part("amount"), part("currency"))
        }
        other => other.to_string(),
    }
}

/// Returns the fields of an item; none if a required field is missing.
fn read_fields(
    plan: &SitePlan,
    element: ElementRef<'_>,
    base: &Url,
    deadline: Deadline,
) -> Result<Option<BTreeMap<String, Value>>, Unreadable> {
    let mut fields = BTreeMap::new();
    for field in &plan.fields {
        deadline.check()?;
        match read_field(field, element, base) {
            Some(value) => {
                fields.insert(field.name.clone(), value);
            }
            None if field.required => return Ok(None),
            None => {}
        }
    }
    Ok(Some(fields))
}

/// Returns the first match with a value.
fn read_field(field: &FieldPlan, element: ElementRef<'_>, base: &Url) -> Option<Value> {
    match &field.selector {
        Some(selector) => element.select(selector).find_map(|element| read_value(field, element, base)),
        None => read_value(field, element, base),
    }
}

fn read_value(field: &FieldPlan, element: ElementRef<'_>, base: &Url) -> Option<Value> {
    let raw = match &field.attribute {
        Some(attribute) => fold(element.attr(attribute)?),
        None if field.kind == FieldKind::Url => match element.attr("href").or_else(|| element.attr("src")) {
            Some(link) => fold(link),
            None => text_of(element),
        },
        None => text_of(element),
    };
    if raw.is_empty() {
        return None;
    }
    match field.kind {
        FieldKind::Text => Some(Value::String(raw)),
        FieldKind::Number => number::number(&raw),
        FieldKind::Money => money::money(&raw),
        FieldKind::Url => base.join(&raw).ok().map(|url| Value::String(url.into())),
    }
}

/// Returns the base URL for relative links.
fn base_of(html: &Html, url: &Url) -> Url {
    let base = Selector::parse("base[href]").ok().and_then(|base| html.select(&base).next()?.attr("href"));
    base.and_then(|base| normalize(url, base)).unwrap_or_else(|| url.clone())
}

fn page_title(html: &Html) -> String {
    let title = Selector::parse("title").ok().and_then(|title| html.select(&title).next().map(text_of));
    title.unwrap_or_default()
}

/// Returns the URLs of links that match, without duplicates, up to the limit.
fn take_links<'a>(
    elements: impl Iterator<Item = ElementRef<'a>>,
    base: &Url,
    room: &mut usize,
    fits: impl Fn(&Url) -> bool,
) -> Vec<Url> {
    let mut seen = HashSet::new();
    let mut urls = Vec::new();
    for url in elements.filter_map(|element| normalize(base, element.attr("href")?)).filter(fits) {
        if seen.contains(&url) {
            continue;
        }
        *room = room.saturating_sub(url.as_str().len());
        if *room == 0 {
            break;
        }
        seen.insert(url.clone());
        urls.push(url);
    }
    urls
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;

    use super::*;
    use crate::config::Site;

    const PAGE: &str = r#"<!doctype html><title> The  page </title><base href="/shop/">
        <a href="p/1#top">1</a><a href="p/1">1 again</a><a href="/other">o</a><a href="mailto:p/">m</a>
        <a href="http://elsewhere.example/p/9">9</a><link rel=next href="?page=2"><a rel=next href="?page=2">next</a>
        <ul><li class=item id=a><b>Tea<br>pot</b><i>€ 1.234,50</i><img src="a.png"><script>var x = 1</script></li>
        <li class=item id=b><b>Mug</b><i>n/a</i><em>4,6 of 5</em></li>
        <li class=item><b>No key</b><i>£5</i></li><li class=item id=c><i>£6</i></li></ul>"#;

    fn read(toml: &str, url: &str, body: &str) -> PageContent {
        let site: Site = toml::from_str(&format!("name='s'\nstart=['{url}']\n{toml}")).unwrap();
        let plan = SitePlan::compile(&site).unwrap();
        extract(&plan, &Url::parse(url).unwrap(), body, 7, Deadline::after(Duration::from_secs(3600))).unwrap()
    }

    fn urls(urls: &[Url]) -> Vec<&str> {
        urls.iter().map(Url::as_str).collect()
    }

    #[test]
    fn items_carry_typed_fields_and_what_lacks_a_required_one_is_counted() {
        let content = read(
            "item='.item'\nkey='id'\ntitle='name'\n[fields]\nid={attribute='id'}\nname={selector='b',required=true}\n\
             price={selector='i',type='money'}\nrating={selector='em',type='number'}\nimage={selector='img',type='url'}",
            "http://h.example/",
            PAGE,
        );
        assert_eq!(content.incomplete, 2);
        let [pot, mug] = content.items.as_slice() else { panic!("{content:?}") };
        assert_eq!(pot.title, "Tea pot");
        assert_eq!(pot.id, item_id("s", "a"));
        assert_eq!((pot.url.as_str(), pot.scraped_at_ms), ("http://h.example/", 7));
        assert_eq!(
            json!(pot.fields),
            json!({"id": "a", "name": "Tea pot", "price": {"amount": "1234.50", "currency": "EUR"},
                   "image": "http://h.example/shop/a.png"})
        );
        assert_eq!(json!(mug.fields), json!({"id": "b", "name": "Mug", "rating": 4.6}));
    }

    #[test]
    fn links_are_absolute_unique_and_match_the_pattern() {
        let content = read("follow='/p/'\nnext='[rel=next]'\n[fields]", "http://h.example/", PAGE);
        assert_eq!(urls(&content.links), ["http://h.example/shop/p/1", "http://elsewhere.example/p/9"]);
        assert_eq!(urls(&content.next), ["http://h.example/shop/?page=2"]);
        assert_eq!(urls(&read("[fields]", "http://h.example/", PAGE).links), Vec::<&str>::new());
    }

    #[test]
    fn a_whole_page_is_one_item_with_the_pages_title() {
        let content = read("[fields]\nscript={selector='script'}", "http://h.example/x", PAGE);
        assert_eq!(content.items.len(), 1);
        assert_eq!(content.items[0].title, "The page");
        assert_eq!(content.items[0].id, item_id("s", "http://h.example/x"));
        assert_eq!(content.items[0].fields["script"], "var x = 1");
        assert!(read("items_on='/y'\n[fields]", "http://h.example/x", PAGE).items.is_empty());
    }

    #[test]
    fn items_without_a_key_on_one_page_stay_apart() {
        let content = read("item='.item'\n[fields]", "http://h.example/x", PAGE);
        let ids: HashSet<_> = content.items.iter().map(|item| &item.id).collect();
        assert_eq!(ids.len(), 4);
    }

    #[test]
    fn no_page_makes_it_stumble() {
        let deep = "<div>".repeat(400);
        let long = format!("<title>{}</title>", "ä".repeat(100_000));
        for body in ["", "\0", "<", "<base href='::'>", "<a href=", "<svg><title>x", &deep, &long] {
            let content = read("follow='.'\n[fields]\nall={}", "http://h.example/x", body);
            assert_eq!(content.items.len(), 1);
            assert!(content.items[0].title.len() <= TITLE_MAX);
        }
    }

    #[test]
    fn a_page_gives_no_more_items_and_links_than_there_is_room_for() {
        let nested = "<p class=item>x</p><div class=item>".repeat(300) + &"word ".repeat(6_000);
        let content = read("item='.item'\n[fields]\nall={}", "http://h.example/", &nested);
        assert!(content.cut && content.items.len() > 100, "{}", content.items.len());
        assert!(content.items.iter().map(size_of_item).sum::<usize>() <= ITEMS_SIZE_MAX);

        let links: String = (0..5_000).map(|id| format!("<a href={id}>")).collect();
        let page = format!("<base href='/{}/'>{links}", "x".repeat(1_900));
        let content = read("follow='.'\n[fields]", "http://h.example/", &page);
        assert!(content.cut && content.links.len() > 1_000, "{}", content.links.len());

        // Ignore a base that is too long for a URL.
        let page = format!("<base href='/{}/'>{links}", "x".repeat(100_000));
        let content = read("follow='.'\n[fields]\nlink={selector='a',type='url'}", "http://h.example/", &page);
        assert_eq!((content.cut, content.links.len()), (false, 5_000));
        assert_eq!(content.items[0].fields["link"], "http://h.example/0");
    }
}
