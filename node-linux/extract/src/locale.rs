//! What a site's settings, a page and its address say about currency and decimal separator.

use std::{cell::OnceCell, fmt, str::FromStr};

use scraper::Html;
use thiserror::Error;
use url::Url;

/// A currency of ISO 4217.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Currency(pub(crate) &'static str);

/// A text that is no code of ISO 4217.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("`{0}` is not a currency; use a code of ISO 4217, such as EUR or USD")]
pub struct UnknownCurrency(String);

impl Currency {
    /// `XXX`, the code for "no currency".
    pub const UNKNOWN: Self = Self("XXX");

    /// Returns the code, such as `EUR`.
    pub fn code(self) -> &'static str {
        self.0
    }
}

impl FromStr for Currency {
    type Err = UnknownCurrency;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let code = crate::money::CODES.iter().find(|code| code.eq_ignore_ascii_case(text.trim()));
        code.map(|code| Self(code)).ok_or_else(|| UnknownCurrency(text.to_owned()))
    }
}

impl fmt::Display for Currency {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0)
    }
}

/// A decimal separator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Separator {
    /// `1,234.50`
    Point,
    /// `1.234,50`
    Comma,
}

/// What the user has set for a site.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Settings {
    /// The currency of amounts that do not name one.
    pub currency: Option<Currency>,
    /// The decimal separator.
    pub decimal: Option<Separator>,
}

/// The hints for reading the amounts of one page. The page is searched when a hint is first needed.
#[derive(Debug)]
#[allow(dead_code)]
pub struct Locale<'a> {
    settings: Settings,
    page: Option<&'a Html>,
    hints: OnceCell<()>,
}

impl<'a> Locale<'a> {
    /// Returns the locale of a page.
    pub fn of_page(page: &'a Html, url: &Url, settings: Settings) -> Self {
        Self { page: Some(page), ..Self::of_url(url, settings) }
    }

    /// Returns the locale of an answer that is not HTML.
    pub fn of_url(_url: &Url, settings: Settings) -> Self {
        Self { settings, page: None, hints: OnceCell::new() }
    }
}
