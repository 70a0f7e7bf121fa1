//! The check of a tracked product: keeps other products out, and tells why the product was not read.

use symphony_model::{
    run::product::{ExpectedProduct, Failure, Identity, ProblemCause, ProductResult},
    stock::Stock,
};

use crate::{
    extract::content::FoundItem,
    fetch::crawl::Crawl,
    state::{diff::RunDiff, page_items::PageItems},
};

/// Longest title of another product, in characters. The detail of a failure must have room for the prices too.
const TITLE_LEN_MAX: usize = 120;

/// Examines the pages of one run of a tracked product's site.
pub(super) struct ProductCheck<'a> {
    expected: &'a ExpectedProduct,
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

impl<'a> ProductCheck<'a> {
    pub(super) fn new(expected: &'a ExpectedProduct) -> Self {
        Self {
            expected,
            is_recognised: false,
            other_product: None,
            has_price: false,
            lacks_price: false,
            picture: None,
        }
    }

    /// Returns whether the items of a page belong to the product, and may be published. Notes their prices and picture.
    pub(super) fn admits(&mut self, page: &PageItems) -> bool {
        let is_undecided = !self.is_recognised && self.other_product.is_none();
        if is_undecided && !page.items.is_empty() {
            let seen = Identity::from_items(page.items.iter().map(|found| &found.item));
            // Without an expected identity, any product is accepted.
            self.is_recognised = self.expected.identity.as_ref().is_none_or(|expected| expected.matches(&seen));
            if !self.is_recognised {
                self.other_product = Some(OtherProduct { identity: seen, description: describe(page) });
            }
        }
        if self.other_product.is_some() {
            return false;
        }

        for FoundItem { item, .. } in &page.items {
            let has_price = item.price().is_some();
            self.has_price |= has_price;
            self.lacks_price |= !has_price && Stock::from_item(item) != Some(Stock::OutOfStock);
            if self.picture.is_none() {
                self.picture = item.fields.get("image").and_then(|url| url.as_str()).map(str::to_owned);
            }
        }
        true
    }

    /// Returns the URL of the picture, if the leader wants it.
    pub(super) fn new_picture(self, now_ms: i64) -> Option<String> {
        self.picture.filter(|url| self.expected.wants_picture(url, now_ms))
    }

    /// Returns the result of the check, after the crawl.
    pub(super) fn result(&self, crawl: &Crawl<'_>, diff: &RunDiff) -> ProductResult {
        let failure = if let Some(other) = &self.other_product {
            Some(Failure::new(ProblemCause::OtherProduct, &other.description))
        } else if self.lacks_price && (!self.has_price || diff.findings.is_broken()) {
            // A missing price is a failure only if no variant has one, or if the run is broken too. The items then keep
            // their stored prices.
            Some(ProblemCause::NoPrice.into())
        } else {
            (diff.statistics.items_seen == 0).then(|| crawl.product_failure())
        };

        let named_variant = diff.named_variant.map(|id| id.to_string());
        let other = self.other_product.as_ref().map(|other| Box::new(other.identity.clone()));
        ProductResult { settings: self.expected.settings, failure, named_variant, other }
    }
}

/// Returns a text such as "“Coat S” at €40.00, other variants at €60.00". It has the prices of all variants,
/// because the user may track any of them.
fn describe(page: &PageItems) -> String {
    let items = || page.items.iter().map(|found| &found.item);
    let mut priced: Vec<_> = items().filter_map(|item| Some((item, item.price()?.1))).collect();
    priced.sort_by_key(|(_, price)| price.micros());
    priced.dedup_by_key(|(_, price)| price.micros());

    let Some(((cheapest, price), dearer)) = priced.split_first() else {
        return items().next().map(|item| format!("“{:.TITLE_LEN_MAX$}”", item.title)).unwrap_or_default();
    };

    let offer = format!("“{:.TITLE_LEN_MAX$}” at {price}", cheapest.title);
    match dearer {
        [] => offer,
        [(_, only)] => format!("{offer}, other variants at {only}"),
        [(_, lowest), .., (_, highest)] => format!("{offer}, other variants at {lowest} to {highest}"),
    }
}
