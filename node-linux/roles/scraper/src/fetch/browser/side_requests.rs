//! Recognises the requests of a page that are about the visitor, and so cannot bring the product's price.
//!
//! Most shops exclude these in robots.txt, or refuse them without a login.

use symphony_model::text::Phrases;
use url::Url;

static VISITOR: Phrases = Phrases::new(
    "cart|carts|minicart|basket|checkout|checkouts|account|customer|login|wishlist|favorites|favourites|newsletter|\
     consent|analytics|telemetry|beacon|pixel|pixels|recommendations|warenkorb|panier|carrito|carrello|koszyk",
);

/// What follows these in a path names a product, as in `/products/basket.js`.
static CATALOGUE: Phrases = Phrases::new("product*|item*|article*|variant*|catalog*|sku*|p/");

static OFFER: Phrases = Phrases::new("price*|pricing|offer*|discount*|currenc*|stock|availability");

/// Returns whether a page shows the right price without the response from `url`.
pub(super) fn is_about_visitor(url: &Url) -> bool {
    let path = url.path().to_lowercase();
    let query = url.query().unwrap_or_default().to_lowercase();
    let subject = CATALOGUE.find(&path).map_or(path.as_str(), |(before, _)| before);
    let mut segments = subject.split('/').map(|it| it.trim_start_matches("my-").trim_start_matches("web-"));
    let is_named = segments.any(|it| VISITOR.strip(it).is_some_and(|rest| !rest.starts_with(['-', '_'])));
    is_named && !OFFER.occur_in(&path) && !OFFER.occur_in(&query)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_may_bring_the_price_unless_it_is_about_the_visitor() {
        let is_harmless = |path| is_about_visitor(&Url::parse(&format!("https://shop.example{path}")).unwrap());
        for path in
            ["/cart.js", "/de/cart?view=json", "/api/v2/basket/items", "/my-account/", "/recommendations/products"]
        {
            assert!(is_harmless(path), "{path}");
        }
        for path in ["/api/7", "/products/basket.js", "/basket-of-oak.json", "/customer/prices", "/cart?get=price"] {
            assert!(!is_harmless(path), "{path}");
        }
    }
}
