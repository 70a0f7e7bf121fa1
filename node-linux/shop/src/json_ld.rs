//! A product in the vocabulary of schema.org, for programs that have no selectors for the shop.

use crate::{catalogue::Product, page::SHOP_NAME, price::Price};

/// Returns the script element of a product's page. `base` is the URL of the shop.
///
/// All texts come from the shop's own words, which need no escaping in JSON or in a script.
pub(crate) fn script(product: Product<'_>, price: Price, stock: u64, base: &str) -> String {
    let old_price = price.old_cents.map(|cents| {
        format!(
            r#",
    "priceSpecification": {{
      "@type": "UnitPriceSpecification", "priceType": "https://schema.org/StrikethroughPrice",
      "price": "{}", "priceCurrency": "EUR"
    }}"#,
            decimal(cents)
        )
    });
    format!(
        r#"<script type="application/ld+json">{{
  "@context": "https://schema.org", "@type": "Product",
  "name": "{name}", "sku": "{sku}", "gtin13": "{gtin}",
  "brand": {{"@type": "Brand", "name": "{SHOP_NAME}"}},
  "image": "{base}/image/{slug}.svg",
  "offers": {{
    "@type": "Offer", "price": "{price}", "priceCurrency": "EUR",
    "availability": "https://schema.org/{availability}"{old_price}
  }}
}}</script>
"#,
        name = product.name(),
        sku = product.sku(),
        gtin = product.gtin(),
        slug = product.slug(),
        price = decimal(price.cents),
        availability = if stock == 0 { "OutOfStock" } else { "InStock" },
        old_price = old_price.unwrap_or_default(),
    )
}

/// `1234.50`
fn decimal(cents: u64) -> String {
    format!("{}.{:02}", cents / 100, cents % 100)
}
