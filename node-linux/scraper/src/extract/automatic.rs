//! Turns the products of a page into the fields of items.

use serde_json::{Map, Value, json};
use symphony_extract::{
    money::Doubt,
    product::{Product, Products},
};
use symphony_model::item::{Item, Source};
use url::Url;

use super::{Request, fields::url_value, items::Draft};
use crate::{
    extract::tracking::without_tracking,
    fetch::address::{is_same_site, moved_to, normalize},
    plan::SitePlan,
};

const SEVERAL_PRICES: &str = "price: several amounts could be the price; if it is wrong, set `fields.price` and \
                              `auto = true`";

/// Returns an item for each variant of the page's product, or else for each product of this site that it lists.
pub(super) fn drafts(request: &Request<'_>, products: Products) -> Vec<Draft> {
    let is_only_variant = products.own.len() == 1;
    let own = products.own.iter().map(|product| {
        let suffix = product.variant.as_ref().map(|variant| format!("#{variant}")).unwrap_or_default();
        Draft { suffix, is_only_variant, ..draft_of(request.plan, product) }
    });
    let listed = products.listed.iter().filter_map(|product| {
        let url = normalize(request.url, product.url.as_ref()?.as_str())?;
        let page = is_same_site(&url, request.address).then(|| moved_to(request.address, &without_tracking(&url)))?;
        Some(Draft { page: Some(page), ..draft_of(request.plan, product) })
    });
    own.chain(listed).collect()
}

/// Adds the automatic fields to an item that selectors have read. One of several items gets those of the product with
/// its `sku` or `name`.
pub(super) fn complete(plan: &SitePlan, draft: &mut Draft, products: &Products, is_alone: bool) {
    let with_same = |name: &str| {
        let value = draft.fields.get(name)?;
        let mut all = products.own.iter().chain(&products.listed);
        all.find(|product| product.fields.get(name).is_some_and(|(other, _)| other == value))
    };
    let product = with_same("sku").or(products.own.first().filter(|_| is_alone)).or_else(|| with_same("name"));
    if let Some(product) = product {
        add(plan, draft, product);
    }
}

fn draft_of(plan: &SitePlan, product: &Product) -> Draft {
    let mut draft = Draft::default();
    add(plan, &mut draft, product);
    draft
}

/// Adds the fields of a product that no selector reads, and the source of every value.
fn add(plan: &SitePlan, draft: &mut Draft, product: &Product) {
    let mut sources: Map<String, Value> =
        draft.fields.keys().map(|name| (name.clone(), json!(Source::Selector))).collect();
    for (&name, (value, source)) in product.fields.iter().filter(|(name, _)| plan.field(name).is_none()) {
        let image = value.as_str().filter(|_| name == "image").and_then(|url| Url::parse(url).ok());
        draft.fields.insert(name.to_owned(), image.as_ref().map_or_else(|| value.clone(), url_value));
        sources.insert(name.to_owned(), json!(source));
    }
    draft.fields.insert(Item::SOURCES.to_owned(), Value::Object(sources));
    if let Some(doubt) = product.doubt.filter(|_| plan.field("price").is_none()) {
        draft.doubts.push(match doubt {
            Doubt::SeveralPrices => SEVERAL_PRICES.to_owned(),
            doubt => format!("price: {doubt}"),
        });
    }
}
