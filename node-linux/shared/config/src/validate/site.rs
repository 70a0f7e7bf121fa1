//! Checks a site: URLs, patterns, selectors, headers.

use regex::Regex;
use reqwest::header::{HeaderName, HeaderValue};
use scraper::Selector;
use serde_json_path::JsonPath;
use symphony_extract::{
    known_fields,
    locale::{Currency, Separator},
};
use symphony_model::item::Item;

use super::{Check, Path, text};
use crate::{Field, Site};

/// Longest tag, in characters.
const TAG_LEN_MAX: usize = 60;

/// Headers that the scraper or its HTTP client must set themselves.
const OWN_HEADERS: [&str; 7] = [
    "accept-encoding",
    "connection",
    "content-length",
    "if-modified-since",
    "if-none-match",
    "range",
    "transfer-encoding",
];

/// A compiled selector.
#[derive(Clone, Debug)]
pub enum Matcher {
    /// Selects elements of HTML.
    Css(Selector),
    /// Selects values of JSON.
    Json(JsonPath),
}

impl Matcher {
    /// Compiles a JSONPath if the text starts with `$`, which no CSS selector does.
    pub fn parse(text: &str) -> Result<Self, String> {
        if is_path(text) {
            JsonPath::parse(text).map(Self::Json).map_err(|error| format!("not a JSONPath: {}", reason(&error)))
        } else {
            Selector::parse(text).map(Self::Css).map_err(|error| format!("not a CSS selector: {}", reason(&error)))
        }
    }
}

/// Reads the setting `decimal`.
pub fn decimal_separator(text: &str) -> Result<Separator, String> {
    match text {
        "." => Ok(Separator::Point),
        "," => Ok(Separator::Comma),
        _ => Err(format!("expected \".\" or \",\", found {text:?}")),
    }
}

/// Reads an entry of the setting `headers`. The error does not contain the value.
pub fn header(name: &str, value: &str) -> Result<(HeaderName, HeaderValue), String> {
    let name = HeaderName::try_from(name).map_err(|_| "not the name of an HTTP header".to_owned())?;
    if OWN_HEADERS.contains(&name.as_str()) {
        return Err("the scraper sets this header itself: remove it".to_owned());
    }
    let mut value = HeaderValue::try_from(value).map_err(|_| "expected one line of text".to_owned())?;
    value.set_sensitive(true);
    Ok((name, value))
}

pub(super) fn check(check: &mut Check<'_>, site: &Site, path: &Path) {
    // The name is used in file names.
    let plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-');
    let fits = !site.name.is_empty() && !site.name.starts_with('.') && site.name.chars().all(plain);
    let message = format!("expected letters, digits, '.', '_' and '-', not '.' first; found {:?}", site.name);
    check.require(fits, &path.key("name"), message);

    let start = path.key("start");
    check.require(!site.start.is_empty(), &start, "must name a page to begin with");
    for (index, url) in site.start.iter().enumerate() {
        check.accept(text::page_url(url).map(|_| ()), &start.index(index));
    }
    check.require(site.pages_max > 0, &path.key("pages_max"), "must be above 0");
    check.require(site.items_max > 0, &path.key("items_max"), "must be above 0");
    check.require(site.concurrency > 0, &path.key("concurrency"), "must be above 0");
    check.require(site.every.is_none_or(|every| !every.is_zero()), &path.key("every"), "must be above 0");
    let is_tag = |tag: &String| (1..=TAG_LEN_MAX).contains(&tag.chars().count()) && tag.trim() == tag;
    let are_tags = site.tags.iter().all(|tag| is_tag(tag) && !tag.contains(|c: char| c == ',' || c.is_control()));
    check.require(are_tags, &path.key("tags"), format!("a tag has 1 to {TAG_LEN_MAX} characters, and no comma"));
    requests(check, site, path);
    reading(check, site, path);
    price_hint(check, site, &path.key("price_hint"));
    for (name, settings) in site.fields.iter().flatten() {
        let path = path.key("fields").key(name);
        let is_reserved = site.is_automatic() && name == Item::SOURCES;
        check.require(!is_reserved, &path, "this name is reserved for the sources of the values: choose another");
        field(check, site, settings, &path);
    }
}

