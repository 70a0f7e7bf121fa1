//! Pages that are made to exhaust the reader.

use super::*;

#[test]
fn reading_stops_at_the_deadline() {
    let url = Url::parse(ADDRESS).unwrap();
    let html = parse("<h1>Kettle</h1>", Deadline::after(Duration::from_secs(600))).unwrap();
    let locale = Locale::from_page(&html, &url, Settings::default());
    assert_eq!(read(&html, &url, &locale, Deadline::after(Duration::ZERO)), Err(Unreadable::Time));
}

#[test]
fn the_number_of_variants_is_bounded() {
    let offers: Vec<_> = (1..=300).map(|number| format!(r#"{{"sku":"K{number}","price":{number}}}"#)).collect();
    let own = read_at(&format!("{ADDRESS}?sku=K300"), &kettle(&format!(r#""offers":[{}]"#, offers.join(",")))).own;
    assert_eq!((own.len(), own[0].variant.as_deref()), (VARIANTS_MAX, Some("K300")));
}

#[test]
fn a_long_name_is_cut() {
    let page = kettle(&offer("30")).replace("Steel kettle", &"é".repeat(50_000));
    assert_eq!(values(&page, "name").len(), 500);
}

#[test]
fn cycles_and_deep_nesting_do_not_hide_the_product() {
    let cycle = r##"{"@id":"#a","@type":"Product","hasVariant":{"@id":"#a"},"isVariantOf":{"@id":"#a"},
        "offers":{"@id":"#a"}}"##;
    let hostile = [script(cycle), script(&"[".repeat(100_000)), "<div itemscope itemprop=a itemtype=b>".repeat(400)];
    check("price", &hostile.map(|it| (it + &kettle(&offer("30")), "30.00 EUR")));
}

#[test]
fn data_are_limited_by_their_values_and_the_limit_is_named() {
    let long = kettle(&format!(r#""description":"{}",{}"#, "steel ".repeat(400_000), offer("30")));
    assert_eq!(values(&long, "price"), "30.00 EUR");
    let list = format!(r#"{{"price":[{}1]}}"#, "1,".repeat(json_ld::WEIGHT_MAX));
    for page in [script(&list), format!("<script>state = {list}</script>")] {
        assert_eq!(read_at(ADDRESS, &page).omissions.len(), 1);
    }
}
