//! Small pages and what [`read`] makes of them.

mod buy_box;
mod choices;
mod distractions;
mod embedded;
mod hints;
mod limits;
mod other_pages;
mod remarks;
mod rules;
mod structured;
mod visible;

use std::time::Duration;

use symphony_extract::{html::parse, known_fields::FIELDS, locale::Settings};

use super::*;

const ADDRESS: &str = "https://shop.example/p/kettle";

fn read_at(url: &str, page: &str) -> Products {
    read_with_options(url, page, Options::default())
}

fn read_with_options(url: &str, page: &str, options: Options<'_>) -> Products {
    let url = Url::parse(url).unwrap();
    let deadline = Deadline::after(Duration::from_secs(600));
    let html = parse(page, deadline).unwrap();
    read_with(&html, &url, &Locale::from_page(&html, &url, Settings::default()), options, deadline).unwrap()
}

fn own(page: &str) -> Vec<Product> {
    read_at(ADDRESS, page).own
}

/// Returns a field as text, or `-` if it is absent.
fn field(product: &Product, name: &str) -> String {
    match product.fields.get(name) {
        Some((Value::String(text), _)) => text.clone(),
        Some((money, _)) => format!("{} {}", money["amount"].as_str().unwrap(), money["currency"].as_str().unwrap()),
        None => "-".to_owned(),
    }
}

/// Returns a field of each own entry, separated by commas.
fn values(page: &str, name: &str) -> String {
    own(page).iter().map(|product| field(product, name)).collect::<Vec<_>>().join(", ")
}

/// Returns the doubt about a field of the first entry, or `-` if it has none.
fn doubt(page: &str, name: &str) -> String {
    let text = |value: &Value| value.get("amount").unwrap_or(value).as_str().unwrap_or("-").to_owned();
    let describe =
        |it: &Doubt| format!("{:?}: {} or {}", it.reason, text(&it.value), text(&it.other.clone().unwrap_or_default()));
    own(page)[0].doubts.get(name).map_or("-".to_owned(), describe)
}

/// Checks a field on several pages, and reports all that differ.
#[track_caller]
fn check(name: &str, cases: &[(impl AsRef<str>, &str)]) {
    let results = cases.iter().map(|(page, expected)| (values(page.as_ref(), name), expected, page.as_ref()));
    let wrong: Vec<_> = results.filter(|(found, expected, _)| found != *expected).collect();
    assert!(wrong.is_empty(), "found, expected, page: {wrong:#?}");
}

fn script(json: &str) -> String {
    format!("<script type='application/ld+json'>{json}</script>")
}

/// Returns the JSON-LD of a kettle with further properties.
fn kettle(properties: &str) -> String {
    script(&format!(r#"{{"@type":"Product","name":"Steel kettle",{properties}}}"#))
}

fn offer(price: &str) -> String {
    format!(r#""offers":{{"@type":"Offer","price":"{price}","priceCurrency":"EUR"}}"#)
}

/// Returns a page with a shop's header and footer.
fn framed(title: &str, main: &str) -> String {
    format!(
        "<title>{title} | Hearth</title><header><a href=/>Hearth</a><p>Free delivery over €50</p>\
         <a href=/cart>Basket <span class=price>€12.00</span></a></header><main>{main}</main>\
         <footer><p>Gift cards from €10</p><p>Company no. 123456</p></footer>"
    )
}

/// Returns three copies of a card, in which `#` stands for its number.
fn cards(card: &str) -> String {
    (1..=3).map(|number| card.replace('#', &number.to_string())).collect()
}

/// Teasers as shops commonly write them.
const CARDS: [&str; 10] = [
    "<li><a href=/p/#>Teapot #</a> <span class=price>€2#.00</span><button>Add to cart</button></li>",
    "<div class=x><a href=/p/#><img src=#.jpg></a><h3><a href=/p/#>Teapot #</a></h3><b>€2#.00</b></div>",
    "<a href=/p/#><img src=#.jpg><span>Teapot #</span><span class=price>€2#.00</span></a>",
    "<div class=box><h3>Teapot #</h3><p class=price>€2#.00</p><p>In stock</p><button>Buy now</button></div>",
    "<div class=a><div><a href=/p/#><img src=#.jpg></a></div><div><p>Teapot #</p><p>SKU: TP-00#</p>\
     <p class=price>€2#.00</p></div><div><button>Add to basket</button></div></div>",
    "<div class=b><div><div><a href=/p/#>Teapot #</a></div><div class=price>€2#.00</div></div>\
     <form><input type=submit value='Add to cart'></form></div>",
    "<div class=r><span>Teapot #</span><span class=price>€2#.00</span><button>Add to cart</button></div>",
    "<h2><a href=/p/#>Teapot #</a></h2><p class=price>€2#.00</p><button>Add to cart</button>",
    "<div class=c><img src=#.jpg><p>Teapot #</p><p class=price>€2#.00</p><button>Add to cart</button></div>",
    "<div class=d><div><h3><a href=/p/#>Teapot #</a></h3><p class=price>€2#.00</p></div><button>Buy</button></div>",
];