fn requests(check: &mut Check<'_>, site: &Site, path: &Path) {
    for (name, value) in &site.headers {
        if let Err(message) = header(name, value.expose()) {
            check.secret_problem(&path.key("headers").key(name), message);
        }
    }
    if let Some(agent) = &site.user_agent {
        check.accept(header("user-agent", agent).map(|_| ()), &path.key("user_agent"));
    }
    if let Some(Err(message)) = site.proxy.as_ref().map(|url| text::url(url.expose(), &["http", "https"], &[])) {
        check.secret_problem(&path.key("proxy"), message);
    }
}

fn reading(check: &mut Check<'_>, site: &Site, path: &Path) {
    for (key, value) in [("follow", &site.follow), ("items_on", &site.items_on)] {
        check.accept(value.as_deref().map_or(Ok(()), pattern), &path.key(key));
    }
    for (key, value) in [("next", &site.next), ("item", &site.item), ("script", &site.script)] {
        check.accept(value.as_deref().map_or(Ok(()), selector), &path.key(key));
    }
    let message = "expected the CSS selector of a script element, such as \"script#data\"";
    check.require(!site.script.as_deref().is_some_and(is_path), &path.key("script"), message);
    if let Some(Err(error)) = site.currency.as_deref().map(str::parse::<Currency>) {
        check.problem(&path.key("currency"), error.to_string());
    }
    let is_known = matches!(site.variants.as_deref(), None | Some("all" | "named"));
    check.require(is_known, &path.key("variants"), "must be \"all\" or \"named\"");
    if let Some(decimal) = &site.decimal {
        check.accept(decimal_separator(decimal).map(|_| ()), &path.key("decimal"));
    }
    if site.fields.is_none() {
        check.require(site.is_automatic(), &path.key("auto"), "a site without `fields` can only be read automatically");
        for (key, value) in [("item", &site.item), ("script", &site.script)] {
            check.require(value.is_none(), &path.key(key), "needs `fields`; remove it to read the site automatically");
        }
    }

    // Such settings can only describe a list. Any other site shows by its pages whether it needs a key.
    let is_list = site.item.is_some() && site.next.is_some() && site.follow.is_none();
    let message = "a list with `item` and `next` needs it: name the field that tells its items apart";
    check.require(!is_list || site.key.is_some(), &path.key("key"), message);

    let own = site.fields.iter().flatten().map(|(name, _)| name.as_str());
    let known: Vec<_> = own.chain(known_fields::FIELDS.into_iter().filter(|_| site.is_automatic())).collect();
    for (key, value) in [("key", &site.key), ("title", &site.title)] {
        let Some(name) = value else { continue };
        let message = format!("{name:?} is not one of the fields ({})", known.join(", "));
        check.require(known.contains(&name.as_str()), &path.key(key), message);
    }
}

fn price_hint(check: &mut Check<'_>, site: &Site, path: &Path) {
    let Some(hint) = &site.price_hint else { return };
    check.accept(selector(hint), path);
    check.require(!is_path(hint), path, "expected a CSS selector, such as \"span.price\"");
    check.require(site.products_only, path, "needs `products_only = true`");
    check.require(site.fields.is_none(), path, "is for a site without `fields`; set `fields.price` instead");
}

fn field(check: &mut Check<'_>, site: &Site, field: &Field, path: &Path) {
    check.accept(field.selector.as_deref().map_or(Ok(()), selector), &path.key("selector"));
    check.accept(field.regex.as_deref().map_or(Ok(()), pattern), &path.key("regex"));
    let attribute = field.attribute.as_ref().is_none_or(|attribute| !attribute.is_empty());
    check.require(attribute, &path.key("attribute"), "must not be empty");
    check.require(!(field.required && field.optional), &path.key("optional"), "contradicts `required`");

    let item_is_json = site.item.as_deref().is_some_and(is_path);
    let is_json = field.selector.as_deref().map_or(item_is_json, is_path);
    let message = "`item` is a JSONPath, so this must be one too, such as \"$.price\"";
    check.require(is_json || !item_is_json, &path.key("selector"), message);
    check.require(!is_json || field.attribute.is_none(), &path.key("attribute"), "JSON has no attributes: remove it");
}

fn is_path(selector: &str) -> bool {
    selector.starts_with('$')
}

fn pattern(text: &str) -> Result<(), String> {
    Regex::new(text).map(|_| ()).map_err(|error| format!("not a regular expression: {}", reason(&error)))
}

fn selector(text: &str) -> Result<(), String> {
    Matcher::parse(text).map(|_| ())
}

/// Returns the last line of a parser's error, which has the reason.
fn reason(error: &dyn std::error::Error) -> String {
    let error = error.to_string();
    error.lines().last().unwrap_or_default().trim_start_matches("error: ").to_owned()
}
