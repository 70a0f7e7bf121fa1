//! Finds the products in data that uses the vocabulary of schema.org, and reads their offers and variants.

use std::collections::{HashMap, HashSet};

use serde_json::Value;
use symphony_extract::{
    html::{Deadline, Unreadable},
    known_fields::gtin,
    locale::Locale,
    money,
    text::prefix,
};
use symphony_model::item::Reason;
use url::Url;

use super::{
    json_ld::{list, term, types},
    offer_terms::{includes_tax, least_quantity},
};
use crate::{
    Source,
    entry::{Entry, Price, Terms, availability, clean, positive, resolve_url},
};

/// Most products that are read from a page, and most variants or offers of one product.
const PRODUCTS_MAX: usize = 1000;

/// Most offers that are read from a page. References can repeat one list of offers for every product.
const OFFERS_MAX: usize = 5000;

const PRODUCT_TYPES: &[&str] =
    &["product", "productgroup", "productmodel", "individualproduct", "someproducts", "vehicle", "car"];

/// Types that count as products if they have an offer.
const WORK_TYPES: &[&str] = &["book", "softwareapplication", "videogame", "musicalbum", "movie"];

/// Types whose offers are repeated on every page of a site.
const SITE_TYPES: &[&str] = &["organization", "localbusiness", "store", "onlinestore", "website", "mobileapplication"];

/// Properties that lead to other products than that of the page.
const ASIDE: &[&str] =
    &["isrelatedto", "issimilarto", "isaccessoryorsparepartfor", "isconsumablefor", "itemreviewed", "mentions"];

/// A product as structured data describes it.
pub(crate) struct DeclaredProduct {
    /// The values that all offers share.
    pub(crate) common: Entry,
    /// One entry for each offer or variant, and at least one. Sellers of the same thing have the same `variant`.
    pub(crate) offers: Vec<Entry>,
    pub(crate) source: Source,
    /// Whether it is an element of a list.
    pub(crate) is_listed: bool,
    /// Whether its price is the lowest of several.
    pub(crate) is_aggregate: bool,
}

/// The structured data of a page.
#[derive(Default)]
pub(crate) struct StructuredData {
    pub(crate) products: Vec<DeclaredProduct>,
    /// Price and stock of the offers outside of any product: alone, or in a type such as `Course`.
    pub(crate) offers: Vec<Entry>,
    /// Whether the page declares an article.
    pub(crate) has_article: bool,
}

