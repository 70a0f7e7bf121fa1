//! The compiled configuration of a site.

pub(crate) mod json_path;

use std::sync::mpsc::Sender;

use regex::Regex;
use scraper::Selector;
use symphony_config as config;
use symphony_config::{Field, FieldKind, Matcher, Site};
use symphony_extract::{known_fields, locale};
use symphony_model::{
    change::reading::PAGE_READER,
    definition::file_name,
    secret::{Redacted, without_paths},
};
use url::Url;

use self::json_path::Outline;
use crate::{ScrapeError, hash::Hash128, page_reader::PageReader, urls::normalize};

/// How to find pages, items and fields of a site.
pub struct SitePlan {
    pub(crate) reader: &'static dyn PageReader,
    /// The permanent id, from which the ids of items are derived.
    pub(crate) id: String,
    pub(crate) name: String,
    /// The site's name as a file name.
    pub(crate) slug: String,
    /// The start pages.
    pub start: Vec<Url>,
    pub(crate) follow: Option<UrlPattern>,
    pub(crate) next: Option<Query>,
    /// Selects the items of a page. Without it, the page is one item.
    pub item: Option<Query>,
    pub(crate) items_on: Option<UrlPattern>,
    pub(crate) script: Option<Query>,
    pub(crate) key: Option<String>,
    pub(crate) title: Option<String>,
    pub(crate) fields: Vec<FieldPlan>,
    /// Where the fields come from.
    pub mode: Mode,
    /// Whether each start page is that of an item, so that the crawl searches for no others.
    pub products_only: bool,
    /// The setting of that name, which guides the automatic reading. Each page is one item then.
    pub price_hint: Option<Query>,
    /// Receives the lines that explain the reading of each page, if a preview wants them.
    pub(crate) explanations: Option<Sender<Vec<String>>>,
    /// Whether the amounts of a page are listed for a user to choose from.
    pub lists_amounts: bool,
    /// Whether the scripts of its pages run.
    pub(crate) has_browser: bool,
    /// Whether a URL that names a variant stands for that one alone.
    pub only_named_variants: bool,
    pub(crate) locale: locale::Settings,
    /// A hash that changes when the same page would be read differently.
    pub(crate) fingerprint: Hash128,
}

/// Where the fields of an item come from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    /// Only from the selectors.
    Selectors,
    /// Selectors, and the automatic fields that they leave out.
    Both,
    /// Only from the automatic reading, which is that of the [`PageReader`].
    Automatic,
}

/// How to find a field of an item.
pub struct FieldPlan {
    pub(crate) name: String,
    /// None if the field is the whole item.
    pub selector: Option<Query>,
    pub(crate) attribute: Option<String>,
    pub(crate) regex: Option<Regex>,
    pub(crate) kind: FieldKind,
    pub(crate) list: bool,
    pub(crate) required: bool,
    pub(crate) optional: bool,
}

/// A selector with its text.
pub struct Query {
    pub(crate) text: String,
    pub(crate) matcher: Matcher,
    /// The steps of a JSONPath that may match too many values, so that its matches are counted before it is evaluated.
    pub(crate) outline: Option<Outline>,
}

/// A regular expression for URLs.
pub(crate) struct UrlPattern(Regex);

impl SitePlan {
    /// Checks and compiles a site's configuration.
    pub fn compile(site: &Site, reader: &'static dyn PageReader) -> Result<Self, ScrapeError> {
        Self::try_compile(site, reader).map_err(|reason| ScrapeError::Configuration { site: site.name.clone(), reason })
    }

    /// Returns the parameters of all start pages, each as `name=value`.
    pub(crate) fn start_parameters(&self) -> impl Iterator<Item = &str> {
        self.start.iter().filter_map(Url::query).flat_map(|query| query.split('&'))
    }

    /// Returns whether items get the automatic fields.
    pub fn is_automatic(&self) -> bool {
        self.mode != Mode::Selectors
    }

    /// Returns whether the crawl looks for items by itself, because no setting says which links to follow.
    pub(crate) fn explores(&self) -> bool {
        self.finds_variants() && !self.products_only
    }

    /// Returns whether the crawl follows the links to the variants of an item.
    pub fn finds_variants(&self) -> bool {
        self.mode == Mode::Automatic && self.follow.is_none() && self.next.is_none() && self.price_hint.is_none()
    }

