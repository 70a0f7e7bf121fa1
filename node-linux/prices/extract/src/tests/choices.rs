//! Pages with several amounts or statements, of which one is right.

use super::*;

fn page(main: &str) -> String {
    framed("Steel kettle", &format!("<h1>Steel kettle</h1>{main}"))
}

#[test]
fn the_terms_of_offers_decide_which_is_the_price() {
    let specified = |other: &str| format!(r#"{{"priceSpecification":[{other},{{"price":30}}]}}"#);
    let offers = [
        r#"[{"price":20,"itemCondition":"https://schema.org/UsedCondition"},{"price":30}]"#.into(),
        r#"[{"price":20,"sku":"U","itemCondition":"RefurbishedCondition"},{"price":30}]"#.into(),
        r#"[{"price":20,"eligibleQuantity":{"minValue":10}},{"price":30}]"#.into(),
        r#"[{"price":20,"validForMemberTier":{"name":"Gold"}},{"price":30}]"#.into(),
        r#"[{"price":20,"priceValidUntil":"2001-01-01"},{"price":30}]"#.into(),
        specified(r#"{"price":20,"priceType":"SalePrice","validFrom":"2999-01-01T00:00:00Z"}"#),
        specified(r#"{"price":40,"priceType":"RegularPrice"}"#),
        specified(r#"{"price":25,"valueAddedTaxIncluded":false}"#),
        specified(r#"{"price":3,"referenceQuantity":{"value":1,"unitCode":"KGM"}}"#),
        r#"{"priceSpecification":{"price":30,"referenceQuantity":{"value":2,"valueReference":{"value":1}}}}"#.into(),
    ];
    let with_currency = |offers: String| kettle(&format!(r#""priceCurrency":"EUR","offers":{offers}"#));
    check("price", &offers.map(|offers| (with_currency(offers), "30.00 EUR")));
}

#[test]
fn amounts_on_other_terms_are_not_the_price() {
    let others = [
        "<p>Club price: <b>€20</b></p>",
        "<p class=price>€20 for members</p>",
        "<p>Used from <b class=price>€20</b></p>",
        "<div><h3>Add a protection plan</h3><p class=price>€20</p></div>",
        "<div><h2>Kettle and cup bundle</h2><p class=price>€20</p></div>",
        "<p class=price>3 cuotas de €20</p>",
        "<label><input type=checkbox>Express <b class=price>€20</b></label>",
        "<div class=upsell><p class=price>€20</p></div>",
    ];
    let price = "<p>Steel</p><p>Price: €30</p><button>Buy</button>";
    check("price", &others.map(|other| (page(&format!("{other}{price}")), "30.00 EUR")));
    check("price", &[(page("<div id=clubUpsell><p class=price>€30</p></div><button>Buy</button>"), "30.00 EUR")]);
}

#[test]
fn an_unavailable_product_has_no_price_of_a_substitute() {
    for title in ["Consider this instead", "What about this one"] {
        let page = page(&format!(
            "<p id=availability>Unavailable</p><p>SKU: K-100</p>\
             <div><p>{title}</p><p>Teapot</p><p>4 stars</p><p class=price>€20</p><button>Buy</button></div>"
        ));
        assert_eq!([values(&page, "price"), values(&page, "availability")], ["-", "out_of_stock"], "{title}");
    }
}

#[test]
fn the_words_about_the_product_tell_its_stock() {
    let cases = [
        ("<p class=availability>Unavailable</p>", "out_of_stock"),
        ("<p class=availability>Available</p>", "in_stock"),
        ("<p>Unavailable</p><button>Notify me</button>", "out_of_stock"),
        ("<table><tr><th>Availability<td>In stock (4 available)</table>", "in_stock"),
        ("<button class=add-to-cart disabled>Temporarily not available</button>", "out_of_stock"),
        ("<p><b class=badge>Sale</b><b class=badge>Sold out</b>", "-"),
        ("<p class=sold-out><b class=badge>Sale</b><b class=badge>Sold out</b>", "out_of_stock"),
        ("<p>3 items in stock</p>", "in_stock"),
        ("<p><b>0</b> in stock</p>", "out_of_stock"),
        ("<p>In stock: <b>no</b></p>", "out_of_stock"),
        ("<p>Soon <b>in stock</b></p>", "-"),
        ("<p>Out of stock in your store</p>", "-"),
        ("<ul><li><h3>Teapot</h3><a href=/p/teapot>Pre-order</a></ul>", "-"),
    ];
    check("availability", &cases.map(|(words, stock)| (page(&format!("<p class=price>€30</p>{words}")), stock)));
}

#[test]
fn a_disagreement_is_a_doubt_with_both_values() {
    let in_stock = kettle(r#""offers":{"price":30,"priceCurrency":"EUR","availability":"InStock"}"#);
    let far = "<p>Steel</p>".repeat(30);
    let cases = [
        ("<p class=price>€30</p><p>In stock</p>".to_owned(), "price", "-"),
        ("<p class=price>€20 <s>€30</s></p>".into(), "price", "Declared: 20.00 or 30.00"),
        (format!("{far}<button>Buy <b class=price>€36</b></button>"), "price", "Declared: 36.00 or 30.00"),
        ("<p class=price>€7</p><p>$30 USD</p>".into(), "price", "Declared: 7.00 or 30.00"),
        ("<p class=price>£26</p>".into(), "price", "Shown: 30.00 or 26.00"),
        ("<p>€30</p><p class=stock>Sold out</p>".into(), "availability", "Declared: out_of_stock or in_stock"),
        ("<p>€30</p><button disabled>Sold out</button>".into(), "availability", "Shown: in_stock or out_of_stock"),
    ];
    for (main, name, expected) in cases {
        assert_eq!(doubt(&(in_stock.clone() + &page(&main)), name), expected, "{main}");
    }
}

#[test]
fn amounts_in_cents_are_corrected_without_a_doubt() {
    let open_graph =
        "<meta property=product:price:amount content=3000><meta property=product:price:currency content=EUR>";
    let variants = kettle(r#""priceCurrency":"EUR","offers":[{"sku":"A","price":3000},{"sku":"B","price":4050}]"#);
    let shown = page("<p class=price>€30</p>");
    check("old_price", &[(format!("{open_graph}{shown}"), "-")]);
    check("price", &[(variants.clone() + &shown, "30.00 EUR, 40.50 EUR")]);
    assert_eq!(doubt(&(variants + &shown), "price"), "-");
}

#[test]
fn a_variant_that_declares_the_former_price_gets_the_shown_one() {
    let variants = kettle(r#""priceCurrency":"EUR","offers":[{"sku":"A","price":40},{"sku":"B","price":50}]"#);
    check("price", &[(variants + &page("<p class=price>€30 <s>€40</s></p>"), "30.00 EUR, 50.00 EUR")]);
}

#[test]
fn variants_are_told_apart_by_what_is_their_own() {
    let two = |a: &str, b: &str| kettle(&format!(r#""offers":[{{{a},"price":1}},{{{b},"price":2}}]"#));
    let first = r#""gtin":"4006381333931""#;
    let second = r#""gtin":"2000000000015""#;
    let one_sku = two(&format!(r#""sku":"K",{first}"#), &format!(r#""sku":"K",{second}"#));
    let one_gtin = two(&format!(r#""sku":"A",{first}"#), &format!(r#""sku":"B",{first}"#));
    check("gtin", &[(one_sku, "4006381333931, 2000000000015"), (one_gtin, "-, -")]);
    let unnamed = two(r#""url":"?variant=1""#, r#""url":"?variant=2""#).replace(r#""offers""#, r#""sku":"K","offers""#);
    check("sku", &[(unnamed, "-, -")]);
    check("sku", &[(two(first, second) + &page("<p>SKU: K-100</p>"), "-, -")]);
}

#[test]
fn a_list_with_a_featured_offer_has_no_product() {
    let offer = "<p class=price>€30</p><button>Buy</button></div>";
    let intros = [
        format!("<h1>Teapots</h1><div class=featured><p>Kettle</p>{offer}"),
        format!("<h1>Results for tea</h1><div><p>Kettle</p>{offer}"),
    ];
    check("name", &intros.map(|intro| (framed("Teapots", &format!("{intro}<ul>{}</ul>", cards(CARDS[0]))), "")));
}

#[test]
fn a_product_without_a_button_is_found_above_its_recommendations() {
    for (offer, price) in
        [("<p class=price>€30</p><p class=availability>Unavailable</p>", "30.00 EUR"), ("Unavailable", "-")]
    {
        let main = format!("<div class=product_main><h1>Steel kettle</h1>{offer}</div><ul>{}</ul>", cards(CARDS[0]));
        let page = framed("Steel kettle", &main);
        assert_eq!([values(&page, "price"), values(&page, "availability")], [price, "out_of_stock"]);
    }
}
