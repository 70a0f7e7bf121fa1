//! JSON-LD, microdata and OpenGraph.

use super::*;

const VARIANTS: &str = r#"{"@type":"ProductGroup","name":"Steel kettle","brand":"Hearth","hasVariant":[
    {"@type":"Product","sku":"K-1","offers":{"price":30,"priceCurrency":"EUR","url":"/p/kettle?size=s"}},
    {"@type":"Product","sku":"K-2","offers":{"price":40,"priceCurrency":"EUR","url":"/p/kettle?size=m"}},
    {"@type":"Product","sku":"K-3","offers":{"price":50,"priceCurrency":"EUR","url":"/p/kettle?size=l"}}]}"#;

fn variants(url: &str, page: &str) -> Vec<String> {
    read_at(url, page).own.into_iter().map(|it| it.variant.unwrap_or_default()).collect()
}

#[test]
fn json_ld_alone_gives_every_field() {
    let page = script(
        r#"{"@type":"Product","name":" Salt &amp;amp;\n pepper&co ","sku":77,"gtin13":"4006381333931",
        "brand":{"name":"Hearth"},"mpn":"H-7","image":[{"url":"/a.jpg"}],"offers":{"price":19.9,"priceCurrency":"EUR",
        "availability":"https://schema.org/PreOrder",
        "priceSpecification":{"priceType":"https://schema.org/StrikethroughPrice","price":25}}}"#,
    );
    let product = &own(&page)[0];
    assert_eq!(
        FIELDS.map(|name| field(product, name)).join("|"),
        "Salt & pepper&co|19.90 EUR|25.00 EUR|preorder|77|4006381333931|Hearth|https://shop.example/a.jpg|H-7"
    );
    assert!(product.fields.values().all(|(_, source)| *source == Source::JsonLd));
}

#[test]
fn a_product_is_found_in_every_shape_of_json_ld() {
    let offer = offer("30");
    let pages = [
        format!(r#"[{{"@type":"WebSite"}},{{"@type":["Thing","schema:Product"],"schema:name":"Kettle",{offer}}}]"#),
        format!(r#"{{"@type":"ItemPage","mainEntity":{{"@type":"http://schema.org/Product","name":"K",{offer}}}}}"#),
        r##"{"@graph":[{"@type":"Product","name":"K","offers":{"@id":"#o"}},
            {"@id":"#o","price":30,"priceCurrency":"EUR"}]}"##
            .into(),
        r#"{"@type":"Offer","price":30,"priceCurrency":"EUR","itemOffered":{"@type":"Product","name":"K"}}"#.into(),
        r#"{"@type":"Book","name":"K","offers":{"priceSpecification":[{"price":35,"priceType":"ListPrice"},
            {"price":20,"validForMemberTier":{}},{"price":30,"priceCurrency":"EUR"}]}}"#
            .into(),
    ];
    check("price", &pages.map(|json| (script(&json), "30.00 EUR")));
}

#[test]
fn slightly_broken_json_is_read() {
    let offer = offer("30");
    let pages = [
        format!("//<![CDATA[\n{{\"@type\":\"Product\",\"name\":\"K\",{offer}}}\n//]]>"),
        format!("<!-- {{\"@type\":\"Product\", /* a */ \"name\":\"K\", // b\n {offer},}}; -->"),
        format!("{{\"@type\":\"Product\",\"name\":\"A\n27\" screen, it\\'s big\",\"sku\":,{offer}}}"),
        format!("{{\"@type\":\"WebSite\"}},{{\"@type\":\"Product\",\"name\":\"K\"\n{offer}}}"),
        format!("{{\"@type\":\"Product\",\"name\":\"K\",{offer}}}").replace('"', "&quot;"),
    ];
    check("price", &pages.map(|json| (script(&json), "30.00 EUR")));
}

