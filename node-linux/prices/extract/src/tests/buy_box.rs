//! The buy box as one offer: its button, its price and its condition.

use super::*;

/// Checks a field and the reason of its doubt. Words in capitals stand for common parts.
#[track_caller]
fn assert_reads(name: &str, data: &str, expected: &str, pages: &[&str]) {
    let read = |main: &str| {
        let main = if main.contains("TITLE") { main.to_owned() } else { format!("TITLE{main}") };
        let main = main
            .replace("TITLE", "<h1>Steel kettle</h1><p>SKU: K-100</p>")
            .replace("PRICE", "<p class=price>€30</p>")
            .replace("BUY", "<button>Add to cart</button>")
            .replace("DISABLED", "<button disabled>Add to cart</button>")
            .replace("PROSE", &"<p>Lorem ipsum</p>".repeat(35));
        let product = own(&(framed("Steel kettle", &main) + data)).into_iter().next()?;
        let doubt = product.doubts.get(name).map(|it| format!(", {:?}", it.reason));
        Some(field(&product, name) + &doubt.unwrap_or_default())
    };
    let wrong: Vec<_> =
        pages.iter().map(|it| (read(it), it)).filter(|(it, _)| it.as_deref() != Some(expected)).collect();
    assert!(wrong.is_empty(), "expected {expected}: {wrong:?}");
}

#[test]
fn a_distant_box_gives_price_and_stock() {
    let pages = [
        "<aside>PRICE<p class=stock>Pre-order</p>PROSE BUY PROSE</aside>TITLE",
        "<aside>PRICE<p class=stock>Pre-order</p>PROSE BUY</aside><div>€27 BUY<p>In stock</div>PROSE TITLE PRICE",
        "TITLE PROSE PROSE PROSE<form><b>€30</b><p>Pre-order</p>PROSE BUY</form>",
    ];
    assert_reads("price", "", "30.00 EUR", &pages);
    assert_reads("availability", "", "preorder", &pages[..2]);
}

#[test]
fn a_button_that_works_or_waits_for_a_size_means_in_stock() {
    assert_reads(
        "availability",
        "",
        "in_stock",
        &[
            "PRICE BUY",
            "PRICE<input type=submit value='In den Warenkorb'>",
            "PRICE<button class='disabled:opacity-50'>Add to bag</button>",
            "PRICE BUY<button>Notify me of a lower price</button>",
            "PRICE<ul><li>S<li>L <button>Notify me</button></ul>BUY",
            "PRICE<select><option value=''>Size<option>S<option disabled>L</select>DISABLED",
            "PRICE<label><input type=radio name=s>S</label><label><input type=radio name=s>L</label>DISABLED",
            "PRICE<div class=sizes><button>S</button><button>L</button></div>DISABLED",
            "PRICE<p>Bitte Größe wählen</p>DISABLED",
            "PRICE<button disabled>Select a size</button>",
            "PRICE<button>Select a size</button>",
        ],
    );
}

#[test]
fn a_notice_or_a_button_that_cannot_be_used_means_sold_out() {
    assert_reads(
        "availability",
        "",
        "out_of_stock",
        &[
            "PRICE DISABLED",
            "PRICE<button>Select a size</button><div class=sizes><button class=selected>S</button><button>L</button></div>DISABLED",
            "PRICE<fieldset disabled><div><div><p>BUY</div></div></fieldset>",
            "PRICE<button class=add-to-cart>Notify me</button>",
            "PRICE<button>Coming soon</button>",
            "PRICE<a href=#form>Notify me</a>",
            "<aside>PRICE<button disabled>Sold out</button>PROSE</aside>TITLE PRICE",
            "<aside><p id=availability>Currently unavailable</p>PROSE</aside>TITLE PRICE",
            "PRICE<a href=#form>Email me when available</a>",
            "PRICE<input type=submit value='Benachrichtigen'>",
            "PRICE<button>Join the waitlist</button><div><h2>Descaler</h2><p>€5</p>BUY</div>",
            "PRICE<select><option value=''>Choose<option disabled>S<option>L - sold out</select>DISABLED",
            "PRICE<p>Select size</p><select><option value=''>Choose<option selected>S</select>DISABLED",
            "PRICE<div class=sizes><button class=selected>S</button><button>L</button></div>DISABLED",
            "<aside>PRICE<button>Notify me</button>PROSE</aside>TITLE PRICE",
        ],
    );
}

