//! Reads a product from an object in a page's state. No standard names its members, so these are the usual names of
//! shop engines, compared without case and underscores.

use std::cell::OnceCell;

use serde_json::Value;
use symphony_extract::{
    known_fields::gtin,
    locale::{Currency, Locale},
    money::{self, has_currency},
};
use symphony_model::{item::Reason, stock::Stock};
use url::Url;

use crate::{
    Source, VARIANTS_MAX,
    entry::{Dispute, Entry, Price, clean, positive, resolve_url},
};

/// Deepest nesting of the objects around an amount.
const DEPTH_MAX: usize = 4;

const NAMES: &[&str] = &["productname", "producttitle", "displayname", "title", "name"];
const SKUS: &[&str] = &["sku", "skucode", "articlenumber", "itemnumber", "partnumber"];
const GTINS: &[&str] = &["gtin", "gtin13", "ean", "ean13", "upc", "barcode"];
const VARIANTS: &[&str] = &["variants", "variations", "skus"];
const CURRENCIES: &[&str] = &["currencycode", "currency", "currencyiso", "pricecurrency"];

/// The members with the price to pay, or with an object around it. The first that has one counts.
const PRICES: &[&str] = &[
    "finalprice",
    "currentprice",
    "currentretail",
    "customerprice",
    "sellingprice",
    "saleprice",
    "salesprice",
    "specialprice",
    "discountedprice",
    "discountprice",
    "displayprice",
    "pricewithtax",
    "priceincltax",
    "grossprice",
    "price",
    "pricev2",
    "prices",
    "pricing",
    "priceinfo",
    "pricerange",
    "minvariantprice",
    "minimumprice",
];

/// Further such members inside a price.
const AMOUNTS: &[&str] = &[
    "current",
    "final",
    "sale",
    "sales",
    "discounted",
    "withtax",
    "gross",
    "decimalvalue",
    "centamount",
    "amount",
    "value",
    "withouttax",
    "baseprice",
    "regularprice",
    "formatted",
    "formattedvalue",
];

const OLD_PRICES: &[&str] = &[
    "compareatprice",
    "compareatpricev2",
    "displayregularprice",
    "regularprice",
    "originalprice",
    "listprice",
    "wasprice",
    "oldprice",
];

/// The members of Shopify's products and variants for themes, whose whole amounts are cents.
const SHOPIFY: &[&str] = &["compare_at_price", "price_min", "public_title", "requires_selling_plan", "option1"];

const IN_STOCK: &[&str] = &[
    "availableforsale",
    "isinstock",
    "instock",
    "available",
    "isavailable",
    "orderable",
    "availability",
    "stockstatus",
    "availabilitystatus",
];
const SOLD_OUT: &[&str] = &["soldout", "issoldout", "outofstock", "isoutofstock"];

/// Reads the objects of one state.
pub(crate) struct Reader<'a, 'b> {
    locale: &'a Locale<'b>,
    base: &'a Url,
    root: &'a Value,
    /// The currency of the whole state, if it names only one.
    currency: OnceCell<Option<String>>,
}

/// What the objects around an amount say about it.
#[derive(Clone, Copy, Default)]
struct Unit<'a> {
    currency: Option<&'a str>,
    /// The decimal digits that a whole number includes, if that is known.
    digits: Option<i32>,
}

impl<'a, 'b> Reader<'a, 'b> {
    pub(crate) fn new(locale: &'a Locale<'b>, base: &'a Url, root: &'a Value) -> Self {
        Self { locale, base, root, currency: OnceCell::new() }
    }

    /// Returns the variants of a product that have a price, or else the product itself if it has one.
    pub(crate) fn product(&self, node: &'a Value) -> Vec<Entry> {
        let mut common = self.entry(node, Unit::default());
        common.add("name", name(node).and_then(clean), Source::Script);
        let brand = members(node, &["brand", "brandname", "vendor"]).find_map(|it| clean(it.as_str().or(name(it))?));
        common.add("brand", brand, Source::Script);
        // GraphQL wraps a list into `nodes`, or into `edges` with a `node` each.
        let list = members(node, VARIANTS).find_map(|it| it.get("nodes").or(it.get("edges")).unwrap_or(it).as_array());
        let list = list.into_iter().flatten().map(|it| it.get("node").unwrap_or(it)).take(5 * VARIANTS_MAX);
        let mut variants: Vec<_> =
            list.filter_map(|it| self.variant(it, &common, unit(node, Unit::default()))).collect();
        if let [only] = variants.as_mut_slice() {
            only.texts.remove("name");
            only.complete(&common);
            only.variant = None;
        }
        if variants.is_empty() && common.price.is_some() { vec![common] } else { variants }
    }

