//! Infers the currency and the decimal separator from a site's settings, a page and its URL.
//!
//! The first of these decides the currency: the amount's own text, the setting `currency`, the page's structured data,
//! the region of its language, and its domain. A shared sign takes only a currency that uses it, so `$` on a Canadian
//! page is CAD. Without any hint, `$` is USD, `£` is GBP and `¥` is JPY.

mod currency;
pub(crate) mod sign;

use std::cell::OnceCell;

use scraper::{ElementRef, Html};
pub use symphony_model::number::Separator;
use url::Url;

pub use self::{
    currency::{Currency, UnknownCurrency},
    sign::Sign,
};

/// Domains of countries that are mostly used as words.
const GENERIC_DOMAINS: &[&str] =
    &["ac", "ai", "cc", "cd", "co", "dj", "fm", "gg", "im", "io", "la", "ly", "me", "sc", "sh", "so", "st", "to", "ws"];

/// Languages, and the country whose currency a shared sign means in them.
const HOME_COUNTRIES: &[(&str, &str)] = &[
    ("be", "BY"),
    ("da", "DK"),
    ("fa", "IR"),
    ("hi", "IN"),
    ("is", "IS"),
    ("ja", "JP"),
    ("nb", "NO"),
    ("ne", "NP"),
    ("nn", "NO"),
    ("no", "NO"),
    ("si", "LK"),
    ("sq", "AL"),
    ("sv", "SE"),
    ("ur", "PK"),
    ("zh", "CN"),
];

const COMMA_LANGUAGES: &[&str] = &[
    "az", "be", "bg", "bs", "ca", "cs", "da", "de", "el", "es", "et", "fi", "fr", "hr", "hu", "id", "is", "it", "kk",
    "lt", "lv", "mk", "nb", "nl", "nn", "no", "pl", "pt", "ro", "ru", "sk", "sl", "sq", "sr", "sv", "tr", "uk", "vi",
];

/// Countries that write a decimal point in one of the [`COMMA_LANGUAGES`].
const POINT_COUNTRIES: &[&str] = &["ch", "do", "gt", "hn", "li", "mx", "ni", "pa", "pe", "pr", "sv", "us"];

/// What the user has set for a site.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// The currency of amounts that do not name one.
    pub currency: Option<Currency>,
    /// The decimal separator of amounts like `1.234`.
    pub decimal: Option<Separator>,
}

/// The hints for reading the amounts of one page. The page is searched when a hint is first needed.
#[derive(Debug)]
pub struct Locale<'a> {
    settings: Settings,
    /// The currency of the top-level domain.
    domain: Option<Currency>,
    page: Option<&'a Html>,
    hints: OnceCell<PageHints>,
}

impl<'a> Locale<'a> {
    /// Returns the locale of a page.
    pub fn from_page(page: &'a Html, url: &Url, settings: Settings) -> Self {
        Self { page: Some(page), ..Self::from_url(url, settings) }
    }

    /// Returns the locale of a response that is not HTML.
    pub fn from_url(url: &Url, settings: Settings) -> Self {
        Self { settings, domain: currency_of_domain(url), page: None, hints: OnceCell::new() }
    }

    pub(crate) fn settings(&self) -> Settings {
        self.settings
    }

    /// Returns the currency of an amount with this sign, and whether it is certain.
    pub(crate) fn currency(&self, sign: Option<Sign>) -> (Currency, bool) {
        let fits = |currency: &Currency| sign.is_none_or(|sign| sign.stands_for(*currency));
        if let Some(currency) = sign.and_then(Sign::only_currency).or(self.settings.currency.filter(fits)) {
            return (currency, currency != Currency::UNKNOWN);
        }

        let hints = self.hints();
        let declared: Vec<Currency> = hints.declared.iter().copied().filter(fits).collect();
        let region = hints.region.as_deref().and_then(Currency::from_country).filter(fits);
        let domain = self.domain.or(hints.canonical).filter(fits);
        let local = region.or(domain);
        match (declared.as_slice(), local) {
            (&[only], _) => (only, true),
            (_, Some(local)) if declared.contains(&local) => (local, true),
            (&[first, ..], _) => (first, false),
            // Many shops keep the `en-US` of their template. So the region is not certain if the domain contradicts it.
            ([], Some(local)) => (local, domain.is_none_or(|domain| domain == local)),
            ([], None) => {
                let home = HOME_COUNTRIES.iter().find(|(language, _)| Some(*language) == hints.language.as_deref());
                let home = home.and_then(|(_, country)| Currency::from_country(country)).filter(fits);
                let currency = sign.map_or(Currency::UNKNOWN, |sign| home.unwrap_or(sign.usual_currency()));
                // Most countries that speak Spanish write `$` for a peso of their own.
                let is_peso = hints.language.as_deref() == Some("es") && currency.code() == "USD";
                (currency, currency != Currency::UNKNOWN && !is_peso)
            }
        }
    }