    /// Returns whether JSONPath reads whole responses, instead of a script element.
    pub(crate) fn reads_json_responses(&self) -> bool {
        let mut queries = self.fields.iter().flat_map(|field| &field.selector).chain(&self.item).chain(&self.next);
        self.script.is_none() && queries.any(|query| matches!(query.matcher, Matcher::Json(_)))
    }

    /// Returns a text with this site's URLs for mails and reports. An API may have its key in the path, too.
    pub(crate) fn without_keys(&self, text: &str) -> String {
        if self.reads_json_responses() { without_paths(text) } else { Redacted(text).to_string() }
    }

    /// Returns the field that a selector reads.
    pub fn field(&self, name: &str) -> Option<&FieldPlan> {
        self.fields.iter().find(|field| field.name == name)
    }

    /// Returns whether a preview wants the reasons for the automatic reading.
    pub fn explains(&self) -> bool {
        self.explanations.is_some()
    }

    fn try_compile(site: &Site, reader: &'static dyn PageReader) -> Result<Self, String> {
        if site.start.is_empty() {
            return Err("start: no URL to start from".to_owned());
        }
        let start = site.start.iter().map(|start| {
            let url = Url::parse(start).map_err(|error| format!("start: {start:?}: {error}"))?;
            normalize(&url, start).ok_or_else(|| format!("start: {start:?} is not an HTTP URL"))
        });

        let mode = match (&site.fields, site.is_automatic()) {
            (None, _) => Mode::Automatic,
            (Some(_), true) => Mode::Both,
            (Some(_), false) => Mode::Selectors,
        };
        let fields = site.fields.iter().flatten().map(|(name, field)| FieldPlan::compile(name, field));
        let currency = site.currency.as_deref().map(str::parse::<locale::Currency>).transpose();
        let decimal = site.decimal.as_deref().map(config::decimal_separator).transpose();
        let plan = Self {
            reader,
            id: site.id.as_ref().unwrap_or(&site.name).clone(),
            name: site.name.clone(),
            slug: file_name(&site.name).ok_or("name: needs a letter or a digit, and at most 64 characters")?,
            start: start.collect::<Result<_, _>>()?,
            follow: regex("follow", site.follow.as_deref())?.map(UrlPattern),
            next: query("next", site.next.as_deref())?,
            item: query("item", site.item.as_deref())?,
            items_on: regex("items_on", site.items_on.as_deref())?.map(UrlPattern),
            script: query("script", site.script.as_deref())?,
            key: site.key.clone(),
            title: site.title.clone(),
            fields: fields.collect::<Result<_, _>>()?,
            mode,
            products_only: site.products_only,
            price_hint: query("price_hint", site.price_hint.as_deref())?,
            explanations: None,
            lists_amounts: false,
            has_browser: site.browser,
            only_named_variants: site.variants.as_deref() == Some("named"),
            locale: locale::Settings {
                currency: currency.map_err(|error| format!("currency: {error}"))?,
                decimal: decimal.map_err(|reason| format!("decimal: {reason}"))?,
            },
            fingerprint: fingerprint(site),
        };

        let exists =
            |name: &str| plan.field(name).is_some() || (site.is_automatic() && known_fields::FIELDS.contains(&name));
        for (role, name) in [("key", &site.key), ("title", &site.title)] {
            if let Some(name) = name.as_ref().filter(|name| !exists(name)) {
                return Err(format!("{role}: there is no field {name:?}"));
            }
        }
        Ok(plan)
    }
}

impl FieldPlan {
    /// Returns the name of the setting, with the selector if there is one.
    pub(crate) fn setting(&self) -> String {
        match &self.selector {
            Some(selector) => format!("fields.{} ({:?})", self.name, selector.text),
            None => format!("fields.{}", self.name),
        }
    }

    fn compile(name: &str, field: &Field) -> Result<Self, String> {
        Ok(Self {
            name: name.to_owned(),
            selector: query(&format!("fields.{name}.selector"), field.selector.as_deref())?,
            attribute: field.attribute.clone(),
            regex: regex(&format!("fields.{name}.regex"), field.regex.as_deref())?,
            kind: field.kind,
            list: field.list,
            required: field.required,
            optional: field.optional,
        })
    }
}

