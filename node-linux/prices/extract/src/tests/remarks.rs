//! Words and amounts beside the offer that must neither erase nor silently replace its values.

use super::*;

fn page(main: &str) -> String {
    format!("<h1>Steel kettle</h1>{main}<p><button>Add to cart</button>")
}

#[test]
fn a_remark_leaves_the_price_alone() {
    for main in [
        "<p class=price><b>30 €</b> <i>Orders ship today</i>",
        "<p class=price><b>30 €</b> <i>Yli 25 kpl varastossa</i>",
        "<p class=price><b>30 €</b> <i>Shipping calculated at checkout</i>",
        "<p class=price>€ 30 em até 10x sem juros",
        "<p><i class=flag>Sleva</i><b class=price>30 €</b>",
        "<p><i class=badge>Скидка!</i><b class=price>30 €</b>",
        "<p class=price>€30 / 12 pack<p>€2.50 each",
        "<p class=price>30 € / 7 Dosen<p class=price>4,29 € pro Stück",
        "<p><s>€40</s> <b class=price>€30</b> <i>25% OFF</i>",
        "<p><b class=price>€30</b> <i>€5 off</i>",
        "<p><i>Adviesprijs 40,-</i> <b class=price>€ 30,-</b>",
        "<p class=price>PVP: <b>30 €</b>",
        "<dl><dt>RRP<dd>€40<dt>Price<dd>€30<dt>Postage<dd>€3</dl>",
        "<p>Precio sin envío: <b>30 €</b>",
        "<p>Medlemspris <b class=price>24 €</b><p>Ord. pris <b class=price>30 €</b>",
    ] {
        assert_eq!(values(&page(main), "price"), "30.00 EUR", "{main}");
        assert_eq!(doubt(&page(main), "price"), "-", "{main}");
    }
}

#[test]
fn words_that_need_the_amount_still_claim_it() {
    let others = [
        "<p class=price><b>€35</b> <i>Orders Ship Free</i>",
        "<p class=price><b>5 €</b> <i>Rabatt für Neukunden</i>",
        "<p><i>Sleva:</i> <b class=price>5 €</b>",
        "<p class=price><i>Shipping</i> <b>€5</b>",
        "<p class=price><i>Free delivery from</i> <b>€50</b>",
    ];
    check("price", &others.map(|it| (page(&format!("<p>SKU: K-100{it}")), "-")));
}

#[test]
fn an_amount_with_two_readings_is_in_doubt() {
    for (declared, main, expected) in [
        ("", "<p><i>Livrare rapidă</i> <b class=price>30 €</b>", "Unclear: 30.00 or -"),
        ("", "<p><b class=price>€30</b> <i>Delivery in 2 days</i>", "Unclear: 30.00 or -"),
        ("", "<p><i>3 Jahre Garantie</i> <b class=price>30 €</b><p>Filter 9 €", "Rival: 9.00 or 30.00"),
        ("", "<p><s>€40</s> <b>€30</b><p>Gift box <b class=price>€3</b>", "Rival: 3.00 or 30.00"),
        ("", "<p class=price>3,000円(税込3,300円)", "Unclear: 3000 or -"),
        ("", "<p><i>Rabatt</i> <b class=price>30 €</b>", "Unclear: 30.00 or -"),
        ("", "<p><b class=price>20 €</b> <i>Üzeri Ücretsiz Teslimat</i><p>30 €", "Rival: 30.00 or 20.00"),
        ("40", "<p class=price><i>€40</i> <b>€30</b>", "Shown: 40.00 or 30.00"),
        ("300", "<p>Gift box <b>€3</b>", "Declared: 3.00 or 300.00"),
    ] {
        assert_eq!(doubt(&(kettle(&offer(declared)) + &page(main)), "price"), expected, "{main}");
    }
}

#[test]
fn a_sentence_at_the_button_tells_a_preorder() {
    let main = "<p class=price>€30<p>This item is available for pre-order only";
    assert_eq!(values(&page(main), "availability"), "preorder");
}

#[test]
fn a_missing_video_tells_no_stock() {
    let notes = ["This video is currently unavailable", "Imagem indisponível", "Bild derzeit nicht verfügbar"];
    check("availability", &notes.map(|it| (format!("<h1>Kettle</h1><p>SKU: K-100<p class=price>€30<p>{it}"), "-")));
}

#[test]
fn a_neighbour_with_a_brand_gives_no_price() {
    let teaser = "<div><a href=/brand/acme>Acme</a><a href=/p/teapot>Teapot</a><p class=price>€20</div>";
    assert_eq!(values(&format!("<h1>Kettle</h1><p>SKU: K-100<p class=stock>Sold out{teaser}"), "price"), "-");
}

#[test]
fn sold_out_counts_beside_other_words_and_keeps_the_price() {
    let pages = [
        "<p class=price>€30<p><b class=badge>New</b><b class=badge>Sold out</b>",
        "<p class=price>€30<p><button disabled><b>€30</b> <b>Sold out</b></button>",
        "<p class=price>€30<p><button disabled><i class=icon>block</i> Sold out</button>",
        "<p class=price>€30<p>Out of stock. See similar items",
        "<p class=price>€30<ul><li>Availability: Out of stock</ul><button>Add to cart</button>",
        "<p class=price>€30<p>This video game is sold out",
        "<p class=price>€30<p>Dieses Bild ist ausverkauft",
        "<p class=stock>Sold out<div><a href=/brand/acme>Acme</a><p class=price>€30</div>",
        "<p class=stock>Sold out<div><a class=vendor href=/acme>Acme</a><p class=price>€30</div>",
        "<p class=stock>Sold out<div>Marke: <a href=/acme>Acme</a><p class=price>€30</div>",
        "<p class=stock>Sold out<div><p>Colour<p>Blue<p class=price>€30</div>",
    ];
    let expect = |value| pages.map(|it| (format!("<h1>Steel kettle</h1>{it}"), value));
    check("availability", &expect("out_of_stock"));
    check("price", &expect("30.00 EUR"));
}

#[test]
fn alternatives_without_a_box_give_no_price() {
    let others = "<h2>Alternatives</h2><a href=/p/teapot>Teapot</a><p class=price>€20</p><button>Add to cart</button>";
    let page = format!("<h1>Kettle</h1><p>This product is no longer available.</p>{others}");
    assert!(own(&page).iter().all(|product| field(product, "price") == "-"));
}
