//! Finds the products in data that uses the vocabulary of schema.org, and reads their offers and variants.

use std::collections::{HashMap, HashSet};

use serde_json::Value;
use url::Url;

use super::{
    Source,
    entry::{Entry, Price, availability, clean, gtin, positive, web_address},
    json_ld::term,
    outline::prefix,
};
use crate::{
    html::{Deadline, Unreadable},
    locale::Locale,
    money::of_data,
};

/// Most products that are read from a page, and most variants or offers of one product.
const PRODUCTS_MAX: usize = 1000;

/// Most offers that are read from a page. References can repeat one list of offers for every product.
const OFFERS_MAX: usize = 5000;

const PRODUCT_TYPES: &[&str] =
    &["product", "productgroup", "productmodel", "individualproduct", "someproducts", "vehicle", "car"];

/// Types that count as products if they have an offer.
const WORK_TYPES: &[&str] = &["book", "softwareapplication", "videogame", "musicalbum", "movie"];

/// Properties that lead to other products than that of the page.
const ASIDE: &[&str] =
    &["isrelatedto", "issimilarto", "isaccessoryorsparepartfor", "isconsumablefor", "itemreviewed", "mentions"];

/// A product as structured data describes it.
pub(super) struct Described {
    /// The values that all offers share.
    pub(super) common: Entry,
    /// One entry for each offer or variant, and at least one. Sellers of the same thing have the same `variant`.
    pub(super) offers: Vec<Entry>,
    pub(super) source: Source,
    /// Whether it is an element of a list.
    pub(super) is_listed: bool,
    /// Whether its price is the lowest of several.
    pub(super) is_aggregate: bool,
}

/// The structured data of a page.
#[derive(Default)]
pub(super) struct Structured {
    pub(super) products: Vec<Described>,
    /// Whether the page declares an article.
    pub(super) has_article: bool,
}

impl Structured {
    /// Adds what some values describe.
    pub(super) fn add(
        &mut self,
        values: &[Value],
        source: Source,
        base: &Url,
        locale: &Locale<'_>,
        deadline: Deadline,
    ) -> Result<(), Unreadable> {
        let mut graph = Graph { ids: HashMap::new(), found: Vec::new(), has_article: false, source, base, locale };
        values.iter().for_each(|value| graph.index(value));
        values.iter().for_each(|value| graph.search(value, false, None));
        self.has_article |= graph.has_article;

        // A variant may stand beside its group instead of inside it.
        let mut members: HashMap<*const Value, Vec<&Value>> = HashMap::new();
        let mut seen = HashSet::new();
        for found in &graph.found {
            deadline.check()?;
            let group = graph
                .first(found.node, "isvariantof")
                .filter(|group| graph.found.iter().any(|it| std::ptr::eq(it.node, *group)));
            let inner = graph.all(found.node, "hasvariant").take(PRODUCTS_MAX).map(|variant| (found.node, variant));
            for (group, variant) in inner.chain(group.map(|group| (group, found.node))) {
                if !std::ptr::eq(group, variant) && seen.insert(std::ptr::from_ref(variant)) {
                    members.entry(group).or_default().push(variant);
                }
            }
        }
        let mut room = OFFERS_MAX;
        for found in graph.found.iter().filter(|found| seen.insert(found.node)) {
            let variants = members.remove(&std::ptr::from_ref(found.node)).unwrap_or_default();
            self.products.push(graph.describe(found, &variants, &mut room, deadline)?);
        }
        Ok(())
    }
}

struct Found<'a> {
    node: &'a Value,
    /// The list element or offer that holds it.
    holder: Option<&'a Value>,
    is_listed: bool,
}

struct Graph<'a, 'b> {
    ids: HashMap<&'a str, &'a Value>,
    found: Vec<Found<'a>>,
    has_article: bool,
    source: Source,
    base: &'a Url,
    locale: &'a Locale<'b>,
}

