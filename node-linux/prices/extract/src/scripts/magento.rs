//! Reads the variants of a configurable product of Magento 2, from the data that the script of its form gets.

use serde_json::Value;
use symphony_extract::{
    html::{Deadline, Unreadable},
    locale::Locale,
    money,
};
use symphony_model::stock::Stock;
use url::Url;

use super::{literal, product_object::text};
use crate::{
    Source, VARIANTS_MAX,
    entry::{Entry, clean, positive},
    evidence::Evidence,
};

/// The member with the prices of the variants, by their ids.
const PRICES: &str = "optionPrices";

/// Most attributes that tell variants apart, such as colour and size.
const ATTRIBUTES_MAX: usize = 10;

/// Returns the variants of the product with the id `parent`. Teasers have such data too, with other ids.
pub(crate) fn variants(
    parent: &str,
    product: &Entry,
    evidence: &Evidence<'_>,
    locale: &Locale<'_>,
    deadline: Deadline,
) -> Result<Vec<Entry>, Unreadable> {
    let mut found = None;
    let scripts = evidence.metadata.states.iter().filter_map(|script| script.text().next());
    for script in scripts.filter(|script| script.contains(PRICES)) {
        literal::scan(script, deadline, &mut |mut value| {
            found = found.take().or_else(|| take_data(&mut value, parent));
        })?;
    }
    let data = found.unwrap_or_default();
    let mut entries = Vec::new();
    for (id, prices) in data.get(PRICES).and_then(Value::as_object).into_iter().flatten().take(5 * VARIANTS_MAX) {
        deadline.check()?;
        entries.extend(variant(id, prices, &data, product, &evidence.page_urls.base, locale));
    }
    Ok(entries)
}

/// The parser limits the depth of this recursion.
fn take_data(value: &mut Value, parent: &str) -> Option<Value> {
    if value.get(PRICES).is_some() {
        return (text(value.get("productId")?)? == parent).then(|| value.take());
    }
    value.as_object_mut()?.values_mut().find_map(|inner| take_data(inner, parent))
}

fn variant(id: &str, prices: &Value, data: &Value, product: &Entry, base: &Url, locale: &Locale<'_>) -> Option<Entry> {
    let price = |name: &str| positive(money::from_data(&text(prices.get(name)?.get("amount")?)?, None, locale));
    let has_variant = |ids: Option<&Value>| {
        ids.and_then(Value::as_array).is_some_and(|ids| ids.iter().filter_map(text).any(|it| it == id))
    };

    // Only a shop that shows sold-out variants fills this.
    let salable = data.get("salable").filter(|it| it.is_object());
    let mut labels = Vec::new();
    let mut url = base.clone();
    let mut is_offered = true;
    url.set_query(None);
    for (key, choice) in data.get("index")?.get(id)?.as_object()?.iter().take(ATTRIBUTES_MAX) {
        let attribute = data.get("attributes")?.get(key)?;
        let choice = text(choice)?;
        let options = attribute.get("options")?.as_array()?;
        let option = options.iter().find(|it| it.get("id").and_then(text).as_ref() == Some(&choice))?;
        labels.push(option.get("label")?.as_str()?);
        url.query_pairs_mut().append_pair(attribute.get("code")?.as_str()?, &choice);
        is_offered &= has_variant(salable.map_or(option.get("products"), |it| it.get(key)?.get(&choice)));
    }

    let mut entry = Entry::default();
    let source = Source::Script;
    entry.set_price(Some(price("finalPrice")?), source);
    entry.old_price = price("oldPrice").map(|it| (it.money, source));
    entry.add("sku", data.get("sku").and_then(|skus| clean(&text(skus.get(id)?)?)), source);
    entry.add("availability", (!is_offered).then(|| Stock::OutOfStock.name()), source);
    entry.inherit(product, &["availability"]);
    entry.name_variant(product.get("name"), clean(&labels.join(", ")), source);
    entry.variant = entry.id().or_else(|| clean(id));
    entry.detail = clean(id);
    entry.url = Some(url);
    Some(entry)
}
