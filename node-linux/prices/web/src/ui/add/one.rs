//! Adds one URL: shows its preview, and lets the user choose the product or its whole shop, and pick the price.
//!
//! The form sends that choice as `scope`:
//!
//! - `product`: only this page is tracked.
//! - `shop`: the URL is a product's page, and the whole shop is tracked from its home page.
//! - `from_here`: the URL is no product's page, and the shop is tracked from this URL.

use axum::response::{IntoResponse as _, Response};
use maud::{Markup, html};
use symphony_adapters::http::Problem;
use symphony_model::{definition::SiteTable, preview::SitePreview};
use symphony_notify::many;
use symphony_web::ui::{
    forms::{
        form::{self, Control, FormData, Input},
        operator::Operator,
        previewer::Previewer,
    },
    frame::{layout::Section, response::Page},
    tracking::new_site,
    widgets::value,
};
use url::Url;

use super::{
    ADDRESSES, BELOW, LEAST_FALL, SITE, choices, first_step, known,
    pick::{NEEDS_BROWSER, amounts, may_need_browser, pick},
    save, summary, variants, with_choices,
};
use crate::{api::imports::WantedSite, ui::watchlist::done::Done};

/// Most items of a shop, or variants of a product, that are shown.
const SHOWN_MAX: usize = 4;

/// The currency of a price whose page names none.
const UNKNOWN: &str = "XXX";

const CURRENCY: Input = Input::new(
    "currency",
    "Currency",
    Control::Text,
    "The page does not make it clear. Give its code, such as EUR or USD.",
);

/// What was read at a URL.
struct Reading {
    /// As the page of a product.
    product: SitePreview,
    /// As the start of a shop, if it is no product.
    shop: Option<SitePreview>,
}

pub(super) async fn respond(previewer: Previewer, data: FormData, url: Url) -> Response {
    let operator = &previewer.operator;
    let mut refusal = None;
    if data.get("action") == "save" {
        match async { save(operator, vec![wanted(&previewer, &data, &url).await?]).await }.await {
            Ok(response) => return response,
            Err(problem) => refusal = Some(problem),
        }
    }
    let reading = match read(&previewer, &data, &url).await {
        Ok(reading) => reading,
        Err(problem) => return first_step(operator, &data, Some(&problem)).await.into_response(),
    };
    match known::by_preview(&operator.console.web, &reading.product).await {
        Ok(None) => {}
        Ok(Some(page)) => return Done::Known.redirect(&page),
        Err(problem) => refusal = refusal.or(Some(problem)),
    }
    let main = review(operator, data, &url, &reading, refusal.as_ref()).await;
    Page { shows_pictures: true, ..operator.page(Section::Start, "Add a product", main, refusal.as_ref()).await }
        .into_response()
}

/// Returns the settings with which the URL is read as a product.
fn product_settings(data: &FormData, url: &Url) -> SiteTable {
    SiteTable { browser: data.has("browser").then_some(true), ..WantedSite::for_product(url).site }
}

async fn read(previewer: &Previewer, data: &FormData, url: &Url) -> Result<Reading, Problem> {
    let mut site = product_settings(data, url);
    let product = previewer.read(&site).await?;
    if product.is_blocked {
        return Err(Problem::unprocessable(format!(
            "the shop refuses robots, and Symphony evades no such protection. {}",
            value::capitalized(product.failure.unwrap_or_default().trim_end_matches('.'))
        )));
    }

    site.products_only = None;
    let shop = if product.items.is_empty() { Some(previewer.read(&site).await?) } else { None };
    match &shop {
        Some(shop) if shop.is_file && shop.items.is_empty() => {
            Err(Problem::unprocessable("this address is a file, not a page. If it is a price list, add it under Lists"))
        }
        Some(shop) if product.is_unreachable && shop.items.is_empty() => Err(Problem::unprocessable(format!(
            "the page cannot be fetched: {}. Check that the address opens in your browser. If it does, the shop may \
             refuse robots: try later, or ask it for a price list",
            product.failure.unwrap_or_default().trim_end_matches('.')
        ))),
        _ => Ok(Reading { product, shop }),
    }
}

