//! The choice of a variant in the preview of a product.

use maud::{Markup, html};
use symphony_model::{item::Item, preview::SitePreview, stock::Stock};
use symphony_prices_model::watchlist::{named_by, variant_label};
use symphony_web::ui::forms::form::FormData;
use url::Url;

const KEY: &str = "variant";

/// Returns the label of the chosen variant, which is empty for any; none if the form had no such choice.
pub(super) fn chosen(data: &FormData) -> Option<String> {
    data.all(KEY).next().map(str::to_owned)
}

/// Returns the input, if there are variants to tell apart. At first it has the one that the URL names.
pub(super) fn choice(product: &SitePreview, url: &Url, data: &FormData) -> Option<Markup> {
    let items = &product.items;
    let labelled: Vec<(&Item, String)> =
        items.iter().filter_map(|item| Some((item, variant_label(item, items)?))).collect();
    if items.len() < 2 || labelled.is_empty() {
        return None;
    }

    let named = items.iter().find(|item| product.named_variant.as_ref() == Some(&item.id));
    let named_label = match named.or_else(|| named_by(url.as_str(), items)) {
        // Without a label, only the URL can choose this variant.
        Some(item) => Some(variant_label(item, items)?),
        None => None,
    };
    let selected = chosen(data).or(named_label);
    Some(html! {
        div.field {
            label for=(KEY) { "Variant" }
            select id=(KEY) name=(KEY) {
                option value="" { "Any: the cheapest in stock" }
                @for (item, label) in &labelled {
                    option value=(label) selected[selected.as_ref() == Some(label)] {
                        (label)
                        @if let Some((_, price)) = item.price() { ", " (price) }
                        @if Stock::from_item(item) == Some(Stock::OutOfStock) { ", sold out" }
                    }
                }
            }
        }
    })
}
