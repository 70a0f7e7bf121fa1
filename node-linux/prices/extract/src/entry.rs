//! The values that one source gives for one product or variant, and the functions that validate them.

use std::collections::BTreeMap;

use scraper::Html;
use serde_json::Value;
use symphony_extract::{
    known_fields::FIELDS,
    locale::Currency,
    money::{Doubt, Reading, StatedPrice},
    text::{fold, prefix},
};
use symphony_model::{
    item::{self, Reason},
    stock::Stock,
};
use url::Url;

use super::{Product, Source};

/// Longest text of a field, in bytes.
const TEXT_MAX: usize = 500;

/// Longest URL, in bytes.
const URL_SIZE_MAX: usize = 2048;

/// A price above zero.
#[derive(Clone, Debug)]
pub(super) struct Price {
    pub(super) money: StatedPrice,
    /// Why it may be misread.
    pub(super) doubt: Option<Doubt>,
    /// Why it may not be the price, and the amount that may be.
    pub(super) dispute: Option<Dispute<StatedPrice>>,
}

/// A reason to doubt a price or a stock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dispute<T> {
    pub(super) reason: Reason,
    /// The value that may be right instead.
    pub(super) other: Option<T>,
}

impl<T> Dispute<T> {
    /// Returns a doubt that names the value that may be right.
    pub(super) fn with(reason: Reason, other: T) -> Self {
        Self { reason, other: Some(other) }
    }

    /// Returns a doubt without another value.
    pub(super) fn alone(reason: Reason) -> Self {
        Self { reason, other: None }
    }
}

impl Price {
    pub(super) fn is_sure(&self) -> bool {
        self.doubt.is_none() && self.dispute.is_none()
    }

    fn into_doubt(self) -> Option<item::Doubt> {
        let misread = self.doubt.map(|doubt| match doubt {
            Doubt::Currency => Reason::Currency,
            Doubt::Separator => Reason::Separator,
            Doubt::SeveralPrices => Reason::Rival,
            Doubt::Digits | Doubt::NotShown | Doubt::NoPrice => Reason::Unclear,
        });
        let Dispute { reason, other } = self.dispute.or(misread.map(|reason| Dispute { reason, other: None }))?;
        Some(item::Doubt::new(reason, self.money.to_json(), other.map(|it| it.to_json())))
    }
}

/// How well an offer answers "what does it cost now?". Earlier ones are preferred.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Terms {
    /// One new piece, for everybody, today.
    #[default]
    Ordinary,
    /// It has expired, or is not valid yet. Many shops never renew the date.
    OtherTime,
    /// The price of a pack, with its size for the unit price.
    Pack,
    /// It needs a minimum quantity.
    Bulk,
    /// The product is used, refurbished or damaged.
    Used,
    /// It is for members, for one unit of measure, an instalment, a rent or a fee. It is never the price.
    Other,
}

/// A product under construction.
#[derive(Clone, Debug, Default)]
pub(super) struct Entry {
    pub(super) texts: BTreeMap<&'static str, (String, Source)>,
    pub(super) price: Option<(Price, Source)>,
    pub(super) old_price: Option<(StatedPrice, Source)>,
    pub(super) url: Option<Url>,
    pub(super) variant: Option<String>,
    /// What tells it from other variants with the same identifier: a GTIN, the shop's number, or colour and size.
    pub(super) detail: Option<String>,
    /// See [`Product::former`].
    pub(super) former: Option<String>,
    /// See [`Product::is_named`].
    pub(super) is_named: bool,
    pub(super) terms: Terms,
    /// Whether the data declare a price of zero, which is a placeholder or a giveaway.
    pub(super) has_zero_price: bool,
    /// Why the stock may be wrong, and the one that may be right.
    pub(super) stock_dispute: Option<Dispute<Stock>>,
    /// The names of the rules that decided; empty if none did.
    pub(super) price_rule: &'static str,
    pub(super) stock_rule: &'static str,
}

impl Entry {
    pub(super) fn get(&self, field: &str) -> Option<&str> {
        self.texts.get(field).map(|(text, _)| text.as_str())
    }

    /// Returns the SKU, or else the GTIN.
    pub(super) fn id(&self) -> Option<String> {
        self.get("sku").or(self.get("gtin")).map(str::to_owned)
    }

    pub(super) fn is_sold_out(&self) -> bool {
        self.get("availability") == Some(Stock::OutOfStock.name())
    }

    pub(super) fn money(&self) -> Option<&StatedPrice> {
        self.price.as_ref().map(|(price, _)| &price.money)
    }

    /// Sets a field unless it has a value.
    pub(super) fn add(&mut self, field: &'static str, text: Option<impl Into<String>>, source: Source) {
        if let Some(text) = text {
            self.texts.entry(field).or_insert((text.into(), source));
        }
    }

    pub(super) fn set_price(&mut self, price: Option<Price>, source: Source) {
        self.price = price.map(|price| (price, source));
    }

    pub(super) fn dispute_price(&mut self, reason: Reason, other: Option<StatedPrice>) {
        if let Some((price, _)) = &mut self.price {
            price.dispute = Some(Dispute { reason, other });
        }
    }

    /// Names a variant after its product and its own label, such as "Large".
    pub(super) fn name_variant(&mut self, product: Option<&str>, label: Option<String>, source: Source) {
        let name = match (product, label) {
            (Some(base), Some(label)) if label.contains(base) => Some(label),
            (Some(base), Some(label)) if !has_words(base, &label) && label != "Default Title" => {
                clean(&format!("{base} – {label}"))
            }
            _ => None,
        };
        self.add("name", name, source);
    }

