//! Product pages without structured data.

use super::*;

fn product(details: &str) -> String {
    framed("Steel kettle", &format!("<h1>Steel kettle</h1>{details}<button>Add to cart</button>"))
}

#[test]
fn a_heading_a_price_and_a_button_are_a_product() {
    check(
        "price",
        &[
            ("<h1>Kettle</h1><p>£30</p><button>Add to basket</button>", "30.00 GBP"),
            ("<h1>Kessel</h1><p>1.299,00 €</p><input type=submit value='In den Warenkorb'>", "1299.00 EUR"),
            ("<h1>Bouilloire</h1><p>30,50 €</p><a href=/panier>Ajouter au panier</a>", "30.50 EUR"),
            ("<h1>Czajnik</h1><p><b>129</b> <i>zł</i></p><button>Dodaj do koszyka</button>", "129.00 PLN"),
            ("<h1>Чайник</h1><p>2 490 ₽</p><button>В корзину</button>", "2490.00 RUB"),
            ("<html lang=ja><h1>やかん</h1><p>3,980円</p><button>カートに入れる</button>", "3980 JPY"),
            ("<title>Kettle</title><h2>Kettle</h2><p>€30</p><button>Buy</button>", "30.00 EUR"),
            ("<title>Hearth</title><h2>Kettle</h2><p>€30</p><button>Buy</button>", "30.00 EUR"),
            ("<p>Cart <b class=price>€12</b></p><h1>Kettle</h1><p>€30</p><button>Buy</button>", "30.00 EUR"),
            ("<h1>Kettle</h1><h3>From €30 <a href=/store>Buy</a></h3>", "30.00 EUR"),
            ("<h1>Maintenance kit</h1><p>€30</p><button>Buy</button>", "30.00 EUR"),
            ("<h1>Kettle</h1><span class=price>€30</span>", "30.00 EUR"),
        ],
    );
}

#[test]
fn other_amounts_are_not_the_price() {
    let details = [
        "<p>11G-P4-2384-KR</p><p>€30</p>",
        "<p>Save €10</p><p>€30</p>",
        "<p><i>Free delivery</i> <b>€30</b></p>",
        "<p>€30</p><p class=price>or 4 payments of <b>€7.50</b></p>",
        "<p>€30</p><p class=price>em até <b>10x</b> de <b>€3</b></p>",
        "<p class=price>€30</p><p class=price>€25 excl. VAT</p>",
        "<p><b>30 €</b><i>25</i></p>",
        "<p>€5 off today</p><p>€30</p>",
        "<p class=price>€2.50 per month</p><p>€30</p>",
        "<p>Shipping: <span class=price>€4.90</span></p><p>€30</p>",
        "<p class=price>€30</p><p class=price>(€15.00 / kg)</p>",
        "<p class=price hidden>€99</p><p>€30</p>",
        "<p><span class=price>€40</span><span class=price>€30</span></p>",
        "<p><span>€30</span> + free shipping</p>",
        "<p>Free shipping</p><p class=price>€30</p>",
        "<p class=price><span>€</span><span>30</span><sup>00</sup></p>",
        "<p>4.5</p><p>12 reviews</p><p>€30</p><select><option>Cover for €9</select>",
        "<div><a href=/brands/hearth>Hearth</a><p class=price>€30</p><a href=/pay><img src=pay.png></a></div>",
    ];
    check("price", &details.map(|it| (product(it), "30.00 EUR")));
}

#[test]
fn a_former_price_is_the_old_price() {
    let details = [
        "<del><span class=price>€40</span></del><ins>€30</ins>",
        "<p>€30 <s>€40</s></p>",
        "<p class=oldPrice>€40</p><p>€30</p>",
        "<p>RRP: <b>€40</b></p><p>€30</p>",
        "<p>Was €40, now €30</p>",
        "<p class=regular-price>€40</p><p class=price>€30</p>",
    ];
    check("price", &details.map(|it| (product(it), "30.00 EUR")));
    check("old_price", &details.map(|it| (product(it), "40.00 EUR")));
}

#[test]
fn teasers_before_or_after_the_product_do_not_count() {
    for card in CARDS {
        let teasers = cards(card);
        let main = "<h1>Steel kettle</h1><p>€30</p><button>Buy</button>";
        let pages = [format!("<div>{teasers}</div><div>{main}</div>"), format!("{main}<div>{teasers}</div>")];
        check("price", &pages.map(|main| (framed("Steel kettle", &main), "30.00 EUR")));
    }
}

#[test]
fn a_sold_out_product_has_no_price_of_a_teaser() {
    for card in CARDS {
        let main = format!("<h1>Steel kettle</h1><p>Sold out</p><p>SKU: K-100</p><div>{}</div>", cards(card));
        let page = framed("Steel kettle", &main);
        assert_eq!([values(&page, "price"), values(&page, "availability")], ["-", "out_of_stock"], "{card}");
    }
}

#[test]
fn the_stock_is_what_the_words_or_the_button_state() {
    check(
        "availability",
        &[
            (product("<p>€30</p>"), "in_stock"),
            (product("<p>€30</p><p>12 in stock</p>"), "in_stock"),
            (product("<p>€30</p><p>Nicht auf Lager</p>").replace("<button", "<button disabled"), "out_of_stock"),
            (product("<p>€30</p><label>XL: sold out</label>"), "in_stock"),
            (product("<p>€30</p><p>Tell me when it is back in stock</p>"), "in_stock"),
            (product("<p>€30</p><p>Pre-order for May</p>"), "preorder"),
        ],
    );
}

#[test]
fn labelled_values_are_read() {
    let page = product(
        "<p>€30</p><p>Use code SAVE10</p><dl><dt>Art.-Nr.<dd>K-100<dt>EAN<dd>4006381333931<dt>Brand<dd>Hearth</dl>",
    );
    let product = &own(&page)[0];
    assert_eq!(
        ["name", "sku", "gtin", "brand"].map(|it| field(product, it)),
        ["Steel kettle", "K-100", "4006381333931", "Hearth"]
    );
    assert!(product.fields.values().all(|(_, source)| *source == Source::Page));
}

#[test]
fn the_address_gives_the_sku_of_last_resort() {
    let page = product("<p>€30</p><input type=hidden value=471100>");
    let sku = |path| read_at(&format!("https://shop.example{path}"), &page).own[0].fields.get("sku").cloned();
    assert_eq!(sku("/kettle-p471100/90210.html"), Some(("471100".into(), Source::Url)));
    assert_eq!(sku("/item.php?id=8812"), Some(("8812".into(), Source::Url)));
    assert_eq!(sku("/steel-kettle"), None);
}
