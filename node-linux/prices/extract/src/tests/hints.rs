//! Pages on which a user has pointed at the price.

use super::*;

/// Returns the price of each entry, with a question mark if it is in doubt.
fn hinted(main: &str) -> String {
    let hint = Selector::parse(".pick").unwrap();
    let options = Options { price_hint: Some(&hint), ..Options::default() };
    let products = read_with_options(ADDRESS, &format!("<h1>Steel kettle</h1>{main}"), options);
    products.own.iter().map(|it| field(it, "price") + if it.doubts.contains_key("price") { "?" } else { "" }).collect()
}

#[test]
fn a_hint_wins_over_the_page_and_its_data() {
    let variants = kettle(r#""priceCurrency":"EUR","offers":[{"sku":"A","price":40},{"sku":"B","price":50}]"#);
    for data in [String::new(), kettle(&offer("40")), variants] {
        assert_eq!(hinted(&format!("{data}<p class=price>€40<p>Members: <b class=pick>€30</b>")), "30.00 EUR");
    }
}

#[test]
fn a_hint_makes_a_product_of_a_page() {
    assert_eq!(hinted("<p>€30"), "");
    assert_eq!(hinted("<p class=pick>€30"), "30.00 EUR");
}

#[test]
fn a_hint_follows_a_sale() {
    for sale in [
        "<s><b class=pick>€40</b></s> <b>€30</b>",
        "<b>€30</b> <b class='pick old-price'>€40</b>",
        "<p>Was <b class=pick>€40</b><p>Save €10<p>€30",
        "<p class=pick><del>€40</del> <ins>€30</ins>",
        "<p><s class=pick>€40</s> <b>€30</b><p>Gift box <b class=price>€3</b>",
        "<p class='pick regular'>€40<p class=sale>€30",
    ] {
        assert_eq!(hinted(sale), "30.00 EUR", "{sale}");
    }
}

#[test]
fn a_hint_never_leaves_the_box_of_the_product() {
    for other in [
        "<section class=related><p class=pick>€20</section>",
        "<div><h3>Teapot</h3><p class=pick>€20</div>",
        "<div><a href=/p/teapot>Teapot</a> <b class=pick>€20</b></div>",
        "<p>Delivery: <b class=pick>€5</b>",
    ] {
        assert_eq!(hinted(&format!("<p>Sold out</p>{other}")), "-", "{other}");
    }
}

#[test]
fn a_hint_that_no_longer_fits_gives_a_doubt() {
    assert_eq!(hinted("<p class=price>€30"), "30.00 EUR?");
    assert_eq!(hinted("<p class=pick>€30<p>Steel<p class=pick>€50"), "30.00 EUR?");
}

#[test]
fn a_hint_takes_no_other_amount_in_silence() {
    let offer = "<p>€30</p><button>Add to cart</button>";
    assert_eq!(hinted(&format!("{offer}<div><a href=/p/2>Teapot</a><p class=pick>€20</div>")), "30.00 EUR?");
    assert_eq!(hinted(&format!("{offer}<div><h3>Teapot</h3><p class=pick>€20</div>")), "20.00 EUR?");
    assert_eq!(hinted("<p>Shipping: <b class=pick>€5</b>"), "5.00 EUR?");
    assert_eq!(hinted("<p><i class=pick>€40</i> <b>€30</b> <b>-25%</b>"), "40.00 EUR?");
    assert_eq!(hinted("<p class=pick><i>€40</i> <b>€30</b>"), "30.00 EUR?");
}