    /// Returns the variant with its detail, which tells it from others with the same identifier.
    pub(super) fn refined(&self) -> Option<String> {
        let variant = self.variant.as_deref().unwrap_or_default();
        let detail = self.detail.as_ref()?;
        (!variant.ends_with(detail)).then(|| format!("{variant}/{detail}"))
    }

    /// Takes the missing ones of some text fields from another entry.
    pub(super) fn inherit(&mut self, other: &Self, fields: &[&'static str]) {
        for field in fields {
            if let Some((text, source)) = other.texts.get(field) {
                self.add(field, Some(text), *source);
            }
        }
    }

    /// Takes all missing values from another entry. An old price is only taken from an entry with the same price.
    pub(super) fn complete(&mut self, other: &Self) {
        self.inherit(other, &FIELDS);
        if self.price.is_none() {
            self.price.clone_from(&other.price);
        }
        if self.valid_old_price().is_none() && self.money().zip(other.money()).is_some_and(|(a, b)| is_same(a, b)) {
            self.old_price.clone_from(&other.old_price);
        }
    }

    pub(super) fn into_product(self) -> Product {
        let old_price = self.valid_old_price().map(|(money, source)| ("old_price", (money.to_json(), source)));
        let price = self.price.as_ref().map(|(price, source)| ("price", (price.money.to_json(), *source)));
        let refined = self.refined();
        let stock = self.stock_dispute.zip(self.get("availability")).map(|(Dispute { reason, other }, stock)| {
            ("availability", item::Doubt::new(reason, stock.into(), other.map(|it| it.name().into())))
        });
        let texts = self.texts.into_iter().map(|(field, (text, source))| (field, (Value::String(text), source)));
        let fields = texts.chain(price).chain(old_price).collect();
        let doubts = self.price.and_then(|(price, _)| Some(("price", price.into_doubt()?))).into_iter().chain(stock);
        let Self { url, variant, former, is_named, .. } = self;
        Product { fields, url, variant, former, refined, is_named, doubts: doubts.collect() }
    }

    /// Returns the old price if it is above the price, and in its currency.
    fn valid_old_price(&self) -> Option<(StatedPrice, Source)> {
        let ((old, source), price) = self.old_price.as_ref().zip(self.money())?;
        let is_valid = old.value() > price.value() && may_share_currency(old, price);
        is_valid.then(|| (StatedPrice { currency: price.currency, ..old.clone() }, *source))
    }
}

/// Returns whether a name has a label. A size such as "S" is a part of many words, so it must stand alone.
fn has_words(name: &str, label: &str) -> bool {
    if label.len() > 3 {
        name.contains(label)
    } else {
        name.split(|it: char| !it.is_alphanumeric() && it != '\'').any(|it| it == label)
    }
}

/// Returns whether two amounts are equal, and their currencies do not differ.
pub(super) fn is_same(a: &StatedPrice, b: &StatedPrice) -> bool {
    a.cmp_amount(b).is_eq() && may_share_currency(a, b)
}

pub(super) fn may_share_currency(a: &StatedPrice, b: &StatedPrice) -> bool {
    a.currency == b.currency || a.currency == Currency::UNKNOWN || b.currency == Currency::UNKNOWN
}

/// Returns the price of a reading, unless it is a placeholder: zero, or seven and more nines.
pub(super) fn positive(reading: Reading) -> Option<Price> {
    let is_nines = |money: &StatedPrice| {
        money.amount.split('.').next().is_some_and(|it| it.len() > 6 && it.bytes().all(|it| it == b'9'))
    };
    let money = reading.price.filter(|money| money.value() > 0.0 && !is_nines(money))?;
    Some(Price { money, doubt: reading.doubt, dispute: None })
}

/// Returns a text with entities decoded, white space folded and a bounded length, unless it is blank or a placeholder.
pub(super) fn clean(text: &str) -> Option<String> {
    let mut text = prefix(text.trim_start(), 4 * TEXT_MAX).to_owned();
    // Templates often escape a value twice.
    for _ in 0..2 {
        if text.contains('&') && text.contains(';') {
            // An ampersand that starts no complete entity stays, as in `Print&copy`.
            let mut parts = text.split('&');
            let mut escaped = parts.next().unwrap_or_default().to_owned();
            for part in parts {
                let is_entity =
                    part.trim_start_matches(|it: char| it.is_ascii_alphanumeric() || it == '#').starts_with(';');
                escaped.extend([if is_entity { "&" } else { "&amp;" }, part]);
            }
            text = Html::parse_fragment(&escaped.replace('<', "&lt;")).root_element().text().collect();
        }
    }

    let text = fold(&text.replace(char::is_control, " "));
    let text = prefix(&text, TEXT_MAX).trim_end();
    let is_placeholder = ["null", "undefined", "none", "n/a", "0"].iter().any(|it| text.eq_ignore_ascii_case(it));
    (text.contains(char::is_alphanumeric) && !is_placeholder && !text.contains("{{")).then(|| text.to_owned())
}

/// Reads an availability of schema.org or OpenGraph.
pub(super) fn availability(text: &str) -> Option<&'static str> {
    let name = text.trim_end_matches('/').rsplit(['/', ':']).next()?;
    let letters: String = prefix(name, 40).chars().filter(char::is_ascii_alphabetic).collect();
    Stock::from_term(&letters.to_ascii_lowercase()).map(Stock::name)
}

/// Resolves a link to an HTTP or HTTPS URL.
pub(super) fn resolve_url(link: &str, base: &Url) -> Option<Url> {
    let link = Some(link.trim()).filter(|link| (1..=URL_SIZE_MAX).contains(&link.len()))?;
    base.join(&link.replace("&amp;", "&")).ok().filter(|url| matches!(url.scheme(), "http" | "https"))
}
