//! A parsed page: its HTML, its JSON, or both.

use std::cell::OnceCell;

use encoding_rs::{Encoding, UTF_8};
use scraper::{ElementRef, Html};
use serde_json::Value;
use symphony_config::Matcher;
use symphony_extract::{
    encoding,
    html::{self, Deadline},
    locale::Locale,
    text::text_of,
};
use url::Url;

use super::{ExtractError, Request, released_encoding::released_encoding};
use crate::{extract::content::PageContent, page::FetchedPage, plan::Query, urls::normalize_in};

/// Most values of a JSON text, estimated by its commas and brackets. They take about 50 MB.
pub(super) const JSON_VALUES_MAX: usize = 500_000;

/// Most places in a script at which JSON is looked for.
const JSON_STARTS_MAX: usize = 16;

/// A parsed page.
pub(super) struct Document {
    pub(super) html: Option<Html>,
    /// The response, or the content of the element that the setting `script` selects.
    pub(super) json: Option<Value>,
    /// Base URL of relative links.
    pub(super) base: Url,
    pub(super) title: String,
    /// Target of the canonical link, as it is written.
    pub(super) canonical: Option<String>,
    /// Content of the `meta` element that reloads or redirects.
    pub(super) refresh: Option<String>,
    pub(super) deadline: Deadline,
    /// The first JSONPath that was not evaluated, because it has too many matches.
    pub(super) excessive_path: OnceCell<String>,
    pub(super) encoding: &'static Encoding,
    /// The encoding in which release 0.1 reads the page.
    pub(super) released_encoding: &'static Encoding,
}

/// A part of a page in which selectors apply.
#[derive(Clone, Copy)]
pub(super) enum Part<'a> {
    Element(ElementRef<'a>),
    Json(&'a Value),
}

impl Document {
    pub(super) fn parse(
        request: &Request<'_>,
        page: &FetchedPage,
        deadline: Deadline,
        content: &mut PageContent,
    ) -> Result<Self, ExtractError> {
        let body = page.body.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&page.body);
        // Many servers label JSON as text or HTML.
        let is_json =
            request.plan.reads_json_responses() && matches!(body.trim_ascii_start().first(), Some(b'{' | b'['));
        if !is_json && !page.is_html() {
            return Err(ExtractError::NoPage(page.content_type.clone().unwrap_or_default()));
        }

        let decoded = encoding::decode(&page.body, page.content_type.as_deref(), request.url);
        let mut document = Self {
            html: None,
            json: None,
            base: request.url.clone(),
            title: String::new(),
            canonical: None,
            refresh: None,
            deadline,
            excessive_path: OnceCell::new(),
            encoding: if is_json { UTF_8 } else { decoded.encoding },
            released_encoding: released_encoding(page),
        };

        if is_json {
            check_size(&decoded.text)?;
            document.json = Some(serde_json::from_str(&decoded.text)?);
            return Ok(document);
        }
        let html = html::parse(&decoded.text, deadline)?;
        document.read_head(&html);
        if let Some(Query { matcher: Matcher::Css(script), .. }) = &request.plan.script {
            for element in html.select(script) {
                deadline.check()?;
                document.json = json_in(&element.text().collect::<String>())?;
                if document.json.is_some() {
                    content.matched.insert("script".to_owned());
                    break;
                }
            }
        }
        document.html = Some(html);
        Ok(document)
    }

    /// Returns the whole page.
    pub(super) fn root(&self) -> Option<Part<'_>> {
        let element = self.html.as_ref().map(|html| Part::Element(html.root_element()));
        element.or_else(|| self.json.as_ref().map(Part::Json))
    }

    /// Returns the matches in `part`, or in the whole page. A JSONPath in an element applies to the page's JSON.
    pub(super) fn select<'a>(
        &'a self,
        query: &'a Query,
        part: Option<Part<'a>>,
    ) -> Box<dyn Iterator<Item = Part<'a>> + 'a> {
        match (&query.matcher, part) {
            (Matcher::Css(selector), Some(Part::Element(element))) => {
                Box::new(element.select(selector).map(Part::Element))
            }
            (Matcher::Css(selector), None) => {
                Box::new(self.html.iter().flat_map(|html| html.select(selector)).map(Part::Element))
            }
            (Matcher::Css(_), Some(Part::Json(_))) => Box::new(std::iter::empty()),
            (Matcher::Json(path), part) => {
                let root = if let Some(Part::Json(value)) = part { Some(value) } else { self.json.as_ref() };
                let root = root.filter(|_| self.excessive_path.get().is_none());
                if root.zip(query.outline.as_ref()).is_some_and(|(root, outline)| !outline.fits(root)) {
                    self.excessive_path.get_or_init(|| query.text.clone());
                    return Box::new(std::iter::empty());
                }
                Box::new(root.into_iter().flat_map(|root| path.query(root)).map(Part::Json))
            }
        }
    }

    /// Returns the URL of a link in normal form.
    pub(super) fn link(&self, link: &str) -> Option<Url> {
        normalize_in(self.encoding, &self.base, link)
    }

    /// Returns how the page writes numbers and currencies.
    pub(super) fn locale(&self, request: &Request<'_>) -> Locale<'_> {
        match &self.html {
            Some(html) => Locale::from_page(html, request.url, request.plan.locale),
            None => Locale::from_url(request.url, request.plan.locale),
        }
    }

    fn read_head(&mut self, html: &Html) {
        let mut title = None;
        let mut base = None;
        for element in html.root_element().descendent_elements() {
            let says = |name, word: &str| {
                element.attr(name).is_some_and(|words| words.split_whitespace().any(|it| it.eq_ignore_ascii_case(word)))
            };
            match element.value().name() {
                "title" => title = title.or(Some(element)),
                "base" => base = base.or(element.attr("href")),
                "link" if self.canonical.is_none() && says("rel", "canonical") => {
                    self.canonical = element.attr("href").map(str::to_owned);
                }
                "meta" if self.refresh.is_none() && says("http-equiv", "refresh") => {
                    self.refresh = element.attr("content").map(str::to_owned);
                }
                _ => {}
            }
        }

        self.title = title.map(text_of).unwrap_or_default();
        if let Some(base) = base.and_then(|base| self.link(base)) {
            self.base = base;
        }
    }
}

/// Returns the first JSON object or list in a script that is not empty, such as that of `window.data = {…};`.
fn json_in(script: &str) -> Result<Option<Value>, ExtractError> {
    check_size(script)?;
    let starts = script.match_indices(['{', '[']).map(|(at, _)| script.split_at(at));
    let starts =
        starts.filter(|(before, _)| before.trim_end().is_empty() || before.trim_end().ends_with(['=', '(', '>']));
    Ok(starts.take(JSON_STARTS_MAX).find_map(|(_, text)| {
        let value = serde_json::Deserializer::from_str(text).into_iter::<Value>().next()?.ok()?;
        let is_empty = value.as_object().is_some_and(serde_json::Map::is_empty) || value == Value::Array(Vec::new());
        (!is_empty).then_some(value)
    }))
}

fn check_size(json: &str) -> Result<(), ExtractError> {
    // An object takes as much memory as eight plain values.
    let weight = |byte| match byte {
        b'{' => 8,
        b',' | b'[' => 1,
        _ => 0,
    };
    if json.bytes().map(weight).sum::<usize>() > JSON_VALUES_MAX { Err(ExtractError::JsonSize) } else { Ok(()) }
}
