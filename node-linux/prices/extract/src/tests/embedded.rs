//! Content that scripts show, and the state that they get.

use super::*;

/// Returns a page that is empty without its script.
fn empty(script: &str) -> String {
    format!("<title>Steel kettle | Hearth</title><div id=app></div>{script}")
}

#[test]
fn content_that_a_script_uncovers_is_read() {
    let main = "<h1>Steel kettle</h1><p>€30</p><button>Buy</button>";
    let waiting = "<!--$?--><template id=B:a></template><p class=price>€1</p><!--/$-->";
    let pages = [
        format!("<div style='display:none'>{main}</div>"),
        format!("<h1>Hearth</h1><div class=hidden><div hidden>{main}</div></div>"),
        format!("{waiting}<div hidden id=S:a>{main}</div>"),
        format!("<h1>Steel kettle</h1>{waiting}<button>Buy</button><footer><div hidden id=S:a>€30</div></footer>"),
        format!("{main}<div hidden><h1>Steel kettle</h1><p class=price>€9</p></div>"),
    ];
    check("price", &pages.map(|main| (framed("Steel kettle", &main), "30.00 EUR")));
}

#[test]
fn a_heading_that_fades_in_is_the_name() {
    let headings = [
        "<h1><span class=js-invisible>Steel kettle</span></h1>",
        "<h1><b style='visibility:hidden'>Steel</b> <b style='visibility:hidden'>kettle</b></h1>",
        "<h1 class=invisible>Steel kettle</h1>",
        "<h1>Steel kettle <span hidden>Sale</span></h1>",
    ];
    let rest = "<p class=price>€30</p><button>Add to cart</button><details><summary>Is the steel kettle safe?</summary></details>";
    check("name", &headings.map(|heading| (framed("Steel kettle", &format!("{heading}{rest}")), "Steel kettle")));
}

#[test]
fn the_state_of_each_framework_gives_the_price() {
    let kettle = r#"{"title":"Steel kettle","price":{"amount":"30.0","currencyCode":"EUR"}}"#;
    let quoted = Value::from(format!("7:[{kettle}]")).to_string();
    let (start, end) = quoted.split_at(quoted.find("kettle").unwrap());
    let scripts = [
        format!("<script type=application/json>{{\"props\":{kettle}}}</script>"),
        format!("<script>if (a) {{ b() }} window.state = {{product: {kettle}, user: undefined, go() {{}}}};</script>"),
        format!("<script>window.state = JSON.parse({quoted})</script>"),
        format!("<script>self.__next_f.push([1,{start}\"])</script><script>self.__next_f.push([1,\"{end}])</script>"),
        format!("<div data-page='{kettle}'></div>"),
        r#"<script id=__NUXT_DATA__>[["Reactive",1],{"name":2,"price":3,"currency":4,"up":0},"Steel kettle",30,"EUR"]</script>"#.into(),
        r#"<script>window.__NUXT__=(function(a,b){return {name:'Steel kettle',price:a,currency:b}}(30,"EUR"));</script>"#.into(),
        r#"<script>p = {"handle":"kettle","price":3000,"compare_at_price":null,"currency":"EUR"}</script>"#.into(),
        r#"<script>p = {"slug":"kettle","price":{"centAmount":3000,"currencyCode":"EUR"}}</script>"#.into(),
        r#"<script>c = {"P:1":{"__typename":"P","slug":"kettle","price":{"__ref":"M:1"},"next":{"__ref":"P:1"}},
            "M:1":{"__typename":"M","amount":"30.00","currency":"EUR"}}</script>"#.into(),
        r#"<script>c = {"P:1":{"__typename":"P","slug":"kettle","price":{"type":"id","id":"$P:1.price"}},
            "$P:1.price":{"__typename":"M","amount":"30.00","currency":"EUR"}}</script>"#.into(),
        r#"<script>p = {"slug":"kettle","price":{"value":3000,"text":"€30.00"}}</script>"#.into(),
    ];
    check("price", &scripts.map(|script| (empty(&script), "30.00 EUR")));
}

#[test]
fn other_products_in_the_state_do_not_count() {
    let states = [
        r#"{"product":{"title":"Teapot","price":"20.00"}}"#,
        r#"{"relatedProducts":[{"title":"Steel kettle","price":"20.00"}]}"#,
        r#"{"cart":{"lines":[{"handle":"kettle","price":"20.00"}]}}"#,
    ];
    check("price", &states.map(|state| (empty(&format!("<script>s = {state}</script>")), "")));
}

#[test]
fn a_whole_number_of_an_unknown_unit_is_a_doubt() {
    let page = empty(r#"<script>p = {"name":"Steel kettle","price":3000,"currency":"EUR"}</script>"#);
    assert_eq!(doubt(&page, "price"), "Rival: 3000.00 or 30.00");
}

#[test]
fn variants_come_from_a_form_or_a_script_and_one_continues_the_product() {
    let lists = [
        r#"<form data-product_variations='[{"variation_id":1,"sku":"K","display_price":40,"is_in_stock":false},
            {"variation_id":2,"sku":"K","display_price":30,"is_in_stock":true}]'></form>"#,
        r#"<script>p = {"handle":"kettle","variants":[{"id":1,"option1":"L","price":4000,"available":false},
            {"id":2,"option1":"S","price":3000,"available":true}]}</script>"#,
        r#"<form id=product_addtocart_form><input type=hidden name=product value=7></form>
            <script>teaser({"productId":"8","optionPrices":{}})</script>
            <script type=text/x-magento-init>{"form":{"configurable":{"spConfig":{"productId":"7",
            "attributes":{"9":{"code":"size","options":[{"id":"5","label":"L","products":["1"]},{"id":"6","label":"S","products":["2"]}]}},
            "optionPrices":{"1":{"finalPrice":{"amount":40}},"2":{"finalPrice":{"amount":30}}},
            "index":{"1":{"9":"5"},"2":{"9":"6"}},"salable":{"9":{"6":["2"]}}}}}}</script>"#,
        "<select name=id><option value=1 disabled>L - €40<option value=2>S - €30</select>",
    ];
    for list in lists {
        let page = format!("<h1>Steel kettle</h1><p class=price>€30</p><p>In stock</p>{list}<button>Buy</button>");
        let found = [values(&page, "price"), values(&page, "availability")];
        assert_eq!(found, ["30.00 EUR, 40.00 EUR", "in_stock, out_of_stock"], "{list}");
        assert_eq!(own(&page).into_iter().map(|it| it.former).collect::<Vec<_>>(), [Some(String::new()), None]);
    }
}

#[test]
fn the_pages_of_variants_are_found_and_no_others() {
    let paths = |links: &str| {
        let page = format!("<h1>Steel kettle</h1><p class=price>€30</p><p>In stock</p>{links}");
        let pages = read_at("https://shop.example/p/kettle_1/", &page).variant_pages.unwrap_or_default();
        pages.iter().map(Url::path).collect::<Vec<_>>().join(" ")
    };
    let links = "<a href=/p/kettle_2/>S</a><br><a href=/p/kettle_3/>L</a>";
    for place in [
        format!("<h2>Variants:</h2>{links}<p>See also</p><a href=/p/cup_4/>Cup</a>"),
        format!("<div class=swatches>{links}<a href=/help/sizes>Guide</a></div>"),
        "<select name=child_id><option value=2>S<option value=3 disabled>L</select>".into(),
    ] {
        assert_eq!(paths(&place), "/p/kettle_2/ /p/kettle_3/", "{place}");
    }
    assert_eq!(paths(links), "");
}