impl StructuredData {
    /// Adds what some values describe.
    pub(crate) fn add(
        &mut self,
        values: &[Value],
        source: Source,
        base: &Url,
        locale: &Locale<'_>,
        deadline: Deadline,
    ) -> Result<(), Unreadable> {
        let mut graph = Graph {
            ids: HashMap::new(),
            found: Vec::new(),
            loose_offers: Vec::new(),
            has_article: false,
            source,
            base,
            locale,
        };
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

        // `seen` holds the variants by now, so none of them becomes a product of its own.
        let mut budget = OFFERS_MAX;
        for found in graph.found.iter().filter(|found| seen.insert(found.node)) {
            let variants = members.remove(&std::ptr::from_ref(found.node)).unwrap_or_default();
            self.products.push(graph.describe(found, &variants, &mut budget, deadline)?);
        }

        // A product may refer to an offer that stands beside it.
        let owned: HashSet<_> = graph
            .found
            .iter()
            .flat_map(|it| graph.all(it.node, "offers").take(PRODUCTS_MAX).chain(it.holder))
            .map(std::ptr::from_ref)
            .collect();
        let loose = graph.loose_offers.iter().copied().filter(|it| !owned.contains(&std::ptr::from_ref(it)));
        for mut offer in graph.offers(loose, &Entry::default(), &mut budget, deadline)? {
            offer.texts.retain(|field, _| *field == "availability");
            if offer.price.is_some() || !offer.texts.is_empty() {
                self.offers.push(offer);
            }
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
    loose_offers: Vec<&'a Value>,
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
                if !is_listed && !is(SITE_TYPES) {
                    let is_offer = is(&["offer", "aggregateoffer"]);
                    let untyped = list(map.get("offers")).iter().filter(|it| !is_offer && it.get("@type").is_none());
                    self.loose_offers.extend(is_offer.then_some(value).into_iter().chain(untyped));
                }
                let known_offers = self.loose_offers.len();
                for (key, inner) in map.iter().filter(|(key, _)| !ASIDE.contains(&key.as_str())) {
                    let holder = matches!(key.as_str(), "item" | "itemoffered").then_some(value);
                    self.search(inner, is_listed || key == "itemlistelement", holder);
                }
                if is(SITE_TYPES) || map.contains_key("makesoffer") {
                    self.loose_offers.truncate(known_offers);
                }
            }
            _ => {}
        }
    }

    fn describe(
        &self,
        found: &Found<'a>,
        variants: &[&'a Value],
        budget: &mut usize,
        deadline: Deadline,
    ) -> Result<DeclaredProduct, Unreadable> {
        let mut common = self.entry(found.node);
        common.url = common.url.or_else(|| found.holder.and_then(|holder| self.url(holder, "url")));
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
            let options =
                ["color", "size", "material", "pattern"].into_iter().filter_map(|key| self.text(variant, key));
            entry.detail = entry.detail.or_else(|| clean(&options.collect::<Vec<_>>().join(" ")));
            entry.inherit(&common, &["name", "brand", "image"]);
            entries.extend(self.offers(self.all(variant, "offers"), &entry, budget, deadline)?);
        }

        if entries.iter().all(|entry| entry.price.is_none()) {
            let holder = found.holder.filter(|holder| holder.get("price").is_some());
            // Microdata often has the price on the product itself.
            let offers =
                self.all(found.node, "offers").chain(holder).chain(found.node.get("price").map(|_| found.node));
            let offers = self.offers(offers, &common, budget, deadline)?;
            if !offers.is_empty() {
                entries = offers;
            }
        }

        if entries.is_empty() {
            entries.push(common.clone());
        }
        common.url = common.url.or_else(|| entries.first()?.url.clone());
        let is_aggregate = self.first(found.node, "offers").is_some_and(|offer| offer.get("lowprice").is_some());
        Ok(DeclaredProduct { common, offers: entries, source: self.source, is_listed: found.is_listed, is_aggregate })
    }

    /// Returns an entry for each offer of a product. An aggregate stands for its offers if they have prices.
    fn offers(
        &self,
        offers: impl Iterator<Item = &'a Value>,
        product: &Entry,
        budget: &mut usize,
        deadline: Deadline,
    ) -> Result<Vec<Entry>, Unreadable> {
        let mut entries = Vec::new();
        'offers: for outer in offers.take(PRODUCTS_MAX) {
            let is_priced = |offer: &&Value| offer.get("price").or(offer.get("pricespecification")).is_some();
            let inner: Vec<_> = self.all(outer, "offers").take(PRODUCTS_MAX).filter(is_priced).collect();
            for offer in if inner.is_empty() { vec![outer] } else { inner } {
                deadline.check()?;
                let Some(left) = budget.checked_sub(1) else { break 'offers };
                *budget = left;
                entries.push((least_quantity(offer), self.offer(offer, outer, product)));
            }
        }

        // Of the offers for one thing, only those with the most ordinary terms count.
        let mut best = HashMap::new();
        for (quantity, entry) in entries.iter().filter(|(_, it)| it.price.is_some() || it.is_sold_out()) {
            let rank = (entry.terms, *quantity as u64);
            let known = best.entry(entry.variant.clone()).or_insert(rank);
            *known = rank.min(*known);
        }
        entries.retain(|(quantity, entry)| {
            let rank = (entry.terms, *quantity as u64);
            let is_outranked = best.get(&entry.variant).is_some_and(|it| *it < rank);
            let has_new = best.get(&None).is_some_and(|it| it.0 < Terms::Used);
            !(is_outranked || (entry.terms >= Terms::Used && has_new))
        });
        Ok(entries.into_iter().map(|(_, entry)| entry).collect())
    }

    fn offer(&self, offer: &'a Value, outer: &'a Value, product: &Entry) -> Entry {
        let mut entry = self.entry(offer);
        if let Some(item) = self.first(offer, "itemoffered") {
            entry.complete(&self.entry(item));
        }
        let own_id = entry.id();
        // Variants without an identifier still have a parameter of their own in the URL.
        let parameter =
            || entry.url.as_ref()?.query_pairs().find(|(key, _)| key == "variant").and_then(|(_, it)| clean(&it));
        let parameter = parameter();
        entry.variant = product.variant.clone().or(own_id).or(parameter.clone());
        entry.detail = product.detail.clone().filter(|_| product.variant.is_some()).or(entry.detail).or(parameter);

        // The name of an offer is that of a variant, such as "Large", or that of a seller.
        let name = entry.texts.remove("name").map(|(name, _)| name).filter(|_| entry.variant != product.variant);
        entry.name_variant(product.get("name"), name, self.source);
        if entry.get("sku").is_some_and(|sku| Some(sku) != product.get("sku") && product.get("sku").is_some()) {
            entry.inherit(product, &["name", "brand", "image"]);
        } else {
            entry.complete(product);
        }
        entry.url = entry.url.or_else(|| product.url.clone());
        let stock = [offer, outer].into_iter().find_map(|it| availability(&self.raw(it, "availability")?));
        entry.add("availability", stock, self.source);

        let currency = self.raw(offer, "pricecurrency").or_else(|| self.raw(outer, "pricecurrency"));
        entry.terms = Terms::from_offer(offer);
        entry.has_zero_price = self.raw(offer, "price").is_some_and(|it| it.parse() == Ok(0.0));
        if entry.terms != Terms::Other {
            self.set_prices(&mut entry, offer, currency.as_deref());
        }
        entry
    }

    /// Reads the price and the old price from an offer and its specifications.
    ///
    /// The best specification has the most ordinary terms, then the lowest least quantity, then is not net, and then has
    /// the lowest `rank`: 0 for a sale price, 1 for one without a type, and 2 for a regular price. It replaces the offer's
    /// own price if there is none. An ordinary one also does so if a specification calls the offer's price regular, net or
    /// conditional.
    fn set_prices(&self, entry: &mut Entry, offer: &'a Value, currency: Option<&str>) {
        let mut own = ["price", "lowprice"].into_iter().find_map(|key| self.price(offer, key, currency));
        let mut specified = Vec::new();
        let mut is_own_overruled = false;
        for node in self.all(offer, "pricespecification").take(10) {
            let stated = self.raw(node, "pricecurrency");
            let amount =
                ["price", "minprice"].into_iter().find_map(|key| self.price(node, key, stated.as_deref().or(currency)));
            let Some(amount) = amount else { continue };
            let kind = self.raw(node, "pricetype").map(|it| term(&it));
            let terms = Terms::from_offer(node);
            let rank = match kind.as_deref() {
                Some("listprice" | "strikethroughprice" | "msrp" | "srp") => {
                    entry.old_price = Some((amount.money, self.source));
                    continue;
                }
                Some("saleprice") => 0,
                None => 1,
                Some("regularprice") => 2,
                Some(_) => continue,
            };
            if let Some(own) = own.as_mut().filter(|it| it.money.cmp_amount(&amount.money).is_eq()) {
                // The specification may add the currency to the offer's price, or say that it is not the one to pay.
                if own.doubt.is_some() {
                    *own = amount.clone();
                }
                is_own_overruled |= rank == 2 || terms != Terms::Ordinary || includes_tax(node) == Some(false);
            }
            if terms != Terms::Other {
                let is_net = includes_tax(node) == Some(false);
                specified.push(((terms, least_quantity(node) as u64, is_net, rank), amount));
            }
        }
        specified.sort_by_key(|(rank, _)| *rank);

        let regular = specified.iter().find(|((terms, .., rank), _)| *rank > 0 && *terms <= Terms::OtherTime);
        if specified.first().is_some_and(|((.., rank), _)| *rank < 2) && entry.old_price.is_none() {
            let is_sale = specified.first().is_some_and(|((.., rank), _)| *rank == 0);
            let regular = specified.iter().find(|((.., rank), _)| *rank == 2).or(regular.filter(|_| is_sale));
            entry.old_price = regular.map(|(_, it)| (it.money.clone(), self.source));
        }

        let best = specified.into_iter().next().map(|((terms, ..), price)| (terms, price));
        let (terms, price) = match (own, best) {
            (Some(_), Some((Terms::Ordinary, best))) if is_own_overruled => (Terms::Ordinary, Some(best)),
            (None, Some((terms, best))) => (terms, Some(best)),
            (own, _) => (Terms::Ordinary, own),
        };
        entry.set_price(price, self.source);
        if terms == Terms::OtherTime || entry.terms == Terms::OtherTime {
            entry.dispute_price(Reason::Unconfirmed, None);
        }
    }

    fn entry(&self, node: &'a Value) -> Entry {
        let mut entry = Entry { url: self.url(node, "url"), ..Entry::default() };
        let code = ["gtin13", "gtin", "gtin12", "gtin14", "gtin8", "isbn", "ean"]
            .into_iter()
            .find_map(|key| gtin(&self.raw(node, key)?));
        let brand = ["brand", "manufacturer"]
            .into_iter()
            .find_map(|key| self.text(node, key).or_else(|| self.text(self.first(node, key)?, "name")));
        let image = self.first(node, "image").and_then(|it| self.url(it, "contenturl").or_else(|| self.url(it, "url")));

        let sku = self.text(node, "sku").or_else(|| clean(self.text(node, "productid")?.trim_start_matches("sku:")));
        entry.add("name", self.text(node, "name"), self.source);
        entry.add("sku", sku, self.source);
        entry.detail.clone_from(&code);
        entry.add("gtin", code, self.source);
        entry.add("mpn", self.text(node, "mpn"), self.source);
        entry.add("brand", brand.filter(|it| !it.starts_with("http")), self.source);
        entry.add("image", image.or_else(|| self.url(node, "image")), self.source);
        entry
    }

    fn price(&self, node: &'a Value, key: &str, currency: Option<&str>) -> Option<Price> {
        let value = self.first(node, key)?;
        let amount = self.raw(node, key).or_else(|| self.raw(value, "value"))?;
        let inner = self.raw(value, "currency");
        positive(money::from_data(&amount, currency.or(inner.as_deref()), self.locale))
    }

    fn url(&self, node: &'a Value, key: &str) -> Option<Url> {
        resolve_url(&self.raw(node, key)?, self.base)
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
