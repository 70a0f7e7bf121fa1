//! The check of a tracked product: keeps other products out, and tells why the product was not read.

use symphony_model::{
    item::Item,
    run::check::{CheckResult, Expectation, Failure, Identity, ProblemCause},
    stock::Stock,
};
use symphony_prices_model::{identity, watchlist::wants_picture};
use symphony_scraper::page_reader::{Checked, CrawlCheck, CrawlEnd, NoItem};

/// Longest title of another product, in characters. The detail of a failure must have room for the prices too.
const TITLE_LEN_MAX: usize = 120;

/// Examines the pages of one run of a tracked product's site.
pub(crate) struct ProductCheck {
    expected: Expectation,
    /// Whether the first page with items shows the expected product. Later pages are those of its variants, and are not
    /// compared.
    is_recognised: bool,
    /// Set if that page shows another product.
    other_product: Option<OtherProduct>,
    /// Whether any variant has a price.
    has_price: bool,
    /// Whether a variant shows no price, although it is not sold out.
    lacks_price: bool,
    /// The URL of the product's picture.
    picture: Option<String>,
}

/// The product that the page shows in place of the expected one.
struct OtherProduct {
    identity: Identity,
    /// Its title and its prices.
    description: String,
}

impl ProductCheck {
    pub(crate) fn new(expected: Expectation) -> Self {
        Self {
            expected,
            is_recognised: false,
            other_product: None,
            has_price: false,
            lacks_price: false,
            picture: None,
        }
    }
}

impl CrawlCheck for ProductCheck {
    /// Returns whether the items of a page belong to the product, and may be published. Notes their prices and picture.
    fn admits(&mut self, items: &[&Item]) -> bool {
        let is_undecided = !self.is_recognised && self.other_product.is_none();
        if is_undecided && !items.is_empty() {
            let seen = identity::from_items(items.iter().copied());
            // Without an expected identity, any product is accepted.
            self.is_recognised =
                self.expected.identity.as_ref().is_none_or(|expected| identity::matches(expected, &seen));
            if !self.is_recognised {
                self.other_product = Some(OtherProduct { identity: seen, description: describe(items) });
            }
        }
        if self.other_product.is_some() {
            return false;
        }

        for item in items {
            let has_price = item.price().is_some();
            self.has_price |= has_price;
            self.lacks_price |= !has_price && Stock::from_item(item) != Some(Stock::OutOfStock);
            if self.picture.is_none() {
                self.picture = item.fields.get("image").and_then(|url| url.as_str()).map(str::to_owned);
            }
        }
        true
    }

    fn finish(self: Box<Self>, end: CrawlEnd) -> Checked {
        let failure = if let Some(other) = &self.other_product {
            Some(Failure::new(ProblemCause::OtherItem, &other.description))
        } else if self.lacks_price && (!self.has_price || end.is_broken) {
            // A missing price is a failure only if no variant has one, or if the run is broken too. The items then keep
            // their stored prices.
            Some(ProblemCause::NoPrice.into())
        } else {
            end.no_item.map(failure)
        };

        let other = self.other_product.map(|other| Box::new(other.identity));
        Checked {
            result: CheckResult { settings: self.expected.settings, failure, named_variant: end.named_variant, other },
            picture: self.picture.filter(|url| wants_picture(&self.expected, url, end.at_ms)),
        }
    }
}

/// Words why the address of the product has shown no item.
fn failure(cause: NoItem) -> Failure {
    match cause {
        NoItem::Failed(reason) => Failure::new(ProblemCause::Failed, &reason),
        NoItem::Refused => ProblemCause::Blocked.into(),
        NoItem::Paused => Failure::new(ProblemCause::Blocked, "it asks for a pause"),
        NoItem::Challenge => Failure::new(ProblemCause::Blocked, "it shows a test for robots"),
        NoItem::NeedsScripts => {
            Failure::new(ProblemCause::NoItem, "it is empty until its scripts run, so pick its price with a browser")
        }
        NoItem::Missing => ProblemCause::Missing.into(),
        NoItem::OtherSite => Failure::new(ProblemCause::NoItem, "it leads to another website"),
        NoItem::Empty => ProblemCause::NoItem.into(),
    }
}

/// Returns a text such as "“Coat S” at €40.00, other variants at €60.00". It has the prices of all variants,
/// because the user may track any of them.
fn describe(items: &[&Item]) -> String {
    let mut priced: Vec<_> = items.iter().filter_map(|item| Some((item, item.price()?.1))).collect();
    priced.sort_by_key(|(_, price)| price.micros());
    priced.dedup_by_key(|(_, price)| price.micros());

    let Some(((cheapest, price), dearer)) = priced.split_first() else {
        return items.first().map(|item| format!("“{:.TITLE_LEN_MAX$}”", item.title)).unwrap_or_default();
    };

    let offer = format!("“{:.TITLE_LEN_MAX$}” at {price}", cheapest.title);
    match dearer {
        [] => offer,
        [(_, only)] => format!("{offer}, other variants at {only}"),
        [(_, lowest), .., (_, highest)] => format!("{offer}, other variants at {lowest} to {highest}"),
    }
}