impl Query {
    /// Returns none for a JSONPath.
    pub fn css(&self) -> Option<&Selector> {
        match &self.matcher {
            Matcher::Css(selector) => Some(selector),
            Matcher::Json(_) => None,
        }
    }
}

impl UrlPattern {
    /// Returns whether the URL matches. A pattern with spaces or letters outside ASCII also matches their
    /// percent-encoding.
    pub(crate) fn matches(&self, url: &Url) -> bool {
        let decodes = self.text().contains(|c: char| c == ' ' || !c.is_ascii());
        self.0.is_match(url.as_str())
            || (decodes && self.0.is_match(&percent_encoding::percent_decode_str(url.as_str()).decode_utf8_lossy()))
    }

    /// Returns whether the pattern leads to this URL on another origin. Only a pattern with a scheme (`://`) does.
    pub(crate) fn allows_other_origin(&self, url: &Url) -> bool {
        self.text().contains("://") && self.matches(url)
    }

    pub(crate) fn text(&self) -> &str {
        self.0.as_str()
    }
}

fn regex(key: &str, pattern: Option<&str>) -> Result<Option<Regex>, String> {
    pattern.map(Regex::new).transpose().map_err(|error| format!("{key}: {error}"))
}

fn query(key: &str, text: Option<&str>) -> Result<Option<Query>, String> {
    let compile = |text: &str| {
        let matcher = Matcher::parse(text).map_err(|reason| format!("{key}: {text:?}: {reason}"))?;
        let outline = matches!(matcher, Matcher::Json(_)).then(|| Outline::from_path(text)).flatten();
        Ok(Query { text: text.to_owned(), matcher, outline })
    };
    text.map(compile).transpose()
}

fn fingerprint(site: &Site) -> Hash128 {
    let links = (&site.follow, &site.next, site.products_only);
    let items = (&site.name, &site.item, &site.items_on, &site.script, &site.key, &site.title);
    let fields = (&site.fields, site.is_automatic(), &site.variants, &site.currency, &site.decimal);
    // Headers and the proxy can select another language or currency.
    let headers: Vec<_> = site.headers.iter().map(|(name, value)| (name, value.expose())).collect();
    let requests = (headers, &site.user_agent, site.proxy.as_ref().map(config::Secret::expose), site.browser);
    Hash128::digest(&(PAGE_READER, links, items, fields, &site.price_hint, requests))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::page_reader::SelectorsOnly;

    fn compile(toml: &str) -> Result<SitePlan, String> {
        SitePlan::compile(&toml::from_str::<Site>(toml).unwrap(), &SelectorsOnly).map_err(|error| error.to_string())
    }

    #[test]
    fn a_mistake_is_reported_with_site_and_key() {
        let cases = [
            ("name='x'\nstart=[]\nfields={}", "start: no URL"),
            ("name='x'\nstart=['ftp://a/']\nfields={}", "is not an HTTP URL"),
            ("name='x'\nstart=['nowhere']\nfields={}", "start: \"nowhere\""),
            ("name='x'\nstart=['http://a/']\nfollow='('\nfields={}", "follow: "),
            ("name='x'\nstart=['http://a/']\nnext='[['\nfields={}", "next: \"[[\""),
            ("name='x'\nstart=['http://a/']\nkey='sku'\nfields={}", "key: there is no field \"sku\""),
            ("name='x'\nstart=['http://a/']\nfields={price={selector='..'}}", "fields.price.selector: \"..\""),
            ("name='--'\nstart=['http://a/']\nfields={}", "name: "),
        ];
        for (toml, expected) in cases {
            let error = compile(toml).err().unwrap_or_default();
            assert!(error.contains(expected), "{error:?} for {toml}");
        }
    }

    #[test]
    fn the_fingerprint_changes_with_what_is_read_only() {
        let base = "name='x'\nstart=['http://a/']\nfields={a={}}";
        let of = |toml: &str| compile(toml).map(|plan| plan.fingerprint).unwrap();
        assert_eq!(of(base), of(&format!("{base}\npages_max=5\ndelay='1s'")));
        assert_ne!(of(base), of("name='x'\nstart=['http://a/']\nfields={a={type='number'}}"));
    }
}