#[test]
fn placeholders_are_no_values() {
    check(
        "price",
        &["0", "0.00", "-1", "", "{{ price }}", "9999999"]
            .map(|price| (kettle(&format!(r#""sku":"K",{}"#, offer(price))), "-")),
    );
    for (name, value) in [("gtin", "4006381333932"), ("image", "javascript:x"), ("sku", "null"), ("brand", " ")] {
        check(name, &[(kettle(&format!(r#""{name}":"{value}",{}"#, offer("30"))), "-")]);
    }
}

#[test]
fn the_selected_variant_comes_first() {
    let page = script(VARIANTS);
    assert_eq!(variants(ADDRESS, &page), ["K-1", "K-2", "K-3"]);
    assert_eq!(variants(&format!("{ADDRESS}?size=l&utm_source=x"), &page), ["K-3", "K-1", "K-2"]);
    assert_eq!(variants(ADDRESS, &(page + "<h1>Steel kettle</h1><p class=price>€40</p>")), ["K-2", "K-1", "K-3"]);
}

#[test]
fn variants_keep_their_own_price_and_share_the_rest() {
    let page = script(VARIANTS) + "<h1>Steel kettle</h1><p class=price>€25</p>";
    check("price", &[(&page, "30.00 EUR, 40.00 EUR, 50.00 EUR")]);
    check("brand", &[(&page, "Hearth, Hearth, Hearth")]);
}

#[test]
fn an_offer_with_its_own_sku_is_a_variant() {
    let two = kettle(r#""offers":[{"sku":"A","price":1},{"sku":"B","price":2},{"sku":"A","price":3}]"#);
    assert_eq!(variants(ADDRESS, &two), ["A", "B"]);
    assert_eq!(variants(ADDRESS, &kettle(r#""sku":"A","offers":[{"sku":"A","price":1}]"#)), ["A"]);
    assert_eq!(variants(ADDRESS, &kettle(r#""sku":"A","offers":[{"price":1}]"#)), [""]);
}

#[test]
fn several_sellers_give_the_shown_or_the_lowest_price() {
    let sellers = kettle(
        r#""offers":{"@type":"AggregateOffer","priceCurrency":"EUR","offers":[{"price":35},{"price":30},
        {"price":20,"availability":"OutOfStock"}]}"#,
    );
    check(
        "price",
        &[
            (sellers.clone() + "<h1>Steel kettle</h1><p class=price>€35</p>", "35.00 EUR"),
            (sellers, "30.00 EUR"),
            (kettle(r#""offers":{"lowPrice":28,"highPrice":40,"priceCurrency":"EUR"}"#), "28.00 EUR"),
        ],
    );
}

#[test]
fn a_declared_price_yields_only_to_a_clear_contradiction() {
    let page = |declared, shown: &str| format!("{}<h1>Steel kettle</h1>{shown}", kettle(&offer(declared)));
    check(
        "price",
        &[
            (page("40", "<s>€40</s> <b>€30</b>"), "30.00 EUR"),
            (page("3000", "<b>€30</b>"), "30.00 EUR"),
            (page("25.21", "<p class=price>30,00 € inkl. MwSt.</p>"), "30.00 EUR"),
            (page("30", "<p class=price>€25.21 net</p><p>€30.00 with tax</p>"), "30.00 EUR"),
            (page("30", "<p class=price>£26.00</p>"), "30.00 EUR"),
            (page("30", "<p>Delivery: <span class=price>€19.00</span></p>"), "30.00 EUR"),
            (page("30", "<p>Gift box €20</p>"), "30.00 EUR"),
        ],
    );
}

#[test]
fn an_unsettled_contradiction_is_a_doubt() {
    let page = format!("{}<h1>Steel kettle</h1><p class=price>€3.00</p>", kettle(&offer("30")));
    assert_eq!(doubt(&page, "price"), "Shown: 30.00 or 3.00");
    let page = script(VARIANTS) + "<h1>Steel kettle</h1><p class=price>€25</p>";
    assert_eq!(doubt(&page, "price"), "Shown: 30.00 or 25.00");
}

#[test]
fn microdata_and_rdfa_are_read_without_their_nested_products() {
    let page = "<div itemscope itemtype=https://schema.org/Product><h1 itemprop=name>Kettle</h1>\
        <div itemprop=isRelatedTo itemscope itemtype=https://schema.org/Product><i itemprop=name>Cup</i>\
        <meta itemprop=price content=5></div><div itemprop=offers itemscope itemtype=https://schema.org/Offer>\
        <span itemprop=price>1.299,00</span><meta itemprop=priceCurrency content=EUR></div></div>";
    let rdfa = page.replace("itemscope itemtype", "typeof").replace("itemprop", "property");
    check("price", &[(page, "1299.00 EUR"), (&rdfa, "1299.00 EUR")]);
    assert_eq!(own(page)[0].fields["price"].1, Source::Microdata);
}

#[test]
fn open_graph_gives_the_sale_price() {
    let page = "<meta property=og:title content=Kettle><meta property=product:price:amount content=40>\
        <meta property=product:price:currency content=EUR><meta property=product:sale_price:amount content=30>";
    check("price", &[(page, "30.00 EUR")]);
    check("old_price", &[(page, "40.00 EUR")]);
}

#[test]
fn related_products_are_in_neither_list() {
    let cup = script(&format!(r#"{{"@type":"Product","name":"Steel kettle lid","url":"/p/lid",{}}}"#, offer("5")));
    let page = format!("{cup}{}<h1>Steel kettle</h1>", kettle(&offer("30")));
    check(
        "price",
        &[(&page, "30.00 EUR"), (&format!("{cup}<h1>Steel kettle</h1><b>€30</b><button>Buy</button>"), "30.00 EUR")],
    );
    assert_eq!(read_at(ADDRESS, &page).listed, []);
}

#[test]
fn a_list_gives_its_products_with_their_addresses() {
    let product = format!(r#"{{"@type":"Product","name":"Teapot #","url":"/p/#",{}}}"#, offer("2#"));
    let list =
        format!(r#"{{"@type":"ItemList","itemListElement":[{}{{}}]}}"#, cards(&format!(r#"{{"item":{product}}},"#)));
    for data in [script(&list), cards(&script(&product))] {
        let products = read_at("https://shop.example/teapots", &format!("{data}<h1>Teapots</h1>"));
        let listed =
            products.listed.iter().map(|it| format!("{} {}", it.url.as_ref().unwrap().path(), field(it, "price")));
        assert_eq!(listed.collect::<Vec<_>>(), ["/p/1 21.00 EUR", "/p/2 22.00 EUR", "/p/3 23.00 EUR"]);
        assert_eq!(products.own, []);
    }
}

#[test]
fn a_page_may_be_served_from_another_address() {
    let data = kettle(&format!(r#""url":"{ADDRESS}",{}"#, offer("30")));
    for rest in [String::new(), format!("<link rel=canonical href={ADDRESS}><h1>Hearth</h1>")] {
        assert_eq!(read_at("http://127.0.0.1:8080/7", &format!("{data}{rest}")).own.len(), 1, "{rest}");
    }
}

#[test]
fn the_shown_number_replaces_an_internal_sku() {
    let page = |shown| format!("{}<h1>Steel kettle</h1>{shown}", kettle(&format!(r#""sku":"9001",{}"#, offer("30"))));
    check(
        "sku",
        &[
            (page("<p>Product code: 4711</p>"), "4711"),
            (page("<p>Code: SUMMER20</p>"), "9001"),
            (page("<p>Ref: 4711</p><p>No. 9001</p>"), "9001"),
        ],
    );
}

#[test]
fn the_page_supplies_what_microdata_leaves_out() {
    let page = |stock: &str, state: &str| {
        format!(
            "<article class=product itemscope itemtype=https://schema.org/Product><span class=badge>−25%</span>\
             <h1 itemprop=name>Kettle</h1><p>4.5 (12 reviews)</p><p><span class='price sale'>€30.00</span> \
             <s class=old-price>€40.00</s></p><p>incl. VAT, plus delivery</p><p>{stock}</p>\
             <a class=button href=/cart?add=K-1 {state}>Add to basket</a><dd itemprop=sku>K-1</dd></article>"
        )
    };
    for (page, stock) in
        [(page("Only 2 left", ""), "in_stock"), (page("Sold out", "aria-disabled=true"), "out_of_stock")]
    {
        assert_eq!(
            ["price", "old_price", "sku", "availability"].map(|it| values(&page, it)),
            ["30.00 EUR", "40.00 EUR", "K-1", stock]
        );
    }
}

#[test]
fn an_item_that_spans_the_page_takes_nothing_from_its_teasers() {
    let offer = |price| {
        format!("<p itemprop=offers itemscope itemtype=https://schema.org/Offer><b itemprop=price>€{price}</b></p>")
    };
    let page = format!(
        "<body itemscope itemtype=https://schema.org/Product><nav><a itemprop=name>Home</a></nav><h1>Kettle</h1>{}\
         <div class=related>{}</div>",
        offer(30),
        offer(5)
    );
    assert_eq!([values(&page, "name"), values(&page, "price")], ["Kettle", "30.00 EUR"]);
}