    /// Returns a variant, if it has a price and an identifier.
    fn variant(&self, node: &'a Value, product: &Entry, unit: Unit<'a>) -> Option<Entry> {
        let mut entry = self.entry(node, unit);
        let id = members(node, &["variationid", "variantid", "id"]).find_map(text);
        let id = id.and_then(|id| clean(id.rsplit('/').next()?));
        entry.variant = Some(entry.id().or_else(|| id.clone()).filter(|_| entry.price.is_some())?);
        let attributes = node.get("attributes").and_then(Value::as_object).into_iter().flatten().take(10);
        let attributes: Vec<_> = attributes.filter_map(|(key, it)| Some((key, clean(it.as_str()?)?))).collect();
        let label = attributes.iter().map(|(_, value)| value.as_str()).collect::<Vec<_>>().join(", ");
        entry.name_variant(product.get("name"), name(node).and_then(clean).or_else(|| clean(&label)), Source::Script);
        entry.inherit(product, &["name", "brand", "image"]);

        // The URL that selects it. Only its parameters are compared.
        let mut url = self.base.clone();
        if attributes.is_empty() {
            url.query_pairs_mut().clear().extend_pairs(id.iter().map(|id| ("variant", id)));
        } else {
            url.query_pairs_mut().clear().extend_pairs(attributes);
        }
        entry.url = Some(url);
        entry.detail = id;
        Some(entry)
    }

    fn entry(&self, node: &'a Value, outer: Unit<'a>) -> Entry {
        let mut entry = Entry::default();
        let source = Source::Script;
        let unit = unit(node, outer);
        entry.add("sku", members(node, SKUS).find_map(|it| clean(&text(it)?)), source);
        entry.add("gtin", members(node, GTINS).find_map(|it| gtin(&text(it)?)), source);
        let image =
            members(node, &["featuredimage", "image"]).map(|it| members(it, &["url", "src"]).next().unwrap_or(it));
        entry.add("image", image.filter_map(Value::as_str).find_map(|it| resolve_url(it, self.base)), source);
        entry.add("availability", stock(node).map(Stock::name), source);
        entry.set_price(self.price(node, &[], unit, 0), source);
        let old_price = members(node, OLD_PRICES).find_map(|it| self.amount(it, unit, 1));
        entry.old_price = old_price.map(|it| (it.money, source));
        entry
    }

    fn price(&self, node: &'a Value, further: &[&str], unit: Unit<'a>, depth: usize) -> Option<Price> {
        let is_off_sale = members(node, &["onsale", "isonsale"]).any(|it| *it == false);
        let keys = PRICES.iter().chain(further).filter(|key| !(is_off_sale && key.starts_with("sale")));
        keys.flat_map(|key| members(node, std::slice::from_ref(key)).map(move |it| (key, it))).find_map(
            |(key, value)| {
                let digits = match *key {
                    "decimalvalue" | "displayprice" | "currentretail" => Some(0),
                    "centamount" => unit.digits.or(Some(2)),
                    _ => unit.digits,
                };
                let mut price = self.amount(value, Unit { digits, ..unit }, depth + 1)?;
                // A text for people beside the number tells its unit and its currency.
                let texts = node
                    .as_object()?
                    .values()
                    .filter_map(Value::as_str)
                    .filter(|it| it.len() <= 20 && has_currency(it));
                let fits = |written: &Price| {
                    [1.0, 100.0].iter().any(|scale| (written.money.value() * scale - price.money.value()).abs() < 1e-6)
                };
                if !price.is_sure()
                    && let Some(written) = texts.filter_map(|it| positive(money::from_text(it, self.locale))).find(fits)
                {
                    price = written;
                }
                Some(price)
            },
        )
    }

