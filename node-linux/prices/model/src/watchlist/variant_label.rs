//! Names a variant before its product is tracked. The ids of items depend on their site, so those of a preview differ.

use symphony_model::item::Item;

/// Returns the shortest label that only this one of the `variants` has; none if another is just like it.
pub fn variant_label(variant: &Item, variants: &[Item]) -> Option<String> {
    labels(variant).find(|label| find(label, variants).is_some())
}

/// Returns the only variant with a label.
pub(super) fn find<'a>(label: &str, variants: &'a [Item]) -> Option<&'a Item> {
    let mut matches = variants.iter().filter(|variant| labels(variant).any(|own| own == label));
    matches.next().filter(|_| matches.next().is_none())
}

/// Returns the title, and then the title with the SKU, the GTIN or the price: "Rug (R-2)".
fn labels(variant: &Item) -> impl Iterator<Item = String> {
    let numbers = ["sku", "gtin"].into_iter().filter_map(|name| Some(variant.fields.get(name)?.as_str()?.to_owned()));
    let details = numbers.chain(variant.price().map(|(_, price)| price.to_string()));
    std::iter::once(variant.title.clone()).chain(details.map(|detail| format!("{} ({detail})", variant.title)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_label_names_exactly_one_variant() {
        let variants: [Item; 4] = [("Mat", "1"), ("Rug", "2"), ("Rug", "3"), ("Rug", "3")].map(|(title, sku)| {
            let item =
                json!({"id": sku, "site": "", "url": "", "title": title, "fields": {"sku": sku}, "scraped_at_ms": 1});
            serde_json::from_value(item).unwrap()
        });
        let labels = variants.each_ref().map(|variant| variant_label(variant, &variants));
        assert_eq!(labels.each_ref().map(Option::as_deref), [Some("Mat"), Some("Rug (2)"), None, None]);
        assert_eq!(find("Rug (2)", &variants), variants.get(1));
    }
}
