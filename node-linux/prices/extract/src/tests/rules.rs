//! An example for each rule that decides on price or stock, and the data that the rules use.

use super::*;

const BUY: &str = "<button>Add to cart</button>";

fn page(data: &str, main: &str) -> String {
    format!("{data}<h1>Steel kettle</h1>{main}")
}

/// Checks the value of a field, and some words from the name of the rule that chose it.
#[track_caller]
fn assert_decides(page: &str, name: &str, value: &str, rule: &str) {
    let products = read_with_options(ADDRESS, page, Options { explains: true, ..Options::default() });
    let lines = products.explanation;
    assert_eq!(field(products.own.first().expect(page), name), value, "{page}: {lines:#?}");
    assert!(lines.iter().any(|it| it.starts_with(name) && it.contains(rule)), "{page}: {lines:#?}");
}

#[test]
fn the_first_rule_that_applies_decides_the_price() {
    for (declared, main, rule) in [
        ("", "<p>€30<p>Shipping: €4.90", "likeliest"),
        ("25", "<p class=price>€25 excl. VAT<p>€30", "gross"),
        ("30", "<p class=price>€25<p>(€30 incl. VAT)", "shows the declared"),
        ("30", "<p class=normal-price>€30<p class=price>€3 / 1 pair", "shows the declared"),
        ("3000", "<p>€30", "scale"),
        ("40", "<p>Was €40, now €30", "crossed out"),
        ("33", "<p>Price: €30", "clearly shows"),
        ("33", "<p>€30</p><button>Buy</button>", "clearly shows"),
        ("130", "<p class=price>€30<p>$130", "currency"),
        ("30", "<p class=price>€25 excl. VAT", "no amount beats"),
    ] {
        assert_decides(&page(&kettle(&offer(declared)), main), "price", "30.00 EUR", rule);
    }
}

#[test]
fn the_first_rule_that_applies_decides_the_stock() {
    let declared = kettle(r#""offers":{"availability":"InStock"}"#);
    for (data, main, stock, rule) in [
        (declared.as_str(), "<p>Sold out", "out_of_stock", "clearly says"),
        (&declared, "<p itemprop=availability content=BackOrder>On backorder", "preorder", "field"),
        (&declared, "<meta name=productstatus content=discontinued>", "out_of_stock", "corrects"),
        (&declared, "<p>€30<p><a href=/p/xl><b>XL</b> Sold out</a>", "in_stock", "declared"),
        (&declared, "<p>€30<p>Sold out", "in_stock", "declared"),
        (&declared, "<p>€30<p class=stock>Sold out<div>Buy now</div>", "in_stock", "declared"),
        ("", "<p>Bild nicht verfügbar<p class=price>€30<p>Auf Lager", "in_stock", "likeliest"),
        ("", "<p class=price>€30<meta name=availability content='in stock'>", "in_stock", "only a meta"),
    ] {
        assert_decides(&page(data, main), "availability", stock, rule);
    }
}

#[test]
fn a_guessed_stock_erases_no_price_but_that_of_a_neighbour() {
    let top = format!("<p>Sold out<p>SKU: K-100{}", "<p>Steel".repeat(25));
    assert_decides(&page("", &format!("{top}<p class=price>€30")), "price", "30.00 EUR", "likeliest");
    assert_decides(&page("", &format!("{top}<div><h3>Teapot</h3><p class=price>€20")), "price", "-", "neighbour");
    assert_decides(&page(&kettle(r#""offers":{"availability":"SoldOut"}"#), "<p>€20"), "price", "-", "data say");
}

#[test]
fn sold_out_by_words_alone_is_in_doubt() {
    for (main, expected) in [
        ("<p>Sold out", "Unclear: out_of_stock or -"),
        ("<p>Sold out<p>In stock", "Rival: out_of_stock or in_stock"),
        ("<p>Sold out<p><button disabled>Add to cart</button>", "-"),
        ("<p class=stock>Sold out", "-"),
        ("<p>In stock", "-"),
    ] {
        assert_eq!(doubt(&page("", &format!("<p class=price>€30{main}")), "availability"), expected, "{main}");
    }
}

#[test]
fn offers_outside_of_a_product_are_read() {
    let data = [
        script(r#"{"@type":"Offer","price":30,"priceCurrency":"EUR"}"#),
        script(&format!(r#"{{"@type":"Course",{}}}"#, offer("30"))),
        "<p itemscope itemtype=https://schema.org/Offer><meta itemprop=price content=€30></p>".into(),
        "<meta itemprop=price content=30><meta itemprop=priceCurrency content=EUR>".into(),
        "<meta name=price content=30><meta name=currency content=EUR>".into(),
        "<meta name=twitter:label1 content=Price><meta name=twitter:data1 content=€30>".into(),
    ];
    check("price", &data.map(|data| (page(&data, BUY), "30.00 EUR")));

    let of_site = script(&format!(r#"{{"@type":"Organization",{}}}"#, offer("30")));
    check("price", &[(page(&of_site, BUY), "")]);
}

#[test]
fn cents_in_their_own_element_count_without_a_currency() {
    let prices =
        ["<div class=price-whole>44</div><div>.</div><div>90</div>", "<b class=price-whole>44</b><sup>90</sup>"];
    check("price", &prices.map(|it| (page("", &format!("<div class=price>{it}</div>{BUY}")), "44.90 XXX")));
}

#[test]
fn the_prices_of_a_list_are_compared_with_its_cards() {
    for (declared, price, is_doubted) in
        [("2#00", "21.00 EUR", false), ("2#", "21.00 EUR", false), ("3#", "31.00 EUR", true)]
    {
        let data =
            cards(&script(&format!(r#"{{"@type":"Product","name":"Teapot #","url":"/p/#",{}}}"#, offer(declared))));
        let listed = read_at(ADDRESS, &format!("{data}<h1>All for tea</h1><ul>{}</ul>", cards(CARDS[0]))).listed;
        assert_eq!(field(&listed[0], "price"), price);
        assert_eq!(listed[0].doubts.contains_key("price"), is_doubted, "{declared}");
    }
}

#[test]
fn words_that_advertise_the_offer_do_not_erase_its_price() {
    let offers = [
        "<div><p>Ships in 2 days<p class=price>€30</div>",
        "<div><p>Model 13 XL<p class=price>€30</div>",
        "<div><p>Lifetime warranty<p class=price>€30</div>",
        "<p>Price incl. installation: €30",
        "<p class=price><b>30 €</b> <i>Livraison gratuite</i>",
        "<p class=price>30 € ou 3x de 10 €",
    ];
    check("price", &offers.map(|it| (page("", &format!("{it}</p>{BUY}")), "30.00 EUR")));
}

#[test]
fn an_amount_among_unknown_words_is_in_doubt_beside_a_plain_one() {
    let main = format!("<p>Kaina su kodu <b class=price>24 €</b><p>30 €</p>{BUY}");
    assert_eq!(doubt(&page("", &main), "price"), "Rival: 24.00 or 30.00");
}