    fn amount(&self, value: &'a Value, outer: Unit<'a>, depth: usize) -> Option<Price> {
        if value.is_object() {
            return self.price((depth <= DEPTH_MAX).then_some(value)?, AMOUNTS, unit(value, outer), depth);
        }
        let currency = outer
            .currency
            .or_else(|| self.currency.get_or_init(|| only_currency(self.root).map(str::to_owned)).as_deref());
        let text = text(value)?;
        let read = |text: &str| positive(money::from_data(text, currency, self.locale));
        let Ok(whole) = text.parse::<u32>() else { return read(&text) };
        let scaled = |digits| read(&(f64::from(whole) / 10_f64.powi(digits)).to_string());
        let mut price = scaled(outer.digits.unwrap_or(0))?;
        // Nothing tells the unit, and a large whole number may be cents: 4995 may mean 49.95.
        if outer.digits.is_none() && whole >= 500 && !price.money.currency.has_whole_prices() {
            price.dispute = Some(Dispute { reason: Reason::Rival, other: scaled(2).map(|it| it.money) });
        }
        Some(price)
    }
}

/// Returns the variants in WooCommerce's attribute `data-product_variations`.
pub(crate) fn variations(list: &Value, product: &Entry, base: &Url, locale: &Locale<'_>) -> Vec<Entry> {
    let reader = Reader::new(locale, base, list);
    let nodes = list.as_array().into_iter().flatten().take(5 * VARIANTS_MAX);
    nodes.filter_map(|node| reader.variant(node, product, Unit { currency: None, digits: Some(0) })).collect()
}

/// Returns whether an object has a member that may lead to a price.
pub(crate) fn may_have_price(node: &Value) -> bool {
    let mut keys = node.as_object().into_iter().flat_map(|map| map.keys());
    // These are parts of "price" and "retail", whether or not they begin with a capital.
    keys.any(|key| key.contains("ric") || key.contains("etail") || is_one_of(key, VARIANTS))
}

pub(crate) fn name(node: &Value) -> Option<&str> {
    members(node, NAMES).find_map(Value::as_str)
}

/// Returns whether a key may be that of a product's own identifier. Shops name it in many ways, such as `asin`.
pub(crate) fn is_identifier(key: &str) -> bool {
    key.len() <= 4 || is_one_of(key, SKUS) || is_one_of(key, &["productid", "itemid", "skuid", "productcode"])
}

pub(crate) fn is_one_of(key: &str, names: &[&str]) -> bool {
    let letters = || key.bytes().filter(|byte| *byte != b'_').map(|byte| byte.to_ascii_lowercase());
    names.iter().any(|name| letters().eq(name.bytes()))
}

/// Returns a string or a number as text.
pub(crate) fn text(value: &Value) -> Option<String> {
    value.as_str().map(str::to_owned).or_else(|| Some(value.as_number()?.to_string()))
}

/// Returns the members with these names, in the order of the names.
fn members<'a>(node: &'a Value, names: &[&str]) -> impl Iterator<Item = &'a Value> {
    names.iter().filter_map(|name| Some(node.as_object()?.iter().find(|(key, _)| is_one_of(key, &[name]))?.1))
}

fn unit<'a>(node: &'a Value, outer: Unit<'a>) -> Unit<'a> {
    let stated = members(node, &["currencyminorunit", "fractiondigits", "fractionaldigits"]).find_map(Value::as_u64);
    let is_shopify = SHOPIFY.iter().any(|key| node.get(key).is_some()) && node.get("price").is_some_and(Value::is_u64);
    let digits = stated.and_then(|digits| i32::try_from(digits.min(4)).ok()).or(is_shopify.then_some(2));
    Unit { currency: currency(node).or(outer.currency), digits: digits.or(outer.digits) }
}

fn currency(node: &Value) -> Option<&str> {
    let codes = members(node, CURRENCIES).filter_map(|it| it.get("code").unwrap_or(it).as_str());
    codes.into_iter().find(|code| code.parse::<Currency>().is_ok())
}

fn only_currency(root: &Value) -> Option<&str> {
    let mut open = vec![root];
    let mut only = None;
    while let Some(value) = open.pop() {
        if currency(value).is_some_and(|code| *only.get_or_insert(code) != code) {
            return None;
        }
        open.extend(
            value.as_array().into_iter().flatten().chain(value.as_object().into_iter().flat_map(|it| it.values())),
        );
    }
    only
}

fn stock(node: &Value) -> Option<Stock> {
    let is_sold_out = members(node, SOLD_OUT).find_map(Value::as_bool);
    let stock = members(node, IN_STOCK).find_map(Stock::from_value);
    match is_sold_out {
        Some(true) => Some(Stock::OutOfStock),
        Some(false) => stock.or(Some(Stock::InStock)),
        None => stock,
    }
}