    /// Returns the decimal separator of the page's language.
    pub(crate) fn language_separator(&self) -> Option<Separator> {
        let hints = self.hints();
        let comma = COMMA_LANGUAGES.contains(&hints.language.as_deref()?)
            && !hints.region.as_deref().is_some_and(|region| POINT_COUNTRIES.contains(&region));
        Some(if comma { Separator::Comma } else { Separator::Point })
    }

    fn hints(&self) -> &PageHints {
        self.hints.get_or_init(|| self.page.map(PageHints::from_page).unwrap_or_default())
    }
}

fn currency_of_domain(url: &Url) -> Option<Currency> {
    let mut labels = url.domain()?.trim_end_matches('.').rsplit('.');
    let country = labels.next().filter(|top| !GENERIC_DOMAINS.contains(top) || labels.next() == Some("com"));
    country.and_then(Currency::from_country)
}

#[derive(Debug, Default)]
struct PageHints {
    /// The currency of the domain in the canonical link, which a saved page keeps.
    canonical: Option<Currency>,
    /// The different currencies in the structured data.
    declared: Vec<Currency>,
    /// In lower case.
    language: Option<String>,
    /// In lower case.
    region: Option<String>,
}

impl PageHints {
    fn from_page(page: &Html) -> Self {
        let mut hints = Self::default();
        for element in page.tree.root().descendants().filter_map(ElementRef::wrap) {
            let is_json_ld = element.value().name() == "script"
                && element.attr("type").is_some_and(|it| it.to_ascii_lowercase().contains("ld+json"));
            if is_json_ld {
                // A search also works in broken JSON.
                for rest in element.text().flat_map(|json| json.split("priceCurrency").skip(1)) {
                    let value = rest.trim_start_matches(|c: char| c.is_whitespace() || "\"'\\:[".contains(c));
                    hints.declare(value.split(|c: char| !c.is_ascii_alphabetic()).next());
                }
            }

            let is_root = element.value().name() == "html";
            for attribute in element.value().attrs() {
                match attribute {
                    ("lang" | "xml:lang", tag) if is_root => hints.add_language(tag),
                    ("property" | "name", "og:locale") => {
                        hints.add_language(element.attr("content").unwrap_or_default());
                    }
                    ("rel", "canonical") => {
                        let url = element.attr("href").and_then(|url| Url::parse(url).ok());
                        hints.canonical = hints.canonical.or(url.as_ref().and_then(currency_of_domain));
                    }
                    ("http-equiv", name) if name.eq_ignore_ascii_case("content-language") => {
                        hints.add_language(element.attr("content").unwrap_or_default());
                    }
                    ("itemprop" | "property", "priceCurrency" | "schema:priceCurrency")
                    | ("property" | "name", "og:price:currency" | "product:price:currency") => {
                        let text = || element.first_child()?.value().as_text().map(|text| &**text);
                        hints.declare(element.attr("content").or_else(text));
                    }
                    _ => {}
                }
            }
        }
        hints
    }

    fn declare(&mut self, code: Option<&str>) {
        let currency = code.and_then(|code| code.trim().parse().ok());
        self.declared.extend(currency.filter(|it| !self.declared.contains(it)));
    }

    /// Adds a tag such as `en-CA`, `en_CA` or `zh-Hant-TW`. Earlier tags win.
    fn add_language(&mut self, tag: &str) {
        let mut parts = tag.trim().split(['-', '_']).map(str::to_ascii_lowercase);
        let language = parts.next().filter(|it| !it.is_empty());
        self.language = self.language.take().or(language);
        self.region = self.region.take().or_else(|| parts.find(|part| part.len() == 2));
    }
}