impl<'a> Graph<'a, '_> {
    /// Notes the fullest node of each `@id`.
    fn index(&mut self, value: &'a Value) {
        match value {
            Value::Array(values) => values.iter().for_each(|value| self.index(value)),
            Value::Object(map) => {
                if let Some(id) = map.get("@id").and_then(Value::as_str) {
                    let known = self.ids.entry(id).or_insert(value);
                    if known.as_object().is_some_and(|known| known.len() < map.len()) {
                        *known = value;
                    }
                }
                map.values().for_each(|value| self.index(value));
            }
            _ => {}
        }
    }

    fn search(&mut self, value: &'a Value, is_listed: bool, holder: Option<&'a Value>) {
        match value {
            Value::Array(values) => values.iter().for_each(|value| self.search(value, is_listed, holder)),
            Value::Object(map) => {
                let types = types(value);
                let is = |names: &[&str]| types.iter().any(|it| names.contains(&it.as_str()));
                self.has_article |= is(&["article", "newsarticle", "blogposting"]);
                if is(PRODUCT_TYPES) || (is(WORK_TYPES) && map.contains_key("offers")) {
                    if self.found.len() < PRODUCTS_MAX {
                        self.found.push(Found { node: value, holder, is_listed });
                    }
                    return;
                }
                for (key, inner) in map.iter().filter(|(key, _)| !ASIDE.contains(&key.as_str())) {
                    let holder = matches!(key.as_str(), "item" | "itemoffered").then_some(value);
                    self.search(inner, is_listed || key == "itemlistelement", holder);
                }
            }
            _ => {}
        }
    }

    fn describe(
        &self,
        found: &Found<'a>,
        variants: &[&'a Value],
        room: &mut usize,
        deadline: Deadline,
    ) -> Result<Described, Unreadable> {
        let mut common = self.entry(found.node);
        common.url = common.url.or_else(|| found.holder.and_then(|holder| self.address(holder, "url")));
        if let Some(group) = self.first(found.node, "isvariantof") {
            common.inherit(&self.entry(group), &["name", "brand", "image"]);
            common.variant = common.id();
        }
        let mut entries = Vec::new();
        for variant in variants {
            let mut entry = self.entry(variant);
            let traits = ["name", "color", "size"].into_iter().filter_map(|key| self.text(variant, key));
            let id = entry.id().or_else(|| self.text(variant, "mpn"));
            entry.variant = id.or_else(|| clean(&traits.collect::<Vec<_>>().join(" ")));
            entry.inherit(&common, &["name", "brand", "image"]);
            entries.extend(self.offers(self.all(variant, "offers"), &entry, room, deadline)?);
        }
        if entries.iter().all(|entry| entry.price.is_none()) {
            let holder = found.holder.filter(|holder| holder.get("price").is_some());
            // Microdata often has the price on the product itself.
            let offers =
                self.all(found.node, "offers").chain(holder).chain(found.node.get("price").map(|_| found.node));
            let offers = self.offers(offers, &common, room, deadline)?;
            if !offers.is_empty() {
                entries = offers;
            }
        }
        if entries.is_empty() {
            entries.push(common.clone());
        }
        common.url = common.url.or_else(|| entries.first()?.url.clone());
        let is_aggregate = self.first(found.node, "offers").is_some_and(|offer| offer.get("lowprice").is_some());
        Ok(Described { common, offers: entries, source: self.source, is_listed: found.is_listed, is_aggregate })
    }

    /// Returns an entry for each offer of a product. An aggregate stands for its offers if they have prices.
    fn offers(
        &self,
        offers: impl Iterator<Item = &'a Value>,
        product: &Entry,
        room: &mut usize,
        deadline: Deadline,
    ) -> Result<Vec<Entry>, Unreadable> {
        let mut entries = Vec::new();
        for outer in offers.take(PRODUCTS_MAX) {
            let is_priced = |offer: &&Value| offer.get("price").or(offer.get("pricespecification")).is_some();
            let inner: Vec<_> = self.all(outer, "offers").take(PRODUCTS_MAX).filter(is_priced).collect();
            for offer in if inner.is_empty() { vec![outer] } else { inner } {
                deadline.check()?;
                let Some(left) = room.checked_sub(1) else { return Ok(entries) };
                *room = left;
                entries.push(self.offer(offer, outer, product));
            }
        }
        Ok(entries)
    }

    fn offer(&self, offer: &'a Value, outer: &'a Value, product: &Entry) -> Entry {
        let mut entry = self.entry(offer);
        if let Some(item) = self.first(offer, "itemoffered") {
            entry.complete(&self.entry(item));
        }
        let own_id = entry.id();
        // Variants without an identifier still have a parameter of their own in the address.
        let parameter =
            || entry.url.as_ref()?.query_pairs().find(|(key, _)| key == "variant").and_then(|(_, it)| clean(&it));
        entry.variant = product.variant.clone().or(own_id).or_else(parameter);
        // The name of an offer is that of a variant, such as "Large", or that of a seller.
        let name = entry.texts.remove("name").map(|(name, _)| name).filter(|_| entry.variant != product.variant);
        let name = match (product.get("name"), name) {
            (Some(base), Some(name)) if name.contains(base) => Some(name),
            (Some(base), Some(name)) if !base.contains(&name) && name != "Default Title" => {
                clean(&format!("{base} – {name}"))
            }
            _ => None,
        };
        entry.add("name", name, self.source);
        if entry.get("sku").is_some_and(|sku| Some(sku) != product.get("sku") && product.get("sku").is_some()) {
            entry.inherit(product, &["name", "brand", "image"]);
        } else {
            entry.complete(product);
        }
        entry.url = entry.url.or_else(|| product.url.clone());
        let stock = [offer, outer].into_iter().find_map(|it| availability(&self.raw(it, "availability")?));
        entry.add("availability", stock, self.source);

        let currency = self.raw(offer, "pricecurrency").or_else(|| self.raw(outer, "pricecurrency"));
        let mut price = self
            .price(offer, "price", currency.as_deref())
            .or_else(|| self.price(offer, "lowprice", currency.as_deref()));
        for specification in self.all(offer, "pricespecification").take(10) {
            let currency = self.raw(specification, "pricecurrency").or_else(|| currency.clone());
            let amount =
                ["price", "minprice"].into_iter().find_map(|key| self.price(specification, key, currency.as_deref()));
            let is_special = ["validformembertier", "referencequantity", "billingduration"]
                .iter()
                .any(|it| specification.get(it).is_some())
                || types(specification).iter().any(|it| it.contains("charge"));
            match self.raw(specification, "pricetype").map(|it| term(&it)).as_deref() {
                Some("listprice" | "strikethroughprice" | "msrp" | "srp") => {
                    entry.old_price = amount.map(|it| (it.money, self.source));
                }
                None | Some("saleprice" | "regularprice") if !is_special => {
                    // The specification may add the currency to the offer's price.
                    price = price
                        .filter(|it| {
                            it.doubt.is_none()
                                || amount.as_ref().is_none_or(|other| other.money.cmp_amount(&it.money).is_ne())
                        })
                        .or(amount);
                }
                _ => {}
            }
        }
        entry.set_price(price, self.source);
        entry
    }

    fn entry(&self, node: &'a Value) -> Entry {
        let mut entry = Entry { url: self.address(node, "url"), ..Entry::default() };
        let code = ["gtin13", "gtin", "gtin12", "gtin14", "gtin8", "isbn", "ean"]
            .into_iter()
            .find_map(|key| gtin(&self.raw(node, key)?));
        let brand = ["brand", "manufacturer"]
            .into_iter()
            .find_map(|key| self.text(node, key).or_else(|| self.text(self.first(node, key)?, "name")));
        let image =
            self.first(node, "image").and_then(|it| self.address(it, "contenturl").or_else(|| self.address(it, "url")));
        let sku = self.text(node, "sku").or_else(|| clean(self.text(node, "productid")?.trim_start_matches("sku:")));
        entry.add("name", self.text(node, "name"), self.source);
        entry.add("sku", sku, self.source);
        entry.add("gtin", code, self.source);
        entry.add("brand", brand.filter(|it| !it.starts_with("http")), self.source);
        entry.add("image", image.or_else(|| self.address(node, "image")), self.source);
        entry
    }

    fn price(&self, node: &'a Value, key: &str, currency: Option<&str>) -> Option<Price> {
        let value = self.first(node, key)?;
        let amount = self.raw(node, key).or_else(|| self.raw(value, "value"))?;
        let inner = self.raw(value, "currency");
        positive(of_data(&amount, currency.or(inner.as_deref()), self.locale))
    }

    fn address(&self, node: &'a Value, key: &str) -> Option<Url> {
        web_address(&self.raw(node, key)?, self.base)
    }

    fn text(&self, node: &'a Value, key: &str) -> Option<String> {
        clean(&self.raw(node, key)?)
    }

    /// Returns the first value of a property, if it is a string or a number.
    fn raw(&self, node: &'a Value, key: &str) -> Option<String> {
        let value = self.first(node, key)?;
        match value.get("@value").or(value.get("@id").filter(|_| key == "availability")).unwrap_or(value) {
            Value::String(text) => Some(prefix(text, 4096).to_owned()).filter(|text| !text.trim().is_empty()),
            Value::Number(number) => Some(number.to_string()),
            _ => None,
        }
    }

    fn first(&self, node: &'a Value, key: &str) -> Option<&'a Value> {
        self.all(node, key).next()
    }

    /// Returns the values of a property, with references resolved.
    fn all(&self, node: &'a Value, key: &str) -> impl Iterator<Item = &'a Value> {
        list(node.get(key)).iter().flat_map(|value| list(Some(value))).map(|value| {
            let is_reference = value.as_object().is_some_and(|map| map.keys().take(3).all(|key| key.starts_with('@')));
            let id = value.get("@id").filter(|_| is_reference).and_then(Value::as_str);
            id.and_then(|id| self.ids.get(id).copied()).unwrap_or(value)
        })
    }
}

fn list(value: Option<&Value>) -> &[Value] {
    match value {
        Some(Value::Array(values)) => values,
        Some(Value::Null) | None => &[],
        Some(value) => std::slice::from_ref(value),
    }
}

fn types(node: &Value) -> Vec<String> {
    list(node.get("@type").or(node.get("type")))
        .iter()
        .take(10)
        .filter_map(Value::as_str)
        .map(|it| term(prefix(it, 200)))
        .collect()
}