#[test]
fn other_buttons_tell_no_stock() {
    assert_reads(
        "availability",
        "",
        "-",
        &[
            "PRICE<button>Where to buy</button>",
            "PRICE<form><p>Our newsletter</p><button>Notify me</button></form>",
            "PRICE<button>Añadir a favoritos</button>",
            "PRICE<a href=mailto:a@shop.example>Email me</a>",
            "PRICE<button disabled aria-busy=true>Add to cart</button>",
            "PRICE<div><h2>Descaler</h2><p>€5</p>BUY</div>",
            "<div><p class=price>€5</p>BUY</div>PROSE TITLE PRICE",
        ],
    );
}

#[test]
fn words_and_data_come_before_the_button() {
    let declared = kettle(r#""offers":{"availability":"OutOfStock"}"#);
    assert_reads("availability", &declared, "out_of_stock, Shown", &["PRICE BUY"]);
    assert_reads("availability", "", "out_of_stock, Rival", &["PRICE<p>Sold out</p>BUY"]);
    assert_reads(
        "availability",
        "",
        "in_stock, Rival",
        &[
            "PRICE BUY<button>Notify me</button>",
            "PRICE<button>Select size</button><a href=#n>Notify me when my size is back in stock</a>",
        ],
    );
}

#[test]
fn a_spare_button_does_not_outweigh_one_that_works() {
    assert_reads(
        "availability",
        "",
        "in_stock, Rival",
        &[
            "PRICE<div class=back-in-stock>BUY<button class=stock-alert>Sold out. Tell me when it is back</button></div>",
            "PRICE BUY<button disabled>Sold out</button>",
            "PRICE<button class=sold-out disabled><span>Sold out</span></button>BUY",
            "PRICE BUY<a class='btn sold-out'>Out of stock</a>",
            "PRICE BUY<div class='btn soldout' role=button>Sold out</div>",
        ],
    );
    assert_reads("availability", "", "out_of_stock, Rival", &["PRICE<p>Sold out</p>BUY<button>Sold out</button>"]);
}

#[test]
fn a_notice_outweighs_the_data_but_a_button_that_scripts_may_enable_does_not() {
    let declared = kettle(r#""offers":{"availability":"InStock"}"#);
    assert_reads("availability", &declared, "out_of_stock, Rival", &["PRICE<button>Notify me</button>"]);
    assert_reads("availability", &declared, "in_stock", &["PRICE DISABLED"]);
    assert_reads("availability", "<script src=/app.js></script>", "out_of_stock, Rival", &["PRICE DISABLED"]);
}

#[test]
fn the_selected_variant_has_the_price() {
    assert_reads(
        "price",
        "",
        "30.00 EUR",
        &[
            "<div><button>1 l <b class=price>€20</b></button><button aria-checked=true>2 l <b class=price>€30</b></button></div>BUY",
            "<input type=radio><label>Small <b>€20</b></label><input type=radio checked><label>Large <b>€30</b></label>BUY",
            "<div class=o>Small <b class=price>€20</b></div><div class='o active'>Large <b class=price>€30</b></div>BUY",
            "<ul><li>Once <b class=price>€30</b><li class=selected>Subscribe <b class=price>€27</b></ul>BUY",
        ],
    );
}

#[test]
fn a_reward_or_a_conversion_is_not_the_price() {
    assert_reads(
        "price",
        "",
        "30.00 EUR",
        &[
            "<p>You will earn <b class=price>€3</b></p><p>€30</p>BUY",
            "<p><b>€3</b> in store credit</p><p>€30</p>BUY",
            "<div><span>Earn 30 points</span> <b class=price>€30</b></div>BUY",
            "<p class=price>≈ £26</p>PRICE BUY",
        ],
    );
    let declared = kettle(r#""offers":{"price":"26","priceCurrency":"GBP"}"#);
    assert_reads(
        "price",
        &declared,
        "30.00 EUR",
        &["PRICE<p>£26 (approx.)</p>BUY", "PRICE<p>ca. <b>£26</b></p>BUY", "<p class=price>€30 (approx. £26)</p>BUY"],
    );
}

#[test]
fn a_price_for_members_gives_way_or_is_named() {
    let declared = kettle(&offer("24"));
    assert_reads(
        "price",
        &declared,
        "30.00 EUR, Declared",
        &[
            "PRICE<p>Club price: €24</p>BUY",
            "PRICE<p class=member-price>€24</p>BUY",
            "<p class=price>€24</p><p>Non-members: €30</p>BUY",
            "<p class=price>€24</p><p>Member price: €24</p><p>Regular price: €30</p>BUY",
        ],
    );
    assert_reads("price", &declared, "24.00 EUR, Conditional", &["<p>Member price: €24</p>BUY"]);
    assert_reads(
        "price",
        "",
        "30.00 EUR, Conditional",
        &["<p>Member price</p><p><s>€40</s> <b class=price>€30</b></p>BUY", "PRICE<p>Members only price</p>BUY"],
    );
    assert_reads("price", "", "30.00 EUR", &["PRICE<p>Sign in for the member price</p>BUY"]);
}

#[test]
fn a_used_offer_is_named() {
    assert_reads(
        "price",
        "",
        "30.00 EUR, Used",
        &[
            "PRICE<div><b>Buy used</b>PRICE BUY</div>",
            "PRICE<div>Buy used: PRICE BUY</div><div>Buy new: <b>€45</b>BUY</div>",
            "PRICE<dl><dt>Zustand<dd>Gebraucht</dl>BUY",
            "<aside>PRICE<p>Used - Like New</p>BUY PROSE</aside>TITLE PRICE",
        ],
    );
    let declared = kettle(r#""offers":{"price":"30","priceCurrency":"EUR","itemCondition":"UsedCondition"}"#);
    assert_reads("price", &declared, "30.00 EUR, Used", &["PRICE BUY"]);
    assert_reads(
        "price",
        "",
        "30.00 EUR",
        &[
            "PRICE<p>Used: <b>€20</b></p>BUY",
            "PRICE<p>Used by chefs</p><p>Occasion: Wedding</p>BUY",
            "PRICE BUY<div><b>Buy used</b>PRICE BUY</div>",
        ],
    );
}

#[test]
fn a_giveaway_takes_no_other_price() {
    assert_reads(
        "price",
        "",
        "-",
        &[
            "<p class=price>Free</p><button>Get</button><div><h2>Tea set</h2>PRICE BUY</div>",
            "<p><s>€9</s> <b>0,00 €</b></p><h2>Tea set</h2>PRICE BUY",
        ],
    );
    assert_reads(
        "price",
        "",
        "30.00 EUR",
        &[
            "<li><b>FREE</b> <a href=/ship>UK delivery</a></li>PRICE BUY",
            "<p><b>Free</b> next day delivery</p><h2>Offer</h2>PRICE BUY",
        ],
    );
    assert_reads("price", &kettle(&offer("0")), "-", &["<div><h2>Tea set</h2>PRICE BUY</div>"]);
    assert_reads(
        "price",
        &kettle(&offer("0")),
        "30.00 EUR",
        &["<p class=price>€0.00</p>PRICE BUY", "<p><b>Free</b> delivery</p><button>Share</button>PRICE BUY"],
    );
}
