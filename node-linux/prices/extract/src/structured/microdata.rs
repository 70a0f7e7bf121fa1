//! Converts microdata and RDFa into the form of JSON-LD.

use scraper::{ElementRef, Html};
use serde_json::{Map, Value, json};
use symphony_extract::{
    html::{Attributes as _, Deadline, Unreadable},
    locale::{Currency, Locale},
    money::{self, Doubt, is_crossed_out},
    text::{prefix, text_of},
};

use super::json_ld::{list, term};

/// Most items and values that are read from a page.
const VALUES_MAX: usize = 10_000;

/// Most nodes in an element whose text is a value.
const NODES_MAX: usize = 200;

/// Deepest nesting of items.
const DEPTH_MAX: usize = 16;

/// The properties whose values are read, besides prices.
const TEXTS: &str = "name sku productid mpn gtin gtin8 gtin12 gtin13 gtin14 isbn brand manufacturer image url \
                     contenturl availability pricecurrency pricetype color size itemcondition pricevaliduntil \
                     validfrom validthrough valueaddedtaxincluded minvalue value unitcode";

/// Returns the outermost items of a page.
pub(crate) fn read(html: &Html, locale: &Locale<'_>, deadline: Deadline) -> Result<Vec<Value>, Unreadable> {
    let mut reader = ItemReader { items: Vec::new(), budget: VALUES_MAX, locale, deadline };
    let mut unscoped = Map::new();
    reader.visit(html.root_element(), &mut unscoped, 0)?;
    // Templates often lose the item around the properties of an offer.
    if list(unscoped.get("price")).len() == 1 {
        unscoped.insert("@type".into(), "Offer".into());
        reader.items.push(unscoped.into());
    }
    Ok(reader.items)
}

struct ItemReader<'a, 'b> {
    items: Vec<Value>,
    budget: usize,
    locale: &'a Locale<'b>,
    deadline: Deadline,
}

impl ItemReader<'_, '_> {
    /// Adds the properties in `root` to `item`. Only nested items recurse.
    fn visit(&mut self, root: ElementRef<'_>, item: &mut Map<String, Value>, depth: usize) -> Result<(), Unreadable> {
        let mut open: Vec<_> = vec![root];
        while let Some(element) = open.pop().filter(|_| self.budget > 0) {
            // The caller has read the attributes of a nested item's own element.
            let is_read = element == root && depth > 0;
            let names = element
                .attribute("itemprop")
                .or(element.attribute("property").filter(|_| depth > 0))
                .filter(|_| !is_read);
            let mut names = prefix(names.unwrap_or_default(), 100).split_whitespace().map(term);
            if let Some(types) = element
                .attribute("itemtype")
                .or(element.attribute("typeof"))
                .or(element.attribute("itemscope"))
                .filter(|_| !is_read)
            {
                self.budget -= 1;
                let mut inner = Map::new();
                inner.insert("@type".into(), prefix(types, 200).split_whitespace().collect());
                if depth < DEPTH_MAX {
                    self.visit(element, &mut inner, depth + 1)?;
                }
                let is_offer = types.ends_with("Offer") && item.contains_key("@type");
                match names.next().filter(|_| depth > 0).or_else(|| is_offer.then(|| "offers".to_owned())) {
                    Some(name) => push(item, name, inner.into()),
                    None => self.items.push(inner.into()),
                }
                continue;
            }
            for name in names {
                self.deadline.check()?;
                if let Some(value) = self.value(element, &name) {
                    self.budget = self.budget.saturating_sub(1);
                    push(item, name, value);
                }
            }
            open.extend(element.children().rev().filter_map(ElementRef::wrap));
        }
        Ok(())
    }

    fn value(&self, element: ElementRef<'_>, name: &str) -> Option<Value> {
        let is_price = matches!(name, "price" | "lowprice");
        if (is_price && is_crossed_out(element)) || (!is_price && !TEXTS.split(' ').any(|it| it == name)) {
            return None;
        }

        let is_link = matches!(name, "url" | "image" | "contenturl" | "availability" | "pricetype" | "itemcondition");
        let links = ["href", "data-src", "src", "resource"].into_iter().filter(|_| is_link);
        if let Some(text) = ["content", "value"].into_iter().chain(links).find_map(|it| element.attribute(it)) {
            return Some(prefix(text, 4096).into());
        }
        // Properties nested in each other would read the same large content again and again.
        if element.descendants().nth(NODES_MAX).is_some() {
            return None;
        }
        if !is_price {
            return (name != "image").then(|| prefix(&text_of(element), 1024).into());
        }

        // The text is written for people, so a point in it may separate thousands.
        let reading = money::from_element(element, self.locale);
        let money = reading.price?;
        let currency = Some(money.currency).filter(|it| *it != Currency::UNKNOWN).map(Currency::code);
        let is_doubted = reading.doubt.is_some_and(|doubt| doubt != Doubt::Currency);
        Some(if is_doubted {
            prefix(&text_of(element), 100).into()
        } else {
            json!({ "value": money.amount, "currency": currency })
        })
    }
}

fn push(item: &mut Map<String, Value>, name: String, value: Value) {
    if let Value::Array(values) = item.entry(name).or_insert_with(|| Value::Array(Vec::new())) {
        values.push(value);
    }
}
