//! Pages that are not about one product.

use super::*;

const WRONG_TYPE: &str = "<meta property=og:type content=product>";

#[track_caller]
fn check_none(pages: impl IntoIterator<Item = String>) {
    check("name", &pages.into_iter().map(|page| (page, "")).collect::<Vec<_>>());
}

#[test]
fn a_page_of_teasers_has_no_product() {
    let intros = [
        ("Teapots", "<h1>Teapots</h1>"),
        ("Teapots", "<h1>Teapots</h1><p>From <span class=price>€21.00</span></p>"),
        ("Teapots", "<h1>Teapots</h1><aside><b>Price</b><label>€10 – €50</label><label>In stock</label></aside>"),
        ("Teapots", "<h1>Teapots</h1><div><label>In stock (3)</label><label>Out of stock (1)</label></div>"),
        ("Search", "<h1>3 results for “teapot”</h1>"),
        ("Home", "<h1>Summer sale</h1><p>Up to €50 off</p><p>Code: SUMMER20</p><a class=btn href=/sale>Shop now</a>"),
        ("Not found", "<h1>We cannot find that page</h1><p>Try these instead</p>"),
        ("Steel kettle", ""),
    ];
    for (title, intro) in intros {
        for head in ["", WRONG_TYPE] {
            check_none(
                CARDS.map(|card| head.to_owned() + &framed(title, &format!("{intro}<div>{}</div>", cards(card)))),
            );
        }
    }
}

#[test]
fn a_category_with_one_teaser_has_no_product() {
    check_none(CARDS[..3].iter().map(|card| framed("Teapots", &format!("<h1>Teapots</h1>{}", card.replace('#', "1")))));
}

#[test]
fn a_category_that_declares_a_product_has_none() {
    let data = [
        script(r#"{"@type":"Product","name":"Teapots","offers":{"lowPrice":21,"highPrice":23,"priceCurrency":"EUR"}}"#),
        script(r#"{"@type":"Product","name":"Hearth","aggregateRating":{"ratingValue":5}}"#),
        script(&format!(r#"{{"@type":"Product","name":"Teapot 1","sku":"T1",{}}}"#, offer("21"))),
        format!("{WRONG_TYPE}<meta property=product:price:amount content=21>"),
    ];
    check_none(data.map(|data| data + &framed("Teapots", &format!("<h1>Teapots</h1><ul>{}</ul>", cards(CARDS[0])))));
}

#[test]
fn a_message_or_a_form_has_no_product() {
    let pages = [
        ("Maintenance", "<h1>We will be back soon</h1><p>The shop is currently unavailable.</p><p>Ref: 5f3a9</p>"),
        ("Hearth", "<h1>Closed for stocktaking</h1><p>Temporarily unavailable</p>"),
        ("Blocked", "<h1>Access denied</h1><p>Reference #18.2f4c1</p>"),
        ("Log in", "<h1>Log in</h1><input type=password><p>Members pay <b class=price>€5</b></p>"),
        ("Basket", "<h1>Your basket</h1><p>Kettle <span class=price>€30</span></p><button>Buy now</button>"),
        (
            "Delivery",
            "<h1>Delivery</h1><table><tr><td>Standard<td class=price>€4.90\
             <tr><td>Express<td class=price>€9.90</table>",
        ),
        ("About us", "<h1>About us</h1><p>We began with €500.</p><a href=/gift>Buy a gift card</a>"),
    ];
    for head in ["", WRONG_TYPE] {
        check_none(pages.map(|(title, main)| head.to_owned() + &framed(title, main)));
    }
}

#[test]
fn an_error_page_with_leftover_data_has_no_product() {
    check_none([kettle(&offer("30")) + &framed("Error", "<h1>Page not found</h1>")]);
}

#[test]
fn an_article_has_no_product() {
    let text = "<h1>Steel kettle review</h1><p>At €30 it costs less than any other kettle that we have tried in this \
                long and rainy year.</p>";
    let link = "<p>Price: €30</p><a class=button href=https://other.example/k>Buy now</a>";
    let article = script(r#"{"@type":"BlogPosting"}"#);
    let review = script(&format!(
        r#"{{"@type":"Review","itemReviewed":{{"@type":"Product","name":"Steel kettle",{}}}}}"#,
        offer("30")
    ));
    let pages = [
        text.to_owned(),
        format!("<h1>Steel rises</h1><p class=price>€82</p>{}", "<p>The price of steel rose again.</p>".repeat(60)),
        format!("{review}{text}"),
        format!("{article}{text}{link}"),
        format!("{article}{}{text}", kettle(&offer("30"))),
        format!("<meta property=og:type content=article>{text}<p class=price>€30</p>"),
    ];
    check_none(pages.map(|main| framed("Steel kettle review", &main)));
}

#[test]
fn a_front_page_with_a_featured_product_has_none() {
    let data = kettle(&format!(r#""url":"/p/kettle",{}"#, offer("30")));
    let main = "<h1>Welcome</h1><h2>Steel kettle</h2><p class=price>€30</p><button>Add to cart</button>";
    let page = format!("<link rel=canonical href=/>{data}{}", framed("Welcome", main));
    assert_eq!(read_at("https://shop.example/", &page).own, []);
}

#[test]
fn a_search_for_the_name_of_a_product_has_none() {
    let data = script(&format!(r#"{{"@type":"Product","name":"Teapot 1","sku":"T1","url":"/p/1",{}}}"#, offer("21")));
    check_none([data + &framed("Teapot 1", &format!("<h1>Teapot 1</h1><ul>{}</ul>", cards(CARDS[0])))]);
}