async fn wanted(previewer: &Previewer, data: &FormData, url: &Url) -> Result<WantedSite, Problem> {
    let mut site = product_settings(data, url);
    let mut currency = data.get("shown_currency").to_owned();
    if let Some(code) = data.filled(CURRENCY.key) {
        currency = code.to_uppercase();
        site.currency = Some(currency.clone());
    }
    let mut variant = None;
    match (data.get("scope"), data.filled("price")) {
        ("product", None) if data.has("needs_price") => {
            return Err(Problem::unprocessable("pick the price from the amounts on the page"));
        }
        ("product", None) => variant = variants::chosen(data),
        ("product", Some(selector)) => currency = pick(previewer, &mut site, selector).await?,
        (_, Some(_)) => {
            return Err(Problem::unprocessable(
                "a picked price holds only for this page: track this product, or pick none",
            ));
        }
        (scope, None) => {
            site.products_only = None;
            let home = url.join("/").ok().filter(|_| scope == "shop");
            site.start = Some(vec![home.as_ref().unwrap_or(url).to_string()]);
        }
    }
    with_choices(WantedSite { site, variant, ..WantedSite::default() }, data, &currency)
}

async fn review(
    operator: &Operator,
    mut data: FormData,
    url: &Url,
    reading: &Reading,
    refusal: Option<&Problem>,
) -> Markup {
    let Reading { product, shop } = reading;
    let found = shop.as_ref().unwrap_or(product);
    let prices = found.items.iter().filter_map(|item| Some(item.price()?.1));
    let currency = prices.chain(product.amounts.iter().map(|it| it.price.clone())).next().map(|price| price.currency);
    let shop_scope = if shop.is_some() { "from_here" } else { "shop" };
    let offers_product = shop.is_none() || !product.amounts.is_empty();
    let offers_shop = !found.items.is_empty();
    if !data.has("scope") {
        data.set("scope", if shop.is_some() && offers_shop { shop_scope } else { "product" });
    }
    let unit = currency.as_deref().map(|code| if code == UNKNOWN { "" } else { code });
    let scope = |value: &str, label: &str| {
        html! { label.check { input type="radio" name="scope" value=(value) checked[data.get("scope") == value]; (label) } }
    };
    html! {
        div.heading { h1 { "Add a product" } p { (value::source(url.as_str())) } }
        (form::refusal(refusal, &[&SITE[..], &[BELOW, LEAST_FALL, CURRENCY]].concat()))
        form.card.panel method="post" action="/app/add" {
            (operator.csrf)
            (data.hidden(&[ADDRESSES.key, "browser"]))
            input type="hidden" name="shown_currency" value=[&currency];
            @if shop.is_some() { input type="hidden" name="needs_price" value="true"; }
            (findings(reading))
            @if offers_product || offers_shop {
                @if let Some(choice) = variants::choice(product, url, &data) { (choice) }
                (amounts(product, &data, shop.is_some() && offers_shop))
                fieldset {
                    legend { "Track" }
                    @if offers_product { (scope("product", "this product")) }
                    @if offers_shop { (scope(shop_scope, "the whole shop")) }
                }
                @if unit == Some("") { div.inputs { (CURRENCY.render(&data)) } }
                (choices(operator, &data, unit).await)
            }
            div.toolbar {
                @if offers_product || offers_shop { button name="action" value="save" { "Track it" } }
                @if may_need_browser(product) && !data.has("browser") {
                    button.quiet[!product.needs_browser] name="browser" value="true" { "Read it with a browser" }
                }
                @if product.items.is_empty() { a.button.quiet href=(new_site::url(url.as_str())) { "No shop? Read it with selectors" } }
                a.button.quiet href="/app/add" { "Another address" }
            }
        }
    }
}

/// Returns the items, or else why there are none and what to try.
fn findings(Reading { product, shop }: &Reading) -> Markup {
    let found = shop.as_ref().unwrap_or(product);
    let advice = if product.amounts.is_empty() {
        "It shows no amount of money either. Paste the address of one product’s own page."
    } else {
        "If it is the page of a product, pick its price below."
    };
    html! {
        @if product.needs_browser {
            p.banner.bad { (NEEDS_BROWSER) }
            @if !found.items.is_empty() { p { "These are among the first products of its shop:" } }
        } @else if shop.is_some() && !found.items.is_empty() {
            p { "This is not the page of one product. These are among the first products of its shop:" }
        } @else if shop.is_some() {
            p.banner.bad { (value::prose(&value::capitalized(product.failure.as_deref().unwrap_or_default()))) ". " (advice) }
        }
        @for (index, item) in found.items.iter().take(SHOWN_MAX).enumerate() {
            (summary(item, found.picture.as_deref().filter(|_| index == 0)))
        }
        @if shop.is_none() && found.items.len() > SHOWN_MAX {
            p.muted { "And " (many((found.items.len() - SHOWN_MAX) as u64, "more variant")) "." }
        }
        // Doubts stand beside their values already.
        @if found.items.iter().all(|item| item.doubts().is_empty()) {
            @for warning in &found.warnings { p.remark { (value::prose(&value::capitalized(warning))) "." } }
        }
    }
}
